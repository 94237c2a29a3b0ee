"""The devices and ResourceClaims of a round (dynamic resource allocation), prepared for the encoders.

Devices that no selector, constraint, taint, counter or node distinguishes form a `DeviceKind`, and the model
counts them. A claim is *private* if exactly one pending pod uses it and it is neither allocated nor reserved;
pods that differ only in equivalent private claims form one class. Other claims are *common*: shared by
several pods, owned by a pod group, or already allocated. An *alternative* is a claim's exact request, or one
entry of its `firstAvailable` list.

A *shared* device may be allocated to several claims at once. A `View` holds the devices that one node can
access. Pods and nodes are indices into the `Cluster`, and N is the number of nodes. `Device` (in
`framework.dra.devices`) explains `content`, `identity` and `needs_disabled_gate`. Equal claims have an equal
`spec.number`.
"""

from __future__ import annotations

from dataclasses import field
from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np

from ..framework.dra.extended import claim_for, device_backed_resources, served_resources
from ..framework.dra.taints import tolerated
from ..framework.rules.preemptor_priority import min_preemptor_priority
from ..models.lazy_dataclass import dataclass

if TYPE_CHECKING:
    from collections.abc import Container, Hashable

    from ..framework.definitions.arrays import Bools, Ints
    from ..framework.dra.claims import Alternative, ClaimSpec
    from ..framework.dra.devices import Device, View
    from ..framework.dra.index import Consumer, DeviceIndex
    from ..framework.dra.state import ClaimState
    from ..framework.index.cluster import Cluster

# Used if the number of claims that a node can serve has no bound.
UNBOUNDED = 2**62

MAX_DISTINCT_DEVICES = 64
"""The maximum number of devices for which each may get its own kind."""


@dataclass(eq=False, slots=True)
class DeviceKind:
    """Equivalent devices; each shared device is its own kind.

    Attributes
    ----------
    devices : list of Device
    holder : str or None
        The allocated claim that holds them now; None for free ones.
    accessible_nodes : bool[N] or None
        The nodes that can access them; None for all.
    """

    index: int
    devices: list[Device]
    holder: str | None
    accessible_nodes: Bools | None

    @property
    def device(self) -> Device:
        """A representative device."""
        return self.devices[0]

    @property
    def shared(self) -> bool:
        """Whether several claims may hold the device at once."""
        return self.device.shared

    @property
    def is_multi_node(self) -> bool:
        """Whether the devices are accessible from more than one node."""
        return self.accessible_nodes is None or int(np.count_nonzero(self.accessible_nodes)) > 1

    def is_accessible_from(self, node: int) -> bool:
        """Whether the devices are accessible from a node."""
        return self.accessible_nodes is None or bool(self.accessible_nodes[node])


@dataclass(eq=False)
class DeviceProblem:
    """Claims of the pending pods, and the kinds of devices.

    Attributes
    ----------
    index : DeviceIndex
        The cluster's claims, device classes and devices.
    claims : ClaimState
        The initial allocations, and the *consumers* of each claim: the entries of its `status.reservedFor`.
    movable : container of int, optional
        The running pods that may move, in a round in which none is preempted.
    private_claims : dict
        Pending pod -> its private claims, in the pod's order.
    common : dict
        The key of a common claim -> the pending pods that use it and whose profile has the device filter.
    claim_leaders : dict
        The *leader* of a new common claim, its first user of the highest priority -> the claim's key.
    exchangeable_leaders : set
        The leaders that are equivalent to all other users of their claim.
    blocked : set
        Pending pods that wait for claims that do not exist.
    distinct_devices : bool
        Whether each device is its own kind, because it matters which one a claim gets (`devices.identity`).
    ignores_identity : bool
        Whether it matters which device a claim gets, but there are too many to give each its own kind.
    """

    cluster: Cluster
    index: DeviceIndex
    claims: ClaimState
    movable: Container[int] | None = None
    private_claims: dict[int, tuple[str, ...]] = field(default_factory=dict)
    common: dict[str, list[int]] = field(default_factory=dict)
    claim_leaders: dict[int, str] = field(default_factory=dict)
    exchangeable_leaders: set[int] = field(default_factory=set)
    blocked: set[int] = field(default_factory=set)
    distinct_devices: bool = False
    ignores_identity: bool = False
    kinds: list[DeviceKind] = field(default_factory=list)
    _kind_of: dict[int, DeviceKind] = field(default_factory=dict)
    _may_be_freed: dict[str, bool] = field(default_factory=dict)  # by claim
    _max_claims_cache: dict[int, Ints] = field(default_factory=dict)  # by specification; -1 if not computed

    def spec(self, key: str) -> ClaimSpec:
        """Return a claim's specification."""
        return self.index.spec(key)

    def private_specs(self, pod: int, node: int) -> tuple[ClaimSpec, ...]:
        """Return the specifications of a pod's private claims on a node, including extended resources."""
        specs = tuple(self.spec(key) for key in self.private_claims.get(pod, ()))
        extended = served_resources(self.cluster, pod, node)
        if extended:
            specs += (self.index.specs.of(claim_for(self.cluster.pods[pod].pod, extended)),)
        return specs

    def private_keys(self, pod: int, node: int) -> tuple[str, ...]:
        """Return the keys of the claims that `private_specs` returns, in the same order."""
        keys = self.private_claims.get(pod, ())
        if served_resources(self.cluster, pod, node):
            keys += (f"{self.cluster.pods[pod].key}-extended-resources",)
        return keys

    def options(self, alternative: Alternative, node: int) -> list[tuple[DeviceKind, list[Device]]]:
        """Return each kind that may serve an alternative on a node, with its usable devices, free or not."""
        by_kind: dict[int, tuple[DeviceKind, list[Device]]] = {}
        for device in self.matching(alternative, node):
            if self.usable(alternative, device):
                kind = self.kind(device)
                _, devices = by_kind.setdefault(kind.index, (kind, []))
                devices.append(device)
        return list(by_kind.values())

    def matching(self, alternative: Alternative, node: int) -> list[Device]:
        """Return the devices on a node that match an alternative, except those on which a selector fails."""
        from ..framework.dra.candidates import candidates

        matches = candidates(self.index.inventory.view(node), alternative.selection)
        return [c.device for c in matches if c.device is not None and c.error is None]

    def all_devices(self, alternative: Alternative, node: int) -> tuple[list[Device], list[Device]]:
        """Return the exclusive and the shared devices of a request for all devices on a node.

        The request needs every exclusive device, even if another claim holds it. It skips a shared device
        while that is full. A device whose capacity can never serve the request is in neither list.
        """
        exclusive: list[Device] = []
        shared: list[Device] = []
        for device in self.matching(alternative, node):
            if _has_enough_capacity(alternative, device):
                (shared if device.shared else exclusive).append(device)
        return exclusive, shared

    def is_rejected(self, spec: ClaimSpec, node: int) -> bool:
        """Whether the allocator rejects a claim on a node before it searches for devices."""
        view = self.index.inventory.view(node)
        key = ("rejected", spec.number)
        if key not in view.cache:
            view.cache[key] = self._is_rejected(spec, view)
        return bool(view.cache[key])

    def _is_rejected(self, spec: ClaimSpec, view: View) -> bool:
        from ..framework.dra.candidates import candidates
        from ..framework.dra.claims import MAX_RESULTS

        alternatives = [alternative for request in spec.requests for alternative in request.alternatives]
        if self.index.inventory.error or spec.constraint_error is not None:
            return True
        if any(
            alternative.error is not None or alternative.selection is None for alternative in alternatives
        ):
            return True
        if not self.cluster.gates.enabled("DRAPrioritizedList") and any(r.prioritized for r in spec.requests):
            return True
        # A request for all devices needs complete pools, and selectors that fail on no device.
        for alternative in alternatives:
            if alternative.all_devices:
                if any(pool.incomplete or pool.invalid for pool in view.pools):
                    return True
                if any(candidate.error for candidate in candidates(view, alternative.selection)):
                    return True
        min_devices = sum(
            min(self._min_devices(alternative, view) for alternative in request.alternatives)
            for request in spec.requests
        )
        return min_devices > MAX_RESULTS  # the API's limit on the devices of one claim

    def _min_devices(self, alternative: Alternative, view: View) -> int:
        if not alternative.all_devices:
            return alternative.count
        exclusive, _ = self.all_devices(alternative, view.node)
        return len(exclusive)

    def usable(self, alternative: Alternative, device: Device) -> bool:
        """Whether taints, gates and capacities allow an alternative to use a device."""
        if device.needs_disabled_gate or (
            device.taints and not tolerated(device.taints, alternative.tolerations)
        ):
            return False
        return _has_enough_capacity(alternative, device)

    def max_pods(self, pod: int, limit: Ints) -> Ints:
        """Bound the copies of a pod whose private claims each node can serve; int64[N].

        Counts the free or releasable devices that match each exact request, on nodes with a nonzero `limit`.
        """
        max_pods = limit.copy()
        nodes = np.flatnonzero(limit)
        for key in self.private_claims.get(pod, ()):
            max_pods[nodes] = np.minimum(max_pods[nodes], self._max_claims_on(self.spec(key), nodes))
        if device_backed_resources(self.cluster, pod):  # the claim for these depends on the node
            for k, node in enumerate(nodes.tolist()):
                for spec in self.private_specs(pod, node):
                    max_pods[node] = min(max_pods[node], self._max_claims_on(spec, nodes[k : k + 1])[0])
        return max_pods

    def _max_claims_on(self, spec: ClaimSpec, nodes: Ints) -> Ints:
        """Return `_max_claims` for some nodes, computed once for equivalent ones."""
        if (known := self._max_claims_cache.get(spec.number)) is None:
            known = self._max_claims_cache[spec.number] = np.full(self.cluster.n_nodes, -1, dtype=np.int64)
        nodes = self._first_equivalent_node[nodes]
        for node in set(nodes[known[nodes] < 0].tolist()):
            known[node] = self._max_claims(spec, node)
        return known[nodes]

    @cached_property
    def _first_equivalent_node(self) -> Ints:
        """For each node, the first one whose devices give every claim the same `_max_claims`; int64[N]."""
        views = [self.index.inventory.view(node) for node in range(self.cluster.n_nodes)]
        first_by_key: dict[Hashable, int] = {}
        first_by_view: dict[View, int] = {}
        for node, view in enumerate(views):
            if view not in first_by_view:
                first_by_view[view] = first_by_key.setdefault(self._supply_key(view), node)
        return np.array([first_by_view[view] for view in views], dtype=np.int64)

    def _supply_key(self, view: View) -> Hashable:
        """Return everything that `_max_claims` reads of a view."""
        devices = [
            (
                device.content,
                device.capacity_class,
                device.taints,
                device.needs_disabled_gate,
                device.has_disabled_binding_conditions,
                device.accessible_from(view.node),
                self.may_be_free(self.kind(device)),
            )
            for pool in view.pools
            for device in pool.devices
        ]
        return any(pool.incomplete or pool.invalid for pool in view.pools), *devices

    def _max_claims(self, spec: ClaimSpec, node: int) -> int:
        """Bound how many claims with equal requests can have devices on a node at once."""
        if self.is_rejected(spec, node):
            return 0
        # A request with several alternatives gives no bound.
        exact = [request.alternatives[0] for request in spec.requests if len(request.alternatives) == 1]
        return min((self._max_requests(alternative, node) for alternative in exact), default=UNBOUNDED)

    def _max_requests(self, alternative: Alternative, node: int) -> int:
        """Bound how many copies of an alternative the devices of a node can serve at once."""
        options = self.options(alternative, node)
        # Neither `adminAccess` nor a share uses up a device.
        if alternative.admin or any(kind.shared and self.may_be_free(kind) for kind, _ in options):
            return UNBOUNDED if options else 0
        available = sum(len(devices) for kind, devices in options if self.may_be_free(kind))
        if not alternative.all_devices:
            return available // alternative.count
        # A single request for all devices takes every one of them, and must be able to use each.
        exclusive, _ = self.all_devices(alternative, node)
        all_usable = all(self.usable(alternative, device) for device in exclusive)
        return 1 if available and all_usable else 0

    def may_be_free(self, kind: DeviceKind) -> bool:
        """Whether the devices are free, or the claim that holds them may be deallocated in this round."""
        if kind.holder is None:
            return True
        if (may_be_freed := self._may_be_freed.get(kind.holder)) is None:
            # A consumer is a pod's index, or the name of something that never leaves, such as a pod group.
            consumers = self.claims.reserved.get(kind.holder, frozenset())
            may_leave = all(isinstance(i, int) and self._may_leave(i) for i in consumers)
            may_be_freed = may_leave and self.can_be_deallocated_when_unused(kind.holder)
            self._may_be_freed[kind.holder] = may_be_freed
        return may_be_freed

    def can_be_deallocated_when_unused(self, key: str) -> bool:
        """Whether anything would deallocate an allocated claim once its consumers are gone.

        Normally the scheduler's PostFilter does. If no profile runs it for this claim, only the claim
        controller is left, which deallocates a claim when its last running pod is evicted.
        """
        if key not in self.index.claims_spared_by_post_filter:
            return True
        consumers = self.claims.reserved.get(key, frozenset())
        return bool(consumers) and all(map(self._is_running_pod, consumers))

    def _is_running_pod(self, consumer: Consumer) -> bool:
        return isinstance(consumer, int) and self.cluster.pods[consumer].initial_node >= 0

    @cached_property
    def max_preemptor_priority(self) -> int | None:
        """Highest priority of a pod that may preempt."""
        pods = self.cluster.pods
        return max((pods[i].priority for i in self.cluster.pending if pods[i].preempts), default=None)

    def _may_leave(self, pod: int) -> bool:
        """Whether a pod may give up its reservation: it is pending, may move, or could be preempted."""
        if self.cluster.pods[pod].initial_node < 0:
            return True
        if self.movable is not None:
            return pod in self.movable
        return (
            self.max_preemptor_priority is not None
            and min_preemptor_priority(self.cluster, pod) <= self.max_preemptor_priority
        )

    def kind(self, device: Device) -> DeviceKind:
        """Return the kind of a device."""
        return self._kind_of[device.number]

    def classify_devices(self, *, identity_matters: bool) -> None:
        """Group the devices into kinds.

        Parameters
        ----------
        identity_matters : bool
            Whether it matters which of several equivalent devices a claim gets. If so, each device gets its
            own kind, unless there are too many.
        """
        holders = self._exclusive_holders()
        kinds: dict[Hashable, DeviceKind] = {}
        visible = self._visible_devices()
        self.distinct_devices = identity_matters and len(visible) <= MAX_DISTINCT_DEVICES
        self.ignores_identity = identity_matters and not self.distinct_devices
        packed_nodes: Bools | None = None
        access: bytes | None = None
        for device, seen_from in visible.values():
            accessible_nodes = self._accessible_nodes(device)
            holder = holders.get(device.identity)
            kind_key: Hashable
            if device.shared or self.distinct_devices:
                kind_key = device.number
            else:
                taints = tuple((taint.key, taint.value, taint.effect) for taint in device.taints)
                if accessible_nodes is not packed_nodes:  # the devices of a slice usually share their mask
                    packed_nodes = accessible_nodes
                    access = None if accessible_nodes is None else np.packbits(accessible_nodes).tobytes()
                kind_key = (
                    device.content,
                    taints,
                    (device.slice.scope, device.demand.packed, device.demand.guards)
                    if device.demand.amounts
                    else (),
                    device.needs_disabled_gate,
                    holder,
                    seen_from,
                    access,
                )
            if kind_key not in kinds:
                kinds[kind_key] = DeviceKind(len(kinds), [], holder, accessible_nodes)
            kinds[kind_key].devices.append(device)
            self._kind_of[device.number] = kinds[kind_key]
        self.kinds = list(kinds.values())

    def _exclusive_holders(self) -> dict[int, str]:
        """Return the key of the claim that holds each exclusively allocated device, by `Device.identity`."""
        holders: dict[int, str] = {}
        for key, allocation in self.claims.allocations.items():
            for result in allocation.results:
                # With DRAConsumableCapacity disabled, a share holds its whole device.
                is_share = result.share and self.index.sharing_enabled
                if not result.admin and not is_share:
                    holders[self.index.inventory.identify(result.id)] = key
        return holders

    def _accessible_nodes(self, device: Device) -> Bools | None:
        """Return the nodes that the node selectors of a device and its slice allow; None for all."""
        of_slice, own = device.slice.nodes, device.nodes
        return of_slice if own is None else own if of_slice is None else of_slice & own

    def _visible_devices(self) -> dict[int, tuple[Device, tuple[int, ...]]]:
        """Return each visible device with the nodes that see it, ignoring outdated pool generations."""
        inventory = self.index.inventory
        visible: dict[int, tuple[Device, list[int]]] = {}
        for node in range(self.cluster.n_nodes):
            for pool in inventory.view(node).pools:
                for device in pool.devices:
                    _, seen_from = visible.setdefault(device.number, (device, []))
                    seen_from.append(node)
        return {number: (device, tuple(seen_from)) for number, (device, seen_from) in sorted(visible.items())}


def _has_enough_capacity(alternative: Alternative, device: Device) -> bool:
    """Whether an unused device has the capacity that an alternative would consume, if it consumes any."""
    consumes_capacity = device.shared or alternative.capacity_requests
    return not consumes_capacity or alternative.consumption(device) is not None


def may_merge(spec: ClaimSpec) -> bool:
    """Whether several pods with such a claim can be counted together without losing exactness.

    Every request must ask for an exact number of devices without `adminAccess`, their total must be within a
    claim's limit under any choice of alternatives, and the only constraint may be one `matchAttribute`. Any
    distribution of the counted devices then satisfies each pod's requests.
    """
    from ..framework.dra.claims import MAX_RESULTS

    exact_counts = all(
        not alternative.all_devices and not alternative.admin
        for r in spec.requests
        for alternative in r.alternatives
    )
    max_devices = sum(
        max(alternative.count for alternative in request.alternatives) for request in spec.requests
    )
    at_most_one_match = len(spec.constraints) <= 1 and not any(c.distinct for c in spec.constraints)
    return exact_counts and max_devices <= MAX_RESULTS and at_most_one_match
