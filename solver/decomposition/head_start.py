"""Start local search on the idle cores before greedy runs."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from ...encoders.build import build_problem
from ..deadline import Deadline, OutOfTime
from ..local.background import BackgroundSearch
from ..search.array_search import new_local_search
from ..search.params import default_params
from ..search.scheduler import MAX_THREADS
from ..search.state import decisions

if TYPE_CHECKING:
    from ...framework.index.cluster import Cluster
    from ...models.progress import ProgressListener
    from ..options import SolveOptions


def start_local_search(
    cluster: Cluster, options: SolveOptions, start: float, listener: ProgressListener
) -> BackgroundSearch | None:
    """Return a running local search if the round is too large for CP-SAT; such a round is searched whole.

    There is none without a second core of this machine, or under a work limit.
    """
    if options.workers < 2 or options.work_limit is not None or options.engine != "local":
        return None
    deadline = Deadline(start + options.time_limit)
    with suppress(OutOfTime), deadline.enforced():
        problem = build_problem(cluster, deadline.enforcing(listener))
        if decisions(problem) > default_params().huge_model and (
            local := new_local_search(problem, options, deadline)
        ):
            return BackgroundSearch(local, min(options.workers, MAX_THREADS) - 1, options.tiers)
    return None
