"""Show a study's table in a terminal. One that is too wide is split into tables with the same labels."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from ..terminal.output import section
from ..terminal.rows import wraps_rows

if TYPE_CHECKING:
    from rich.console import Console, ConsoleOptions, RenderResult

    from .table import Table

_INDENT: Final = 2
_GAP: Final = 3


@dataclass(frozen=True)
class TerminalTable:
    """A renderable table, without its note."""

    table: Table

    def __rich_console__(self, target: Console, options: ConsoleOptions) -> RenderResult:
        """Render as many columns side by side as fit."""
        for part in split(self.table, options.max_width) if wraps_rows(target) else [self.table]:
            right_aligned = range(part.text_columns, len(part.columns))
            yield from section(part.title, part.columns, part.rows, right_aligned, plural_noun="rows")


def split(table: Table, width: int) -> list[Table]:
    """Divide a table's numeric columns among tables of this width, at `second_half` first."""
    widths = [_GAP + max(map(len, column)) for column in zip(table.columns, *table.rows, strict=True)]
    labels = range(table.text_columns)
    if _INDENT + sum(widths) - _GAP <= width or len(labels) == len(widths):
        return [table]
    available = max(width - _INDENT + _GAP - sum(widths[k] for k in labels), width // 3)  # long labels wrap
    groups: list[list[int]] = []
    for k in range(len(labels), len(widths)):
        if not groups or k == table.second_half or sum(widths[j] for j in (*groups[-1], k)) > available:
            groups.append([])
        groups[-1].append(k)
    return [
        table._replace(
            title=table.title + (" (continued)" if number else ""),
            columns=[table.columns[k] for k in (*labels, *group)],
            rows=[[row[k] for k in (*labels, *group)] for row in table.rows if any(row[k] for k in group)],
        )
        for number, group in enumerate(groups)
    ]
