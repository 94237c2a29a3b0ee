"""A table of strings, and the cells that all tables of a study share."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...models.results.study_report import StudyReport

MIN_INSTANCES: Final = 10
UNRELIABLE: Final = f"intervals from fewer than {MIN_INSTANCES} instances are unreliable"


class Table(NamedTuple):
    """A titled table.

    Attributes
    ----------
    title, note : str
        The optional note explains the numbers.
    columns : sequence of str
    rows : sequence of sequences of str
    text_columns : int
        The number of leading text columns; the rest are numeric.
    name : str
        Selects it in `--table`.
    second_half : int
        The column before which it is best split in a narrow terminal; 0 for none.
    """

    title: str
    columns: Sequence[str]
    rows: Sequence[Sequence[str]]
    text_columns: int
    note: str = ""
    name: str = ""
    second_half: int = 0


def interval_heading(report: StudyReport) -> str:
    """Return the heading of a column of confidence intervals."""
    return f"{100 * report.confidence:g} % interval"


def format_p_value(value: float | None) -> str:
    """Return a p-value with three decimals; empty if there is none."""
    if value is None:
        return ""
    return f"{value:.3f}" if value >= 0.001 else "< 0.001"
