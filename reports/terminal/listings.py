"""Titled lists with a row for each pod. If they exceed the screen, tables by workload replace them."""

from __future__ import annotations

from functools import cached_property, partial
from itertools import chain, islice
from typing import TYPE_CHECKING, Final, NamedTuple

from rich.text import Text

from ...models.lazy_dataclass import dataclass
from .page import Page
from .rows import wrapped

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Sequence

    from rich.console import Console, ConsoleOptions, RenderResult

    from .summaries import Summary

_MAX_NAME_WIDTH: Final = 36
"""Longer names do not widen the column of names."""


class Item(NamedTuple):
    """A row of a list. A row without a name is a detail of the one above."""

    name: str
    text: str
    is_loss: bool = False


@dataclass(frozen=True)
class Listing:
    """A title with `totals`, and a function that yields its rows. One that `is_minor` may lose its rows."""

    title: str
    totals: str
    items: Callable[[], Iterable[Item]]
    is_minor: bool = False

    def lines(
        self, page: Page, max_rows: int | None = None, *, details: bool = True, minor_rows: bool = True
    ) -> Iterator[Text]:
        """Yield the title and the first rows; nothing if there are no rows."""
        items = list(islice((item for item in self.items() if item.name or details), max_rows))
        if items and page.layout.headers:
            yield from wrapped(page, Text.assemble((self.title, "bold"), f" ({self.totals})"), 2)
        if self.is_minor and not minor_rows:
            return
        limit = min(_MAX_NAME_WIDTH, page.width // 2)
        width = max((len(item.name) for item in items if len(item.name) <= limit), default=0)
        for item in items:
            if item.name:
                row = Text.assemble(f"  {item.name:{width}}   ", (item.text, "red" if item.is_loss else ""))
                yield from wrapped(page, row, width + 5)
            else:
                yield from wrapped(page, Text(f"    {item.text}", "dim"), 6)


@dataclass(frozen=True)
class Decisions:
    """Groups of lists if all their pods fit on the page, and otherwise the tables that `summaries` returns.

    `heading` introduces the first group, or the tables.
    """

    groups: Sequence[Sequence[Listing]]
    summaries: Callable[[], Sequence[Summary]]
    heading: str = ""

    def __rich_console__(self, target: Console, options: ConsoleOptions) -> RenderResult:
        """Render the most detailed form for which the page has spare lines."""
        page = Page.of(target)
        if page.spare_lines is None:  # the rest of the report is being measured
            page.is_cut = True
            return
        page.is_cut = False
        if (lines := self._lists(page, page.spare_lines)) is None:
            from .summaries import fitted_lines

            lines = fitted_lines(page, self._summaries, page.spare_lines, self._joined)
        for line in lines:
            yield Text.assemble(line, no_wrap=True, overflow="ignore")

    def _lists(self, page: Page, max_lines: int) -> list[Text] | None:
        max_rows = None if page.layout.show_all else max_lines + 1
        for details, minor_rows in ((True, True), (False, True), (False, False)):
            lines_of = partial(
                Listing.lines, page=page, max_rows=max_rows, details=details, minor_rows=minor_rows
            )
            lines = self._joined([[*chain.from_iterable(map(lines_of, group))] for group in self.groups])
            if page.layout.show_all or len(lines) <= max_lines:
                return lines
        return None

    @cached_property
    def _summaries(self) -> Sequence[Summary]:
        return self.summaries()

    def _joined(self, blocks: Sequence[Sequence[Text]], *, is_dense: bool = False) -> list[Text]:
        """Put the heading above some blocks, and a blank line before each unless space is short."""
        lines: list[Text] = []
        for block in filter(None, blocks):
            lines += [] if is_dense else [Text("")]
            lines += [Text(f"{self.heading}:", "underline")] if self.heading and not any(lines) else []
            lines += block
        return lines
