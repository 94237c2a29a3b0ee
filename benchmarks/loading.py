"""The time and memory needed to read and index a dump of a large cluster.

With `--against DIR`, whole runs of `solve` are compared with those of the checkout DIR/kubestow instead.
"""

import multiprocessing
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import numpy as np

import kubestow
from kubestow.framework.build import build_cluster
from kubestow.instances import catalogue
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


def compare_checkouts(other: Path, instance: str | None, *, quick: bool) -> Iterator[str]:
    """Yield the median costs of solving a small and a large, quiet cluster, here and in another checkout."""
    parents = Path(kubestow.__file__).parents[1], other.resolve()
    with tempfile.TemporaryDirectory() as folder:
        # Stale bytecode would slow down only one checkout. The first runs fill this cache.
        bytecode = {} if quick else {"PYTHONPYCACHEPREFIX": folder, "PYTHONDONTWRITEBYTECODE": ""}
        if instance is None:
            instance = str(Path(folder, "steady.json"))
            size = f"--set=nodes={20 if quick else 5000}"
            _run(parents[0], "generate", "production", size, "--set=situation=steady", "-o", instance)
        for source, repeats in ((catalogue.names()[0], 21), (instance, 3)):
            arguments = "solve", source, "-o", "json", "--time-limit=300"
            # The checkouts alternate, so that both meet the same load.
            runs = [
                [_run(parent, *arguments, **bytecode) for parent in parents]
                for _ in range(1 if quick else repeats)
            ]
            for unit, ours, theirs in zip(("wall s", "CPU s", "MiB"), *np.median(runs, axis=0), strict=True):
                yield f"{Path(source).name}, {unit}: {theirs:.2f} -> {ours:.2f}, ratio {ours / theirs:.2f}"


def _run(parent: Path, *arguments: str, **variables: str) -> tuple[float, float, float]:
    """Run the kubestow in a folder; return its wall and CPU seconds, and its largest process's peak MiB."""
    command, start = [sys.executable, "-P", "-m", "kubestow", *arguments], time.monotonic()
    environment = {**os.environ, **variables, "PYTHONPATH": str(parent)}
    with subprocess.Popen(
        command, env=environment, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE
    ) as process:
        assert process.stderr is not None
        messages = process.stderr.read()
        _, status, usage = os.wait4(process.pid, 0)
    if status:
        raise SystemExit(f"{parent}: {messages.decode().strip()}")
    return time.monotonic() - start, usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024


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
