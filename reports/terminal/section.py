"""A titled table that shortens itself to a row limit.

Excess rows are merged if they are of the same *kind*, which means that their `RowGroup.cells` are equal, or
if their pods belong to the same workload. Otherwise they are replaced by a count. Rows with a `Loss` are
shortened separately and come first, so that other rows never displace or absorb them.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import compress
from typing import Final, NamedTuple

from rich.console import Console, ConsoleOptions, RenderableType, RenderResult
from rich.text import Text

from ...models.lazy_dataclass import dataclass
from .page import ROWS, Layout, Page
from .rows import Rows
from .text import LongText, Loss, count, listed, truncate
from .workloads import by_workload, workload_of

_UNGROUPED_ROWS: Final = 10
"""The number of leading rows that are never grouped."""

_MAX_EXAMPLES: Final = 3
"""The number of example names in a merged row."""
_EXAMPLES_WIDTH: Final = 48
"""If the examples need more characters than this, only one is shown."""

_LISTINGS: Final = frozenset(
    {
        "pods",
        "nodes",
        "kinds of nodes",
        "DaemonSets",
        "moves",
        "evictions",
        "claims",
        "fallbacks",
        "reasons",
        "stages",
        "pod groups",
        "obstacles",
        "scenarios",
        "answers",
        "cycles",
        "groups",
        "operations",
        "points",
        "requests",
    }
)
"""The `plural_noun` of each table that grows with the cluster, and so shrinks to fit a report on a page."""

_SHOW_ALL_HINT: Final = "--all shows every row"


class RowGroup(NamedTuple):
    """The grouping key of a row.

    Attributes
    ----------
    names : sequence of str
        The names in the row's first cell.
    cells : tuple of str
        The remaining cells of the grouped row. Rows with equal cells are grouped. An empty cell stands for
        any value, and shows examples.
    """

    names: Sequence[str]
    cells: tuple[str, ...]


@dataclass(eq=False)
class Section:
    """A titled table that follows the page's layout. `output.section` describes the fields."""

    title: str
    columns: Sequence[str]
    rows: Sequence[Sequence[RenderableType]]
    right: Collection[int]
    plural_noun: str
    max_rows: int | None
    row_groups: Sequence[RowGroup]
    noun: str

    def __rich_console__(self, target: Console, options: ConsoleOptions) -> RenderResult:
        """Render the title, the columns that have content, and a count of omitted rows."""
        layout, limit = (target.layout, target.rows) if isinstance(target, Page) else (Layout(), ROWS)
        if self.max_rows is not None:
            limit = self.max_rows
        elif limit is not None and isinstance(target, Page) and self.plural_noun in _LISTINGS:
            limit = min(limit, target.listing_rows)
        rows, footer = (self.rows, "") if limit is None else self.shortened(limit)
        if layout.headers and self.title:
            yield Text(self.title, style="bold")
        if limit is not None:
            rows = [
                [cell.shortened() if isinstance(cell, LongText) else cell for cell in row] for row in rows
            ]
        # Plain text becomes Text: a tier's square brackets are not rich's markup.
        cells = [
            [
                Text(str(cell), "red" if isinstance(cell, Loss) else "") if isinstance(cell, str) else cell
                for cell in row
            ]
            for row in rows
        ]
        used = [k for k in range(len(self.columns)) if k == 0 or any(str(row[k]) for row in cells)]
        yield Rows(
            [self.columns[k] for k in used],
            [[row[k] for k in used] for row in cells],
            [position for position, k in enumerate(used) if k in self.right],
            headings=layout.headers,
        )
        if footer:
            yield Text(f"  {footer}", style="dim")

    def shortened(self, limit: int) -> tuple[Sequence[Sequence[RenderableType]], str]:
        """Return the rows to show within a limit, and a footer that says what was merged or omitted."""
        if len(self.rows) <= limit + 1:  # a footer would take as much space as one more row
            return self.rows, ""
        if self._losses_and_others:
            losses, others = self._losses_and_others
            first, loss_footer = losses.shortened(max(limit - 1, 1))
            last, footer = others.shortened(max(limit - len(first), 1))
            loss_footer = loss_footer and f"losses, listed first: {loss_footer.removeprefix('and ')}"
            return [*first, *last], "\n  ".join(filter(None, (loss_footer, footer)))
        if self.row_groups:
            return self._grouped(limit)
        if self._workload_rows:
            rows, hidden = truncate(self._workload_rows, limit)
            omitted = f", {hidden} more workloads omitted" if hidden else ""
            footer = f"{len(self.rows)} {self.plural_noun} grouped by workload{omitted} ({_SHOW_ALL_HINT})"
            return rows, footer
        rows, hidden = truncate(self.rows, limit)
        return rows, f"and {hidden} more {self.plural_noun} ({_SHOW_ALL_HINT})"

    @cached_property
    def _losses_and_others(self) -> list[Section]:
        """A table of the rows with a loss, and one of the others; empty unless there are both."""
        has_loss = [any(isinstance(cell, Loss) and cell for cell in row) for row in self.rows]
        masks = (has_loss, [not each for each in has_loss]) if len(set(has_loss)) > 1 else ()
        return [
            replace(self, rows=[*compress(self.rows, mask)], row_groups=[*compress(self.row_groups, mask)])
            for mask in masks
        ]

    @cached_property
    def _workload_rows(self) -> list[Sequence[RenderableType]]:
        """A row for each workload of the `pod` column, largest first; empty if no two pods share one."""
        if "pod" not in self.columns:
            return []
        pod_column = self.columns.index("pod")
        members: dict[str, list[Sequence[RenderableType]]] = {}
        for row in self.rows:
            members.setdefault(workload_of(str(row[pod_column])), []).append(row)
        if len(members) == len(self.rows):
            return []
        merged_rows: list[Sequence[RenderableType]] = []
        for rows in sorted(members.values(), key=len, reverse=True):
            columns = [list(map(str, cells)) for cells in zip(*rows, strict=True)]
            merged = [listed(dict.fromkeys(cells), 2) for cells in columns]
            merged[pod_column] = by_workload(columns[pod_column])[0]
            merged_rows.append(merged)
        return merged_rows

    def _grouped(self, limit: int) -> tuple[list[Sequence[RenderableType]], str]:
        """Return the first rows followed by one merged row for each kind of the rest, and the footer."""
        ungrouped = min(_UNGROUPED_ROWS, limit // 2) if limit >= _UNGROUPED_ROWS else 0
        kinds = _by_kind(self.row_groups[ungrouped:])
        frequent = sorted(kinds.items(), key=lambda item: -len(item[1]))  # stable: ties keep their order
        shown, hidden = truncate(frequent, limit - ungrouped)
        members: dict[tuple[str, ...], list[Sequence[RenderableType]]] = {}
        for group, row in zip(self.row_groups[ungrouped:], self.rows[ungrouped:], strict=True):
            members.setdefault(group.cells, []).append(row)
        grouped = [(self._example(names), *_filled(cells, members[cells])) for cells, names in shown]
        total = sum(len(names) for names in kinds.values())
        omitted = f", {hidden} kinds omitted" if hidden else ""
        footer = f"{count(total, self.noun)} grouped by kind{omitted} ({_SHOW_ALL_HINT})"
        return [*self.rows[:ungrouped], *grouped], footer

    def _example(self, names: Sequence[str]) -> str:
        """Return the first cell of a merged row, such as `12 pods: such as a, b, c`."""
        examples = by_workload(names) if self.noun == "pod" and len(names) > _MAX_EXAMPLES else names
        shown = _MAX_EXAMPLES if len(", ".join(examples[:_MAX_EXAMPLES])) <= _EXAMPLES_WIDTH else 1
        first = ", ".join(examples[:shown])
        prefix = "such as " if len(examples) > shown else ""
        return f"{count(len(names), self.noun)}: {prefix}{first}"


def _filled(cells: Sequence[str], rows: Sequence[Sequence[RenderableType]]) -> Iterator[str]:
    """Yield the cells of a merged row after the first, with examples from its `rows` in the empty ones."""
    for k, cell in enumerate(cells, start=1):
        values = (str(row[k]) for row in rows if isinstance(row[k], str | Text))
        yield cell or listed(dict.fromkeys(filter(None, values)), 2)


def _by_kind(kinds: Sequence[RowGroup]) -> Mapping[tuple[str, ...], list[str]]:
    """Return the names of each kind, in order of first appearance."""
    grouped: dict[tuple[str, ...], list[str]] = {}
    for kind in kinds:
        grouped.setdefault(kind.cells, []).extend(kind.names)
    return grouped
