"""Read the output of Slurm's `sacct -P` or `-p`, and derive the default columns of a job table from it.

Source: https://slurm.schedmd.com/sacct.html. sacct does not quote, so names and comments may contain its
delimiter and line breaks.
"""

from __future__ import annotations

import re
from decimal import Decimal
from typing import TYPE_CHECKING, Final

from ...models.errors import InputError
from .table import Table, UnreadRow

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

    from .cells import Cell

_DERIVED: Final = ("name", "arrival", "duration", "start", "end", "count", "cpu", "memory", "gpu")
_IDS: Final = ("JobID", "JobIDRaw")
_CPUS: Final = ("AllocCPUS", "NCPUS", "ReqCPUS")
_NODES: Final = ("NNodes", "AllocNodes", "ReqNodes")
_TRES: Final = ("AllocTRES", "ReqTRES")
_OWN_FIELDS: Final = frozenset(("JobIDRaw", "ElapsedRaw", "ReqMem", *_CPUS, *_NODES, *_TRES))
_FREE_TEXT: Final = frozenset(
    ("AdminComment", "Comment", "Constraints", "Extra", "JobName", "SubmitLine", "SystemComment", "WorkDir")
)
_PATTERNS: Final = {
    field: re.compile(pattern)
    for fields, pattern in (
        (_IDS, r"\d\S*"),
        (("Submit", "Eligible", "Start", "End"), r"\d{4}-\d\d-\d\dT[\d:]+|\d{10}|Unknown|None"),
        (("Elapsed",), r"(\d+-)?\d+:[\d:]+"),
        (("ExitCode",), r"\d+:\d+"),
        (("State",), r"[A-Z_]+( by \d+)?"),
        ((*_CPUS, "NNodes"), r"[\d.]+[KM]?"),
        (_TRES, r"(\S+=\S+)?"),
    )
    for field in fields
}
_AMOUNT: Final = re.compile(r"(\d{1,18}(?:\.\d{1,9})?)([KMGTP]?)([cn]?)\??")
_NO_TIME: Final = ("Unknown", "None")
_MAX_LINES: Final = 1000  # of one record
_COMMAND: Final = "sacct -P --format JobID,Submit,Start,End,Elapsed,State,AllocTRES"


def fields_of(line: str) -> list[str]:
    """Return the fields that a line names, if it is the header of sacct."""
    fields = line.strip().split("|")
    is_sacct = _OWN_FIELDS.intersection(fields) or {"JobID", "Submit"} <= set(fields)
    return fields if is_sacct and len(fields) > 1 else []


def open_sacct(
    file: str, digest: str, fields: Sequence[str], lines: Callable[[], Iterable[tuple[int, str]]]
) -> Table:
    """Open a log, given the lines below its header."""
    has_elapsed = "Elapsed" in fields or "ElapsedRaw" in fields
    if "Submit" not in fields or not (has_elapsed or {"Start", "End"} <= set(fields)):
        raise InputError(file, "", "", f"lacks Submit or the run time; write it with {_COMMAND}")
    # Elapsed is also right across a change of the clocks, and leaves out suspensions.
    derived = [name for name in _DERIVED if name not in (("start", "end") if has_elapsed else ("duration",))]
    header = [*derived, *fields]

    def rows(positions: Sequence[int]) -> Iterator[tuple[int, list[Cell] | UnreadRow]]:
        for number, cells in _records(lines(), len(fields)):
            if cells != fields:
                job = _job(fields, cells)
                yield number, job if isinstance(job, UnreadRow) else [job[header[k]] for k in positions]

    return Table(file, digest, header, rows, ".", derived)


def _records(lines: Iterable[tuple[int, str]], n_fields: int) -> Iterator[tuple[int, list[str]]]:
    """Yield the cells of each record, joining the lines of one that has line breaks."""
    first, pending = 0, ""
    for number, line in lines:
        if pending and (line.count("|") >= n_fields - 1 or number - first > _MAX_LINES):
            yield first, pending.strip().split("|")
            pending = ""
        if pending or line.strip():
            first, pending = first if pending else number, pending + line
            if pending.count("|") >= n_fields - 1:
                yield first, [cell.strip() for cell in pending.split("|")]
                pending = ""
    if pending:
        yield first, pending.strip().split("|")


def _aligned(fields: Sequence[str], cells: Sequence[str]) -> dict[str, str] | None:
    """Assign surplus cells to the fields of free text, such that the others have their usual form."""
    surplus = len(cells) - len(fields)
    if surplus <= 0:
        return None if surplus else dict(zip(fields, cells, strict=True))
    ends = [k + 1 for k, field in enumerate(fields) if field in _FREE_TEXT]
    record: dict[str, str] = {}
    shift = 0
    for begin, end in zip([0, *ends], [*ends, None], strict=True):
        section = list(enumerate(fields))[begin:end]
        shifts = [surplus] if end is None else range(shift, surplus + 1) if begin else [0]
        fitting = (
            each
            for each in shifts
            if all(_PATTERNS[field].fullmatch(cells[k + each]) for k, field in section if field in _PATTERNS)
        )
        if not ends or (new_shift := next(fitting, None)) is None:
            return None
        if begin:
            record[fields[begin - 1]] = "|".join(cells[begin - 1 + shift : begin + new_shift])
        shift = new_shift
        record |= {field: cells[k + shift] for k, field in section}
    return record


def _job(fields: Sequence[str], cells: Sequence[str]) -> dict[str, Cell] | UnreadRow:
    record = _aligned(fields, cells)
    if record is None:
        return UnreadRow(f"has {len(cells)} cells but the header has {len(fields)}")
    if "." in (name := _first(record, _IDS)):
        return UnreadRow("job steps", is_invalid=False)
    elapsed = _first(record, ("ElapsedRaw", "Elapsed"))
    is_unallocated = record.get("AllocTRES") == "" or record.get("NodeList") == "None assigned"
    if (
        record.get("Start") in _NO_TIME
        or record.get("State") == "PENDING"
        or (is_unallocated and not elapsed.strip("0:"))
    ):
        return UnreadRow("jobs that never started", is_invalid=False)
    try:
        resources = _resources(record)
    except ValueError as error:
        return UnreadRow(str(error))
    return {
        **record,
        "State": record.get("State", "").partition(" ")[0],  # CANCELLED by 1001
        "name": name,
        "arrival": record["Submit"],
        "duration": f"00:{elapsed}" if elapsed.count(":") == 1 else elapsed,
        "start": record.get("Start", ""),
        "end": "" if record.get("End") in _NO_TIME else record.get("End", ""),
        **resources,
    }


def _first(record: Mapping[str, str], fields: Iterable[str]) -> str:
    return next(filter(None, map(record.get, fields)), "")


def _resources(record: Mapping[str, str]) -> dict[str, Cell]:
    """Return a job's totals, and a pod for each node."""
    tres = dict(item.partition("=")[::2] for item in _first(record, _TRES).split(","))
    nodes = max(1, int(_amount(tres.get("node") or _first(record, _NODES))))
    cpus = _amount(tres.get("cpu") or _first(record, _CPUS))
    memory_text = tres.get("mem") or record.get("ReqMem", "")
    # Before Slurm 21.08, ReqMem is for each CPU or each node.
    memory = _amount(memory_text, "M") * {"c": cpus, "n": Decimal(nodes)}.get(memory_text[-1:], 1)
    gpus = _amount(tres.get("gres/gpu", "")) or sum(
        (_amount(text) for name, text in tres.items() if name.startswith("gres/gpu:")), Decimal()
    )
    # The pods of a gang are equal, and GPUs are whole.
    return {"count": gpus if gpus % nodes else nodes, "cpu": cpus, "memory": memory, "gpu": gpus}


def _amount(text: str, default_prefix: str = "") -> Decimal:
    """Read a number whose suffix is a power of 1024; 0 if there is none."""
    if not (match := _AMOUNT.fullmatch(text or "0")):
        raise ValueError(f"{text[:40]!r} is not an amount such as 4 or 16G")
    return Decimal(match[1]) * (1 << 10 * " KMGTP".index(match[2] or default_prefix or " "))
