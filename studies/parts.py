"""Encode and decode the result rows of a study's part files, as Parquet or CSV.

A *part* is a file in a study folder with the rows of one or more finished runs (`folder`).
"""

from __future__ import annotations

import csv
import io
from functools import cache
from typing import TYPE_CHECKING, Any, Final, Literal, get_args

from ..models.csv_cells import cell, text_of
from ..models.errors import KubestowError
from ..models.results.study_row import StudyRow

if TYPE_CHECKING:
    from collections.abc import Sequence
    from types import ModuleType

Format = Literal["parquet", "csv"]

COLUMNS: Final = tuple(field.alias or name for name, field in StudyRow.model_fields.items())
"""Names of the columns, in order: the fields of `models.results.study_row.StudyRow` as JSON spells them."""

INSTALL: Final = "pip install 'kubestow[study]'"


def encode(rows: Sequence[StudyRow], form: Format) -> bytes:
    """Return rows as a file of their own.

    Raises
    ------
    KubestowError
        If Parquet is requested and pyarrow is not installed.
    """
    documents = [row.model_dump(by_alias=True) for row in rows]
    if form == "parquet":
        arrow, parquet = _arrow()
        target = io.BytesIO()
        parquet.write_table(arrow.Table.from_pylist(documents, schema=_schema()), target)
        return target.getvalue()
    text = io.StringIO(newline="")
    # Quoting preserves any kind of newline in names.
    writer = csv.writer(text, lineterminator="\n", quoting=csv.QUOTE_NONNUMERIC)
    writer.writerow(COLUMNS)
    writer.writerows([cell(document[column]) for column in COLUMNS] for document in documents)
    return text.getvalue().encode()


def decode(content: bytes, form: Format) -> list[StudyRow]:
    """Return the rows of a file that `encode` made.

    Raises
    ------
    KubestowError
        As `encode`.
    ValueError
        If the data is invalid; includes pyarrow's and pydantic's errors.
    """
    if form == "parquet":
        arrow, parquet = _arrow()
        # A thread of Arrow that releases a Python buffer while the interpreter exits aborts the process.
        table = parquet.ParquetFile(arrow.BufferReader(content), pre_buffer=False).read(use_threads=False)
        records: list[dict[str, Any]] = table.to_pylist()
    else:
        lines = csv.DictReader(io.StringIO(content.decode(), newline=""))
        records = [
            {name: text_of(str(value)) if value else None for name, value in line.items()} for line in lines
        ]
        for line in records:  # an empty cell means None, except in this column
            line["inputHash"] = line.get("inputHash") or ""
    return [StudyRow.model_validate(line) for line in records]


def require(form: Format) -> None:
    """Require the package that a format needs.

    Raises
    ------
    KubestowError
        If it is not installed.
    """
    if form == "parquet":
        _arrow()


def _arrow() -> tuple[ModuleType, ModuleType]:
    try:
        import pyarrow as arrow
        import pyarrow.parquet as parquet
    except ImportError:
        raise KubestowError(f"a study in Parquet needs pyarrow: {INSTALL}, or --rows csv") from None
    return arrow, parquet


@cache
def _schema() -> Any:
    """Return the columns' types; a field that may be None is a column that may be null."""
    arrow, _ = _arrow()
    kinds = {bool: arrow.bool_(), int: arrow.int64(), float: arrow.float64()}
    fields = []
    for name, field in StudyRow.model_fields.items():
        members = get_args(field.annotation) or (field.annotation,)
        kind = next((kinds[member] for member in members if member in kinds), arrow.string())
        fields.append(arrow.field(field.alias or name, kind, nullable=type(None) in members))
    return arrow.schema(fields)
