"""Link a large round's search to the greedy baseline, which runs beside it in another process."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from ...encoders.build import build_problem
from ...runtime.deadline import Deadline, OutOfTime
from .params import default_params
from .state import decisions

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...encoders.problem import Problem
    from ...framework.index.cluster import Cluster
    from ...runtime.progress import ProgressListener
    from ..baseline import GreedyResult
    from ..spare_core import SpareCoreTask


class LateBaseline(NamedTuple):
    """The `greedy` run, whose result may arrive during the search of `problem`.

    `deadline` returns the end of the search, given the seconds that decoding the last plan took.
    """

    problem: Problem
    greedy: SpareCoreTask[GreedyResult]
    deadline: Callable[[float], Deadline]


def problem_to_search_at_once(
    cluster: Cluster, deadline: Deadline, listener: ProgressListener
) -> Problem | None:
    """Return a round's problem if it is too large for CP-SAT, which would start from greedy's plan."""
    with suppress(OutOfTime), deadline.enforced():
        problem = build_problem(cluster, deadline.enforcing(listener))
        return problem if decisions(problem) > default_params().huge_model else None
    return None
