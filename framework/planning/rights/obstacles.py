"""What is in a pending pod's way on a node, before any eviction: resources, devices and other pods.

N is the number of nodes, and R of resources. An *amount* has R + 1 entries, the last for pod slots.
"""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Any

import numpy as np

from ...cycle.equivalent_pods import equivalence_key
from ...cycle.runtime import framework_for
from ...definitions.status import Status
from ...dra.extended import device_backed_resources
from ...dra.index import device_index
from ...dra.pod_claims import UnusableClaimError
from ...index.caches import Dependency, cached
from ...plugins.node_resources_fit import NodeResourcesFit, resource_demand
from ...rules.eviction_units import eviction_units
from ...rules.queue_preemption import pods_with_queue_class
from ...rules.rights import is_held, is_preemptor, reach_of
from ...state.state import State

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Mapping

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


@cached(Dependency.STRUCTURE, key=lambda cluster, i: cluster.pods[i].cls_ignoring_claims)
def nodes_with_conflicts(cluster: Cluster, i: int) -> Bools:
    """Return the nodes on which pod i may evict a pod for a filter other than resources; bool[N], shared."""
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
    if needs_devices(cluster, i) and _has_only_local_devices(cluster, i):
        for n in np.flatnonzero(mask).tolist():
            mask[n] = free_devices(start_state(cluster), i, n) is not None
    return cluster.arrays.shared(mask)


def _has_only_local_devices(cluster: Cluster, i: int) -> bool:
    """Whether no eviction on one node can give a pod devices on another, by freeing them or its claim."""
    index, claims = device_index(cluster), start_state(cluster).claims
    assert index is not None
    assert claims is not None
    with suppress(UnusableClaimError):
        if any(claim.key in claims.allocations for claim in index.claims_of(i)):
            return False
    return all(each.spec.node_name for each in cluster.snapshot.resource_slices)


def may_preempt_under_rights(cluster: Cluster) -> bool:
    """Whether a round is held to kube-scheduler's rights, and a preemption may be possible."""
    if not is_held(cluster) or cluster.snapshot.limits.evictions == 0:
        return False
    return not never_needed_mask(cluster)[list(cluster.bound)].all()


@cached(Dependency.STRUCTURE)
def never_needed_mask(cluster: Cluster) -> Bools:
    """Return the running pods that kube-scheduler could evict in no plan; bool[P].

    These are the pods that only a queueing system evicts, those that no preemptor outranks, and those on
    nodes where no preemption starts.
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
    # A nomination of the input takes capacity even if its pod cannot be placed there.
    may_start[list(State.initial(cluster, nominations=True).nominated.values())] = True
    # A group that is evicted whole may leave for a preemptor on another node.
    may_start[state.node_of[[i for unit in eviction_units(cluster) for i in unit.evicted_together]]] = True
    never_needed = np.zeros(len(cluster.pods), dtype=np.bool_)
    running = list(cluster.bound)
    never_needed[running] = ~may_start[state.node_of[running]]
    reach = max((reach_of(cluster, i).below for i in cluster.pending), default=cluster.lowest_priority)
    never_needed[[v for v in running if cluster.pods[v].priority >= reach]] = True
    never_needed[pods_with_queue_class(cluster)] = True
    return never_needed
