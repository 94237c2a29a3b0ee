"""The tables of single tiers and measures: each arm's mean, and its paired differences from other arms."""

from __future__ import annotations

from math import floor, log10
from typing import TYPE_CHECKING, Final

from ...models.tiers import BELOW_LEVELS, LEVEL_KINDS, base_name, level_tier
from ...studies.measures import is_built_in_measure, is_share
from .table import Table, format_p_value, interval_heading

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from ...models.results.study_report import Difference, StudyReport, TierValue

_MAX_DECIMALS: Final = 6

_FEATURED: Final = (
    *LEVEL_KINDS,
    *(
        "pending",
        "waitMeanSeconds",
        "waitMaxSeconds",
        "waitAboveBoundSeconds",
        "waitP99Seconds",
        "completionMeanSeconds",
        "slowdownMean",
    ),
    *("makespanSeconds", "downtimeSeconds", "lostWorkSeconds", "utilisation", "fragmentation", "nodeHours"),
)
"""The built-in totals and measures that are shown unless others are asked for."""


def featured_values(report: StudyReport) -> dict[str, list[TierValue]]:
    """Return the values by tier: those that were asked for, or else users' tiers and the main totals."""
    by_tier: dict[str, list[TierValue]] = {}
    for item in report.values:
        by_tier.setdefault(item.tier, []).append(item)
    if report.tiers:
        return {tier: by_tier[tier] for tier in report.tiers if tier in by_tier}
    featured = custom_tiers(by_tier)
    featured += (
        tier
        for kind in _FEATURED
        for tier, items in by_tier.items()
        if base_name(tier) == kind and "=" not in tier and _is_informative(kind, items)
    )
    return {tier: by_tier[tier] for tier in featured}


def custom_tiers(tiers: Collection[str]) -> list[str]:
    """Return the users' tiers among all of a study. Without simulations, one may have a measure's name."""
    has_simulations = "nodeHours" in tiers
    return [
        tier
        for tier in tiers
        if not (tier in (*LEVEL_KINDS, *BELOW_LEVELS) or level_tier(tier))
        and not (has_simulations and is_built_in_measure(tier))
    ]


def _is_informative(kind: str, items: Sequence[TierValue]) -> bool:
    if kind == "nodeHours":
        return len({item.mean for item in items}) > 1
    return any(item.mean for item in items)


def value_tables(report: StudyReport) -> list[Table]:
    """Return a table for each featured tier. The last has the note for all."""
    differences: dict[tuple[str, str, str, str], list[Difference]] = {}
    for each in report.differences:
        differences.setdefault((each.tier, each.family, each.scheduler, each.variant), []).append(each)
    featured = featured_values(report)
    tables = [
        _value_table([(i, differences.get((i.tier, i.family, i.scheduler, i.variant), [])) for i in items])
        for items in featured.values()
    ]
    note = f"{interval_heading(report)}s"
    if report.differences:
        note += "; W-T-L: paired wins, ties and losses; p: their sign test, not corrected"
    if any(item.failed for items in featured.values() for item in items):
        note += "; a failed run loses, places no pod, and is not in other tiers' means"
    if not report.tiers and any(
        base_name(item.tier) == "waitMeanSeconds" != item.tier for item in report.values
    ):
        note += "; --tier 'waitMeanSeconds[*]' shows a measure by priority and label"
    return [*tables[:-1], tables[-1]._replace(note=note)] if tables else []


def _value_table(items: Sequence[tuple[TierValue, Sequence[Difference]]]) -> Table:
    """Return the table of one tier, with a row for each difference. Empty columns are omitted."""
    first = items[0][0]
    scale, unit = (100, " in %") if is_share(first.tier) else (1, "")
    largest = scale * max(abs(item.mean or 0) for item, _ in items)
    decimals = 0 if largest >= 1000 else 1 if largest >= 100 else 2

    def number(value: float | None, digits: int = decimals) -> str:
        return "" if value is None else f"{scale * value:z.{digits}f}"

    def interval(low: float | None, high: float | None, digits: int = decimals) -> str:
        return "" if low is None else f"{number(low, digits)} to {number(high, digits)}"

    def difference(item: Difference) -> tuple[str, str]:
        """Format a difference and its interval, with the digits to show one that decides wins."""
        size = scale * max(abs(value or 0) for value in (item.mean, item.low, item.high))
        digits = min(max(decimals, -floor(log10(size)) if size else 0), _MAX_DECIMALS)
        return number(item.mean, digits), interval(item.low, item.high, digits)

    baselines = set(baseline_names([each for _, differences in items for each in differences]))
    columns = (
        *("variant", "family", "scheduler", "n", "failed", "mean", "interval", "bound", "against"),
        *(f"minus {min(baselines)}" if len(baselines) == 1 else "difference", "interval", "W-T-L", "p"),
    )
    rows = []
    for item, differences in items:
        cells = [item.variant, item.family, item.scheduler, str(item.n), str(item.failed or "")]
        cells += [number(item.mean), interval(item.low, item.high), number(item.bound)]
        comparisons = [
            (
                _baseline_name(each) if len(baselines) > 1 else "",
                *difference(each),
                *(f"{each.wins}-{each.ties}-{each.losses}", format_p_value(each.p)),
            )
            for each in differences
        ]
        for comparison in comparisons or [("",) * 5]:
            rows.append((*cells, *comparison))
            cells = [*cells[:3], *[""] * 5]
    shown = [k for k in range(len(columns)) if any(row[k] for row in rows)]
    if len({row[0] for row in rows}) > len({row[2] for row in rows}) == 1:
        shown.remove(2)  # only the variants differ
    return Table(
        f"{first.tier}{unit}, {'higher' if first.sense == 'max' else 'lower'} is better",
        [columns[k] for k in shown],
        [[row[k] for k in shown] for row in rows],
        text_columns=sum(k < 3 for k in shown),
        name=first.tier,
        second_half=sum(k < columns.index("against") for k in shown),
    )


def baseline_names(differences: Sequence[Difference]) -> list[str]:
    """Name the baseline of each difference. If they all have the same, it has one name."""
    names = [_baseline_name(each) for each in differences]
    arms = {f"{each.baseline_scheduler}/{each.baseline_variant}" for each in differences}
    return [*arms] * len(names) if len(arms) == 1 < len(set(names)) else names


def _baseline_name(item: Difference) -> str:
    """Name the other arm by what distinguishes it."""
    pairs = (item.baseline_scheduler, item.scheduler), (item.baseline_variant, item.variant)
    return "/".join(other for other, own in pairs if other != own)
