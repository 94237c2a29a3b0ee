"""Write and read the device allocations of a plan, and check them independently of the allocator."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..framework.dra.allocation import allocation_from_document
from ..framework.dra.extended import claim_for, served_resources
from ..framework.dra.index import device_index
from .apply import generated_claim_key

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ..framework.dra.allocation import Allocation
    from ..framework.dra.devices import Device, DeviceId
    from ..framework.dra.index import DeviceIndex
    from ..framework.index.cluster import Cluster
    from ..framework.state.state import State
    from ..models.kubernetes.resource_api import DeviceClaim
    from ..models.plan import Plan


def chosen_devices(cluster: Cluster, plan: Plan) -> dict[str, Allocation]:
    """Read a plan's allocations. Claims with unknown devices are skipped, and later reported as missing."""
    return read_allocations(cluster, plan.allocations)


def read_allocations(cluster: Cluster, allocations: tuple[dict[str, Any], ...]) -> dict[str, Allocation]:
    """Reverse `allocation_documents`, skipping claims with unknown devices."""
    index = device_index(cluster)
    if index is None or not allocations:
        return {}
    newest = newest_devices(index)
    by_claim: dict[str, Allocation] = {}
    for item in allocations:
        try:
            by_claim[item["claim"]] = allocation_from_document(
                item["devices"], newest.__getitem__, item["node"] or ""
            )
        except KeyError:
            continue
    return by_claim


def newest_devices(index: DeviceIndex) -> dict[DeviceId, Device]:
    """Return each device by its id, from the newest generation of its pool."""
    newest: dict[DeviceId, Device] = {}
    for device in index.inventory.devices:
        previous = newest.get(device.id)
        if previous is None or previous.slice.generation <= device.slice.generation:
            newest[device.id] = device
    return newest


def allocation_documents(allocations: Mapping[str, Allocation]) -> tuple[dict[str, Any], ...]:
    """Convert allocations to the format of `Plan.allocations`."""
    return tuple(
        {"claim": key, "node": allocation.node, "devices": allocation.document()}
        for key, allocation in sorted(allocations.items())
    )


def device_errors(
    cluster: Cluster, end: State, chosen: Mapping[str, Allocation], claim_nodes: Mapping[str, int]
) -> Iterator[str]:
    """Yield the errors in a round's allocations, checked in its final state.

    `claim_nodes` maps each claim to the node of the pod whose binding allocated it.
    """
    if end.claims is None or not chosen:
        return
    from ..framework.dra.checker import NewAllocation, faults

    existing = {key: a for key, a in end.claims.allocations.items() if key not in chosen}
    new = []
    for key, allocation in sorted(chosen.items()):
        node = claim_nodes.get(key)
        requests = None if node is None else _requests_of(cluster, end, key, node)
        if node is None or requests is None:
            yield f"claim {key} is allocated but no pod uses it"
        else:
            new.append(NewAllocation(key, requests, allocation, cluster.node_names[node]))
    yield from faults(cluster.snapshot, new, existing)


def _requests_of(cluster: Cluster, end: State, key: str, node: int) -> DeviceClaim | None:
    """Return a claim's requests on the node of the pod that allocated it, or None."""
    index = device_index(cluster)
    assert index is not None
    if key in index.claims:
        return index.claims[key].spec.devices
    for i in end.pods_on(node):
        if key == generated_claim_key(cluster, i):
            return claim_for(cluster.pods[i].pod, served_resources(cluster, i, node))
    return None
