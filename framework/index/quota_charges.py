"""The amounts of queue quota that a pod is charged on each node (see `models.quota_tree`).

The charge can depend on the node's labels. Each entry of a pod's `queueing.charges` is a list of
alternatives, of which the first that matches the node applies.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from .caches import Dependency, cached

if TYPE_CHECKING:
    from ...models.kubernetes.queueing import Charge
    from ..definitions.arrays import Bools
    from .cluster import Cluster

Amounts = tuple[tuple[str, int], ...]
"""Amounts by the name of their quota."""


def is_charged(cluster: Cluster, i: int) -> bool:
    """Whether placing or evicting pod i changes the usage of a quota."""
    queueing = cluster.pods[i].pod.spec.queueing
    return (
        queueing is not None and bool(queueing.charges and cluster.snapshot.quotas) and not queueing.reserved
    )


def charges_on(cluster: Cluster, i: int, n: int) -> Amounts:
    """Return the amounts that pod i is charged on node n."""
    queueing = cluster.pods[i].pod.spec.queueing
    labels = cluster.nodes[n].metadata.labels.items()
    amounts: Amounts = ()
    if queueing:
        for choice in queueing.charges:
            for charge in choice:
                if all(pair in labels for pair in charge.node_labels):
                    amounts += charge.amounts
                    break
    return amounts


def charges_by_nodes(cluster: Cluster, i: int) -> list[tuple[Bools, Amounts]]:
    """Return each charge of a pod that `is_charged`, with the mask of the nodes on which it applies."""
    queueing = cluster.pods[i].pod.spec.queueing
    assert queueing is not None
    return [
        (nodes, charge.amounts)
        for choice in queueing.charges
        for charge, nodes in zip(choice, _nodes_of(cluster, choice), strict=True)
    ]


@cached(Dependency.NODES, key=lambda _cluster, choice: tuple(charge.node_labels for charge in choice))
def _nodes_of(cluster: Cluster, choice: tuple[Charge, ...]) -> list[Bools]:
    """Return, for each alternative, the mask of nodes on which it is the first to match."""
    selectors = tuple(charge.node_labels for charge in choice)
    masks = []
    remaining = np.ones(cluster.n_nodes, dtype=np.bool_)
    for selector in selectors:
        matches = [all(pair in node.metadata.labels.items() for pair in selector) for node in cluster.nodes]
        masks.append(remaining & np.array(matches, dtype=np.bool_))
        remaining = remaining & ~masks[-1]
    return masks
