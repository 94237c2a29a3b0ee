"""Obstacles to every order of moves: unmovable pods, exhausted budgets, and total capacity.

A budget stays closed unless replacing unhealthy pods can open it. Capacity is counted with all pods on other
nodes in place, so its total is a proof for the nodes that must be emptied first.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace
from typing import TYPE_CHECKING, Final

import numpy as np

from ....framework.cycle.runtime import framework_for
from ....framework.dra.extended import mapped_resources
from ....framework.plugins.node_resources_fit import resource_demand
from ....framework.rules.eviction_budgets import never_evictable
from ....models.kubernetes.workload_kinds import KindTable
from ....models.lifecycle.operator_budgets import managing_kind, operator_row
from ....models.lifecycle.owners import Owners
from ....models.results.drain import Obstacle, Remedy, Shortage
from .budget_remedies import remedies

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Sequence

    from ....framework.definitions.arrays import Bools, Ints
    from ....framework.index.cluster import Cluster
    from ....framework.state.state import State
    from .moving import Moving

_PLACES: Final = "pods"


def unmovable(moving: Moving, nodes: Collection[int]) -> Iterator[Obstacle]:
    """Yield the pods that keep nodes from being emptied, an obstacle for each node."""
    cluster = moving.cluster
    there: dict[int, list[int]] = defaultdict(list)
    for i in moving.movable.blocking():
        there[cluster.pods[i].initial_node].append(i)
    for node in nodes:
        if node in there:
            pods = tuple(cluster.pods[i].key for i in there[node])
            yield Obstacle(kind="unmovable", pods=pods, nodes=(cluster.node_names[node],))


def closed_budgets(moving: Moving, pods: Iterable[int]) -> Iterator[Obstacle]:
    """Yield the budgets that allow no disruption and cover pods that must move, with their remedies."""
    cluster = moving.cluster
    held: dict[str, list[int]] = defaultdict(list)
    sources = {}
    for i, budget in never_evictable(cluster, list(pods)).items():
        held[budget.key].append(i)
        sources[budget.key] = budget.source
    pods_of_input = tuple(pod for pod in cluster.snapshot.pods if not _is_replacement(moving, pod.key))
    snapshot = replace(cluster.snapshot, pods=pods_of_input)
    kinds, owners = KindTable(snapshot.custom_resources), Owners(snapshot)
    for key, covered in held.items():
        nodes = dict.fromkeys(cluster.node_names[cluster.pods[i].initial_node] for i in covered)
        members = [cluster.pods[i].pod for i in covered]
        operator = managing_kind(kinds, owners, sources[key], members, pods_of_input)
        row = operator_row(kinds, members[0])
        fixes: tuple[Remedy, ...] = () if operator else remedies(snapshot, sources[key])
        if row and row.switches_over:
            fixes = (
                Remedy(field="healthy", value=1, words="a ready instance on a node that is not drained"),
            )
        yield Obstacle(
            kind="budget",
            pods=tuple(cluster.pods[i].key for i in covered),
            nodes=tuple(nodes),
            budget=key,
            remedies=fixes,
            operator=operator,
        )


def _is_replacement(moving: Moving, key: str) -> bool:
    return moving.cluster.pod_index.get(key) in moving.original


def lack_of_places(
    moving: Moving, state: State, pods: Sequence[int], number: int, open_: Bools
) -> Shortage | None:
    """Whether fewer of some pods fit than required, counting each kind of pod on its own.

    Parameters
    ----------
    pods : sequence of int
        Running pods.
    number : int
        How many of them have to have a place.
    open_ : bool[N]
        The nodes that take replacements.
    """
    cluster = moving.cluster
    total = 0
    takers = np.zeros(cluster.n_nodes, dtype=np.bool_)
    for new, alike in _by_class(moving, pods):
        mask = _takers(cluster, new, open_)
        takers |= mask
        total += min(len(alike), _places(cluster, state, new, mask))
    return None if total >= number else _shortage(cluster, _PLACES, number, total, np.flatnonzero(takers))


def lack_of_room(
    moving: Moving, state: State, pods: Sequence[int], open_: Bools
) -> tuple[list[int], Shortage] | None:
    """Find pods whose replacements together request more than their feasible nodes have free.

    Parameters as for `lack_of_places`; all of the pods have to have a place.

    Returns
    -------
    tuple or None
        The pods, and the sum; None for none found.
    """
    cluster = moving.cluster
    groups: dict[bytes, tuple[Bools, list[int]]] = {}
    for new, alike in _by_class(moving, pods):
        mask = _takers(cluster, new, open_)
        groups.setdefault(mask.tobytes(), (mask, []))[1].extend(alike)
    for mask, _ in sorted(groups.values(), key=lambda item: int(item[0].sum())):
        inside = [i for other, those in groups.values() if not (other & ~mask).any() for i in those]
        short = _sums(cluster, state, [moving.replaced_by(i) for i in inside], mask)
        if short is not None:
            return inside, short
    return None


def _by_class(moving: Moving, pods: Sequence[int]) -> Iterator[tuple[int, list[int]]]:
    """Yield a replacement of each class, with the pods that such replace."""
    found: dict[int, list[int]] = defaultdict(list)
    for old in pods:
        found[moving.cluster.pods[moving.replaced_by(old)].cls].append(old)
    for alike in found.values():
        yield moving.replaced_by(alike[0]), alike


def _takers(cluster: Cluster, new: int, open_: Bools) -> Bools:
    """Return the nodes that take a pod as far as that does not depend on other pods; bool[N].

    Claims that departing pods release may be allocated elsewhere, so they rule out no node.
    """
    if cluster.pods[new].pod.spec.resource_claims:
        return open_
    return framework_for(cluster, new).static_mask(new) & open_


def _wanted(cluster: Cluster, i: int) -> tuple[int, ...] | None:
    """Return the free capacity that pod i needs on any node; None if capacity is not checked."""
    room, served = resource_demand(cluster, i), mapped_resources(cluster)
    if room is None or not served:
        return room
    return tuple(0 if cluster.resources[r] in served else amount for r, amount in enumerate(room))


def _places(cluster: Cluster, state: State, new: int, mask: Bools) -> int:
    """Count, node by node, how many pods of one kind fit."""
    nodes = np.flatnonzero(mask)
    wanted = _wanted(cluster, new)
    if wanted is None:
        return len(cluster.pods) if len(nodes) else 0
    places = np.maximum(cluster.allowed_pods[nodes] - state.pod_count[nodes], 0)
    for r, amount in enumerate(wanted):
        if amount > 0:
            free = np.maximum(cluster.allocatable[r][nodes] - state.requested[r][nodes], 0)
            places = np.minimum(places, free // amount)
    return int(places.sum())


def _sums(cluster: Cluster, state: State, new: Sequence[int], mask: Bools) -> Shortage | None:
    """Sum the pods' requests and the nodes' free capacity."""
    nodes = np.flatnonzero(mask)
    rooms = [room for i in new if (room := _wanted(cluster, i)) is not None]
    for r, resource in enumerate(cluster.resources):
        asked = sum(room[r] for room in rooms)
        if asked:
            free = int(np.maximum(cluster.allocatable[r][nodes] - state.requested[r][nodes], 0).sum())
            if asked > free:
                return _shortage(cluster, resource, asked, free, nodes)
    free = int(np.maximum(cluster.allowed_pods[nodes] - state.pod_count[nodes], 0).sum())
    return _shortage(cluster, _PLACES, len(rooms), free, nodes) if len(rooms) > free else None


def _shortage(cluster: Cluster, resource: str, asked: int, free: int, nodes: Ints) -> Shortage:
    there = tuple(cluster.node_names[n] for n in nodes)
    return Shortage(resource=resource, asked=int(asked), free=free, nodes=there)
