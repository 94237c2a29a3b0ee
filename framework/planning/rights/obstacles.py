"""What is in a pending pod's way on a node, before any eviction: resources, devices and other pods.

N is the number of nodes, and R of resources. An *amount* has R + 1 entries, the last for pod slots.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import numpy as np

from ...cycle.equivalent_pods import equivalence_key
from ...cycle.runtime import framework_for
from ...definitions import names
from ...definitions.status import Status
from ...dra.extended import device_backed_resources, nodes_with_allocatable
from ...dra.index import device_index
from ...index.caches import Dependency, cached
from ...plugins import Scope
from ...plugins.node_resources_fit import NodeResourcesFit, resource_demand
from ...rules.eviction_units import eviction_units
from ...rules.queue_preemption import pods_with_queue_class
from ...rules.rights import is_preemptor, reach_of, scheduler_may_evict
from ...state.state import State

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Mapping, Sequence

    from numpy.typing import NDArray

    from ...cycle.nominated_pods import RelevantPods
    from ...definitions.arrays import Bools
    from ...dra.allocation import Allocation
    from ...index.cluster import Cluster
    from ...plugins import FilterPlugin


@cached(Dependency.STRUCTURE)
def start_state(cluster: Cluster) -> State:
    """Return the state of the input without its idle claims, which cost nothing to deallocate; shared."""
    state = State.initial(cluster)
    if state.claims is not None:
        for key in [key for key in state.claims.allocations if state.claims.is_idle(key)]:
            state.deallocate(key)
    return state


@cached(Dependency.STRUCTURE)
def free_amounts(cluster: Cluster) -> NDArray[Any]:
    """Return the free amount of each node in the input, (R + 1, N); negative if it is overcommitted."""
    state = start_state(cluster)
    return np.vstack((cluster.allocatable - state.requested, cluster.allowed_pods - state.pod_count))


def usage_of(cluster: Cluster, i: int) -> tuple[int, ...]:
    """Return the amount that a pod holds on a node."""
    return *cluster.pods[i].usage, 1


def demand_of(cluster: Cluster, i: int, n: int) -> tuple[int, ...]:
    """Return the amount that must be free on a node for a pod; devices may serve some of its requests."""
    if (checked := resource_demand(cluster, i)) is None:
        return (0,) * (len(cluster.resources) + 1)
    demand = [*checked, 1]
    for name in device_backed_resources(cluster, i):
        if not nodes_with_allocatable(cluster, name)[n]:
            demand[cluster.resource_index[name]] = 0
    return tuple(demand)


def needs_devices(cluster: Cluster, i: int) -> bool:
    """Whether a pod has ResourceClaims, or requests a resource that devices may serve."""
    index = device_index(cluster)
    return index is not None and index.requests_devices(i)


def free_devices(state: State, i: int, n: int) -> Mapping[str, Allocation] | None:
    """Return the devices that the allocator gives a pod on a node; None if its claims do not fit."""
    plugin = framework_for(state.cluster, i).device_filter
    if plugin is None or (data := plugin.pre_filter(state, i)) is None:
        return {}
    if isinstance(data, Status) or plugin.check_exactly(plugin.fork(data, state, i, n)):
        return None
    return plugin.reserve(data, state, i, n)


def _filters_on_pods(cluster: Cluster, i: int) -> Iterator[tuple[FilterPlugin, Any, RelevantPods]]:
    """Yield each filter, other than for resources, whose verdict for pod i an eviction can change."""
    framework = framework_for(cluster, i)
    for plugin, data in framework.pre_filter(start_state(cluster), i).active_filters:
        is_candidate = plugin.depends_on_pods and not isinstance(plugin, NodeResourcesFit)
        if is_candidate and (relevant := framework.relevant_pods(plugin, data, i)) is not None:
            yield plugin, data, relevant


def conflicting_pods(cluster: Cluster, i: int, n: int, new_pods: Sequence[int]) -> set[int]:
    """Return the running pods of node n that kube-scheduler may evict for pod i because of a filter.

    Such a filter, as for anti-affinity or host ports, rejects the pod beside the node's running and new pods.
    One that counts the new pods of other nodes, as for topology spread, is assumed to reject it.
    """
    state = start_state(cluster)
    candidates = [v for v in state.pods_on(n) if scheduler_may_evict(cluster, i, v)]
    conflicting: set[int] = set()
    for plugin, data, relevant in _filters_on_pods(cluster, i) if candidates else ():
        is_custom = plugin.name not in names.BUILT_IN
        if not (plugin.name == names.POD_TOPOLOGY_SPREAD or (is_custom and plugin.scope is Scope.CLUSTER)):
            fork = plugin.fork(data, state, i, n)
            for j in new_pods:
                if j != i:
                    plugin.add(fork, j)
            if not plugin.check(fork):
                continue
        conflicting.update(np.compress(np.isin(candidates, relevant.pods), candidates).tolist())
    return conflicting


@cached(Dependency.STRUCTURE, key=lambda cluster, i: cluster.pods[i].cls_ignoring_claims)
def nodes_with_conflicts(cluster: Cluster, i: int) -> Bools:
    """Return the nodes on which pod i may have `conflicting_pods`; bool[N], shared."""
    mask = np.zeros(cluster.n_nodes, dtype=np.bool_)
    for _, _, relevant in _filters_on_pods(cluster, i) if is_preemptor(cluster, i) else ():
        nodes = start_state(cluster).node_of[relevant.below(reach_of(cluster, i).below)]
        mask[nodes[nodes >= 0]] = True
    return cluster.arrays.shared(mask)


@cached(Dependency.STRUCTURE, key=lambda cluster, i: equivalence_key(cluster, start_state(cluster), i))
def early_nodes(cluster: Cluster, i: int) -> Bools:
    """Return the nodes to which pod i can be bound or nominated before any eviction; bool[N], shared.

    Its devices must be free there. If kube-scheduler does not preempt for it, so must its resources.
    """
    mask = framework_for(cluster, i).static_mask(i).copy()
    if not is_preemptor(cluster, i) and (demand := resource_demand(cluster, i)) is not None:
        served = {cluster.resource_index[name] for name in device_backed_resources(cluster, i)}
        for r, amount in enumerate((*demand, 1)):
            if amount > 0 and r not in served:
                mask &= free_amounts(cluster)[r] >= amount
    if needs_devices(cluster, i):
        for n in np.flatnonzero(mask).tolist():
            mask[n] = free_devices(start_state(cluster), i, n) is not None
    return cluster.arrays.shared(mask)


@cached(Dependency.STRUCTURE)
def never_needed_mask(cluster: Cluster) -> Bools:
    """Return the running pods that kube-scheduler could evict in no plan; bool[P].

    These are the pods that only a queueing system evicts, and those on nodes where no preemption starts.
    """
    state, free = start_state(cluster), free_amounts(cluster)
    sizes: dict[Hashable, list[int]] = {}
    for i in cluster.pending:
        sizes.setdefault(equivalence_key(cluster, state, i), []).append(i)
    usage = np.zeros_like(free)
    is_requested = np.zeros(free.shape, dtype=np.bool_)
    may_start = np.zeros(cluster.n_nodes, dtype=np.bool_)
    for i, *others in sizes.values():
        nodes, amount = early_nodes(cluster, i), np.array(usage_of(cluster, i), dtype=free.dtype)
        usage[:, nodes] += (1 + len(others)) * amount[:, None]
        if is_preemptor(cluster, i):
            is_requested[np.ix_(np.array((*cluster.pods[i].request, 1)) > 0, nodes)] = True
            may_start |= nodes_with_conflicts(cluster, i) & framework_for(cluster, i).static_mask(i)
    may_start |= (is_requested & (usage > free)).any(axis=0)
    # A group that is evicted whole may leave for a preemptor on another node.
    may_start[state.node_of[[i for unit in eviction_units(cluster) for i in unit.evicted_together]]] = True
    never_needed = np.zeros(len(cluster.pods), dtype=np.bool_)
    running = list(cluster.bound)
    never_needed[running] = ~may_start[state.node_of[running]]
    never_needed[pods_with_queue_class(cluster)] = True
    return never_needed
