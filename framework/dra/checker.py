"""Validate allocations against the API's rules, independently of the allocator.

The checker reads the API objects directly and shares only the CEL runtime and result types with the
allocator, so each catches the other's errors.

For each new allocation it checks requests, selectors, taints, constraints and node access. `checker_capacity`
checks devices, capacities and counters across all allocations.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, NamedTuple

from ...models.kubernetes import resource_api as api
from . import checker_capacity
from .allocation import Allocation, DeviceResult
from .checker_view import AnyRequest, NodeAccess, PublishedDevice, PublishedDevices

if TYPE_CHECKING:
    from ...models.kubernetes.node import Node
    from ...models.snapshot import Snapshot

_MAX_RESULTS = 32  # the API's limit on the devices of one claim


@dataclass(frozen=True, slots=True)
class NewAllocation:
    """An allocation made in a round: the devices of a claim, chosen for a node.

    Attributes
    ----------
    key : str
        The claim's key.
    claim : DeviceClaim
        The claim's requests.
    allocation : Allocation
    node : str
    """

    key: str
    claim: api.DeviceClaim
    allocation: Allocation
    node: str


class _Alternative(NamedTuple):
    """An exact request, or one entry of a request's `firstAvailable` list."""

    request_name: str
    spec: AnyRequest


class _AllocatedDevice(NamedTuple):
    """A device of an allocation; `result_name` is `request` or `request/alternative`."""

    request_name: str
    result_name: str
    published: PublishedDevice


def faults(
    snapshot: Snapshot, new: Sequence[NewAllocation], existing: Mapping[str, Allocation] | None = None
) -> Iterator[str]:
    """Yield a message for each violation in new allocations; see `Checker.faults`."""
    return Checker(snapshot).faults(new, existing)


class Checker:
    """Validates allocations of one snapshot.

    Attributes
    ----------
    devices : PublishedDevices
    """

    def __init__(self, snapshot: Snapshot) -> None:
        self.devices = PublishedDevices(snapshot)
        self._nodes = {node.name: node for node in snapshot.nodes}
        self._access = NodeAccess(self._nodes)

    def faults(
        self, new: Sequence[NewAllocation], existing: Mapping[str, Allocation] | None = None
    ) -> Iterator[str]:
        """Yield a message for each violation in new allocations.

        Parameters
        ----------
        new : sequence of NewAllocation
            The allocations that a round adds.
        existing : mapping, optional
            The existing allocations by claim key; they are counted but not verified.

        Yields
        ------
        str
            One sentence for each fault, which names the claim or the device.
        """
        for item in new:
            yield from _ClaimCheck(self.devices, self._nodes, self._access, item).faults()
        everything = {**(existing or {}), **{item.key: item.allocation for item in new}}
        yield from checker_capacity.faults(self.devices, everything, [item.key for item in new])


class _ClaimCheck:
    """The check of one allocation in isolation."""

    def __init__(
        self, devices: PublishedDevices, nodes: Mapping[str, Node], access: NodeAccess, item: NewAllocation
    ) -> None:
        self._devices = devices
        self._nodes = nodes
        self._access = access
        self._new = item
        self._where = f"claim {item.key}"
        self._accessible = devices.accessible(nodes[item.node])

    def faults(self) -> Iterator[str]:
        """Yield a message for each violation in this allocation."""
        results = self._new.allocation.results
        if len(results) > _MAX_RESULTS:
            yield f"{self._where}: has {len(results)} devices, more than {_MAX_RESULTS}"
        results_by_name: dict[str, list[DeviceResult]] = {}
        for result in results:
            results_by_name.setdefault(result.request, []).append(result)
        alternatives = self._alternatives()
        for name in results_by_name.keys() - alternatives.keys():
            yield f"{self._where}: has a result for the unknown request {name}"
        chosen = {name: alternative for name, alternative in alternatives.items() if name in results_by_name}
        for request in self._new.claim.requests:
            times = sum(alternative.request_name == request.name for alternative in chosen.values())
            if times != 1:
                yield f"{self._where}: request {request.name} is allocated {times} times, not once"
        for name, alternative in chosen.items():
            yield from self._check_alternative(
                f"{self._where}: {name}", alternative.spec, results_by_name[name]
            )
        allocated = [
            _AllocatedDevice(chosen[result.request].request_name, result.request, self._accessible[result.id])
            for result in results
            if result.request in chosen and result.id in self._accessible
        ]
        for constraint in self._new.claim.constraints:
            yield from self._check_constraint(constraint, allocated)
        yield from self._check_nodes([device.published for device in allocated])

    def _alternatives(self) -> dict[str, _Alternative]:
        """Return the claim's alternatives, by the name with which a result refers to them."""
        alternatives: dict[str, _Alternative] = {}
        for request in self._new.claim.requests:
            if request.exactly is not None:
                alternatives[request.name] = _Alternative(request.name, request.exactly)
            for subrequest in request.first_available:
                alternatives[f"{request.name}/{subrequest.name}"] = _Alternative(request.name, subrequest)
        return alternatives

    def _check_alternative(
        self, where: str, device_request: AnyRequest, results: Sequence[DeviceResult]
    ) -> Iterator[str]:
        """Check the number of an alternative's devices, and each device; messages start with `where`."""
        if device_request.allocation_mode == "ExactCount" and len(results) != device_request.count:
            yield f"{where} has {len(results)} devices, not {device_request.count}"
        if not self._devices.release.repeats_shares(device_request.device_class_name):
            ids = [result.id for result in results]
            twice = {result.id for k, result in enumerate(results) if result.share and result.id in ids[:k]}
            yield from (f"{where} has {id_} twice" for id_ in sorted(twice))
        admin = isinstance(device_request, api.ExactDeviceRequest) and device_request.admin_access
        for result in results:
            published = self._accessible.get(result.id)
            if published is None:
                yield f"{where} has {result.id}, which node {self._new.node} cannot access"
                continue
            if result.admin != admin:
                yield f"{where} has {result.id} with adminAccess {result.admin}, not {admin}"
            if not self._devices.matches(device_request, published):
                yield f"{where} has {result.id}, which its selectors do not match"
            if not self._devices.tolerated(device_request, published):
                yield f"{where} has {result.id}, whose taints it does not tolerate"
            if published.device.consumes_counters and not self._devices.partitions_enabled:
                yield f"{where} has {result.id}, which consumes counters"
            yield from checker_capacity.result_faults(
                where, device_request, published, result, shared=self._devices.allows_shares(published.device)
            )
        if device_request.allocation_mode == "All":
            yield from self._check_all_devices(where, device_request, results)

    def _check_all_devices(
        self, where: str, device_request: AnyRequest, results: Sequence[DeviceResult]
    ) -> Iterator[str]:
        """Report the devices that a request for all devices lacks, except shared ones, which may be full."""
        chosen = {result.id for result in results}
        for id_, published in self._accessible.items():
            matching = self._devices.matches(device_request, published) and checker_capacity.has_capacities(
                device_request, published
            )
            if matching and id_ not in chosen and not self._devices.allows_shares(published.device):
                yield f"{where} lacks {'/'.join(id_)}, although it requests all devices"
        for pool in self._devices.pools(self._nodes[self._new.node]):
            if not pool.complete:
                yield f"{where} requests all devices, but pool {'/'.join(pool.name)} is incomplete"

    def _check_constraint(
        self, constraint: api.DeviceConstraint, allocated: Sequence[_AllocatedDevice]
    ) -> Iterator[str]:
        """Check that the covered devices share a value of the attribute, or have pairwise distinct ones."""
        name = constraint.match_attribute or constraint.distinct_attribute or ""
        domain, _, short_name = name.partition("/")
        values: list[set[tuple[str, Any]]] = []
        for request_name, result_name, published in allocated:
            if (
                constraint.requests
                and request_name not in constraint.requests
                and result_name not in constraint.requests
            ):
                continue
            value = published.device.attributes.get(name)
            if value is None and published.driver == domain:
                value = published.device.attributes.get(short_name)
            if value is None:
                yield f"{self._where}: {'/'.join(published.id)} lacks {name}, which a constraint compares"
            else:
                values.append(self._devices.compared_values(value))
        if not values:
            return
        if constraint.match_attribute is not None and not set.intersection(*values):
            yield f"{self._where}: devices differ in {name}"
        has_duplicate = any(
            not value or any(value & other for other in values[:k]) for k, value in enumerate(values)
        )
        if constraint.distinct_attribute is not None and has_duplicate:
            yield f"{self._where}: devices have the same {name}"

    def _check_nodes(self, allocated: Sequence[PublishedDevice]) -> Iterator[str]:
        """Check that every node that the allocation's selector matches can access all its devices."""
        node_name = self._new.node
        selected_nodes = self._access.selected(self._new.allocation.selector)
        if node_name not in selected_nodes:
            yield f"{self._where}: was allocated for node {node_name}, which its node selector excludes"
        inaccessible = {
            published.id: selected_nodes - self._accessible_from(published) for published in allocated
        }
        for name in self._access.in_order(frozenset().union(*inaccessible.values())):
            for published in allocated:
                if name in inaccessible[published.id]:
                    yield f"{self._where}: node {name} is selected but cannot access {'/'.join(published.id)}"

    def _accessible_from(self, published: PublishedDevice) -> frozenset[str]:
        """Return the nodes that can access a device once it is allocated for this node."""
        nodes = self._access.with_access(published)
        return nodes & {self._new.node} if published.device.binds_to_node else nodes
