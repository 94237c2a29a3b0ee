"""The description of a benchmark, and the registry of all benchmarks."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

Case = Mapping[str, Any]
Row = Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class Column:
    """A column of a benchmark's table.

    Attributes
    ----------
    heading : str
    cell : str
        A `str.format` template over the case's arguments and measurements, such as `"{nodes:,}"`.
        `peak_mb`, the peak memory of the case's process, is always available.
    """

    heading: str
    cell: str


@dataclass(frozen=True, slots=True)
class FurtherTable:
    """A second table, with its introduction in Markdown. It has the rows that have the key `only_with`."""

    description: str
    columns: tuple[Column, ...]
    only_with: str


@dataclass(frozen=True, slots=True)
class BenchSpec:
    """One benchmark: a table with a row for each case, and a section of the manual or of `results.md`.

    Attributes
    ----------
    name : str
        Used in the section's markers and on the command line.
    title : str
    description : str
        The instances and columns, in Markdown.
    cases : tuple of mapping
        The arguments of `measure`, row by row.
    quick_cases : tuple of mapping
        Cases for smoke tests, which take about a second in total.
    measure : callable
        Runs one case in a separate process and returns its measurements. It must be defined in
        `benchmarks`, so that the child process can import it. A row is the case plus its measurements;
        rows are stored under these keys in `results/`.
    columns : tuple of Column
    table_rows : callable, optional
        Converts measured rows to table rows, for example to aggregate many cases.
    draw : callable, optional
        Draws a picture of the measured rows into a file, which the section then shows.
    skip_reason : callable, optional
        Returns why the full cases cannot run, such as missing data, or an empty string.
    further_table : FurtherTable, optional
    """

    name: str
    title: str
    description: str
    cases: tuple[Case, ...]
    quick_cases: tuple[Case, ...]
    measure: Callable[..., Row]
    columns: tuple[Column, ...]
    table_rows: Callable[[Sequence[Row]], Sequence[Row]] | None = None
    draw: Callable[[Sequence[Row], Path], None] | None = None
    skip_reason: Callable[[], str] | None = None
    further_table: FurtherTable | None = None


SPECS: Final[dict[str, BenchSpec]] = {}


def register(spec: BenchSpec) -> BenchSpec:
    """Add a benchmark to the registry."""
    if spec.name in SPECS:
        raise ValueError(f"two benchmarks are called {spec.name!r}")
    SPECS[spec.name] = spec
    return spec
