"""The result of the search of a round or of one of its parts, also if there was no time for it."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ...encoders.build import build_problem
from ...models.lazy_dataclass import dataclass
from ...outcomes.objective import evaluate_outcome
from ...outcomes.outcome import Outcome
from ...outcomes.trivial_bounds import counted_bounds
from ...runtime.deadline import Deadline, monotonic
from ...runtime.progress import ignore_progress
from .state import Tally, statistics_of

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...encoders.problem import Problem
    from ...framework.index.cluster import Cluster
    from ...models.plan import MethodStats
    from ...models.search_point import SearchPoint
    from ...outcomes.bound import Bound
    from ...outcomes.objective import ObjectiveVector
    from ...runtime.progress import ProgressListener

# Time for building the classes after the deadline: a share of the time so far, and at least some seconds.
_GRACE_SHARE: Final = 0.1
_MIN_GRACE: Final = 0.25


@dataclass(frozen=True)
class RoundResult:
    """The best plan, each tier's bound, and the search history.

    Each of `bounds` may assume the plan's values above it, whereas `trivial_bounds` hold for every plan. Only
    the result of a whole round has the `problem`, if there was time to build it.
    """

    best: Outcome
    valuation: ObjectiveVector
    bounds: Mapping[str, Bound]
    trivial_bounds: Mapping[str, int]
    interrupted: bool
    variables: int = 0
    constraints: int = 0
    points: tuple[SearchPoint, ...] = ()
    methods: tuple[MethodStats, ...] = ()
    problem: Problem | None = None

    def after(self, earlier: RoundResult) -> RoundResult:
        """Return this result with the statistics of an earlier search added."""
        tallies: dict[str, Tally] = defaultdict(Tally)
        for method in (*earlier.methods, *self.methods):
            tallies[method.name].add(method)
        return replace(self, methods=statistics_of(tallies))


def result_without_search(
    cluster: Cluster, greedy: Outcome, prefer: str, *, interrupted: bool = False
) -> RoundResult:
    """Return trivial bounds, with greedy's outcome if it is admissible."""
    best = Outcome()
    if greedy.admissible:
        best = Outcome.without_roles(greedy.moves, greedy.allocations)
    valuation = evaluate_outcome(cluster, best, prefer)
    bounds = counted_bounds(cluster, valuation.by_name())
    return RoundResult(best, valuation, bounds, {name: b.value for name, b in bounds.items()}, interrupted)


def without_bounds(cluster: Cluster, result: RoundResult) -> RoundResult:
    """Return the result of a search within stricter limits: its plan is valid, but not its bounds."""
    bounds = counted_bounds(cluster, result.valuation.by_name())
    values = {name: bound.value for name, bound in bounds.items()}
    return replace(result, bounds=bounds, trivial_bounds=values, points=(), problem=None)


def build_with_grace(
    cluster: Cluster, start: float, deadline: Deadline, listener: ProgressListener = ignore_progress
) -> Problem:
    """Build the classes of a round or part, or raise OutOfTime.

    Every bound needs them, so this may overrun the deadline by a share of the time since `start` (monotonic).
    """
    grace = max(_MIN_GRACE, _GRACE_SHARE * (monotonic() - start))
    extended = max(deadline, Deadline.after(grace))
    with extended.enforced():
        return build_problem(cluster, extended.enforcing(listener))
