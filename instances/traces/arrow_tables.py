"""Open Parquet files and data frames as job tables, keeping the types of their columns."""

from __future__ import annotations

import os
from collections.abc import Mapping
from contextlib import contextmanager
from decimal import Decimal
from functools import partial
from hashlib import file_digest, sha256
from typing import TYPE_CHECKING, Any, Final

from ...models.errors import InputError
from ...models.inputs.scenario import SECOND
from ...models.protected_inputs import record_input
from .cells import Cell, Time
from .table import Table

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Sequence
    from pathlib import Path

PARQUET_MARK: Final = b"PAR1"
FRAME: Final = "data frame"
"""Stands for the file of a table that a program passes."""

_BATCH_ROWS: Final = 8192
_NANOSECONDS: Final = {"s": SECOND, "ms": 10**6, "us": 1000, "ns": 1}


@contextmanager
def _reading(file: str) -> Iterator[Any]:
    """Yield pyarrow, and report its errors as those of the table."""
    kind = "A data frame" if file == FRAME else "Parquet"
    try:
        import pyarrow as arrow
    except ImportError:
        raise InputError(file, "", "", f"{kind} needs pyarrow: pip install 'kubestow[study]'") from None
    try:
        yield arrow
    except (arrow.ArrowException, OSError, ValueError, OverflowError) as error:
        problem = "cannot be read" if file == FRAME else "is not valid Parquet"
        raise InputError(file, "", "", f"{problem}: {' '.join(str(error).split())[:200]}") from None


def parquet_file(file: str, digest: str, content: bytes) -> Table:
    """Open the content of a Parquet file."""
    with _reading(file) as arrow:
        from pyarrow import parquet

        # A thread of Arrow that releases a Python buffer while the interpreter exits aborts the process.
        reader = parquet.ParquetFile(arrow.BufferReader(content), pre_buffer=False)
        batches = partial(reader.iter_batches, _BATCH_ROWS, use_threads=False)
        return _table(file, digest, reader.schema_arrow.names, batches)


def parquet_parts(folder: Path) -> list[Path]:
    """Return the Parquet files in and below a folder, without the metadata that Spark and others add."""
    with _reading(str(folder)):
        return [
            path
            for path in sorted(folder.rglob("*"))
            if not any(name.startswith((".", "_")) for name in path.relative_to(folder).parts)
            and path.is_file()
            and _starts_with_mark(path)
        ]


def _starts_with_mark(path: Path) -> bool:
    with path.open("rb") as file:
        return path.suffix == ".parquet" or file.read(len(PARQUET_MARK)) == PARQUET_MARK


def parquet_folder(folder: Path, parts: Sequence[Path]) -> Table:
    """Open the parts of a folder as one table. Subfolders such as `team=a` supply a column."""
    with _reading(str(folder)) as arrow:
        from pyarrow import dataset

        digest = sha256()
        for part in parts:
            record_input(part)
            with part.open("rb") as file:
                digest.update(os.fsencode(part.relative_to(folder)) + file_digest(file, "sha256").digest())
        opened = partial(
            dataset.dataset, list(map(str, parts)), partitioning="hive", partition_base_dir=str(folder)
        )
        first = opened()
        # Arrow would take the first part's schema, and drop the columns that only later ones have.
        schemas = [first.schema, *(part.physical_schema for part in first.get_fragments())]
        table = opened(schema=arrow.unify_schemas(schemas, promote_options="permissive"))
        batches = partial(table.to_batches, batch_size=_BATCH_ROWS, use_threads=False)
        return _table(str(folder), digest.hexdigest(), table.schema.names, batches)


def frame_table(frame: Any) -> Table:
    """Open a data frame of pandas, Polars or Arrow, or a mapping from names to columns."""
    if any(getattr(getattr(frame, "index", None), "names", ())):  # pandas' named index is a column
        frame = frame.reset_index(allow_duplicates=True)
    names = (
        frame
        if isinstance(frame, Mapping)
        else getattr(frame, "column_names", getattr(frame, "columns", None))
    )
    if names is None:
        raise InputError(FRAME, "", "", f"must be a data frame or a mapping, not {type(frame).__name__}")
    keys = {str(name): name for name in names}

    def batches(columns: Sequence[str]) -> Iterable[Any]:
        with _reading(FRAME) as arrow:
            table = arrow.table({name: _array(arrow, name, frame[keys[name]]) for name in columns})
            return list(table.to_batches(_BATCH_ROWS))

    return _table(FRAME, "", list(map(str, names)), batches)


def _array(arrow: Any, name: str, column: Any) -> Any:
    if isinstance(column, arrow.Array | arrow.ChunkedArray):
        return column
    if isinstance(column, str) or not hasattr(column, "__len__"):
        raise InputError(FRAME, "", name, f"must be a column, not {type(column).__name__}")
    try:
        return column.to_arrow() if hasattr(column, "to_arrow") else arrow.array(column, from_pandas=True)
    except arrow.ArrowException, TypeError, OverflowError:  # its values have different types
        return arrow.array(["" if value is None else str(value) for value in column])


def _table(file: str, digest: str, names: list[str], batches: Callable[..., Iterable[Any]]) -> Table:
    def rows(positions: Sequence[int]) -> Iterator[tuple[int, Sequence[Cell]]]:
        selected = [names[k] for k in positions]
        with _reading(file) as arrow:
            records = (
                record
                for batch in batches(columns=selected)
                for record in zip(*(_cells(arrow, file, n, batch.column(n)) for n in selected), strict=True)
            )
            yield from enumerate(records, start=1)

    return Table(file, digest, [name.strip() for name in names], rows)


def _cells(arrow: Any, file: str, name: str, array: Any) -> list[Cell]:
    types = arrow.types
    if types.is_dictionary(array.type):
        array = arrow.array(array.dictionary.to_pylist(), array.type.value_type).take(array.indices)
    if types.is_date(array.type):
        array = array.cast(arrow.timestamp("ms"))
    elif types.is_float16(array.type):
        array = array.cast(arrow.float32())
    kind = array.type
    convert: Callable[[Any], Cell]
    if types.is_nested(kind):
        raise InputError(file, "", name, f"has the type {kind}; a cell must be a single value")
    if types.is_timestamp(kind) or types.is_duration(kind):
        offset = 0 if getattr(kind, "tz", None) else None
        convert = partial(_time, _NANOSECONDS[kind.unit], types.is_timestamp(kind), offset)
        array = array.cast(arrow.int64())
    elif types.is_floating(kind):  # its shortest spelling is 0.4 also in 32 bits
        array, convert = array.cast(arrow.string()), _real
    else:
        convert = _plain
    return ["" if value is None else convert(value) for value in array.to_pylist()]


def _time(unit: int, is_date: bool, utc_offset: int | None, value: int) -> Time:
    return Time(value * unit, is_date, utc_offset)


def _real(text: str) -> Cell:
    value = Decimal(text)
    return "" if value.is_nan() else value if value.is_finite() else text


def _plain(value: Any) -> Cell:
    if isinstance(value, bytes):
        return value.decode(errors="replace").strip()
    if isinstance(value, bool):
        return str(value)
    return value if isinstance(value, int | Decimal) else str(value).strip()
