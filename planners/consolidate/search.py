"""Search for the cheapest consolidation.

The autoscaler's estimate (`first_plan`) and the baseline (`one_by_one`) give the first plans. Four methods
then take turns under the solver's scheduler: the aggregate relaxation, a search for moves, provisioning, and
CP-SAT on the master problem. A *purchase* (`Counts`) is a number of new nodes for each offer. It is evaluated
by searching for moves with those nodes.

A `tier` is an index into `state.names`, and the tiers *above* it are the more important ones. A tier is
*closed* once the best plan attains its bound, and *open* until then; its entry in `state.gaps()` is the
difference.
"""

from __future__ import annotations

from contextlib import ExitStack
from dataclasses import replace
from functools import cached_property, lru_cache, partial
from typing import TYPE_CHECKING, Final

from ...models import tiers
from ...outcomes.bound import Source
from ...runtime.deadline import Deadline, monotonic
from ...runtime.progress import ignore_progress
from ...runtime.timetable import UNFINISHED, at_least_quick, pass_seconds
from ...solver.search.params import DEFAULT
from ...solver.search.scheduler import Method
from ...solver.spare_core import SpareCoreTask, is_worth_forking
from ..packing.aggregate.relaxation import AggregateMethod
from ..provision.joint_search import JointModel
from ..provision.limits import PurchaseLimits
from ..provision.second_opinion import schedule_and_challenge
from ..rebalance.baseline import baseline_deadline
from ..rebalance.final_passes import early_preference_seconds, output_seconds, search_seconds
from .baseline import Baseline, run_baseline
from .first_plan import autoscaler_estimate, keep_estimate_if_best
from .provisioned import Provisioning
from .relaxation import first_bounds, proposed_purchases, relaxation_of
from .round import PurchaseRound
from .state import ConsolidationState, PurchasePlan

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...runtime.progress import ProgressListener
    from ...runtime.timetable import Timetable
    from ..provision.trial import Counts
    from ..rebalance.relaxation import MoveRelaxation
    from .round import ConsolidationRequest

# Shares of the remaining time.
_REPLACING_SHARE: Final = 0.1  # for the baseline to try replacing nodes
_PURCHASE_SHARE: Final = 0.4  # for one of several purchases
_RELAXATION_SHARE: Final = 0.05
# Multiples of `trial_seconds`, which is the time that building the first round took.
_TRIALS_PER_PURCHASE: Final = 3  # the minimum for searching one purchase
_TRIALS_UNTIL_OVERDUE: Final = 1.0  # even a late run waits this long for the first bounds
_TRIALS_FOR_SAMPLE: Final = 6  # with less time left, the sample is not built for further bounds
# From this many pods, the first bounds and the baseline each get a process.
_MIN_FORKED_PODS: Final = 5_000
# Successive nodes of the baseline try the same replacements.
_CACHED_ROUNDS: Final = 8


def search(
    request: ConsolidationRequest,
    timetable: Timetable,
    begin: Callable[[str], None],
    listener: ProgressListener,
) -> tuple[ConsolidationState, Baseline]:
    """Return the final state of the search, whose plan is no worse than the baseline, and that baseline.

    `begin` is called with each step's description.
    """
    provisioning = request.provisioning
    limits, n_pods = PurchaseLimits(provisioning.catalogue, budget=None), len(provisioning.snapshot.pods)
    forked = is_worth_forking(provisioning.options, n_pods) and n_pods >= _MIN_FORKED_PODS
    with ExitStack() as processes:
        bounds = processes.enter_context(SpareCoreTask(partial(first_bounds, request, limits), forked=forked))
        state = _first_state(request, limits, timetable, begin, listener)
        unchanged = state.best.purchase_round
        cached = lru_cache(_CACHED_ROUNDS)(lambda counts: PurchaseRound(request, counts, ignore_progress))

        def round_after(counts: Counts) -> PurchaseRound:
            return unchanged if counts == unchanged.counts else cached(counts)

        estimate = autoscaler_estimate(state, timetable)
        start = round_after(estimate.counts)
        begin("one node at a time")
        end_of_replacing = state.deadline.fraction(_REPLACING_SHARE).reserving(state.trial_seconds)
        deadlines = end_of_replacing, baseline_deadline(state.deadline, forked=forked)
        compute = partial(
            run_baseline,
            request,
            limits.minimum,
            start,
            round_after,
            *deadlines,
            ignore_progress if forked else listener,
        )
        task = processes.enter_context(SpareCoreTask(compute, forked=forked))
        # If the pending pods need new nodes, their round is built already, and goes first.
        purchases = [] if start is unchanged else [estimate.counts]

        def take_baseline(baseline: Baseline) -> None:
            if baseline.costs < state.best.costs:
                state.keep_if_best(PurchasePlan.of(round_after(baseline.counts), baseline.moves))
            cached.cache_clear()
            untried = (estimate.counts, baseline.counts) if start is unchanged else (baseline.counts,)
            purchases.extend(counts for counts in dict.fromkeys(untried) if counts not in purchases)

        state.first_bounds = bounds if forked else None
        processes.enter_context(task.handing_over_to(take_baseline))
        if estimate.node_by_pod:
            keep_estimate_if_best(state, estimate, start, timetable)
        schedule_and_challenge(state, methods(state, purchases), task)
        if state.first_bounds is not None and not state.interrupted:
            _take_first_bounds(state)
        task.hand_over()
    timetable.end_search()
    if not (estimate.is_finished or state.places_max_pods):
        timetable.omit("buy nodes for all pending pods, which `provision` does faster without --consolidate")
    if state.has_missed_first_bounds and state.bounds()[tiers.PRICE].value <= 0 < state.value(tiers.PRICE):
        timetable.omit("find a bound on the price")
    if not task.result().is_finished:
        timetable.omit(UNFINISHED)
    return state, task.result()


def _first_state(
    request: ConsolidationRequest,
    limits: PurchaseLimits,
    timetable: Timetable,
    begin: Callable[[str], None],
    listener: ProgressListener,
) -> ConsolidationState:
    """Return the state whose plan buys only what the groups' minimum sizes require, and moves nothing."""
    provisioning, start = request.provisioning, timetable.elapsed
    round_ = PurchaseRound(request, limits.minimum, timetable.watching_moves(listener))
    unchanged = PurchasePlan.of(round_, moves=())
    timetable.indexing_seconds = trial_seconds = timetable.elapsed - start
    timetable.expect(
        first_plan_seconds=pass_seconds(trial_seconds),
        output_seconds=output_seconds(unchanged.purchase_round.move_round, trial_seconds),
    )
    seconds = search_seconds(timetable) - timetable.elapsed
    return ConsolidationState(
        unchanged.purchase_round.problem,
        replace(provisioning.options, time_limit=max(seconds, 1e-6), tiers=None),
        params=DEFAULT,
        progress=None,
        start=monotonic(),
        provisioning=provisioning,
        limits=limits,
        trial_seconds=trial_seconds,
        announce_step=begin,
        request=request,
        best=unchanged,
        listener=listener,
        plan_by_purchase={limits.minimum: unchanged},
        preference_seconds=early_preference_seconds(timetable),
    )


def methods(state: ConsolidationState, purchases: list[Counts]) -> list[Method]:
    """Return the methods, in the order in which urgent ones get their turns. They share `purchases`."""
    joint_model = JointModel(state)
    moves, provisioning = PurchaseMoves(state, purchases), Provisioning(state, joint_model)
    # The relaxation's purchases make use of moves, whereas provisioning packs new nodes better.
    planning = (provisioning, moves) if provisioning.pending_share > 0.5 else (moves, provisioning)
    return [AggregateBounds(state, purchases), *planning, joint_model]


class AggregateBounds(AggregateMethod):
    """The aggregate relaxation. Its first turn adds its purchase, rounded down and up, to `purchases`.

    If another process computes the first bounds, that turn only waits for them.
    """

    state: ConsolidationState

    def __init__(self, state: ConsolidationState, purchases: list[Counts]) -> None:
        super().__init__(state)
        self._purchases = purchases
        self._needs_time_for_sample = state.first_bounds is not None

    @cached_property
    def _relaxation(self) -> MoveRelaxation:
        state = self.state
        return relaxation_of(state.sample, state.names, state.max_hosting_nodes())

    def applies(self, tier: int) -> bool:
        """Whether the tier has no bound yet for the current values above it.

        The last tier, the number of new nodes, only breaks ties, and is left to the master problem.
        """
        state = self.state
        if state.first_bounds is not None:  # waiting pays only if there is time to try their purchase
            seconds = state.trial_seconds + pass_seconds(state.trial_seconds)  # its round and a first plan
            return state.first_bounds.is_ready or state.deadline.remaining > seconds
        if (
            self._needs_time_for_sample
            and state.deadline.remaining < _TRIALS_FOR_SAMPLE * state.trial_seconds
        ):
            return False
        return state.names[tier] != state.names[-1] and super().applies(tier)

    def is_urgent(self, tier: int) -> bool:
        """Whether it has had no turn, or all tiers above are closed."""
        return not self._bounded or not any(self.state.gaps()[:tier])

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Bound a tier, only once for the same values above it; return whether that is still to do."""
        state = self.state
        state.announce_search("aggregate relaxation bound")
        is_first_turn = not self._bounded
        if state.first_bounds is not None:
            # There may be time for only one purchase, so the larger one goes first, after the autoscaler's.
            self._purchases[1:1] = reversed(_take_first_bounds(state))
            if state.has_missed_first_bounds:  # its process may have been killed
                return True
            self._bounded.add(state.costs[:tier])
            return False
        if is_first_turn:  # first, because tighter bounds can make the relaxation smaller
            _bound_placements(state, state.sample.placeable_pods)
        self._needs_time_for_sample = False
        relaxation = self._relaxation
        seconds = max(_RELAXATION_SHARE * state.deadline.remaining, 1.0)
        if is_first_turn:
            levels = map(tiers.scheduled, state.request.provisioning.levels)
            placed = [(name, state.bound(name, ())) for name in levels]
            proposals = proposed_purchases(
                relaxation, state.sample, state.limits, placed, Deadline.after(seconds)
            )
            # They are tried after the autoscaler's purchase, which comes first.
            self._purchases[1:1] = [counts for counts in proposals if counts not in self._purchases]
        self._bound_tier(relaxation, tier, Deadline.after(seconds))
        return False


def _bound_placements(state: ConsolidationState, placeable_pods: list[str]) -> None:
    """Bound the placed pods of each priority: a pod counts only if some node or offer accepts it."""
    state.provisioning.set_placeable_pods(placeable_pods)
    for name in map(tiers.scheduled, state.provisioning.levels):
        state.add_bound(name, state.trivial_bound(name), (), Source.FEASIBLE_NODES)


def _take_first_bounds(state: ConsolidationState) -> list[Counts]:
    """Wait for the first bounds while there is time, and record them; return their purchases."""
    assert state.first_bounds is not None
    overdue = Deadline(state.start + _TRIALS_UNTIL_OVERDUE * state.trial_seconds)
    first = state.first_bounds.result_by(at_least_quick(max(state.deadline, overdue)))
    state.first_bounds, state.has_missed_first_bounds = None, first is None
    if first is None:
        return []
    _bound_placements(state, first.placeable_pods)
    for bound, above in first.price_bounds:
        state.add_bound(tiers.PRICE, bound, above, Source.AGGREGATE_RELAXATION)
    return first.purchases


class PurchaseMoves(Method):
    """Runs the search of `rebalance` after each purchase in `purchases`, and then again after the best."""

    name = "moves"
    state: ConsolidationState

    def __init__(self, state: ConsolidationState, purchases: list[Counts]) -> None:
        super().__init__(state)
        self._purchases = purchases

    def applies(self, tier: int) -> bool:
        """Whether a purchase is left, and there is time for its round. It works on all tiers at once."""
        state = self.state
        has_work = bool(self._purchases) or state.best_purchase not in state.solved_purchases
        return has_work and not any(state.gaps()[:tier]) and state.deadline.remaining > state.trial_seconds

    def is_urgent(self, tier: int) -> bool:
        """Whether a purchase has yet to be tried."""
        return bool(self._purchases)

    def first_budget(self, tier: int) -> float:
        """Return a large share of the time, because the search restarts in each turn."""
        return _PURCHASE_SHARE * self.state.options.time_limit

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Search the moves after one purchase."""
        state, trial_seconds = self.state, self.state.trial_seconds
        counts = self._purchases.pop(0) if self._purchases else state.best_purchase
        first_plan_seconds = pass_seconds(trial_seconds)
        remaining = state.deadline.remaining
        if counts not in state.plan_by_purchase:
            remaining -= pass_seconds(trial_seconds, 0)  # its round reuses the replacements of the first
            if remaining < first_plan_seconds:
                return True  # the best purchase, whose round is built, may still get a turn
        seconds = max(_PURCHASE_SHARE * remaining, _TRIALS_PER_PURCHASE * trial_seconds)
        state.solve_purchase(counts, remaining if remaining - seconds < first_plan_seconds else seconds)
        return True
