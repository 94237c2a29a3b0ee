"""One scheduling round, from a snapshot to a replayed plan with its bounds.

    index ─┬─ search, decode ─┬─ polish, replay, the caller's analysis ─┬─ answer
           └─ greedy          └─ certify ───────────────────────────────┘

On a large round the lower row runs in other processes; otherwise the stages run one after another. Greedy and
the replay always run to their end, so the search leaves time for them (`round_clock`).
"""

from __future__ import annotations

from contextlib import ExitStack, closing
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final, NamedTuple, Protocol

from ..framework.build import build_cluster
from ..framework.rules.supported import require_supported
from ..models.lazy_dataclass import dataclass
from ..outcomes.document import bound_fields
from ..outcomes.measures.soft_constraints import unmet_soft_constraints
from ..runtime.deadline import NEVER, Deadline
from ..runtime.held_interrupts import allowing_interrupts, holding_interrupts
from ..runtime.progress import ignore_progress
from ..runtime.timetable import at_least_quick, is_quick
from .extension_classes import class_notes
from .failures import collecting_errors
from .greedy_run import Baseline
from .plan_search import plan_search
from .record import progress_of
from .round_bounds import RoundBounds
from .round_clock import RoundClock

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ..framework.index.cluster import Cluster
    from ..models.snapshot import Snapshot
    from ..outcomes.outcome import Outcome, SolvedRound
    from ..runtime.progress import ProgressListener
    from .baseline import GreedyResult
    from .options import ProgressCallback, SolveOptions
    from .search.result import RoundResult

# Up to this many pending pods, building and replaying a plan takes a few tenths of a second.
_SMALL_ROUND_PODS: Final = 250


@dataclass(frozen=True, kw_only=True)
class RoundRequest:
    """What a caller adds to a round's snapshot and options.

    Attributes
    ----------
    progress : callable, optional
        Receives each tier's incumbent and bound during the search.
    listener : ProgressListener
        Receives the progress of indexing, greedy and the replay.
    loading_seconds : float
        They count in `stats.wall_seconds`, not in the time limit.
    known : Outcome, optional
        An admissible starting plan, used if it is better than greedy's.
    after : SolvedRound, optional
        A similar earlier round to warm-start from (`warm`). It may change which optimal plan is returned.
    like : Cluster, optional
        A cluster with mostly the same pods, whose indexed pod data is reused.
    with_greedy_plan : bool
        Whether to build and replay greedy's plan too.
    with_variants : bool
        Whether to run greedy with other settings, ties and orders too.
    """

    progress: ProgressCallback | None = None
    listener: ProgressListener = ignore_progress
    loading_seconds: float = 0.0
    known: Outcome | None = None
    after: SolvedRound | None = None
    like: Cluster | None = None
    with_greedy_plan: bool = False
    with_variants: bool = False


class ReplayedRound(NamedTuple):
    """The input of an analysis: the `best` plan without its bounds, greedy's runs, and the time for it."""

    best: SolvedRound
    greedy_runs: GreedyResult
    greedy: SolvedRound | None
    time: AnalysisTime


class AnalysisTime(NamedTuple):
    """An analysis' `deadline`, whether it `may_fork`, and how long a short step and the run so far take."""

    deadline: Deadline
    may_fork: bool
    short_step_seconds: float
    elapsed: float
    is_interrupted: bool


class Findings(NamedTuple):
    """An analysis' further `fields` of the plan, the steps that it `omitted`, and any other `value`."""

    fields: Mapping[str, Any] = {}
    omitted: Sequence[str] = ()
    interrupted: bool = False
    value: Any = None


class Analysis(Protocol):
    """Work on the replayed plan that runs while its bounds are certified."""

    def finishes(self, cluster: Cluster) -> Sequence[float]:
        """Return the time to leave for each of its steps, in multiples of building and replaying a plan."""

    def run(self, round_: ReplayedRound) -> Findings:
        """Analyse the plan, without changing it."""


class RoundAnswer(NamedTuple):
    """The `best` plan, greedy's runs and on request its plan, an analysis' value, and the time left."""

    best: SolvedRound
    greedy_runs: GreedyResult
    greedy: SolvedRound | None
    analysis: Any
    deadline: Deadline


def run_round(
    snapshot: Snapshot, options: SolveOptions, request: RoundRequest, analysis: Analysis | None = None
) -> RoundAnswer:
    """Return the better of the best admissible plan and greedy's outcome, replayed and with its bounds."""
    with RoundClock(options, request.loading_seconds) as clock, ExitStack() as stack:
        errors = stack.enter_context(collecting_errors())
        cluster = _index(snapshot, clock, request)
        clock.analysis_finishes = analysis.finishes(cluster) if analysis else ()

        greedy = stack.enter_context(Baseline(cluster, clock, request.listener))
        greedy.start(with_plan=request.with_greedy_plan, with_variants=request.with_variants)

        # The search encodes the round, solves it, and decodes each better solution into steps.
        bounds = stack.enter_context(closing(RoundBounds(cluster, clock)))
        search = plan_search(cluster, clock, greedy, bounds, request.listener)
        result = search.run(request.progress, request.known, request.after)
        search_seconds = clock.elapsed

        stack.enter_context(holding_interrupts())  # so that Ctrl-C cannot discard the result
        best, result = search.replayed(result)
        greedy_plan = greedy.plan() if request.with_greedy_plan else None

        findings = Findings()
        if analysis:
            time = _analysis_time(cluster, clock, greedy.result(), bounds)
            findings = analysis.run(ReplayedRound(best, greedy.result(), greedy_plan, time))

        result = bounds.finish(replace(result, interrupted=clock.interrupted or findings.interrupted))
        best = _assembled(best, result, findings, errors, clock, search_seconds, greedy)
        return RoundAnswer(best, greedy.result(), greedy_plan, findings.value, clock.end_of_work)


def run_greedy(snapshot: Snapshot, options: SolveOptions, request: RoundRequest) -> SolvedRound:
    """Return greedy's outcome as a plan, replayed by its own steps."""
    with RoundClock(options, request.loading_seconds) as clock, collecting_errors():
        cluster = _index(snapshot, clock, request)
        with Baseline(cluster, clock, request.listener) as greedy:
            return greedy.replayed(NEVER)


def _index(snapshot: Snapshot, clock: RoundClock, request: RoundRequest) -> Cluster:
    like = request.after.cluster if request.after else request.like
    cluster = build_cluster(clock.options.applied_to(snapshot), request.listener, like=like)
    require_supported(cluster)
    clock.indexing_seconds = clock.elapsed
    clock.end_stage("indexing")
    return cluster


def _analysis_time(
    cluster: Cluster, clock: RoundClock, greedy: GreedyResult, bounds: RoundBounds
) -> AnalysisTime:
    """Let an analysis go before the final bounds. Its deadline is ample for a small round."""
    end = NEVER
    if not clock.options.work_limit:
        if clock.analysis_finishes:
            bounds.give_way()
        end = clock.end_of_work.reserving(0.0 if clock.forks else bounds.reserved_seconds)
        if len(cluster.pending) <= _SMALL_ROUND_PODS:  # even on a busy machine
            end = max(end, Deadline.after(2 * sum(clock.analysis_finishes) * clock.finish_seconds))
        end = at_least_quick(end) if is_quick(greedy.seconds) else end
    return AnalysisTime(end, clock.forks, clock.short_step_seconds, clock.elapsed, clock.interrupted)


def _assembled(
    best: SolvedRound,
    result: RoundResult,
    findings: Findings,
    errors: Sequence[str],
    clock: RoundClock,
    search_seconds: float,
    greedy: Baseline,
) -> SolvedRound:
    """Complete the replayed plan's document with its bounds, the findings, the notes and the statistics."""
    cluster, fields = best.cluster, {**findings.fields, **bound_fields(result.valuation, result.bounds)}
    if greedy.has_plan:
        fields["unmet_soft_constraints"] = unmet_soft_constraints(cluster, best.end, best.outcome.placed)
    for step in findings.omitted:
        clock.omit(step)
    fields["notes"] = (
        *fields.get("notes", best.plan.notes),
        *errors,
        *class_notes(cluster, is_slow=fields["status"] != "OPTIMAL"),
        *clock.notes("greedy", "finishing and replaying the plan", greedy.result().seconds),
    )
    clock.interrupted = result.interrupted
    try:
        with allowing_interrupts():  # takes in a Ctrl-C that was held back
            pass
    except KeyboardInterrupt:
        clock.interrupted = True
    points = () if clock.options.work_limit else progress_of(result.points, fields["tiers"], search_seconds)
    fields["stats"] = clock.timed(best.plan.stats, clock.start, progress=points, methods=result.methods)
    return replace(best, plan=best.plan.model_copy(update=fields), note_seconds=clock.note_seconds)
