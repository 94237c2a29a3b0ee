"""Published clusters of Alibaba and Google, with thousands of workloads."""

import tempfile
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, Final

import orjson

from kubestow.instances.manifests import load_snapshot
from kubestow.runtime.output_file import output_file

from .datasets import tianchi
from .datasets.files import data_folder, find_file
from .datasets.instance import PackingInstance
from .datasets.roadef import read_roadef
from .methods import WITHOUT_BASELINE_SOLVERS, raw_results, run_methods, with_result_cells
from .registry import BenchSpec, Column, Row, register

SAMPLES: Final = Path(__file__).resolve().parent.parent / "tests" / "data" / "published"
ROADEF_MODEL: Final = "roadef/model_b_04.txt"
READERS: Final[dict[str, Callable[[], PackingInstance]]] = {
    "Tianchi, two fifths": lambda: tianchi.read_tianchi(
        data_folder() / "tianchi", modulus=5, remainders=(0, 1)
    ),
    "Tianchi": lambda: tianchi.read_tianchi(data_folder() / "tianchi"),
    "ROADEF b_04": lambda: read_roadef(data_folder() / ROADEF_MODEL),
    "Tianchi sample": lambda: tianchi.read_tianchi(SAMPLES / "tianchi"),
    "ROADEF sample": lambda: read_roadef(SAMPLES / "roadef" / "model_sample.txt"),
}


def missing_data() -> str:
    """Return which files must be downloaded, or an empty string."""
    names = (*(f"tianchi/{name}" for name in tianchi.FILES), ROADEF_MODEL)
    missing = [name for name in names if find_file(data_folder() / name) is None]
    if not missing:
        return ""
    return f"{data_folder()} lacks {', '.join(missing)}; see 'Published data' in docs/benchmarks.md"


def write_manifests(instance: PackingInstance, file: Path) -> None:
    """Write a List one object at a time, so that the conversion adds little to the peak memory."""
    with output_file(str(file)) as stream:
        stream.write_bytes(b'{"apiVersion":"v1","kind":"List","items":[')
        for number, manifest in enumerate(instance.manifests()):
            stream.write_bytes((b"," if number else b"") + orjson.dumps(manifest))
        stream.write_bytes(b"]}")


def measure(name: str, seconds: float) -> dict[str, Any]:
    with tempfile.TemporaryDirectory() as folder:
        file = Path(folder) / "cluster.json"
        write_manifests(READERS[name](), file)
        start = time.monotonic()
        snapshot = load_snapshot(file)
        reading = time.monotonic() - start
    results = run_methods(snapshot, seconds, WITHOUT_BASELINE_SOLVERS)
    return {
        "nodes": len(snapshot.nodes),
        "pods": len(snapshot.pods),
        "reading": reading,
        **raw_results(results),
    }


def with_totals(rows: Sequence[Row]) -> list[dict[str, Any]]:
    """Add the time and the peak memory of reading and solving together."""
    table_rows = []
    for row in with_result_cells(rows):
        reading_mb = row["peak_mb"]  # of the process that ran `measure`, added by `runner`
        solving_mb = row["ours_mb"]  # of the child process that ran kubestow's solver
        total_seconds = row["reading"] + row["ours_seconds"]
        table_rows.append({**row, "total": total_seconds, "memory": max(reading_mb, solving_mb)})
    return table_rows


PUBLISHED = register(
    BenchSpec(
        name="published",
        title="Published clusters",
        description="""
[Data](benchmarks.md#published-data) of Alibaba and Google. The nodes are empty and all pods are pending.
The best known value is a placement of all pods. *Total* and *MiB* include reading the manifests.""",
        cases=(
            {"name": "Tianchi, two fifths", "seconds": 60.0},
            {"name": "Tianchi", "seconds": 120.0},
            {"name": "ROADEF b_04", "seconds": 60.0},
        ),
        quick_cases=({"name": "Tianchi sample", "seconds": 0.5}, {"name": "ROADEF sample", "seconds": 0.5}),
        measure=measure,
        table_rows=with_totals,
        skip_reason=missing_data,
        columns=(
            Column("round", "{name}"),
            Column("nodes", "{nodes:,}"),
            Column("pods (best known)", "{pods:,}"),
            Column("limit, s", "{seconds:g}"),
            Column("kubestow", "{ours}"),
            Column("greedy", "{greedy}"),
            Column("bound", "{bound}"),
            Column("reading, s", "{reading:.1f}"),
            Column("total, s", "{total:.1f}"),
            Column("MiB", "{memory:,.0f}"),
        ),
    )
)
