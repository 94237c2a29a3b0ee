"""Write the table of a simulation's jobs as CSV or Parquet."""

import csv
import io
from collections.abc import Mapping, Sequence

from ...models.csv_cells import cell
from ...models.errors import KubestowError


def check_table_name(path: str) -> None:
    """Raise KubestowError if a table cannot be written in the format of a file name."""
    if not path.lower().endswith((".csv", ".parquet")):
        raise KubestowError(f"{path}: the file name must end in .csv or .parquet")
    if path.lower().endswith(".parquet"):
        try:
            import pyarrow  # noqa: F401
        except ImportError:
            raise KubestowError(f"{path}: Parquet needs pyarrow: pip install 'kubestow[study]'") from None


def table_content(path: str, rows: Sequence[Mapping[str, object]]) -> bytes:
    """Return the bytes of a table whose rows may lack some of its columns."""
    columns = list(dict.fromkeys(name for row in rows for name in row))
    if path.lower().endswith(".parquet"):
        import pyarrow as arrow
        from pyarrow import parquet

        buffer = io.BytesIO()
        parquet.write_table(arrow.table({name: [row.get(name) for row in rows] for name in columns}), buffer)
        return buffer.getvalue()
    text = io.StringIO()
    writer = csv.writer(text, lineterminator="\n")
    writer.writerow(columns)
    writer.writerows([cell(row.get(name)) for name in columns] for row in rows)
    return text.getvalue().encode()
