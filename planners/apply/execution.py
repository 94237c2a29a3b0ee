"""Add an `Execution` to the result of a drain, rebalance or consolidation.

It has everything that `apply-plan` needs besides the steps: the pods' identities, the expected state of the
nodes, and which pods must be *steered*. To steer a recreated pod is to make kube-scheduler bind it to its
planned node, with a scheduling gate or with cordons. `Execution` and `InvolvedPod` document the fields.

A `MoveCluster` is the indexed cluster with a pending *replacement* for each pod that the steps evict. A
*rolling* drain empties a few nodes at a time, and uncordons them again after their maintenance.
"""

from __future__ import annotations

from contextlib import suppress
from functools import cache, partial
from typing import TYPE_CHECKING, Final

from ...framework.rules.eviction_budgets import budgets_covering
from ...framework.state.moves import Bind
from ...models.errors import InputError
from ...models.kubernetes.annotations import NEEDS_ADMISSION
from ...models.lifecycle.operator_budgets import budget_opening_controller
from ...models.lifecycle.owners import Owners, workloads_in
from ...models.moves import conditions_to_accept
from ...models.results.consolidation import Consolidation
from ...models.results.drain import Drain
from ...models.results.execution import Execution, InvolvedPod
from ...models.results.rebalance import Rebalance
from ...outcomes.applying.preconditions import preconditions
from ...outcomes.node_conditions import hazards_without_steering
from ...runtime.checkpoints import with_checkpoints
from ...runtime.deadline import NEVER, Deadline, OutOfTime
from ...runtime.memory import collection_paused
from ...runtime.timetable import at_least_quick
from ...solver.cycle_loops import prepare_cycles
from ...solver.spare_core import SpareCoreTask, is_worth_forking
from ..moves.move_answers import emptied_nodes, move_cluster_for_steps, with_later_uncordons, with_purchases
from ..moves.replay import changes_of, replay_changes
from .dependencies import blocked_bindings, related_workloads
from .free_moves import tolerates_cordons, unsteered_workloads
from .move_reading import moves_of
from .operations import can_recreate_with_gate
from .ordering import one_at_a_time, pods_by_step_name, workload_of
from .reading import NO_UIDS
from .unsteered import describe_deviation

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Sequence

    from ...models.moves import MoveStep
    from ...models.snapshot import Snapshot
    from ...outcomes.moves.moving import MoveCluster
    from ...runtime.timetable import Timetable
    from ...solver.options import SolveOptions


_NOT_SIMULATED: Final = "may miss the plan, as the time limit ended its simulation"
# The share of the time for output that is left to the caller, which adds conditions, prints and exits.
_PRINTING_SHARE: Final = 0.9
# A plan with at most this many bindings is simulated even if the time limit has passed.
_MAX_QUICK_BINDINGS: Final = 1_000


def with_refusal[MoveAnswer: (Drain, Rebalance, Consolidation)](answer: MoveAnswer) -> MoveAnswer:
    """Return an answer whose `execution` says why `apply-plan` would refuse it, or which option it needs."""
    if answer.execution is None:
        return answer
    if (refusal := _refusal_of(answer)) is not None:
        update = {"command": "", "refusal": refusal}
    elif conditions_to_accept(answer.conditions):
        update = {"command": f"{answer.execution.command} --accept-conditions"}
    else:
        return answer
    return answer.model_copy(update={"execution": answer.execution.model_copy(update=update)})


def execution_in_time(
    answer: Drain | Rebalance | Consolidation,
    snapshot: Snapshot,
    planned: MoveCluster,
    options: SolveOptions,
    timetable: Timetable,
) -> Execution | None:
    """Return an answer's execution within the time limit, given the index with which it was `planned`.

    If kube-scheduler cannot be simulated in time, the pods are steered, by gates.
    """
    deadline = timetable.end.reserving(_PRINTING_SHARE * timetable.output_seconds)
    n_bindings = (
        answer.moves
        if isinstance(answer, Drain)
        else len(answer.optimal.moves) + len(answer.optimal.bindings)
    )
    if n_bindings <= _MAX_QUICK_BINDINGS:
        deadline = at_least_quick(deadline)
    prepare_cycles(planned.cluster, n_bindings)
    forked = is_worth_forking(options, n_bindings)
    with collection_paused():
        return build_execution(answer, snapshot, planned, deadline, forked=forked)


def _refusal_of(answer: Drain | Rebalance | Consolidation) -> str | None:
    """Read an answer as `apply-plan` does; return why that would refuse it, or None."""
    try:
        moves_of(file="", answer=answer, steering="gates", names={})
    except InputError as error:
        if error.field == "metadata.uid":
            return NO_UIDS
        return f"{error.object}: {error.field}: {error.message}".strip(": ")
    return None


def _has_same_pods(planned: MoveCluster, snapshot: Snapshot) -> bool:
    """Whether a planner's index has the pods that kube-scheduler would see, apart from safe targets."""
    if planned.recreated is None:
        return False
    indexed = planned.recreated.snapshot
    pods = set(map(id, indexed.pods))
    return (
        indexed.nodes[: len(snapshot.nodes)] == snapshot.nodes
        and workloads_in(indexed) == workloads_in(snapshot)
        and all(
            id(pod) in pods
            for pod in snapshot.pods
            if pod.spec.node_name or pod.key in planned.cluster.pod_index
        )
    )


def build_execution(
    answer: Drain | Rebalance | Consolidation,
    snapshot: Snapshot,
    planned: MoveCluster | None = None,
    deadline: Deadline = NEVER,
    *,
    forked: bool = False,
) -> Execution | None:
    """Collect what a script needs to apply an answer; return None if the answer changes nothing.

    Replacements with safe targets must be indexed again to tell what kube-scheduler would do with them.
    If that does not end by the deadline, all pods are steered instead.
    """
    steps = answer.steps if isinstance(answer, Drain) else answer.optimal.steps
    emptied = emptied_nodes(answer)
    if not steps and not emptied:
        return None
    existing = {node.name for node in snapshot.nodes}

    def indexed() -> tuple[Snapshot, MoveCluster]:
        bought = with_purchases(snapshot, answer) if isinstance(answer, Consolidation) else snapshot
        return bought, move_cluster_for_steps(bought, steps, drain=isinstance(answer, Drain), like=planned)

    if planned is not None and _has_same_pods(planned, with_later_uncordons(snapshot, steps)):
        move_cluster = planned
        if planned.has_safe_targets and not deadline.expired:
            with suppress(OutOfTime), deadline.enforced():
                snapshot, move_cluster = indexed()
    else:
        snapshot, move_cluster = indexed()
    cluster, can_simulate = move_cluster.cluster, not move_cluster.has_safe_targets
    # `emptied` nodes stay cordoned in the end. Those of a rolling drain are `maintained` instead.
    maintained = {step.uncordon for step in steps if step.uncordon}
    drained = {*emptied, *maintained}
    already_cordoned = {n.name for n in snapshot.nodes if n.name in maintained and n.spec.unschedulable}
    cordoned_from_start = {*emptied, *already_cordoned}
    changes = changes_of(move_cluster, steps)
    placement_is_goal = isinstance(answer, Rebalance) and answer.goal in ("spread", "pack", "skew")
    exact = bool(maintained) or placement_is_goal  # whether each pod must reach its planned node

    def simulate() -> str:
        """Simulate kube-scheduler once, without steering; return how it misses the plan, if it does."""
        if can_simulate:
            with suppress(OutOfTime), deadline.enforced():
                return describe_deviation(move_cluster, changes, cordoned_from_start, exact=exact)
        return _NOT_SIMULATED

    with SpareCoreTask(simulate, forked=forked and can_simulate) as simulation:
        pods, has_ungated_competitors = _involved_pods(move_cluster, steps, snapshot)
        by_name = pods_by_step_name(pods)
        new_nodes = set(cluster.node_names) - existing
        nodes = preconditions(cluster.snapshot, steps, drained=drained, new=new_nodes)
        workload_by_pod = {cluster.pod_index[s.bind]: workload_of(by_name[s.bind]) for s in steps if s.bind}
        # The workloads that provably need no steering, however kube-scheduler chooses. Each maps to some
        # nodes, one of which always has room for it.
        unsteered = (
            unsteered_workloads(move_cluster, changes, emptied, workload_by_pod) if can_simulate else {}
        )
        closed = {*emptied, *cordoned_from_start}
        hazards = hazards_without_steering(move_cluster, closed) if can_simulate else {}
        related = related_workloads(cluster, workload_by_pod)
        blocked = tuple(blocked_bindings(move_cluster, changes))
        cordons_suffice = False
        with suppress(OutOfTime), deadline.enforced():
            cordons_suffice = can_simulate and _cordons_suffice(move_cluster, steps, pods, already_cordoned)
        mismatch = simulation.result()
    for bind in (change for change in changes if isinstance(change, Bind) and change.pod in hazards):
        unsteered.pop(workload_by_pod[bind.pod], None)
        key, node = cluster.pods[move_cluster.original_by_replacement[bind.pod]].key, hazards[bind.pod]
        if node != cluster.node_names[bind.node]:
            mismatch = mismatch or f"may put {key} on {node}, where it may not run"
    any_node_will_do = bool(unsteered) and unsteered.keys() == set(workload_by_pod.values())
    if not mismatch and any_node_will_do:
        outcome = "places every pod, whichever nodes it chooses"
    else:
        outcome = mismatch or "places every pod, but it breaks ties at random"
    return Execution(
        needs_steering=bool(mismatch),
        reason=f"by itself, kube-scheduler {outcome}",
        command="kubestow apply-plan ANSWER.json -o script",
        cordons_suffice=cordons_suffice,
        contested=has_ungated_competitors,
        emptied=emptied,
        pods=tuple(pods),
        nodes=tuple(
            node.model_copy(update={"cordoned": True}) if node.node in already_cordoned else node
            for node in nodes
        ),
        outages=tuple(sorted(move_cluster.rules.allowances.replicas.outages(changes))),
        stopped=_pods_stopping_with(move_cluster, drained),
        unsteered=unsteered,
        node_count=cluster.n_nodes,
        related=related,
        blocked=blocked,
    )


def _involved_pods(
    move_cluster: MoveCluster, steps: Sequence[MoveStep], snapshot: Snapshot
) -> tuple[list[InvolvedPod], bool]:
    """Return the pods that the script handles, and whether pending pods without a gate compete with them."""
    cluster = move_cluster.cluster
    keys = filter(None, (step.mark or step.leave or step.bind for step in steps))
    indices = dict.fromkeys(cluster.pod_index[key] for key in keys)
    in_steps = list(
        _describe_pods(move_cluster, (i for i in indices if i not in move_cluster.original_by_replacement))
    )
    pending = list(
        _describe_pods(
            move_cluster, (i for i in cluster.pending if i not in move_cluster.original_by_replacement)
        )
    )
    # The script recreates a pending pod that it binds, to give it a scheduling gate. A gate applies to a
    # whole workload, so the other pending pods of that workload are involved too.
    gated_workloads = {workload_of(pod) for pod in in_steps if can_recreate_with_gate(pod)}
    gated_pending = [pod for pod in pending if workload_of(pod) in gated_workloads]
    # A planner's index omits the pending pods that it does not place.
    n_queued = sum(
        not (pod.spec.node_name or pod.is_terminal or pod.is_terminating or pod.spec.scheduling_gates)
        and pod.spec.scheduler_name in cluster.profiles
        for pod in snapshot.pods
    )
    has_ungated_competitors = len(gated_pending) < n_queued
    return list({pod.pod: pod for pod in (*in_steps, *gated_pending)}.values()), has_ungated_competitors


def _pods_stopping_with(move_cluster: MoveCluster, node_names: Iterable[str]) -> tuple[InvolvedPod, ...]:
    """Return the pods that serve only one of these nodes, and so are evicted without a replacement."""
    cluster = move_cluster.cluster
    nodes = {cluster.node_index[name] for name in node_names}
    indices = (
        i
        for i, reason in move_cluster.movable.unmovable_reasons.items()
        if reason == "stops-with-node" and cluster.pods[i].initial_node in nodes
    )
    return tuple(_describe_pods(move_cluster, indices))


def _describe_pods(move_cluster: MoveCluster, indices: Iterable[int]) -> Iterator[InvolvedPod]:
    """Describe each of the given pods for the script."""
    cluster = move_cluster.cluster
    owners = Owners(cluster.snapshot)
    # The pods whose whole group restarts if one member is evicted.
    restarts = move_cluster.rules.allowances.restarted_with
    requests_of = cache(partial(_requests, cluster.resources))
    for i in indices:
        pod = cluster.pods[i].pod
        owner = pod.metadata.controller
        suffix = pod.name.rpartition("-")[2]
        yield InvolvedPod(
            pod=pod.key,
            uid=pod.metadata.uid,
            node=pod.spec.node_name or "",
            owner=f"{owner.kind}/{owner.name}" if owner else "",
            replacement=cluster.pods[move_cluster.replacement_by_pod[i]].key
            if i in move_cluster.replacement_by_pod
            else "",
            ordinal=int(suffix) if owners.starts_in_order(pod) and suffix.isdecimal() else None,
            grouped=bool(pod.spec.scheduling_group or pod.spec.workload_ref) or i in restarts,
            devices=bool(pod.spec.resource_claims or pod.status.extended_resource_claim_status),
            blocked=any(not budget.allowed for budget in budgets_covering(cluster, i))
            or bool(budget_opening_controller(owners.kinds, pod)),
            needs_admission=NEEDS_ADMISSION in pod.metadata.annotations,
            restarts=i in restarts,
            requests=requests_of(cluster.pods[move_cluster.replacement_by_pod.get(i, i)].request),
        )


def _requests(resources: Sequence[str], request: Sequence[int]) -> dict[str, float]:
    """Return a pod's requests in the units of the API: CPU in cores, and one pod slot."""
    amounts = zip(resources, request, strict=True)
    return {name: amount / (1000 if name == "cpu" else 1) for name, amount in amounts if amount} | {"pods": 1}


def _cordons_suffice(
    move_cluster: MoveCluster,
    steps: Sequence[MoveStep],
    pods: Sequence[InvolvedPod],
    cordoned: Collection[str],
) -> bool:
    """Whether the moves can be steered by cordons alone.

    No pod to bind may belong to a group, tolerate cordons, or lose spread domains to them. The moves must
    also be valid one at a time. `cordoned` has the nodes of a rolling drain that are cordoned in the input.
    """
    cluster, by_name = move_cluster.cluster, pods_by_step_name(pods)
    # The script leaves these pending pods to their queue (Kueue or Volcano), so it need not steer them.
    awaiting_admission = {pod.pod for pod in pods if pod.needs_admission and not pod.node}
    steps = [step for step in steps if step.bind not in awaiting_admission]
    for key in with_checkpoints(filter(None, (step.bind for step in steps))):
        spec = cluster.pods[cluster.pod_index[key]].pod.spec
        ignores_cordons = tolerates_cordons(cluster, cluster.pod_index[key])
        # Cordons are taints, so they would hide domains from such a spread constraint.
        loses_domains = any(
            item.min_domains and item.node_taints_policy == "Honor"
            for item in spec.topology_spread_constraints
        )
        if by_name[key].grouped or ignores_cordons or loses_domains:
            return False
    changes = changes_of(move_cluster, list(one_at_a_time(steps, pods)))
    # With `admit`, the steps may also bind pods that are pending in the input.
    replay = replay_changes(
        move_cluster, changes, [cluster.node_index[name] for name in cordoned], admit=True
    )
    return not replay.fault
