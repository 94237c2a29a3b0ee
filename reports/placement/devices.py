"""Group devices by the nodes that can access them, and find the pods that hold each, for the diagram."""

from __future__ import annotations

from collections import defaultdict
from fractions import Fraction
from typing import TYPE_CHECKING, NamedTuple

from ...framework.dra.index import device_index
from ...framework.rules.groups import group_of
from ...models.topology import TopologyDevice

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ...framework.dra.devices import Device, DeviceId
    from ...framework.dra.index import Consumer
    from ...framework.dra.inventory import Inventory
    from ...framework.index.cluster import Cluster
    from ...framework.state.state import State

DeviceList = tuple[TopologyDevice, ...]


class DeviceLocations(NamedTuple):
    """Devices accessible from one node, from several nodes of a domain, and from several domains."""

    by_node: Mapping[int, DeviceList]
    by_domain: Mapping[str | None, DeviceList]
    cross_domain: DeviceList


def locate_devices(cluster: Cluster, state: State, node_domains: Sequence[str | None]) -> DeviceLocations:
    """Return the location of each device, and the pods that hold it.

    Parameters
    ----------
    cluster, state : Cluster, State
        The state is the end of the round.
    node_domains : sequence of str or None
        The domain of each node.
    """
    index = device_index(cluster)
    if index is None or state.claims is None:
        return DeviceLocations({}, {}, ())
    inventory = index.inventory
    holders = _device_holders(cluster, state)
    allocated = {inventory.identify(id_) for id_ in holders}
    node_local: dict[int, list[TopologyDevice]] = defaultdict(list)
    domain_local: dict[str | None, list[TopologyDevice]] = defaultdict(list)
    cross_domain: list[TopologyDevice] = []
    for device, accessible_nodes in _devices_with_nodes(inventory, cluster.n_nodes):
        entry = _describe_device(inventory, device, holders.get(device.id, {}), allocated)
        domains = {node_domains[n] for n in accessible_nodes}
        if len(accessible_nodes) == 1:
            node_local[accessible_nodes[0]].append(entry)
        elif len(domains) == 1:
            domain_local[domains.pop()].append(entry)
        else:
            cross_domain.append(entry)
    return DeviceLocations(
        {n: tuple(entries) for n, entries in node_local.items()},
        {domain: tuple(entries) for domain, entries in domain_local.items()},
        tuple(cross_domain),
    )


def _device_holders(cluster: Cluster, state: State) -> dict[DeviceId, dict[str, bool]]:
    """For each allocated device, map the name of each holder to whether this round allocated it."""
    index = device_index(cluster)
    assert index is not None
    assert state.claims is not None
    holders: dict[DeviceId, dict[str, bool]] = {}
    for key, allocation in state.claims.allocations.items():
        names = [_holder(cluster, consumer) for consumer in state.claims.reserved.get(key, ())]
        is_new = index.initial_allocations.get(key) is not allocation
        for result in allocation.results:
            if not result.admin:  # admin access does not take a device from others
                for name in sorted(names) or [f"claim {key}"]:
                    holders.setdefault(result.id, {})[name] = is_new
    return holders


def _devices_with_nodes(inventory: Inventory, node_count: int) -> list[tuple[Device, list[int]]]:
    """Return the devices in the order of their numbers, each with the nodes that can access it."""
    devices: dict[int, Device] = {}
    nodes: dict[int, list[int]] = defaultdict(list)
    for n in range(node_count):
        for pool in inventory.view(n).pools:
            for device in pool.devices:
                if device.nodes is None or device.nodes[n]:
                    devices[device.number] = device
                    nodes[device.number].append(n)
    return [(devices[number], nodes[number]) for number in sorted(devices)]


def _holder(cluster: Cluster, consumer: Consumer) -> str:
    """Return the name of a consumer's pod group, or of the pod if it has no group."""
    if isinstance(consumer, int):
        group = group_of(cluster, consumer)
        return cluster.pods[consumer].key if group is None else group.key
    return consumer.removeprefix("podgroups ")


def _describe_device(
    inventory: Inventory, device: Device, holders: Mapping[str, bool], allocated: set[int]
) -> TopologyDevice:
    name = f"{device.id.pool}/{device.id.device}"
    if holders:
        return TopologyDevice(
            device=name, state="taken", placed=any(holders.values()), holders=tuple(sorted(holders))
        )
    return TopologyDevice(
        device=name, state="spent" if _is_exhausted(inventory, device, allocated) else "free"
    )


def _is_exhausted(inventory: Inventory, device: Device, allocated: set[int]) -> bool:
    """Whether allocated devices have used too much of a shared counter that this device needs."""
    counters = inventory.counters
    for counter, amount in device.counters:
        consumption = counters.consumers_of(
            counter
        )  # by the identity of each device that draws on the counter
        used = sum((consumption[identity] for identity in consumption if identity in allocated), Fraction(0))
        if used + amount > counters.values[counter]:
            return True
    return False
