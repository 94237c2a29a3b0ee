"""Compute the statistics of a study folder."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..models.results.study_report import FailedRun, StudyReport
from ..models.results.study_row import conditions_in
from .folder import StudyFolder
from .results import Result, paired_with_best, results_of
from .statistics.bootstrap import Bootstrap
from .statistics.contests import contests
from .statistics.gaps import gaps
from .statistics.matchups import matchups
from .statistics.profiles import profiles
from .statistics.shares import shares
from .statistics.survival import survival

if TYPE_CHECKING:
    from pathlib import Path


def report_of(path: str | Path, bootstrap: Bootstrap | None = None) -> StudyReport:
    """Return the statistics of the finished runs that are still part of the study.

    Raises
    ------
    InputError
        If the folder holds no study, or a part of it cannot be read.
    """
    folder = StudyFolder(path)
    settings = bootstrap or Bootstrap()
    stored = folder.rows()
    planned = folder.planned
    results = results_of(row for run in planned for row in stored.get(run, ()))  # one for each finished run
    pairs = paired_with_best(results)  # each scheduler's run, with the best run on the same instance
    return StudyReport(
        conditions=conditions_in(result.first_row for result in results),
        study=folder.name,
        versions=_versions(folder, results),
        planned=len(planned),
        done=len(results),
        beside=len(stored.keys() - set(planned)),  # stored runs that are no longer part of the study
        failed=tuple(_failed(result) for result in results if not result.valid),
        confidence=settings.confidence,
        resamples=settings.resamples,
        seed=settings.seed,
        matchups=matchups(results),  # wins and losses between schedulers
        shares=shares(pairs, settings),  # how often a scheduler is optimal
        gaps=gaps(pairs, settings),  # how far it is behind the best plan
        contests=contests(results, folder.weights),  # wins and losses between variants
        survival=survival(results),  # the share of runs still unproven over time
        profiles=profiles(results),  # performance profiles of the time to proof
    )


def _versions(folder: StudyFolder, results: list[Result]) -> dict[str, str]:
    """Return the versions of each package that the runs used; a resumed study may have several."""
    versions = {}
    for package, latest in folder.versions.items():
        # A row has a field for each package, such as `ortools`.
        used = {getattr(result.first_row, package, latest) for result in results}
        versions[package] = ", ".join(sorted(used)) or latest
    return versions


def _failed(result: Result) -> FailedRun:
    row = result.first_row
    return FailedRun(
        run=row.run,
        instance=row.instance,
        scheduler=row.scheduler,
        variant=row.variant,
        error=row.error or "the plan is not admissible; `compare --placements` gives the reason",
    )
