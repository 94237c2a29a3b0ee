"""Describe the workloads that a plan leaves on one node or in one zone."""

from __future__ import annotations

from typing import TYPE_CHECKING

from rich.text import Text

from ...models.notes import APPLYING_PREFERENCES
from ..terminal.output import section
from ..terminal.text import count, listed

if TYPE_CHECKING:
    from collections.abc import Sequence

    from rich.console import RenderableType

    from ...models.plan import Comparison, Exposure


def exposure_lines(exposure: Exposure | None, *, is_searched: bool = True) -> list[str]:
    """Return a line for the workloads on one node, and one for the others that are in one zone."""
    workloads = exposure.workloads if exposure else ()
    by_place = {
        "on one node": [f"{each.workload} ({each.node})" for each in workloads if each.node],
        "in one zone": [f"{each.workload} ({each.zone})" for each in workloads if not each.node],
    }
    reason = " No equally good plan that separates them was found." if is_searched else ""
    return [
        f"All replicas of {count(len(names), 'workload')} end {place}: {listed(names, 3)}.{reason}"
        for place, names in by_place.items()
        if names
    ]


def exposure_warnings(exposure: Exposure | None, omitted_steps: Sequence[str] = ()) -> list[RenderableType]:
    """Return the `exposure_lines` below a planner's headline. It may have omitted their search."""
    is_searched = APPLYING_PREFERENCES not in omitted_steps
    return [Text(f"  {line}", "yellow") for line in exposure_lines(exposure, is_searched=is_searched)]


def _losses(comparison: Comparison) -> dict[str, tuple[int, int]]:
    """Return the workloads that each kind of failure takes down, in the optimum and with greedy."""
    optimal, greedy = comparison.optimal.exposure, comparison.greedy.exposure
    if optimal is None or greedy is None:
        return {}
    return dict(zip(("one node", "one zone"), zip(optimal.counts, greedy.counts, strict=True), strict=True))


def exposure_section(comparison: Comparison) -> list[RenderableType]:
    """Return the table of both plans' exposed workloads, if there are any."""
    rows = [(failure, *map(str, counts)) for failure, counts in _losses(comparison).items() if any(counts)]
    columns = ("loss of", "optimal", "greedy")
    return section(
        "Workloads that a failure takes down", columns, rows, right_aligned=(1, 2), plural_noun="rows"
    )


def drawbacks(comparison: Comparison) -> list[str]:
    """Describe each preference in which the optimum is worse than greedy."""
    texts = [
        f"the loss of {failure} takes down {count(optimal, 'workload')}, against {greedy}"
        for failure, (optimal, greedy) in _losses(comparison).items()
        if optimal > greedy
    ]
    ours, theirs = comparison.optimal.unmet_soft_constraints, comparison.greedy.unmet_soft_constraints
    if ours is not None and theirs is not None and ours.total > theirs.total:
        texts.append(f"{count(ours.total, 'unmet soft constraint')}, against {theirs.total}")
    return texts
