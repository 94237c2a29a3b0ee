"""Tell which topology keys give every new node a domain of its own."""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ...models.kubernetes.node import HOSTNAME
from ..index.caches import Dependency, cached

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..definitions.arrays import Bools, Ints
    from ..index.cluster import Cluster


def has_domain_per_node(cluster: Cluster, key: str, new_nodes: Sequence[int] | Ints) -> bool:
    """Whether each copy of one of some new nodes adds a domain, so that a sample does not show all domains.

    Copies differ only in the labels that hold their name (`NodeFactory`), such as `k3s.io/hostname`.
    """
    return key == HOSTNAME or bool(_holds_node_name(cluster, key)[new_nodes].any())


@cached(Dependency.STRUCTURE, key=lambda cluster, label: label)
def _holds_node_name(cluster: Cluster, label: str) -> Bools:
    return np.array([node.metadata.labels.get(label) == node.name for node in cluster.nodes], dtype=np.bool_)
