"""Freeing and buying nodes on production-shaped clusters."""

from typing import Any

import kubestow as ks
from kubestow.instances.node_groups.file import read_catalogue
from kubestow.instances.what_if.apply import apply_changes
from kubestow.models.inputs.purchases import Catalogue
from kubestow.models.kubernetes.node import ZONE
from kubestow.models.snapshot import Snapshot
from kubestow.planners.provision.answer import provision
from kubestow.planners.rebalance.api import rebalance
from kubestow.planners.rebalance.round import MoveRequest
from kubestow.solver.options import SolveOptions

from .registry import BenchSpec, Column, register

PRICES = {"medium": 0.384, "large": 0.768, "memory": 1.008, "spot": 0.272}


def catalogue(snapshot: Snapshot) -> Catalogue:
    """Offer more nodes of the cluster's own pools, in its remaining zones."""
    zones = sorted({node.metadata.labels[ZONE] for node in snapshot.nodes})
    groups = {}
    for node in snapshot.nodes:
        if (pool := node.metadata.labels["pool"]) in PRICES:
            manifest = node.model_dump(mode="json", by_alias=True, exclude_defaults=True)
            template = {
                "labels": {key: node.metadata.labels[key] for key in ("pool", "role")},
                "taints": manifest.get("spec", {}).get("taints", []),
                "allocatable": manifest["status"]["allocatable"],
            }
            groups[pool] = {"name": pool, "price": PRICES[pool], "zones": zones, "template": template}
    return read_catalogue("pools", {"kind": "NodeGroups", "nodeGroups": list(groups.values())})


def _free_nodes(snapshot: Snapshot, seconds: float) -> dict[str, Any]:
    answer = rebalance(snapshot, MoveRequest(goal="free-nodes"), SolveOptions(time_limit=seconds))
    nodes, moves = answer.optimal.tiers[:2]
    return {
        "value": f"{nodes.value:,} ({nodes.bound:,})",
        "moves": f"{moves.value:,} ({moves.bound:,})",
        "baseline": f"{answer.heuristic.tiers[0].value:,}; {len(answer.heuristic.moves):,} moves",
        "took": answer.stats.wall_seconds,
    }


def _buy_nodes(snapshot: Snapshot, seconds: float) -> dict[str, Any]:
    answer = provision(snapshot, catalogue(snapshot), apply_changes, None, SolveOptions(time_limit=seconds))
    price = next(tier for tier in answer.tiers if tier.name == "price")
    purchases = [heuristic.purchase for heuristic in answer.heuristics]
    baseline = min(purchases, key=lambda purchase: (-purchase.scheduled, purchase.price))
    return {
        "value": f"{price.value:g} ({price.bound:g}); {answer.purchase.scheduled:,} pods",
        "moves": "",
        "baseline": f"{baseline.price:g}; {baseline.scheduled:,} pods",
        "took": answer.seconds,
    }


def measure(goal: str, nodes: int, seconds: float) -> dict[str, Any]:
    situation, run = ("sparse", _free_nodes) if goal == "free nodes" else ("zone-loss", _buy_nodes)
    return run(ks.generate("production", 1, nodes=nodes, situation=situation).snapshot, seconds)


CAPACITY = register(
    BenchSpec(
        name="capacity",
        title="Freeing and buying nodes",
        description="""
`rebalance --goal free-nodes` runs on the `sparse` production cluster. Its baseline empties nodes one by one.
`provision` minimises the price on `zone-loss`, and moves no pod. Its baseline is the better of two
Cluster Autoscaler estimates.""",
        cases=tuple(
            {"goal": goal, "nodes": nodes, "seconds": seconds}
            for goal in ("free nodes", "price")
            for nodes, seconds in ((200, 15.0), (1000, 50.0))
        ),
        quick_cases=(
            {"goal": "free nodes", "nodes": 20, "seconds": 0.3},
            {"goal": "price", "nodes": 20, "seconds": 0.3},
        ),
        measure=measure,
        columns=(
            Column("goal", "{goal}"),
            Column("nodes", "{nodes:,}"),
            Column("limit, s", "{seconds:g}"),
            Column("kubestow (bound)", "{value}"),
            Column("moves (bound)", "{moves}"),
            Column("s", "{took:.1f}"),
            Column("baseline", "{baseline}"),
        ),
    )
)
