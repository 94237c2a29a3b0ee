"""Find the resource of which a pod's eligible nodes have too little.

Source: kubernetes pkg/kubelet/cm/devicemanager (GetCapacity), where unhealthy devices are not allocatable.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...framework.index.caches import Dependency, cached
from ...models.kubernetes.requests import in_units
from ...models.lifecycle.daemons import is_daemon
from .facts import RootCause, fact
from .scopes import is_tied_to_node, names_its_node, scope_of
from .supply import Supply

if TYPE_CHECKING:
    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.index.cluster import Cluster
    from ...framework.plugins.node_resources_fit import ResourceRequests
    from ...framework.state.state import State
    from ...models.fact_rules import FactRule
    from ...models.kubernetes.pod import Pod
    from ...models.pending import CauseKind

# The kubelet itself reports all but extended resources.
_RULE_IF_ABSENT: Final[dict[str, FactRule]] = {
    "cpu": "no-allocatable",
    "memory": "no-allocatable",
    "ephemeral-storage": "no-local-storage",
    "hugepages": "no-huge-pages",
}


def _checked_requests(requests: ResourceRequests) -> list[tuple[int, int]]:
    """Return the resources and amounts that a node must have free, without those that devices serve."""
    triples = zip(requests.rows, requests.amounts, requests.served_by_devices, strict=True)
    return [(r, demand) for r, demand, served in triples if not served]


def resource_supplies(requests: ResourceRequests, state: State, nodes: Bools) -> list[Supply]:
    """Return the pod slots and each requested resource, with their totals on some nodes."""
    cluster, pods = state.cluster, state.cluster.pods

    def supply(r: int | None, demand: int, allocatable: Ints, used: Ints) -> Supply:
        def usage(n: int) -> dict[int, int]:
            return {j: amount for j in state.pods_on(n) if (amount := 1 if r is None else pods[j].usage[r])}

        name, free = "pods" if r is None else cluster.resources[r], np.maximum(allocatable - used, 0)
        return Supply(name, np.full_like(free, demand), free, allocatable, int(free[nodes].sum()), usage)

    return [
        supply(None, 1, cluster.allowed_pods, state.pod_count),
        *(supply(r, n, cluster.allocatable[r], state.requested[r]) for r, n in _checked_requests(requests)),
    ]


def shortage(requests: ResourceRequests, state: State, i: int, nodes: Bools) -> RootCause:
    """Name the resources of which `nodes`, those that passed the earlier filters, have too little.

    A request above the allocatable amount of every such node is reported first. Otherwise the cause is a lack
    of free capacity.
    """
    cluster, checked = state.cluster, _checked_requests(requests)
    scope, pod = scope_of(cluster, i), cluster.pods[i].pod
    for r, demand in checked:
        if hosts := _nodes_with_unhealthy_devices(state, r, demand, nodes):
            return RootCause("nodes", fact("unhealthy-devices", *hosts, resource=cluster.resources[r]))
    largest = _largest_amounts(cluster, state, nodes)
    if absent := [cluster.resources[r] for r, _ in checked if not largest.allocatable[r]]:
        rules = (
            _RULE_IF_ABSENT.get("hugepages" if name.startswith("hugepages-") else name, "no-device-plugin")
            for name in absent
        )
        return RootCause(
            "size", fact("not-offered", scope=scope, also=map(fact, rules), resource=" or ".join(absent))
        )
    is_named = names_its_node(cluster, i)
    hosts = [cluster.node_names[n] for n in np.flatnonzero(nodes)] if is_named else []
    oversized = [cluster.resources[r] for r, demand in checked if largest.allocatable[r] < demand]
    also = [fact("split-request", resource=name) for name in oversized if _is_split(pod, name)]
    if is_named and not also:  # no new node helps
        also = [
            fact("small-node" if oversized else "full-node", controller="DaemonSet" if is_daemon(pod) else "")
        ]
    if oversized:
        resource = " and ".join(oversized)
        return RootCause("size", fact("oversized", *hosts, scope=scope, also=also, resource=resource))
    short = [cluster.resources[r] for r, demand in checked if largest.free[r] < demand]
    if largest.free_slots < 1:
        short, also = ["pods"], [fact("pod-limit")]
    kind: CauseKind = "pinned" if is_tied_to_node(cluster, i) else "capacity"
    if not short:
        scarce = [cluster.resources[r] for r, demand in checked if largest.least_free[r] < demand]
        resource = " and ".join(scarce + ["pod slots"] * largest.has_full_node)
        return RootCause(kind, fact("mixed-shortage", *hosts, scope=scope, also=also, resource=resource))
    # Any one of these resources explains the failure. Name the last: pod slots and extended resources come
    # after cpu, and are more informative.
    return RootCause(kind, fact("shortage", *hosts, scope=scope, also=also, resource=short[-1]))


class _LargestAmounts(NamedTuple):
    """The extreme amounts on any of some nodes; the lists are by resource."""

    allocatable: list[int]
    free: list[int]
    free_slots: int
    least_free: list[int]
    has_full_node: bool


@cached(Dependency.NODES, key=lambda _cluster, state, nodes: (state.version, np.packbits(nodes).tobytes()))
def _largest_amounts(cluster: Cluster, state: State, nodes: Bools) -> _LargestAmounts:
    """Return the largest amounts on some nodes, at least one. Many pods ask about the same nodes."""
    allocatable = cluster.allocatable[:, nodes]
    free, slots = allocatable - state.requested[:, nodes], (cluster.allowed_pods - state.pod_count)[nodes]
    return _LargestAmounts(
        allocatable.max(axis=1).tolist(),
        free.max(axis=1).tolist(),
        int(slots.max()),
        free.min(axis=1).tolist(),
        bool(slots.min() < 1),
    )


def _nodes_with_unhealthy_devices(state: State, r: int, demand: int, nodes: Bools) -> list[str]:
    """If all `nodes` lack `demand` of resource r, name those whose unhealthy devices would make up for it."""
    cluster = state.cluster
    if "/" not in cluster.resources[r]:
        return []
    shortfall = demand - (cluster.allocatable[r] - state.requested[r])
    if (shortfall[nodes] <= 0).any():
        return []
    repairable = nodes & (_unhealthy_counts(cluster, cluster.resources[r]) >= shortfall)
    return [cluster.node_names[n] for n in np.flatnonzero(repairable)]


@cached(Dependency.NODES)
def _unhealthy_counts(cluster: Cluster, resource: str) -> Ints:
    statuses = (node.status for node in cluster.nodes)
    return np.array(
        [in_units(s.capacity).get(resource, 0) - in_units(s.allocatable).get(resource, 0) for s in statuses],
        dtype=np.int64,
    )


def _is_split(pod: Pod, resource: str) -> bool:
    """Whether several of a pod's containers request an extended resource."""
    amounts = (in_units(container.resources.requests).get(resource, 0) for container in pod.spec.containers)
    return "/" in resource and sum(amount > 0 for amount in amounts) > 1
