"""The figure of a study's tier values: the means of all arms, with a panel and an axis for each tier.

An *arm* is a scheduler under a variant.
"""

from __future__ import annotations

import math
from textwrap import fill
from typing import TYPE_CHECKING, Any, Final

from ...models.errors import KubestowError
from ...studies.measures import description_of, is_share
from ..studies.value_tables import custom_tiers, featured_values
from .images import new_figure
from .study_styles import (
    MAX_PANELS,
    error_bars,
    include_zero,
    place_ticks,
    scheduler_legend,
    scheduler_styles,
)

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from matplotlib.axes import Axes
    from matplotlib.figure import Figure

    from ...models.results.study_report import StudyReport, TierValue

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
    """Draw each arm's mean and interval, against a swept parameter if the family has one."""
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
    figure = new_figure(width=max(4.8, 3.2 * columns), height=0.7 + 2.5 * rows)
    names, is_simulated = _arm_names(report), any(item.tier == "nodeHours" for item in report.values)
    styles = scheduler_styles(names.values())
    for number, ((tier, title, axis), items) in enumerate(panels.items(), start=1):
        axes = figure.add_subplot(rows, columns, number)
        _plot_means(axes, items, axis, names, styles)
        axes.set_title(" ".join(title.split()), fontsize=9)
        axes.set_xlabel(axis)
        better = "higher" if items[0].sense == "max" else "lower"
        axes.set_ylabel(f"{_axis_title(tier, is_simulated)}\n({better} is better)", fontsize=9)
        include_zero(axes)
        axes.grid(axis="y", color="#e4e4e4")
        axes.ticklabel_format(axis="y", useOffset=False)
        if is_share(tier):
            axes.yaxis.set_major_formatter(lambda share, _: f"{100 * share:g}")
    has_bound = any(item.bound is not None for items in panels.values() for item in items)
    scheduler_legend(figure, {**styles, **({"bound": _BOUND} if has_bound else {})})
    return figure


def _axis_title(tier: str, is_simulated: bool) -> str:
    return fill(description_of(tier) if is_simulated else tier, width=34, break_long_words=False)


def _arm_names(report: StudyReport) -> dict[tuple[str, str], str]:
    """Name each scheduler and variant by what distinguishes it from the other arms."""
    arms = list(dict.fromkeys((item.scheduler, item.variant) for item in report.values))
    varying = [k for k in (0, 1) if len({arm[k] for arm in arms}) > 1] or [0]
    return {arm: "/".join(arm[k] for k in varying) for arm in arms}


def _plot_means(
    axes: Axes,
    items: Sequence[TierValue],
    axis: str,
    names: Mapping[tuple[str, str], str],
    styles: Mapping[str, Mapping[str, Any]],
) -> None:
    """Draw one panel. Without a swept parameter, the arms are side by side."""
    if axis:
        ticks = place_ticks(axes, list(dict.fromkeys(item.axes[axis] for item in items)))
    else:
        ticks = {name: float(number) for number, name in enumerate(styles)}
        axes.set_xticks(list(ticks.values()), list(ticks), rotation=30 if len(ticks) > 3 else 0)
        axes.set_xlim(-0.5, len(ticks) - 0.5)
    for name, style in styles.items():
        by_position = {
            ticks[i.axes[axis] if axis else name]: i for i in items if names[i.scheduler, i.variant] == name
        }
        positions = sorted(by_position)
        line = [by_position[x] for x in positions]
        points = [(math.nan if item.mean is None else item.mean, item.low, item.high) for item in line]
        if any(item.mean is not None for item in line):
            axes.errorbar(positions, [mean for mean, _, _ in points], error_bars(points), capsize=3, **style)
        if any(item.bound is not None for item in line):
            axes.plot(positions, [math.nan if item.bound is None else item.bound for item in line], **_BOUND)
        for x, item in by_position.items():
            if item.failed:
                at, frame = (0.02, ("data", "axes fraction")) if item.mean is None else (item.mean, "data")
                placement: dict[str, Any] = {
                    "xycoords": frame,
                    "xytext": (4, 4),
                    "textcoords": "offset points",
                }
                axes.annotate(f"{item.failed} failed", (x, at), color=style["color"], fontsize=7, **placement)
