"""The gap of a linear custom tier on large rounds."""

from random import Random
from typing import Any

import numpy as np

import kubestow as ks
from kubestow.encoders.context import Context
from kubestow.encoders.terms import Terms

from .registry import BenchSpec, Column, register


def measure(nodes: int, seconds: float, traits: str) -> dict[str, Any]:
    random = Random(1)
    sizes = [random.choice([16, 32, 64]) for _ in range(nodes)]
    cluster = ks.cluster(
        [ks.node(f"node-{k}", cpu=str(cpus), memory=f"{4 * cpus}Gi") for k, cpus in enumerate(sizes)],
        [
            ks.pod(f"app-{k}")
            .req(cpu=f"{random.choice([5, 10, 15, 20, 30, 40, 70])}00m", memory=f"{random.randint(1, 24)}Gi")
            .times(nodes // 10)
            for k in range(80)
        ],
    )
    rates = np.array([random.randint(30, 800) for _ in sizes])

    def carbon(indexed: Any, placed: Any, evicted: Any) -> int:
        return int(sum(indexed.pods[i].request[0] // 100 * rates[n] for i, n in placed.items()))

    def encode(ctx: Context) -> Terms:
        terms = Terms()
        for cls in ctx.problem.classes:
            for node, rate in enumerate(rates.tolist()):
                terms.extend(ctx.placed([cls], [node]), int(cls.request[0]) // 100 * rate)
        return terms

    with ks.tier("carbon", "min", carbon, encode, traits=(lambda pod: ()) if traits == "yes" else None):
        tier = ks.compare(cluster, time_limit=seconds).comparison.tiers[-1]
    gap = tier.optimal / tier.bound - 1 if tier.bound else float("nan")
    return {"greedy": tier.greedy, "value": tier.optimal, "gap": gap}


OWN_TIERS = register(
    BenchSpec(
        name="own-tiers",
        title="A linear custom tier",
        description="Each node has its own carbon rate per CPU, and gets eight pending pods of 80 sizes.",
        cases=(
            {"nodes": 200, "seconds": 20.0, "traits": "no"},
            {"nodes": 1000, "seconds": 60.0, "traits": "no"},
            {"nodes": 1000, "seconds": 60.0, "traits": "yes"},
        ),
        quick_cases=({"nodes": 10, "seconds": 0.3, "traits": "no"},),
        measure=measure,
        columns=(
            Column("nodes", "{nodes:,}"),
            Column("limit, s", "{seconds:g}"),
            Column("traits", "{traits}"),
            Column("greedy", "{greedy:,}"),
            Column("optimal", "{value:,}"),
            Column("gap to the bound", "{gap:.2%}"),
        ),
    )
)
