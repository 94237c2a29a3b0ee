"""An opened job table, whatever its format."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from ...models.errors import InputError
from ..parsing.rows import column_name

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from .cells import Cell


class UnreadRow(NamedTuple):
    """A row that is malformed, or else one that its format defines as no job, such as a job's step."""

    reason: str
    is_invalid: bool = True


@dataclass(frozen=True, slots=True)
class Table:
    """An opened table.

    Attributes
    ----------
    file, digest : str
    header : list of str
        As the file spells it.
    rows : callable
        Yields each row's number and cells, given the positions of the columns that are needed.
    decimal : str
        What the format implies about the decimal mark (`cells.number`).
    job_columns : sequence of str
        For a batch system's log, the only columns that are read by default. Its requests are totals.
    notes : callable
        Returns what a replay ignores of the rows with some numbers, once they have been read.
    """

    file: str
    digest: str
    header: list[str]
    rows: Callable[[Sequence[int]], Iterator[tuple[int, Sequence[Cell] | UnreadRow]]]
    decimal: str = ""
    job_columns: Sequence[str] = ()
    notes: Callable[[Sequence[int]], list[str]] = lambda _: []

    def column(self, name: str) -> str:
        """Return the header's spelling of a name. Case matters only between columns that differ in it."""
        matches = [each for each in self.header if each == name] or [
            each for each in self.header if column_name(each) == column_name(name)
        ]
        if len(matches) != 1:
            raise self.header_error(name, "appears twice" if matches else "no such column")
        return matches[0]

    def header_error(self, column: str, problem: str) -> InputError:
        """Return an error that lists the columns."""
        names = " ".join(", ".join(filter(None, self.header))[:300].split())
        return InputError(self.file, "", column, f"{problem}; the header has {names or 'nothing'}")
