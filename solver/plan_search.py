"""The two ways in which a round finds its best plan: `PlanSearch`, and `SteeredSearch` for limited rights.

*Polishing* undoes needless evictions and moves pods to preferred nodes. This module is internal.
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Final, Protocol

from ..framework.planning.default_limits import exceeded_default_limit
from ..models.errors import Unreplayed, is_interrupt
from ..models.progress import FINISHING_PHASE
from ..models.search_methods import LOCAL_SEARCH
from .backends.interrupts import run_to_the_end
from .engines.engine import require_engine
from .failures import containing_errors
from .ordering.pdb_order import compliant_victims_first
from .plans.objective import evaluate_outcome
from .plans.outcome import Outcome
from .timetable import is_quick
from .warm import start_from

if TYPE_CHECKING:
    from ..framework.index.cluster import Cluster
    from ..models.progress import ProgressListener
    from .deadline import Deadline
    from .options import Progress, ProgressCallback, SolveOptions
    from .plans.greedy_baseline import GreedyResult
    from .plans.objective import ObjectiveVector
    from .plans.outcome import SolvedRound
    from .round_clock import RoundClock
    from .search.audit import Audit
    from .search.late_baseline import LateBaseline
    from .search.result import RoundResult
    from .spare_core import SpareCoreTask

# With fewer pending pods, a variant of greedy only replaces a worse result, and does not decide among optima.
_WARM_START_PODS: Final = 50
# The time limit of a search for which no time is left; a limit must be positive.
_INSTANT: Final = 1e-6


class Round(Protocol):
    """What a search needs of its `RoundRun`."""

    cluster: Cluster
    clock: RoundClock
    listener: ProgressListener
    baseline: SpareCoreTask[GreedyResult]
    interrupted: bool
    has_assumed_limits: bool

    @property
    def audit(self) -> Audit:
        """The checks of the search's bounds."""

    def settle_limits(self) -> bool:
        """Wait for greedy's default limits; return whether they are wider than was assumed."""

    def greedy_result(self) -> GreedyResult:
        """Return greedy's result, after waiting for it."""

    def measure_replay(self) -> None:
        """Time one pass of greedy's steps through the filters."""

    def end_of_search(self, decoding_seconds: float = 0.0) -> Deadline:
        """Return when the search must end."""


class PlanSearch:
    """The search among all admissible plans. It starts from the plan of the round `after`, if there is one.

    Attributes
    ----------
    is_ahead_of_greedy : bool
        Whether it starts without greedy's plan.
    """

    def __init__(self, round_: Round, after: SolvedRound | None) -> None:
        self._round, self._cluster, self._clock, self._after = round_, round_.cluster, round_.clock, after
        self._late_baseline: LateBaseline | None = None
        self._best = Outcome()  # the plan from which the latest search started
        self.is_ahead_of_greedy = False

    @property
    def preference_seconds(self) -> float:
        """The time to reserve for moving pods to preferred nodes."""
        return self._clock.preference_seconds

    def start_beside_greedy(self) -> None:
        """Prepare to search while greedy runs, if local search goes first. Other methods need its plan."""
        from .search.late_baseline import LateBaseline, problem_to_search_at_once

        round_, clock = self._round, self._clock
        if clock.options.uses(LOCAL_SEARCH):
            with clock.charging("classes"), containing_errors():
                if problem := problem_to_search_at_once(self._cluster, clock.end, round_.listener):
                    self._late_baseline = LateBaseline(problem, round_.baseline, round_.end_of_search)
            clock.encoding_seconds = clock.elapsed - clock.indexing_seconds
        self.is_ahead_of_greedy = self._late_baseline is not None

    def run(self, progress: ProgressCallback | None, known: Outcome | None) -> RoundResult:
        """Search until only the reserved time is left."""
        round_, cluster, clock = self._round, self._cluster, self._clock
        if self.is_ahead_of_greedy:  # the first turn takes long enough to need a phase
            round_.listener("searching for a first plan")
        self._best = self._first_plan(known)
        try:
            from .decomposition import search  # noqa: F401 - Ctrl-C must not lose the plan while this loads

            require_engine(clock.options)
            if not round_.interrupted:
                options = clock.options if self._late_baseline else self._until(round_.end_of_search())
                with containing_errors():  # after an internal error, continues below the block
                    return self._best_plan(progress, options, known)
        except BaseException as error:
            if not is_interrupt(error):
                raise
            round_.interrupted = True
        # Reached after Ctrl-C, before or during the search, or after an internal error.
        from .search.result import result_without_search

        return result_without_search(
            cluster, self._best, clock.options.prefer, interrupted=round_.interrupted
        )

    def _until(self, end: Deadline) -> SolveOptions:
        return replace(self._clock.options, time_limit=max(end.at - self._clock.start, _INSTANT))

    def _search(
        self, progress: ProgressCallback | None, options: SolveOptions, share: float = 1.0
    ) -> RoundResult:
        """Search once, and again for a `share` of the time if greedy then widens the default limits."""
        from .decomposition.search import search_round

        round_, cluster = self._round, self._cluster

        def report(update: Progress) -> None:
            if progress:
                progress(replace(update, bound=None) if round_.has_assumed_limits else update)

        search = partial(
            search_round,
            cluster,
            progress=progress and report,
            start=self._clock.start,
            listener=round_.listener,
        )
        warm_start = start_from(self._after, cluster) if self._after else None
        result = search(
            self._best, options, warm_start=warm_start, baseline=self._late_baseline, audit=round_.audit
        )
        if result.interrupted or not round_.has_assumed_limits:
            return result
        if share == 1 and round_.baseline.is_running and round_.end_of_search().expired:
            return result  # its plan is finished while greedy runs
        self._best = result.best
        if not round_.settle_limits():
            return result
        self.is_ahead_of_greedy, self._late_baseline = False, None
        self._best = self._first_plan(result.best)
        options = self._until(round_.end_of_search().fraction(share))
        return search(self._best, options, audit=round_.audit).after(result)

    def polished(self, result: RoundResult) -> RoundResult:
        """Polish the best plan. Ctrl-C waits for this, unless it comes twice."""
        from .finishing import polished

        round_, clock, options = self._round, self._clock, self._clock.options
        if not (result.best.admissible and options.uses(LOCAL_SEARCH)):
            return result
        round_.listener(FINISHING_PHASE)
        baseline = {} if round_.baseline.is_running else round_.greedy_result().outcome.placed
        # A caller that optimises only the leading tiers does not care which nodes the pods get.
        seconds = 0.0 if result.interrupted or options.tiers is not None else clock.preference_seconds
        if not (is_quick(clock.replay_seconds) or clock.replay_seconds < clock.end_of_finish.remaining):
            seconds = 0.0  # moved pods must pass the filters again
        try:
            edited, interrupted = run_to_the_end(
                lambda: polished(self._cluster, result, baseline, options, seconds, clock.end_of_polishing)
            )
        except KeyboardInterrupt:
            raise Unreplayed from None  # a second Ctrl-C: there is no verified plan to return
        return replace(edited, interrupted=result.interrupted or interrupted)

    def in_final_order(self, outcome: Outcome, value: ObjectiveVector) -> tuple[Outcome, ObjectiveVector]:
        """Let the victims that violate no PDB leave first."""
        if not outcome.admissible:
            return outcome, value
        return compliant_victims_first(self._cluster, outcome, value, self._clock.options.prefer)

    def with_greedy(self, result: RoundResult) -> RoundResult | None:
        """Return a result with the outcome of greedy or its best variant instead; None if those are worse.

        A search that started from greedy's plan keeps its own in a tie. Any other does not, since greedy's
        nodes suit the pods' soft constraints.
        """
        if result.interrupted and self._round.baseline.is_running:
            raise KeyboardInterrupt
        greedy, costs = self._round.greedy_result(), result.valuation.costs
        variant = self._unchecked_variant()
        if variant and self._costs(variant) < min(costs, greedy.value.costs):
            return self._with_plan(result, variant)
        if not greedy.outcome.admissible:
            # It exceeds the default limits only if a planner has fixed those of another round.
            is_better = greedy.value.costs < costs and not exceeded_default_limit(
                self._cluster, greedy.outcome.victims
            )
            return replace(result, best=greedy.outcome, valuation=greedy.value) if is_better else None
        if greedy.value.costs > costs or (greedy.value.costs == costs and not self.is_ahead_of_greedy):
            return None
        return self._with_plan(result, greedy.outcome)

    def _first_plan(self, known: Outcome | None) -> Outcome:
        if self.is_ahead_of_greedy:
            return known or Outcome()
        greedy = self._round.greedy_result()
        start = self._with_variant(known) if len(self._cluster.pending) >= _WARM_START_PODS else known
        return start if start and self._costs(start) < greedy.value.costs else greedy.outcome

    def _best_plan(
        self, progress: ProgressCallback | None, options: SolveOptions, known: Outcome | None
    ) -> RoundResult:
        return self._search(progress, options)

    def _unchecked_variant(self) -> Outcome | None:
        """Return greedy's best variant, if it may be the answer as it is."""
        return self._round.greedy_result().best_variant

    def _with_variant(self, known: Outcome | None) -> Outcome | None:
        """Return the better of a plan and greedy's best variant."""
        variant = self._round.greedy_result().best_variant
        return min(known, variant, key=self._costs) if known and variant else known or variant

    def _costs(self, outcome: Outcome) -> tuple[int, ...]:
        return evaluate_outcome(self._cluster, outcome, self._clock.options.prefer).costs

    def _with_plan(self, result: RoundResult, outcome: Outcome) -> RoundResult:
        from .search.result import result_without_search

        plan = result_without_search(self._cluster, outcome, self._clock.options.prefer)
        return replace(result, best=plan.best, valuation=plan.valuation)


class SteeredSearch(PlanSearch):
    """The search among steered runs (`solver.steering`). Cycles choose the victims, so no edit may."""

    @property
    def preference_seconds(self) -> float:
        """Nothing, since a plan with victims is not polished."""
        return 0.0

    def start_beside_greedy(self) -> None:
        """Look for the bounds and the first guide meanwhile."""
        self.is_ahead_of_greedy = True

    def polished(self, result: RoundResult) -> RoundResult:
        """Polish a plan without victims, unless that would give it some."""
        if result.best.victims:
            return result
        edited = super().polished(result)
        return replace(result, interrupted=edited.interrupted) if edited.best.victims else edited

    def in_final_order(self, outcome: Outcome, value: ObjectiveVector) -> tuple[Outcome, ObjectiveVector]:
        """Keep the order of the cycles."""
        return outcome, value

    def _first_plan(self, known: Outcome | None) -> Outcome:
        return Outcome() if self.is_ahead_of_greedy else self._round.greedy_result().outcome

    def _best_plan(
        self, progress: ProgressCallback | None, options: SolveOptions, known: Outcome | None
    ) -> RoundResult:
        """Let the ordinary search give the bounds and a guide. Its plans are not reported as progress."""
        from .steering.search import BOUNDING_SHARE, Starts, search_steered_runs

        round_ = self._round

        def starts() -> Starts:
            if self.is_ahead_of_greedy:
                round_.measure_replay()
            greedy, end = round_.greedy_result(), round_.end_of_search()
            guide = greedy.better_run.outcome if greedy.better_run else None
            return Starts(greedy.outcome, self._with_variant(known), end, guide)

        bounding = partial(self._search, None, share=BOUNDING_SHARE)
        return search_steered_runs(self._cluster, options, self._clock.start, bounding, starts)

    def with_greedy(self, result: RoundResult) -> RoundResult | None:
        """Also let any run of greedy within the limits be the answer, with its steps as they are."""
        own = super().with_greedy(result)
        run = self._round.greedy_result().better_run
        if run is None or run.value.costs >= (own or result).valuation.costs:
            return own
        return replace(result, best=run.outcome, valuation=run.value)

    def _unchecked_variant(self) -> Outcome | None:
        return None
