"""Read a scenario's `jobs` event, which replays a table."""

from __future__ import annotations

from dataclasses import dataclass, field
from functools import cache, partial
from hashlib import sha256
from itertools import pairwise
from typing import TYPE_CHECKING, Any, Final

from ...models.errors import InputError
from ...models.inputs.scenario import SECOND, JobTable, TimedJob
from ..size_limits import MAX_PODS
from ..traces.arrow_tables import frame_table
from ..traces.cells import Time, text_of
from ..traces.job_columns import read_columns
from ..traces.job_pods import JobPods, openb_names
from ..traces.job_rows import RowProblem, Rows
from ..traces.job_times import MAX_TIME, UNIX_TIMES_FROM, check_serial_days, read_times
from ..traces.job_window import read_where, read_window
from ..traces.openb import GPU_MILLI, WHOLE_GPU
from ..traces.tables import open_table
from .job_summary import summary_of
from .streams import read_is_gang, read_on_eviction, read_template, require_no_controller

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence
    from pathlib import Path

    from ...models.kubernetes.pod import Pod
    from ..parsing.field_reader import Section
    from ..traces.job_columns import JobColumns
    from ..traces.job_pods import JobShape
    from ..traces.job_times import JobTimes
    from ..traces.table import Table
    from .job_fit import EmptyCluster

_MANY_CARDS: Final = 500


@dataclass(frozen=True, slots=True)
class TableContext:
    """What a table needs from its scenario, and the `notes` that it adds.

    An open-ended run lasts until all jobs have ended. `frame` is the table of the events that name no file.
    With `has_cards`, openb's GPUs are devices.
    """

    folder: Path
    priority_classes: Collection[str]
    cluster: EmptyCluster
    is_open_ended: bool
    group_by: Sequence[str]
    frame: object
    has_cards: bool
    notes: list[str] = field(default_factory=list)


@dataclass(frozen=True, slots=True)
class _Options:
    """The fields of the section `jobs` that say how rows become jobs."""

    pod: Mapping[str, Any]
    topology_key: str
    decimal: str
    origin: str
    max_rows: int | None
    skips: bool
    splits: bool
    is_gang: bool


def read_job_table(section: Section, context: TableContext) -> JobTable:
    """Read the section `jobs` and its table."""
    file = section.text("file") if context.frame is None else section.text("file", "")
    header, mapped = section.texts("header"), read_columns(section.section("columns"))
    where, window = read_where(section), section.section("window")
    options = _Options(
        _template(section),
        section.text("topologyKey", ""),
        section.choice("decimal", ("", ".", ",")),
        section.choice("origin", ("", "zero", "first")),
        section.parsed("rows", _row_count, None),
        section.flag("skipInvalid"),
        section.flag("split"),
        read_is_gang(section),
    )
    on_eviction, sample = read_on_eviction(section, "restart"), section.number("sample", 1.0)
    jitter = section.duration("jitter", 0)
    if not 0 < sample <= 1:
        raise section.error("sample", f"must be above 0 and at most 1, not {sample:g}")
    section.close()
    if file or context.frame is None:
        table = open_table(context.folder / file, [*mapped.likely_names(), *where], header)
    else:
        table = frame_table(context.frame)
    columns = mapped.in_table(table, {*context.cluster.resources, *context.group_by})
    where = {table.column(name): values for name, values in where.items()}
    names = [*columns.names(), *openb_names(table, columns)]
    # One row beyond the limit on pods is enough to refuse a table.
    limit = options.max_rows or (None if options.skips else MAX_PODS + 1)
    rows = Rows(table, names, where, None if section.has("window") else limit)
    if not (columns.is_openb or table.job_columns):
        rows.notes += _unread_columns(table, {*names, *where})
    jobs = _read_jobs(rows, columns, window, options, context)
    rows.notes += table.notes(rows.numbers)
    if columns.is_openb and not context.has_cards:
        rows.notes.append(
            "GPU shares are summed on each node; only the nodes of cluster.openb can have cards"
        )
    elif columns.is_openb and context.cluster.resources[GPU_MILLI] > _MANY_CARDS * WHOLE_GPU:
        rows.notes.append(
            "packing shares on so many cards is slow; cluster.gpus: summed is faster, but looser"
        )
    if sample < 1:
        rows.notes.append(
            f"sample: {sample:g} draws {sample * 100:g} % of the jobs, which lowers the load as much; "
            "for replicates with the trace's load, set jitter instead"
        )
    context.notes.extend(f"{table.file}: {note}" for note in (summary_of(jobs, context.cluster), *rows.notes))
    digest = table.digest or sha256(repr([rows[name] for name in names]).encode()).hexdigest()
    return JobTable(jobs, digest, on_eviction, sample, jitter=jitter, recorded=jobs if jitter else ())


def _row_count(value: Any) -> int:
    if isinstance(value, bool) or not isinstance(value, int) or not 0 < value < 2**31:
        raise ValueError(f"must be a positive integer, not {value!r}")
    return value


def _template(section: Section) -> dict[str, Any]:
    """Return the manifest from which the pods of all rows start, in which every field is optional."""
    pod = section.section("pod")
    spec = {"terminationGracePeriodSeconds": 0, **pod.mapping("spec")}
    spec["containers"] = spec.get("containers") or [{"name": "main"}]
    raw = {"apiVersion": "v1", "kind": "Pod", **section.mapping("pod")}
    raw |= {"metadata": {"name": "job", **pod.mapping("metadata")}, "spec": spec}
    require_no_controller(section, read_template(section, raw))
    first, *others = spec["containers"]
    spec["containers"] = [{**first, "resources": first.get("resources") or {}}, *others]
    return raw


def _unread_columns(table: Table, names: Collection[str]) -> list[str]:
    unread = ", ".join(name for name in table.header if name and name not in names)
    return [f"columns that are not read: {' '.join(unread[:300].split())}"] if unread else []


def _read_jobs(
    rows: Rows, columns: JobColumns, window: Section, options: _Options, context: TableContext
) -> tuple[TimedJob, ...]:
    """Return the jobs in the order of their arrivals, from the table's origin."""
    rows.decide_decimals(columns.numeric_names(), options.decimal)
    times = read_times(rows, columns, has_origin=bool(options.origin), clips=not options.skips)
    if not options.origin:
        check_serial_days(rows, times)
    selected, begin = _select(rows, times, window, options.max_rows)
    rows.keep(selected)
    pods = JobPods(rows, columns, options.pod, context.priority_classes, on_cards=context.has_cards)
    timings = [(times.arrivals[k] or 0, times.run_times[k]) for k in selected]
    jobs = _jobs(rows, pods, timings, options, context)
    _report_problems(rows, has_jobs=bool(jobs), skips=options.skips)
    for subject, numbers in times.clipped.items():
        if n_clipped := len(numbers.intersection(rows.numbers)):
            effect = "arrive at the table's first" if subject == "arrival" else "run until the table's last"
            name = columns.fields[subject].name
            rows.notes.append(f"{name}: jobs without a value, which {effect} time: {n_clipped:,}")
    if rows.is_cut and any(later.at < earlier.at for earlier, later in pairwise(jobs)):
        rows.notes.append(
            "the rows are not in time order, so the first ones lack part of the load; use window"
        )
    jobs.sort(key=lambda job: job.at)
    if options.origin or begin is None:
        is_shifted = options.origin == "first" or not (options.origin or 0 <= jobs[0].at < UNIX_TIMES_FROM)
        begin = jobs[0].at if is_shifted else 0
    if not 0 <= jobs[0].at - begin <= jobs[-1].at - begin < MAX_TIME:
        raise rows.error(times.clock.name, "spans more than 30 years; check the column's unit and the origin")
    return tuple(job._replace(at=job.at - begin) for job in jobs)


def _select(rows: Rows, times: JobTimes, section: Section, limit: int | None) -> tuple[list[int], int | None]:
    """Return the positions of the rows that may arrive in the window, and its beginning if it has one."""
    arrivals = [time for time in times.arrivals if time is not None]
    window = read_window(section, times.clock, min(arrivals, default=0))
    selected = [k for k, time in enumerate(times.arrivals) if time is None or time in window]
    if arrivals and not any(time in window for time in arrivals):
        first, last = (
            text_of(Time(time, is_date=True)) if min(arrivals) >= UNIX_TIMES_FROM else f"{time // SECOND}s"
            for time in (min(arrivals), max(arrivals))
        )
        raise section.error("", f"has no job; the table's jobs arrive from {first} to {last}")
    rows.is_cut |= limit is not None and len(selected) > limit
    return selected[:limit], window.begin


def _jobs(
    rows: Rows,
    pods: JobPods,
    timings: Sequence[tuple[int, int | None]],
    options: _Options,
    context: TableContext,
) -> list[TimedJob]:
    """Return the jobs of the valid rows, and reject those that an open-ended run would wait for in vain."""
    fitted = cache(partial(_fitted, pods, context.cluster, options))
    jobs: list[TimedJob] = []
    too_large: list[str] = []
    n_pods = n_split = 0
    has_rejected = False
    for position in filter(rows.is_valid, range(len(rows))):
        shape, topology_key = pods.shape(position), pods.topology_keys[position] or options.topology_key
        pod, size, shortage = fitted(shape, topology_key)
        if isinstance(pod, RowProblem):
            rows.reject(position, *pod)
        elif shortage and (options.skips or context.is_open_ended):
            rows.reject(position, "", f"can never run: {shortage}")
        else:
            too_large += [f"row {rows.numbers[position]}: {shortage}"] if shortage else []
            arrival, run_time = timings[position]
            jobs.append(
                TimedJob(arrival, pods.names[position], pod, run_time, size, topology_key, options.is_gang)
            )
            n_pods, n_split = n_pods + size, n_split + (size != shape.size)
            if n_pods > MAX_PODS:
                message = (
                    f"exceeds the limit of {MAX_PODS} pods; select fewer jobs with window, where or rows"
                )
                raise rows.error("", message, position)
        has_rejected |= not rows.is_valid(position)
        if jobs and has_rejected and not options.skips:
            break  # an error follows, and skipping rows is known to be a remedy
    if n_split:
        rows.notes.append(f"jobs that are split into more pods: {n_split:,}")
    if too_large:
        rows.notes.append(f"jobs that can never run: {len(too_large)}, such as {too_large[0]}")
    return jobs


def _fitted(
    pods: JobPods, cluster: EmptyCluster, options: _Options, shape: JobShape, topology_key: str
) -> tuple[Pod | RowProblem, int, str]:
    """Return a job's pod and size, and the reason and remedy if it can never run."""
    if topology_key and not options.is_gang:
        return RowProblem("", "has a topologyKey, which applies only to gangs; remove gang: false"), 0, ""
    pod, n_together = pods.template(shape), shape.size if options.is_gang else 1
    if isinstance(pod, RowProblem) or not (shortage := cluster.shortage(pod, n_together, topology_key)):
        return pod, shape.size, ""
    n_parts = cluster.fewest_parts(pod, pods.resources(shape), n_together, topology_key)
    if n_parts and options.splits:
        requests = tuple(amount and amount / n_parts for amount in shape.requests)
        return pods.template(shape._replace(requests=requests)), shape.size * n_parts, ""
    remedy = "set split: true to run it as a gang" if n_parts else "add capacity"
    return pod, shape.size, f"{shortage}; {remedy}" if cluster.is_fixed else ""


def _report_problems(rows: Rows, *, has_jobs: bool, skips: bool) -> None:
    """Raise for the first invalid row, or note how many were skipped."""
    example = ""
    if rows.problems:
        number = min(rows.problems)
        column, message = rows.problems[number]
        if not skips:
            remedy = "skipInvalid: true leaves out such rows" if has_jobs else "the table has no valid row"
            raise InputError(rows.table.file, f"row {number}", column, f"{message}; {remedy}")
        example = ": ".join(filter(None, (f"row {number}", column, message)))
        rows.notes.append(f"rows skipped: {len(rows.problems)}, such as {example}")
    if not has_jobs:
        raise rows.error("", "; ".join(("has no valid row", *([example] if example else rows.notes[:1]))))
