"""Build the capacity dimensions of each node's knapsack.

A *dimension* is one kind of capacity, such as CPU: each node has a `free` quantity of it, and each pod takes
an `amount`. This module adds two kinds to those of `certificates.dimensions`: local PersistentVolumes, and
the capacities of shared devices, counted device by device.
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from fractions import Fraction
from itertools import accumulate
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...framework.definitions import names
from ...framework.dra.capacity import capacities
from ...framework.state.state import State
from ...framework.volumes.claims import ANY_NODE, claims_of
from ...framework.volumes.provisioning import provisioning_verdicts
from ...framework.volumes.unbound_volumes import unbound_volumes_of
from ...models.certificate import FIRST_NODE_RELAXATION
from .dimensions import Dimension, device_selections, dimensions

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping

    from ...framework.definitions.arrays import Bools
    from ...framework.dra.devices import Device, DeviceId
    from ...framework.dra.state import ClaimState
    from ...framework.index.cluster import Cluster
    from ...framework.volumes.unbound_volumes import VolumeRequirements
    from .dimensions import DeviceSelection

# A dimension with larger amounts is omitted, so that sums fit in 64 bits.
_MAX_AMOUNT: Final = 2**44
# The most sizes for which `_slots` are counted, and the units of one slot.
_SLOT_SIZES: Final = 3
_SLOT: Final = 60


class _ShareRequest(NamedTuple):
    """The least that a pending pod's request takes: `n_devices` devices, and `share` of each."""

    pod: int
    n_devices: int
    share: Fraction


def node_dimensions(cluster: Cluster, evictable: Bools, version: int) -> list[Dimension]:
    """Return all dimensions. `evictable` (bool[P]) marks the running pods that may be evicted."""
    state = State.initial(cluster)
    result = dimensions(cluster)
    if state.volumes is not None:
        result += _local_volumes(cluster)
    if state.claims is not None:
        for selection in device_selections(cluster, state):
            if selection.devices and all(device.shared for _, device in selection.devices):
                result += _shares(cluster, state.claims, selection, evictable, version)
    return result


def _local_volumes(cluster: Cluster) -> Iterator[Dimension]:
    """Yield one dimension for each set of available PersistentVolumes that some claims can bind.

    A claim that only one pod uses, and that cannot be provisioned dynamically, takes one of the available
    volumes that are accessible from the pod's node. It counts in the dimension of a set only if all the
    volumes that satisfy it are in that set, because it could otherwise take one from outside.
    """
    unbound = unbound_volumes_of(cluster)
    users: dict[VolumeRequirements, list[int]] = defaultdict(list)  # a pod appears once for each such claim
    for pod in cluster.pending:
        profile, claims = cluster.profile(pod), claims_of(cluster).of(pod)
        if claims is not None and profile.binds_volumes and profile.filters(names.VOLUME_BINDING):
            for claim in {claim.key: claim for claim in claims.unbound}.values():
                has_node_or_volume_already = claim.selected != ANY_NODE or claim.reserved is not None
                takes_own_volume = not has_node_or_volume_already and not claim.shared
                # A verdict is a node's reason against dynamic provisioning, or 0 if there is none.
                if takes_own_volume and provisioning_verdicts(cluster, claim.requirements).all():
                    users[claim.requirements].append(pod)
    # The volumes that satisfy each claim, as pairs (group, volume). The volumes of one group are accessible
    # from the same nodes.
    volumes = {}
    for requirements in users:
        by_group = unbound.matching_volumes_by_group(requirements).items()
        volumes[requirements] = frozenset(
            (group, volume) for group, members in by_group for volume in members
        )
    for available in dict.fromkeys(volumes.values()):
        free, amount = np.zeros(cluster.n_nodes, dtype=np.int64), np.zeros(len(cluster.pods), dtype=np.int64)
        for group, count in Counter(group for group, _ in available).items():
            free[unbound.nodes_of_group[group]] += count
        for requirements, pods in users.items():
            if volumes[requirements] <= available:
                np.add.at(amount, pods, 1)
        yield Dimension("persistentVolumes", free, amount)


def _shares(
    cluster: Cluster, claims: ClaimState, selection: DeviceSelection, evictable: Bools, version: int
) -> Iterator[Dimension]:
    """Yield a dimension for each capacity of a set of shared devices, such as memory, and each of `_units`.

    Each device's capacity and each pod's share are rounded down to whole units before they are added up. The
    shares that fit a device still fit it after rounding, so the dimension is valid.
    """
    # Devices with the same `capacity_class` have the same capacities, so one stands for all of them.
    device_by_class = {device.capacity_class: device for _, device in selection.devices}
    capacities_by_class = {
        key: capacities(device.spec, device.id.driver) for key, device in device_by_class.items()
    }
    for name in sorted(set.intersection(*map(set, capacities_by_class.values()))):
        requests = list(_share_requests(selection, device_by_class.values(), capacity=name))
        # The capacity of each device that remains after all possible victims have left.
        usable = {
            (node, device.id): capacities_by_class[device.capacity_class][name].value
            for node, device in selection.devices
        }
        victim_shares: list[tuple[int, Fraction]] = []
        by_device: dict[tuple[int, DeviceId], list[tuple[int, Fraction]]] = defaultdict(list)
        for pod, device_id, share in _allocated_shares(claims, name, evictable):
            node = cluster.pods[pod].initial_node
            if (node, device_id) not in usable:
                continue
            if evictable[pod]:
                victim_shares.append((pod, share))
                by_device[node, device_id].append((pod, share))
            else:
                usable[node, device_id] -= share
        requested_shares = sorted({request.share for request in requests if request.share > 0})
        nodes_by_capacity: dict[Fraction, list[int]] = defaultdict(list)
        for (node, _), capacity in usable.items():
            nodes_by_capacity[capacity].append(node)
        max_capacity = max(nodes_by_capacity)
        max_amount = max([max_capacity, *requested_shares, *(share for _, share in victim_shares)])
        for unit in _units(requested_shares, max_capacity):
            if max_amount > _MAX_AMOUNT * unit:
                continue
            free, amount = np.zeros(cluster.n_nodes, np.int64), np.zeros(len(cluster.pods), np.int64)
            for capacity, nodes in nodes_by_capacity.items():
                np.add.at(free, nodes, max(capacity // unit, 0))
            for request in requests:
                amount[request.pod] += request.n_devices * (request.share // unit)
            # `free` must be the free capacity before any eviction, which gives a victim's `amount` back.
            # It becomes negative on an overcommitted node.
            for pod, share in victim_shares:
                amount[pod] += share // unit
                free[cluster.pods[pod].initial_node] -= share // unit
            yield Dimension(f"{name}/{unit}", free, amount)
        if version > FIRST_NODE_RELAXATION and victim_shares:
            equal_devices = _equal_devices(usable, by_device)
            for size in requested_shares[:: math.ceil(len(requested_shares) / _SLOT_SIZES) or 1]:
                if _SLOT * max_amount <= _MAX_AMOUNT * size:
                    yield _slots(cluster, size, requests, equal_devices)


class _EqualDevices(NamedTuple):
    """Devices that have `free[k]` after their k largest victims leave; their nodes and all their victims."""

    free: list[Fraction]
    nodes: list[int]
    victims: list[int]


def _equal_devices(
    usable: Mapping[tuple[int, DeviceId], Fraction],
    victims: Mapping[tuple[int, DeviceId], list[tuple[int, Fraction]]],
) -> list[_EqualDevices]:
    """Group devices by their capacity and their victims' shares, since exact arithmetic is slow."""
    groups: dict[tuple[Fraction, ...], _EqualDevices] = {}
    for (node, device), capacity in usable.items():
        holders = victims.get((node, device), [])
        shares = sorted((share for _, share in holders), reverse=True)
        if (group := groups.get(key := (capacity, *shares))) is None:
            free = list(accumulate(shares, initial=capacity - sum(shares)))
            group = groups[key] = _EqualDevices(free, [], [])
        group.nodes.append(node)
        group.victims.extend(pod for pod, _ in holders)
    return list(groups.values())


def _slots(
    cluster: Cluster, size: Fraction, requests: list[_ShareRequest], devices: list[_EqualDevices]
) -> Dimension:
    """Count the *slots*, shares of one size, that each device has free and that an eviction can add.

    If evicting k pods of a device adds at most g(k) slots, each of them releases the largest g(k) / k.
    """
    free, amount = np.zeros(cluster.n_nodes, np.int64), np.zeros(len(cluster.pods), np.int64)
    for request in requests:
        amount[request.pod] += _SLOT * request.n_devices * (request.share // size)
    for group in devices:
        slots = [max(left // size, 0) for left in group.free]
        np.add.at(free, group.nodes, _SLOT * slots[0])
        rate = max((Fraction(slots[k] - slots[0], k) for k in range(1, len(slots))), default=0)
        np.add.at(amount, group.victims, math.ceil(_SLOT * rate))
    return Dimension(f"slots/{size}", free, amount)


def _share_requests(
    selection: DeviceSelection, devices: Collection[Device], capacity: str
) -> Iterator[_ShareRequest]:
    """Yield the least that each request takes, whichever of its alternatives and of `devices` is chosen.

    `capacity` is the name of the capacity to measure, such as "memory".
    """
    for pod, alternatives in selection.requests:
        min_count = min(alternative.count for alternative in alternatives)
        min_share = min(
            Fraction((alternative.consumption(device) or {}).get(capacity, 0))
            for alternative in alternatives
            for device in devices
        )
        yield _ShareRequest(pod, min_count, min_share)


def _units(requested_shares: list[Fraction], capacity: Fraction) -> list[Fraction]:
    """Return the units in which to count shares of devices; `requested_shares` is in ascending order.

    Every share is a multiple of the first unit, so that one loses nothing by rounding. The other units are
    the smallest shares that exceed 1/2, 1/3 and 1/4 of `capacity`, which is that of the largest device. They
    capture fragmentation: two devices of capacity 10 seem to hold three shares of 6, but in units of 6 they
    hold only two.
    """
    units = [Fraction(1, math.lcm(*(share.denominator for share in requested_shares)))]
    for divisor in (2, 3, 4):
        large_shares = [share for share in requested_shares if share * divisor > capacity]
        if large_shares and large_shares[0] not in units:
            units.append(large_shares[0])
    return units


def _allocated_shares(
    claims: ClaimState, capacity: str, evictable: Bools
) -> Iterator[tuple[int, DeviceId, Fraction]]:
    """Yield a pod, a device and the pod's share of the capacity named `capacity`, for each allocation.

    A claim with several consumers is attributed to one of them, if possible one that cannot be evicted.
    """
    for key, allocation in claims.allocations.items():
        consumers = [pod for pod in claims.reserved.get(key, ()) if isinstance(pod, int)]
        if not consumers:
            continue
        owner = min(consumers, key=lambda pod: (evictable[pod], pod))
        for result in allocation.results:
            if not result.admin:
                yield owner, result.id, dict(result.consumed).get(capacity, Fraction(0))
