"""Find the resource of which a pod's eligible nodes have too little.

Source: kubernetes pkg/kubelet/cm/devicemanager (GetCapacity), where unhealthy devices are not allocatable.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...framework.index.caches import Dependency, cached, recently_used
from ...models.kubernetes.requests import in_units
from ...models.lifecycle.daemons import is_daemon
from .facts import RootCause, fact
from .scopes import names_its_node, scope_of

if TYPE_CHECKING:
    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.index.cluster import Cluster
    from ...framework.plugins.node_resources_fit import ResourceRequests
    from ...framework.state.state import State
    from ...models.fact_rules import FactRule
    from ...models.kubernetes.pod import Pod
    from ...models.pending import CauseKind

_MAX_NODE_SETS: Final = 64
# The kubelet itself reports all but extended resources.
_RULE_IF_ABSENT: Final[dict[str, FactRule]] = {
    "cpu": "no-allocatable",
    "memory": "no-allocatable",
    "ephemeral-storage": "no-local-storage",
    "hugepages": "no-huge-pages",
}


def checked_requests(requests: ResourceRequests) -> list[tuple[int, int]]:
    """Return the resources and amounts that a node must have free, without those that devices serve."""
    triples = zip(requests.rows, requests.amounts, requests.served_by_devices, strict=True)
    return [(r, demand) for r, demand, served in triples if not served]


def shortage(requests: ResourceRequests, state: State, i: int, nodes: Bools) -> RootCause:
    """Name the resources of which `nodes`, those that passed the earlier filters, have too little.

    A request above the allocatable amount of every such node is reported first. Otherwise the cause is a lack
    of free capacity.
    """
    cluster, checked = state.cluster, checked_requests(requests)
    scope, pod = scope_of(cluster, i), cluster.pods[i].pod
    for r, demand in checked:
        if hosts := _nodes_with_unhealthy_devices(state, r, demand, nodes):
            return RootCause("nodes", fact("unhealthy-devices", *hosts, resource=cluster.resources[r]))
    largest = _largest_amounts(state, nodes)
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
    kind: CauseKind = "pinned" if is_named or scope.rule == "volume-nodes" else "capacity"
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


def _largest_amounts(state: State, nodes: Bools) -> _LargestAmounts:
    """Return the largest amounts on some nodes, at least one. Many pods ask about the same nodes."""
    cluster = state.cluster

    def compute() -> _LargestAmounts:
        allocatable = cluster.allocatable[:, nodes]
        free, slots = allocatable - state.requested[:, nodes], (cluster.allowed_pods - state.pod_count)[nodes]
        return _LargestAmounts(
            allocatable.max(axis=1).tolist(),
            free.max(axis=1).tolist(),
            int(slots.max()),
            free.min(axis=1).tolist(),
            bool(slots.min() < 1),
        )

    key = state.version, np.packbits(nodes).tobytes()
    return recently_used(_amounts_by_nodes(cluster), key, compute, _MAX_NODE_SETS)


@cached(Dependency.NODES)
def _amounts_by_nodes(cluster: Cluster) -> dict[tuple[int, bytes], _LargestAmounts]:
    return {}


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
