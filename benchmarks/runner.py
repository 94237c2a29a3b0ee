"""Runs the cases of a benchmark one after another, each in a fresh process."""

import json
import multiprocessing
import os
import resource
import signal
import traceback
from collections.abc import Iterator
from multiprocessing.connection import Connection
from pathlib import Path
from typing import Any, Final

from kubestow.runtime.output_file import write_file

from . import load_all
from .registry import BenchSpec, Case
from .revision import describe_revision

RESULTS: Final = Path(__file__).resolve().parent / "results"
"""The rows of full runs, in one file per benchmark, so that a run can be resumed."""


def run(spec: BenchSpec, *, quick: bool = False, resume: bool = False) -> Iterator[dict[str, Any]]:
    """Measure the cases of a benchmark and yield each row when it is done.

    Each case runs in a fresh process, with cold caches and a separate peak memory. `quick` runs the small
    cases instead and stores nothing. Other rows record their `revision`, and `resume` reuses the stored ones
    of the current revision.
    """
    if quick:
        for case in spec.quick_cases:
            yield _run_in_process(spec, case)
        return
    RESULTS.mkdir(exist_ok=True)
    file = RESULTS / f"{spec.name}.jsonl"
    stored = stored_rows(spec) if resume else {}
    if not resume:
        file.unlink(missing_ok=True)
    for case in spec.cases:
        row, revision = stored.get(_key(case)), describe_revision()
        if row is None or row.get("revision") != revision:
            row = {**_run_in_process(spec, case), "revision": revision}
            earlier = file.read_text() if file.exists() else ""
            write_file(file, earlier + json.dumps({"case": _key(case), "row": row}) + "\n")
        yield row


def stored_rows(spec: BenchSpec) -> dict[str, dict[str, Any]]:
    """Return the rows of earlier runs by case."""
    file = RESULTS / f"{spec.name}.jsonl"
    if not file.exists():
        return {}
    lines = [json.loads(line) for line in file.read_text().splitlines()]
    return {line["case"]: line["row"] for line in lines}


def stored_rows_in_order(spec: BenchSpec) -> list[dict[str, Any]]:
    """Return the stored rows in the order of the benchmark's cases."""
    stored = stored_rows(spec)
    return [stored[_key(case)] for case in spec.cases if _key(case) in stored]


def _key(case: Case) -> str:
    return json.dumps(case, sort_keys=True)


def _run_in_process(spec: BenchSpec, case: Case) -> dict[str, Any]:
    context = multiprocessing.get_context("spawn")
    receiver, sender = context.Pipe(duplex=False)
    process = context.Process(target=_measure_in_child, args=(sender, spec.name, dict(case)))
    process.start()
    sender.close()
    try:
        message = receiver.recv()
    except EOFError:
        process.join()
        raise RuntimeError(f"{spec.name} {_key(case)} ended with code {process.exitcode}") from None
    except KeyboardInterrupt:
        if process.is_alive():
            os.kill(process.pid or 0, signal.SIGINT)  # so that it stops its own processes, too
        process.join()
        raise
    process.join()
    if isinstance(message, str):
        raise RuntimeError(f"{spec.name} {_key(case)} failed:\n{message}")
    row: dict[str, Any] = message
    return row


def _measure_in_child(connection: Connection, name: str, case: Case) -> None:
    """Send the case's row to the parent process, or the traceback as a string."""
    try:
        row = load_all()[name].measure(**case)
    except Exception:
        connection.send(traceback.format_exc())
        return
    peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024  # Linux counts in KiB
    connection.send({**case, **row, "peak_mb": peak})


def resident_mb() -> float:
    """Return the memory of this process now, in MiB (Linux)."""
    with open("/proc/self/statm") as file:
        pages = int(file.read().split()[1])
    return pages * os.sysconf("SC_PAGE_SIZE") / 2**20
