"""Whether a process that solves round after round keeps its memory."""

import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import Any

import kubestow as ks
from kubestow.api.monitoring import Monitor
from kubestow.runtime.output_file import write_file
from kubestow.solver.options import SolveOptions

from .registry import BenchSpec, Column, register
from .runner import resident_mb


def _round_of(caller: str, file: Path) -> Callable[[], object]:
    if caller == "exporter":
        return Monitor(lambda: ks.load(file), SolveOptions(workers=1, time_limit=1)).round
    cluster, function = ks.load(file), getattr(ks, caller.removeprefix("ks."))
    return lambda: function(cluster, workers=1, time_limit=1)


def measure_memory(caller: str, nodes: int, rounds: int) -> dict[str, Any]:
    with tempfile.TemporaryDirectory() as folder:
        file = Path(folder, "cluster.yaml")
        write_file(file, ks.generate("deployments", nodes=nodes).to_manifest())
        solve_round, sizes = _round_of(caller, file), []
        for _ in range(rounds):
            solve_round()
            sizes.append(resident_mb())
    quarter = rounds // 4
    return {f"quarter_{n + 1}": max(sizes[n * quarter : (n + 1) * quarter]) for n in range(4)}


ENDURANCE = register(
    BenchSpec(
        name="endurance",
        title="Memory over many rounds",
        description="""
One process solves the same generated `deployments` round again and again, on one core and for at most 1 s,
and keeps no result. The exporter also reads the file each time. Each column has the largest resident memory
after a round, in MiB, in one quarter of the rounds.""",
        cases=tuple(
            {"caller": caller, "nodes": 30, "rounds": 200}
            for caller in ("exporter", "ks.solve", "ks.compare")
        ),
        quick_cases=({"caller": "ks.solve", "nodes": 3, "rounds": 4},),
        measure=measure_memory,
        columns=(
            Column("caller", "`{caller}`"),
            Column("nodes", "{nodes}"),
            Column("rounds", "{rounds}"),
            Column("first quarter", "{quarter_1:.0f}"),
            Column("second", "{quarter_2:.0f}"),
            Column("third", "{quarter_3:.0f}"),
            Column("fourth", "{quarter_4:.0f}"),
        ),
    )
)
