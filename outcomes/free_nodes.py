"""Count free nodes, with lower and upper bounds on the additional nodes that moves can empty.

A node is **free** if it has only DaemonSet, mirror and terminating pods. Other unmovable pods
(`framework.rules.movable`) keep their node in use.

The lower bound empties nodes in order of pod count, with the batch mover of `rebalance`. Each replacement
goes to the first non-free node that passes its filters. A node that receives a pod is not emptied, so no pod
moves twice.

The upper bound requires the remaining nodes to hold the total requests of all movable pods, or of their
replacements where these are smaller. Pods whose usage on another node is unknown count only by number.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ..framework.build import build_cluster
from ..framework.rules.movable import movable, replacement_requests
from ..framework.rules.protection import protected_nodes
from ..framework.state.state import State
from ..models.moves import MoveOptions
from .moves.batches import empty_one_by_one
from .moves.moving import move_cluster_from

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..framework.definitions.arrays import Bools, Ints
    from ..framework.index.cluster import Cluster
    from ..framework.state.moves import Move
    from ..models.snapshot import Snapshot
    from .moves.rules import MoveRules

MAX_MOVES: Final = 2000
"""The maximum number of pods to try, starting with the nodes that have the fewest."""


class FreeNodes(NamedTuple):
    """Numbers of nodes.

    Attributes
    ----------
    free : int
        The nodes that are free now.
    emptied : int
        The additional nodes that first fit empties.
    at_most : int
        An upper bound on the additional nodes.
    moves : tuple of Move
        The first-fit moves, as indices of `cluster`, which includes the pending replacements.
    cluster : Cluster
    """

    free: int
    emptied: int
    at_most: int
    moves: tuple[Move, ...]
    cluster: Cluster


def free_nodes(snapshot: Snapshot, max_pods: int = MAX_MOVES) -> FreeNodes:
    """Count free nodes, empty others by first fit, and bound how many could be emptied.

    Parameters
    ----------
    snapshot : Snapshot
    max_pods : int
        How many pods are tried.
    """
    movable_pods = _MovablePods(build_cluster(snapshot))
    candidates: list[int] = []
    n_pods = 0
    for node in movable_pods.candidates():
        n_pods += len(movable_pods.by_node[node])
        if n_pods > max_pods:
            break
        candidates.append(node)
    names = {movable_pods.cluster.node_names[node] for node in candidates}
    rules = move_cluster_from(movable_pods.cluster, MoveOptions(), lambda pod, node: node in names).rules
    emptied, moves = _empty_by_first_fit(rules, movable_pods, candidates)
    return FreeNodes(int(movable_pods.free.sum()), emptied, movable_pods.upper_bound(), moves, rules.cluster)


class _MovablePods:
    """The pods of a cluster that may move.

    Attributes
    ----------
    by_node : mapping
        The movable pods of each node.
    pinned : Bools
        Nodes that cannot be emptied.
    free : Bools
    """

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.by_node: dict[int, list[int]] = {}
        self.pinned: Bools = np.zeros(cluster.n_nodes, dtype=bool)
        # The usage of each node's immovable pods: a row per resource, and a last row for their number.
        self._immovable: Ints = np.zeros((len(cluster.resources) + 1, cluster.n_nodes), dtype=cluster.dtype)
        movability = movable(cluster, MoveOptions(), whole_groups=True)
        blocking = movability.blocking()
        for i in cluster.bound:
            info = cluster.pods[i]
            if i in movability.unmovable_reasons:  # it has a reason not to move
                self.pinned[info.initial_node] |= i in blocking
                if not info.terminating:
                    self._immovable[:, info.initial_node] += _total_usage(cluster, [i])
            else:
                self.by_node.setdefault(info.initial_node, []).append(i)
        for name in protected_nodes(cluster.snapshot, MoveOptions()):
            self.pinned[cluster.node_index[name]] = True
        occupied = self.pinned.copy()
        occupied[list(self.by_node)] = True
        self.free: Bools = ~occupied

    def candidates(self) -> list[int]:
        """Return the nodes that might be emptied, those with the fewest pods first."""
        nodes = (node for node in self.by_node if not self.pinned[node])
        return sorted(nodes, key=lambda node: (len(self.by_node[node]), node))

    def upper_bound(self) -> int:
        """Return an upper bound on the further nodes that can be emptied.

        The other nodes must hold all movable pods. Each contributes its capacity less its immovable pods, or
        its current load if that is larger.
        """
        cluster = self.cluster
        movable_usage, min_usage = np.zeros_like(self._immovable), np.zeros_like(self._immovable)
        for node, pods in self.by_node.items():
            movable_usage[:, node] = _total_usage(cluster, pods)
            min_usage[:-1, node] = sum(_min_usage(cluster, i) for i in pods if _has_known_usage(cluster, i))
            min_usage[-1, node] = len(pods)
        capacity = np.maximum(
            np.vstack([cluster.allocatable, cluster.allowed_pods]) - self._immovable, movable_usage
        )
        # The pinned nodes stay in any case, so only the demand beyond their capacity needs other nodes.
        n_needed = max(
            _min_nodes(available[~self.pinned], int(demand.sum() - available[self.pinned].sum()))
            for available, demand in zip(capacity, min_usage, strict=True)
        )
        n_unpinned = cluster.n_nodes - int(self.pinned.sum())
        return max(0, n_unpinned - n_needed - int(self.free.sum()))


def _total_usage(cluster: Cluster, pods: Sequence[int]) -> Ints:
    """Return the pods' total usage of each resource, and their number."""
    return np.append(cluster.usage[pods].sum(axis=0), len(pods))


def _min_usage(cluster: Cluster, i: int) -> Ints:
    """Return the least that a pod uses of each resource, whether it stays or is replaced."""
    requests = replacement_requests(cluster, i)
    usage = zip(cluster.resources, cluster.pods[i].usage, strict=True)
    return np.array([min(amount, requests.get(name, 0)) for name, amount in usage], dtype=cluster.dtype)


def _min_nodes(capacity: Ints, amount: int) -> int:
    """Return the fewest nodes whose capacities add up to an amount."""
    if amount <= 0:
        return 0
    return int(np.searchsorted(np.cumsum(np.sort(capacity)[::-1]), amount)) + 1


def _has_known_usage(cluster: Cluster, i: int) -> bool:
    """Whether a pod's usage on a new node follows from its requests alone."""
    info, pod = cluster.pods[i], cluster.pods[i].pod
    spec = pod.spec
    return (
        spec.workload_ref is None
        and spec.scheduling_group is None
        and not spec.resource_claims
        and pod.status.extended_resource_claim_status is None
        and all(volume.ephemeral is None for volume in spec.volumes)
        and info.usage == info.request
    )


def _empty_by_first_fit(
    rules: MoveRules, movable_pods: _MovablePods, nodes: Sequence[int]
) -> tuple[int, tuple[Move, ...]]:
    """Empty as many of the nodes as first fit does; return their number and the moves."""
    cluster = rules.cluster
    # Targets are tried by rank: first the nodes that cannot be emptied, then those to be emptied last.
    rank_of_candidate = {node: -k for k, node in enumerate(movable_pods.candidates())}
    rank = np.array([rank_of_candidate.get(n, -cluster.n_nodes) for n in range(cluster.n_nodes)])

    def first_fit(state: State, replacement: int, feasible: Ints) -> int:
        """Choose the best-ranked node with enough capacity, even if the pod's profile does not check that."""
        demand, free = cluster.usage[replacement][:, None], cluster.allocatable - state.requested
        fits = ((demand <= free) | (demand == 0)).all(axis=0) & (state.pod_count < cluster.allowed_pods)
        feasible = feasible[fits[feasible]]
        return int(feasible[rank[feasible].argmin()]) if len(feasible) else -1

    candidates = (
        (node, sorted(movable_pods.by_node[node], key=lambda i: ((-cluster.usage[i]).tolist(), i)))
        for node in nodes
        if rules.replacement_by_pod.keys() >= set(movable_pods.by_node[node])
    )
    in_use = ~movable_pods.free
    moves = empty_one_by_one(rules, State.initial(cluster), candidates, in_use, first_fit, len(cluster.pods))
    return int((~in_use & ~movable_pods.free).sum()), moves
