"""Convert the statistics of a study into tables of strings, from which every output format is rendered.

A *matchup* compares two schedulers, and a *contest* compares two variants of the study's settings. A *share*
says how often a scheduler is optimal and how far it is behind. A matchup or share whose `family` is None
covers all families of instances.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ..terminal.text import count
from .progress import duration

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...models.results.study_report import GreedyShare, StudyReport


class Table(NamedTuple):
    """A titled table.

    Attributes
    ----------
    title, note : str
        The optional note explains the numbers.
    columns : sequence of str
    rows : sequence of sequences of str
    text_columns : int
        The number of leading text columns; the rest are numeric.
    """

    title: str
    columns: Sequence[str]
    rows: Sequence[Sequence[str]]
    text_columns: int
    note: str = ""


def conclusion(report: StudyReport) -> str:
    """Return one sentence: the user's first scheduler against greedy, or else greedy against the optimum."""
    findings = "".join(f"{finding}; " for finding in _findings(report))
    sentence = f"{report.study}: {findings}{report.done} of {count(report.planned, 'run')} done"
    if report.failed:
        sentence += f", {len(report.failed)} failed"
    if report.beside:
        sentence += f"; {report.beside} more in the folder are no longer part of the study"
    return sentence


def scored_schedulers(report: StudyReport) -> list[str]:
    """Return the schedulers that are compared with the optimum, in the study's order."""
    return list(dict.fromkeys(share.scheduler for share in report.shares))


def _findings(report: StudyReport) -> Iterator[str]:
    """Yield the headline: how the first scheduler compares with greedy, or else with the best plan."""
    if not report.matchups:
        return
    lead = next((item for item in report.matchups if item.second == "greedy"), report.matchups[0])
    if lead.second != "optimal":
        several = len({matchup.variant for matchup in report.matchups}) > 1
        scope = f" in variant {lead.variant}" if several else ""
        test = ""
        if lead.p is not None:
            p_value = _format_p_value(lead.p)
            test = f" (p {p_value})" if p_value.startswith("<") else f" (p = {p_value})"
        yield (
            f"{lead.first} against {lead.second}{scope} wins {lead.wins}, ties {lead.ties} "
            f"and loses {lead.losses}{test}"
        )
        return
    shares = [share for share in report.shares if share.scheduler == lead.first and share.family is not None]
    behind, optimal = sum(s.behind for s in shares), sum(s.optimal for s in shares)
    rounds = count(sum(s.n for s in shares), "round")
    yield f"{lead.first} is behind the best plan in {behind} of {rounds} and proven optimal in {optimal}"


def tables(report: StudyReport) -> list[Table]:
    """Return all tables that have rows, in the order in which they are read."""
    # A variant with only one family has no share for all families, so that family's share is the overall one.
    has_total = {(share.variant, share.scheduler) for share in report.shares if share.family is None}
    by_family = [s for s in report.shares if s.family is not None and (s.variant, s.scheduler) in has_total]
    overall = [s for s in report.shares if s.family is None or (s.variant, s.scheduler) not in has_total]
    all_tables = [
        _matchups(report, by_family=False),
        _shares(report, overall, by_family=False),
        _matchups(report, by_family=True),
        _shares(report, by_family, by_family=True),
        *(_gaps(report, name) for name in scored_schedulers(report)),
        _contests(report),
        _survival(report),
        _profiles(report),
        _failed(report),
    ]
    return [_without_single_variant(report, table) for table in all_tables if table.rows]


def _without_single_variant(report: StudyReport, table: Table) -> Table:
    """Drop a leading column of variants if the study has only one."""
    variants = {item.variant for item in report.matchups} | {item.variant for item in report.survival}
    if len(variants) != 1 or table.columns[0] != "variant" or table.text_columns == 1:
        return table
    return table._replace(
        columns=table.columns[1:], rows=[row[1:] for row in table.rows], text_columns=table.text_columns - 1
    )


def _matchups(report: StudyReport, *, by_family: bool) -> Table:
    names = ("variant", "scheduler", "against", *(["family"] if by_family else []))
    rows = [
        (
            *(item.variant, item.first, item.second, item.family or "")[: len(names)],
            *map(str, (item.n, item.wins, item.ties, item.losses)),
            *("" if p is None else _format_p_value(p) for p in (item.p, item.adjusted_p)),
        )
        for item in report.matchups
        if (item.family is not None) == by_family
    ]
    return Table(
        "Scheduler against scheduler" + (", by family" if by_family else ""),
        (*names, "n", "wins", "ties", "losses", "p", "Holm p"),
        rows,
        len(names),
        "p: two-sided paired sign test; Holm p: corrected for this table; a failed or invalid run loses",
    )


def _shares(report: StudyReport, shares: Sequence[GreedyShare], *, by_family: bool) -> Table:
    """Return the table of each scheduler's gap to the optimum, overall or by family."""
    names = ("variant", "scheduler", *(["family"] if by_family else []))
    rows = [
        (
            *(share.variant, share.scheduler, share.family or "")[: len(names)],
            *map(str, (share.n, share.optimal, share.unknown, share.behind, share.failed)),
            f"{100 * (share.gap or 0):.1f} %",
            _interval(share),
            *([] if by_family else ["" if share.seconds is None else _seconds(share.seconds)]),
        )
        for share in shares
    ]
    counts = ("n", "optimal", "unknown", "behind", "failed")
    level = f"{100 * report.confidence:g} % interval"
    note = "gap: share of the best plan's pods not placed; behind includes failed"
    if any(share.unproven for share in shares):
        # All schedulers are compared with the same best plans, so these are counted for one of them.
        unproven = max(
            sum(share.unproven for share in shares if share.scheduler == name)
            for name in scored_schedulers(report)
        )
        note += f"; {count(unproven, 'best plan')} unproven (unknown: ties with those)"
    return Table(
        "Gap to the optimum" + (", by family" if by_family else ""),
        (*names, *counts, "mean gap", level, *([] if by_family else ["median time"])),
        rows,
        len(names),
        note,
    )


def _interval(share: GreedyShare) -> str:
    if share.gap_low is None or share.gap_high is None:
        return ""
    return f"{100 * share.gap_low:.1f} to {100 * share.gap_high:.1f} %"


def _gaps(report: StudyReport, scheduler: str) -> Table:
    scheduler_gaps = [gap for gap in report.gaps if gap.scheduler == scheduler]
    behind = [gap for gap in scheduler_gaps if gap.largest]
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
    method = f"{report.resamples} bootstrap resamples, seed {report.seed}"
    return Table(
        f"How far {scheduler} is behind, by tier",
        ("variant", "family", "tier", "n", "mean gap", level, "largest", "not proven"),
        rows,
        3,
        f"n: instances that agree in all higher tiers; {method}; only tiers with a gap",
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
            "" if contest.p is None else _format_p_value(contest.p),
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


def _format_p_value(value: float) -> str:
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
    if seconds < 0.1:
        return f"{seconds:.3f} s"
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
