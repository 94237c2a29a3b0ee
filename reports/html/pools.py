"""Summarise a large cluster by node pool and zone, for the top of an HTML page."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Final

from ...models.kubernetes.node import ZONE
from .tables import Table

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...framework.index.cluster import Cluster
    from ...framework.state.state import State
    from ...models.kubernetes.node import Node

POOL_TABLE_TITLE: Final = "Summary by pool and zone"
UNKNOWN: Final = "-"
MAX_NODES_WITHOUT_SUMMARY: Final = 60
"""Above this many nodes, a page opens with the summary and map.js collapses the map."""

_POOL_LABELS: Final = (
    "karpenter.sh/nodepool",
    "eks.amazonaws.com/nodegroup",
    "cloud.google.com/gke-nodepool",
    "kubernetes.azure.com/agentpool",
    "pool",
    "node.kubernetes.io/instance-type",
)
"""The labels that may name a node's pool. The first one that the node has is used."""


def pool_and_zone(node: Node) -> tuple[str, str]:
    """Return a node's pool and zone, from its labels."""
    labels = node.metadata.labels
    return next((labels[key] for key in _POOL_LABELS if key in labels), UNKNOWN), labels.get(ZONE, UNKNOWN)


def pool_summary(cluster: Cluster, states: Mapping[str, State]) -> Table | None:
    """Return pod counts and utilisation in each state, or None for a small cluster."""
    if len(cluster.nodes) <= MAX_NODES_WITHOUT_SUMMARY:
        return None
    pools: dict[tuple[str, str], list[int]] = defaultdict(list)
    for n, node in enumerate(cluster.nodes):
        pools[pool_and_zone(node)].append(n)
    resources = {name: r for r, name in enumerate(cluster.resources) if name in ("cpu", "memory")}
    rows = []
    for key, nodes in sorted(pools.items()):
        row = [*key, str(len(nodes)), *(str(state.pod_count[nodes].sum()) for state in states.values())]
        for r in resources.values():
            total = cluster.allocatable[r][nodes].sum()
            row += [f"{s.requested[r][nodes].sum() / total:.0%}" if total else "" for s in states.values()]
        rows.append(row)
    columns = [
        "pool",
        "zone",
        "nodes",
        *(f"{measure}, {s}" for measure in ("pods", *resources) for s in states),
    ]
    return Table(POOL_TABLE_TITLE, columns, rows, range(2, len(columns)))
