"""Compute the statistics of a study folder."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..models.results.study_report import FailedRun, StudyReport
from .folder import StudyFolder
from .results import Result, answers_of, results_of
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
    results = results_of(row for run in planned for row in stored.get(run, ()))
    answers = answers_of(results)
    # A resumed study may have runs of several versions. Without runs, use those that last wrote the folder.
    versions = {}
    for name, latest in folder.versions.items():
        used = {getattr(result.first_row, name, latest) for result in results}
        versions[name] = ", ".join(sorted(used)) or latest
    return StudyReport(
        study=folder.name,
        versions=versions,
        planned=len(planned),
        done=len(results),
        beside=len(stored.keys() - set(planned)),  # stored runs that are no longer part of the study
        failed=tuple(_failed(result) for result in results if not result.valid),
        confidence=settings.confidence,
        resamples=settings.resamples,
        seed=settings.seed,
        matchups=matchups(results),
        shares=shares(answers, settings),
        gaps=gaps(answers, settings),
        contests=contests(results, folder.weights),
        survival=survival(results),
        profiles=profiles(results),
    )


def _failed(result: Result) -> FailedRun:
    row = result.first_row
    return FailedRun(
        run=row.run,
        instance=row.instance,
        scheduler=row.scheduler,
        variant=row.variant,
        error=row.error or "the plan is not admissible; `compare --placements` gives the reason",
    )
