"""Figures of a study: gaps by swept parameter and by tier, time to proof, and performance profiles.

Curves are drawn without smoothing. A scheduler has the same colour and marker in every figure of a study.

A *variant* is a named set of scheduling settings, and a *family* is a group of instances from one source
(docs/studies.md). A *swept* parameter is a generator argument that has several values. Each entry of
`StudyReport.shares` is called a *summary* here: it has one scheduler's mean gap to the optimum on one family,
and the values of the swept parameters in its `axes`.
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from ...models.errors import KubestowError
from ...models.tiers import importance
from ..studies.tables import scored_schedulers
from ..studies.value_tables import featured_values
from .images import add_footnote, add_legend, new_figure, render_figure, with_extensions
from .study_effects import effect_panels, effects
from .study_styles import (
    MAX_PANELS,
    error_bars,
    line_style,
    name_omitted,
    parameter_label,
    place_ticks,
    scheduler_legend,
    scheduler_styles,
    tier_label,
)
from .study_values import panels_of, values

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from matplotlib.artist import Artist
    from matplotlib.axes import Axes
    from matplotlib.figure import Figure

    from ...models.results.study_report import GreedyShare, StudyReport

_MAX_ROWS_ON_A_PAGE: Final = 40


def figure_of(report: StudyReport, name: str, parameter: str | None = None) -> Figure:
    """Draw one figure; `parameter` is the horizontal axis of `sweep`, by default the first swept one.

    Raises
    ------
    KubestowError
        If the study has no data for the figure.
    """
    return with_extensions(_figure(report, name, parameter), report.extensions)


def _figure(report: StudyReport, name: str, parameter: str | None) -> Figure:
    if name == "effects":
        return effects(report, parameter)
    if name == "values" or (
        name == "sweep" and (report.tier or (not report.shares and featured_values(report)))
    ):
        return values(report, parameter)
    if name == "sweep":
        return sweep(report, parameter)
    if name not in _figure_specs(report):
        raise KubestowError(
            f"figure: must be one of effects, sweep, values, {', '.join(_figure_specs(report))}"
        )
    draw, has_data, reason = _figure_specs(report)[name]
    if not has_data:
        raise KubestowError(f"--figure {name}: {reason}")
    return draw(report)


def images_of(report: StudyReport) -> dict[str, bytes]:
    """Return the figures that a study has as SVG, by title; none without matplotlib."""
    try:
        import matplotlib  # noqa: F401
    except ImportError:
        return {}
    figures: dict[str, Figure] = {}
    if 0 < sum(map(len, effect_panels(report).values())) <= MAX_PANELS:
        figures["Loss beyond the control"] = effects(report)
    figures |= {
        f"Gap against {parameter}": sweep(report, parameter)
        for parameter in _swept_parameters(report)
        if len(_panels(report, parameter)) <= MAX_PANELS
    }
    if featured_values(report) and len(panels_of(report)) <= MAX_PANELS:
        figures["Values by tier"] = values(report)
    titles = {"gaps": "Gap by tier", "survival": "Time to proof", "profiles": "Performance profiles"}
    if len(_tier_rows(report)) > _MAX_ROWS_ON_A_PAGE:
        del titles["gaps"]
    figures |= {
        title: figure_of(report, name)
        for name, title in titles.items()
        if _figure_specs(report)[name].has_data
    }
    return {title: render_figure(figure, ".svg") for title, figure in figures.items()}


class _FigureSpec(NamedTuple):
    """How to draw a figure, whether a study has data for it, and what to say if it has none."""

    draw: Callable[[StudyReport], Figure]
    has_data: bool
    reason: str


def _figure_specs(report: StudyReport) -> Mapping[str, _FigureSpec]:
    return {
        "survival": _FigureSpec(
            survival, bool(report.survival), "the optimal scheduler has no completed run"
        ),
        "profiles": _FigureSpec(
            profiles, bool(report.profiles), "needs two variants of the optimal scheduler"
        ),
        "gaps": _FigureSpec(gaps, bool(_tier_rows(report)), "no scheduler is behind in any tier"),
    }


def _swept_parameters(report: StudyReport) -> list[str]:
    return list(dict.fromkeys(name for summary in report.shares for name in summary.axes))


def _panels(report: StudyReport, parameter: str) -> dict[tuple[str, str], list[GreedyShare]]:
    """Return the summaries of each panel, by title and horizontal axis. They differ in it and in scheduler.

    A family that does not sweep `parameter` has its own first axis, or an empty one.
    """
    several_variants = len({summary.variant for summary in report.shares}) > 1
    panels: dict[tuple[str, str], list[GreedyShare]] = {}
    for summary in report.shares:
        if summary.family is not None:
            axis = parameter if parameter in summary.axes else next(iter(summary.axes), "")
            title = summary.family
            if axis:  # the title is the family's name without it, such as `packing pods=20`
                title = "".join(title.rsplit(f" {axis}={summary.axes[axis]}", 1))
            title += f", {summary.variant}" if several_variants else ""
            panels.setdefault((title, axis), []).append(summary)
    return panels


def sweep(report: StudyReport, parameter: str | None = None) -> Figure:
    """Draw each scheduler's mean gap against a parameter, in a panel for each setting of the others."""
    parameters = _swept_parameters(report)
    if not parameters:
        raise KubestowError(
            "--figure sweep: needs optimal, another scheduler, and a list such as with: {nodes: [4, 8]}"
        )
    parameter = parameter or parameters[0]
    if parameter not in parameters:
        raise KubestowError(f"--parameter: {parameter} is not swept; choose from {', '.join(parameters)}")
    panels = _panels(report, parameter)
    if len(panels) > MAX_PANELS:
        raise KubestowError(
            f"--figure sweep: needs {len(panels)} panels, and the limit is {MAX_PANELS}; plot -o csv instead"
        )
    columns = 2 if len(panels) == 4 else min(3, len(panels))
    rows = math.ceil(len(panels) / columns)
    figure = new_figure(width=max(4.5, 3.0 * columns), height=0.7 + 2.4 * rows)
    styles = scheduler_styles(scored_schedulers(report))
    for number, ((title, axis), summaries) in enumerate(panels.items()):
        axes = figure.add_subplot(rows, columns, number + 1, sharey=figure.axes[0] if number else None)
        _plot_mean_gaps(axes, summaries, axis, styles)
        axes.set_title(" ".join(title.split()), fontsize=9)
        axes.set_xlabel(parameter_label(axis))
        axes.grid(axis="y", color="#e4e4e4")
        axes.yaxis.set_major_formatter(lambda fraction, _: f"{100 * fraction:g}")
        if number % columns == 0:
            axes.set_ylabel("gap to the optimum (%)")
    tops = [item.gap_high or item.gap or 0.0 for summaries in panels.values() for item in summaries]
    highest = max(tops) or 0.01  # if all gaps are 0, show the axis up to 1 %
    figure.axes[0].set_ylim(-0.04 * highest, 1.08 * highest)
    name_omitted(figure, report, (item.family for item in report.shares), "without an optimum")
    scheduler_legend(figure, styles)
    return figure


def _plot_mean_gaps(
    axes: Axes, summaries: Sequence[GreedyShare], parameter: str, styles: Mapping[str, Mapping[str, Any]]
) -> None:
    """Draw one panel of `sweep`: a line with error bars for each scheduler."""
    positions = place_ticks(
        axes, list(dict.fromkeys(summary.axes.get(parameter, "") for summary in summaries))
    )
    for scheduler, style in styles.items():
        by_position = {
            positions[summary.axes.get(parameter, "")]: (
                summary.gap or 0.0,
                summary.gap_low,
                summary.gap_high,
            )
            for summary in summaries
            if summary.scheduler == scheduler
        }
        if by_position:
            points = [by_position[x] for x in sorted(by_position)]
            means = [mean for mean, _, _ in points]
            axes.errorbar(sorted(by_position), means, yerr=error_bars(points), capsize=3, **style)


def survival(report: StudyReport) -> Figure:
    """Draw the share of runs without a proof over seconds, a step line for each variant."""
    figure = new_figure(width=5.0, height=3.2)
    axes = figure.add_subplot()
    lines: dict[str, Artist] = {}
    longest = max((step.seconds for curve in report.survival for step in curve.steps), default=1.0)
    for number, curve in enumerate(report.survival):
        seconds = [0.0, *(step.seconds for step in curve.steps)]
        shares = [1.0, *(step.unproven for step in curve.steps)]
        if not curve.steps:  # a single point would be invisible
            seconds, shares = [0.0, longest], [1.0, 1.0]
        [line] = axes.step(seconds, shares, where="post", **line_style(number))
        lines[f"{curve.variant} (n = {curve.n})"] = line
    axes.set_xlabel("seconds")
    axes.set_ylabel("share of runs without a proof")
    axes.set_xlim(left=0)
    axes.set_ylim(0, 1.02)
    _name_simulations(figure, report)
    add_legend(figure, lines)
    return figure


def profiles(report: StudyReport) -> Figure:
    """Draw the share of problems proven over the performance ratio, a step line for each variant."""
    figure = new_figure(width=5.0, height=3.2)
    axes = figure.add_subplot()
    lines: dict[str, Artist] = {}
    longest = max((point.ratio for profile in report.profiles for point in profile.points), default=1.0)
    for number, profile in enumerate(report.profiles):
        last = profile.points[-1].share if profile.points else 0.0
        # Extend the curve to 0 at ratio 1, and horizontally at its end.
        ratios = [1.0, *(point.ratio for point in profile.points), longest * 1.05]
        shares = [0.0, *(point.share for point in profile.points), last]
        [line] = axes.step(ratios, shares, where="post", **line_style(number))
        lines[f"{profile.variant} (n = {profile.n})"] = line
    axes.set_xscale("log", base=2)
    axes.set_xlabel("time / fastest time")
    axes.set_ylabel("share of problems proven")
    axes.set_ylim(0, 1.02)
    _name_simulations(figure, report)
    add_legend(figure, lines)
    return figure


def _name_simulations(figure: Figure, report: StudyReport) -> None:
    if report.simulated:
        add_footnote(figure, "Not shown: simulations, which have no proof")


def _tier_rows(report: StudyReport) -> list[tuple[str, str, str]]:
    """Return each variant, family and tier in which a scheduler is ever behind."""
    behind = {
        (gap.variant, gap.family, gap.tier)
        for gap in report.gaps
        if gap.largest and (not report.tiers or gap.tier in report.tiers)
    }
    families = dict.fromkeys((gap.variant, gap.family) for gap in report.gaps)
    order = {family: number for number, family in enumerate(families)}
    return sorted(behind, key=lambda row: (order[row[:2]], importance(row[2]), row[2]))


def gaps(report: StudyReport) -> Figure:
    """Draw each scheduler's mean gap, with its interval, in a panel for each tier in which one is behind."""
    panels: dict[str, list[tuple[str, str]]] = {}
    for variant, family, tier in sorted(_tier_rows(report), key=lambda row: importance(row[2])):
        panels.setdefault(tier, []).append((variant, family))
    styles = scheduler_styles(scored_schedulers(report))
    sizes = [len(rows) for rows in panels.values()]
    height = 0.7 + 0.65 * len(sizes) + max(0.3, 0.15 * len(styles)) * sum(sizes)
    figure = new_figure(width=6.5, height=min(100.0, height))
    grid = figure.add_gridspec(len(panels), height_ratios=sizes)
    several_variants = len({gap.variant for gap in report.gaps}) > 1
    for position, (tier, rows) in enumerate(panels.items()):
        axes = figure.add_subplot(grid[position])
        tier_gaps = [gap for gap in report.gaps if gap.tier == tier and (gap.variant, gap.family) in rows]
        for number, (scheduler, style) in enumerate(styles.items()):
            offset = 0.6 * ((number + 0.5) / len(styles) - 0.5)  # spreads the schedulers over 60 % of a row
            if scheduler_gaps := [gap for gap in tier_gaps if gap.scheduler == scheduler]:
                axes.errorbar(
                    [gap.mean for gap in scheduler_gaps],
                    [rows.index((gap.variant, gap.family)) + offset for gap in scheduler_gaps],
                    xerr=error_bars([(gap.mean, gap.low, gap.high) for gap in scheduler_gaps]),
                    capsize=2,
                    **{**style, "linestyle": "none"},
                )
        labels = [family + (f", {variant}" if several_variants else "") for variant, family in rows]
        axes.set_yticks(range(len(rows)), labels, fontsize=8)
        axes.set_ylim(len(rows) - 0.5, -0.5)
        axes.set_xlim(left=-0.02 * axes.get_xlim()[1])
        for number in range(1, len(rows)):
            axes.axhline(number - 0.5, color="#e4e4e4", linewidth=0.8)
        axes.set_xlabel(f"mean gap in {tier_label(tier)}, {100 * report.confidence:g} % interval")
    name_omitted(figure, report, (family for _, family, _ in _tier_rows(report)), "without a gap")
    scheduler_legend(figure, styles, linestyle="none")
    return figure
