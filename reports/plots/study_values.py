"""The figure of a study's tier values: the means of all arms, with a panel and an axis for each tier.

An *arm* is a scheduler under a variant.
"""

from __future__ import annotations

import math
from textwrap import fill
from typing import TYPE_CHECKING, Any, Final

from ...models.errors import KubestowError
from ...studies.measures import description_of
from ..studies.value_tables import baseline_names, custom_tiers, featured_values
from .images import new_figure
from .study_styles import (
    MAX_PANELS,
    error_bars,
    include_zero,
    name_omitted,
    parameter_label,
    place_ticks,
    scheduler_legend,
    scheduler_styles,
    slant_long_ticks,
    tier_label,
    time_unit,
)

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from matplotlib.axes import Axes
    from matplotlib.figure import Figure

    from ...models.results.study_report import Difference, Effect, StudyReport, TierValue

_BOUND: Final[Mapping[str, Any]] = {"color": "#777777", "linestyle": ":", "marker": "_", "markersize": 14}


def panels_of(
    report: StudyReport, parameter: str | None = None
) -> dict[tuple[str, str, str], list[TierValue]]:
    """Return the values of each panel, by tier, title and horizontal parameter, which may be empty."""
    by_tier = featured_values(report)
    if not report.tiers and (custom := custom_tiers(dict.fromkeys(item.tier for item in report.values))):
        by_tier = {tier: by_tier[tier] for tier in custom}
    if not by_tier:  # all totals are 0
        for item in report.values:
            by_tier.setdefault(item.tier, []).append(item)
        by_tier = {tier: items for tier, items in by_tier.items() if any(item.mean for item in items)}
    swept = list(dict.fromkeys(name for item in report.values for name in item.axes))
    if parameter is not None and parameter not in swept:
        raise KubestowError(
            f"--parameter: {parameter} is not swept; choose from {', '.join(swept) or 'none'}"
        )
    panels: dict[tuple[str, str, str], list[TierValue]] = {}
    for tier, items in by_tier.items():
        for item in items:
            axis = parameter if parameter in item.axes else next(iter(item.axes), "")
            title = item.family.replace(f" {axis}={item.axes[axis]}", "") if axis else item.family
            panels.setdefault((tier, title, axis or ""), []).append(item)
    return panels


def values(report: StudyReport, parameter: str | None = None) -> Figure:
    """Draw each arm's mean, and below it its paired differences, against any swept parameter."""
    panels = panels_of(report, parameter)
    if not panels:
        raise KubestowError("--figure values: no run has a tier with a value")
    if len(panels) > MAX_PANELS:
        raise KubestowError(
            f"--figure values: needs {len(panels)} panels, and the limit is {MAX_PANELS}; "
            "select a --tier, or plot -o csv instead"
        )
    columns = 2 if len(panels) == 4 else min(3, len(panels))
    rows = math.ceil(len(panels) / columns)
    names = _arm_names(report)
    styles, comparisons = scheduler_styles(names.values()), _comparisons(report)
    heights = [2.3, *[1.9] * len(comparisons)]
    figure = new_figure(width=max(4.8, 3.3 * columns), height=0.7 + (0.3 + sum(heights)) * rows)
    grid = figure.add_gridspec(rows * len(heights), columns, height_ratios=heights * rows)
    scales: dict[tuple[str, int], list[Axes]] = {}  # by tier, and row below its means
    for number, ((tier, title, axis), items) in enumerate(panels.items()):
        row, column = len(heights) * (number // columns), number % columns
        words, unit, size = _quantity(report, tier)
        axes = figure.add_subplot(grid[row, column])
        scales.setdefault((tier, 0), []).append(axes)
        axes.set_title(" ".join(title.split()), fontsize=9)
        lines = _lines(axes, items, axis, names, styles)
        for name, line in lines.items():
            plot_intervals(axes, line, size, styles[name])
            _plot_bounds_and_failures(axes, line, size, styles[name])
        better = "higher" if items[0].sense == "max" else "lower"
        _label_values(axes, f"{fill(words + unit, width=24, break_long_words=False)}\n({better} is better)")
        for offset, (baseline, differences) in enumerate(comparisons.items(), start=1):
            if not any(_key(item) in differences for item in items):
                continue
            axes.tick_params(labelbottom=False)
            axes = figure.add_subplot(grid[row + offset, column], sharex=axes)
            scales.setdefault((tier, offset), []).append(axes)
            axes.axhline(0, color="#777777", linewidth=0.8)
            for name, line in lines.items():
                paired = {x: differences[_key(item)] for x, item in line.items() if _key(item) in differences}
                plot_intervals(axes, paired, size, styles[name])
            _label_values(
                axes, "paired difference\n" + fill(f"from {baseline}{unit.replace('%', 'points')}", 20)
            )
        axes.set_xlabel(parameter_label(axis))
        for shared in axes.get_shared_x_axes().get_siblings(axes):
            shared.set_xmargin(0.025 * max(2, len(styles)))  # for the lines that are set side by side
        slant_long_ticks(axes)
    for same_measure in scales.values():
        _share_scale(same_measure)
    figure.align_ylabels()
    drawn = (item.family for items in panels.values() for item in items)
    name_omitted(figure, report, drawn, "without these tiers")
    has_bound = any(item.bound is not None for items in panels.values() for item in items)
    scheduler_legend(figure, {**styles, **({"bound": _BOUND} if has_bound else {})})
    return figure


def _quantity(report: StudyReport, tier: str) -> tuple[str, str, float]:
    """Return a tier's words, its unit in brackets if it has one, and the size of that unit."""
    words, unit = description_of(tier) if report.simulated else (tier_label(tier), "")
    size: float = 0.01 if unit == "%" else 1
    if unit == "seconds":
        unit, size = time_unit(max(item.mean or 0 for item in report.values if item.tier == tier))
    return words, f" ({unit})" if unit else "", size


def _label_values(axes: Axes, label: str) -> None:
    axes.set_ylabel(label, fontsize=9)
    include_zero(axes)
    axes.grid(axis="y", color="#e4e4e4")
    axes.ticklabel_format(axis="y", useOffset=False, style="plain")


def _share_scale(panels: Sequence[Axes]) -> None:
    for axes in panels[1:]:
        axes.sharey(panels[0])
    panels[0].autoscale(axis="y")
    if all(axes.dataLim.y0 == axes.dataLim.y1 == 0 for axes in panels):
        panels[0].set_yticks([0])


def _key(item: TierValue | Difference) -> tuple[str, ...]:
    return item.tier, item.family, item.scheduler, item.variant


def _comparisons(report: StudyReport) -> dict[str, dict[tuple[str, ...], Difference]]:
    """Return the paired differences by the name of their baseline: one arm, or a scheduler and a variant."""
    comparisons: dict[str, dict[tuple[str, ...], Difference]] = {}
    for each, name in zip(report.differences, baseline_names(report.differences), strict=True):
        comparisons.setdefault(name, {})[_key(each)] = each
    return comparisons


def _arm_names(report: StudyReport) -> dict[tuple[str, str], str]:
    """Name each scheduler and variant by what distinguishes it from the other arms."""
    arms = list(dict.fromkeys((item.scheduler, item.variant) for item in report.values))
    varying = [k for k in (0, 1) if len({arm[k] for arm in arms}) > 1] or [0]
    return {arm: "/".join(arm[k] for k in varying) for arm in arms}


def _lines(
    axes: Axes,
    items: Sequence[TierValue],
    axis: str,
    names: Mapping[tuple[str, str], str],
    styles: Mapping[str, Mapping[str, Any]],
) -> dict[str, dict[float, TierValue]]:
    """Set the ticks, and return each arm's values by position. Without an `axis`, arms are side by side."""
    if axis:
        ticks = place_ticks(axes, list(dict.fromkeys(item.axes[axis] for item in items)))
    else:
        ticks = {name: float(number) for number, name in enumerate(styles)}
        axes.set_xticks(list(ticks.values()), list(ticks))
        axes.set_xlim(-0.5, len(ticks) - 0.5)
    lines: dict[str, dict[float, TierValue]] = {name: {} for name in styles}
    for item in items:
        name = names[item.scheduler, item.variant]
        lines[name][ticks[item.axes[axis] if axis else name]] = item
    return {name: {x: line[x] for x in sorted(line)} for name, line in lines.items()}


def plot_intervals(
    axes: Axes,
    line: Mapping[float, TierValue | Difference | Effect],
    unit: float,
    style: Mapping[str, Any],
    *,
    is_crowded: bool = False,
) -> None:
    """Draw means with their intervals. Lines are set side by side if they are many or `is_crowded`."""
    if any(item.mean is not None for item in line.values()):
        points = [
            (math.nan if item.mean is None else item.mean, item.low, item.high) for item in line.values()
        ]
        bars = [[length / unit for length in side] for side in error_bars(points)]
        axes.errorbar(list(line), [mean / unit for mean, _, _ in points], bars, capsize=3, **style)
    if is_crowded or (len(line) > 1 and len(axes.containers) > 2):
        _set_side_by_side(axes)


def _set_side_by_side(axes: Axes) -> None:
    """Shift lines that share their ticks by a few points, so that no interval hides another."""
    from matplotlib.transforms import ScaledTranslation

    for number, container in enumerate(axes.containers):
        points = 4 * (number - (len(axes.containers) - 1) / 2)
        for artist in container.get_children():
            artist.set_transform(
                axes.transData + ScaledTranslation(points / 72, 0, axes.figure.dpi_scale_trans)
            )


def _plot_bounds_and_failures(
    axes: Axes, line: Mapping[float, TierValue], unit: float, style: Mapping[str, Any]
) -> None:
    if any(item.bound is not None for item in line.values()):
        bounds = [math.nan if item.bound is None else item.bound / unit for item in line.values()]
        axes.plot(list(line), bounds, **_BOUND)
    for x, item in line.items():
        if item.failed:
            y, frame = (0.02, ("data", "axes fraction")) if item.mean is None else (item.mean / unit, "data")
            placement: dict[str, Any] = {"xycoords": frame, "xytext": (4, 4), "textcoords": "offset points"}
            axes.annotate(f"{item.failed} failed", (x, y), color=style["color"], fontsize=7, **placement)
