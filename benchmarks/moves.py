"""The speed of the compiled local search."""

import time
from typing import Any, Final

import kubestow as ks
from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster
from kubestow.runtime.deadline import NEVER, Deadline
from kubestow.solver.kernel.compiler import compile_all
from kubestow.solver.options import SolveOptions
from kubestow.solver.search.array_search import new_local_search

from .registry import BenchSpec, Column, register

ROUNDS: Final[dict[str, tuple[str, dict[str, Any]]]] = {
    "packing": ("packing", {"pods_per_node": 8, "priorities": 1, "utilisation": 1.05}),
    "spread": ("spread", {"apps": 30, "utilisation": 1.1}),
    "shared devices": ("devices", {"apps": 20, "sharing": "shared", "utilisation": 1.5}),
    "batch fleet": ("fleet", {"shape": "batch"}),
}


def measure(shape: str, nodes: int, seconds: float) -> dict[str, Any]:
    family, parameters = ROUNDS[shape]
    problem = build_problem(build_cluster(ks.generate(family, 0, nodes=nodes, **parameters).snapshot))
    compile_all()
    local = new_local_search(problem, SolveOptions(), NEVER)
    assert local is not None
    local.construct(None, Deadline.after(seconds / 4))
    assert local.best is not None
    # The first tier that has a cost; tiers are numbered from 1.
    tier = next((k for k, cost in enumerate(local.best.costs, start=1) if cost), 1)
    local.lower_bound = lambda costs_above: -1  # an unreachable lower bound, so the search never stops early
    initial_moves = local.moves
    start = time.process_time()
    deadline = Deadline.after(seconds)
    while not deadline.expired:
        local.improve(tier, deadline)
    rate = (local.moves - initial_moves) / (time.process_time() - start)
    return {"pods": len(local.model.pods), "rate": rate}


MOVES = register(
    BenchSpec(
        name="moves",
        title="Moves of local search",
        description="""
One thread searches the first tier that has a cost. A move places, relocates or removes one pod; undoing it
counts too. The pods are the pending ones and the possible victims.""",
        cases=tuple({"shape": shape, "nodes": 200, "seconds": 2.0} for shape in ROUNDS),
        quick_cases=({"shape": "packing", "nodes": 8, "seconds": 0.1},),
        measure=measure,
        columns=(
            Column("round", "{shape}"),
            Column("nodes", "{nodes:,}"),
            Column("pods", "{pods:,}"),
            Column("moves per CPU second", "{rate:,.0f}"),
        ),
    )
)
