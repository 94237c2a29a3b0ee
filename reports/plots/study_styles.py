"""The styles, legends and axes that the figures of a study share."""

from __future__ import annotations

import math
from textwrap import fill
from typing import TYPE_CHECKING, Any, Final

from ...models.tiers import base_name, level_tier, priority_of
from .images import add_footnote, add_legend

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from matplotlib.axes import Axes
    from matplotlib.figure import Figure

    from ...models.results.study_report import StudyReport

# Okabe and Ito's colours, which readers with a colour vision deficiency can tell apart. Markers and dashes
# do the same in greyscale.
_COLOURS: Final = ("#d55e00", "#0072b2", "#009e73", "#cc79a7", "#e69f00", "#56b4e9")
_MARKERS: Final = "os^Dv*PX"
_DASHES: Final = ("-", "--", "-.", ":")
_MAX_TICKS: Final = 7
_MAX_TICK_CHARACTERS: Final = 28
_LOG_SCALE_RATIO: Final = 8
"""An axis is logarithmic if its largest value is at least this multiple of its smallest."""
MAX_PANELS: Final = 36
_TIER_LABELS: Final = {
    "scheduled": "pods scheduled",
    "weight": "weight scheduled",
    "evicted": "pods evicted",
    "violations": "PDB violations",
}


def tier_label(tier: str) -> str:
    """Return a round's tier in plain words. A user's tier keeps its name."""
    if (level := level_tier(tier)) is None:
        return _TIER_LABELS.get(tier, tier)
    label = _TIER_LABELS[base_name(tier)]
    if level.victim is None:
        return f"{label} at priority {priority_of(tier)}"
    return f"{label} at priority {level.victim} for priority {priority_of(tier)}"


def parameter_label(name: str) -> str:
    """Return a swept parameter in plain words."""
    return name.replace("_", " ")


def line_style(number: int) -> dict[str, Any]:
    """Return the colour and dashes of a figure's line."""
    return {"color": _COLOURS[number % len(_COLOURS)], "linestyle": _DASHES[number % len(_DASHES)]}


def scheduler_styles(names: Iterable[str]) -> dict[str, dict[str, Any]]:
    """Return each scheduler's style. Greedy always has the first, and optimal is black."""
    ordered = sorted(dict.fromkeys(names), key=lambda name: (name == "optimal", name != "greedy"))
    first_style = 0 if "greedy" in ordered else 1
    styles = {
        name: {**line_style(number), "marker": _MARKERS[number % len(_MARKERS)], "markersize": 5}
        for number, name in enumerate(ordered, start=first_style)
    }
    if "optimal" in styles:
        styles["optimal"] |= {"color": "#000000", "linestyle": "-", "marker": "x"}
    return styles


def scheduler_legend(figure: Figure, styles: Mapping[str, Mapping[str, Any]], **overrides: Any) -> None:
    """Put a legend of these styles above the panels."""
    from matplotlib.lines import Line2D

    add_legend(figure, {name: Line2D([], [], **{**style, **overrides}) for name, style in styles.items()})


def name_omitted(figure: Figure, report: StudyReport, drawn: Iterable[str | None], reason: str) -> None:
    """Name the study's families that are not `drawn` below a figure, after the reason."""
    families = (*(item.family for item in report.values), *(item.family for item in report.shares))
    shown = {None, *drawn}
    if omitted := dict.fromkeys(str(family) for family in families if family not in shown):
        note = fill(f"Not shown, {reason}: {'; '.join(omitted)}", int(13 * figure.get_figwidth()))
        add_footnote(figure, note)
        figure.set_figheight(figure.get_figheight() + 0.15 * len(note.splitlines()))


def error_bars(points: Sequence[tuple[float, float | None, float | None]]) -> list[list[float]]:
    """For points (mean, low, high), return the lengths of the error bars below and above the means.

    With few resamples an interval may exclude its mean, so negative distances become 0.
    """
    return [
        [math.nan if low is None else max(0.0, mean - low) for mean, low, _ in points],
        [math.nan if high is None else max(0.0, high - mean) for mean, _, high in points],
    ]


def include_zero(axes: Axes) -> None:
    """Extend the vertical axis to 0, so that it does not magnify a small difference."""
    axes.update_datalim([(axes.dataLim.x0, 0)], updatex=False)
    axes.autoscale_view(scalex=False)


def time_unit(seconds: float) -> tuple[str, int]:
    """Return the name and the seconds of the unit that suits a time."""
    units = (("days", 86400), ("hours", 3600), ("minutes", 60))
    return next((unit for unit in units if seconds >= 3 * unit[1]), ("seconds", 1))


def slant_long_ticks(axes: Axes) -> None:
    """Rotate horizontal labels that would overlap, so that each ends under its own tick."""
    labels = axes.get_xticklabels()
    if len(labels) * max((len(label.get_text()) for label in labels), default=0) > _MAX_TICK_CHARACTERS:
        for label in labels:
            label.set(rotation=35, horizontalalignment="right", rotation_mode="anchor", fontsize=9)


def place_ticks(axes: Axes, values: Sequence[str]) -> dict[str, float]:
    """Label the horizontal axis, and return each value's position. A wide range is logarithmic."""
    try:
        positions = {value: float(value) for value in values}
    except ValueError:
        positions = {value: float(number) for number, value in enumerate(values)}
    else:
        lowest, highest = min(positions.values()), max(positions.values())
        if lowest > 0 and highest >= _LOG_SCALE_RATIO * lowest:
            axes.set_xscale("log")
            axes.minorticks_off()
    labelled = sorted(values, key=positions.__getitem__)[:: math.ceil(len(values) / _MAX_TICKS)]
    axes.set_xticks([positions[value] for value in labelled], labelled)
    return positions
