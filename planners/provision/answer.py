"""Choose the nodes to buy for the pending pods, and build the result document.

To *steer* a pod is to make kube-scheduler bind it to its planned node. If kube-scheduler by itself places
fewer pods on the best purchase, the document also names an *unsteered* purchase, on which it places as many.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...models.inputs.purchases import PRICE_SCALE
from ...models.notes import assumption_about
from ...models.results.provision import (
    Heuristic,
    Provision,
    Purchase,
    UnsteeredPurchase,
)
from ...outcomes.assumptions import purchase_assumptions
from ...runtime.memory import collection_paused
from ...runtime.progress import FINISHING_PHASE, ignore_progress
from ...runtime.timetable import Timetable
from ...solver.options import SolveOptions
from ..packing.certificate_prover import with_certificates
from ..packing.certificate_veto import TRIAL_SECONDS, Proposal
from .master import PRICE
from .owned import owned_nodes, remaining_offers
from .premises import purchase_premises
from .purchase_tiers import bought_nodes, purchase_tiers
from .repairs import node_repairs
from .search import PurchaseResult, search
from .trial import ProvisioningProblem
from .unhelped import offer_rejections

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping

    from ...models.inputs.purchases import Catalogue
    from ...models.snapshot import Snapshot
    from ...runtime.progress import ProgressListener
    from ...solver.options import ProgressCallback
    from .trial import ApplyChanges, PurchaseEvaluation


def provision(
    snapshot: Snapshot,
    catalogue: Catalogue,
    change: ApplyChanges,
    max_price: int | None = None,
    options: SolveOptions | None = None,
    progress: ProgressCallback | None = None,
    *,
    begin: Callable[[str], None] = lambda words: None,
    watch: ProgressListener = ignore_progress,
    waited: float = 0.0,
    group_label: str = "",
) -> Provision:
    """Find the cheapest nodes that place all pending pods, or else as many as possible by priority.

    Parameters
    ----------
    change : callable
        Applies changes to a cluster (`instances.what_if.apply.apply_changes`).
    max_price : int, optional
        The most that may be spent, in millionths.
    options : SolveOptions, optional
        `time_limit` covers all steps, and a note names any that it omits. No pod is evicted, regardless of
        the eviction limits.
    begin : callable
        Called with a description of each step as it begins.
    waited : float
        Seconds spent loading the input.
    group_label : str
        The label that names an existing node's group; by default the templates' labels identify it.

    Returns
    -------
    Provision
        With the plan of the best purchase, replayed.

    Raises
    ------
    KubestowError
        If a round needs an unsupported feature, or the groups' minimum sizes cannot be bought.
    """
    options = options or SolveOptions()

    def document(result: PurchaseResult) -> Provision:
        watch(FINISHING_PHASE)
        with collection_paused():
            answer = _document(snapshot, provisioning, result, max_price, owned, timetable)
        notes = *_price_of_most_pods(result), *timetable.notes()
        return answer.model_copy(update={"seconds": round(waited + timetable.elapsed, 3), "notes": notes})

    def try_proposal(proposal: Proposal) -> Provision | None:
        better = result.improved_by(proposal.purchase, proposal.targets, TRIAL_SECONDS)
        return None if better is None else document(better)

    with Timetable(options.time_limit) as timetable:
        owned = owned_nodes(snapshot, catalogue, group_label)
        catalogue = remaining_offers(catalogue, owned)
        provisioning = ProvisioningProblem(snapshot, catalogue, options, change, progress, watch)
        result = search(provisioning, max_price, timetable.end, begin, timetable=timetable)
        timetable.end_search()
        premises = purchase_premises(provisioning, max_price)
        return with_certificates(document(result), snapshot, premises, 0, options.time_limit, try_proposal)


def _price_of_most_pods(result: PurchaseResult) -> Iterator[str]:
    """Yield a note if the price has a higher bound for the most pods than for those of the best plan."""
    if result.state is None or result.state.places_max_pods:
        return
    n_pods, price = result.state.bounds_of_most_pods()
    if price > result.bounds[PRICE].value:
        yield (
            f"reaching the bound of every placement tier ({n_pods} pods) costs at least "
            f"{price / PRICE_SCALE:.15g}; the price tier's bound is weaker, because it applies to the "
            f"{sum(result.best.placed_by_level)} pods of this plan"
        )


def _document(
    snapshot: Snapshot,
    provisioning: ProvisioningProblem,
    result: PurchaseResult,
    max_price: int | None,
    owned: Mapping[str, int],
    timetable: Timetable,
) -> Provision:
    """Describe the result of a search."""
    catalogue = provisioning.catalogue
    best = result.best
    heuristics = tuple(
        Heuristic(expander=name, purchase=_purchase(provisioning, trial))
        for name, trial in result.autoscaler_purchases.items()
    )
    reported = tuple(purchase_tiers(provisioning.tier_values(best), result.bounds))
    # The prices of the autoscaler's purchases that place as many pods as the best.
    as_good = [
        trial.price
        for trial in result.autoscaler_purchases.values()
        if trial.placed_by_level >= best.placed_by_level
    ]
    placed = best.plan.placed()
    unqueued = {item.pod for item in best.plan.unschedulable} - provisioning.pending.keys()
    gated = [pod.key for pod in snapshot.pods if pod.key in unqueued and pod.spec.scheduling_gates]
    unmapped = [pod.key for pod in snapshot.pods if pod.key in unqueued and not pod.spec.scheduling_gates]
    existing = {node.name for node in snapshot.nodes}
    in_need = {pod for pod in provisioning.pending if placed.get(pod) not in existing}
    repairs = tuple(node_repairs(snapshot, in_need)) if in_need else ()
    refusals = None
    if not result.interrupted and not provisioning.pending.keys() <= placed.keys():
        refusals = timetable.optional(
            "say why further nodes would not help",
            lambda: tuple(offer_rejections(provisioning, best, max_price)),
            timetable.end,
        )
    unsteered = None
    if result.unsteered is not None:
        unsteered = UnsteeredPurchase(
            purchase=_purchase(provisioning, result.unsteered),
            changes=catalogue.change_set(result.unsteered.counts).document(),
            exposure=result.unsteered.exposure,
        )
    return Provision(
        instance=snapshot.name,
        max_price=None if max_price is None else max_price / PRICE_SCALE,
        status="OPTIMAL" if all(tier.proven for tier in reported) else "FEASIBLE",
        purchase=_purchase(provisioning, best),
        tiers=reported,
        heuristics=heuristics,
        saved=(min(as_good) - best.price) / PRICE_SCALE if as_good else None,
        waiting=tuple(sorted(pod for pod in (*provisioning.pending, *gated, *unmapped) if pod not in placed)),
        refusals=refusals or (),
        repairs=repairs,
        daemons=provisioning.expanded(best.counts).daemons,
        changes=catalogue.change_set(best.counts).document() if any(best.counts) else None,
        plan=best.plan,
        greedy_scheduled=sum(best.greedy_placed) if best.greedy else None,
        needs_steering=best.greedy_placed < best.placed_by_level,
        unsteered=unsteered,
        methods=result.methods,
        assumptions=(
            "no running pod moves or is preempted",
            *assumption_about("no node is bought for pods with scheduling gates", gated),
            *assumption_about("no node is bought for pods whose scheduler has no profile", unmapped),
            *purchase_assumptions(snapshot, catalogue, owned),
        ),
        interrupted=result.interrupted,
        seconds=0,
    )


def _purchase(provisioning: ProvisioningProblem, trial: PurchaseEvaluation) -> Purchase:
    """Describe a purchase for the document, with the pods on each new node."""
    pods_by_node: dict[str, list[str]] = {}
    for pod, node in sorted(trial.plan.placed().items()):
        if pod in provisioning.pending:
            pods_by_node.setdefault(node, []).append(pod)
    offers = provisioning.catalogue.offers
    names = provisioning.new_node_names(trial.counts)
    return Purchase(
        bought=bought_nodes(offers, names, pods_by_node),
        price=trial.price / PRICE_SCALE,
        nodes=sum(trial.counts),
        scheduled=sum(trial.placed_by_level),
    )
