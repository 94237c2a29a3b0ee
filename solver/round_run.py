"""The stages of one round; `round_clock` has their deadlines.

    indexing ─┬─ search ─┬─ polishing, finish, the caller's analyses ─┬─ answer
              └─ greedy  └─ final bounds ─────────────────────────────┘

On a large round the lower row runs in other processes; otherwise the stages run one after another.
Greedy's run sets the default limits. A search beside it assumes the strictest ones, so that its plans stay
valid; if greedy's are wider, it drops its bounds and goes on from its best plan.

`plan_search` has the search and polishing. The *finish* builds the plan document and replays it. Greedy and
the finish always run to their end, so the search leaves time for them.
Only the messages of unscheduled pods are omitted if they would take too long.
"""

from __future__ import annotations

from contextlib import ExitStack, closing
from dataclasses import replace
from typing import TYPE_CHECKING, Final, Literal, TypeVar

from ..framework.build import build_cluster
from ..framework.planning.default_limits import NO_HARM, greedy_harm, limits_of, may_do_harm, set_greedy_harm
from ..framework.planning.measures.soft_constraints import unmet_soft_constraints
from ..framework.planning.rights.obstacles import may_preempt_under_rights
from ..framework.rules.supported import require_supported
from ..framework.state.state import State
from ..models.errors import InternalError, Unreplayed
from ..models.extensions import blamed
from ..models.held_interrupts import allowing_interrupts, holding_interrupts
from ..models.memory import collection_paused
from ..models.plan import Plan, Stats
from ..models.progress import ignore_progress
from .backends.interrupts import run_to_the_end
from .cycle_loops import prepare_greedy
from .deadline import NEVER, Deadline, monotonic
from .engines.engine import BackgroundTask, has_spare_core
from .engines.shared_round import SharedRound
from .extension_classes import class_notes, read_tier_costs
from .failures import collecting_errors, containing_errors
from .greedy_pace import GreedyPace
from .greedy_variants import run_variants
from .plan_search import PlanSearch, SteeredSearch
from .plans.document import build_plan, with_bounds
from .plans.greedy_baseline import GreedyResult, greedy_outcome
from .plans.objective import end_state
from .plans.outcome import Outcome, SolvedRound
from .plans.replay import ReplayFailure, replay, replay_moves
from .plans.roles import with_roles
from .record import progress_of
from .round_bounds import RoundBounds
from .round_clock import OPTIONAL_SHARE, RoundClock
from .spare_core import ExpectedEnd, SpareCoreTask
from .timetable import SEARCH_STAGE, at_least_quick, is_quick

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from ..framework.index.cluster import Cluster
    from ..models.progress import ProgressListener
    from ..models.snapshot import Snapshot
    from .options import ProgressCallback, SolveOptions
    from .plans.objective import ObjectiveVector
    from .search.audit import Audit
    from .search.result import RoundResult

T = TypeVar("T")


def with_unmet(solved: SolvedRound) -> SolvedRound:
    """Add the count of pods with unmet soft constraints to a round's plan."""
    unmet = unmet_soft_constraints(solved.cluster, solved.end, solved.outcome.placed)
    return replace(solved, plan=solved.plan.model_copy(update={"unmet_soft_constraints": unmet}))


def _with_notes(solved: SolvedRound, notes: Iterable[str]) -> SolvedRound:
    return replace(solved, plan=solved.plan.model_copy(update={"notes": (*solved.plan.notes, *notes)}))


def _greedy_task(
    shared: SharedRound,
    task: tuple[bool, Deadline | None],
    send: Callable[[GreedyResult | ExpectedEnd], None],
) -> tuple[Plan, float] | None:
    """From a child process, send when greedy may end, then its run. Given a deadline, finish its plan."""
    with_variants, end = task
    round_ = RoundRun(
        shared.snapshot,
        shared.options,
        ignore_progress,
        0.0,
        cluster=shared.cluster,
        with_variants=with_variants,
    )
    round_.baseline.on_estimate = lambda at: send(ExpectedEnd(at))
    send(round_.baseline.result())
    return None if end is None else (with_unmet(round_.greedy(end)).plan, round_.clock.finish_seconds)


#: The phase that builds the plan document, before the replay.
PLAN_DOCUMENT_PHASE: Final = "building the plan: pods"
#: The wait for greedy's process, as named in the progress line and in the note about a late run.
WAITING_PHASE: Final = "waiting for greedy"

# With at least this many pending pods, greedy is slow enough that it runs beside the search.
_LATE_BASELINE_PODS: Final = 1_000
# Up to this many pending pods, a finish takes a few tenths of a second.
_SMALL_ROUND_PODS: Final = 250


class RoundRun:
    """One round. The constructor starts the clock, and indexes the `cluster` unless it is given.

    Call `greedy` alone; or `optimal` or `both`, then `with_final_bounds`, and last `with_time_notes`. These
    may start processes, so use it as a context manager. The arguments are those of `solve_round`;
    `with_variants` also runs greedy with other settings, ties and orders.
    """

    def __init__(
        self,
        snapshot: Snapshot,
        options: SolveOptions,
        listener: ProgressListener,
        waited: float,
        after: SolvedRound | None = None,
        like: Cluster | None = None,
        *,
        cluster: Cluster | None = None,
        with_variants: bool = False,
    ) -> None:
        self.clock = RoundClock(options)
        self.interrupted = False
        self.listener, self._loading_seconds, self._with_variants = listener, waited, with_variants
        self.cluster = cluster or build_cluster(
            options.applied_to(snapshot), listener, like=like if after is None else after.cluster
        )
        require_supported(self.cluster)
        self.clock.indexing_seconds = self.clock.elapsed
        self.clock.end_stage("indexing")
        is_steered = may_preempt_under_rights(self.cluster)
        self._search = (SteeredSearch if is_steered else PlanSearch)(self, after)
        self._result: RoundResult  # of the finished plan
        self._search_seconds = 0.0
        self._greedy_round: SolvedRound | None = None
        self._needs_greedy_plan = False
        self._end_of_greedy = self.clock.start  # the latest estimate
        self._resources = ExitStack()
        self._resources.callback(self.clock.close)
        self._errors = self._resources.enter_context(collecting_errors())
        self.baseline = self._resources.enter_context(SpareCoreTask(self._run_greedy))
        self.baseline.on_estimate = self._expect_greedy_until
        self._bounds = self._resources.enter_context(closing(RoundBounds(self.cluster, self.clock)))
        self._greedy_cluster = self.cluster
        self.has_assumed_limits = False

    def __enter__(self) -> RoundRun:
        return self

    def __exit__(self, *_: object) -> None:
        self._resources.close()
        del self._search, self.baseline  # they refer back to this object

    # -- the sequence --

    def optimal(self, progress: ProgressCallback | None, known: Outcome | None = None) -> SolvedRound:
        """Return the better of the best admissible plan and greedy's outcome: replayed, without bounds."""
        # Under kube-scheduler's rights, the search may not find a plan that a variant of greedy does.
        self._with_variants |= isinstance(self._search, SteeredSearch) and self.clock.options.methods is None
        self._start_greedy()
        with self.clock.charging(SEARCH_STAGE), self.clock.under_work_limit():
            result = self._search.run(progress, known)
        self._resources.enter_context(holding_interrupts())  # so that Ctrl-C cannot discard the result
        self._search_seconds = self.clock.elapsed
        solved, is_early = None, self.baseline.is_running and not result.interrupted
        if is_early:  # greedy is rarely better, so do not wait for it
            result = self._improved(result)
            if self.baseline.is_running or not self._search.with_greedy(result):
                solved = self._finished(result)
        if self.settle_limits(waits=not result.interrupted):  # too late to search again
            from .search.result import without_bounds

            result = self._result = without_bounds(self.cluster, result)
            if solved is not None:
                plan = solved.plan.model_copy(update={"limits": limits_of(self.cluster)})
                solved = replace(solved, plan=plan)
        better = self._search.with_greedy(result)
        if better or solved is None:
            solved = self._finished(self._improved(better or result))
        greedy = self.greedy_result()
        solved = replace(solved, baseline=(greedy.outcome, tuple(tier.value for tier in greedy.value.tiers)))
        return self._timed(solved, self.clock.start)

    def both(
        self, progress: ProgressCallback | None, known: Outcome | None
    ) -> tuple[SolvedRound, SolvedRound]:
        """Return the result of `optimal`, and greedy's plan."""
        self._needs_greedy_plan = True
        return with_unmet(self.optimal(progress, known)), self._finished_greedy()

    def greedy(self, end_of_diagnosis: Deadline = NEVER) -> SolvedRound:
        """Return greedy's outcome as a plan, replayed by its own steps."""
        greedy = self.greedy_result()
        begin = monotonic() - greedy.seconds  # so that the plan's time includes greedy's run
        stats = Stats(verified=True, admissible=greedy.outcome.admissible)
        solved, _ = self._build_and_replay(greedy.outcome, greedy.value, "greedy", stats, end_of_diagnosis)
        return self._timed(solved, begin)

    def start_analyses(self) -> Deadline:
        """Let the analyses go before the final bounds; return their deadline, ample for a small round."""
        clock = self.clock
        if clock.options.work_limit:
            return NEVER
        if clock.analysis_finishes:
            self._bounds.give_way()
        end = clock.end_of_work.reserving(0.0 if clock.forks else self._bounds.reserved_seconds)
        if len(self.cluster.pending) <= _SMALL_ROUND_PODS:  # even on a busy machine
            end = max(end, Deadline.after(2 * sum(clock.analysis_finishes) * clock.finish_seconds))
        return at_least_quick(end) if is_quick(self.greedy_result().seconds) else end

    def to_the_end(self, work: Callable[[], T]) -> T:
        """Run a step that the answer needs, deferring the first Ctrl-C."""
        with collection_paused():  # a full garbage collection costs as much as building the plan
            result, interrupted = run_to_the_end(work)
        self.interrupted |= interrupted
        return result

    def with_final_bounds(self, solved: SolvedRound) -> SolvedRound:
        """Add the bounds and the record of the search to the result of `optimal`."""
        result = self._bounds.finish(replace(self._result, interrupted=self.interrupted))
        self.interrupted = result.interrupted
        plan, is_timed = (
            with_bounds(solved.plan, result.valuation, result.bounds),
            not self.clock.options.work_limit,
        )
        progress = progress_of(result.points, plan.tiers, self._search_seconds) if is_timed else ()
        stats = plan.stats.model_copy(update={"progress": progress, "methods": result.methods})
        solved = replace(solved, plan=plan.model_copy(update={"stats": stats}))
        if is_timed:
            seconds = min(OPTIONAL_SHARE * self.clock.time_limit, self.clock.end.remaining)
            solved = replace(solved, note_seconds=at_least_quick(Deadline.after(seconds)).remaining)
        notes = class_notes(self.cluster, is_slow=plan.status != "OPTIMAL")
        return self._timed(_with_notes(solved, (*self._errors, *notes)), self.clock.start)

    def with_time_notes(self, solved: SolvedRound) -> SolvedRound:
        """Add the notes on omitted steps and on a late run. Call this last, for complete times."""
        notes = self.clock.notes("greedy", "finishing and replaying the plan", self.greedy_result().seconds)
        try:
            with allowing_interrupts():
                return _with_notes(solved, notes)
        except KeyboardInterrupt:
            self.interrupted = True
            return self._timed(_with_notes(solved, notes), self.clock.start)

    # -- greedy --

    def _start_greedy(self) -> None:
        """Run greedy now or, on a large round, in a process beside the search."""
        cluster, options = self.cluster, self.clock.options
        if options.methods is not None:
            from .search.exact import require_usable_methods

            require_usable_methods(cluster, options)
        is_large = len(cluster.pending) >= _LATE_BASELINE_PODS
        if is_large and not options.work_limit:
            from .kernel.compiler import prepare_search

            prepare_search(self.clock.end)
        is_forked = is_large and has_spare_core(options)
        if is_forked:
            prepare_greedy(cluster)
            State.initial(cluster)  # it indexes the devices, which both processes then share
            task = self._with_variants, self.clock.end_of_finish if self._needs_greedy_plan else None
            self.baseline.delegate_to(
                BackgroundTask(_greedy_task, SharedRound(cluster.snapshot, options, [cluster]), task)
            )
            self._assume_limits()
        else:
            self.greedy_result()
        self._read_tier_costs()
        if is_forked:
            self._search.start_beside_greedy()
        if not self._search.is_ahead_of_greedy:
            self.settle_limits()
        if self._needs_greedy_plan and not is_forked:
            self._finished_greedy()
        elif not self._search.is_ahead_of_greedy:
            self.measure_replay()

    def _read_tier_costs(self) -> None:
        read_tier_costs(self.cluster, NEVER if self.clock.options.work_limit else self.clock.end)

    def _assume_limits(self) -> None:
        """Until greedy has finished, hold plans to the strictest default limits."""
        if self.cluster.greedy_harm is None:
            self._greedy_cluster = self.cluster.with_queue(self.cluster.pending)  # if its process is lost
            self.has_assumed_limits = may_do_harm(self.cluster)
            set_greedy_harm(self.cluster, NO_HARM)

    @property
    def has_wrong_limits(self) -> bool:
        """Whether greedy has finished, and allows more than was assumed."""
        is_known = self.has_assumed_limits and not self.baseline.is_running
        return is_known and self.baseline.result().harm != NO_HARM

    def settle_limits(self, *, waits: bool = True) -> bool:
        """Replace assumed limits with greedy's; return whether those are wider, which voids all bounds."""
        if self.has_assumed_limits and waits:
            self.greedy_result()
        if is_wider := self.has_wrong_limits:
            self._bounds.discard()
            set_greedy_harm(self.cluster, self.greedy_result().harm)
            self._read_tier_costs()
        self.has_assumed_limits &= self.baseline.is_running
        return is_wider

    @property
    def audit(self) -> Audit:
        """The checks of the search's bounds."""
        return self._bounds.audit

    def measure_replay(self) -> None:
        """Time one pass of greedy's steps through the filters."""
        clock, outcome, start = self.clock, self.greedy_result().outcome, monotonic()
        if not (clock.options.work_limit or clock.end.expired):
            self.to_the_end(lambda: replay_moves(self.cluster, outcome.moves, outcome.allocations))
            clock.replay_seconds = monotonic() - start

    def greedy_result(self) -> GreedyResult:
        """Return greedy's result, after waiting for its process or running it here."""
        if not self.baseline.is_running:
            return self.baseline.result()
        self.listener(WAITING_PHASE)
        with self.clock.charging(WAITING_PHASE), allowing_interrupts():
            return self.baseline.result()

    def _run_greedy(self) -> GreedyResult:
        with self.clock.charging("greedy"):
            listener = GreedyPace(self.listener, self.baseline.on_estimate)
            cluster = self._greedy_cluster
            outcome, value = greedy_outcome(cluster, self.clock.options.prefer, listener)
            result = GreedyResult(outcome, value, self.clock.elapsed, greedy_harm(cluster))
            try:
                with containing_errors():
                    if self._with_variants:
                        result = run_variants(self.clock.options, cluster, result)
            except KeyboardInterrupt:
                self.interrupted = True
        return result

    def _expect_greedy_until(self, end: float) -> None:
        self._end_of_greedy = end
        self.clock.expect_answer_after(end - self.clock.start + self.clock.reserved_seconds)

    def _finished_greedy(self) -> SolvedRound:
        """Return greedy's plan, from its process if it has one. This measures a finish."""
        clock, cluster, outcome = self.clock, self.cluster, self.greedy_result().outcome
        if self._greedy_round is None and (process := self.baseline.process):
            if process.is_busy:
                self.listener(WAITING_PHASE)
            with clock.charging(WAITING_PHASE):
                message = self.to_the_end(process.receive)
            if message:
                plan, seconds = message
                clock.measured_finish = clock.measured_finish or seconds
                solved = SolvedRound(plan, outcome, cluster, end_state(cluster, outcome))
                self._greedy_round = self._timed(
                    solved, monotonic() - clock.indexing_seconds - plan.stats.wall_seconds
                )
        self._greedy_round = self._greedy_round or with_unmet(self.greedy(self.clock.end_of_finish))
        return self._greedy_round

    # -- the best plan --

    def _improved(self, result: RoundResult) -> RoundResult:
        """Start the final bounds, and polish the plan meanwhile."""
        self._bounds.start(result, beside_greedy=self.baseline.is_running)
        with self.clock.under_work_limit():
            result = self._search.polished(result)
        self.interrupted |= result.interrupted
        return result

    def _finished(self, result: RoundResult) -> SolvedRound:
        stats = Stats(
            variables=result.variables,
            constraints=result.constraints,
            verified=True,
            admissible=result.best.admissible,
        )
        solved, value = self._build_and_replay(
            result.best, result.valuation, "optimal", stats, self.clock.end_of_finish
        )
        self._result = replace(result, valuation=value)
        return solved

    def _timed(self, solved: SolvedRound, start: float) -> SolvedRound:
        """Record how long a plan took, and whether Ctrl-C was received."""
        seconds = round(self._loading_seconds + monotonic() - start, 3)
        stats = solved.plan.stats.model_copy(
            update={"wall_seconds": seconds, "interrupted": self.interrupted}
        )
        return replace(solved, plan=solved.plan.model_copy(update={"stats": stats}))

    def end_of_search(self, decoding_seconds: float = 0.0) -> Deadline:
        """Return when the search must end. It goes on for as long as the answer would wait for greedy."""
        clock, process = self.clock, self.baseline.process
        # Decoding passes over a plan twice: to order its steps, and to evaluate it.
        clock.replay_seconds = decoding_seconds / 2 or clock.replay_seconds
        is_running = self.baseline.is_running
        if self.has_wrong_limits:  # the search starts again
            return Deadline.after(0)
        if self._needs_greedy_plan and process and not (is_running or process.is_busy):
            self._finished_greedy()
        if self.interrupted:
            raise KeyboardInterrupt
        greedy_seconds = clock.elapsed if is_running else self.greedy_result().seconds
        # Greedy's time stands for the size of the round, so that a small one reserves little.
        polishing = min(self._search.preference_seconds, greedy_seconds)
        optional = polishing + clock.analysis_seconds
        checks = self._bounds.reserved_seconds
        end = clock.end_of_search(
            max(optional, checks - clock.reserved_seconds) if clock.can_fork else optional + checks
        )
        return max(end, Deadline(self._end_of_greedy).reserving(clock.finish_seconds)) if is_running else end

    def _build_and_replay(
        self,
        outcome: Outcome,
        value: ObjectiveVector,
        scheduler: Literal["optimal", "greedy"],
        stats: Stats,
        end_of_diagnosis: Deadline,
    ) -> tuple[SolvedRound, ObjectiveVector]:
        """Build and replay an outcome's plan, without bounds, deferring the first Ctrl-C."""
        begin = monotonic()

        def finish() -> tuple[SolvedRound, ObjectiveVector]:
            self.listener(PLAN_DOCUMENT_PHASE)
            best, valuation = outcome, value
            if scheduler == "optimal":
                best, valuation = self._search.in_final_order(outcome, value)
                best = with_roles(self.cluster, best)
            plan = build_plan(self.cluster, best, valuation, None, scheduler, stats, end_of_diagnosis)
            end = replay(self.cluster, plan, self.clock.options.prefer, self.listener)
            return SolvedRound(plan, best, self.cluster, end), valuation

        try:
            finished = self.to_the_end(finish)
        except KeyboardInterrupt:
            raise Unreplayed from None
        except ReplayFailure as error:
            cause = blamed(InternalError(str(error)))
            raise (error if isinstance(cause, InternalError) else cause) from None
        self.clock.measured_finish = monotonic() - begin
        return finished
