"""The objective tiers `desiredCount` and `preferredTopology`, which measure the preferences of pod groups.

Both are evaluated on the final state, and only for groups that gain a member. `desiredCount` prefers a domain
that can also hold the members that are still to come. `preferredTopology` prefers to keep a group in one
domain of each preferred key.

Source: KEP-5732.

`end` is the final state, and `placed` maps each newly scheduled pod to its node. A pod without a node has -1.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.cycle.runtime import framework_for
from ...framework.index.caches import Dependency, cached
from ...framework.plugins.node_resources_fit import resource_demand
from ...framework.rules.groups import groups

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.index.cluster import Cluster
    from ...framework.rules.groups import Group
    from ...framework.state.state import State


UNLIMITED_PODS: Final = 2**31
"""More pods than any count can require."""


def desired_count_shortfall(cluster: Cluster, end: State, placed: Mapping[int, int]) -> int:
    """Sum, over groups, the expected members that do not fit in the group's domains.

    Capacity is counted by resources and pod slots alone, for pods like the group's first pending member, on
    nodes that pass its static filters. It is unbounded if the profile does not filter by resources.
    """
    total = 0
    for group, new in gaining(cluster, placed):
        if group.desired_count is None or not group.topology_keys:
            continue
        nodes = domain_nodes(cluster, group, placed[new[0]])
        on_nodes = sum(end.node_of[i] >= 0 for i in group.members)
        places = int(spare_places(cluster, end, group.pending[0])[nodes].sum())
        total += max(0, group.desired_count - int(on_nodes) - places)
    return total


@cached(Dependency.STRUCTURE)
def prefers_topology(cluster: Cluster) -> bool:
    """Whether the round has a preferred-topology tier: a group with a preferred key may gain a member."""
    incoming = frozenset(cluster.round_pods)
    return any(g.preferred_keys and not incoming.isdisjoint(g.members) for g in groups(cluster))


def preferred_topology_excess(cluster: Cluster, end: State, placed: Mapping[int, int]) -> int:
    """Sum, over groups and preferred keys, the domains that the group occupies beyond the first.

    All nodes without the label count as one domain. Several domains also cost `Group.split_cost`.
    """
    total = 0
    for group, _ in gaining(cluster, placed):
        for key in group.preferred_keys:
            ids = cluster.group_domains(key).ids
            occupied = {int(ids[n]) for i in group.members if (n := end.node_of[i]) >= 0}
            total += len(occupied) - 1 + (group.split_cost(key) if len(occupied) > 1 else 0)
    return total


def gaining(cluster: Cluster, placed: Mapping[int, int]) -> Iterator[tuple[Group, list[int]]]:
    """Yield each group that gains members, together with its new members."""
    for group in groups(cluster):
        new = [i for i in group.members if i in placed]
        if new:
            yield group, new


def domain_nodes(cluster: Cluster, group: Group, node: int) -> Bools:
    """Return the nodes that share the domain of every required key with a node; bool[N]."""
    mask = np.ones(cluster.n_nodes, dtype=np.bool_)
    for key in group.topology_keys:
        ids = cluster.group_domains(key).ids
        mask &= ids == ids[node]
    return mask


def spare_places(cluster: Cluster, state: State, i: int) -> Ints:
    """Return how many more pods like pod i fit on each node; int64[N]."""
    return fitting_copies(state, resource_demand(cluster, i)) * framework_for(cluster, i).static_mask(i)


def fitting_copies(state: State, demand: Sequence[int] | None) -> Ints:
    """Return how often a demand fits each node's free resources and pod slots; None is not checked."""
    cluster = state.cluster
    if demand is None:
        return np.full(cluster.n_nodes, UNLIMITED_PODS, dtype=np.int64)
    copies = np.maximum(cluster.allowed_pods - state.pod_count, 0)
    for r, request in enumerate(demand):
        if request > 0:
            copies = np.minimum(copies, np.maximum(cluster.allocatable[r] - state.requested[r], 0) // request)
    return np.asarray(copies, dtype=np.int64)
