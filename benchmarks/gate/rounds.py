"""The rounds of the gate."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any, Final, Literal

from .blind import blind_cluster
from .campus import campus_cluster
from .drivers import driver_cluster
from .edge.cluster import edge_cluster
from .fragmented import fragmented_cluster
from .inference.cluster import inference_cluster

SEEDS: Final = (1, 2, 3)
"""Each seed applies to both the generator and the search. The quick subset uses the first."""


@dataclass(frozen=True)
class GateRound:
    """An instance and the operation that is run on it.

    Attributes
    ----------
    instance : str or callable
        A generator family followed by its `NAME=VALUE` parameters, the name of a bundled instance, or a
        function from a seed to manifests.
    limit : float
        The work limit.
    quick : bool
        Whether it is in the quick subset.
    options : mapping
        Further keyword arguments of the operation.
    kube_version : str, optional
        The release of kube-scheduler, if it is not the default.
    setting : str, optional
        `uncompiled` runs it without Numba. `custom-tier` adds a tier without an encoder.
    """

    name: str
    instance: str | Callable[[int], list[dict[str, Any]]]
    limit: float = 5
    quick: bool = False
    operation: Literal["solve", "rebalance", "provision", "consolidate"] = "solve"
    options: Mapping[str, Any] = field(default_factory=dict)
    kube_version: str | None = None
    setting: Literal["uncompiled", "custom-tier"] | None = None


_CATALOGUE: Final = {
    "node_groups": [str(Path(__file__).with_name("node-groups.yaml"))],
    "group_label": "pool",
}
_FREE_NODES: Final = {"goal": "free-nodes"}
_CHEAPEST: Final = {"goal": "cheapest", "price": "example.com/price"}

ROUNDS: Final = (
    GateRound("packing", "packing nodes=32 pods_per_node=4 utilisation=1", quick=True),
    GateRound("packing-dense", "packing nodes=32 pods_per_node=8 utilisation=1"),
    GateRound("packing-large", "packing nodes=500 pods_per_node=8 priorities=4 utilisation=1.05", 15),
    GateRound("deployments", "deployments nodes=200 apps=20 utilisation=1.2"),
    GateRound("placement", "placement nodes=100 apps=30 utilisation=1.1"),
    GateRound("preemption", "contested nodes=200 pods_per_node=10 preemptors=300", quick=True),
    GateRound("guarded-pdbs", "budgets nodes=60 apps=15 guarded=0.3"),
    GateRound("spread", "spread nodes=100 apps=30 utilisation=1.1", quick=True),
    GateRound("affinity", "pod-affinity nodes=100 apps=30 utilisation=1.1", quick=True),
    GateRound("ports", "host-ports nodes=100 apps=30 ports=4 utilisation=1.1", quick=True),
    GateRound("volumes", "volumes nodes=60 apps=20 utilisation=1.1", quick=True),
    GateRound("devices-whole", "devices nodes=60 apps=20 devices=4 sharing=whole", quick=True),
    GateRound("devices-shared", "devices nodes=60 apps=20 sharing=shared", quick=True),
    GateRound("devices-partitioned", "devices nodes=40 apps=12 sharing=partitioned"),
    GateRound("racks", "racks racks=16 nodes=8 devices=8 gangs=30", quick=True),
    GateRound("racks-contested", "racks racks=30 nodes=8 devices=8 gangs=100", 6),
    GateRound("group-tree", "tree-makes-room-as-one"),
    GateRound("group-tree-large", "tree nodes=200", kube_version="1.37"),
    GateRound("spread-fallback", "fallback-stockout"),
    GateRound("mixed", "mixed nodes=60 apps=20 utilisation=1.1"),
    GateRound("prefer-pack", "deployments nodes=60 apps=15 utilisation=0.6", options={"prefer": "pack"}),
    GateRound(
        "prefer-spread", "deployments nodes=200 apps=30 utilisation=0.6", 6, options={"prefer": "spread"}
    ),
    GateRound("prefer-scores", "production nodes=400 situation=surge", 10, options={"prefer": "scores"}),
    GateRound("uncompiled", "packing nodes=200 pods_per_node=8 utilisation=1.1", setting="uncompiled"),
    GateRound("custom-tier", "deployments nodes=200 apps=30 utilisation=0.6", setting="custom-tier"),
    GateRound("surge", "production nodes=200 situation=surge", 10),
    GateRound("zone-loss", "production nodes=100 situation=zone-loss", 10, quick=True),
    GateRound("gpu-burst", "production nodes=200 situation=gpu-burst", 10),
    GateRound("fleet-ml", "fleet nodes=100 shape=ml", 10),
    GateRound("fleet-saas", "fleet nodes=60 shape=saas", 10, quick=True),
    GateRound("fleet-batch", "fleet nodes=100 shape=batch", 10, quick=True),
    GateRound("fleet-stateful", "fleet nodes=100 shape=stateful", 10),
    GateRound("fleet-saas-large", "fleet nodes=1000 shape=saas", 10),
    GateRound("fleet-stateful-large", "fleet nodes=1000 shape=stateful", 10),
    GateRound("fleet-saas-full", "fleet nodes=4000 shape=saas", 20),
    GateRound("fleet-ml-full", "fleet nodes=4000 shape=ml", 20),
    GateRound("blind", partial(blind_cluster, n_nodes=300), 10, quick=True),
    GateRound("blind-large", partial(blind_cluster, n_nodes=1000), 20),
    GateRound("campus", partial(campus_cluster, n_nodes=100), 10, quick=True),
    GateRound("campus-large", partial(campus_cluster, n_nodes=1000), 20),
    GateRound("drivers", partial(driver_cluster, n_nodes=64, shape="mixed"), quick=True),
    GateRound("drivers-large", partial(driver_cluster, n_nodes=200, shape="mixed"), 10),
    GateRound("inference", partial(inference_cluster, n_nodes=100), 10, quick=True),
    GateRound("edge", partial(edge_cluster, n_nodes=100), 10),
    GateRound("edge-large", partial(edge_cluster, n_nodes=300), 20),
    GateRound("many-workloads", "planted nodes=100 pods_per_node=13 apps=100", quick=True),
    GateRound("many-requests", "planted nodes=50 pods_per_node=20 apps=700 requests=distinct", 10),
    GateRound(
        "rebalance-free",
        "production nodes=40 situation=sparse",
        10,
        quick=True,
        operation="rebalance",
        options=_FREE_NODES,
    ),
    GateRound(
        "rebalance-sizes", fragmented_cluster, 10, quick=True, operation="rebalance", options=_FREE_NODES
    ),
    GateRound(
        "rebalance-price",
        "production nodes=100 situation=sparse",
        20,
        operation="rebalance",
        options=_CHEAPEST,
    ),
    GateRound(
        "provision",
        "production nodes=30 situation=zone-loss",
        10,
        quick=True,
        operation="provision",
        options=_CATALOGUE,
    ),
    GateRound(
        "consolidate",
        "production nodes=15 situation=sparse",
        10,
        quick=True,
        operation="consolidate",
        options=_CATALOGUE,
    ),
)
