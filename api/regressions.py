"""Run a user's scheduler for `compare`, and compare the result with an earlier one."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ..comparison.compare import regressions
from ..instances.stored_results import read_result, upgrade
from ..models.errors import KubestowError
from ..models.plan import Comparison
from ..reports.files.document import validated

if TYPE_CHECKING:
    from ..models.snapshot import Snapshot
    from ..outcomes.outcome import SolvedRound
    from ..runtime.progress import ProgressListener
    from ..solver.options import SolveOptions
    from ..studies.external import ExternalScheduler
    from .clusters import Cluster


def served_by(cluster: Cluster, scheduler: Any, timeout: float) -> Cluster:
    """Give a cluster a profile for the pods that name one of a binary's, as `scheduler_profiles` would."""
    from ..instances.profiles import with_profiles
    from ..models.plan_model import LoadOptions
    from ..studies.served_names import missing_profiles, served_names

    added = missing_profiles(cluster.snapshot, served_names([_runnable(scheduler, timeout)]))
    if not added:
        return cluster
    loaded = cluster.load_options or LoadOptions()
    loaded = loaded.model_copy(update={"scheduler_profiles": loaded.scheduler_profiles | added})
    return replace(cluster, snapshot=with_profiles(cluster.snapshot, added), load_options=loaded)


def _runnable(scheduler: Any, timeout: float) -> ExternalScheduler:
    from ..studies.external import ExternalScheduler

    return scheduler if isinstance(scheduler, ExternalScheduler) else ExternalScheduler.of(scheduler, timeout)


def decisions_of(
    scheduler: Any, timeout: float, snapshot: Snapshot, options: SolveOptions, watch: ProgressListener
) -> tuple[SolvedRound, list[str]]:
    """Return the plan of a user's scheduler, and notes. If it is repeated, that is the median run."""
    from ..studies.own_runs import median_run, range_notes, scored_run
    from ..studies.services import reusing_services

    scheduler = _runnable(scheduler, timeout)
    n_runs, runs = scheduler.runs_per_round(), []
    with reusing_services():
        for k in range(n_runs):
            watch(f"your scheduler, run {k + 1} of {n_runs}")
            runs.append(scored_run(scheduler, snapshot, options))
    solved = median_run(runs).solved
    notes = range_notes(scheduler.name, runs)
    if n_runs > 1 and not notes:
        notes = [f"scheduler {scheduler.name}: all {n_runs} runs have the same value in every tier"]
    return solved, [*notes, *solved.plan.notes]


def read_comparison(file: str) -> Comparison:
    """Read the JSON or YAML output of `kubestow compare`.

    Raises
    ------
    InputError
        If the file is not such a document.
    """
    return validated(file, "compare", Comparison, read_result(file, "a comparison")[1])


def regressions_since(earlier: object, current: Comparison) -> list[str]:
    """Return a line for each scheduler that is worse than in an earlier comparison, or in a file of one."""
    name = "the result"
    if isinstance(earlier, str | Path):
        name, earlier = str(earlier), read_comparison(str(earlier))
    elif isinstance(earlier, Mapping):
        earlier = validated("earlier", "compare", Comparison, upgrade("earlier", earlier))
    if not isinstance(earlier, Comparison):
        raise KubestowError("earlier: must be a result of compare, its document, or a file of it")
    if problem := mismatch(earlier, current.optimal.instance, current.optimal.weight_by):
        raise KubestowError(f"earlier: {name} {problem}")
    return regressions(earlier, current)


def mismatch(earlier: Comparison, instance: str, weight_by: str, option: str = "weight_by") -> str | None:
    """Say why an earlier comparison is no reference for an instance, or return None if it is one."""
    plan = earlier.optimal
    if _base(plan.instance) != _base(instance):
        return f"compares {plan.instance}, not {instance}"
    if plan.weight_by != weight_by:
        return f"requires {option} {plan.weight_by or 'pods'}"
    return None


def _base(instance: str) -> str:
    """Return an instance's name without its folder: a file may have moved since it was compared."""
    return instance.rstrip("/").rpartition("/")[2]
