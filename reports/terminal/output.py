"""Create consoles, print reports and build titled tables. Output is plain text outside a terminal."""

import os
from collections.abc import Iterable, Sequence
from itertools import islice, product
from math import ceil
from typing import IO

from rich.console import RenderableType
from rich.segment import Segment, Segments
from rich.text import Text

from .page import LINES, ROWS, SCREEN_LINES, Layout, Page
from .rows import wraps_rows
from .section import RowGroup, Section
from .text import escape_unprintable

#: The width of diagrams outside a terminal; COLUMNS overrides it.
PLAIN_WIDTH = 120

#: The row limits that are tried in turn until a report fits in `LINES` lines.
_LISTING_ROWS = (ROWS, 30, 20, 14, 10, 7, 5, 3)


def console(file: IO[str], layout: Layout | None = None) -> Page:
    """Return a console for `file` that uses styles and live updates only on a terminal.

    FORCE_COLOR treats a pipe as a terminal. NO_COLOR and TERM=dumb select plain text.
    """
    terminal = file.isatty() or bool(os.environ.get("FORCE_COLOR"))
    styled = not os.environ.get("NO_COLOR") and os.environ.get("TERM", "").lower() not in ("dumb", "unknown")
    width = None if file.isatty() or "COLUMNS" in os.environ else PLAIN_WIDTH
    return Page(
        layout or Layout(), file=file, width=width, highlight=False, force_terminal=terminal and styled
    )


def show(report: RenderableType, file: IO[str], layout: Layout | None = None) -> None:
    """Print a report, without trailing spaces outside a terminal.

    Control characters in names are escaped.
    """
    target = console(file, layout)
    _shrink_listings(report, target)
    if target.is_terminal:
        parts = target.render(report)
        visible = Segments(Segment(escape_unprintable(part.text), part.style, part.control) for part in parts)
        target.print(visible, crop=False)
        return
    with target.capture() as capture:
        if wraps_rows(target):
            target.print(report, crop=False)
        else:
            target.print(report, crop=False, no_wrap=True, overflow="ignore")
    file.writelines(line.rstrip() + "\n" for line in escape_unprintable(capture.get()).split("\n")[:-1])


def is_crowded(report: RenderableType, file: IO[str], layout: Layout) -> bool:
    """Whether a report and its notes leave too few lines for its decisions."""
    target = console(file, layout)
    _shrink_listings(report, target)
    return target.is_crowded


def _shrink_listings(report: RenderableType, target: Page) -> None:
    """Choose the most detailed layout with which the report fits in `LINES` lines.

    If none fits, the least detailed one is used. `Decisions` then get the rest of the screen.
    """
    if target.layout.show_all:
        return
    options = target.options if wraps_rows(target) else target.options.update(no_wrap=True, overflow="ignore")

    def line_widths() -> list[int]:
        lines = Segment.split_lines(target.render(report, options))
        return [Segment.get_line_length(line) for line in islice(lines, LINES + 1)]

    target.spare_lines = None
    for brief, rows in product((False, True), _LISTING_ROWS):
        target.brief, target.listing_rows = brief, rows
        if len(widths := line_widths()) <= LINES:
            break
    target.spare_lines = _spare_lines(target, widths)
    if target.is_cut:
        line_widths()  # sets `is_cut` for these spare lines
    if target.is_cut:
        target.is_crowded, target.spare_lines = True, None
        target.spare_lines = _spare_lines(target, line_widths())


def _spare_lines(target: Page, widths: Sequence[int]) -> int:
    """Return what is left of the screen after lines of these widths, the notes and two prompts."""
    height = max(SCREEN_LINES, target.height if target.file.isatty() else 0)
    used = len(widths)
    if wraps_rows(target):
        used = sum(ceil(width / target.width) or 1 for width in (*widths, *map(len, target.layout.notes)))
    return max(height - used - 2, 0)


def section(
    title: str,
    columns: Sequence[str],
    rows: Sequence[Sequence[RenderableType]],
    right_aligned: Iterable[int] = (),
    plural_noun: str = "",
    max_rows: int | None = None,
    row_groups: Sequence[RowGroup] = (),
    noun: str = "pod",
) -> list[RenderableType]:
    """Return a blank line and a titled table, or nothing if there are no rows.

    Parameters
    ----------
    columns, rows : sequences
        Headings and cells; a cell is text or anything that rich renders.
    right_aligned : iterable of int
        Columns to align on the right.
    plural_noun : str
        The plural noun for omitted rows.
    max_rows : int, optional
        The row limit; by default the page's.
    row_groups : sequence of RowGroup
        One per row. If given, excess rows with equal `RowGroup.cells` are merged instead of omitted.
    noun : str
        The singular noun for the names in `row_groups`.
    """
    if not rows:
        return []
    table = Section(title, columns, rows, set(right_aligned), plural_noun, max_rows, row_groups, noun)
    return [Text(""), table]
