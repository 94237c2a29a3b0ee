"""The table of a study with a control: how much more each scheduler loses against the optimum than there."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from .table import MIN_INSTANCES, UNRELIABLE, Table, interval_heading

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...models.results.study_report import Effect, StudyReport

LOSSES: Final = {"scheduled": "pods", "evicted": "victims", "violations": "violations"}
"""The names of the losses in the main totals."""


def control_name(report: StudyReport) -> str:
    """Return the control as `ARGUMENT=VALUE`."""
    return " ".join(f"{argument}={value}" for argument, value in report.control.items())


def source_of(effect: Effect) -> str:
    """Return an effect's family without its axes."""
    return effect.family.removesuffix("".join(f" {name}={value}" for name, value in effect.axes.items()))


def effect_table(report: StudyReport) -> Table:
    """Return a row for each value of the control's argument and of the other axes."""
    groups: dict[tuple[str, str, str], list[Effect]] = {}
    for effect in report.effects:
        groups.setdefault((effect.variant, effect.scheduler, effect.family), []).append(effect)
    axes = list(dict.fromkeys([*report.control, *(name for each in report.effects for name in each.axes)]))
    tiers = dict.fromkeys(effect.tier for effect in report.effects)
    labels = ["variant", "scheduler", "family", *axes]
    columns = [*labels, "n", "failed", "proven", *(LOSSES.get(tier, tier) for tier in tiers)]
    rows = [_row(effects, axes) for effects in groups.values()]
    optional = (0, 1, 2, len(labels), len(labels) + 1)  # left out if all rows agree; the note then has n
    shown = [k for k in range(len(columns)) if k not in optional or len({row[k] for row in rows}) > 1]
    schedulers = {effect.scheduler for effect in report.effects}
    subject = min(schedulers) if len(schedulers) == 1 else "each scheduler"
    note = (
        "loss: fewer pods, or more victims or violations, than the optimum; *: the control's own loss; other "
        f"rows: mean paired difference from it ({interval_heading(report)}); proven: pairs with proven optima"
    )
    if len(sizes := {effect.n for effect in report.effects}) == 1:
        note += f", of {min(sizes)}"
    if any(n < MIN_INSTANCES for n in sizes):
        note += f"; {UNRELIABLE}"
    if any(effect.failed for effect in report.effects):
        note += "; pairs with a failed run are not in n"
    return Table(
        f"What {subject} loses against the optimum, beyond the control {control_name(report)}",
        [columns[k] for k in shown],
        [[row[k] for k in shown] for row in rows],
        text_columns=sum(k < len(labels) for k in shown),
        note=note,
        name="effects",
    )


def _row(effects: Sequence[Effect], axes: Sequence[str]) -> list[str]:
    first = effects[0]
    values = [first.axes.get(name, "") for name in axes]
    values[0] += "*" if first.is_control else ""
    counts = [str(first.n), str(first.failed or ""), str(first.n - first.unproven)]
    return [first.variant, first.scheduler, source_of(first), *values, *counts, *map(_cell, effects)]


def _cell(effect: Effect) -> str:
    if effect.mean is None:
        return ""
    if effect.low is None or effect.high is None:
        return f"{effect.mean:zg}"
    digits = 2 if max(abs(effect.low), abs(effect.high)) < 0.1 else 1
    return f"{effect.mean:z.{digits}f} ({effect.low:z.{digits}f},{effect.high:z.{digits}f})"
