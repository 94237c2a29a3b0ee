"""Compute the statistics of a study."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

from ..models.errors import KubestowError
from ..models.results.study import SKIPPED
from ..models.results.study_report import FailedRun, StudyReport
from ..models.results.study_row import conditions_in
from ..models.tiers import base_name
from .caveats import caveats_of
from .controls import controls_of
from .folder import StudyContents, StudyFolder
from .measures import KNOWS_RUN_TIMES
from .results import Result, paired_with_best, results_of, without_repetitions
from .statistics.contests import contests
from .statistics.effects import effects
from .statistics.findings import findings
from .statistics.gaps import gaps
from .statistics.intervals import Intervals
from .statistics.matchups import matchups
from .statistics.profiles import profiles
from .statistics.shares import shares
from .statistics.survival import survival
from .statistics.values import baseline_of, values

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from pathlib import Path

_CORRECTED: Final = (
    "measures have been corrected since these simulations ran: scheduled counted the replacements of "
    "victims, the waits left out pending pods, and streams shared their random numbers; "
    "run the study again"
)


def report_of(
    path: str | Path,
    intervals: Intervals | None = None,
    tier: str | Sequence[str] | None = None,
    baseline: str | None = None,
) -> StudyReport:
    """Return the statistics of a folder.

    Raises
    ------
    InputError
        If the folder holds no study, or a part of it cannot be read.
    """
    return statistics_of(StudyFolder(path).contents(), intervals, tier, baseline)


def statistics_of(
    contents: StudyContents,
    intervals: Intervals | None = None,
    tier: str | Sequence[str] | None = None,
    baseline: str | None = None,
) -> StudyReport:
    """Return the statistics of the finished runs that are still part of the study.

    Raises
    ------
    KubestowError
        If no run has a `tier`, or the `baseline` (`statistics.values.baseline_of`).
    """
    settings = intervals or Intervals()
    stored, planned = contents.rows, contents.planned
    finished = results_of(contents.rows_in_plan_order())  # one for each run
    skipped = [row for row in contents.rows_in_plan_order() if row.status == SKIPPED]
    results, repeated = without_repetitions(finished)
    simulated = {result.first_row.instance for result in results if result.is_simulated}
    rounds = [result for result in results if result.first_row.instance not in simulated]
    pairs = paired_with_best(rounds)  # each scheduler's run, with the best run on the same instance
    patterns = [tier] if isinstance(tier, str) else tier or ()
    tiers = tuple(dict.fromkeys(name for pattern in patterns for name in _full_names(pattern, results)))
    reference = baseline_of(results, baseline)
    means, differences = values(
        results,
        settings,
        reference,
        contents.weights,
        lambda name: not tiers or name in tiers,
    )
    is_outdated = any(result.is_simulated and "arrived" not in result.values for result in results)
    return StudyReport(
        conditions=conditions_in(result.first_row for result in results),
        notes=(
            *([_CORRECTED] if is_outdated else []),
            *(f"{name}: all seeds give the same runs, so they count as one instance" for name in repeated),
            *_notes(results),
            *_without_control(results, contents.control),
            *(f"{row.instance}: {row.notes}" for row in skipped),
        ),
        simulated=bool(simulated),
        outdated=is_outdated,
        extensions=tuple(
            dict.fromkeys(name for each in results for name in (each.first_row.extensions or "").splitlines())
        ),
        study=contents.name,
        tier=tiers[0] if tiers else None,
        tiers=tiers,
        versions=_versions(contents, results),
        planned=len(planned),
        done=len(finished) + len(skipped),
        beside=len(stored.keys() - set(planned)),  # stored runs that are no longer part of the study
        failed=tuple(_failed(result) for result in finished if not result.valid),
        confidence=settings.confidence,
        resamples=settings.resamples,
        seed=settings.seed,
        caveats=caveats_of(contents.rows_in_plan_order()),
        control={name: str(value) for name, value in contents.control.items()},
        effects=effects(results, contents.control, tiers, settings),
        findings=findings(results, reference, contents.weights, tiers),
        matchups=matchups(results, tiers),  # wins and losses between schedulers
        shares=shares(pairs, settings),  # how often a scheduler is optimal
        gaps=gaps(pairs, settings),  # how far it is behind the best plan
        values=means,
        differences=differences,
        contests=contests(results, contents.weights, tiers),  # wins and losses between variants
        survival=survival(rounds),  # the share of runs still unproven over time
        profiles=profiles(rounds),  # performance profiles of the time to proof
    )


def _full_names(pattern: str, results: list[Result]) -> list[str]:
    """Find tiers by a name in which `*` matches anything. A kind with only one tier stands for that tier."""
    names = list(dict.fromkeys(name for result in results for name in result.senses))
    of_kind = [name for name in names if base_name(name) == pattern != name]
    is_total = pattern in names and any(result.is_simulated for result in results)
    if not is_total and (len(of_kind) == 1 or (of_kind and pattern not in names)):
        return of_kind
    expression = re.compile(".*".join(map(re.escape, pattern.split("*"))))
    if matches := [name for name in names if expression.fullmatch(name)]:
        return matches
    kinds = dict.fromkeys(name if base_name(name) == name else f"{base_name(name)}[*]" for name in names)
    raise KubestowError(f"tier {pattern} is in no run; choose from {', '.join(kinds) or 'none'}")


def _notes(results: list[Result]) -> tuple[str, ...]:
    """Return the notes on the runs. Those that differ only in a final count or reason appear once."""
    notes: dict[str, list[str]] = {}
    informed: dict[str, None] = {}
    for result in results:
        row = result.first_row
        for note in (row.notes or "").splitlines():
            if note == KNOWS_RUN_TIMES:
                informed[row.scheduler] = None
                continue
            notes.setdefault(note.rpartition(": ")[0] or note, []).append(f"{row.instance}: {note}")
    knowing = (f"schedulers that know the exact run times: {', '.join(informed)}",) if informed else ()
    return knowing + tuple(
        first + (f" (and {len(others)} more like it)" if others else "") for first, *others in notes.values()
    )


def _without_control(results: list[Result], control: Mapping[str, object]) -> list[str]:
    """Return a note on the instances that the effects leave out, if there are any."""
    families = {result.first_row.instance: result.first_row.family for result in results}
    paired = controls_of(families, control) if control else families
    unpaired = dict.fromkeys(family for instance, family in families.items() if instance not in paired)
    return (
        [f"instances without a control, and so without an effect, in: {', '.join(unpaired)}"]
        if unpaired
        else []
    )


def _versions(contents: StudyContents, results: list[Result]) -> dict[str, str]:
    """Return the versions of each package that the runs used; a resumed study may have several."""
    versions = {}
    for package, latest in contents.versions.items():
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
