"""Table rows, wrapped at word boundaries on a terminal and unwrapped in a pipe."""

import os
from collections.abc import Collection, Iterator, Sequence
from typing import Final, Literal, cast

from rich import box
from rich.console import Console, ConsoleOptions, RenderableType, RenderResult
from rich.measure import Measurement
from rich.padding import Padding
from rich.segment import Segment
from rich.table import Table
from rich.text import Text

_INDENT: Final = 2  # blanks before a table
_GAP: Final = 3  # blanks between its columns
# A column is squeezed if a cell needs more than two lines, and more than one for so many characters of width.
_WIDTH_PER_LINE: Final = 8

ANY_WIDTH: Final = 100_000
"""A console width large enough to measure unwrapped cells."""


def wraps_rows(target: Console) -> bool:
    """Whether to wrap rows. Piped output keeps one line per row, for `grep` and `awk`."""
    return target.is_terminal or "COLUMNS" in os.environ


def _fits(cell: RenderableType, width: int) -> bool:
    return isinstance(cell, Text) and cell.plain.isprintable() and cell.cell_len <= width


def wrapped(target: Console, line: Text, indent: int) -> Iterator[Text]:
    """Wrap a line between words with a hanging indent, except in a pipe."""
    line.rstrip()
    while wraps_rows(target) and len(line) > target.width:
        end = line.plain.rfind(" ", indent + 1, target.width + 1)
        if end < 0 and (end := line.plain.find(" ", max(target.width, indent + 1))) < 0:
            break
        yield line[:end]
        line = Text(" " * indent) + line[len(line) - len(line.plain[end:].lstrip(" ")) :]
    yield line


class Rows:
    """A table's rows. If they overflow or squeeze a column of sentences, each row becomes a block of lines.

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
        widths, is_squeezed = self._widths(target, options.max_width if wraps_rows(target) else ANY_WIDTH)
        if is_squeezed:
            yield from self._records(target, options)
            return
        table = Table(box=box.SIMPLE_HEAD, pad_edge=False, padding=(0, 2, 0, 0), show_edge=False)
        table.show_header = self._headings
        for index, (heading, width) in enumerate(zip(self._columns, widths, strict=True)):
            justify: Literal["left", "right"] = "right" if index in self._right else "left"
            table.add_column(heading, justify=justify, width=width, overflow="fold", header_style="dim")
        # Rich's layout takes most of the time of a long report, and is needed only for cells that wrap.
        is_plain = all(
            _fits(cell, width) for row in self._rows for cell, width in zip(row, widths, strict=True)
        )
        for row in () if is_plain else self._rows:
            table.add_row(*row)
        full_width = options.update(width=_INDENT + sum(widths) + _GAP * (len(widths) - 1))
        if table.show_header or table.rows:
            yield from target.render(Padding(table, (0, 0, 0, _INDENT)), full_width)
        for row in self._rows if is_plain else ():
            yield from self._line(target, cast("Sequence[Text]", row), widths)

    def _line(self, target: Console, row: Sequence[Text], widths: Sequence[int]) -> Iterator[Segment]:
        """Render a row whose cells fit on one line."""
        for index, (cell, width) in enumerate(zip(row, widths, strict=True)):
            blanks = width - cell.cell_len
            before = blanks if index in self._right else 0
            yield Segment(" " * ((_GAP if index else _INDENT) + before))
            yield from (
                cell.render(target) if cell.spans else [Segment(cell.plain, target.get_style(cell.style))]
            )
            yield Segment(" " * (blanks - before))
        yield Segment.line()

    def _records(self, target: Console, options: ConsoleOptions) -> RenderResult:
        """Render each row as a block, with a line for each cell."""
        heading_width, wide = max(map(len, self._columns)) + _GAP, options.update(width=ANY_WIDTH)
        for position, row in enumerate(self._rows):
            if position:
                yield Text("")
            for heading, cell in zip(self._columns, row, strict=True):
                if longest_word := Measurement.get(target, wide, cell).minimum:
                    width = max(options.max_width, _INDENT + heading_width + longest_word)
                    line = Table.grid()
                    line.add_column(style="dim", width=_INDENT + heading_width, no_wrap=True)
                    line.add_column(width=width - _INDENT - heading_width)
                    line.add_row(Text(" " * _INDENT + heading), cell)
                    yield from target.render(line, options.update(width=width))

    def _widths(self, target: Console, max_width: int) -> tuple[list[int], bool]:
        """Return column widths, never below the longest word, and whether they are too tight."""
        wide = target.options.update(width=ANY_WIDTH)
        cells = [[Text(heading) for heading in self._columns], *self._rows]
        measurements = [
            [Measurement.get(target, wide, cell) for cell in column] for column in zip(*cells, strict=True)
        ]
        min_widths = [max(cell.minimum for cell in column) for column in measurements]
        widths = [max(cell.maximum for cell in column) for column in measurements]
        natural = list(widths)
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
        pairs = zip(widths, natural, strict=True)
        return widths, sum(widths) > available or any(
            full > width * max(2, width / _WIDTH_PER_LINE) for width, full in pairs
        )
