"""Read-only views of DRA devices and of requests for them (docs/reference/plugin-inputs.md)."""

from __future__ import annotations

from dataclasses import dataclass, field
from types import MappingProxyType
from typing import TYPE_CHECKING

from ...framework.definitions.status import Status
from ...framework.dra.capacity import capacities
from ...framework.dra.index import device_index
from ...framework.dra.pod_claims import UnusableClaimError
from ...framework.dra.state import ClaimState
from ...framework.dra.taints import tolerated
from ...framework.index.caches import Dependency, cached
from ...framework.plugins.dynamic_resources import DynamicResources
from ...framework.state.state import State
from ...models.kubernetes.config import PluginArgs

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from fractions import Fraction

    from ...framework.dra.claims import Alternative
    from ...framework.dra.counters import Counters
    from ...framework.dra.devices import Device
    from ...framework.dra.index import DeviceIndex
    from ...framework.index.cluster import Cluster


@dataclass(frozen=True, eq=False)
class DeviceView:
    """A DRA device, such as a GPU, at one moment. Attribute and capacity names omit the driver's domain.

    Attributes
    ----------
    shared : bool
        Whether several claims may use it at once.
    capacity, free : mapping
        The total and the unallocated amount of each capacity, in base units such as bytes.
    free_fraction : float
        From 0 to 1: the smallest free part of any capacity. It is 0 if a claim holds the device alone, or if
        other partitions have used up its counters.
    """

    name: str
    driver: str
    pool: str
    attributes: Mapping[str, object] = field(repr=False)
    shared: bool
    capacity: Mapping[str, float]
    free: Mapping[str, float]
    free_fraction: float
    _device: Device = field(repr=False)


@dataclass(frozen=True, eq=False)
class DeviceRequestView:
    """A request of one of a pod's ResourceClaims.

    Attributes
    ----------
    count : int or None
        The number of devices; None for all that match.
    capacity : mapping
        The amounts that it asks of each device; empty if it names none.
    fallbacks : tuple of DeviceRequestView
        The later alternatives of a `firstAvailable` list.
    """

    device_class: str
    count: int | None
    capacity: Mapping[str, float]
    fallbacks: tuple[DeviceRequestView, ...]
    _alternative: Alternative = field(repr=False)

    def fraction(self, device: DeviceView) -> float | None:
        """Return the part of a device that it takes, from 0 to 1; None if the device does not match."""
        alternative, target = self._alternative, device._device  # noqa: SLF001
        if alternative.selection is None or alternative.selection.match(target) is not True:
            return None
        consumed = alternative.consumption(target)
        if consumed is None or not tolerated(target.taints, alternative.tolerations):
            return None
        return max(_fractions(consumed, _totals(target)), default=1.0) if target.shared else 1.0


def devices(state: State | Cluster, n: int) -> tuple[DeviceView, ...]:
    """Return the devices that node n can access, in the order in which kube-scheduler tries them.

    Parameters
    ----------
    state : State or Cluster
        A plugin's `state`, or its `cluster` for the allocations at the start of the round.
    """
    cluster, claims = (
        (state.cluster, state.claims) if isinstance(state, State) else (state, _initial_claims(state))
    )
    index = device_index(cluster)
    return () if index is None or claims is None else _views(index, claims, int(n))


def devices_after(state: State, i: int, n: int) -> tuple[DeviceView, ...] | None:
    """Return node n's devices as they would be with pending pod i; None if its claims do not fit there.

    The pod takes the first devices that fit, as in kube-scheduler. The state does not change.
    """
    index, claims, n = device_index(state.cluster), state.claims, int(n)
    if index is None or claims is None:
        return ()
    allocator = _allocator(state.cluster)
    data = allocator.pre_filter(state, i)
    if data is None:
        return _views(index, claims, n)
    if isinstance(data, Status) or allocator.check(allocator.fork(data, state, i, n)):
        return None
    allocations = allocator.reserve(data, state, i, n)
    with claims.trial(index.inventory.pools_of_nodes[n]) as use:
        for allocation in allocations.values():
            use(allocation)
        return _views(index, claims, n)


def device_requests(cluster: Cluster, i: int) -> tuple[DeviceRequestView, ...]:
    """Return the requests of pod i's ResourceClaims; none while one of its claims is missing."""
    index = device_index(cluster)
    if index is None:
        return ()
    try:
        claims = index.claims_of(i)
    except UnusableClaimError:
        return ()
    requests = (request for claim in claims for request in index.spec(claim.key).requests)
    return tuple(_request_view(request.alternatives) for request in requests if request.alternatives)


@cached(Dependency.STRUCTURE)
def _initial_claims(cluster: Cluster) -> ClaimState | None:
    return ClaimState.of(cluster)


@cached(Dependency.STRUCTURE)
def _allocator(cluster: Cluster) -> DynamicResources:
    """Return a plugin outside the framework, whose PreFilter a user's plugin may be part of."""
    return DynamicResources(cluster, PluginArgs())


def _request_view(alternatives: Sequence[Alternative]) -> DeviceRequestView:
    first = alternatives[0]
    return DeviceRequestView(
        device_class=first.device_class,
        count=None if first.all_devices else first.count,
        capacity=_numbers(first.capacity_requests),
        fallbacks=tuple(_request_view([each]) for each in alternatives[1:]),
        _alternative=first,
    )


def _views(index: DeviceIndex, claims: ClaimState, n: int) -> tuple[DeviceView, ...]:
    """Return the views of node n's devices. A score reads them in every cycle, so equal usage shares one."""
    inventory = index.inventory
    node_view = inventory.view(n)
    known: dict[tuple[object, ...], DeviceView] = node_view.cache.setdefault("device views", {})
    views = []
    for device in (d for pool in node_view.pools for d in pool.devices if d.accessible_from(n)):
        is_taken = claims.in_use(device.identity) or _lacks_counters(device, inventory.counters, claims)
        consumed = claims.consumed(device.identity)
        key = (device.number, is_taken, *[(name, each.as_integer_ratio()) for name, each in consumed.items()])
        view = known.get(key)
        if view is None:
            view = known[key] = _device_view(device, consumed, is_taken=is_taken)
        views.append(view)
    return tuple(views)


def _lacks_counters(device: Device, counters: Counters, claims: ClaimState) -> bool:
    """Whether allocated partitions leave too little of a shared counter for an unallocated device."""
    if not device.counters or claims.is_held(device.identity):
        return False
    return any(
        amount + sum(used for holder, used in counters.consumers_of(k).items() if claims.is_held(holder))
        > counters.values[k]
        for k, amount in device.counters
    )


def _device_view(device: Device, consumed: Mapping[str, Fraction], *, is_taken: bool) -> DeviceView:
    totals, prefix = _totals(device), f"{device.id.driver}/"
    used = totals if is_taken else consumed
    free = {name: total - min(used.get(name, 0), total) for name, total in totals.items()}
    attributes = {name.removeprefix(prefix): value for name, (_, value) in device.attributes.items()}
    return DeviceView(
        name=device.id.device,
        driver=device.id.driver,
        pool=device.id.pool,
        attributes=MappingProxyType(attributes),
        shared=device.shared,
        capacity=_numbers(totals, prefix),
        free=_numbers(free, prefix),
        free_fraction=0.0 if is_taken else min(_fractions(free, totals), default=1.0),
        _device=device,
    )


def _totals(device: Device) -> dict[str, Fraction]:
    return {name: each.value for name, each in capacities(device.spec, device.id.driver).items()}


def _fractions(amounts: Mapping[str, Fraction], totals: Mapping[str, Fraction]) -> list[float]:
    return [float(amounts[name] / total) for name, total in totals.items() if total]


def _numbers(amounts: Mapping[str, Fraction], prefix: str = "") -> Mapping[str, float]:
    """Convert amounts to integers, or to floats if they are fractional."""
    return MappingProxyType(
        {
            name.removeprefix(prefix): int(amount) if amount.denominator == 1 else float(amount)
            for name, amount in amounts.items()
        }
    )
