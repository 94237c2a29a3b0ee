"""Check whether the allocator could have chosen given devices for a pod on a node.

Instead of searching, it applies the rules of `partial_allocation` to the given devices, in claim and request
order. A request for all devices must have every matching device with enough capacity.
"""

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from .allocation import Allocation, DeviceResult, node_selector_for
from .candidates import candidates
from .claims import MAX_RESULTS, Alternative, ClaimSpec
from .devices import Device, DeviceId, View
from .partial_allocation import PartialAllocation

if TYPE_CHECKING:
    from .index import DeviceIndex
    from .state import ClaimState


def why_not_allocatable(
    index: DeviceIndex,
    claims: ClaimState,
    n: int,
    allocations: Sequence[tuple[ClaimSpec, Allocation]],
) -> str:
    """Return why the allocator cannot have chosen these devices; empty if it can.

    Parameters
    ----------
    index : DeviceIndex
    claims : ClaimState
        The current allocations.
    n : int
        The node.
    allocations : sequence of (ClaimSpec, Allocation)
        The claims of one pod that have no devices yet, in the pod's order.
    """
    return _Retracer(index, claims, n, [spec for spec, _ in allocations]).walk([a for _, a in allocations])


class _Retracer:
    """Repeats the given choices of devices on one node. `c` is the index of a claim in `specs`."""

    def __init__(self, index: DeviceIndex, claims: ClaimState, n: int, specs: Sequence[ClaimSpec]) -> None:
        inventory = index.inventory
        self._view: View = inventory.view(n)
        self._release = index.cluster.release
        self._node_name = index.cluster.node_names[n]
        self._specs = specs
        self._partial = PartialAllocation(specs, claims, inventory.counters)
        requests = [request for spec in specs for request in spec.requests]
        # The devices that each request for all devices must have, by the `id` of its alternative.
        self._required_devices = {
            id(alternative): self._all_matching(alternative)
            for request in requests
            for alternative in request.alternatives
            if alternative.all_devices
        }

    def _all_matching(self, alternative: Alternative) -> frozenset[DeviceId]:
        devices = [
            device for device, _ in candidates(self._view, alternative.selection) if device is not None
        ]
        return frozenset(device.id for device in devices if self._partial.has_capacity(alternative, device))

    def walk(self, allocations: Sequence[Allocation]) -> str:
        """Replay the given allocations; return the first violation, or an empty string."""
        devices = self._devices()
        for c, (spec, allocation) in enumerate(zip(self._specs, allocations, strict=True)):
            if len(allocation.results) > MAX_RESULTS:
                return f"{len(allocation.results)} devices, more than {MAX_RESULTS}"
            unknown = next((r.id for r in allocation.results if r.id not in devices), None)
            if unknown is not None:
                return f"device {unknown}, which the node cannot access"
            by_request: dict[str, list[DeviceResult]] = {}
            for result in allocation.results:
                by_request.setdefault(result.request, []).append(result)
            for request in spec.requests:
                chosen = [
                    alternative
                    for alternative in request.alternatives
                    if alternative.result_name in by_request
                ]
                if len(chosen) != 1:
                    return f"request {request.name} allocated {len(chosen)} times"
                [alternative] = chosen
                error = self._check_alternative(
                    c, alternative, [(r, devices[r.id]) for r in by_request[alternative.result_name]]
                )
                if error:
                    return error
            known_names = {item.result_name for request in spec.requests for item in request.alternatives}
            if unknown_names := by_request.keys() - known_names:
                return f"a device for the unknown request {min(unknown_names)}"
            selector = node_selector_for([devices[r.id] for r in allocation.results], self._node_name)
            if selector is not allocation.selector and selector != allocation.selector:  # `!=` is slow
                return f"devices that are not allocated for node {self._node_name}"
        return ""

    def _check_alternative(
        self, c: int, alternative: Alternative, given: Sequence[tuple[DeviceResult, Device]]
    ) -> str:
        """Choose the given devices for an alternative of claim c; return the first violation, if any."""
        if (
            alternative.all_devices
            and {result.id for result, _ in given} != self._required_devices[id(alternative)]
        ):
            return f"not all devices for {alternative.result_name}"
        if not alternative.all_devices and len(given) != alternative.count:
            return f"{len(given)} devices for {alternative.result_name}, not {alternative.count}"
        ids = [result.id for result, _ in given]
        repeated = next((id_ for k, id_ in enumerate(ids) if id_ in ids[:k]), None)
        if repeated is not None and not self._release.repeats_shares(alternative.device_class):
            return f"device {repeated} twice for {alternative.result_name}"
        matching = candidates(self._view, alternative.selection)
        for result, device in given:
            if (device, None) not in matching:
                return f"device {device.id}, which {alternative.result_name} does not select"
            amounts = alternative.consumption(device) if device.shared else None
            if result.admin != alternative.admin or bool(result.share) != device.shared:
                return f"device {device.id} in a mode that {alternative.result_name} does not request"
            if dict(result.consumed) != (amounts or {}):
                return f"device {device.id} with amounts that {alternative.result_name} does not request"
            if not self._partial.choose(c, alternative, device, must=False):
                return f"device {device.id}, which is unavailable"
        return ""

    def _devices(self) -> Mapping[DeviceId, Device]:
        devices: dict[DeviceId, Device] | None = self._view.cache.get("by id")
        if devices is None:
            devices = {device.id: device for pool in self._view.pools for device in pool.devices}
            self._view.cache["by id"] = devices
        return devices
