"""Express node capacities as knapsack dimensions: resources, pod slots, host ports, volumes and devices.

Every approximation errs on the safe side for a bound. A pod's demand is never overstated. A node's free
capacity, and the amount that an eviction releases, are never understated.
"""

from __future__ import annotations

import math
from collections import defaultdict
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from ...framework.definitions import names
from ...framework.dra.capacity import capacities
from ...framework.dra.extended import device_backed_resources, nodes_with_allocatable
from ...framework.dra.index import DeviceIndex, device_index
from ...framework.dra.pod_claims import UnusableClaimError
from ...framework.index.ports import ANY_ADDRESS, conflict
from ...framework.plugins.node_resources_fit import resource_demand
from ...framework.state.state import State
from ...framework.volumes.attachments import UNLIMITED, attachments_of
from ...framework.volumes.pod_volumes import uses_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ...framework.definitions.arrays import Ints
    from ...framework.dra.claims import Alternative
    from ...framework.dra.devices import Device, DeviceId
    from ...framework.dra.state import ClaimState
    from ...framework.index.cluster import Cluster


class Dimension(NamedTuple):
    """One kind of capacity.

    `free` is indexed by node. `amount` is indexed by pod, and is a pending pod's demand or the amount that
    evicting a running pod releases.
    """

    name: str
    free: Ints
    amount: Ints


class DeviceSelection(NamedTuple):
    """A set of devices, and the requests that only these devices can satisfy.

    `devices` has pairs (node, device), and `requests` has pairs (pod, the alternatives of one request).
    """

    devices: list[tuple[int, Device]]
    requests: list[tuple[int, list[Alternative]]]


def dimensions(cluster: Cluster) -> list[Dimension]:
    """Return the pod slots, and the other dimensions that a pending pod needs."""
    state = State.initial(cluster)
    slots, *others = (
        *_resources(cluster, state),
        *_ports(cluster),
        *_volumes(cluster, state),
        *_devices(cluster, state),
    )
    return [slots, *(each for each in others if each.amount[list(cluster.pending)].any())]


def _zeros(size: int) -> Ints:
    return np.zeros(size, dtype=np.int64)


def _filtered(cluster: Cluster, plugin: str) -> list[int]:
    """Return the pending pods whose scheduler profile runs a filter plugin."""
    return [i for i in cluster.pending if cluster.profile(i).filters(plugin)]


def _resources(cluster: Cluster, state: State) -> Iterator[Dimension]:
    """Yield the dimension of pod slots, and then one for each resource."""
    amounts = cluster.usage.copy()
    slots = np.ones(len(cluster.pods), dtype=np.int64)
    demands = {i: demand for i in cluster.pending if (demand := resource_demand(cluster, i)) is not None}
    if checked := list(demands):
        # The filter checks a pod's demand, but once bound the pod occupies its `cluster.usage`. If they
        # differ, only the smaller is sure not to be overstated.
        amounts[checked] = np.minimum(amounts[checked], list(demands.values()))
    for i in cluster.pending:
        if i not in demands:  # the pod's profile checks neither resources nor pod slots
            amounts[i] = 0
            slots[i] = 0
        # A node that lacks an extended resource in its allocatable may provide it through DRA devices. If
        # there is such a node, the pod may not need any of the allocatable amount.
        for name in device_backed_resources(cluster, i):
            if not nodes_with_allocatable(cluster, name).all():
                amounts[i, cluster.resource_index[name]] = 0
    yield Dimension("pods", cluster.allowed_pods - state.pod_count, slots)
    for r, name in enumerate(cluster.resources):
        yield Dimension(name, cluster.allocatable[r] - state.requested[r], amounts[:, r])


def _ports(cluster: Cluster) -> Iterator[Dimension]:
    """Yield a dimension for each host port that a pending pod requests; a node has one unit of it."""
    pods = cluster.pods
    requesters = [i for i in _filtered(cluster, names.NODE_PORTS) if pods[i].ports]
    holders = defaultdict(list)
    for i in cluster.bound if requesters else ():
        if pods[i].ports:
            holders[pods[i].ports].append(i)
    for port in sorted({port for i in requesters for port in pods[i].ports}):
        free, amount = _zeros(cluster.n_nodes) + 1, _zeros(len(pods))
        overlapping = {port, port._replace(ip=ANY_ADDRESS)}
        amount[requesters] = [not overlapping.isdisjoint(pods[i].ports) for i in requesters]
        for held_ports, members in holders.items():
            if conflict([port], held_ports):
                amount[members] = 1
                np.subtract.at(free, [pods[i].initial_node for i in members], 1)
        yield Dimension(f"{port.ip}:{port.port}/{port.protocol}", free, amount)


def _volumes(cluster: Cluster, state: State) -> Iterator[Dimension]:
    """Yield a dimension for each CSI driver whose attachment limit can be reached on some node."""
    if state.volumes is None:
        return
    attachments = attachments_of(cluster)
    for driver, limits in sorted(attachments.limits.items()):
        amount = _zeros(len(cluster.pods))
        for i in _filtered(cluster, names.NODE_VOLUME_LIMITS):
            # Only a volume that no other pod uses is sure to need a new attachment. One of an in-tree plugin
            # counts toward the driver's limit only on some nodes, and is ignored unless that is all of them.
            for volume_driver, in_tree_plugin, n_volumes in attachments.exclusive_and_shared(i).exclusive:
                if volume_driver == driver and attachments.nodes_that_count(in_tree_plugin).all():
                    amount[i] += n_volumes
        pending_demand = amount.sum()  # a node without a limit can hold all of it
        free = np.where(limits == UNLIMITED, pending_demand, limits - state.volumes.counts[driver])
        if (free < pending_demand).any():
            for i in uses_of(cluster).pods.keys() & cluster.bound:
                amount[i] = sum(each.driver == driver for each in attachments.limited_volumes(i))
            yield Dimension(f"volumes:{driver}", free, amount)


def users_of_claims(cluster: Cluster, index: DeviceIndex) -> dict[str, list[int]]:
    """Return the pending pods that use each ResourceClaim."""
    users = defaultdict(list)
    for i in cluster.pending:
        try:
            if index.needs_devices(i):
                for claim in index.claims_of(i):
                    users[claim.key].append(i)
        except UnusableClaimError:
            continue
    return users


def _requests(
    cluster: Cluster, index: DeviceIndex, claims: ClaimState
) -> Iterator[tuple[int, list[Alternative]]]:
    """Yield (pod, alternatives) for each device request of a pending pod that asks for a fixed number.

    Only unallocated ResourceClaims that a single pod uses are considered.
    """
    for key, (pod, *others) in users_of_claims(cluster, index).items():
        if others or key in claims.allocations or not cluster.profile(pod).filters(names.DYNAMIC_RESOURCES):
            continue
        for request in index.spec(key).requests:
            alternatives = list(request.alternatives)
            if alternatives and not any(each.all_devices or each.admin for each in alternatives):
                yield pod, alternatives


def device_selections(cluster: Cluster, state: State) -> Iterator[DeviceSelection]:
    """Yield each set of devices that a request selects.

    A device that is accessible from several nodes counts on each of them.
    """
    index, claims = device_index(cluster), state.claims
    if index is None or claims is None:
        return
    from ...framework.dra.candidates import candidates

    # Group the requests whose alternatives share the same selector objects (`Alternative.selection`).
    by_selectors: dict[tuple[int, ...], list[tuple[int, list[Alternative]]]] = defaultdict(list)
    for pod, alternatives in _requests(cluster, index, claims):
        key = tuple(id(alternative.selection) for alternative in alternatives)
        by_selectors[key].append((pod, alternatives))
    selected: dict[tuple[int, ...], dict[tuple[int, int], Device]] = {}  # devices by node and device number
    for key, requests in by_selectors.items():
        _, alternatives = requests[0]
        selected[key] = {
            (n, candidate.device.number): candidate.device
            for alternative in alternatives
            for n in range(cluster.n_nodes)
            for candidate in candidates(index.inventory.view(n), alternative.selection)
            if candidate.device is not None
        }
    for devices in selected.values():
        # Requests for a subset of the devices compete for them too.
        subsets = [key for key, subset in selected.items() if subset.keys() <= devices.keys()]
        requests = [request for key in subsets for request in by_selectors[key]]
        yield DeviceSelection([(n, device) for (n, _), device in devices.items()], requests)


def _devices(cluster: Cluster, state: State) -> Iterator[Dimension]:
    """Yield the dimensions of each selection of devices: their number, or their shares if they are shared."""
    if (claims := state.claims) is None:
        return
    holders = _holders(cluster, claims)
    for number, (on_nodes, requests) in enumerate(device_selections(cluster, state)):
        if any(device.shared for _, device in on_nodes):
            yield from _shares(cluster, f"devices{number}", on_nodes, requests)
            continue
        free, amount = _exclusive(cluster, claims, holders, on_nodes)
        for pod, alternatives in requests:
            amount[pod] += min(alternative.count for alternative in alternatives)
        yield Dimension(f"devices{number}", free, amount)


def _holders(cluster: Cluster, claims: ClaimState) -> dict[tuple[int, DeviceId], int]:
    """Return one pod that holds each allocated device, by node and device."""
    return {
        (cluster.pods[pod].initial_node, result.id): pod
        for key, allocation in claims.allocations.items()
        for pod in sorted(user for user in claims.reserved.get(key, ()) if isinstance(user, int))
        for result in allocation.results
        if not result.admin
    }


def _exclusive(
    cluster: Cluster,
    claims: ClaimState,
    holders: Mapping[tuple[int, DeviceId], int],
    devices: list[tuple[int, Device]],
) -> tuple[Ints, Ints]:
    """Return how many of some unshared devices are free on each node, and how many each pod holds.

    A device in use is attributed to one pod that holds it on that node. Without such a pod it counts as free.
    """
    free, amount = _zeros(cluster.n_nodes), _zeros(len(cluster.pods))
    for node, device in devices:
        holder = holders.get((node, device.id))
        if holder is not None and claims.in_use(device.identity):  # `identity` is the `id` as an integer
            amount[holder] += 1
        else:
            free[node] += 1
    return free, amount


def _shares(
    cluster: Cluster,
    label: str,
    devices: list[tuple[int, Device]],
    requests: list[tuple[int, list[Alternative]]],
) -> Iterator[Dimension]:
    """Yield a dimension for each capacity that all the shared devices have, ignoring current allocations."""
    device_by_type = {device.capacity_class: device for _, device in devices}
    capacities_of = {key: capacities(device.spec, device.id.driver) for key, device in device_by_type.items()}
    for name in sorted(set.intersection(*map(set, capacities_of.values()))):
        if any(each[name].value > 2**40 for each in capacities_of.values()):
            continue  # sums could overflow
        free, amount = _zeros(cluster.n_nodes), _zeros(len(cluster.pods))
        for node, device in devices:
            free[node] += math.ceil(capacities_of[device.capacity_class][name].value)
        for pod, alternatives in requests:
            amount[pod] += min(
                alternative.count * int((alternative.consumption(device) or {}).get(name, 0))
                for alternative in alternatives
                for device in device_by_type.values()
            )
        yield Dimension(f"{label}:{name}", free, amount)
