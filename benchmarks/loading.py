"""The time and memory needed to read and index a dump of a large cluster."""

import multiprocessing
import tempfile
import time
from pathlib import Path
from typing import Any

from kubestow.framework.build import build_cluster
from kubestow.instances.manifests import load_snapshot

from .dumps import write_dump
from .registry import BenchSpec, Column, register


def measure(pods: int, full: bool) -> dict[str, Any]:
    """Time the reading and indexing of a dump. With `full`, its pods have all fields that kubectl prints."""
    with tempfile.TemporaryDirectory() as folder:
        file = Path(folder, "cluster.json")
        # Write in a separate process, so that the peak memory measures only reading.
        writer = multiprocessing.get_context("spawn").Process(
            target=write_dump, args=(file, pods), kwargs={"full": full}
        )
        writer.start()
        writer.join()
        size = file.stat().st_size
        start = time.process_time()
        snapshot = load_snapshot(file)
        loaded = time.process_time()
        build_cluster(snapshot)
        indexed = time.process_time()
    return {"mb": size / 10**6, "read": loaded - start, "index": indexed - loaded}


LOADING = register(
    BenchSpec(
        name="loading",
        title="Loading a large dump",
        description="""
CPU time for one JSON List with 30 pods per node. *Whole* pods include `managedFields` and status.""",
        cases=(
            {"pods": 3_000, "full": True},
            {"pods": 30_000, "full": True},
            {"pods": 50_000, "full": False},
        ),
        quick_cases=({"pods": 60, "full": True}, {"pods": 60, "full": False}),
        measure=measure,
        columns=(
            Column("pods", "{pods:,}"),
            Column("whole", "{full}"),
            Column("file, MB", "{mb:,.0f}"),
            Column("read, s", "{read:.1f}"),
            Column("index, s", "{index:.1f}"),
            Column("peak, MiB", "{peak_mb:,.0f}"),
        ),
    )
)
