"""Table rows, wrapped at word boundaries on a terminal and unwrapped in a pipe."""

import os
from collections.abc import Collection, Sequence
from typing import Final, Literal

from rich import box
from rich.console import Console, ConsoleOptions, RenderableType, RenderResult
from rich.measure import Measurement
from rich.padding import Padding
from rich.table import Table
from rich.text import Text

_INDENT: Final = 2  # blanks before a table
_GAP: Final = 3  # blanks between its columns

ANY_WIDTH: Final = 100_000
"""A console width large enough to measure unwrapped cells."""


def wraps_rows(target: Console) -> bool:
    """Whether to wrap rows. Piped output keeps one line per row, for `grep` and `awk`."""
    return target.is_terminal or "COLUMNS" in os.environ


class Rows:
    """A table's rows. The terminal wraps any that are still too wide.

    Parameters
    ----------
    columns, rows : sequences
        Headings and cells.
    right : collection of int
        Columns that are aligned on the right.
    headings : bool
        Whether the headings are shown.
    """

    def __init__(
        self,
        columns: Sequence[str],
        rows: Sequence[Sequence[RenderableType]],
        right: Collection[int],
        *,
        headings: bool = True,
    ) -> None:
        self._columns = columns if headings else [""] * len(columns)
        self._headings = headings
        self._rows = rows
        self._right = right

    def __rich_console__(self, target: Console, options: ConsoleOptions) -> RenderResult:
        """Render the table, as wide as it must be."""
        widths = self._widths(target, options.max_width if wraps_rows(target) else ANY_WIDTH)
        table = Table(box=box.SIMPLE_HEAD, pad_edge=False, padding=(0, 2, 0, 0), show_edge=False)
        table.show_header = self._headings
        for index, (heading, width) in enumerate(zip(self._columns, widths, strict=True)):
            justify: Literal["left", "right"] = "right" if index in self._right else "left"
            table.add_column(heading, justify=justify, width=width, overflow="fold", header_style="dim")
        for row in self._rows:
            table.add_row(*row)
        full_width = options.update(width=_INDENT + sum(widths) + _GAP * len(widths))
        yield from target.render(Padding(table, (0, 0, 0, _INDENT)), full_width)

    def _widths(self, target: Console, max_width: int) -> list[int]:
        """Return column widths, shrunk if needed but never below the longest word."""
        wide = target.options.update(width=ANY_WIDTH)
        cells = [[Text(heading) for heading in self._columns], *self._rows]
        measurements = [
            [Measurement.get(target, wide, cell) for cell in column] for column in zip(*cells, strict=True)
        ]
        min_widths = [max(cell.minimum for cell in column) for column in measurements]
        widths = [max(cell.maximum for cell in column) for column in measurements]
        available = max_width - _INDENT - _GAP * (len(widths) - 1)
        while sum(widths) > available:
            # Shrink the widest shrinkable column until another is the widest.
            shrinkable = [k for k, width in enumerate(widths) if width > min_widths[k]]
            if not shrinkable:
                break
            widest = max(shrinkable, key=widths.__getitem__)
            next_widest = max((widths[k] for k in shrinkable if widths[k] < widths[widest]), default=0)
            fitting_width = widths[widest] - (sum(widths) - available)
            one_step_narrower = min(next_widest, widths[widest] - 1)
            widths[widest] = max(min_widths[widest], fitting_width, one_step_narrower)
        return widths
