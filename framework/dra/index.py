"""The index of a cluster's devices and ResourceClaims: the data about them that is constant during a round.

`state.ClaimState` holds the allocations and reservations, which change. A pod `i` is an index into
`Cluster.pods`, and a claim's key is `namespace/name`. Selectors are compiled only when a pod needs devices,
so never if all claims belong to running pods.
"""

from __future__ import annotations

from contextlib import suppress
from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np

from ...models.errors import InputError
from ...models.kubernetes import resource_api as api
from ...models.validation.reading import versioned_path
from ..index.caches import Dependency, cached
from ..index.node_selection import selector_mask
from .allocation import Allocation, has_failed, read
from .extended import device_backed_resources
from .pod_claims import PodClaim, PodClaims, UnusableClaimError, is_extended, owns
from .taints import apply_taints

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from ...models.kubernetes.meta import KubeObject
    from ..definitions.arrays import Bools
    from ..definitions.profile import Profile
    from ..index.cluster import Cluster
    from .claims import ClaimSpec, ClaimSpecs
    from .inventory import Inventory
    from .selection import Selections


Consumer = int | str
"""The holder of a reservation: a pod of the cluster by index, any other consumer by name."""


class DeviceIndex:
    """The claims, classes and devices of one cluster.

    Attributes
    ----------
    cluster : Cluster
    claims : dict
        ResourceClaims by key.
    classes : dict
        DeviceClasses by name.
    sharing_enabled : bool
        Whether the feature gates let several claims share a device's capacity.
    grouped : bool
        Whether the feature gates let pod groups have claims.
    """

    def __init__(self, cluster: Cluster) -> None:
        snapshot, gates = cluster.snapshot, cluster.gates
        self.cluster = cluster
        self.claims = {claim.key: claim for claim in snapshot.resource_claims}
        self.classes = {item.name: item for item in snapshot.device_classes}
        self.sharing_enabled = gates.enabled("DRAConsumableCapacity")
        self.grouped = gates.enabled("DRAWorkloadResourceClaims") and gates.enabled("GenericWorkload")
        groups = {group.key: group for group in snapshot.pod_groups} if self.grouped else {}
        self._pod_claims = PodClaims(self.claims, groups)
        self._of_pod: dict[int, tuple[PodClaim, ...] | UnusableClaimError] = {}
        self._specs_of: dict[str, ClaimSpec] = {}
        self._specs_by_id: dict[int, ClaimSpec] = {}  # equal claims share their spec in memory
        self._needs_devices: dict[int, bool] = {}

    @cached_property
    def initial_allocations(self) -> dict[str, Allocation]:
        """The allocations of the input by claim, the same objects in every state."""
        binding = self.cluster.gates.enabled("DRADeviceBindingConditions")
        now = self.cluster.snapshot.now
        return {
            key: read(claim.status.allocation, failed=binding and has_failed(claim, now))
            for key, claim in self.claims.items()
            if claim.status.allocation is not None
        }

    @cached_property
    def queued(self) -> frozenset[int]:
        """The pending pods of the whole round, even if this cluster's queue holds only a part of them."""
        # The `untried` pods are those whose schedulerName has no profile.
        not_queued = frozenset((*self.cluster.gated, *self.cluster.untried, *self.cluster.bound))
        pods = self.cluster.pods
        return frozenset(info.index for info in pods if info.index not in not_queued and not info.terminating)

    @cached_property
    def inventory(self) -> Inventory:
        """The devices of the cluster. They lack the taints of DeviceTaintRules until `selections` is read."""
        from .inventory import Inventory

        return Inventory(self.cluster)

    @cached_property
    def selections(self) -> Selections:
        """The device selections. The first access compiles every selector in the input.

        It also adds the taints of DeviceTaintRules, which need selectors, to the devices in `inventory`.

        Raises
        ------
        InputError
            For one that does not compile.
        """
        from .cel.program import CompileError
        from .selection import Selections, programs

        selections = Selections(self.classes)
        for item, path, selectors in self._selectors():
            for k, selector in enumerate(selectors):
                try:
                    programs([selector])
                except CompileError as error:
                    field_path = f"{path}.selectors[{k}].cel.expression"
                    name, text = f"{item.kind} {item.key}", f"does not compile: {error}"
                    field = versioned_path(item, field_path)
                    raise InputError(self.cluster.snapshot.name, name, field, text) from None
        if self.cluster.gates.enabled("DRADeviceTaints"):
            apply_taints(self.inventory.devices, self.cluster.snapshot.device_taint_rules, selections)
        return selections

    def _selectors(self) -> Iterator[tuple[KubeObject, str, Sequence[api.DeviceSelector]]]:
        """Yield every list of selectors in the input, with its object and its parent field's path."""
        snapshot = self.cluster.snapshot
        for item in snapshot.device_classes:
            yield item, "spec", item.spec.selectors
        first_by_spec: dict[int, api.ResourceClaim] = {}  # equal claims share their spec in memory
        for claim in snapshot.resource_claims:
            first_by_spec.setdefault(id(claim.spec), claim)
        for claim in first_by_spec.values():
            yield from (
                (claim, *entry) for entry in _in_requests(claim.spec.devices.requests, "spec.devices")
            )
        for template in snapshot.resource_claim_templates:
            requests = template.spec.spec.devices.requests
            yield from ((template, *entry) for entry in _in_requests(requests, "spec.spec.devices"))
        for rule in snapshot.device_taint_rules:
            if rule.spec.device_selector is not None:
                yield rule, "spec.deviceSelector", rule.spec.device_selector.selectors

    @cached_property
    def specs(self) -> ClaimSpecs:
        """The claims' specifications."""
        from .claims import ClaimSpecs

        any_spelling = self.cluster.release.qualifies_capacities
        return ClaimSpecs(self.cluster.gates, self.selections, any_spelling=any_spelling)

    def spec(self, key: str) -> ClaimSpec:
        """Return the specification of a claim in the input."""
        spec = self._specs_of.get(key)
        if spec is None:
            devices = self.claims[key].spec.devices
            if id(devices) not in self._specs_by_id:
                self._specs_by_id[id(devices)] = self.specs.of(devices)
            spec = self._specs_of[key] = self._specs_by_id[id(devices)]
        return spec

    def claims_of(self, i: int) -> tuple[PodClaim, ...]:
        """Return the claims of pod i.

        Raises
        ------
        UnusableClaimError
            Why the pod has to wait for them.
        """
        claims = self._of_pod.get(i)
        if claims is None:
            try:
                claims = self._pod_claims.of(self.cluster.pods[i].pod)
            except UnusableClaimError as problem:
                claims = problem
            self._of_pod[i] = claims
        if isinstance(claims, UnusableClaimError):
            raise claims
        return claims

    def extended_claim(self, i: int) -> api.ResourceClaim | None:
        """Return the claim that an earlier attempt made for pod i's extended resources, or None."""
        pod = self.cluster.pods[i].pod
        for owner in (pod.metadata.uid, pod.name):
            for claim in self._extended_claims.get((pod.namespace, owner), ()):
                if owns(pod, claim):
                    return claim
        return None

    @cached_property
    def _extended_claims(self) -> dict[tuple[str, str], list[api.ResourceClaim]]:
        """The claims for extended resources by namespace and owner, under both its UID and its name."""
        claims: dict[tuple[str, str], list[api.ResourceClaim]] = {}
        for claim in filter(is_extended, self.claims.values()):
            if (owner := claim.metadata.controller) is not None:
                for identifier in filter(None, (owner.uid, owner.name)):
                    claims.setdefault((claim.namespace, identifier), []).append(claim)
        return claims

    def requests_devices(self, i: int) -> bool:
        """Whether pod i has claims, or requests a resource that devices may serve."""
        return bool(self.cluster.pods[i].pod.spec.resource_claims or device_backed_resources(self.cluster, i))

    def needs_devices(self, i: int) -> bool:
        """Whether devices affect pod i's placement: it requests them, and its profile filters by them."""
        if (needs := self._needs_devices.get(i)) is None:
            profile = self._profile(i)
            needs = self.requests_devices(i) and (profile is None or profile.filters_by_devices)
            self._needs_devices[i] = needs
        return needs

    def needs_allocated_claims(self, i: int) -> bool:
        """Whether pod i's claims must be allocated already, because its profile allocates none."""
        profile = self._profile(i)
        has_claims = bool(self.cluster.pods[i].pod.spec.resource_claims)
        return has_claims and profile is not None and profile.requires_allocated_claims

    def _profile(self, i: int) -> Profile | None:
        """Return the profile of pod i; None if no scheduler here is responsible for it."""
        return self.cluster.profiles.get(self.cluster.pods[i].scheduler)

    @cached_property
    def allocatable_claims(self) -> frozenset[str]:
        """The claims for which a pod of the queue may have devices chosen."""
        keys: set[str] = set()
        for i in self.queued:
            if self.needs_devices(i):
                with suppress(UnusableClaimError):
                    keys.update(claim.key for claim in self.claims_of(i))
        return frozenset(keys)

    @cached_property
    def claims_spared_by_post_filter(self) -> frozenset[str]:
        """The claims that PostFilter never deallocates.

        A claim that queued pods use can be deallocated only if the profile of one of them does so. Any other
        claim can be deallocated if any profile does so.
        """
        used: set[str] = set()
        may_be_freed: set[str] = set()
        for i in self.queued:
            if not self.cluster.pods[i].pod.spec.resource_claims:
                continue
            profile = self._profile(i)
            with suppress(UnusableClaimError):
                keys = [claim.key for claim in self.claims_of(i)]
                used.update(keys)
                if profile is not None and profile.frees_claims:
                    may_be_freed.update(keys)
        if any(profile.frees_claims for profile in self.cluster.profiles.values()):
            may_be_freed |= self.claims.keys() - used
        return frozenset(self.claims.keys() - may_be_freed)

    def consumer(self, namespace: str, reference: api.ResourceClaimConsumerReference) -> Consumer:
        """Return a reservation's holder: a pod of the cluster by index, any other consumer by name."""
        if reference.resource == "pods":
            i = self.cluster.pod_index.get(f"{namespace}/{reference.name}", -1)
            if i >= 0:
                uid = self.cluster.pods[i].pod.metadata.uid
                if not uid or not reference.uid or uid == reference.uid:
                    return i
        return _consumer_name(namespace, reference)

    def is_reserved_for_empty_group(self, claim: api.ResourceClaim) -> bool:
        """Whether a claim is reserved only for a pod group that has no pod on a node.

        PostFilter deallocates it like a claim without reservations.
        """
        consumers = claim.status.reserved_for
        if not self.grouped or len(consumers) != 1 or consumers[0].resource != "podgroups":
            return False
        return f"{claim.namespace}/{consumers[0].name}" not in self._running_groups

    @cached_property
    def _running_groups(self) -> frozenset[str]:
        """The pod groups of which a pod is on a node in the input."""
        pods = (self.cluster.pods[i].pod for i in self.cluster.bound)
        return frozenset(
            f"{pod.namespace}/{pod.spec.scheduling_group.pod_group_name}"
            for pod in pods
            if pod.spec.scheduling_group is not None
        )

    def consumers_of(self, i: int, allocated: Iterable[str]) -> list[tuple[str, Consumer]]:
        """Return the (claim key, consumer) reservations that placing pod i makes.

        They cover the pod's own claims, and the keys in `allocated`, the claims that are allocated with it. A
        pod group's claim is reserved for the group. A profile without PreBind reserves only `allocated`.
        """
        if not self.cluster.pods[i].pod.spec.resource_claims:
            return [(key, i) for key in allocated]
        profile = self._profile(i)
        pod_claims: tuple[PodClaim, ...] = ()
        with suppress(UnusableClaimError):
            pod_claims = self.claims_of(i) if profile is None or profile.reserves_claims else ()
        namespace = self.cluster.pods[i].namespace
        consumers: dict[str, Consumer] = dict.fromkeys(allocated, i)
        for claim in pod_claims:
            consumers[claim.key] = i
            if claim.group:
                name = claim.group.partition("/")[2]
                reference = api.ResourceClaimConsumerReference(resource="podgroups", name=name)
                consumers[claim.key] = _consumer_name(namespace, reference)
        return list(consumers.items())

    def accessible_nodes(self, allocation: Allocation) -> Bools | None:
        """Return the nodes that can access an allocation's devices; bool[N], None for all."""
        if allocation.failed:
            return np.zeros(self.cluster.n_nodes, dtype=np.bool_)
        if allocation.selector is None:
            return None
        return selector_mask(self.cluster, allocation.selector.compiled)


def _consumer_name(namespace: str, reference: api.ResourceClaimConsumerReference) -> str:
    """Name a consumer that is not a pod of the cluster."""
    uid = reference.uid if reference.resource == "pods" else ""
    return f"{reference.resource} {namespace}/{reference.name} {uid}".rstrip()


def _in_requests(
    requests: Sequence[api.DeviceRequest], path: str
) -> Iterator[tuple[str, Sequence[api.DeviceSelector]]]:
    """Yield the field path and the selectors of each exact request and each alternative."""
    for r, request in enumerate(requests):
        field_path = f"{path}.requests[{r}]"
        if request.exactly is not None:
            yield f"{field_path}.exactly", request.exactly.selectors
        for k, alternative in enumerate(request.first_available):
            yield f"{field_path}.firstAvailable[{k}]", alternative.selectors


def device_index(cluster: Cluster) -> DeviceIndex | None:
    """Return the device index of a cluster; None if it uses no devices or the gate is off."""
    return _device_index(cluster) if _uses_devices(cluster) else None


@cached(Dependency.PODS)
def _uses_devices(cluster: Cluster) -> bool:
    snapshot = cluster.snapshot
    if not cluster.gates.enabled("DynamicResourceAllocation"):
        return False
    has_objects = bool(snapshot.resource_claims or snapshot.device_classes)
    return has_objects or any(info.pod.spec.resource_claims for info in cluster.pods_with_rare_fields)


@cached(Dependency.NODES | Dependency.PODS)
def _device_index(cluster: Cluster) -> DeviceIndex:
    return DeviceIndex(cluster)


@cached(Dependency.INPUT)
def claim_keys(cluster: Cluster) -> tuple[str, ...]:
    """Return the keys of the ResourceClaims in input order. Plan steps refer to claims by this index."""
    return tuple(c.key for c in cluster.snapshot.resource_claims)
