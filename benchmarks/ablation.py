"""Turn off each search engine in turn, to see which ones improve a plan or a bound."""

from collections.abc import Callable
from contextlib import ExitStack
from typing import Any
from unittest.mock import patch

import kubestow as ks
from kubestow.instances.generators.generated import deployments
from kubestow.instances.manifests import snapshot_of
from kubestow.models.snapshot import Snapshot
from kubestow.solver.search import tier_search
from kubestow.solver.search.local_search import LocalSearch

from .contest import contest, told
from .production import first_open_tier
from .registry import BenchSpec, Column, register

ENGINES = {
    "nothing": (),
    "local search": (),
    "gang domains": ("decompose_by_domain",),
    "departures": ("count_departures", "choose_departures"),
    "packing": ("pack_once", "pack", "count_nodes"),
    "node types": ("fill_types",),
    "neighbourhoods": ("improve_briefly", "improve_small", "improve_to_the_end"),
}
"""The phases of each engine."""

ROUNDS: dict[str, Callable[[int], Snapshot]] = {
    "3 pods a node": lambda nodes: snapshot_of(deployments(nodes, 1, pods_per_node=3, demand=1.2)),
    "10 pods a node": lambda nodes: snapshot_of(deployments(nodes, 1, demand=1.2)),
    "33 pods a node": lambda nodes: snapshot_of(deployments(nodes, 1, pods_per_node=33, demand=1.2)),
    "GPU gangs": lambda nodes: ks.generate("production", 1, nodes=nodes, situation="gpu-burst").snapshot,
    "zone loss": lambda nodes: ks.generate("production", 1, nodes=nodes, situation="zone-loss").snapshot,
}


def measure(instance: str, without: str, nodes: int, seconds: float) -> dict[str, Any]:
    with ExitStack() as stack:
        for name in ("SMALL_MODEL", "BEFORE_LARGE", "LARGE_MODEL"):
            kept = [phase for phase in getattr(tier_search, name) if phase.__name__ not in ENGINES[without]]
            stack.enter_context(patch.object(tier_search, name, kept))
        if without == "local search":
            stack.enter_context(patch.object(LocalSearch, "useful", False))
        result = contest(ROUNDS[instance](nodes), seconds, ("ours",))["ours"]
    return {"plan": told(result), "open": first_open_tier(result), "took": result.seconds}


ABLATION = register(
    BenchSpec(
        name="ablation",
        title="Ablation of the search engines",
        about="\nEach round has 300 nodes and a limit of 15 s, and is solved with one engine turned off.",
        cases=tuple(
            {"instance": r, "without": e, "nodes": 300, "seconds": 15.0} for r in ROUNDS for e in ENGINES
        ),
        quick=({"instance": "3 pods a node", "without": "departures", "nodes": 6, "seconds": 0.3},),
        measure=measure,
        columns=(
            Column("round", "{instance}"),
            Column("without", "{without}"),
            Column("plan", "{plan}"),
            Column("first open tier (bound)", "{open}"),
            Column("s", "{took:.1f}"),
        ),
    )
)
