"""Convert a terminal report to paragraphs and tables, so that a page says the same as its command."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from rich.console import Console, Group
from rich.text import Text

from ..terminal.page import Details
from ..terminal.section import Section

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

    from rich.console import RenderableType


@dataclass(frozen=True)
class Table:
    """A titled table of plain text; `numeric_columns` are the indices of the right-aligned ones."""

    title: str
    columns: Sequence[str]
    rows: Sequence[Sequence[str]]
    numeric_columns: Collection[int] = ()

    def filled_columns(self) -> list[int]:
        """Return the indices of the columns that are not empty in every row."""
        return [k for k in range(len(self.columns)) if any(row[k] for row in self.rows)]


def blocks(report: RenderableType) -> Iterator[Table | str]:
    """Yield a report's tables, with every row, and its non-empty lines."""
    if isinstance(report, Group):
        for part in report.renderables:
            yield from blocks(part)
    elif isinstance(report, Details):
        yield from blocks(Group(*report.parts))
    elif isinstance(report, Section):
        rows = [[_plain(cell) for cell in row] for row in report.rows]
        yield Table(report.title, report.columns, rows, report.right)
    else:
        yield from filter(None, map(str.strip, _plain(report).splitlines()))


def _plain(item: RenderableType) -> str:
    if isinstance(item, str | Text):
        return str(item)
    return "".join(segment.text for segment in Console(width=10_000).render(item)).strip()
