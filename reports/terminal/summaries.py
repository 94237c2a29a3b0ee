"""Tables in kubectl's style, which share the lines that the rest of a report leaves on the screen."""

import math
from collections import Counter
from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import replace
from enum import IntEnum
from functools import partial
from typing import Final, NamedTuple

from rich.cells import cell_len
from rich.text import Text

from ...models.lazy_dataclass import dataclass
from .page import Page
from .rows import wrapped, wraps_rows
from .text import count

_GAP: Final = "  "
_ELLIPSIS: Final = " ..."
_MIN_TEXT_WIDTH: Final = 30
"""The least width to which the last column is wrapped."""
_AMPLE_LINES: Final = 16
"""With fewer lines, the blank ones between tables give way to harm, fallbacks and domains."""
_MAX_CAUSE_LINES: Final = 3
"""On a crowded page, a longer cause is truncated to two lines."""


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

    def as_minor(self) -> Summary:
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
        ranks = [None, *(row.rank for row in rows)]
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
        for row, rank in list(zip(cells, ranks, strict=True))[not page.layout.headers :]:
            line = Text(style="bold" if rank is None else "red" if rank == Rank.HARM else "")
            for k in columns:
                padding = " " * (widths[k] - cell_len(row[k]))
                line.append((padding + row[k] if k in numeric else row[k] + padding) + _GAP)
            parts = list(wrapped(page, line.append(row[-1]), len(_GAP) if is_tight() else indent()))
            lines += _truncated(parts, page.width) if page.is_crowded and rank == Rank.CAUSE else parts
        return lines


def _truncated(lines: list[Text], width: int) -> list[Text]:
    """Keep two lines of a long row, and mark the omission after a whole word."""
    if len(lines) <= _MAX_CAUSE_LINES:
        return lines
    first, last, *_ = lines
    if len(last) + len(_ELLIPSIS) > width:
        last = last[: last.plain.rfind(" ", 0, width - len(_ELLIPSIS) + 1)]
    return [first, last + _ELLIPSIS]


def _total(rows: Sequence[Row], noun: str) -> Row:
    _, *columns, _ = zip(*(row.cells for row in rows), strict=True)
    sums: list[str | int] = [sum(column) if isinstance(column[0], int) else "" for column in columns]
    tallies = Counter(label for row in rows for label in row.labels)
    text = ", ".join(f"{n} {label}" for label, n in tallies.items())
    return Row((count(len(rows), noun), *sums, text), rows[0].rank)


def fitted_lines(
    page: Page, tables: Sequence[Summary], max_lines: int, joined: Callable[..., list[Text]]
) -> list[Text]:
    """Return as many rows of some tables as fit, and set `page.is_cut` if a decision or cause is omitted.

    `joined` turns the tables' lines into the report's, and takes `is_dense` to omit blank lines.
    """
    for is_dense in (False, True):
        lines, cut_ranks = _fill(page, tables, max_lines, partial(joined, is_dense=is_dense))
        is_essential_cut = any(rank < Rank.CAUSE and rank != Rank.VICTIMS for rank in cut_ranks)
        if max_lines >= _AMPLE_LINES or (len(lines) <= max_lines and not is_essential_cut):
            break
    page.is_cut = any(rank < Rank.COUNTS for rank in cut_ranks)
    return lines


def _fill(
    page: Page, tables: Sequence[Summary], max_lines: int, joined: Callable[[list[list[Text]]], list[Text]]
) -> tuple[list[Text], set[Rank]]:
    """Add rows in their turn while they fit. Return the lines, and the ranks that lose a row."""
    shown: list[set[int]] = [set() for _ in tables]
    blocks = [table.lines(page, ()) for table in tables]
    lines = joined(blocks)
    cut_ranks: set[Rank] = set()
    for _, rank, k, row in sorted(_turns(tables, max_lines)):
        if rank in cut_ranks or (rank >= Rank.COUNTS and min(cut_ranks, default=rank) < rank):
            continue
        grown = [*blocks[:k], tables[k].lines(page, {*shown[k], row}), *blocks[k + 1 :]]
        longer = joined(grown)
        if len(longer) <= max(max_lines, len(lines)) or (rank == Rank.HARM and not shown[k]):
            blocks, lines = grown, longer
            shown[k].add(row)
        else:
            cut_ranks.add(rank)
    return lines, cut_ranks


def _turns(tables: Sequence[Summary], max_lines: int) -> Iterator[tuple[float, Rank, int, int]]:
    """Yield when each row gets its line, its rank, and the indices of its table and itself.

    Harm, fallbacks, domains and causes get one row each, and then harm gets all its rows. Victims, fallbacks
    and domains take turns, and the other ranks follow in their order.
    """
    for k, table in enumerate(tables):
        n_earlier: Counter[Rank] = Counter()
        for index, (_, rank, _) in enumerate(table.rows):
            turn: float = n_earlier[rank]
            if rank == Rank.HARM:
                turn = min(turn, 1)
            elif rank == Rank.VICTIMS:
                turn += n_earlier[Rank.HARM]  # the rows of harm name victims too
            elif rank > Rank.CAUSE or (rank == Rank.CAUSE and turn):
                turn = math.inf
            if n_earlier[rank] <= max_lines:
                yield turn, rank, k, index
            n_earlier[rank] += 1
