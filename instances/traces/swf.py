"""Read the Standard Workload Format of the Parallel Workloads Archive.

Source: https://www.cs.huji.ac.il/labs/parallel/workload/swf.html, version 2.2.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

from ...models.errors import InputError
from .table import Table, UnreadRow

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Sequence

FIELDS: Final = (
    "name",
    "arrival",
    "wait",
    "duration",
    "cpu",
    "cpu_time",
    "used_memory",
    "requested_cpu",
    "requested_time",
    "requested_memory",
    "status",
    "user",
    "group",
    "executable",
    "queue",
    "partition",
    "preceding_job",
    "think_time",
)
_DURATION, _CPU, _REQUESTED_CPU, _STATUS = map(FIELDS.index, ("duration", "cpu", "requested_cpu", "status"))
_PARTIAL_EXECUTIONS: Final = ("2", "3", "4")  # another line has the whole job
_NUMBER: Final = re.compile(r"-?\d+(\.\d*)?([eE][+-]?\d+)?")
_UNKNOWN: Final = re.compile(r"-1(\.0*)?")


def _records(lines: Iterable[tuple[int, str]]) -> Iterator[tuple[int, list[str]]]:
    return ((number, cells) for number, line in lines if (cells := line.partition(";")[0].split()))


def is_swf(lines: Iterable[tuple[int, str]]) -> bool:
    """Whether the first line that is no comment has the format's 18 numbers."""
    _, cells = next(_records(lines), (0, []))
    return len(cells) == len(FIELDS) and all(map(_NUMBER.fullmatch, cells))


def open_swf(
    file: str, digest: str, lines: Callable[[], Iterable[tuple[int, str]]], header: Sequence[str]
) -> Table:
    """Open a log. With a `header`, it is a plain table whose fields have those names."""
    if header and len(header) != len(FIELDS):
        raise InputError(file, "", "", f"has {len(FIELDS)} columns, not {len(header)}; SWF needs no header")

    def rows(positions: Sequence[int]) -> Iterator[tuple[int, list[str] | UnreadRow]]:
        for number, record in _records(lines()):
            cells = ["" if cell[0] == "-" and _UNKNOWN.fullmatch(cell) else cell for cell in record]
            if len(cells) != len(FIELDS):
                yield number, UnreadRow(f"has {len(cells)} fields, but SWF has {len(FIELDS)}")
                continue
            cells[_CPU] = cells[_CPU] if cells[_CPU].strip("0.") else cells[_REQUESTED_CPU]
            if header:
                yield number, [cells[k] for k in positions]
            elif cells[_STATUS] in _PARTIAL_EXECUTIONS:
                yield number, UnreadRow("partial executions", is_invalid=False)
            elif not (cells[_DURATION] and cells[_CPU].strip("0.")):
                yield number, UnreadRow("jobs without a run time or processors", is_invalid=False)
            else:
                yield number, [cells[k] for k in positions]

    defaults = () if header else ("name", "arrival", "duration", "cpu")
    return Table(file, digest, list(header or FIELDS), rows, ".", defaults)
