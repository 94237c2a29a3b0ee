"""Run a user's scheduler on a round and replay its decisions, without a search for the optimum."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from .clusters import cluster_from, weighted
from .observer import observer
from .operations import operation
from .regressions import decisions_of, served_by
from .rounds import explained_solution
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
    cluster = served_by(weighted(cluster_from(instance), weight_by), scheduler, scheduler_timeout)
    watch = observer(progress).watch
    solved, notes = decisions_of(scheduler, scheduler_timeout, cluster.snapshot, options, watch)
    plan = solved.plan.model_copy(update={"notes": tuple(notes)})
    return explained_solution(cluster, replace(solved, plan=plan), topology)
