"""Read the rows of CSV files, with errors that name the file, row and column."""

import csv
import io
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import islice
from typing import NoReturn

from ...models.errors import InputError
from .documents import as_utf8

# The most digits that always fit an int64.
_DIGITS = 18
# The heading is looked for among this many first lines.
HEADING_WITHIN = 20


class CsvRow:
    """A row of a file by column; errors name file, row and column."""

    def __init__(self, file: str, number: int, cells: Mapping[str, str]) -> None:
        self._file = file
        self.number = number
        self._cells = cells

    def text(self, column: str) -> str:
        """Return a cell without the blanks around it; empty if the file has no such column."""
        return self._cells.get(column, "").strip()

    def count(self, column: str) -> int:
        """Return a cell as a non-negative integer."""
        value = self.text(column).removesuffix(".0")  # pandas writes 8.0
        if not value.isascii() or not value.isdigit() or len(value) > _DIGITS:
            self.fail(column, f"must be an integer, not {value[:40]!r}")
        return int(value)

    def fail(self, column: str, message: str) -> NoReturn:
        """Raise an error about a cell, or about the whole row if `column` is empty."""
        raise InputError(self._file, f"row {self.number}", column, message)


def rows_of(path: str, content: bytes, columns: Sequence[str], name: str) -> Iterator[CsvRow]:
    """Yield the rows below the heading of a file separated by commas, semicolons or tabs.

    Parameters
    ----------
    columns : sequence of str
        The required columns, in any order; other columns are allowed.
    name : str
        The key column, whose cells must be non-empty and unique; empty if there is none.

    Raises
    ------
    InputError
        For a file that is not CSV, lacks a column or repeats a name.
    """
    lines = list(io.StringIO(as_utf8(path, content).decode(), newline=None))
    start, delimiter = find_heading(lines, columns)
    records = csv_records(path, lines, start, delimiter)
    heading = [column_name(cell) for cell in next(records, (0, []))[1]]
    if missing := [column for column in columns if column not in heading]:
        raise InputError(path, f"row {start + 1}", missing[0], "no such column in the header")
    seen: dict[str, int] = {}
    for number, cells in records:
        row = CsvRow(path, number, dict(zip(heading, cells, strict=False)))
        if len(cells) != len(heading):
            row.fail("", f"has {len(cells)} cells but the header has {len(heading)}")
        key = row.text(name) if name else str(number)
        if not key:
            row.fail(name, "required")
        if key in seen:
            row.fail(name, f"{key!r} already appears in row {seen[key]}")
        seen[key] = number
        yield row


def csv_records(
    file: str, lines: Iterable[str], start: int, delimiter: str
) -> Iterator[tuple[int, list[str]]]:
    """Yield the line number and cells of each non-empty record after `start` lines, or raise InputError."""
    rest = islice(lines, start, None)
    reader = csv.reader(rest, delimiter=delimiter, skipinitialspace=True, strict=True)
    try:
        for cells in reader:
            if "".join(cells).strip() not in ("", "```"):  # or the end of a Markdown code block
                yield start + reader.line_num, cells
    except csv.Error as error:
        raise InputError(file, f"row {start + reader.line_num}", "", f"is not CSV: {error}") from None


def column_name(cell: str) -> str:
    """Return the name of a column as it is compared: in lower case, with underscores for spaces."""
    return cell.strip().strip('"').lower().replace(" ", "_")


def find_heading(lines: Sequence[str], columns: Sequence[str], delimiters: str = ",;\t") -> tuple[int, str]:
    """Return the line and delimiter that name the most columns; spreadsheets put titles above the heading."""

    def columns_named(choice: tuple[int, str]) -> int:
        row, delimiter = choice
        return len({*map(column_name, lines[row].split(delimiter))} & {*columns})

    choices = ((row, delimiter) for row in range(min(len(lines), HEADING_WITHIN)) for delimiter in delimiters)
    return max(choices, key=columns_named, default=(0, ","))
