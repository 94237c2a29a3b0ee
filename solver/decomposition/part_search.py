"""Search one independent part of a round (see `components`), in this process or in a worker."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final, NamedTuple

from ...models.lazy_dataclass import dataclass
from ...outcomes.objective import evaluate_outcome
from ...outcomes.replay import inadmissible, replay_moves
from ...runtime.deadline import Deadline, OutOfTime, monotonic
from ..failures import collecting_errors
from ..search.audit import Audit
from ..search.result import RoundResult, build_with_grace, result_without_search
from ..search.tier_search import RoundSearch

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...framework.index.cluster import Cluster
    from ...outcomes.outcome import Outcome
    from ..engines.shared_round import SharedRound
    from ..options import Progress

#: Seconds for a part whose turn comes when time is up.
MIN_SECONDS: Final = 0.01


@dataclass(frozen=True)
class PartTask:
    """A part to be searched. `candidate` is greedy's outcome in that part, and `seconds` its time limit."""

    pods: tuple[int, ...]
    candidate: Outcome
    seconds: float
    workers: int
    warm_start: Outcome | None = None


class PartResult(NamedTuple):
    """A part's result, the notes about internal errors, and the time spent on checking its bounds."""

    result: RoundResult
    errors: tuple[str, ...] = ()
    audit_seconds: float = 0.0


def search_part(shared: SharedRound, task: PartTask, report: Callable[[Progress], None]) -> PartResult:
    """Search one part; the function that engines run."""
    start = monotonic()
    options = replace(shared.options, time_limit=max(task.seconds, MIN_SECONDS), workers=task.workers)
    cluster = shared.cluster.with_queue(task.pods)
    candidate = with_admissibility_in_part(cluster, task.candidate)
    try:
        problem = build_with_grace(cluster, start, Deadline(start + options.time_limit))
    except OutOfTime:
        return PartResult(result_without_search(cluster, candidate, options.prefer))
    audit = Audit(cluster, options)
    allowance = audit.seconds
    with collecting_errors() as errors:
        result = RoundSearch(problem, options, report, start, audit=audit).run([candidate], task.warm_start)
    return PartResult(result, tuple(errors), allowance - audit.seconds)


def with_admissibility_in_part(cluster: Cluster, greedy: Outcome) -> Outcome:
    """Check greedy's outcome in a part, in which it may be admissible even if the whole is not.

    The steps are replayed, because a victim that no plan may evict belongs to no part and frees no capacity.
    """
    if greedy.admissible:
        return greedy
    run = replay_moves(cluster, greedy.moves, greedy.allocations)
    is_admissible = (
        not run.error
        and evaluate_outcome(cluster, greedy, end=run.end).within_limits
        and not any(True for _ in inadmissible(cluster, greedy.moves))
    )
    return replace(greedy, admissible=is_admissible)
