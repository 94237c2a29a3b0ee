"""First-fit placement on new nodes, as in the autoscaler's estimator.

Source: kubernetes/autoscaler cluster-autoscaler/estimator/binpacking_estimator.go, expander/waste.
"""

from collections.abc import Sequence

import numpy as np

from ..framework.index.cluster import Cluster
from ..framework.planning.packing import first_by_name, pack
from ..framework.state.state import State


def first_fit(cluster: Cluster, state: State, pods: Sequence[int], nodes: Sequence[int]) -> list[int]:
    """Place pods on those of some nodes that pass every filter; return the unplaced pods."""
    eligible = np.zeros(cluster.n_nodes, dtype=np.bool_)
    eligible[list(nodes)] = True
    return [pod for pod, node in pack(state, pods, first_by_name, eligible, groups=False) if node < 0]


def waste(cluster: Cluster, state: State, names: set[str]) -> float:
    """Return the share of the new nodes' cpu and memory that no pod requests."""
    new = [n for n, name in enumerate(cluster.node_names) if name in names]
    shares = []
    for row in (0, 1):
        capacity = float(cluster.allocatable[row, new].sum())
        if capacity:
            shares.append(1 - float(state.requested[row, new].sum()) / capacity)
    return sum(shares)
