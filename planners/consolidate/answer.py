"""Choose the nodes to add and remove, replay the moves, and build the result document.

`consolidate` builds the request, runs `search`, and documents both the best plan and the baseline's. A plan
is a *purchase*, the number of new nodes of each offer, with the moves on the cluster that has those nodes. An
existing node that ends up empty is removed; the document lists it as `returned`.

A `PurchasePlan` has the moves and a `PurchaseRound`. That has the purchase, the solver's `problem`, and the
`MoveRound`: the cluster with the new nodes, and its movable pods.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ...models.inputs.changes import RemoveNode
from ...models.inputs.purchases import PRICE_SCALE
from ...models.lifecycle.daemons import is_daemon
from ...models.moves import MoveOptions
from ...models.results.consolidation import Consolidation, ConsolidationPlan
from ...models.results.rebalance import KeptNode, Protected
from ...outcomes.assumptions import purchase_assumptions, template_conditions
from ...outcomes.node_conditions import move_conditions
from ...runtime.deadline import Deadline
from ...runtime.memory import collection_paused
from ...runtime.progress import FINISHING_PHASE, ignore_progress
from ...runtime.timetable import Timetable
from ...solver.options import SolveOptions
from ..apply.execution import execution_in_time
from ..moves.assumptions import move_assumptions, scale_down_assumptions
from ..packing.certificate_prover import with_certificates
from ..packing.certificate_veto import TRIAL_SECONDS, Proposal
from ..provision.owned import owned_nodes, remaining_offers
from ..provision.trial import ProvisioningProblem
from ..rebalance.awaited_capacity import awaited_capacity_conditions
from ..rebalance.decoding import end_of
from ..rebalance.kept_nodes import kept_nodes, protected_list, unmovable_pods, waiting_causes
from ..rebalance.operator_conditions import operator_conditions
from .document import plan_document
from .final_pass import polished
from .premises import consolidation_premises
from .round import ConsolidationRequest, PurchaseRound
from .search import search

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from ...models.inputs.purchases import Catalogue
    from ...models.results.provision import PurchaseTier
    from ...models.snapshot import Snapshot
    from ...runtime.progress import ProgressListener
    from ..provision.trial import ApplyChanges
    from .baseline import Baseline
    from .state import ConsolidationState, PurchasePlan


def consolidate(
    snapshot: Snapshot,
    catalogue: Catalogue,
    change: ApplyChanges,
    moves: MoveOptions | None = None,
    group_label: str = "",
    options: SolveOptions | None = None,
    *,
    begin: Callable[[str], None] = lambda description: None,
    watch: ProgressListener = ignore_progress,
    waited: float = 0.0,
    applied_to: Snapshot | None = None,
    timetable: Timetable | None = None,
) -> Consolidation:
    """Find the nodes to add and remove so that all running and pending pods fit at the lowest price.

    Parameters
    ----------
    change : callable
        Applies changes to a cluster (`instances.what_if.apply.apply_changes`).
    moves : MoveOptions, optional
        Overrides of which pods may move.
    group_label : str
        The label whose value is the name of a node's group; empty for the labels of the templates.
    options : SolveOptions, optional
        `time_limit` covers all steps. Indexing and the replay always finish; a note names any omitted step.
        A pod is evicted only in order to move it.
    begin : callable
        Called with a description of each step as it begins.
    waited : float
        Seconds spent loading the input.
    applied_to : Snapshot, optional
        The cluster as kube-scheduler sees it. If it is given, the answer has the details for `apply-plan`.
    timetable : Timetable, optional
        The clock of a caller that goes on to work on the answer.

    Raises
    ------
    KubestowError
        If a round needs an unsupported feature, or the groups' minimum sizes cannot be bought.
    ReplayFailure
        If a plan fails its replay (a bug).
    """
    options = options or SolveOptions()
    timetable = timetable or Timetable(options.time_limit)

    # An operator may open a PodDisruptionBudget that allows no eviction now. `conditions` names such PDBs if
    # the result depends on them, which `operator_conditions` finds out by solving again without them.
    def solve_variant(variant: Snapshot, variant_options: SolveOptions) -> tuple[PurchaseTier, ...]:
        """Return the tiers of the same request for a cluster that lacks some PodDisruptionBudgets."""
        variant_result = consolidate(variant, catalogue, change, moves, group_label, variant_options)
        if variant_result.interrupted:
            raise KeyboardInterrupt
        return variant_result.optimal.tiers

    def document() -> Consolidation:
        watch(FINISHING_PHASE)
        with collection_paused():
            answer = _document(snapshot, catalogue, search_state, baseline, solve_variant, timetable, watch)
        return timed(answer)

    def timed(answer: Consolidation) -> Consolidation:
        seconds = round(waited + timetable.elapsed, 3)
        return answer.model_copy(update={"seconds": seconds, **timetable.remarks()})

    def try_proposal(proposal: Proposal) -> Consolidation | None:
        before = search_state.best
        if search_state.limits.permit(proposal.purchase):
            search_state.solved_purchases.clear()  # their proofs are in question too
            with search_state.until(Deadline.after(TRIAL_SECONDS)):
                search_state.solve_purchase(
                    proposal.purchase, TRIAL_SECONDS, proposal.targets, proposal.unused
                )
        return None if search_state.best is before else document()

    with timetable:
        moves = moves or MoveOptions()
        request = build_request(snapshot, catalogue, change, moves, group_label, options, watch)
        search_state, baseline = search(request, timetable, begin, watch)
        answer, move_round = document(), search_state.best.purchase_round.move_round
        premises = consolidation_premises(request, move_round)
        n_movable = len(move_round.mobility.replacement_by_pod)
        answer = with_certificates(answer, snapshot, premises, n_movable, options.time_limit, try_proposal)
        if applied_to is not None:
            planned = search_state.best.purchase_round.move_round.move_cluster
            execution = execution_in_time(answer, applied_to, planned, options, timetable)
            answer = answer.model_copy(update={"execution": execution})
        return timed(answer)


def _document(
    snapshot: Snapshot,
    catalogue: Catalogue,
    search_state: ConsolidationState,
    baseline: Baseline,
    solve_variant: Callable[[Snapshot, SolveOptions], tuple[PurchaseTier, ...]],
    timetable: Timetable,
    watch: ProgressListener,
) -> Consolidation:
    """Run the final pass on the best plan, and describe it and the baseline."""
    request, options = search_state.request, search_state.provisioning.options
    best = polished(search_state, timetable)
    search_state.best = best  # it may have another purchase
    purchase_round = best.purchase_round
    move_round = purchase_round.move_round
    plan = plan_document(request, best, search_state.bounds(), watch)
    placed = {binding.pod for binding in plan.bindings}
    cluster = move_round.cluster
    input_pods = {pod.key for pod in snapshot.pods}  # without the DaemonSet pods of new nodes
    # Pods that never enter the queue: they have scheduling gates, or no profile has their schedulerName.
    unqueued = input_pods.intersection(cluster.pods[i].key for i in (*cluster.gated, *cluster.untried))
    end = end_of(purchase_round.problem, best.outcome)
    unmovable = unmovable_pods(move_round, request.moves)
    protected = tuple(_protected(request, purchase_round, plan))
    # New nodes and nodes without a price need no diagnosis either.
    explained = {item.node for item in protected} | (set(cluster.node_names) - request.owned.keys())
    targets = [(move.pod, move.target) for move in plan.moves]
    removed = [item.node for item in plan.returned]
    of_nodes = move_conditions(purchase_round.expanded.snapshot, targets, removed)
    of_nodes += awaited_capacity_conditions(snapshot, move_round, end, removed)

    conditions, interrupted = operator_conditions(
        snapshot,
        move_round,
        plan.tiers,
        None if search_state.interrupted else solve_variant,
        options,
        timetable,
    )
    return Consolidation(
        conditions=(*conditions, *template_conditions(snapshot), *of_nodes),
        instance=snapshot.name,
        status="OPTIMAL" if all(tier.proven for tier in plan.tiers) else "FEASIBLE",
        price_now=request.current_price / PRICE_SCALE,
        priced=len(request.owned),
        optimal=plan,
        heuristic=baseline.document,
        waiting=tuple(sorted(pod for pod in {*request.provisioning.pending, *unqueued} if pod not in placed)),
        unmovable=unmovable,
        protected=protected,
        kept=(*kept_nodes(move_round, end, unmovable, explained), *_unpriced(request, protected)),
        pending_causes=waiting_causes(move_round, end),
        changes=_changes(request, best, plan),
        assumptions=(
            *purchase_assumptions(snapshot, catalogue, request.owned),
            # `admit`: this plan schedules the pending pods too, so nothing is assumed about them.
            *move_assumptions(snapshot, move_round.move_cluster, admit=True),
            *scale_down_assumptions(move_round.cluster, (move.pod for move in plan.moves)),
        ),
        methods=search_state.statistics(),
        interrupted=search_state.interrupted or interrupted,
        seconds=0,
    )


def build_request(
    snapshot: Snapshot,
    catalogue: Catalogue,
    change: ApplyChanges,
    moves: MoveOptions,
    group_label: str,
    options: SolveOptions,
    listener: ProgressListener = ignore_progress,
) -> ConsolidationRequest:
    """Build the request. Pending DaemonSet pods are omitted, since they exist only with their node."""
    pods = tuple(pod for pod in snapshot.pods if pod.spec.node_name or not is_daemon(pod))
    owned = owned_nodes(snapshot, catalogue, group_label)
    remaining = remaining_offers(catalogue, owned)
    # `probes` is how many nodes of each offer are built to test whether their DaemonSet pods fit. The
    # estimate for pending pods reuses two, and the relaxation one.
    probes = 1 if all(pod.spec.node_name for pod in pods) else 2
    provisioning = ProvisioningProblem(
        replace(snapshot, pods=pods), remaining, options, change, listener=listener, probes=probes
    )
    group_minimums = {group.name: group.minimum for group in catalogue.limits}
    return ConsolidationRequest(provisioning, owned, group_minimums, moves)


def _protected(
    request: ConsolidationRequest, purchase_round: PurchaseRound, plan: ConsolidationPlan
) -> Iterator[Protected]:
    """Return the existing nodes that may not be removed, each with the reason."""
    protected = {item.node: item for item in protected_list(purchase_round.move_round, request.moves)}
    returned = {item.node for item in plan.returned}
    for group, members in request.nodes_by_group(purchase_round.expanded).items():
        remaining = [name for name in members if name not in returned]
        if len(remaining) <= request.min_group_size[group]:
            reason = f"node group {group} is at its min of {request.min_group_size[group]}"
            for name in remaining:
                protected.setdefault(name, Protected(node=name, reason=reason, remedy="lower that min"))
    return (protected[node.name] for node in request.provisioning.snapshot.nodes if node.name in protected)


def _unpriced(request: ConsolidationRequest, protected: Sequence[Protected]) -> Iterator[KeptNode]:
    """Yield the nodes that stay only because they have no price."""
    names = {item.node for item in protected}
    for node in request.provisioning.snapshot.nodes:
        if node.name not in request.owned and node.name not in names:
            remedy = "add its group to --node-groups, or pass --group-label"
            yield KeptNode(
                node=node.name, reason="it matches no node group, so it has no price", remedy=remedy
            )


def _changes(
    request: ConsolidationRequest, best: PurchasePlan, plan: ConsolidationPlan
) -> dict[str, object] | None:
    """Return the added and removed nodes as changes to the cluster."""
    additions = request.provisioning.catalogue.change_set(best.purchase_round.counts)
    removed = tuple(RemoveNode(item.node) for item in plan.returned)
    if not additions.changes and not removed:
        return None
    title = "Add and remove nodes"
    changes = replace(additions, name="consolidation", title=title, changes=(*additions.changes, *removed))
    return changes.document()
