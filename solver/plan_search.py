"""The two ways in which a round finds its best plan: `PlanSearch`, and `SteeredSearch` for limited rights.

*Polishing* undoes needless evictions and moves pods to preferred nodes.
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Final

from ..models.errors import Unreplayed, is_interrupt
from ..models.plan import Stats
from ..models.search_methods import LOCAL_SEARCH
from ..outcomes.default_limits import exceeded_default_limit, limits_of
from ..outcomes.objective import evaluate_outcome
from ..outcomes.outcome import Outcome
from ..outcomes.rights.obstacles import may_preempt_under_rights
from ..outcomes.roles import with_roles
from ..runtime.deadline import NEVER, Deadline
from ..runtime.interrupts import run_to_the_end
from ..runtime.progress import FINISHING_PHASE
from ..runtime.timetable import SEARCH_STAGE, is_quick
from .decoder.pdb_order import compliant_victims_first
from .engines.engine import require_engine
from .extension_classes import read_tier_costs
from .failures import containing_errors
from .replayed_plan import replayed_plan
from .warm import start_from

if TYPE_CHECKING:
    from ..encoders.problem import Problem
    from ..framework.index.cluster import Cluster
    from ..outcomes.objective import ObjectiveVector
    from ..outcomes.outcome import SolvedRound
    from ..runtime.progress import ProgressListener
    from .greedy_run import Baseline
    from .options import Progress, ProgressCallback, SolveOptions
    from .round_bounds import RoundBounds
    from .round_clock import RoundClock
    from .search.result import RoundResult

# With fewer pending pods, a variant of greedy only replaces a worse result, and does not decide among optima.
_WARM_START_PODS: Final = 50
# The time limit of a search for which no time is left; a limit must be positive.
_INSTANT: Final = 1e-6


def plan_search(
    cluster: Cluster, clock: RoundClock, greedy: Baseline, bounds: RoundBounds, listener: ProgressListener
) -> PlanSearch:
    """Return the search that suits a round's rights."""
    kind = SteeredSearch if may_preempt_under_rights(cluster) else PlanSearch
    return kind(cluster, clock, greedy, bounds, listener)


class PlanSearch:
    """The search among all admissible plans, once `greedy` has started.

    Attributes
    ----------
    is_ahead_of_greedy : bool
        Whether it starts without greedy's plan.
    """

    def __init__(
        self,
        cluster: Cluster,
        clock: RoundClock,
        greedy: Baseline,
        bounds: RoundBounds,
        listener: ProgressListener,
    ) -> None:
        self._cluster, self._clock, self._listener = cluster, clock, listener
        self._greedy, self._bounds = greedy, bounds
        self._problem: Problem | None = None  # if the search starts on it while greedy runs
        self._best = Outcome()  # the plan from which the latest search started
        self._after: SolvedRound | None = None
        self.is_ahead_of_greedy = False

    def run(
        self, progress: ProgressCallback | None, known: Outcome | None, after: SolvedRound | None
    ) -> RoundResult:
        """Search until only the reserved time is left. It may start from `known`, or the plan of `after`."""
        greedy, clock, self._after = self._greedy, self._clock, after
        self._read_tier_costs()
        if greedy.is_forked:
            self._start_beside_greedy()
        if not self.is_ahead_of_greedy:
            self._settle_limits()
        if greedy.has_plan and not greedy.is_forked:
            greedy.plan()
        elif not self.is_ahead_of_greedy:
            greedy.measure_replay()
        with clock.charging(SEARCH_STAGE), clock.under_work_limit():
            return self._run(progress, known)

    def replayed(self, result: RoundResult) -> tuple[SolvedRound, RoundResult]:
        """Polish and replay the better of a result and greedy's outcome. The plan has no bounds yet."""
        from .search.result import without_bounds

        greedy, solved = self._greedy, None
        is_early = greedy.is_running and not result.interrupted
        if is_early:  # greedy is rarely better, so do not wait for it
            result = self._improved(result)
            if greedy.is_running or not self.with_greedy(result):
                solved, result = self._replayed(result)
        if self._settle_limits(waits=not result.interrupted):  # too late to search again
            result = without_bounds(self._cluster, result)
            if solved is not None:
                plan = solved.plan.model_copy(update={"limits": limits_of(self._cluster)})
                solved = replace(solved, plan=plan)
        if (better := self.with_greedy(result)) or solved is None:
            solved, result = self._replayed(self._improved(better or result))
        run = greedy.result()
        return replace(solved, baseline=(run.outcome, tuple(tier.value for tier in run.value.tiers))), result

    def end_of_search(self, decoding_seconds: float = 0.0) -> Deadline:
        """Return when the search must end. It goes on for as long as the answer would wait for greedy."""
        clock, greedy = self._clock, self._greedy
        # Decoding passes over a plan twice: to order its steps, and to evaluate it.
        clock.replay_seconds = decoding_seconds / 2 or clock.replay_seconds
        is_running = greedy.is_running
        if greedy.has_wider_limits:  # the search starts again
            return Deadline.after(0)
        greedy.receive_plan()
        if clock.interrupted:
            raise KeyboardInterrupt
        greedy_seconds = clock.elapsed if is_running else greedy.result().seconds
        # Greedy's time stands for the size of the round, so that a small one reserves little.
        optional = min(self._preference_seconds, greedy_seconds) + clock.analysis_seconds
        checks = self._bounds.reserved_seconds
        end = clock.end_of_search(
            max(optional, checks - clock.reserved_seconds) if clock.can_fork else optional + checks
        )
        return max(end, Deadline(greedy.expected_end).reserving(clock.finish_seconds)) if is_running else end

    @property
    def _preference_seconds(self) -> float:
        """The time to reserve for moving pods to preferred nodes."""
        return self._clock.preference_seconds

    def _read_tier_costs(self) -> None:
        read_tier_costs(self._cluster, NEVER if self._clock.options.work_limit else self._clock.end)

    def _settle_limits(self, *, waits: bool = True) -> bool:
        """Take over greedy's default limits; return whether they are wider, which voids all bounds."""
        if is_wider := self._greedy.settle_limits(waits=waits):
            self._bounds.discard()
            self._read_tier_costs()
        return is_wider

    def _start_beside_greedy(self) -> None:
        """Prepare to search while greedy runs, if local search goes first. Other methods need its plan."""
        clock, before_import = self._clock, self._clock.elapsed
        from .search.late_baseline import problem_to_search_at_once

        # Loading OR-Tools can take seconds, which say nothing about the time to finish a plan.
        import_seconds = clock.elapsed - before_import
        if clock.options.uses(LOCAL_SEARCH):
            with clock.charging("classes"), containing_errors():
                self._problem = problem_to_search_at_once(self._cluster, clock.end, self._listener)
            clock.encoding_seconds = clock.elapsed - clock.indexing_seconds - import_seconds
        self.is_ahead_of_greedy = self._problem is not None

    def _run(self, progress: ProgressCallback | None, known: Outcome | None) -> RoundResult:
        clock = self._clock
        if self.is_ahead_of_greedy:  # the first turn takes long enough to need a phase
            self._listener("searching for a first plan")
        self._best = self._first_plan(known)
        try:
            from .decomposition import search  # noqa: F401 - Ctrl-C must not lose the plan while this loads

            require_engine(clock.options)
            if not clock.interrupted:
                options = clock.options if self._problem else self._until(self.end_of_search())
                with containing_errors():  # after an internal error, continues below the block
                    return self._best_plan(progress, options, known)
        except BaseException as error:
            if not is_interrupt(error):
                raise
            clock.interrupted = True
        # Reached after Ctrl-C, before or during the search, or after an internal error.
        from .search.result import result_without_search

        return result_without_search(
            self._cluster, self._best, clock.options.prefer, interrupted=clock.interrupted
        )

    def _until(self, end: Deadline) -> SolveOptions:
        return replace(self._clock.options, time_limit=max(end.at - self._clock.start, _INSTANT))

    def _search(
        self, progress: ProgressCallback | None, options: SolveOptions, share: float = 1.0
    ) -> RoundResult:
        """Search once, and again for a `share` of the time if greedy then widens the default limits."""
        from .decomposition.search import search_round
        from .search.late_baseline import LateBaseline

        greedy, cluster = self._greedy, self._cluster

        def report(update: Progress) -> None:
            if progress:
                progress(replace(update, bound=None) if greedy.has_assumed_limits else update)

        search = partial(
            search_round,
            cluster,
            progress=progress and report,
            start=self._clock.start,
            listener=self._listener,
        )
        result = search(
            self._best,
            options,
            warm_start=start_from(self._after, cluster) if self._after else None,
            baseline=LateBaseline(self._problem, greedy.task, self.end_of_search) if self._problem else None,
            audit=self._bounds.audit,
        )
        if result.interrupted or not greedy.has_assumed_limits:
            return result
        if share == 1 and greedy.is_running and self.end_of_search().expired:
            return result  # its plan is replayed while greedy runs
        self._best = result.best
        if not self._settle_limits():
            return result
        self.is_ahead_of_greedy, self._problem = False, None
        self._best = self._first_plan(result.best)
        options = self._until(self.end_of_search().fraction(share))
        return search(self._best, options, audit=self._bounds.audit).after(result)

    def _improved(self, result: RoundResult) -> RoundResult:
        """Start the final bounds, and polish the plan meanwhile."""
        self._bounds.start(result, beside_greedy=self._greedy.is_running)
        with self._clock.under_work_limit():
            result = self.polished(result)
        self._clock.interrupted |= result.interrupted
        return result

    def _replayed(self, result: RoundResult) -> tuple[SolvedRound, RoundResult]:
        def final_steps() -> tuple[Outcome, ObjectiveVector]:
            outcome, value = self.in_final_order(result.best, result.valuation)
            return with_roles(self._cluster, outcome), value

        stats = Stats(
            variables=result.variables,
            constraints=result.constraints,
            verified=True,
            admissible=result.best.admissible,
        )
        solved, value = replayed_plan(
            self._cluster,
            final_steps,
            "optimal",
            stats,
            self._clock.end_of_finish,
            self._clock,
            self._listener,
        )
        return solved, replace(result, valuation=value)

    def polished(self, result: RoundResult) -> RoundResult:
        """Polish the best plan. Ctrl-C waits for this, unless it comes twice."""
        from .finishing import polished

        clock, options = self._clock, self._clock.options
        if not (result.best.admissible and options.uses(LOCAL_SEARCH)):
            return result
        self._listener(FINISHING_PHASE)
        baseline = {} if self._greedy.is_running else self._greedy.result().outcome.placed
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
        if result.interrupted and self._greedy.is_running:
            raise KeyboardInterrupt
        greedy, costs = self._greedy.result(), result.valuation.costs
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
        greedy = self._greedy.result()
        start = self._with_variant(known) if len(self._cluster.pending) >= _WARM_START_PODS else known
        return start if start and self._costs(start) < greedy.value.costs else greedy.outcome

    def _best_plan(
        self, progress: ProgressCallback | None, options: SolveOptions, known: Outcome | None
    ) -> RoundResult:
        return self._search(progress, options)

    def _unchecked_variant(self) -> Outcome | None:
        """Return greedy's best variant, if it may be the answer as it is."""
        return self._greedy.result().best_variant

    def _with_variant(self, known: Outcome | None) -> Outcome | None:
        """Return the better of a plan and greedy's best variant."""
        variant = self._greedy.result().best_variant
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
    def _preference_seconds(self) -> float:
        """Nothing, since a plan with victims is not polished."""
        return 0.0

    def _start_beside_greedy(self) -> None:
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
        return Outcome() if self.is_ahead_of_greedy else self._greedy.result().outcome

    def _best_plan(
        self, progress: ProgressCallback | None, options: SolveOptions, known: Outcome | None
    ) -> RoundResult:
        """Let the ordinary search give the bounds and a guide. Its plans are not reported as progress."""
        from .steering.search import BOUNDING_SHARE, Starts, search_steered_runs

        def starts() -> Starts:
            if self.is_ahead_of_greedy:
                self._greedy.measure_replay()
            greedy, end = self._greedy.result(), self.end_of_search()
            guide = greedy.better_run.outcome if greedy.better_run else None
            return Starts(greedy.outcome, self._with_variant(known), end, guide)

        bounding = partial(self._search, None, share=BOUNDING_SHARE)
        return search_steered_runs(self._cluster, options, self._clock.start, bounding, starts)

    def with_greedy(self, result: RoundResult) -> RoundResult | None:
        """Also let any run of greedy within the limits be the answer, with its steps as they are."""
        own = super().with_greedy(result)
        run = self._greedy.result().better_run
        if run is None or run.value.costs >= (own or result).valuation.costs:
            return own
        return replace(result, best=run.outcome, valuation=run.value)

    def _unchecked_variant(self) -> Outcome | None:
        return None
