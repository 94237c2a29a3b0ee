"""Read numbers, times and quantities from the cells of a table, as people and spreadsheets write them.

A cell is text, or a value of the type that its format stores. Every function raises ValueError, with a
remedy, for an invalid cell.
"""

import re
from collections.abc import Iterable
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from fractions import Fraction
from typing import Final, NamedTuple

from ...models.inputs.scenario import SECOND
from ...models.kubernetes.base import parse_duration
from ...models.kubernetes.quantity import parse_quantity


class Time(NamedTuple):
    """A duration, or a date since 1970, in nanoseconds. `utc_offset` is in seconds, if a date has a zone."""

    nanoseconds: int
    is_date: bool = False
    utc_offset: int | None = None


Number = int | Fraction
Cell = str | int | Decimal | Time
"""An empty string is an empty cell."""


class ColumnError(ValueError):
    """A cell shows that its whole column may be misread, so skipping the row would not help."""


DAY: Final = 86_400 * SECOND
_NUMBER: Final = re.compile(r"[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d{1,2})?", re.ASCII)
_WITH_SEPARATORS: Final = re.compile(r"[+-]?,?\d[\d.,]*([eE][+-]?\d{1,2})?", re.ASCII)
_SPACED_GROUPS: Final = re.compile(r"[+-]?\d{1,3}([ \u00a0\u202f'’]\d{3})+([.,]\d+)?", re.ASCII)
_GROUPED: Final = {mark: re.compile(rf"[+-]?[1-9]\d{{0,2}}(\{mark}\d{{3}})+", re.ASCII) for mark in ".,"}
_OTHER_MARK: Final = {".": ",", ",": "."}
# As in Slurm (2-03:00:00), pandas (2 days 03:00:00) and spreadsheets (51:00:00).
_CLOCK: Final = re.compile(r"(?:(\d+)(?:-| days?,? ))?(\d+):([0-5]\d):([0-5]\d(?:[.,]\d+)?)", re.ASCII)
_DAYS: Final = re.compile(r"(\d+(?:\.\d+)?)d(?:ays?)?(\d.*)?", re.ASCII)
_YEAR_FIRST: Final = re.compile(r"(\d{4})[-/.](\d\d?)[-/.](\d\d?)(?:[ T](\d\d?)(:.*))?", re.ASCII)
_OTHER_DATE: Final = re.compile(r"\d+[-/.]\w+[-/.]\d+(?![\d.,])|\d* ?[A-Za-z]{3,}.*(19|20)\d\d")
_EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
_MISSING: Final = frozenset(("", "na", "n/a", "nan", "nat", "null", "none", "<na>", "-", "\\n"))
_MAX_LENGTH: Final = 64
_MIN_MEMORY: Final = 2**20


def is_missing(cell: Cell) -> bool:
    """Whether a cell has no value, in a column that is not text. A formula's error, `#N/A`, is invalid."""
    return isinstance(cell, str) and cell.lower() in _MISSING


def text_of(cell: Cell) -> str:
    """Return a cell as text."""
    if isinstance(cell, Time):
        with suppress(OverflowError):
            delta = timedelta(microseconds=cell.nanoseconds // 1000)
            return f"{_EPOCH + delta:%Y-%m-%d %H:%M:%S}" if cell.is_date else str(delta)
        return f"{cell.nanoseconds // SECOND}s"
    return str(int(cell) if isinstance(cell, Decimal) and cell == cell.to_integral_value() else cell)


def quoted(cell: Cell) -> str:
    """Return the start of a cell, for a message."""
    return repr(text_of(cell)[:40])


def decimal_marks(cells: Iterable[Cell]) -> set[str]:
    """Return the decimal marks that some cells prove; 1,500 proves none."""
    marks = set()
    for cell in cells:
        if isinstance(cell, str) and ("." in cell or "," in cell) and _WITH_SEPARATORS.fullmatch(cell):
            last = cell[max(cell.rfind("."), cell.rfind(","))]
            if not _GROUPED[last].fullmatch(cell):
                marks |= {last} if cell.count(last) == 1 else set()
            elif cell.count(last) > 1:
                marks.add(_OTHER_MARK[last])
    return marks


def number(cell: Cell, decimal: str) -> Number | None:
    """Return a plain number, or None if the cell is something else.

    `decimal` is the decimal mark. It is empty if unknown, and `?` if even a point may separate thousands.
    """
    if not isinstance(cell, str):
        return None if isinstance(cell, Time) else cell if isinstance(cell, int) else Fraction(cell)
    if len(cell) > _MAX_LENGTH:
        return None
    if (digits := cell.removesuffix(".0")).isascii() and digits.isdigit():  # pandas writes 8.0
        return int(digits)
    text = cell.replace("\u2212", "-")
    if _SPACED_GROUPS.fullmatch(text):
        return Fraction(re.sub(r"[^\d.,+-]", "", text).replace(",", "."))
    if _WITH_SEPARATORS.fullmatch(text):
        text = _with_decimal_point(text, decimal)
    return Fraction(text) if _NUMBER.fullmatch(text) else None


def _with_decimal_point(text: str, decimal: str) -> str:
    marks = re.findall("[.,]", text)
    if not marks:
        return text
    if decimal not in _OTHER_MARK:
        is_point_decimal, decimal = not decimal, marks[-1]
        if _GROUPED[decimal].fullmatch(text):
            if len(marks) > 1:
                return text.replace(decimal, "")
            if decimal == "," or not is_point_decimal:
                raise ColumnError(f"{text!r} is ambiguous; set the table's decimal to '.' or ','")
    whole, mark, fraction = text.partition(decimal)
    separator = _OTHER_MARK[decimal]
    if separator in whole and not _GROUPED[separator].fullmatch(whole):
        return ""
    return whole.replace(separator, "") + ("." if mark else "") + fraction


def integer(cell: Cell, decimal: str, low: int, high: int) -> int:
    """Return an integer within bounds."""
    value = number(cell, decimal)
    if value is None or value.denominator != 1 or not low <= value <= high:
        raise ValueError(f"must be an integer from {low} to {high}, not {quoted(cell)}")
    return int(value)


def time(cell: Cell, decimal: str, date_format: str = "") -> Number | Time:
    """Return a date, a duration, or a plain number, whose unit is the column's."""
    if isinstance(cell, Time):
        return cell
    if date_format:
        try:
            return date(datetime.strptime(text_of(cell), date_format))
        except ValueError, re.error:
            raise ValueError(f"{quoted(cell)} does not have the format {date_format}") from None
    text = str(cell)
    if text[4:8:3] == "--":  # the usual form, quickly
        with suppress(ValueError):
            return date(datetime.fromisoformat(text))
    if (value := number(cell, decimal)) is not None:
        return value
    if match := _YEAR_FIRST.fullmatch(re.sub(" (UTC|GMT)$", "Z", text)):
        year, month, day, hour, rest = match.groups()
        with suppress(ValueError):
            return date(datetime.fromisoformat(f"{year}-{month:0>2}-{day:0>2}T{hour or 0:0>2}{rest or ''}"))
    if len(text) <= _MAX_LENGTH and _OTHER_DATE.match(text) and not _CLOCK.fullmatch(text):
        raise ValueError(
            f"{quoted(cell)} is not a date such as 2026-03-01 08:00:00; "
            "give the column a format such as '%d/%m/%Y %H:%M'"
        )
    return Time(_duration(text))


def date(moment: datetime) -> Time:
    """Return a date. One without a time zone is in UTC."""
    offset = moment.utcoffset()
    since_1970 = moment.replace(tzinfo=moment.tzinfo or UTC) - _EPOCH
    return Time(
        since_1970 // timedelta(microseconds=1) * 1000,
        True,
        None if offset is None else int(offset.total_seconds()),
    )


def _duration(text: str) -> int:
    if len(text) <= _MAX_LENGTH:
        if clock := _CLOCK.fullmatch(text):
            minutes = (int(clock[1] or 0) * 24 + int(clock[2])) * 60 + int(clock[3])
            return round((minutes * 60 + Fraction(clock[4].replace(",", "."))) * SECOND)
        spelled = text.replace(" ", "").replace("min", "m")
        with suppress(ValueError, OverflowError):
            if days := _DAYS.fullmatch(spelled):
                return round(Fraction(days[1]) * DAY + parse_duration(days[2] or 0) * SECOND)
            return round(parse_duration(spelled) * SECOND)
    raise ValueError(f"must be a time such as 90, 1h30m or 01:30:00, not {quoted(text)}")


def quantity(cell: Cell, unit: Fraction | None, decimal: str, *, is_bytes: bool) -> Fraction:
    """Return a non-negative amount of a resource; a plain number counts `unit`."""
    text = text_of(cell)[:_MAX_LENGTH]
    if (value := number(cell, decimal)) is None:
        # Spreadsheets and people write 16 GiB for Kubernetes' 16Gi.
        value = parse_quantity(re.sub(r" ?([kKMGTP]i?)B?$", r"\1", text) if is_bytes else text)
        if is_bytes and value and text.endswith("m"):
            raise ColumnError(f"{text} would be thousandths of a byte; write {text[:-1]}Mi")
    elif unit is not None:
        value *= unit
    elif is_bytes and 0 < value < _MIN_MEMORY:
        raise ColumnError(f"{text} would be bytes; write {text}Gi or {text}Mi, or give the column a unit")
    if not 0 <= value < 2**60:
        raise ValueError(f"must be a non-negative amount below 1Ei, not {quoted(cell)}")
    return Fraction(value)
