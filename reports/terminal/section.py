"""A titled table whose excess rows are grouped by kind or counted."""

from collections.abc import Collection, Mapping, Sequence
from functools import cached_property
from typing import Final, NamedTuple

from rich.console import Console, ConsoleOptions, RenderableType, RenderResult
from rich.text import Text

from .page import ROWS, Layout, Page
from .rows import Rows
from .text import LongText, count, cut, listed
from .workloads import by_workload, workload_of

_ALONE: Final = 10
"""The number of leading rows that are never grouped."""

_EXAMPLES: Final = 3
_EXAMPLES_WIDTH: Final = 48
"""The number of example names per kind; one is shown if they are wider than this."""

_LISTINGS: Final = frozenset(
    {
        "pods",
        "nodes",
        "kinds of nodes",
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
"""The nouns of the tables that grow with the cluster, and shrink to fit a report on a page."""

_EVERY_ROW: Final = "--all shows every row"


class Kind(NamedTuple):
    """The grouping key of a row.

    Attributes
    ----------
    names : sequence of str
        The names in the row's first cell.
    cells : tuple of str
        The remaining cells of the grouped row. Rows with equal cells are grouped.
    """

    names: Sequence[str]
    cells: tuple[str, ...]


class Section:
    """A titled table that follows the page's layout.

    Parameters
    ----------
    title : str
    columns : sequence of str
        Headings.
    rows : sequence of sequences
        Cells: text or anything that rich renders.
    right : collection of int
        Columns that are aligned on the right.
    rest : str
        The plural noun for omitted rows.
    kinds : sequence of Kind
        One per row, or empty to disable grouping.
    noun : str
        The singular noun for the names in `kinds`.
    most : int or None
        The row limit; None uses the page's.
    """

    def __init__(
        self,
        title: str,
        columns: Sequence[str],
        rows: Sequence[Sequence[RenderableType]],
        *,
        right: Collection[int],
        rest: str,
        kinds: Sequence[Kind],
        noun: str,
        most: int | None,
    ) -> None:
        self.title = title
        self.columns = columns
        self.rows = rows
        self.right = right
        self._rest = rest
        self._kinds = kinds
        self._noun = noun
        self._most = most

    def __rich_console__(self, target: Console, options: ConsoleOptions) -> RenderResult:
        """Render the title, the table and a count of omitted rows."""
        layout, most = (target.layout, target.rows) if isinstance(target, Page) else (Layout(), ROWS)
        if self._most is not None:
            most = self._most
        elif most is not None and isinstance(target, Page) and self._rest in _LISTINGS:
            most = min(most, target.listing_rows)
        rows, last = self.rows, ""
        if most is not None and self._kinds and len(rows) > most + 1:
            rows, last = self._grouped(most)
        elif most is not None and len(rows) > most + 1 and (workloads := self._workloads):
            rows, hidden = cut(workloads, most)
            beyond = f", {hidden} more workloads omitted" if hidden else ""
            last = f"{len(self.rows)} {self._rest} grouped by workload{beyond} ({_EVERY_ROW})"
        elif most is not None:
            rows, hidden = cut(rows, most)
            last = f"and {hidden} more {self._rest} ({_EVERY_ROW})" if hidden else ""
        if layout.headers:
            yield Text(self.title, style="bold")
        if most is not None:
            rows = [
                [cell.shortened() if isinstance(cell, LongText) else cell for cell in row] for row in rows
            ]
        # Plain text becomes Text: a tier's square brackets are not rich's markup.
        cells = [[Text(str(cell)) if isinstance(cell, str) else cell for cell in row] for row in rows]
        yield Rows(self.columns, cells, self.right, headings=layout.headers)
        if last:
            yield Text(f"  {last}", style="dim")

    @cached_property
    def _workloads(self) -> list[Sequence[RenderableType]]:
        """A row for each workload of the `pod` column, largest first; empty if no two pods share one."""
        if "pod" not in self.columns:
            return []
        pod = self.columns.index("pod")
        members: dict[str, list[Sequence[RenderableType]]] = {}
        for row in self.rows:
            members.setdefault(workload_of(str(row[pod])), []).append(row)
        if len(members) == len(self.rows):
            return []
        return [
            [
                by_workload(map(str, cells))[0] if k == pod else listed(dict.fromkeys(map(str, cells)), 2)
                for k, cells in enumerate(zip(*rows, strict=True))
            ]
            for rows in sorted(members.values(), key=len, reverse=True)
        ]

    def _grouped(self, most: int) -> tuple[list[Sequence[RenderableType]], str]:
        """Return the first rows, a row for each kind of the others, and the line below them."""
        alone = min(_ALONE, most // 2) if most >= _ALONE else 0
        kinds = _by_kind(self._kinds[alone:])
        frequent = sorted(kinds.items(), key=lambda item: -len(item[1]))  # stable: ties keep their order
        shown, hidden = cut(frequent, most - alone)
        grouped = [(self._example(names), *cells) for cells, names in shown]
        total = sum(len(names) for names in kinds.values())
        beyond = f", {hidden} kinds omitted" if hidden else ""
        last = f"{count(total, self._noun)} grouped by kind{beyond} ({_EVERY_ROW})"
        return [*self.rows[:alone], *grouped], last

    def _example(self, names: Sequence[str]) -> str:
        examples = by_workload(names) if self._noun == "pod" and len(names) > _EXAMPLES else names
        shown = _EXAMPLES if len(", ".join(examples[:_EXAMPLES])) <= _EXAMPLES_WIDTH else 1
        first = ", ".join(examples[:shown])
        such = "such as " if len(examples) > shown else ""
        return f"{count(len(names), self._noun)}: {such}{first}"


def _by_kind(kinds: Sequence[Kind]) -> Mapping[tuple[str, ...], list[str]]:
    """Return the names of each kind, in order of first appearance."""
    grouped: dict[tuple[str, ...], list[str]] = {}
    for kind in kinds:
        grouped.setdefault(kind.cells, []).extend(kind.names)
    return grouped
