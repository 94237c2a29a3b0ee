"""The console class `Page`, which holds the limits that keep a report about one screen long."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Final

from rich.console import Console, ConsoleOptions, RenderableType, RenderResult

#: The row limit of a table; further rows are grouped or counted.
ROWS: Final = 40

#: The row limit on very short terminals.
MIN_ROWS: Final = 10

#: The target length of a report. Tables of pods and nodes are shortened until the report fits.
LINES: Final = 60

_RESERVED_LINES: Final = 5
"""Lines of a terminal that are not a table's rows: title, headings, rule, last line, prompt."""


@dataclass(frozen=True, slots=True)
class Layout:
    """How tables are laid out.

    Attributes
    ----------
    show_all : bool
        Whether every row is shown, however many there are.
    headers : bool
        Whether tables have titles and headings.
    """

    show_all: bool = False
    headers: bool = True


class Page(Console):
    """A console with the layout settings of its tables.

    `listing_rows` is a further row limit for tables that grow with the cluster. `brief` is set if the report
    is too long even with the lowest such limit; `Details` are then replaced by their summaries.
    """

    def __init__(self, layout: Layout, **options: Any) -> None:
        super().__init__(**options)
        self.layout = layout
        self.listing_rows = ROWS
        self.brief = False

    @property
    def rows(self) -> int | None:
        """The row limit: the terminal's height, at most `ROWS`; None for no limit."""
        if self.layout.show_all:
            return None
        if not self.file.isatty():
            return ROWS
        return max(MIN_ROWS, min(ROWS, self.size.height - _RESERVED_LINES))


@dataclass(frozen=True)
class Details:
    """A part of a report, and the summary that replaces it on a brief page."""

    parts: Sequence[RenderableType]
    summary: Sequence[RenderableType]

    def __rich_console__(self, target: Console, options: ConsoleOptions) -> RenderResult:
        """Render the summary on a brief page, and the full parts otherwise."""
        yield from self.summary if isinstance(target, Page) and target.brief else self.parts
