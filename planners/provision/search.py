"""Search for the cheapest purchase, that is, the number of new nodes of each offer.

The cluster autoscaler's estimator gives a first purchase for each of its *expanders*, or selection
strategies. The `methods` then take turns under the solver's scheduler. Finally, `UnsteeredSearch` looks for a
purchase that works without steering pods to planned nodes.

The best purchase is always an *evaluation*: its round has a replayed plan, which is either kube-scheduler's
or the result of a search. Local search works on *packings*, which give each pod a node without a replay.

`trial_seconds` is the measured time of one evaluation without a search.

If kube-scheduler alone would take much of the time, the search is *hurried*: it does not wait for the
autoscaler's evaluations, and only replays its own packings (`late_greedy`).
"""

from __future__ import annotations

from contextlib import nullcontext
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import compress
from math import inf
from typing import TYPE_CHECKING, Final, NamedTuple

from ...framework.rules.affinity import required_affinity
from ...outcomes.bound import Bound, Source
from ...runtime.deadline import NEVER, Deadline, monotonic
from ...runtime.interruption import Interruption
from ...runtime.timetable import Timetable, pass_seconds
from ...runtime.work import is_metering
from ...solver.kernel import search as search_kernel
from ...solver.kernel.compiler import load_kernel
from ...solver.search.params import DEFAULT
from ...solver.search.scheduler import schedule
from ...solver.spare_core import SpareCoreTask
from ..packing.priced_model import NEW_NODES_TIER
from .estimate import EXPANDERS, Estimator
from .final_pass import polish
from .joint_search import JointModel
from .late_greedy import LateGreedy
from .limits import PurchaseLimits
from .master import PRICE
from .methods import AggregateBounds, BestRound, PricedPurchases, PurchaseLocalSearch
from .sample import sample_offers
from .second_opinion import schedule_and_challenge
from .state import TRIALS_PER_CANDIDATE, PurchaseState
from .supply import Supply
from .unsteered import UnsteeredSearch, try_even_zones

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

    from ...models.plan import MethodStats
    from ...solver.search.scheduler import Method
    from .estimate import Estimate, Expander
    from .supply import Packing
    from .trial import Counts, ProvisioningProblem, PurchaseEvaluation

# The second expander is skipped if the first took more than both these seconds and this share of the time.
# Trying the better purchase in other zones must fit in that share too.
_SLOW_EXPANDER_SECONDS: Final = 2.0
_SLOW_EXPANDER_SHARE: Final = 0.25
# The estimates stop after this share of the time, but each gets the seconds above.
_ESTIMATES_SHARE: Final = 0.4
# The worse expander's nodes are not built if it has this many more than the better one.
_MAX_EXTRA_BASELINE_NODES: Final = 1_000
# `UnsteeredSearch` gets the time for this many evaluations, but at most this share of the remaining time. If
# the deadline has passed, it still gets the minimum.
_UNSTEERED_EVALUATIONS: Final = 12
_MAX_UNSTEERED_SHARE: Final = 0.15
_MIN_UNSTEERED_SECONDS: Final = 1.0
# The time that local search, and the first bound, may each take after the deadline.
_EXTRA_SECONDS: Final = 2.0
_TRIALS_FOR_SUPPORTERS: Final = 3  # the multiple of `trial_seconds` that `_place_with_supporters` needs
# Solving the round of a purchase spends as long on a pending pod as indexing does on so many running ones.
_PENDING_POD_COST: Final = 10
_GREEDY_COST: Final = 1.25  # of that round if kube-scheduler chooses the nodes, instead of given bindings
# The search is hurried if kube-scheduler needs more than both these seconds and this share of the time.
_HURRIED_SECONDS: Final = 3.0
_HURRIED_SHARE: Final = 0.15


@dataclass
class PurchaseResult:
    """The result of a search.

    Attributes
    ----------
    bounds : dict
        By tier name: a bound for the plans that equal the best in the higher tiers. `price` is in millionths.
    autoscaler_purchases : dict
        Each expander's purchase, with kube-scheduler's plan.
    unsteered : PurchaseEvaluation or None
        A purchase on which kube-scheduler by itself places as many pods as the best plan. None if it does so
        on the best purchase already, or if no such purchase was found.
    """

    best: PurchaseEvaluation
    bounds: dict[str, Bound] = field(default_factory=dict)
    autoscaler_purchases: dict[Expander, PurchaseEvaluation] = field(default_factory=dict)
    unsteered: PurchaseEvaluation | None = None
    methods: tuple[MethodStats, ...] = ()
    interrupted: bool = False
    state: PurchaseState | None = None

    def improved_by(self, counts: Counts, hint: Mapping[str, str], seconds: float) -> PurchaseResult | None:
        """Try one more purchase; return the new result if that is better."""
        if (state := self.state) is None or not state.limits.permit(counts):
            return None
        with state.until(Deadline.after(seconds)):
            state.try_purchase(counts, hint or None, seconds)
        if state.best.objective >= self.best.objective:
            return None
        return replace(self, best=state.best, bounds=state.bounds(), unsteered=None)


def search(
    provisioning: ProvisioningProblem,
    budget: int | None,
    deadline: Deadline,
    begin: Callable[[str], None],
    *,
    steered: bool = False,
    timetable: Timetable | None = None,
) -> PurchaseResult:
    """Find the best purchase.

    Parameters
    ----------
    budget : int or None
        The most that it may cost, in millionths.
    begin : callable
        Called with each step's description.
    steered : bool
        Whether the pods will be steered to their nodes, so that no purchase for kube-scheduler is needed.
    timetable : Timetable, optional
        The clock of the whole run, which receives the estimates and the omitted steps.

    Raises
    ------
    KubestowError
        If the groups' minimum sizes cost more, or cannot be bought.
    """
    limits = PurchaseLimits(provisioning.catalogue, budget)
    timetable = timetable or Timetable(inf)
    sample = None
    if provisioning.catalogue.offers and not all(pod.spec.node_name for pod in provisioning.snapshot.pods):
        begin("one node of each group")
        sample = sample_offers(provisioning)  # before `pending`, which then needs no index of its own
    if sample is None or not provisioning.pending:
        return _result_without_search(provisioning, limits, deadline)
    supply, pods = Supply(provisioning, sample, limits), sample.problem.cluster.pods
    provisioning.set_placeable_pods(pods[i].key for placeable in sample.placeable for i in placeable)
    times = _predicted_times(supply, timetable, deadline)
    purchases, unfinished, autoscaler_packing = _autoscaler_purchases(supply, times.end_of_estimates, begin)
    if not times.is_hurried:
        times = _evaluate_estimates(supply, [*purchases.values()], times, deadline, steered=steered)
    state = _first_state(supply, [*purchases.values()], times, deadline, begin, steered=steered)
    unsteered = None
    with state.late_greedy or nullcontext(), Interruption() as interruption:
        _improve(state, autoscaler_packing, [*purchases.values()])
        unsteered = _finish(state, times.greedy_seconds, steered=steered)
    state.interrupted |= interruption.occurred
    if not state.best.plan.stats.verified:  # still `unevaluated`
        if state.interrupted:
            raise KeyboardInterrupt
        state.keep_unless_worse(provisioning.evaluate_bindings(limits.minimum, {}, state.end))
    autoscaler_purchases = {
        expander: baseline
        for expander, counts in sorted(purchases.items())
        if expander not in unfinished and (baseline := provisioning.with_greedy_plan(counts))
    }
    _note_omissions(timetable, state, is_baseline_complete=len(autoscaler_purchases) == len(purchases))
    if unsteered is not None and unsteered.objective <= state.best.objective:
        # It is as good as the best purchase, so it replaces that one. `unsteered` has only kube-scheduler's
        # plan. The stored evaluation has the best plan found for the same purchase, which may be better.
        state.keep_unless_worse(provisioning.evaluations[unsteered.counts])
        unsteered = None
    _bound_new_nodes(state)
    bounds, statistics = state.bounds(), state.statistics()
    return PurchaseResult(
        state.best, bounds, autoscaler_purchases, unsteered, statistics, state.interrupted, state
    )


def _result_without_search(
    provisioning: ProvisioningProblem, limits: PurchaseLimits, deadline: Deadline
) -> PurchaseResult:
    """Return the smallest purchase that is allowed, if no pod is pending or nothing is for sale."""
    best = provisioning.evaluate(limits.minimum, max(deadline.remaining, 1e-6))
    values, bounds = provisioning.tier_values(best), {}
    for k, tier in enumerate(values):
        is_counted = tier.value == provisioning.counted_bound(tier.name)
        source = Source.COUNTING if is_counted else Source.PURCHASE_MASTER
        bounds[tier.name] = Bound(tier.name, tier.value, source, tuple(t.cost for t in values[:k]))
    return PurchaseResult(best, bounds if best.proven else {})


class _StepTimes(NamedTuple):
    """The predicted or measured seconds of the steps, and whether they make the search hurried."""

    is_hurried: bool
    end_of_estimates: Deadline
    greedy_seconds: float
    trial_seconds: float
    answer_seconds: float
    unsteered_seconds: float = 0.0


def _predicted_times(supply: Supply, timetable: Timetable, deadline: Deadline) -> _StepTimes:
    """Predict the steps from the time that indexing has taken."""
    timetable.indexing_seconds = seconds = timetable.elapsed
    share = supply.n_pods / len(supply.sample.problem.cluster.pods)
    replay_seconds = pass_seconds(seconds, _PENDING_POD_COST * share)
    greedy_seconds = _GREEDY_COST * replay_seconds
    is_hurried = greedy_seconds > max(_HURRIED_SECONDS, _HURRIED_SHARE * deadline.remaining)
    timetable.expect(first_plan_seconds=greedy_seconds, output_seconds=seconds)
    end = deadline.reserving(replay_seconds + timetable.output_seconds) if is_hurried else deadline
    trial_seconds = replay_seconds / TRIALS_PER_CANDIDATE
    return _StepTimes(is_hurried, end, greedy_seconds, trial_seconds, timetable.output_seconds)


def _evaluate_estimates(
    supply: Supply, purchases: list[Counts], times: _StepTimes, deadline: Deadline, *, steered: bool
) -> _StepTimes:
    """Run kube-scheduler on the autoscaler's purchases; return the times that follow from that."""
    provisioning = supply.provisioning
    seconds = _evaluate_in_turn(provisioning, purchases, deadline)
    if not steered and seconds < _SLOW_EXPANDER_SHARE * deadline.remaining:
        # The autoscaler buys in one zone, and its purchase may become the unsteered one.
        try_even_zones(supply, min(provisioning.evaluations.values(), key=lambda each: each.objective))
    return times._replace(
        greedy_seconds=seconds,
        trial_seconds=seconds,
        answer_seconds=max(seconds / 2, times.answer_seconds),
        unsteered_seconds=min(_UNSTEERED_EVALUATIONS * seconds, _MAX_UNSTEERED_SHARE * deadline.remaining),
    )


def _first_state(
    supply: Supply,
    purchases: list[Counts],
    times: _StepTimes,
    deadline: Deadline,
    begin: Callable[[str], None],
    *,
    steered: bool,
) -> PurchaseState:
    """Return the state with the best evaluated purchase. It leaves time for `_finish` and the answer."""
    provisioning, limits = supply.provisioning, supply.limits
    end = deadline if steered else deadline.reserving(times.answer_seconds)
    seconds = end.remaining - (0 if steered else times.unsteered_seconds)
    evaluated = [provisioning.evaluations[c] for c in purchases if c in provisioning.evaluations]
    best = min(evaluated, key=lambda each: each.objective, default=None)
    return PurchaseState(
        supply.sample.problem,
        replace(provisioning.options, time_limit=max(seconds, 1e-6)),
        params=DEFAULT,
        progress=None,
        start=monotonic(),
        supply=supply,
        best=best or provisioning.unevaluated(limits.minimum),
        provisioning=provisioning,
        limits=limits,
        trial_seconds=times.trial_seconds,
        announce_step=begin,
        end=end,
        late_greedy=LateGreedy(provisioning, is_needed=not steered) if times.is_hurried else None,
    )


def _finish(state: PurchaseState, greedy_seconds: float, *, steered: bool) -> PurchaseEvaluation | None:
    """Wait for kube-scheduler or polish the plan. If that needs steering, return a purchase that does not."""
    if state.late_greedy is not None and not state.interrupted:
        state.announce_step("kube-scheduler on the purchases")
        state.late_greedy.finish(state.end)
    elif not (steered or state.interrupted):
        polish(state)
    is_greedy_worse = state.best.greedy and state.best.greedy_placed < state.best.placed_by_level
    if steered or state.interrupted or not is_greedy_worse:
        return None
    state.announce_step("a purchase for kube-scheduler")
    deadline = max(state.end, Deadline.after(_MIN_UNSTEERED_SECONDS))
    return UnsteeredSearch(state.supply, state.covering, state.best, deadline, greedy_seconds).run()


def _bound_new_nodes(state: PurchaseState) -> None:
    """Record that spending the lower bound of the price takes some of the most expensive nodes for sale."""
    offers = state.provisioning.catalogue.offers
    for_sale = compress(offers, state.limits.capped([1] * len(offers)))
    if highest_price := max((offer.price for offer in for_sale), default=0):
        price = state.bounds()[PRICE]
        nodes_for_price = -(-price.value // highest_price)  # rounded up
        state.incumbent.add_bound(Bound(NEW_NODES_TIER, nodes_for_price, price.source, price.given))


def methods(state: PurchaseState, starts: list[Packing]) -> list[Method]:
    """Return the methods, in the order in which urgent ones get their turns.

    `starts` is a stack of packings that two methods share: `AggregateBounds` pushes, and local search pops.
    """
    return [
        AggregateBounds(state, starts),
        PurchaseLocalSearch(state, starts),
        JointModel(state),
        *PricedPurchases(state).methods(),
        BestRound(state),
    ]


def _autoscaler_purchases(
    supply: Supply, deadline: Deadline, begin: Callable[[str], None]
) -> tuple[dict[Expander, Counts], set[Expander], Packing]:
    """Run the autoscaler's estimator.

    Return each expander's purchase (best first), the expanders that ran out of time, and the best packing.
    """
    provisioning = supply.provisioning
    end = NEVER if is_metering() else deadline.fraction(_ESTIMATES_SHARE)

    def estimate(expander: Expander) -> Estimate:
        with max(end, Deadline.after(_SLOW_EXPANDER_SECONDS)).enforced():
            return Estimator(provisioning, supply.sample, supply.limits).choose_purchase(expander)

    first, second = EXPANDERS
    begin(f"autoscaler scale-up ({first})")
    start = monotonic()
    with SpareCoreTask(partial(estimate, second), forked=provisioning.has_spare_core) as prefetch:
        estimates = {first: estimate(first)}
        if prefetch.is_ready or not _was_slow(start, deadline):
            begin(f"autoscaler scale-up ({second})")
            estimates[second] = prefetch.result()
    packings = {name: supply.packing_of_plan(e.counts, e.node_by_pod) for name, e in estimates.items()}
    best = min(packings.values(), key=supply.costs)
    purchases = {
        expander: supply.counts(packing.offers)
        for expander, packing in sorted(packings.items(), key=lambda item: supply.costs(item[1]))
        if len(packing.offers) <= len(best.offers) + _MAX_EXTRA_BASELINE_NODES
    }
    return purchases, {name for name in purchases if not estimates[name].is_finished}, best


def _evaluate_in_turn(
    provisioning: ProvisioningProblem, purchases: list[Counts], deadline: Deadline
) -> float:
    """Run kube-scheduler on some purchases until one is slow; return the longest time that one took."""
    trial_seconds = 0.0
    for counts in purchases:
        start = monotonic()
        provisioning.evaluate_greedy(counts, likely_next=purchases[-1])
        trial_seconds = max(trial_seconds, monotonic() - start)
        if _was_slow(start, deadline):
            break
    return trial_seconds


def _note_omissions(timetable: Timetable, state: PurchaseState, *, is_baseline_complete: bool) -> None:
    if not is_baseline_complete:
        timetable.omit("evaluate every Cluster Autoscaler estimate")
    if state.best.greedy is None:
        timetable.omit("compare the plan with kube-scheduler's on the same nodes")
    if state.late_greedy is not None and state.best.exposure.workloads:
        timetable.omit("try other zones for the new nodes")


def _was_slow(start: float, deadline: Deadline) -> bool:
    return monotonic() - start > max(_SLOW_EXPANDER_SECONDS, _SLOW_EXPANDER_SHARE * deadline.remaining)


def _improve(
    state: PurchaseState, autoscaler_packing: Packing, autoscaler_purchases: Iterable[Counts] = ()
) -> None:
    """Run the methods. Then, even after the deadline, buy nodes for pending pods that some offer accepts."""
    starts = [autoscaler_packing]
    all_methods = methods(state, starts)
    if state.late_greedy is not None:
        state.late_greedy.on_evaluation = state.keep_unless_worse
        for counts in autoscaler_purchases:
            state.late_greedy.request(counts)
    schedule_and_challenge(state, all_methods, state.late_greedy)
    bounds = [method for method in all_methods if isinstance(method, AggregateBounds)]
    if state.deadline.expired and not (state.tally(AggregateBounds.name).turns or state.interrupted):
        with state.until(Deadline.after(_EXTRA_SECONDS)):
            schedule(state, bounds, 1)
    # `AggregateBounds` pushes onto `starts`, and `PurchaseLocalSearch` pops each packing that it tries. The
    # autoscaler's is at the bottom of the stack, so it is untried if any is left.
    is_autoscaler_packing_untried = bool(starts)
    if is_autoscaler_packing_untried and state.local_search is not None and not state.places_max_pods:
        # It may place more pods than kube-scheduler did on the same purchase.
        state.local_search.keep_if_best(autoscaler_packing)
    state.commit_candidate()  # evaluate the best packing, so that it can become `state.best`
    # Each of these steps may place the remaining pods, so the condition is checked again.
    if not state.places_max_pods:
        state.top_up(state.best)  # add nodes greedily for the pods that are still pending
    if not state.places_max_pods and not state.interrupted and state.has_time_for(_TRIALS_FOR_SUPPORTERS):
        _place_with_supporters(state)
    for method in () if state.interrupted else bounds:
        method.ensure_price_bound()


def _place_with_supporters(state: PurchaseState) -> None:
    """Give local search one more turn if it had little time, and pending pods have required affinity.

    No offer accepts such a pod alone. The pending pods that it needs must move to the new node with it.
    """
    local = state.local_search
    if local is None or state.tally(PurchaseLocalSearch.name).seconds >= _EXTRA_SECONDS:
        return
    supply, cluster = state.supply, state.problem.cluster
    unplaced = supply.unplaced_by_class(state.packing())
    if any(unplaced[cls.index] and required_affinity(cluster, cls.pod) for cls in state.problem.classes):
        local.kernel = (
            load_kernel(search_kernel, Deadline.after(_EXTRA_SECONDS), optional=True) or local.kernel
        )
        local.start_from(state.packing(), Deadline.after(_EXTRA_SECONDS))
        state.commit_candidate()
