"""Link a large round's search to the greedy baseline, which runs beside it in another process."""

from __future__ import annotations

import multiprocessing
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from ...encoders.build import build_problem
from ..deadline import Deadline, OutOfTime
from .params import default_params
from .state import decisions

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...encoders.problem import Problem
    from ...framework.index.cluster import Cluster
    from ...models.progress import ProgressListener
    from ..options import SolveOptions
    from ..plans.objective import ObjectiveVector
    from ..plans.outcome import Outcome


class LateBaseline(NamedTuple):
    """A baseline that may arrive during the search of `problem`.

    Once it is not `is_busy`, `result` returns its outcome, the tiers of that, and the search's deadline. That
    is known only then, since the time to build a plan is estimated from greedy's.
    """

    problem: Problem
    is_busy: Callable[[], bool]
    result: Callable[[], tuple[Outcome, ObjectiveVector, Deadline]]


def problem_to_search_at_once(
    cluster: Cluster, options: SolveOptions, deadline: Deadline, listener: ProgressListener
) -> Problem | None:
    """Return a round's problem if it is too large for CP-SAT, and greedy can have a core of its own."""
    has_core = options.workers > 1 and options.work_limit is None and options.engine == "local"
    if has_core and not multiprocessing.current_process().daemon:  # a daemon may have no children
        with suppress(OutOfTime), deadline.enforced():
            problem = build_problem(cluster, deadline.enforcing(listener))
            return problem if decisions(problem) > default_params().huge_model else None
    return None
