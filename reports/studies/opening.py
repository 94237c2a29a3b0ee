"""The first screen of a study's report: what qualifies its finding, and each scheduler's result."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ...studies.measures import RESOLUTION_SECONDS, is_share
from ..terminal.text import count
from .table import MIN_INSTANCES, UNRELIABLE, Table, format_p_value

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ...models.results.study_report import Caveat, CaveatKind, StudyReport

_CAVEATS: Final[Mapping[CaveatKind, str]] = {
    "extraRights": "preempts where kube-scheduler would not; compare with `rights: kube-scheduler`",
    "unknownRights": "may preempt where kube-scheduler would not; compare with `rights: kube-scheduler`",
    "exceedsLimits": "harms PDBs or protected pods as the optimum may not; compare with `disruption: any`",
    "otherSystems": "does not reproduce the queue or scheduler that decides in this cluster",
    "skipped": "skipped, and left out of every comparison",
    "jobsPending": "jobs are pending or lost at the end, so times are lower bounds",
    "knowsRunTimes": "knows the exact run times, which real schedulers only estimate",
    "knowsArrivals": "knows all arrivals, and can starve jobs for a lower mean; compare waitMaxSeconds too",
    "sameJobs": "all seeds replay the same jobs; give the table a jitter",
    "unproven": "not proven, so better plans may exist; raise the limit",
    "uncheckedProof": "the proof was not checked independently",
}


def caveat_lines(caveats: Sequence[Caveat]) -> list[str]:
    """Return a line for each caveat."""
    return [
        f"{', '.join(each.schedulers)}{' in ' if each.variants else ''}{', '.join(each.variants)}, "
        f"{each.runs} of {count(each.n, 'run')}: {_CAVEATS[each.kind]}"
        for each in caveats
    ]


def rights_clause(caveats: Sequence[Caveat]) -> str:
    """Return the end of a headline whose comparison is not like for like; otherwise an empty string."""
    verbs = {"extraRights": "uses", "unknownRights": "may use"}
    return "".join(
        f"; optimal {verbs[each.kind]} extra rights in {count(each.runs, 'run')}"
        for each in caveats
        if each.kind in verbs
    )


def caveat_table(report: StudyReport) -> Table:
    """Return the caveats as a table of one column."""
    return Table(
        "Caveats",
        ("caveat",),
        [(line,) for line in caveat_lines(report.caveats)],
        text_columns=1,
        name="caveats",
    )


def finding_table(report: StudyReport) -> Table:
    """Return each scheduler's result against the baseline."""
    findings = report.findings
    baseline = findings[0].baseline_scheduler if findings else ""
    if any(each.variant != each.baseline_variant for each in findings):
        baseline += f"/{findings[0].baseline_variant}"
    has_families = any(each.families > 1 for each in findings)
    rows = [
        (
            *(each.variant, each.scheduler, each.tier),
            *(_mean(each.tier, value) for value in (each.mean, each.baseline_mean)),
            *(f"{each.wins}-{each.ties}-{each.losses}", format_p_value(each.p)),
            *([f"{each.families_lost} of {each.families}"] if has_families else []),
        )
        for each in findings
    ]
    columns = ["variant", "scheduler", "mostly decided by", "mean", baseline, "W-T-L", "p"]
    columns += ["families lost"] if has_families else []
    note = "W-T-L: wins, ties and losses; p: sign test, not corrected"
    if any(each.wins + each.ties + each.losses < MIN_INSTANCES * each.families for each in findings):
        note += f"; {UNRELIABLE}"
    note += f"; times within {RESOLUTION_SECONDS:g} s tie" if report.simulated else ""
    note += f"; {count(len(report.notes), 'note')} at the end" if report.notes else ""
    return Table(f"Against {baseline}", columns, rows, text_columns=3, note=note, name="findings")


def _mean(tier: str, value: float | None) -> str:
    if value is None:
        return ""
    return f"{100 * value:.2f} %" if is_share(tier) else f"{value:.{1 if abs(value) >= 100 else 2}f}"
