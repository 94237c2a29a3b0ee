"""The result of a round or part that there was no time to search."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from ...encoders.build import build_problem
from ...framework.state.state import State
from ...models.progress import ignore_progress
from ..deadline import Deadline, monotonic
from ..plans.nominations import derive_nominations
from ..plans.objective import evaluate_outcome
from ..plans.outcome import Outcome
from ..plans.trivial_bounds import trivial_bound

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...encoders.problem import Problem
    from ...framework.index.cluster import Cluster
    from ...models.progress import ProgressListener
    from ..plans.objective import ObjectiveVector

# Time for building the classes after the deadline: a share of the time so far, and at least some seconds.
_GRACE_SHARE: Final = 0.1
_MIN_GRACE: Final = 0.25


@dataclass(frozen=True)
class Unsearched:
    """Greedy's plan, or the plan that does nothing, and bounds that hold for every plan."""

    best: Outcome
    valuation: ObjectiveVector
    bounds: Mapping[str, int]


def result_without_search(cluster: Cluster, greedy: Outcome, prefer: str) -> Unsearched:
    """Return trivial bounds, with greedy's outcome if it is admissible."""
    best = Outcome()
    if greedy.admissible:
        best = derive_nominations(cluster, State.initial(cluster), greedy.moves, greedy.allocations)
    valuation = evaluate_outcome(cluster, best, prefer)
    return Unsearched(best, valuation, {t.name: trivial_bound(cluster, t.name) for t in valuation.tiers})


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
