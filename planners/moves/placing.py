"""Choose the node of an evicted pod's replacement, by kube-scheduler's scores or by best fit.

A choice returns a node's index, or -1 if there is none.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ...framework.cycle.cycle import best_node
from ...framework.cycle.runtime import framework_for
from ...outcomes.packing import by_scores, choose_node, first_by_name

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.index.cluster import Cluster
    from ...framework.state.state import State
    from ...outcomes.moves.placement import Choose
    from ...outcomes.packing import NodeChoice


def by_best_fit(state: State, pod: int, nodes: Ints) -> int:
    """Choose the node with the smallest free share of the resources that the pod requests."""
    cells = np.ix_(np.flatnonzero(state.cluster.usage[pod]), nodes)
    size = state.cluster.allocatable[cells]
    free = ((size - state.requested[cells]) / np.maximum(size.astype(np.float64), 1.0)).sum(axis=0)
    return first_by_name(state, pod, nodes[free == free.min()])


def preferring_nodes(choice: NodeChoice, preferred: Bools) -> Choose:
    """Return a function that applies `choice` to the feasible `preferred` nodes, if there are any.

    Otherwise it chooses among all feasible nodes. The mask is read at each call, so the caller may update it.
    """

    def preferring(state: State, pod: int, nodes: Ints) -> int:
        return choice(state, pod, nodes[preferred[nodes]] if preferred[nodes].any() else nodes)

    def choose(state: State, new: int, allowed: Bools) -> int:
        return choose_node(state, new, preferring, allowed, groups=False, cached=True)

    return choose


def by_scores_preferring(preferred: Bools) -> Choose:
    """Return `preferring_nodes` for kube-scheduler's scores. It filters each pod once, where it can."""
    without_view = preferring_nodes(by_scores, preferred)

    def choose(state: State, new: int, allowed: Bools) -> int:
        framework = framework_for(state.cluster, new)
        if framework.binding_error(state, new) or (view := framework.class_view(state, new)) is None:
            return without_view(state, new, allowed)
        passed = framework.feasible_mask(view, state, new, allowed)
        if np.count_nonzero(passed_preferred := passed & preferred):
            passed = passed_preferred
        node = best_node(framework, view, state, new, passed)
        return node if isinstance(node, int) else -1

    return choose


def largest_first(cluster: Cluster, pods: Iterable[int]) -> list[int]:
    """Sort pods by their requests' share of the total allocatable, largest first."""
    total = np.maximum(cluster.allocatable.astype(np.float64).sum(axis=1), 1.0)

    def size(i: int) -> float:
        return float((np.array(cluster.pods[i].usage, dtype=np.float64) / total).max(initial=0.0))

    return sorted(pods, key=lambda i: (-size(i), i))
