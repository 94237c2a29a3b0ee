"""Open a job table: recognise its format, and read delimited text."""

from __future__ import annotations

import io
from functools import partial
from hashlib import sha256
from itertools import dropwhile, islice, product
from typing import TYPE_CHECKING, Final

from ...models.errors import InputError
from ..parsing.documents import as_utf8
from ..parsing.files import read_file
from ..parsing.rows import HEADING_WITHIN, column_name, csv_records, find_heading
from . import sacct, swf
from .arrow_tables import PARQUET_MARK, parquet_file, parquet_folder, parquet_parts
from .table import Table, UnreadRow

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence
    from pathlib import Path

_DELIMITERS: Final = ",;\t|"
_OTHER_FORMATS: Final = "read it in Python, and pass a data frame to ks.load_scenario"


def open_table(path: Path, likely_columns: Sequence[str], header: Sequence[str] = ()) -> Table:
    """Open a table. `likely_columns` identify a CSV file's header, and `header` supplies a missing one."""
    if path.suffix.lower() in (".xlsx", ".xls", ".ods"):
        raise InputError(str(path), "", "", "is a spreadsheet; save it as CSV")
    if path.is_dir():
        if parts := parquet_parts(path):
            return parquet_folder(path, parts)
        raise InputError(str(path), "", "", "is a folder without Parquet files; name one table")
    file, content = read_file(path, "one table")
    digest = sha256(content).hexdigest()
    if content.startswith(PARQUET_MARK):
        return parquet_file(file, digest, content)
    content = as_utf8(file, content)

    def lines() -> Iterator[tuple[int, str]]:
        return enumerate(io.TextIOWrapper(io.BytesIO(content), "utf-8", newline=None), start=1)

    if swf.is_swf(lines()):
        return swf.open_swf(file, digest, lines, header)
    top = list(islice((line for line in lines() if not line[1].startswith("#")), HEADING_WITHIN))
    if header:
        headings = [(top[0][0] - 1, sacct.named_fields(header, [text for _, text in top]))] if top else []
    else:
        headings = [(number, sacct.fields_of(text)) for number, text in top]
    number, fields = next((each for each in headings if each[1]), (0, []))
    if fields:
        return sacct.open_sacct(file, digest, fields, lambda: islice(lines(), number, None))
    is_mapped = header or "submit" in map(column_name, likely_columns)
    if not is_mapped and (table := _resaved_sacct(file, digest, lines, top)):
        return table
    start, delimiter = _first_line(lines, [column_name(name) for name in likely_columns], header)
    _, first = next(islice(lines(), start, None), (0, ""))
    if first.lstrip().startswith(("{", "[")) and not header and path.suffix.lower() != ".csv":
        raise InputError(file, "", "", f"is JSON, not a table; {_OTHER_FORMATS}")
    records = partial(_records, file, lines, start, delimiter)
    names = [name.strip() for name in header or next(records(), (0, []))[1]]
    if names:
        names[0] = names[0].lstrip("# ") or names[0]  # NumPy writes the header as a comment
    # Spreadsheets use semicolons in the countries where a comma is the decimal mark.
    return Table(file, digest, names, partial(_rows, records, names), "?" if delimiter == ";" else "")


def _resaved_sacct(
    file: str, digest: str, lines: Callable[[], Iterator[tuple[int, str]]], top: Sequence[tuple[int, str]]
) -> Table | None:
    """Open sacct's output with another delimiter, quotes or case, as from a spreadsheet; else None."""

    def as_sacct(start: int, delimiter: str) -> Iterator[tuple[int, str]]:
        return ((row, "|".join(cells)) for row, cells in _records(file, lines, start, delimiter))

    for (number, text), delimiter in product(top, _DELIMITERS):
        names = [name.strip('" \n') for name in text.split(delimiter)]
        if "arrival" not in map(column_name, names) and (fields := sacct.respelled_fields(names)):
            return sacct.open_sacct(file, digest, fields, partial(as_sacct, number, delimiter))
    return None


def _first_line(
    lines: Callable[[], Iterator[tuple[int, str]]], likely_columns: Sequence[str], header: Sequence[str]
) -> tuple[int, str]:
    """Return the position of the header, or of the first row if the file has none, and the delimiter."""
    first = list(islice(dropwhile(lambda line: line[1].startswith("#"), lines()), HEADING_WITHIN))
    start, texts = first[0][0] - 1 if first else 0, [text for _, text in first]
    if header:
        return start, max(_DELIMITERS, key="".join(texts).count)
    comment = next(islice(lines(), start - 1, None))[1].lstrip("# ") if start else ""
    # The last comment is the header only if it names more columns than any other line.
    candidates = [*texts[: HEADING_WITHIN - 1], comment]
    position, delimiter = find_heading(candidates, likely_columns, _DELIMITERS)
    if not {*map(column_name, candidates[position].split(delimiter))} & {*likely_columns}:
        delimiter = max(_DELIMITERS, key=candidates[position].count)
    return start - 1 if start and position == len(candidates) - 1 else start + position, delimiter


def _records(
    file: str, lines: Callable[[], Iterator[tuple[int, str]]], start: int, delimiter: str
) -> Iterator[tuple[int, list[str]]]:
    return csv_records(file, (text for _, text in lines()), start, delimiter)


def _rows(
    records: Callable[[], Iterator[tuple[int, list[str]]]], header: Sequence[str], positions: Sequence[int]
) -> Iterator[tuple[int, list[str] | UnreadRow]]:
    """Yield the rows, without the header, which joined files repeat."""
    names = [_plain(name) for name in header]
    for number, cells in records():
        if len(cells) != len(header):
            yield number, UnreadRow(f"has {len(cells)} cells but the header has {len(header)}")
        elif _plain(cells[-1]) != names[-1] or list(map(_plain, cells)) != names:
            # An apostrophe makes a spreadsheet keep a cell as text.
            yield number, [cells[k].strip().removeprefix("'") for k in positions]


def _plain(cell: str) -> str:
    return column_name(cell.lstrip("\ufeff# "))
