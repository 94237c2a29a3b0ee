"""Convert rows to a pandas or polars data frame."""

from __future__ import annotations

from importlib import import_module
from importlib.util import find_spec
from typing import TYPE_CHECKING, Any

from ..models.errors import KubestowError

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

type Frame = Any
"""A pandas or polars DataFrame: kubestow depends on neither."""


def frame(rows: Iterable[Mapping[str, Any]]) -> Frame:
    """Return rows as a pandas DataFrame, or a polars one if pandas is missing.

    Raises
    ------
    KubestowError
        If neither is installed.
    """
    table = list(rows)
    if find_spec("pandas") is not None:
        return import_module("pandas").DataFrame(table)
    if find_spec("polars") is not None:
        return import_module("polars").DataFrame(table, infer_schema_length=None)
    raise KubestowError("to_frame requires pandas or polars: pip install pandas")
