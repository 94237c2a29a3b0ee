"""The selected rows of a job table, stored by column, and what is wrong with them."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, NamedTuple

from ...models.errors import InputError
from . import cells
from .table import UnreadRow

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Mapping, Sequence

    from .cells import Cell
    from .table import Table

Value = str | int | float | bool
"""A value that a scenario compares with cells."""


class RowProblem(NamedTuple):
    """Why a row is invalid; `column` is empty if no single cell is at fault."""

    column: str
    message: str


def matches(cell: Cell, value: Value) -> bool:
    """Whether a cell has a value. pandas writes 1 as 1.0, and a day as its midnight."""
    text = cells.text_of(cell)
    if isinstance(value, bool):
        return text.lower() == str(value).lower()
    if isinstance(value, str):
        return text in (value, f"{value}.0", f"{value} 00:00:00")
    number = cells.number(text, "." if "." in text else ",")
    return number is not None and (number == value or (isinstance(value, float) and float(number) == value))


class Rows:
    """Reads the rows in which each column of `where` has one of its values, up to a limit.

    Attributes
    ----------
    numbers : list of int
        The number of each row in the file.
    problems : dict
        The first problem of each invalid row, by its number.
    notes : list of str
    is_cut : bool
        Whether the limit has left out rows.
    """

    def __init__(
        self, table: Table, names: Iterable[str], where: Mapping[str, Sequence[Value]], limit: int | None
    ) -> None:
        self.table = table
        self.numbers: list[int] = []
        self.problems: dict[int, RowProblem] = {}
        self.notes: list[str] = []
        self.is_cut = False
        self._columns: dict[str, list[Cell]] = {name: [] for name in (*where, *names)}
        self._decimals: dict[str, str] = {}
        self._read(where, limit)

    def _read(self, where: Mapping[str, Sequence[Value]], limit: int | None) -> None:
        left_out: Counter[str] = Counter()
        verdicts: list[dict[Cell, bool]] = [{} for _ in where]
        for number, row in self.table.rows([self.table.header.index(name) for name in self._columns]):
            if self.numbers and len(self.numbers) == limit:
                self.is_cut = True
                break
            if isinstance(row, UnreadRow):
                if row.is_invalid:
                    self.problems[number] = RowProblem("", row.reason)
                else:
                    left_out[row.reason] += 1
                continue
            is_selected = True
            for cell, values, verdict in zip(row, where.values(), verdicts, strict=False):
                if cell not in verdict:
                    verdict[cell] = any(matches(cell, value) for value in values)
                is_selected &= verdict[cell]
            if is_selected:
                self.numbers.append(number)
                for column, cell in zip(self._columns.values(), row, strict=True):
                    column.append(cell)
        self.notes += (f"{reason}, which are left out: {n:,}" for reason, n in left_out.items())
        for (name, values), verdict in zip(where.items(), verdicts, strict=True):
            self._check_values(name, values, verdict)

    def _check_values(self, name: str, values: Sequence[Value], verdict: Mapping[Cell, bool]) -> None:
        """Report a value that no row has, which may be misspelt."""
        selected = [cell for cell, is_selected in verdict.items() if is_selected]
        for value in values:
            if verdict and not any(matches(cell, value) for cell in selected):
                if not selected:
                    examples = ", ".join(map(cells.quoted, list(verdict)[:8]))
                    raise self.error(name, f"no row has the value {value!r}; its values include {examples}")
                self.notes.append(f"{name}: no row that was read has the value {value!r}")

    def __len__(self) -> int:
        """Return the number of rows."""
        return len(self.numbers)

    def __getitem__(self, name: str) -> list[Cell]:
        """Return the cells of a column."""
        return self._columns[name]

    def keep(self, positions: Sequence[int]) -> None:
        """Drop all other rows, with their problems."""
        for k in set(range(len(self))).difference(positions):
            self.problems.pop(self.numbers[k], None)
        self.numbers = [self.numbers[k] for k in positions]
        self._columns = {name: [column[k] for k in positions] for name, column in self._columns.items()}

    def decide_decimals(self, names: Collection[str], decimal: str) -> None:
        """Give each numeric column the scenario's decimal mark, or else one that it or the others prove."""
        marks = {name: {decimal} if decimal else cells.decimal_marks(set(self[name])) for name in names}
        of_table = {mark for each in marks.values() for mark in each}
        for name in names:
            proven = marks[name] or of_table
            self._decimals[name] = "?" if len(proven) > 1 else min(proven, default=self.table.decimal)

    def decimal(self, name: str) -> str:
        """Return the decimal mark of a numeric column, as `cells.number` takes it."""
        return self._decimals[name]

    def convert[T](self, name: str, parse: Callable[[Cell], T]) -> list[T | None]:
        """Parse each distinct cell of a column once. A ValueError makes its rows invalid, and gives None."""
        values: dict[Cell, T | None] = {}
        errors: dict[Cell, str] = {}
        for position, cell in enumerate(self[name]):
            if cell not in values:
                try:
                    values[cell] = parse(cell)
                except cells.ColumnError as error:
                    raise self.error(name, str(error), position) from None
                except ValueError as error:
                    values[cell], errors[cell] = None, str(error)
            if errors and cell in errors:
                self.reject(position, name, errors[cell])
        return [values[cell] for cell in self[name]]

    def reject(self, position: int, column: str, message: str) -> None:
        """Mark a row as invalid."""
        self.problems.setdefault(self.numbers[position], RowProblem(column, message))

    def is_valid(self, position: int) -> bool:
        """Whether a row has no problem so far."""
        return self.numbers[position] not in self.problems

    def error(self, column: str, message: str, position: int | None = None) -> InputError:
        """Return an error of a whole column, optionally with a row that shows it."""
        row = "" if position is None else f"row {self.numbers[position]}"
        return InputError(self.table.file, row, column, message)
