"""The statistics of a study as tables of text, which every format renders."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from .study_progress import duration
from .words import count

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..models.results.study_report import GreedyShare, StudyReport


class Table(NamedTuple):
    """A titled table.

    Attributes
    ----------
    title, note : str
        The optional note explains the numbers.
    columns : sequence of str
    rows : sequence of sequences of str
    words : int
        The number of leading text columns; the rest are numeric.
    """

    title: str
    columns: Sequence[str]
    rows: Sequence[Sequence[str]]
    words: int
    note: str = ""


def conclusion(report: StudyReport) -> str:
    """Return a one-sentence conclusion."""
    findings = "".join(f"{_finding(report, name)}; " for name in _scored(report))
    words = f"{report.study}: {findings}{report.done} of {count(report.planned, 'run')} done"
    if report.failed:
        words += f", {len(report.failed)} failed"
    if report.beside:
        words += f"; {report.beside} more in the folder are no longer part of the study"
    return words


def _scored(report: StudyReport) -> list[str]:
    return list(dict.fromkeys(share.scheduler for share in report.shares))


def _finding(report: StudyReport, scheduler: str) -> str:
    shares = [s for s in report.shares if s.scheduler == scheduler and s.family is not None]
    behind, optimal = sum(s.behind for s in shares), sum(s.optimal for s in shares)
    rounds = count(sum(s.n for s in shares), "round")
    return f"{scheduler} is behind the best plan in {behind} of {rounds} and proven optimal in {optimal}"


def tables(report: StudyReport) -> list[Table]:
    """Return all tables that have rows, in the order in which they are read."""
    found = [
        *(table(report, name) for name in _scored(report) for table in (_shares, _gaps)),
        _contests(report),
        _survival(report),
        _profiles(report),
        _failed(report),
    ]
    return [table for table in found if table.rows]


def _shares(report: StudyReport, scheduler: str) -> Table:
    rows = [
        (
            share.variant,
            share.family or "all",
            str(share.n),
            str(share.optimal),
            str(share.behind),
            str(share.unknown),
            str(share.inadmissible),
            _between(share),
        )
        for share in report.shares
        if share.scheduler == scheduler
    ]
    return Table(
        f"Where {scheduler} is optimal",
        ("variant", "family", "n", "optimal", "behind", "unknown", "no plan", "share optimal"),
        rows,
        2,
        "unknown: equal to an unproven plan; no plan: inadmissible outcomes, excluded from n",
    )


def _between(share: GreedyShare) -> str:
    if share.lowest is None or share.highest is None:
        return ""
    low, high = f"{100 * share.lowest:.1f} %", f"{100 * share.highest:.1f} %"
    return low if share.unknown == 0 else f"{low} to {high}"


def _gaps(report: StudyReport, scheduler: str) -> Table:
    own = [gap for gap in report.gaps if gap.scheduler == scheduler]
    behind = [gap for gap in own if gap.largest]
    rows = [
        (
            gap.variant,
            gap.family,
            gap.tier,
            str(gap.n),
            f"{gap.mean:.2f}",
            "" if gap.low is None else f"{gap.low:.2f} to {gap.high:.2f}",
            str(gap.largest),
            str(gap.unproven),
        )
        for gap in behind
    ]
    level = f"{100 * report.confidence:g} % interval"
    how = f"bootstrap of {report.resamples} resamples over instances, seed {report.seed}"
    left_out = count(len(own) - len(behind), "tier")
    return Table(
        f"How far {scheduler} is behind",
        ("variant", "family", "tier", "n", "mean gap", level, "largest", "not proven"),
        rows,
        3,
        f"n: instances that agree in all higher tiers; {how}; {left_out} without a gap excluded",
    )


def _contests(report: StudyReport) -> Table:
    rows = [
        (
            contest.first,
            contest.second,
            contest.scheduler,
            str(contest.n),
            str(contest.wins),
            str(contest.ties),
            str(contest.losses),
            str(contest.incomparable),
            "" if contest.p is None else _p(contest.p),
        )
        for contest in report.contests
    ]
    return Table(
        "Pairwise comparison of variants",
        ("variant", "against", "scheduler", "n", "wins", "ties", "losses", "other tiers", "p"),
        rows,
        3,
        "p: two-sided sign test over decided instances, not corrected for multiple comparisons",
    )


def _p(value: float) -> str:
    return f"{value:.3f}" if value >= 0.001 else "< 0.001"


def _survival(report: StudyReport) -> Table:
    rows = [
        (
            curve.variant,
            str(curve.n),
            str(curve.proven),
            "" if curve.median is None else _seconds(curve.median),
            _seconds(curve.steps[-1].seconds) if curve.steps else "",
            f"{100 * curve.steps[-1].unproven:.1f} %" if curve.steps else "100.0 %",
        )
        for curve in report.survival
    ]
    return Table(
        "Time to proof",
        ("variant", "n", "proven", "median", "last proof", "still unproven"),
        rows,
        1,
        "Kaplan-Meier; a run without a proof is censored when it ends",
    )


def _seconds(seconds: float) -> str:
    return f"{seconds:.2f} s" if seconds < 60 else duration(seconds)


def _profiles(report: StudyReport) -> Table:
    factors = (1, 2, 10)
    rows = []
    for profile in report.profiles:
        reached = [[point.share for point in profile.points if point.ratio <= factor] for factor in factors]
        shares = [f"{100 * max(shares, default=0.0):.1f} %" for shares in reached]
        rows.append((profile.variant, str(profile.n), str(profile.proven), *shares))
    return Table(
        "Performance profiles",
        ("variant", "n", "proven", "fastest", *(f"within {factor} times" for factor in factors[1:])),
        rows,
        1,
        "Dolan-Moré, seconds to proof; n: instances and seeds that every variant has run",
    )


def _failed(report: StudyReport) -> Table:
    rows = [(run.instance, run.scheduler, run.variant, run.error) for run in report.failed]
    return Table("Failed runs", ("instance", "scheduler", "variant", "reason"), rows, 4)
