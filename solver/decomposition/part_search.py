"""Search one independent part of a round (see `components`), in this process or in a worker."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Final

from ..deadline import Deadline, OutOfTime, monotonic
from ..failures import collecting_errors
from ..plans.objective import evaluate_outcome
from ..plans.replay import inadmissible, replay_moves
from ..search.audit import Audit
from ..search.tier_search import RoundSearch
from ..warm import COLD, WarmStart
from .unsearched import build_with_grace, result_without_search

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ...framework.index.cluster import Cluster
    from ...models.plan import MethodStats
    from ...models.search_point import SearchPoint
    from ..engines.shared_round import SharedRound
    from ..options import Progress
    from ..plans.outcome import Outcome

#: Seconds for a part whose turn comes when time is up.
MIN_SECONDS: Final = 0.01


@dataclass(frozen=True)
class PartTask:
    """A part to be searched. `candidate` is greedy's outcome in that part, and `seconds` its time limit."""

    pods: tuple[int, ...]
    candidate: Outcome
    seconds: float
    workers: int
    warm_start: WarmStart = COLD


@dataclass(frozen=True)
class PartResult:
    """The result of one part's search.

    Each of `bounds` assumes the plan's values in the higher tiers, whereas `trivial_bounds` hold for every
    plan. The times in `points`, the search history, count from the start of this part's search.
    """

    best: Outcome
    values: Mapping[str, int]
    bounds: Mapping[str, int]
    trivial_bounds: Mapping[str, int]
    variables: int
    constraints: int
    interrupted: bool
    points: tuple[SearchPoint, ...] = ()
    errors: tuple[str, ...] = ()
    methods: tuple[MethodStats, ...] = ()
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
        return unsearched_part(cluster, candidate, options.prefer, interrupted=False)
    audit = Audit(cluster, options)
    allowance = audit.seconds
    search = RoundSearch(problem, options, report, start, audit=audit)
    with collecting_errors() as errors:
        search.run([candidate], task.warm_start)
    return PartResult(
        best=search.best,
        values=search.valuation.by_name(),
        bounds=dict(search.bounds),
        trivial_bounds=search.trivial_bounds(),
        variables=search.size[0],
        constraints=search.size[1],
        interrupted=search.interrupted,
        points=search.points,
        errors=tuple(errors),
        methods=search.state.statistics(),
        audit_seconds=allowance - audit.seconds,
    )


def unsearched_part(cluster: Cluster, candidate: Outcome, prefer: str, *, interrupted: bool) -> PartResult:
    """Return the result of a part that there was no time to search."""
    result = result_without_search(cluster, candidate, prefer)
    values = result.valuation.by_name()
    return PartResult(result.best, values, result.bounds, result.bounds, 0, 0, interrupted)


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
