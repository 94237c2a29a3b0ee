"""Tables in kubectl's style, which share the lines that the rest of a report leaves on the screen."""

import math
from collections import Counter
from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import replace
from enum import IntEnum
from functools import cached_property, partial
from itertools import chain
from typing import Final, NamedTuple

from rich.cells import cell_len
from rich.console import Console, ConsoleOptions, RenderResult
from rich.text import Text

from ...models.lazy_dataclass import dataclass
from .listings import Listing
from .page import Page
from .rows import wrapped, wraps_rows
from .text import count

_GAP: Final = "  "
_MIN_TEXT_WIDTH: Final = 30
"""The least width to which the last column is wrapped."""
_AMPLE_LINES: Final = 16
"""With fewer lines, no blank ones separate the tables."""


class Rank(IntEnum):
    """The kinds of rows, in the order in which they get lines."""

    HARM = 0
    VICTIMS = 1
    FALLBACK = 2
    DOMAIN = 3
    CAUSE = 4
    COUNTS = 5
    MINOR = 6


class Row(NamedTuple):
    """A name, further cells, and a last one of free text.

    Omitted rows share one, which sums their integers and counts their `labels`, such as "with a fallback".
    """

    cells: Sequence[str | int]
    rank: Rank
    labels: Sequence[str] = ()


@dataclass(frozen=True)
class Summary:
    """A table whose `rows` are sorted by rank, and each stand for a `noun`.

    The `optional` columns give way in turn if the last one would be too narrow, or wrap on a crowded page.
    """

    headings: Sequence[str]
    rows: Sequence[Row]
    noun: str = "workload"
    optional: Sequence[str] = ()

    def as_minor(self) -> "Summary":
        """Return the table in a form that appears only if lines are left."""
        return replace(self, rows=[row._replace(rank=Rank.MINOR) for row in self.rows])

    def lines(self, page: Page, shown: Collection[int]) -> list[Text]:
        """Return the headings, the rows with these indices, and one row for all others."""
        if not self.rows or (not shown and self.rows[0].rank == Rank.MINOR):
            return []
        rows = [self.rows[k] for k in sorted(shown)]
        if omitted := [row for k, row in enumerate(self.rows) if k not in shown]:
            rows.append(_total(omitted, f"more {self.noun}" if shown else self.noun))
        cells = [
            list(self.headings),
            *([str(cell or "-") if cell != "" else "" for cell in r.cells] for r in rows),
        ]
        styles = ["bold", *("red" if row.rank == Rank.HARM else "" for row in rows)]
        *widths, text_width = (max(map(cell_len, column)) for column in zip(*cells, strict=True))
        columns = [k for k in range(len(widths)) if any(row[k] not in ("", "-") for row in cells[1:])]
        numeric = [k for k in columns if isinstance(rows[0].cells[k], int) or self.headings[k] == "PRIORITY"]
        if not any(row[-1] for row in cells[1:]):
            cells[0][-1], text_width = "", 0

        def indent() -> int:
            return sum(widths[k] + len(_GAP) for k in columns)

        def is_tight(min_width: int = _MIN_TEXT_WIDTH) -> bool:
            return wraps_rows(page) and indent() + min(text_width, min_width) > page.width

        for heading in self.optional:
            if is_tight(text_width if page.is_crowded else _MIN_TEXT_WIDTH):
                columns = [k for k in columns if self.headings[k] != heading]
        lines: list[Text] = []
        for row, style in list(zip(cells, styles, strict=True))[not page.layout.headers :]:
            line = Text(style=style)
            for k in columns:
                padding = " " * (widths[k] - cell_len(row[k]))
                line.append((padding + row[k] if k in numeric else row[k] + padding) + _GAP)
            lines += wrapped(page, line.append(row[-1]), len(_GAP) if is_tight() else indent())
        return lines


def _total(rows: Sequence[Row], noun: str) -> Row:
    _, *columns, _ = zip(*(row.cells for row in rows), strict=True)
    sums: list[str | int] = [sum(column) if isinstance(column[0], int) else "" for column in columns]
    tallies = Counter(label for row in rows for label in row.labels)
    text = ", ".join(f"{n} {label}" for label, n in tallies.items())
    return Row((count(len(rows), noun), *sums, text), rows[0].rank)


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
        lines = self._lists(page, page.spare_lines)
        for line in self._tables(page, page.spare_lines) if lines is None else lines:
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

    def _tables(self, page: Page, max_lines: int) -> list[Text]:
        tables, is_dense = self._summaries, max_lines < _AMPLE_LINES
        shown: list[set[int]] = [set() for _ in tables]
        blocks = [table.lines(page, ()) for table in tables]
        lines = self._joined(blocks, is_dense=is_dense)
        full: set[Rank] = set()
        for _, rank, k, row in sorted(_turns(tables, max_lines)):
            if rank in full or (page.is_cut and rank >= Rank.COUNTS):
                continue
            grown = [*blocks[:k], tables[k].lines(page, {*shown[k], row}), *blocks[k + 1 :]]
            longer = self._joined(grown, is_dense=is_dense)
            if len(longer) <= max(max_lines, len(lines)) or (rank == Rank.HARM and not shown[k]):
                blocks, lines = grown, longer
                shown[k].add(row)
            else:
                full.add(rank)
                page.is_cut |= rank < Rank.COUNTS
        return lines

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


def _turns(tables: Sequence[Summary], max_lines: int) -> Iterator[tuple[float, Rank, int, int]]:
    """Yield when each row gets its line, its rank, and the indices of its table and itself.

    Each kind of decision gets one row, then harm gets all its rows, and then the others take turns.
    """
    for k, table in enumerate(tables):
        n_earlier: Counter[Rank] = Counter()
        for index, (_, rank, _) in enumerate(table.rows):
            turn = min(n_earlier[rank], 1) if rank == Rank.HARM else n_earlier[rank]
            turn += n_earlier[Rank.HARM] if rank == Rank.VICTIMS else 0  # harm is done to victims too
            if n_earlier[rank] <= max_lines:
                yield turn if rank < Rank.COUNTS else math.inf, rank, k, index
            n_earlier[rank] += 1
