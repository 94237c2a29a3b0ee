"""The solver's interface: from a snapshot to a verified plan.

The time limit covers indexing, the greedy baseline, the search, and building and replaying the plan. The
baseline always finishes, since the plan must be no worse than it. So do building and replay, for which time
is reserved. See docs/model.md. The steps of a run are:

    indexing, greedy, search, polishing, checks of the bounds, output, certificates by branching

*Polishing* undoes needless evictions and moves pods to preferred nodes (`solver.polish`). *Output* is
building the plan document and replaying it.

Ctrl-C ends a search with its best plan, which is still built and replayed. Before the baseline finishes there
is no plan, so the interrupt is raised. A second Ctrl-C is raised immediately.
"""

from __future__ import annotations

from contextlib import contextmanager
from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING, Final, Literal, NamedTuple

from ..framework.build import build_cluster
from ..framework.planning.measures.soft_constraints import unmet_soft_constraints
from ..framework.rules.supported import require_supported
from ..models.errors import InternalError, Unreplayed, is_interrupt
from ..models.extensions import blamed
from ..models.memory import collection_paused
from ..models.plan import Plan, Stats
from ..models.progress import ignore_progress
from .backends.interrupts import run_to_the_end
from .deadline import Deadline, monotonic
from .failures import collecting_errors, containing_errors
from .options import ProgressCallback, SolveOptions
from .ordering.pdb_order import compliant_victims_first
from .plans.document import build_plan
from .plans.effort import Duration, Stopwatch, seconds_to_finish
from .plans.greedy_baseline import greedy_outcome
from .plans.objective import end_state, evaluate_outcome
from .plans.outcome import Outcome, SolvedRound
from .plans.replay import ReplayFailure, replay
from .record import progress_of
from .warm import COLD, WarmStart
from .work import is_metering, metering

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping

    from ..framework.index.cluster import Cluster
    from ..framework.state.state import State
    from ..models.progress import ProgressListener
    from ..models.snapshot import Snapshot
    from .decomposition.part_search import SharedRound
    from .decomposition.search import RoundResult
    from .engines.engine import BackgroundTask
    from .options import Certifier
    from .plans.bound import Bound
    from .plans.objective import ObjectiveVector
    from .search.audit import Audit
    from .search.late_baseline import LateBaseline

__all__ = ["SolveOptions", "solve", "solve_both", "solve_greedy"]


def solve(
    snapshot: Snapshot,
    options: SolveOptions | None = None,
    progress: ProgressCallback | None = None,
    *,
    watch: ProgressListener = ignore_progress,
) -> Plan:
    """Find the provably best round of a cluster.

    Parameters
    ----------
    snapshot : Snapshot
    options : SolveOptions, optional
    progress : callable, optional
        Called with each tier's incumbent and bound during search.
    watch : ProgressListener
        Receives the progress of indexing, the baseline and the replay.

    Returns
    -------
    Plan
        Replayed and never worse than greedy's. `stats.interrupted` is true if Ctrl-C ended the search.

    Raises
    ------
    KubestowError
        If the round needs an unsupported feature; a round is never solved in part.
    BoundContradiction
        If a bound is withdrawn (a bug), and KUBESTOW_STRICT is 1.
    """
    return solve_round(snapshot, options or SolveOptions(), progress, watch=watch).plan


def solve_round(
    snapshot: Snapshot,
    options: SolveOptions,
    progress: ProgressCallback | None = None,
    *,
    watch: ProgressListener = ignore_progress,
    waited: float = 0.0,
    known: Outcome | None = None,
    after: SolvedRound | None = None,
    like: Cluster | None = None,
    follow_up: Callable[[Cluster], float] | None = None,
) -> SolvedRound:
    """Solve a round as `solve` does, also returning the cluster and final state.

    Parameters
    ----------
    waited : float
        Seconds spent loading the input; they count in `stats.wall_seconds`, not in the time limit.
    known : Outcome, optional
        An admissible starting plan, used if it is better than greedy's.
    after : SolvedRound, optional
        A similar earlier round to warm-start from (`solver.warm`). It does not change proven tier values, but
        may change which optimal plan is returned.
    like : Cluster, optional
        A cluster with mostly the same pods, whose indexed pod data is reused.
    follow_up : callable, optional
        Returns the time to reserve for the caller's work on the plan, as a multiple of the time to build and
        replay it.
    """
    with _Round(snapshot, options, watch, waited, after, like, follow_up=follow_up) as round_:
        round_.start_greedy(needs_plan=False)
        return round_.optimal(progress, known)


def solve_greedy(snapshot: Snapshot, prefer: str = "none") -> Plan:
    """Run the greedy baseline until nothing changes, within the limits of the snapshot."""
    return solve_greedy_round(snapshot, prefer).plan


def solve_greedy_round(
    snapshot: Snapshot,
    prefer: str = "none",
    *,
    watch: ProgressListener = ignore_progress,
    waited: float = 0.0,
    like: Cluster | None = None,
) -> SolvedRound:
    """Run the greedy baseline as `solve_greedy` does, also returning the cluster and final state."""
    return _Round(snapshot, SolveOptions(prefer=prefer), watch, waited, like=like).greedy()


def solve_both(
    snapshot: Snapshot,
    options: SolveOptions | None = None,
    progress: ProgressCallback | None = None,
    *,
    watch: ProgressListener = ignore_progress,
    waited: float = 0.0,
    known: Outcome | None = None,
    like: Cluster | None = None,
) -> tuple[Plan, Plan]:
    """Solve a round with both schedulers: the optimal plan, then greedy's; options as for `solve_round`."""
    optimal, greedy = solve_both_rounds(
        snapshot, options or SolveOptions(), progress, watch=watch, waited=waited, known=known, like=like
    )
    return optimal.plan, greedy.plan


def solve_both_rounds(
    snapshot: Snapshot,
    options: SolveOptions,
    progress: ProgressCallback | None = None,
    *,
    watch: ProgressListener = ignore_progress,
    waited: float = 0.0,
    known: Outcome | None = None,
    like: Cluster | None = None,
    follow_up: Callable[[Cluster], float] | None = None,
) -> tuple[SolvedRound, SolvedRound]:
    """Solve a round as `solve_both` does, also returning the cluster and the final states."""
    with _Round(snapshot, options, watch, waited, like=like, follow_up=follow_up) as round_:
        if task := round_.start_greedy(needs_plan=True):
            return _with_unmet(round_.optimal(progress, known)), round_.greedy_from(task)
        greedy = _with_unmet(round_.greedy())
        return _with_unmet(round_.optimal(progress, known)), greedy


def _with_unmet(solved: SolvedRound) -> SolvedRound:
    """Add the count of pods with unmet soft constraints to a round's plan."""
    unmet = unmet_soft_constraints(solved.cluster, solved.end, solved.outcome.placed)
    return replace(solved, plan=solved.plan.model_copy(update={"unmet_soft_constraints": unmet}))


class _GreedyRun(NamedTuple):
    """Greedy's result. `duration` includes indexing, and `output_seconds` is an estimate, if one was made."""

    outcome: Outcome
    value: ObjectiveVector
    duration: Duration
    output_seconds: float | None = None


def _greedy_task(shared: SharedRound, needs_plan: bool, report: Callable[[_GreedyRun], None]) -> Plan | None:
    """Report greedy's run from a child process, and then build its plan if that is needed."""
    round_ = _Round(shared.snapshot, shared.options, ignore_progress, 0.0, cluster=shared.cluster)
    run = round_.greedy_run
    report(run._replace(output_seconds=seconds_to_finish(shared.cluster, run.outcome, run.duration)))
    return _with_unmet(round_.greedy()).plan if needs_plan else None


def load_solver() -> None:
    """Import the search and OR-Tools, so that forked processes inherit them."""
    from .decomposition import search  # noqa: F401


#: The phase that builds the plan document, before the replay.
PLAN_DOCUMENT_PHASE: Final = "building the plan: pods"

# The largest share of the time limit that is reserved for output.
_MAX_OUTPUT_SHARE: Final = 0.5
# The same for the caller's work on the plan, which must not leave the search without time.
_MAX_FOLLOW_UP_SHARE: Final = 0.1

# The largest share of the time limit that is reserved for polishing.
_RESERVED_POLISH_SHARE: Final = 0.1
# The largest share that polishing may use, if the search has ended early and left it more.
_MAX_POLISH_SHARE: Final = 0.2
# Polishing gets these seconds even if no time is left.
_MIN_POLISH_SECONDS: Final = 0.1
# So that a quickly proven round does not wait for it, polishing is also limited to these seconds plus this
# share of greedy's time, which stands for the size of the round.
_POLISH_BASE_SECONDS: Final = 2.0
_POLISH_GREEDY_SHARE: Final = 0.25
# Undoing needless evictions is aborted only after these seconds, even if less time is left.
_MIN_REPRIEVE_SECONDS: Final = 1.0

# The share of the time limit that the search leaves for certificates.
_CERTIFY_SHARE: Final = 0.08
# So that a quick answer does not wait, they take at most these seconds, or this share of the run if more.
_CERTIFY_SECONDS: Final = 6.0
_CERTIFY_ELAPSED_SHARE: Final = 0.25

# With at least this many pending pods, greedy is slow enough that it runs beside the search.
_LATE_BASELINE_PODS: Final = 2_000
# A run is reported as late if it exceeds its time limit by this share, plus some seconds.
_LATE_SHARE: Final = 0.1
_LATE_SECONDS: Final = 2.0
# The time limit of a search for which no time is left; a limit must be positive.
_INSTANT: Final = 1e-6


class _Round:
    """One round. The constructor starts the clock, and indexes the `cluster` unless it is given.

    `greedy` and `optimal` share one run of greedy. `start_greedy` may start a process, so use the object as a
    context manager. The other arguments are those of `solve_round`.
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
        follow_up: Callable[[Cluster], float] | None = None,
    ) -> None:
        self._follow_up = follow_up
        self._options = options
        self._after = after
        self._listener = listener
        self._loading_seconds = waited
        self._start = monotonic()
        self._stopwatch = Stopwatch()
        self._interrupted = False
        # `_divide_time` sets these two.
        self._seconds_for_caller = 0.0  # reserved for the caller's `follow_up`
        self._seconds_reserved = 0.0  # those, plus the seconds reserved for output
        self._last_output_seconds: float | None = None  # measured, once a plan has been built and replayed
        snapshot = options.applied_to(snapshot)
        self._cluster = cluster or build_cluster(
            snapshot, listener, like=like if after is None else after.cluster
        )
        require_supported(self._cluster)
        self._task: BackgroundTask | None = None
        self._late_baseline: LateBaseline | None = None
        self._greedy_run: _GreedyRun | None = None
        self._seconds_before_task = 0.0

    def __enter__(self) -> _Round:
        return self

    def __exit__(self, *_: object) -> None:
        if self._task is not None:
            self._task.close()
        self._late_baseline = None  # it refers back to this object

    def start_greedy(self, *, needs_plan: bool) -> BackgroundTask | None:
        """Run greedy now or, on a large round, return the process in which it runs beside the search."""
        cluster, options = self._cluster, self._options
        if len(cluster.pending) >= _LATE_BASELINE_PODS:
            from .decomposition.part_search import SharedRound
            from .engines.engine import BackgroundTask
            from .search.late_baseline import LateBaseline, problem_to_search_at_once

            def result() -> tuple[Outcome, ObjectiveVector, Deadline]:
                return (
                    self.greedy_run.outcome,
                    self.greedy_run.value,
                    Deadline(self._start + self._divide_time()),
                )

            # The note of an internal error is discarded: the search meets the error again, and reports it.
            with collecting_errors(), containing_errors():
                deadline = Deadline(self._start + options.time_limit)
                if problem := problem_to_search_at_once(cluster, options, deadline, self._listener):
                    self._seconds_before_task = monotonic() - self._start
                    shared = SharedRound(cluster.snapshot, options, [cluster])
                    self._task = task = BackgroundTask(_greedy_task, shared, needs_plan)
                    self._late_baseline = LateBaseline(problem, lambda: task.is_busy, result)
                    return task
        self._greedy_run = self.greedy_run
        return None

    @property
    def greedy_run(self) -> _GreedyRun:
        """Greedy's result. It is computed here if there is no other process, or that was lost."""
        if self._greedy_run is None and self._task is not None:
            self._greedy_run = self._task.receive()
        if self._greedy_run is None:
            outcome, value = greedy_outcome(self._cluster, self._options.prefer, self._listener)
            self._greedy_run = _GreedyRun(outcome, value, self._stopwatch.elapsed())
        return self._greedy_run

    def greedy_from(self, task: BackgroundTask) -> SolvedRound:
        """Return the plan that greedy's process has built and replayed."""
        outcome = self.greedy_run.outcome
        with collection_paused():
            if (plan := run_to_the_end(task.receive)[0]) is None:
                return _with_unmet(self.greedy())
            seconds = round(self._loading_seconds + self._seconds_before_task + plan.stats.wall_seconds, 3)
            plan = plan.model_copy(update={"stats": plan.stats.model_copy(update={"wall_seconds": seconds})})
            return SolvedRound(plan, outcome, self._cluster, end_state(self._cluster, outcome))

    def greedy(self) -> SolvedRound:
        """Return greedy's outcome as a plan, replayed by its own steps."""
        seconds = self.greedy_run.duration.wall
        begin = monotonic() - seconds  # so that the plan's time includes greedy's run
        stats = Stats(verified=True, admissible=self.greedy_run.outcome.admissible)
        return self._build_and_replay(
            self.greedy_run.outcome, self.greedy_run.value, None, "greedy", stats, begin
        )

    def optimal(self, progress: ProgressCallback | None, known: Outcome | None = None) -> SolvedRound:
        """Search, take the better of the best admissible plan and greedy's outcome, replay it."""
        with collecting_errors() as errors, self._under_work_limit():
            result = self._polished(self._no_worse_than_greedy(self._search(progress, known)))
            if (
                not self.greedy_run.outcome.admissible
                and self.greedy_run.value.costs < result.valuation.costs
            ):
                result = replace(result, best=self.greedy_run.outcome, valuation=self.greedy_run.value)
            result = self._audited(result)
        best, value, bounds = result.best, result.valuation, result.bounds
        stats = Stats(
            variables=result.variables,
            constraints=result.constraints,
            verified=True,
            admissible=best.admissible,
            interrupted=result.interrupted,
            progress=result.points if self._options.work_limit is None else (),
            methods=result.methods,
        )
        solved = self._build_and_replay(best, value, bounds, "optimal", stats, self._start)
        if self._options.certifier and not solved.plan.stats.interrupted:
            with collecting_errors() as certificate_errors, containing_errors():
                solved = replace(solved, plan=self._certified(solved.plan, self._options.certifier))
            errors += certificate_errors
        notes = (*solved.plan.notes, *errors, *self._overrun_notes())
        return replace(solved, plan=solved.plan.model_copy(update={"notes": notes}))

    def _no_worse_than_greedy(self, result: RoundResult) -> RoundResult:
        """Wait for greedy, which may finish after the search, and take its plan if that is better."""
        if result.interrupted and self._greedy_run is None and self._task and self._task.is_busy:
            raise KeyboardInterrupt
        if self.greedy_run.outcome.admissible and self.greedy_run.value.costs < result.valuation.costs:
            from .decomposition.unsearched import result_without_search

            greedy = result_without_search(self._cluster, self.greedy_run.outcome, self._options.prefer)
            return replace(result, best=greedy.best, valuation=greedy.valuation)
        return result

    def _overrun_notes(self) -> list[str]:
        """Return a note with the causes if the run has clearly exceeded its time limit."""
        limit, seconds = self._options.time_limit, monotonic() - self._start
        if self._options.work_limit is not None or seconds <= (1 + _LATE_SHARE) * limit + _LATE_SECONDS:
            return []
        greedy, output = self.greedy_run.duration.wall, self._last_output_seconds or 0.0
        search = seconds - output - (0 if self._task else greedy)
        return [
            f"the time limit of {limit:g} s was exceeded: indexing and greedy took {greedy:.1f} s, "
            f"the search {search:.1f} s, and building and replaying the plan "
            f"{output:.1f} s; greedy and the replay always finish, so raise the limit"
        ]

    @contextmanager
    def _under_work_limit(self) -> Iterator[None]:
        """Let the block count work instead of time, if there is a work limit.

        In the block, `monotonic()` returns work units counted from 0, so `_start` is 0 and the work limit
        serves as the time limit. One local worker makes the run repeatable.
        """
        options, start = self._options, self._start
        if options.work_limit is None:
            yield
            return
        self._options = replace(options, time_limit=options.work_limit, workers=1, engine="local", dask=None)
        self._start = 0.0
        try:
            with metering():
                yield
        finally:
            self._options, self._start = options, start

    @cached_property
    def _audit(self) -> Audit:
        from .search.audit import Audit

        return Audit(self._cluster, self._options)

    def _audited(self, result: RoundResult) -> RoundResult:
        """Keep the search's bounds that apply to the final outcome, and have them verified."""
        from .search.incumbent import Incumbent

        incumbent = Incumbent.inheriting(self._cluster, result.best, result.valuation, result.bounds)
        useful_seconds = max(_CERTIFY_SECONDS, _CERTIFY_ELAPSED_SHARE * (monotonic() - self._start))
        self._audit.seconds = min(self._audit.seconds, useful_seconds)
        try:
            if not result.interrupted:
                self._audit.check_answer(incumbent, certify_all=self._options.certifier is not None)
        except KeyboardInterrupt:
            result = replace(result, interrupted=True)
        self._audit.relaxation = None  # frees its memory
        return replace(result, bounds=incumbent.bounds())

    def _certified(self, plan: Plan, certifier: Certifier) -> Plan:
        """Add the certificates that a certifier finds in the rest of the time for checks."""
        if not self._audit.has_time:
            return plan
        begin = monotonic()
        interrupted = False
        try:
            with self._under_work_limit():
                plan = plan.with_certificates(
                    certifier(self._cluster, plan, Deadline.after(self._audit.seconds))
                )
        except KeyboardInterrupt:
            interrupted = True
        wall = round(plan.stats.wall_seconds + monotonic() - begin, 3)
        stats = plan.stats.model_copy(update={"wall_seconds": wall, "interrupted": interrupted})
        return plan.model_copy(update={"stats": stats})

    def _polished(self, result: RoundResult) -> RoundResult:
        """Polish the best plan. Ctrl-C waits for this, unless it comes twice.

        Moving pods to preferred nodes is optional, and gets a short deadline. Undoing needless evictions
        matters more, and may use all the remaining time. At a timeout, `polished` returns its edits so far.
        """
        from .polish.finishing import polished

        options = self._options
        remaining = self._start + options.time_limit - self._seconds_reserved - monotonic()
        seconds = max(_MIN_POLISH_SECONDS, min(remaining, _MAX_POLISH_SHARE * options.time_limit))
        if not is_metering():
            seconds = min(
                seconds, _POLISH_BASE_SECONDS + _POLISH_GREEDY_SHARE * self.greedy_run.duration.wall
            )
        # A caller that optimises only the leading tiers does not care which nodes the pods get.
        skips_moves = result.interrupted or options.tiers is not None
        move_deadline = Deadline.after(0 if skips_moves else seconds)
        final_deadline = Deadline.after(max(remaining, _MIN_REPRIEVE_SECONDS))
        try:
            with final_deadline.enforced():
                result, interrupted = run_to_the_end(
                    lambda: polished(
                        self._cluster, result, self.greedy_run.outcome.placed, options.prefer, move_deadline
                    )
                )
        except KeyboardInterrupt:
            raise Unreplayed from None  # a second Ctrl-C: there is no verified plan to return
        return replace(result, interrupted=result.interrupted or interrupted)

    def _search(self, progress: ProgressCallback | None, known: Outcome | None) -> RoundResult:
        """Search until only the time reserved for building the plan is left."""
        cluster, is_late = self._cluster, self._late_baseline is not None
        candidate = Outcome() if is_late else self.greedy_run.outcome
        if known is not None and (
            is_late
            or evaluate_outcome(cluster, known, self._options.prefer).costs < self.greedy_run.value.costs
        ):
            candidate = known
        try:
            from .decomposition.search import search_round
            from .engines.engine import require_engine

            require_engine(self._options)
            if not self._interrupted:
                options = self._options if is_late else replace(self._options, time_limit=self._divide_time())
                with containing_errors():  # after an internal error, continues below the block
                    return search_round(
                        cluster,
                        candidate,
                        options,
                        progress,
                        self._start,
                        listener=self._listener,
                        warm_start=self._warm_start(),
                        baseline=self._late_baseline,
                        audit=self._audit,
                    )
        except BaseException as error:
            if not is_interrupt(error):
                raise
            self._interrupted = True
        # Reached after Ctrl-C, before or during the search, or after an internal error.
        from .decomposition.search import round_unsearched

        return round_unsearched(cluster, candidate, self._options.prefer, interrupted=self._interrupted)

    def _warm_start(self) -> WarmStart:
        """Return the warm start from the previous round."""
        return COLD if self._after is None else WarmStart.of(self._after, self._cluster)

    def _divide_time(self) -> float:
        """Reserve time for the steps after the search; return when it must end, in seconds from the start."""
        limit = self._options.time_limit
        if is_metering():
            return (1 - _RESERVED_POLISH_SHARE) * limit
        if monotonic() - self._start >= limit:
            return _INSTANT
        certificate_seconds = (
            min(_CERTIFY_SHARE * limit, _CERTIFY_SECONDS) if self._options.certifier else 0.0
        )
        output_seconds = min(self._estimate_output_seconds(), _MAX_OUTPUT_SHARE * limit)
        if self._follow_up is not None:
            follow_up_seconds = self._follow_up(self._cluster) * output_seconds
            self._seconds_for_caller = min(follow_up_seconds, _MAX_FOLLOW_UP_SHARE * limit)
        self._seconds_reserved = output_seconds + self._seconds_for_caller
        # Polishing scores nodes as greedy does, and replays the plan as output does.
        polish_seconds = min(_RESERVED_POLISH_SHARE * limit, output_seconds + self.greedy_run.duration.wall)
        return max(limit - self._seconds_reserved - polish_seconds - certificate_seconds, _INSTANT)

    def _estimate_output_seconds(self) -> float:
        """Estimate the seconds needed to build and replay a plan.

        The time measured for greedy's plan is used if there is one.
        """
        if self._last_output_seconds is not None:
            return self._last_output_seconds
        return self.greedy_run.output_seconds or seconds_to_finish(
            self._cluster, self.greedy_run.outcome, self.greedy_run.duration
        )

    def _build_and_replay(
        self,
        outcome: Outcome,
        value: ObjectiveVector,
        bounds: Mapping[str, Bound] | None,
        scheduler: Literal["optimal", "greedy"],
        stats: Stats,
        start: float,
    ) -> SolvedRound:
        """Build and replay an outcome's plan, deferring the first Ctrl-C."""
        begin = monotonic()

        def finish() -> tuple[Plan, Outcome, State]:
            self._listener(PLAN_DOCUMENT_PHASE)
            best, valuation = outcome, value
            if scheduler == "optimal" and best.admissible:
                best, valuation = compliant_victims_first(
                    self._cluster, best, valuation, self._options.prefer
                )
            plan = build_plan(self._cluster, best, valuation, bounds, scheduler, stats)
            return plan, best, replay(self._cluster, plan, self._options.prefer, self._listener)

        with collection_paused():  # a full garbage collection costs as much as building the plan
            try:
                (plan, best, end), interrupted = run_to_the_end(finish)
            except KeyboardInterrupt:
                raise Unreplayed from None
            except ReplayFailure as error:
                cause = blamed(InternalError(str(error)))
                raise (error if isinstance(cause, InternalError) else cause) from None
        self._interrupted |= interrupted
        self._last_output_seconds = monotonic() - begin
        final = stats.model_copy(
            update={
                "wall_seconds": round(self._loading_seconds + monotonic() - start, 3),
                "interrupted": stats.interrupted or interrupted,
                "progress": progress_of(stats.progress, plan.tiers, begin - self._start),
            }
        )
        return SolvedRound(plan.model_copy(update={"stats": final}), best, self._cluster, end)
