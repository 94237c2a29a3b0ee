"""Select the rows of a job table by value and by arrival time."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import date
from typing import TYPE_CHECKING, Any

from . import cells
from .job_times import UNIX_TIMES_FROM, as_time

if TYPE_CHECKING:
    from ..parsing.field_reader import Section
    from .job_columns import Column
    from .job_rows import Value


def read_where(section: Section) -> dict[str, list[Value]]:
    """Read the field `where`: for each column, the values that select a row."""
    where = {}
    for name, value in section.mapping("where").items():
        values = value if isinstance(value, list) else [value]
        if not values or any(isinstance(each, list | dict) for each in values):
            raise section.error(f"where.{name}", "must be a value or a list of values")
        where[str(name)] = [
            "" if each is None else str(each) if isinstance(each, date) else each for each in values
        ]
    return where


@dataclass(frozen=True, slots=True)
class Window:
    """The arrival times from `begin` up to `end`, in the table's nanoseconds; None is unbounded."""

    begin: int | None = None
    end: int | None = None

    def __contains__(self, time: int) -> bool:
        """Whether a job that arrives then is selected."""
        return (self.begin is None or self.begin <= time) and (self.end is None or time < self.end)


def read_window(section: Section, clock: Column, first_arrival: int) -> Window:
    """Read the section `window`. In a table of dates, a duration counts from the first arrival."""
    has_dates = first_arrival >= UNIX_TIMES_FROM

    def bound(value: Any) -> int:
        try:
            time = as_time(cells.time(str(value), ".", clock.date_format), clock)
        except ValueError:
            time = as_time(cells.time(str(value), "."), clock)
        if time.is_date and not has_dates:
            raise ValueError(f"is a date, but {clock.name} has none; write a time such as 24h")
        is_offset = has_dates and not time.is_date and time.nanoseconds < UNIX_TIMES_FROM
        return time.nanoseconds + (first_arrival if is_offset else 0)

    window = Window(section.parsed("from", bound, None), section.parsed("to", bound, None))
    section.close()
    if window.begin is not None and window.end is not None and window.end <= window.begin:
        raise section.error("to", "must be later than from")
    return window
