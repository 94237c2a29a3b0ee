"""Start local search on the idle cores while the greedy baseline still runs.

On a large round the baseline takes a good part of the time limit, and uses only one core.
"""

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
    """Start local search in the background if the round is too large for CP-SAT; otherwise return None.

    Such a round is not split into parts. Nothing is started without a second local core, or under a work
    limit. `start` is the round's start on the monotonic clock.
    """
    if options.workers < 2 or options.work_limit is not None or options.engine != "local":
        return None
    deadline = Deadline(start + options.time_limit)
    with suppress(OutOfTime), deadline.enforced():
        problem = build_problem(cluster, deadline.enforcing(listener))
        if decisions(problem) <= default_params().huge_model:
            return None
        if local := new_local_search(problem, options, deadline):
            idle_cores = min(options.workers, MAX_THREADS) - 1
            return BackgroundSearch(local, idle_cores, options.tiers)
    return None
