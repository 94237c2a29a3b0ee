"""Find obstacles that no order of moves avoids: unmovable pods, exhausted PDBs and insufficient capacity.

A budget is *closed* if it allows no disruption. It stays closed during the drain, unless it gains disruptions
when unhealthy pods are replaced.

A `Shortage` says that some pods do not fit while all other pods stay where they are. In a rolling drain, it
therefore only proves that their node cannot be emptied first: later on, other pods have moved.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace
from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.cycle.runtime import framework_for
from ...framework.dra.extended import mapped_resources
from ...framework.plugins.node_resources_fit import resource_demand
from ...framework.rules.eviction_budgets import never_evictable
from ...models.kubernetes.budgets import is_healthy
from ...models.kubernetes.workload_kinds import KindTable
from ...models.lifecycle.operator_budgets import budget_opening_controller, operator_kind_for_budget
from ...models.lifecycle.owners import owner_key
from ...models.results.drain import BudgetCounts, Obstacle, Remedy, Shortage
from ...outcomes.measures.group_preferences import fitting_copies
from .pdb_remedies import BudgetRemedies

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.index.cluster import Cluster
    from ...framework.state.state import State
    from ...models.kubernetes.pod import Pod
    from ...outcomes.moves.moving import MoveCluster

# The resource of a shortage that is measured in a number of pods.
_PODS: Final = "pods"


def unmovable(move_cluster: MoveCluster, nodes: Collection[int]) -> Iterator[Obstacle]:
    """Yield the pods that keep nodes from being emptied, an obstacle for each node."""
    cluster = move_cluster.cluster
    on_nodes: dict[int, list[int]] = defaultdict(list)
    for i in move_cluster.movable.blocking():
        on_nodes[cluster.pods[i].initial_node].append(i)
    for node in nodes:
        if node in on_nodes:
            pods = tuple(cluster.pods[i].key for i in on_nodes[node])
            yield Obstacle(kind="unmovable", pods=pods, nodes=(cluster.node_names[node],))


def closed_budgets(move_cluster: MoveCluster, pods: Iterable[int]) -> Iterator[Obstacle]:
    """Yield the budgets that allow no disruption and cover pods that must move, with their remedies."""
    cluster = move_cluster.cluster
    pods_by_budget: dict[str, list[int]] = defaultdict(list)
    sources = {}
    for i, budget in never_evictable(cluster, list(pods)).items():
        pods_by_budget[budget.key].append(i)
        sources[budget.key] = budget.source
    if not pods_by_budget:
        return
    pods_of_input = tuple(pod for pod in cluster.snapshot.pods if not _is_replacement(move_cluster, pod.key))
    snapshot = replace(cluster.snapshot, pods=pods_of_input)
    kinds = KindTable(snapshot.custom_resources)
    remedies, siblings = BudgetRemedies(snapshot), pods_by_owner(pods_of_input)
    for key, covered in pods_by_budget.items():
        nodes = dict.fromkeys(cluster.node_names[cluster.pods[i].initial_node] for i in covered)
        members = [cluster.pods[i].pod for i in covered]
        # If an operator may open the budget without any change to the cluster, its kind; otherwise empty.
        operator = operator_kind_for_budget(kinds, sources[key], members, siblings[owner_key(members[0])])
        # How the pods' controller opens budgets in general. It is set even if it cannot do so now, as with a
        # database that has a single instance.
        controller = budget_opening_controller(kinds, members[0])
        fixes: tuple[Remedy, ...]
        status = sources[key].status
        if failure := status.sync_failure:  # no operator can open such a budget
            operator, fixes = "", remedies.without_scale(sources[key])
        elif controller and controller.switches_over and sources[key].metadata.owner_references:
            # As with a database, the operator opens the budget only after a failover to another instance.
            fixes = (
                Remedy(field="healthy", value=1, words="a ready instance on a node that is not drained"),
            )
        elif operator and controller:
            fixes = ()  # the operator is known to open the budget
        else:
            fixes = remedies.of(sources[key])
            if not any(is_healthy(pod, {}, snapshot.now) for pod in members):
                words = "unhealthyPodEvictionPolicy AlwaysAllow"
                fixes += (Remedy(field="unhealthyPodEvictionPolicy", value=1, words=words),)
        yield Obstacle(
            kind="budget",
            pods=tuple(cluster.pods[i].key for i in covered),
            nodes=tuple(nodes),
            budget=key,
            remedies=fixes,
            operator=operator,
            sync_failure=failure,
            counts=BudgetCounts(
                expected=status.expected_pods, healthy=status.current_healthy, desired=status.desired_healthy
            ),
        )


def pods_by_owner(pods: Iterable[Pod]) -> defaultdict[tuple[str, str], list[Pod]]:
    """Group pods by their `owner_key`."""
    groups: defaultdict[tuple[str, str], list[Pod]] = defaultdict(list)
    for pod in pods:
        groups[owner_key(pod)].append(pod)
    return groups


def _is_replacement(move_cluster: MoveCluster, key: str) -> bool:
    return move_cluster.cluster.pod_index.get(key) in move_cluster.original_by_replacement


def find_shortage(
    move_cluster: MoveCluster, state: State, pods: list[int], number: int, uncordoned: Bools
) -> tuple[list[int], Shortage] | None:
    """Find pods for which slots or total capacity show that fewer than `number` of `pods` fit.

    A *slot* is free capacity, in all resources, for one of these pods. Each class of equivalent pods is
    counted as if it had the nodes to itself, so the count is an upper bound.

    Parameters
    ----------
    pods : list of int
        Running pods.
    number : int
        How many of them must be placed.
    uncordoned : bool[N]
        The nodes that take replacements.
    """
    cluster, slots = move_cluster.cluster, 0
    feasible = np.zeros(cluster.n_nodes, dtype=np.bool_)
    groups: dict[bytes, tuple[Bools, list[int]]] = {}
    for replacement, members in _by_class(move_cluster, pods):
        mask = _feasible_nodes(cluster, replacement, uncordoned)
        feasible |= mask
        slots += min(len(members), int(fitting_copies(state, _demand(cluster, replacement))[mask].sum()))
        groups.setdefault(mask.tobytes(), (mask, []))[1].extend(members)
    if slots < number:
        return pods, _shortage(cluster, _PODS, number, slots, np.flatnonzero(feasible))
    if number < len(pods):  # summing the requests is valid only if all pods must be placed
        return None
    # For each set of feasible nodes, smallest first, add up the pods that can go nowhere else.
    for mask in sorted((mask for mask, _ in groups.values()), key=np.count_nonzero):
        confined = [i for other, members in groups.values() if not (other & ~mask).any() for i in members]
        shortage = _first_shortage(cluster, state, [move_cluster.replacement_of(i) for i in confined], mask)
        if shortage is not None:
            return confined, shortage
    return None


def _by_class(move_cluster: MoveCluster, pods: Sequence[int]) -> Iterator[tuple[int, list[int]]]:
    """Group running pods by the class of their replacements; yield one replacement and the pods of each."""
    by_class: dict[int, list[int]] = defaultdict(list)
    for old in pods:
        by_class[move_cluster.cluster.pods[move_cluster.replacement_of(old)].cls].append(old)
    for members in by_class.values():
        yield move_cluster.replacement_of(members[0]), members


def _feasible_nodes(cluster: Cluster, replacement: int, uncordoned: Bools) -> Bools:
    """Return the nodes that pass a pod's static filters; bool[N].

    Claims that departing pods release may be allocated elsewhere, so they rule out no node.
    """
    if cluster.pods[replacement].pod.spec.resource_claims:
        return uncordoned
    return framework_for(cluster, replacement).static_mask(replacement) & uncordoned


def _demand(cluster: Cluster, i: int) -> tuple[int, ...] | None:
    """Return the free capacity that pod i needs on any node; None if capacity is not checked."""
    demand, served_by_devices = resource_demand(cluster, i), mapped_resources(cluster)
    if demand is None or not served_by_devices:
        return demand
    return tuple(
        0 if cluster.resources[r] in served_by_devices else amount for r, amount in enumerate(demand)
    )


def _first_shortage(
    cluster: Cluster, state: State, replacements: Sequence[int], mask: Bools
) -> Shortage | None:
    """Return the first resource of which the pods together request more than the nodes have free, if any.

    The nodes' limit on the number of pods is checked last.
    """
    nodes = np.flatnonzero(mask)
    demands = [demand for i in replacements if (demand := _demand(cluster, i)) is not None]
    for r, resource in enumerate(cluster.resources):
        requested = sum(demand[r] for demand in demands)
        if requested:
            free = int(np.maximum(cluster.allocatable[r][nodes] - state.requested[r][nodes], 0).sum())
            if requested > free:
                return _shortage(cluster, resource, requested, free, nodes)
    free = int(np.maximum(cluster.allowed_pods[nodes] - state.pod_count[nodes], 0).sum())
    return _shortage(cluster, _PODS, len(demands), free, nodes) if len(demands) > free else None


def _shortage(cluster: Cluster, resource: str, requested: int, free: int, nodes: Ints) -> Shortage:
    on_nodes = tuple(cluster.node_names[n] for n in nodes)
    return Shortage(resource=resource, asked=int(requested), free=free, nodes=on_nodes)
