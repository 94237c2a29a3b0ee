"""The figure of a study with a control: a column for each value of its argument, and a row for each tier."""

from __future__ import annotations

from textwrap import fill
from typing import TYPE_CHECKING, Final

from ...models.errors import KubestowError
from ..studies.effect_table import control_name, source_of
from .images import new_figure
from .study_styles import (
    MAX_PANELS,
    name_omitted,
    parameter_label,
    place_ticks,
    scheduler_legend,
    scheduler_styles,
)
from .study_values import plot_intervals

if TYPE_CHECKING:
    from matplotlib.figure import Figure

    from ...models.results.study_report import Effect, StudyReport

_LOSSES: Final = {"scheduled": "pods lost", "evicted": "extra victims", "violations": "extra PDB violations"}


def effect_panels(
    report: StudyReport, parameter: str | None = None
) -> dict[tuple[str, str], dict[str, list[Effect]]]:
    """Return the effects by a column's title and horizontal parameter, which may be empty, and by tier."""
    swept = dict.fromkeys(name for each in report.effects for name in each.axes if name not in report.control)
    if parameter is not None and parameter not in swept:
        raise KubestowError(
            f"--parameter: cannot plot against {parameter}; choose from {', '.join(swept) or 'none'}"
        )
    several_sources = len(set(map(source_of, report.effects))) > 1
    columns: dict[tuple[str, str], dict[str, list[Effect]]] = {}
    for effect in report.effects:
        if not effect.is_control:
            others = [name for name in effect.axes if name not in report.control]
            axis = parameter if parameter in others else next(iter(others), "")
            words = [source_of(effect)] if several_sources else []
            words += (f"{name}={value}" for name, value in effect.axes.items() if name != axis)
            columns.setdefault((" ".join(words), axis or ""), {}).setdefault(effect.tier, []).append(effect)
    return columns


def effects(report: StudyReport, parameter: str | None = None) -> Figure:
    """Draw each arm's loss beyond the control's, with its interval, against another swept parameter."""
    columns = effect_panels(report, parameter)
    if not columns:
        raise KubestowError("--figure effects: needs finished runs of a study with a `control`")
    tiers = list(dict.fromkeys(effect.tier for effect in report.effects))
    if len(columns) * len(tiers) > MAX_PANELS:
        raise KubestowError(
            f"--figure effects: needs {len(columns) * len(tiers)} panels, and the limit is {MAX_PANELS}; "
            "select a --tier, or plot -o csv instead"
        )
    arms = list(dict.fromkeys((effect.scheduler, effect.variant) for effect in report.effects))
    several_variants = len({variant for _, variant in arms}) > 1
    names = {arm: ", ".join(arm if several_variants else arm[:1]) for arm in arms}
    styles = scheduler_styles(names.values())
    figure = new_figure(width=max(4.8, 0.8 + 1.8 * len(columns)), height=1.0 + 1.6 * len(tiers))
    grid = figure.subplots(len(tiers), len(columns), sharex="col", sharey="row", squeeze=False)
    for panels, ((title, axis), by_tier) in zip(grid.T, columns.items(), strict=True):
        ticks = place_ticks(panels[-1], list(dict.fromkeys(e.axes.get(axis, "") for e in by_tier[tiers[0]])))
        panels[0].set_title(fill(title, 22), fontsize=9)
        panels[-1].set_xlabel(parameter_label(axis))
        for axes, tier in zip(panels, tiers, strict=True):
            axes.axhline(0, color="#777777", linewidth=0.8)
            axes.grid(axis="y", color="#e4e4e4")
            axes.set_xmargin(0.2)
            for arm, name in names.items():
                line = {
                    ticks[e.axes.get(axis, "")]: e for e in by_tier[tier] if (e.scheduler, e.variant) == arm
                }
                plot_intervals(axes, dict(sorted(line.items())), 1, styles[name], is_crowded=True)
    for axes, tier in zip(grid[:, 0], tiers, strict=True):
        axes.set_ylabel(fill(_LOSSES.get(tier, f"loss in {tier}"), 20), fontsize=9)
    label = f"loss against the optimum, minus that at {control_name(report)}"
    label += f"; {100 * report.confidence:g} % intervals"
    if any(effect.failed for effect in report.effects):
        label += "; without failed runs"
    figure.supylabel(fill(label, 22 * len(tiers)), fontsize=9)
    figure.align_ylabels()
    name_omitted(figure, report, (effect.family for effect in report.effects), "without a control")
    scheduler_legend(figure, styles)
    return figure
