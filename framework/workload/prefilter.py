"""Skip placements whose free capacity is below a lower bound on the group's demand.

A *placement* is a candidate set of nodes for a pod group, whose pods are its *members*. `GroupCapacity` rules
one out in two cases: its nodes together fit too few pods, even if each pod had the smallest request of any
member; or its total free capacity is below the sum of the smallest requests.


Only exclusive devices are counted, so devices give no bound if any of them may be shared.

Source: KEP-5732, "Pod-Level Filtering and Feasibility Check" (Potential Optimization).
"""

from collections import Counter
from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np

from ..cycle.runtime import framework_for
from ..definitions.arrays import Ints
from ..dra.claims import ClaimSpec, Request
from ..dra.extended import mapped_resources
from ..dra.index import DeviceIndex, device_index
from ..dra.pod_claims import UnusableClaimError
from ..index.caches import Dependency, cached
from ..plugins.node_resources_fit import resource_demand
from .placement import Placement, PodGroupInfo
from .pod_count import copies_fitting

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State


def devices_needed(cluster: Cluster, state: State, info: PodGroupInfo) -> int:
    """Return the fewest devices that any member needs for its own unallocated claims."""
    index = device_index(cluster)
    if index is None or state.claims is None or not any(index.needs_devices(i) for i in info.pods):
        return 0
    try:
        claims = [
            [claim.key for claim in index.claims_of(i) if not claim.group] if index.needs_devices(i) else []
            for i in info.pods
        ]
    except UnusableClaimError:
        return 0
    users = Counter(key for keys in claims for key in keys)
    allocated = state.claims.allocations
    return min(
        sum(_min_devices(index.spec(key)) for key in keys if users[key] == 1 and key not in allocated)
        for keys in claims
    )


def _min_devices(spec: ClaimSpec) -> int:
    return sum(map(_min_request_devices, spec.requests))


def _min_request_devices(request: Request) -> int:
    """Return the fewest free devices that any alternative of a request needs; `adminAccess` needs none."""
    if any(alternative.admin for alternative in request.alternatives):
        return 0
    counts = (1 if alternative.all_devices else alternative.count for alternative in request.alternatives)
    return min(counts, default=0)


def free_devices(cluster: Cluster, state: State) -> Ints | None:
    """Return the number of free devices for each node: its local ones plus all that are not node-local.

    Returns
    -------
    int64[N] or None
        None if a device may serve more than one claim.
    """
    index = device_index(cluster)
    claims = state.claims
    if index is None or claims is None or any(device.shared for device in index.inventory.devices):
        return None
    node_of = _node_of_devices(cluster, index)
    free = np.zeros(cluster.n_nodes + 1, dtype=np.int64)  # the last entry (-1) is for multi-node devices
    for identity, node in node_of.items():
        if not claims.in_use(identity):
            free[node] += 1
    available: Ints = free[:-1] + free[-1]
    return available


@cached(Dependency.STRUCTURE, key=lambda _cluster, _index: None)
def _node_of_devices(cluster: Cluster, index: DeviceIndex) -> dict[int, int]:
    """Return the node of each device, -1 if several nodes may reach it."""
    node_of: dict[int, int] = {}
    for device in index.inventory.devices:
        name = device.slice.spec.node_name
        node = cluster.node_index.get(name, -1) if name else -1
        node_of[device.identity] = node if node_of.get(device.identity, node) == node else -1
    return node_of


class GroupCapacity:
    """The capacity available to a group in a state, ignoring other filters.

    Parameters
    ----------
    cluster, state : Cluster, State
    info : PodGroupInfo
    """

    def __init__(self, cluster: Cluster, state: State, info: PodGroupInfo) -> None:
        self._cluster = cluster
        self._state = state
        self._info = info

    @cached_property
    def _per_node(self) -> Ints:
        """How many pods with the members' minimum requests fit on each node; int64[N]."""
        cluster, state = self._cluster, self._state
        possible = np.zeros(cluster.n_nodes, dtype=np.bool_)
        for pod_set in self._info.pod_sets:
            possible |= framework_for(cluster, pod_set[0]).static_mask(pod_set[0])
        n_fitting: Ints = np.where(possible, len(self._info.pods), 0)
        if all(resource_demand(cluster, i) is not None for i in self._info.pods):
            by_resource = enumerate(zip(*self._demands, strict=True))
            smallest = [min(amounts) if r in self._node_resources else 0 for r, amounts in by_resource]
            n_fitting[possible] = copies_fitting(state, smallest, np.flatnonzero(possible))
        devices = devices_needed(cluster, state, self._info)
        if devices and (free := free_devices(cluster, state)) is not None:
            n_fitting = np.minimum(n_fitting, free // devices)
        return n_fitting

    @cached_property
    def _node_resources(self) -> list[int]:
        """The resources that a node itself must have: not those that devices may serve."""
        served = mapped_resources(self._cluster)
        return [r for r, name in enumerate(self._cluster.resources) if name not in served]

    @cached_property
    def _demands(self) -> list[tuple[int, ...]]:
        """The free capacity that each member needs, by resource; none if its profile ignores resources."""
        nothing = (0,) * len(self._cluster.resources)
        return [resource_demand(self._cluster, i) or nothing for i in self._info.pods]

    def too_small(self, placement: Placement, needed: int) -> bool:
        """Whether a placement cannot take this many more members."""
        if needed <= 0:
            return False
        nodes, cluster, state = placement.nodes, self._cluster, self._state
        if int(self._per_node[nodes].sum()) < needed:
            return True
        for r in self._node_resources:
            minimum = sum(sorted(demand[r] for demand in self._demands)[:needed])
            if minimum:
                free = cluster.allocatable[r, nodes] - state.requested[r, nodes]
                if int(np.maximum(free, 0).sum()) < minimum:
                    return True
        return False
