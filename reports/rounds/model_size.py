"""The report of a round's CP-SAT model: its size by constraint family."""

from __future__ import annotations

from typing import TYPE_CHECKING

from rich.console import Group
from rich.text import Text

from ..terminal.output import section
from ..terminal.text import count

if TYPE_CHECKING:
    from collections.abc import Sequence

    from rich.console import RenderableType


def model_size_report(instance: str, sizes: Sequence[tuple[str, int, int]], n_tiers: int) -> RenderableType:
    """Return the totals, and a table of `sizes`: each family with its numbers of variables and rows."""
    variables = count(sum(n for _, n, _ in sizes), "variable")
    constraints = count(sum(n for _, _, n in sizes), "row")
    rows = [(family, f"{n_variables:,}", f"{n_rows:,}") for family, n_variables, n_rows in sizes]
    columns = ("family", "variables", "rows")
    return Group(
        Text.assemble((instance, "bold"), f": {variables}, {constraints}, {count(n_tiers, 'tier')}"),
        *section("Size by constraint family", columns, rows, right_aligned=(1, 2), max_rows=len(rows)),
    )
