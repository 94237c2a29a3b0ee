"""Read the arrivals and run times of a job table. Arrival, start and end share one clock."""

from __future__ import annotations

import re
from dataclasses import dataclass, replace
from itertools import pairwise
from typing import TYPE_CHECKING, Final

from ...models.inputs.scenario import SECOND
from . import cells
from .cells import DAY, Time

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from .cells import Cell, Number
    from .job_columns import Column, JobColumns
    from .job_rows import Rows

MAX_TIME: Final = 10**9 * SECOND
UNIX_TIMES_FROM: Final = 10**8 * SECOND
"""If even the first arrival is later than this, three years, the times are dates."""

_INSTANTS: Final = ("arrival", "start", "end")
_YEAR_2200: Final = 7_258_118_400 * SECOND
_SERIAL_DAYS: Final = (36_526, 54_789)  # a spreadsheet's numbers for the years 2000 to 2049
_COMPACT_DATE: Final = re.compile(r"(19[7-9]|20\d)\d(0[1-9]|1[0-2])([0-2]\d|3[01])([0-2]\d([0-5]\d){0,2})?")
_COMPACT_FORMATS: Final = {8: "%Y%m%d", 10: "%Y%m%d%H", 12: "%Y%m%d%H%M", 14: "%Y%m%d%H%M%S"}
_CLOCK_SKEW: Final = 60 * SECOND  # between the machines that record an arrival and a start


@dataclass(frozen=True, slots=True)
class JobTimes:
    """Each row's arrival and run time in nanoseconds, or None, and the arrival's column as it was read.

    `clipped` has the numbers of the rows whose arrival or end lies outside the table, by that subject.
    """

    arrivals: list[int | None]
    run_times: list[int | None]
    clock: Column
    clipped: Mapping[str, set[int]]


def read_times(rows: Rows, columns: JobColumns, *, has_origin: bool, clips: bool) -> JobTimes:
    """Read the time columns, and reject the rows whose times are invalid.

    Parameters
    ----------
    has_origin : bool
        Whether the scenario sets `origin`. A column with a unit may then count from any year.
    clips : bool
        Whether a job without an arrival or end was running when the table begins or ends.
    """
    fields = _on_one_clock(rows, columns.fields)
    times = {
        subject: _instants(rows, column, checks_year=not (has_origin and column.unit))
        for subject, column in fields.items()
    }
    _check_zones(rows, fields, times)
    _check_midnight(rows, fields["arrival"], times["arrival"])
    instants = {subject: _nanoseconds(each) for subject, each in times.items()}
    known = {subject: [time for time in each if time is not None] for subject, each in instants.items()}
    for subject, each in known.items():
        if each and known["arrival"] and abs(_median(each) - _median(known["arrival"])) >= MAX_TIME / 2:
            message = f"is years away from {fields['arrival'].name}; both must count from the same origin"
            raise rows.error(fields[subject].name, message)
    clipped = _clip(rows, instants) if clips and "end" in instants and known["arrival"] else {}
    _require(rows, fields["arrival"], instants["arrival"])
    column = columns.fields.get("duration")
    run_times = _durations(rows, column) if column else _lifetimes(rows, fields, instants, columns.is_openb)
    for position, run_time in enumerate(run_times):
        if run_time is not None and run_time >= MAX_TIME:
            message = "gives a run time of over 30 years; check the column's unit"
            rows.reject(position, (column or fields["end"]).name, message)
    return JobTimes(instants["arrival"], run_times, fields["arrival"], clipped)


def _nanoseconds(times: Sequence[Time | None]) -> list[int | None]:
    return [None if time is None else time.nanoseconds for time in times]


def _median(values: Sequence[int]) -> int:
    return sorted(values)[len(values) // 2]


def _on_one_clock(rows: Rows, fields: Mapping[str, Column]) -> dict[str, Column]:
    """Give the columns of arrival, start and end the unit or format that one of them has or shows."""
    columns = {subject: fields[subject] for subject in _INSTANTS if subject in fields}
    unit = next((each.unit for each in columns.values() if each.unit), None)
    date_format = next((each.date_format for each in columns.values() if each.date_format), "")
    for subject, column in columns.items():
        if column.unit or column.date_format:
            continue
        present = [cell for cell in rows[column.name] if not cells.is_missing(cell)]
        if date_format and any(_has_format(cell, date_format) for cell in present[:20]):
            columns[subject] = replace(column, date_format=date_format)
        elif unit:
            columns[subject] = replace(column, unit=unit)
        elif present:
            columns[subject] = replace(column, date_format=_compact_format(rows, column, present))
    return columns


def _has_format(cell: Cell, date_format: str) -> bool:
    try:
        return bool(cells.time(cell, "", date_format))
    except ValueError:
        return False


def _compact_format(rows: Rows, column: Column, present: Sequence[Cell]) -> str:
    """Return the format of dates such as 20260301085959, if the column has those."""
    length = len(cells.text_of(present[0]))
    n_others = 0
    for text in map(cells.text_of, present):
        n_others += len(text) != length or not _COMPACT_DATE.fullmatch(text)
        if n_others > len(present) // 10:
            return ""
    date_format = _COMPACT_FORMATS[length]
    if length > 10:  # too large for seconds
        return date_format
    message = f"could be seconds or dates; give the column the unit s or the format '{date_format}'"
    raise rows.error(column.name, message)


def _parsed(rows: Rows, column: Column) -> list[Number | Time | None]:
    decimal, date_format = rows.decimal(column.name), column.date_format
    return rows.convert(
        column.name, lambda cell: None if cells.is_missing(cell) else cells.time(cell, decimal, date_format)
    )


def as_time(value: Number | Time, column: Column) -> Time:
    """Return a plain number in its column's unit."""
    if isinstance(value, Time):
        return value
    return Time(round(value * int(column.unit or SECOND)))


def _instants(rows: Rows, column: Column, *, checks_year: bool) -> list[Time | None]:
    """Read a column of dates or of offsets. A cell of the rarer kind is invalid."""
    values = _parsed(rows, column)
    times = [None if value is None else as_time(value, column) for value in values]
    present = [time for time in times if time]
    if not present:
        return times
    has_dates = 2 * sum(time.is_date for time in present) > len(present)
    median = _median([time.nanoseconds for time in present])
    if checks_year and not has_dates and median > _YEAR_2200:
        unit = "ms" if median < 10**13 * SECOND else "us" if median < 10**16 * SECOND else "ns"
        remedy = "check its unit" if column.unit else f"give it a unit, such as {unit}"
        raise rows.error(column.name, f"as Unix times, its numbers are after the year 2200; {remedy}")
    for position, time in enumerate(times):
        if time is None:
            continue
        if time.is_date != has_dates:
            problem = f"is {'no' if has_dates else 'a'} date, unlike most of its column"
        elif has_dates and not -MAX_TIME < time.nanoseconds < _YEAR_2200:
            problem = "is not a date between 1940 and 2200"
        elif not has_dates and time.nanoseconds < 0:
            problem = "must not be negative"
        else:
            continue
        rows.reject(position, column.name, f"{cells.quoted(rows[column.name][position])} {problem}")
        times[position] = None
    return times


def check_serial_days(rows: Rows, times: JobTimes) -> None:
    """Refuse arrivals without a unit that all look like a spreadsheet's dates."""
    low, high = _SERIAL_DAYS
    arrivals = [each for each in times.arrivals if each is not None]
    if not times.clock.unit and arrivals and all(low * SECOND <= each < high * SECOND for each in arrivals):
        column = times.clock.name
        if not any(isinstance(cell, Time) or ":" in str(cell) for cell in rows[column]):
            raise rows.error(
                column, "could be seconds or a spreadsheet's dates; give the column the unit s or d"
            )


def _check_zones(
    rows: Rows, fields: Mapping[str, Column], times: Mapping[str, Sequence[Time | None]]
) -> None:
    offsets = {name: {t.utc_offset for t in each if t and t.is_date} for name, each in times.items()}
    everywhere = {offset for each in offsets.values() for offset in each}
    if None in everywhere and len(everywhere) > 1:
        name = next(fields[subject].name for subject, each in offsets.items() if None in each)
        if any(everywhere):
            raise rows.error(
                name, "has dates without a time zone, though others have one; give all or none a zone"
            )
        rows.notes.append(f"{name}: dates without a time zone are read as UTC, like the others")


def _check_midnight(rows: Rows, column: Column, times: Sequence[Time | None]) -> None:
    """Refuse times of day that are in order except at midnight, which would be sorted wrongly."""
    arrivals = [time.nanoseconds for time in times if time]
    steps_back = [before - after for before, after in pairwise(arrivals) if after < before]
    are_clocks = (":" in str(cell) for cell, time in zip(rows[column.name], times, strict=True) if time)
    if steps_back and min(steps_back) > DAY / 2 and max(arrivals) < DAY and all(are_clocks):
        raise rows.error(column.name, "has times of day that pass midnight; add their dates")


def _clip(rows: Rows, instants: Mapping[str, list[int | None]]) -> dict[str, set[int]]:
    """Fill in the table's first and last time for the jobs that were running then."""
    known = [time for each in instants.values() for time in each if time is not None]
    first, last = min(known), max(known)
    arrivals, ends, starts = instants["arrival"], instants["end"], instants.get("start")
    clipped: dict[str, set[int]] = {"arrival": set(), "end": set()}
    # If only the first or last row has no times at all, it more likely holds units or totals.
    has_timeless_jobs = any(arrivals[k] is None and ends[k] is None for k in range(1, len(rows) - 1))
    for k in filter(rows.is_valid, range(len(rows))):
        is_job = has_timeless_jobs or ends[k] is not None
        if is_job and arrivals[k] is None and not (starts and starts[k] is not None):
            arrivals[k] = (starts or arrivals)[k] = first
            clipped["arrival"].add(rows.numbers[k])
        if ends[k] is None and (starts or arrivals)[k] is not None:
            ends[k] = last
            clipped["end"].add(rows.numbers[k])
    return clipped


def _require(rows: Rows, column: Column, values: Sequence[object]) -> None:
    for position, value in enumerate(values):
        if value is None:
            cell = rows[column.name][position]
            rows.reject(position, column.name, "required" if cell == "" else f"{cell!r} is a missing value")


def _durations(rows: Rows, column: Column) -> list[int | None]:
    times = [None if value is None else as_time(value, column) for value in _parsed(rows, column)]
    _require(rows, column, times)
    for position, time in enumerate(times):
        if time and (time.is_date or time.nanoseconds < 0):
            problem = "must not be a date" if time.is_date else "must not be negative"
            rows.reject(
                position, column.name, f"{problem}, but is {cells.quoted(rows[column.name][position])}"
            )
    return _nanoseconds(times)


def _lifetimes(
    rows: Rows, fields: Mapping[str, Column], instants: Mapping[str, list[int | None]], is_openb: bool
) -> list[int | None]:
    """Return the times from start to end."""
    arrivals, ends = instants["arrival"], instants["end"]
    starts = instants.get("start", arrivals)
    if is_openb:  # It has the lifetime of pods that were never scheduled, which serves as their run time.
        starts = [
            arrival if start is None else start for arrival, start in zip(arrivals, starts, strict=True)
        ]
    _require(rows, fields.get("start", fields["arrival"]), starts)
    _require(rows, fields["end"], ends)
    run_times: list[int | None] = [None] * len(rows)
    for position, (arrival, start, end) in enumerate(zip(arrivals, starts, ends, strict=True)):
        if arrival is None or start is None or end is None:
            continue
        if start < arrival - (_CLOCK_SKEW if arrival >= UNIX_TIMES_FROM else 0):
            rows.reject(position, fields["start"].name, "must not be before the job's arrival")
        elif end < start:
            rows.reject(position, fields["end"].name, "must not be before the job's start")
        run_times[position] = end - start
    return run_times
