"""What each engine adds, and whether more work can give a worse plan."""

from collections.abc import Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final

import kubestow as ks
from kubestow.models.errors import KubestowError
from kubestow.models.plan import Plan
from kubestow.models.tiers import kind_of

from .gate.measurement import prepare_input
from .gate.rounds import ROUNDS
from .registry import BenchSpec, Column, Row, register

_LONGER: Final = 4
# The rounds of the gate that its limit leaves open.
_OPEN_ROUNDS: Final = (
    "packing-dense",
    "racks-contested",
    "prefer-spread",
    "fleet-saas",
    "fleet-stateful",
    "many-requests",
    "blind",
)


def _totals(plan: Plan) -> str:
    """Format the placed pods by priority, and the violations and evictions over all priorities."""

    def values(kind: str) -> list[int]:
        return [tier.value for tier in plan.tiers if kind_of(tier.name) == kind]

    placed = " / ".join(f"{value:,}" for value in values("scheduled"))
    proven = " ✓" if plan.status == "OPTIMAL" else ""
    return f"{placed}; {sum(values('violations'))}, {sum(values('evicted'))}{proven}"


def measure_engines(nodes: int, seconds: float) -> dict[str, Any]:
    cluster = ks.generate("fleet", 1, nodes=nodes, shape="batch")
    cells = {"greedy": _totals(ks.greedy(cluster).plan)}
    for methods in ("cp-sat", "local-search", "all"):
        try:
            cells[methods] = _totals(ks.solve(cluster, time_limit=seconds, workers=2, methods=methods).plan)
        except KubestowError:
            cells[methods] = "refused"
    return cells


def measure_longer_run(name: str, seed: int, scale: float) -> dict[str, Any]:
    gate_round = next(each for each in ROUNDS if each.name == name)
    with TemporaryDirectory() as folder:
        source, _ = prepare_input(gate_round, seed, Path(folder))
        cluster = ks.load(source, kube_version=gate_round.kube_version)
    limit = scale * gate_round.limit
    short, long = (ks.solve(cluster, work_limit=each, seed=seed).plan for each in (limit, _LONGER * limit))
    changes = (
        f"{a.name}: {a.value:,} → {b.value:,}"
        for a, b in zip(short.tiers, long.tiers, strict=True)
        if a.value != b.value
    )
    return {"limit": limit, "change": next(changes, "none"), "faults": int(long.vector() > short.vector())}


def _with_total(rows: Sequence[Row]) -> list[Row]:
    total = {
        "name": "all",
        "seed": "",
        "limit": "",
        "change": "",
        "faults": sum(row["faults"] for row in rows),
    }
    return [*({**row, "limit": f"{row['limit']:g}"} for row in rows), total]


ENGINES = register(
    BenchSpec(
        name="engines",
        title="Each engine alone",
        description="""
[`--methods`](algorithms.md#select-methods) on `kubestow generate fleet --set shape=batch`.
A cell has the placed pods from the highest priority down, and then all PDB violations and evictions.""",
        cases=tuple({"nodes": nodes, "seconds": 20.0} for nodes in (10, 100, 1000)),
        quick_cases=({"nodes": 3, "seconds": 0.2},),
        measure=measure_engines,
        columns=(
            Column("nodes", "{nodes:,}"),
            Column("limit, s", "{seconds:g}"),
            Column("greedy", "{greedy}"),
            Column("CP-SAT", "{cp-sat}"),
            Column("local search", "{local-search}"),
            Column("all", "{all}"),
        ),
    )
)

LONGER_RUNS = register(
    BenchSpec(
        name="longer-runs",
        title="Four times the work",
        description="The first tier that changes if a round of the gate gets four times its work limit.",
        cases=tuple({"name": name, "seed": 1, "scale": 1.0} for name in _OPEN_ROUNDS),
        quick_cases=({"name": "spread-fallback", "seed": 1, "scale": 0.1},),
        measure=measure_longer_run,
        table_rows=_with_total,
        columns=(
            Column("round", "{name}"),
            Column("seed", "{seed}"),
            Column("work limit", "{limit}"),
            Column("first change", "{change}"),
            Column("worse", "{faults}"),
        ),
    )
)
