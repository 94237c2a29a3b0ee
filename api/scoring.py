"""Run a user's scheduler on a round and replay its decisions, without a search for the optimum."""

from __future__ import annotations

from typing import TYPE_CHECKING

from .clusters import cluster_from, weighted
from .operations import operation
from .rounds import solution_of_scheduler
from .search import search_options

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from ..models.eviction_limits import EvictionLimits
    from ..solver.options import ProgressCallback
    from ..studies.external import SchedulerFunction
    from .clusters import Instance
    from .extension_blocks import ExtensionBlock
    from .results import Solution


@operation
def score(
    instance: Instance,
    scheduler: str | Path | Sequence[str] | SchedulerFunction,
    *,
    scheduler_timeout: float = 60.0,
    weight_by: str | None = None,
    prefer: str = "none",
    limits: EvictionLimits | None = None,
    topology: bool | str = False,
    progress: ProgressCallback | None = None,
    extensions: Sequence[ExtensionBlock] = (),
) -> Solution:
    """Return your scheduler's plan, replayed, without solving the round; other arguments as in `solve`.

    Parameters
    ----------
    scheduler, scheduler_timeout
        A function, a command or the file of a KubeSchedulerConfiguration, as in `Study`.

    Raises
    ------
    KubestowError
        If the scheduler fails, or a placement breaks a rule.
    """
    options = search_options({"prefer": prefer} | ({"limits": limits} if limits else {}))
    cluster = weighted(cluster_from(instance), weight_by)
    return solution_of_scheduler(cluster, scheduler, scheduler_timeout, options, topology, progress)
