"""The console class `Page`, which holds the limits that keep a report about one screen long."""

from collections.abc import Sequence
from typing import Any, Final

from rich.console import Console, ConsoleOptions, RenderableType, RenderResult

from ...models.lazy_dataclass import dataclass

#: The row limit of a table; further rows are grouped or counted.
ROWS: Final = 40

#: The row limit on very short terminals.
MIN_ROWS: Final = 10

#: The target length of a report. Tables of pods and nodes are shortened until the report fits.
LINES: Final = 60

#: The least height of the screen that `Decisions` fill, with the command above them and the next prompt.
SCREEN_LINES: Final = 40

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
    notes : sequence of str
        The lines on stderr that share the screen with the report.
    """

    show_all: bool = False
    headers: bool = True
    notes: Sequence[str] = ()


class Page(Console):
    """A console with the layout settings of its tables.

    `listing_rows` is a further row limit for tables that grow with the cluster. `brief` is set if the report
    is too long even with the lowest such limit; `Details` are then replaced by their summaries.
    `Decisions` may take `spare_lines`, which is None while the rest is measured. They set `is_cut` if that
    is too few, and the page then `is_crowded`.
    """

    def __init__(self, layout: Layout, **options: Any) -> None:
        super().__init__(**options)
        self.layout = layout
        self.listing_rows = ROWS
        self.brief = False
        self.is_crowded = False
        self.is_cut = False
        self.spare_lines: int | None = SCREEN_LINES

    @staticmethod
    def of(target: Console) -> Page:
        """Return a page itself, and for another console a page of its width with the default layout."""
        return target if isinstance(target, Page) else Page(Layout(), width=target.width, force_terminal=True)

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


class UnlessCrowded(Details):
    """A part of a report whose summary already replaces it on a crowded page."""

    def __rich_console__(self, target: Console, options: ConsoleOptions) -> RenderResult:
        """Render the summary on a crowded page, and the full parts otherwise."""
        yield from self.summary if Page.of(target).is_crowded else self.parts
