"""Convert the statistics of a study into tables of strings, from which every output format is rendered.

A study runs schedulers on instances (docs/studies.md). `optimal` is kubestow's solver, and `greedy` the
simulated kube-scheduler. A *variant* is a named set of scheduling settings, and a *family* is a group of
instances from one source. A *tier* is one level of the lexicographic objective.

Each list of statistics in a `StudyReport` has its own table:

- `effects`: losses against the optimum, beyond those on a control (`effect_table`).
- `matchups`: wins, ties and losses of one scheduler against another.
- `shares`: summaries of how often a scheduler is optimal, and of its mean gap to the best plan.
- `gaps`: how far a scheduler is behind in each tier.
- `values` and `differences`: means in a tier, and paired differences (`value_tables`).
- `contests`: wins, ties and losses of one variant against another.
- `survival` and `profiles`: how long the solver takes to prove a plan optimal.

A matchup or summary whose `family` is None covers all families.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ...models.errors import KubestowError
from ..terminal.text import count, truncate
from .effect_table import effect_table
from .opening import caveat_table, finding_table, rights_clause
from .progress import duration
from .table import Table, format_p_value, interval_heading
from .value_tables import value_tables

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...models.results.study_report import Contest, GreedyShare, Matchup, Profile, StudyReport

_MAX_MEASURES: Final = 3


def conclusion(report: StudyReport) -> str:
    """Return one sentence: the first comparison of schedulers, or else of variants."""
    headline = f"{_headline(report)}; " if report.matchups or report.contests else ""
    sentence = f"{report.study}: {headline}{report.done} of {count(report.planned, 'run')} done"
    if report.failed:
        sentence += f", {len(report.failed)} failed"
    sentence += rights_clause(report.caveats)
    if report.beside:
        sentence += f"; {report.beside} more in the folder are no longer part of the study"
    if report.outdated:
        sentence += "; its measures have since been corrected, so run it again"
    if report.extensions:
        sentence += f"; extensions: {', '.join(report.extensions)}"
    return sentence + "".join(f"; conditional: {item.cause}" for item in report.conditions)


def scored_schedulers(report: StudyReport) -> list[str]:
    """Return the schedulers that are compared with the optimum, in the study's order."""
    return list(dict.fromkeys(summary.scheduler for summary in report.shares))


def _headline(report: StudyReport) -> str:
    """Describe how the first scheduler compares with greedy or the best plan, or the first two variants."""
    if not report.matchups:
        return _score(report, report.contests[0], "")
    matchup = next((item for item in report.matchups if item.second == "greedy"), report.matchups[0])
    if matchup.second == "optimal" and report.shares and not report.tiers:
        return _optimality_headline(report, matchup.first)
    several_variants = len({item.variant for item in report.matchups}) > 1
    return _score(report, matchup, f" in variant {matchup.variant}" if several_variants else "")


def _score(report: StudyReport, item: Matchup | Contest, scope: str) -> str:
    significance = ""
    if p_value := format_p_value(item.p):
        significance = f" (p {p_value})" if p_value.startswith("<") else f" (p = {p_value})"
    return (
        f"{item.first} against {item.second}{scope} wins {item.wins}, ties {item.ties} "
        f"and loses {item.losses}{significance}{_measures(report, item)}"
    )


def _measures(report: StudyReport, item: Matchup | Contest) -> str:
    """Name what has decided a comparison, unless that is simply the objective of a round."""
    if not (report.tiers or any(each.tier == "nodeHours" for each in report.values)):
        return ""
    shown, n_hidden = truncate(item.decided_by or report.tiers, _MAX_MEASURES)
    return f" by {', '.join(shown)}{f' and {n_hidden} more' if n_hidden else ''}" if shown else ""


def _optimality_headline(report: StudyReport, scheduler: str) -> str:
    summaries = [item for item in report.shares if item.scheduler == scheduler and item.family is not None]
    behind = sum(summary.behind for summary in summaries)
    optimal = sum(summary.optimal for summary in summaries)
    rounds = count(sum(summary.n for summary in summaries), "round")
    return f"{scheduler} is behind the best plan in {behind} of {rounds} and proven optimal in {optimal}"


def tables(report: StudyReport, name: str | None = None) -> list[Table]:
    """Return the tables that have rows, in the order in which they are read; or only that of a `name`.

    Raises
    ------
    KubestowError
        If there is none of that name.
    """
    all_tables = _all_tables(report)
    if name is None:
        return all_tables
    if selected := [table for table in all_tables if table.name == name]:
        return selected
    names = dict.fromkeys(table.name for table in all_tables)
    raise KubestowError(f"table {name} is not in this report; choose from {', '.join(names) or 'none'}")


def _all_tables(report: StudyReport) -> list[Table]:
    closing_tables = [
        _failed_run_table(report),
        Table("Notes", ("note",), [(note,) for note in report.notes], text_columns=1, name="notes"),
    ]
    opening_tables = [caveat_table(report), effect_table(report), finding_table(report)]
    if report.tier:
        opening_tables += [_contest_table(report)] if len(report.contests) > 1 and not report.findings else []
        return [
            _without_single_variant(report, t)
            for t in (*opening_tables, *value_tables(report), *closing_tables)
            if t.rows
        ]
    # With only one family there is no summary of all families, so that family's summary is the overall one.
    with_total = {(item.variant, item.scheduler) for item in report.shares if item.family is None}
    overall, by_family = [], []
    for summary in report.shares:
        if summary.family is not None and (summary.variant, summary.scheduler) in with_total:
            by_family.append(summary)
        else:
            overall.append(summary)
    all_tables = [
        *opening_tables,
        _matchup_table(report, by_family=False),
        _optimality_table(report, overall, by_family=False),
        _contest_table(report),
        *value_tables(report),
        _matchup_table(report, by_family=True),
        _optimality_table(report, by_family, by_family=True),
        *(_tier_gap_table(report, name) for name in scored_schedulers(report)),
        _time_to_proof_table(report),
        _profile_table(report),
        *closing_tables,
    ]
    return [_without_single_variant(report, table) for table in all_tables if table.rows]


def _without_single_variant(report: StudyReport, table: Table) -> Table:
    """Drop a leading column of variants if the study has only one."""
    variants = {item.variant for items in (report.matchups, report.survival, report.values) for item in items}
    if len(variants) != 1 or table.columns[0] != "variant" or table.text_columns == 1:
        return table
    return table._replace(
        columns=table.columns[1:],
        rows=[row[1:] for row in table.rows],
        text_columns=table.text_columns - 1,
        second_half=max(table.second_half - 1, 0),
    )


def _matchup_table(report: StudyReport, *, by_family: bool) -> Table:
    names = ("variant", "scheduler", "against", *(["family"] if by_family else []))
    rows = [
        (
            item.variant,
            item.first,
            item.second,
            *([item.family or ""] if by_family else []),
            *map(str, (item.n, item.wins, item.ties, item.losses)),
            *map(format_p_value, (item.p, item.adjusted_p)),
        )
        for item in report.matchups
        if (item.family is not None) == by_family
    ]
    return Table(
        "Scheduler against scheduler" + (", by family" if by_family else ""),
        (*names, "n", "wins", "ties", "losses", "p", "Holm p"),
        rows,
        text_columns=len(names),
        note="p: two-sided paired sign test; Holm p: corrected for this table; a failed or invalid run loses",
        name="matchups-by-family" if by_family else "matchups",
    )


def _optimality_table(report: StudyReport, summaries: Sequence[GreedyShare], *, by_family: bool) -> Table:
    """Return the table of each scheduler's gap to the optimum, overall or by family."""
    label_columns = ("variant", "scheduler", *(["family"] if by_family else []))
    columns = [*label_columns, "n", "optimal", "unknown", "behind", "failed", "mean gap"]
    columns.append(interval_heading(report))
    if not by_family:
        columns.append("median time")
    rows = [_optimality_row(summary, by_family=by_family) for summary in summaries]
    note = "gap: share of the best plan's pods not placed; behind includes failed"
    if any(summary.unproven for summary in summaries):
        # All schedulers are compared with the same best plans, so these are counted for one of them.
        unproven = max(
            sum(summary.unproven for summary in summaries if summary.scheduler == name)
            for name in scored_schedulers(report)
        )
        note += f"; {count(unproven, 'best plan')} unproven (unknown: ties with those)"
    title = "Gap to the optimum" + (", by family" if by_family else "")
    name = "gaps-by-family" if by_family else "gaps"
    return Table(title, tuple(columns), rows, len(label_columns), note, name, columns.index("mean gap"))


def _optimality_row(summary: GreedyShare, *, by_family: bool) -> tuple[str, ...]:
    cells = [summary.variant, summary.scheduler]
    if by_family:
        cells.append(summary.family or "")
    cells += map(str, (summary.n, summary.optimal, summary.unknown, summary.behind, summary.failed))
    cells += [f"{100 * (summary.gap or 0):.1f} %", _gap_interval(summary)]
    if not by_family:
        cells.append("" if summary.seconds is None else _seconds(summary.seconds))
    return tuple(cells)


def _gap_interval(summary: GreedyShare) -> str:
    if summary.gap_low is None or summary.gap_high is None:
        return ""
    return f"{100 * summary.gap_low:.1f} to {100 * summary.gap_high:.1f} %"


def _tier_gap_table(report: StudyReport, scheduler: str) -> Table:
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
    method = f"{report.resamples} bootstrap resamples, seed {report.seed}"
    return Table(
        f"How far {scheduler} is behind, by tier",
        ("variant", "family", "tier", "n", "mean gap", interval_heading(report), "largest", "not proven"),
        rows,
        text_columns=3,
        note=f"n: instances that agree in all higher tiers; {method}; only tiers with a gap",
        name=f"behind-{scheduler}",
    )


def _contest_table(report: StudyReport) -> Table:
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
            *map(format_p_value, (contest.p, contest.adjusted_p)),
        )
        for contest in report.contests
    ]
    return Table(
        "Pairwise comparison of variants",
        ("variant", "against", "scheduler", "n", "wins", "ties", "losses", "other tiers", "p", "Holm p"),
        rows,
        text_columns=3,
        note="p: two-sided sign test over decided instances; Holm p: corrected for this table",
        name="variants",
    )


def _time_to_proof_table(report: StudyReport) -> Table:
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
        text_columns=1,
        note="Kaplan-Meier; a run without a proof is censored when it ends",
        name="survival",
    )


def _seconds(seconds: float) -> str:
    if seconds < 0.1:
        return f"{seconds:.3f} s"
    return f"{seconds:.2f} s" if seconds < 60 else duration(seconds)


def _profile_table(report: StudyReport) -> Table:
    factors = (1, 2, 10)
    rows = []
    for profile in report.profiles:
        percentages = [f"{100 * _fraction_proven(profile, factor):.1f} %" for factor in factors]
        rows.append((profile.variant, str(profile.n), str(profile.proven), *percentages))
    return Table(
        "Performance profiles",
        ("variant", "n", "proven", "fastest", *(f"within {factor} times" for factor in factors[1:])),
        rows,
        text_columns=1,
        note="Dolan-Moré, seconds to proof; n: instances and seeds that every variant has run",
        name="profiles",
    )


def _fraction_proven(profile: Profile, factor: float) -> float:
    """Return the fraction of problems that a variant proves within `factor` times the fastest one's time."""
    return max((point.share for point in profile.points if point.ratio <= factor), default=0.0)


def _failed_run_table(report: StudyReport) -> Table:
    rows = [(run.instance, run.scheduler, run.variant, run.error) for run in report.failed]
    return Table(
        "Failed runs", ("instance", "scheduler", "variant", "reason"), rows, text_columns=4, name="failed"
    )
