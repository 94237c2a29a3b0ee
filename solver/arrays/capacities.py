"""Node capacities of the array model: resources, pod slots, volumes and devices.

Each countable quantity of a node is a *dimension*. Every admissible plan satisfies, for each dimension d and
node n,

    Σ_c demand[c, d]·placed[c, n] − Σ_{v on n} release[v, d]·evicted[v] <= max(free[d, n], 0)

where c is a pod class and v a victim class. Demands that cannot be counted (shared volumes, shared devices)
are omitted, and releases are rounded up, so these rows never exclude an admissible plan.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from ...encoders.volume_binding import open_claims
from ...framework.definitions import names
from ...framework.volumes.attachments import UNLIMITED, attachments_of
from ...framework.volumes.pod_volumes import uses_of, with_volumes
from ...framework.volumes.provisioning import provisioning_verdicts
from ...framework.volumes.unbound_volumes import VolumeRequirements, unbound_volumes_of
from ...models.lazy_dataclass import dataclass
from ...runtime.checkpoints import with_checkpoints

if TYPE_CHECKING:
    from collections.abc import Container, Hashable, Iterator, Sequence

    from ...encoders.device_problem import DeviceKind, DeviceProblem
    from ...encoders.problem import PodClass, Problem
    from ...framework.definitions.arrays import Ints
    from ...framework.dra.claims import Alternative

DeviceSet = frozenset[tuple[int, int]]
"""Pairs of a node and a device kind."""


@dataclass(frozen=True)
class Capacities:
    """The dimensions in which some node cannot hold all pending pods.

    Attributes
    ----------
    free : int64[D, N]
        The free capacity of each node, capped at the total demand.
    demand : int64[C, D]
        The amount that one pod of each pod class uses.
    release : int64[V, D]
        The amount that evicting one pod of each victim class frees.
    uncounted : frozenset of int
        The pod classes with device requests that no dimension describes.
    """

    free: Ints
    demand: Ints
    release: Ints
    uncounted: frozenset[int]


class _Dimension(NamedTuple):
    """One dimension: its free capacity by node, demand by pod class and release by victim class."""

    free: Ints
    demand: Sequence[int] | Ints
    release: Sequence[int] | Ints


def capacities_of(problem: Problem) -> Capacities:
    """Return the capacities of a problem whose amounts fit in 64 bits."""
    return problem.memo("capacities", lambda: _build(problem))


def _build(problem: Problem) -> Capacities:
    dimensions = [*_resources(problem), *_attachments(problem), *_static_volumes(problem)]
    if problem.devices is not None:
        dimensions += _devices(problem, problem.devices)
    sizes = np.array([cls.size for cls in problem.classes], dtype=np.int64)
    totals = [int(np.dot(sizes, dimension.demand)) for dimension in dimensions]
    # Keep only the dimensions that can be exceeded, each with the total demand of all pending pods.
    tight = [
        (d, total) for d, total in zip(dimensions, totals, strict=True) if total and (d.free < total).any()
    ]

    def table(rows: Sequence[Sequence[int] | Ints], width: int) -> Ints:
        return np.array(rows, dtype=np.int64).reshape(len(tight), width)

    return Capacities(
        free=table([np.minimum(d.free, total) for d, total in tight], problem.cluster.n_nodes),
        demand=table([d.demand for d, _ in tight], len(sizes)).T,
        release=table([d.release for d, _ in tight], len(problem.victims)).T,
        uncounted=frozenset(device_demands(problem).uncounted if problem.devices else ()),
    )


def _resources(problem: Problem) -> Iterator[_Dimension]:
    """Yield a dimension for each resource, and one for the number of pods that a node may run."""
    usage = problem.cluster.usage[problem.victim_table.pods]
    requests = np.array([c.request for c in problem.classes]).reshape(-1, usage.shape[1])
    for k, cls in enumerate(problem.classes):
        # An extended resource that devices can serve need not come from the node's allocatable amount.
        for r, nodes in cls.served_by_devices.items():
            requests[k, r] *= not nodes.any()
    for r, free in enumerate(problem.initial_free):
        yield _Dimension(free, requests[:, r], usage[:, r])
    yield _Dimension(
        problem.initial_slots, [int(c.checks_resources) for c in problem.classes], [1] * len(problem.victims)
    )


def classes_with_volumes(problem: Problem) -> list[PodClass]:
    """Return the pending classes whose pods have volumes."""
    pods = uses_of(problem.cluster).pods
    return [cls for cls in problem.classes if cls.pods[0] in pods]


def _attachments(problem: Problem) -> Iterator[_Dimension]:
    """Yield a dimension for the volume attachment limit of each CSI driver."""
    if problem.state.volumes is None:
        return
    attachments = attachments_of(problem.cluster)
    has_volumes, victims = with_volumes(problem.cluster), problem.victim_table.pods
    classes = problem.classes_filtered_by(names.NODE_VOLUME_LIMITS, classes_with_volumes(problem))
    for driver, limits in attachments.limits.items():
        demand = [0] * len(problem.classes)
        for cls in with_checkpoints(classes):
            for own_driver, plugin, count in attachments.exclusive_and_shared(cls.pod).exclusive:
                # Volumes of an in-tree plugin count only on migrated nodes. Omitting them keeps the row
                # valid.
                if own_driver == driver and attachments.nodes_that_count(plugin).all():
                    demand[cls.index] += count
        if any(demand):
            free = np.where(limits == UNLIMITED, 2**62, limits - problem.state.volumes.counts[driver])
            release = [0] * len(victims)
            for k in has_volumes[victims].nonzero()[0].tolist():
                for volume in attachments.limited_volumes(victims.item(k)):
                    release[k] += volume.driver == driver
            yield _Dimension(free, demand, release)


def _static_volumes(problem: Problem) -> Iterator[_Dimension]:
    """Yield a dimension for each set of PersistentVolumes that claims without dynamic provisioning match."""
    cluster = problem.cluster
    claims: dict[VolumeRequirements, Counter[int]] = {}
    for cls in with_checkpoints(classes_with_volumes(problem)):
        for claim in open_claims(problem, cls):
            # A verdict is nonzero on the nodes where no volume can be provisioned.
            if not claim.shared and provisioning_verdicts(cluster, claim.requirements).all():
                claims.setdefault(claim.requirements, Counter())[cls.index] += 1
    # Volumes that the same nodes can access form an *access group*. For each set of matching volumes, given
    # as pairs (volume, access group), count the claims that one pod of each class has for that set.
    demands: dict[frozenset[tuple[int, int]], Counter[int]] = {}
    for requirements, counts in claims.items():
        volumes = frozenset(
            (volume, group)
            for group, members in unbound_volumes_of(cluster).matching_volumes_by_group(requirements).items()
            for volume in members
        )
        demands.setdefault(volumes, Counter()).update(counts)
    for volumes in demands:
        free = np.zeros(cluster.n_nodes, dtype=np.int64)
        for group, count in Counter(group for _, group in volumes).items():
            free += count * unbound_volumes_of(cluster).nodes_of_group[group]
        # Claims that match a subset of these volumes compete for them too.
        demand = sum((counts for subset, counts in demands.items() if subset <= volumes), Counter[int]())
        yield _Dimension(free, [demand[c.index] for c in problem.classes], [0] * len(problem.victims))


def device_requests(
    devices: DeviceProblem, cls: PodClass, keys: Sequence[str]
) -> tuple[list[Sequence[Alternative]], bool]:
    """Return a class's countable device requests in some claims, and whether it has no others.

    Each request is given as its alternatives. It is countable if it asks for a fixed number of devices,
    without admin access.
    """
    requests = [request.alternatives for key in keys for request in devices.spec(key).requests]
    countable: list[Sequence[Alternative]] = [
        alternatives
        for alternatives in requests
        if alternatives
        and not any(
            alternative.selection is None or alternative.all_devices or alternative.admin
            for alternative in alternatives
        )
    ]
    claims = devices.cluster.pods[cls.pod].pod.spec.resource_claims
    has_other_claims = len(keys) != len(claims) or bool(cls.served_by_devices)
    return countable, len(countable) == len(requests) and not has_other_claims


class DeviceDemands(NamedTuple):
    """The sets of devices that requests select. A device *kind* is a set of equivalent devices."""

    by_devices: dict[DeviceSet, Counter[int]]  # the devices that each class needs of a set
    local: list[DeviceSet]  # the sets of exclusive, node-local devices
    uncounted: set[int]  # the classes with other requests


def device_demands(problem: Problem) -> DeviceDemands:
    """Return the demands of a problem that has devices."""
    devices = problem.devices
    assert devices is not None
    return problem.memo("device demands", lambda: _device_demands(problem, devices))


def _device_demands(problem: Problem, devices: DeviceProblem) -> DeviceDemands:
    uncounted: set[int] = set()
    selected: dict[Hashable, DeviceSet] = {}
    demand_by_devices: dict[DeviceSet, Counter[int]] = {}
    shared_kinds = {kind.index for kind in devices.kinds if kind.shared or kind.is_multi_node}
    for cls in with_checkpoints(problem.classes_filtered_by(names.DYNAMIC_RESOURCES, problem.classes)):
        requests, all_countable = device_requests(devices, cls, devices.private_claims.get(cls.pod, ()))
        if not all_countable:
            uncounted.add(cls.index)
        for alternatives in requests:
            # Requests with equal selectors share one `selection` object.
            key = tuple(id(alternative.selection) for alternative in alternatives)
            if key not in selected:
                selected[key] = frozenset(
                    (node, devices.kind(device).index)
                    for alternative in alternatives
                    for node in range(problem.cluster.n_nodes)
                    for device in devices.matching(alternative, node)
                )
            min_devices = min(alternative.count for alternative in alternatives)
            demand_by_devices.setdefault(selected[key], Counter())[cls.index] += min_devices
    local = [each for each in demand_by_devices if not any(k in shared_kinds for _, k in each)]
    uncounted.update(*(demand_by_devices[each] for each in demand_by_devices.keys() - local))
    # Requests that select a subset of some devices compete for them too.
    by_devices = {
        own: sum((others for subset, others in demand_by_devices.items() if subset <= own), Counter[int]())
        for own in demand_by_devices
    }
    return DeviceDemands(by_devices, local, uncounted)


def releasing_victim(problem: Problem, kind: DeviceKind, nodes: Container[int]) -> tuple[bool, int | None]:
    """Return whether some devices count as free on some nodes, or else the victim class that frees them."""
    assert problem.devices is not None
    if kind.holder is None:
        return True, None
    consumers = problem.devices.claims.reserved.get(kind.holder, ())
    holders = [i for i in consumers if isinstance(i, int) and problem.cluster.pods[i].initial_node in nodes]
    if not holders:  # if pods move, a holder on another node may leave too
        return problem.mobility is not None or problem.devices.may_be_free(kind), None
    # All holders must leave, so crediting the release to any one of them is a relaxation.
    can_leave = all(isinstance(i, int) for i in consumers) and all(i in problem.victim_of for i in holders)
    return False, problem.victim_of[min(holders)].index if can_leave else None


def _devices(problem: Problem, devices: DeviceProblem) -> Iterator[_Dimension]:
    """Yield a dimension for each distinct set of exclusive, node-local devices that a request selects."""
    demands = device_demands(problem)
    for device_set in demands.local:
        free, release = [0] * problem.cluster.n_nodes, [0] * len(problem.victims)
        for node, k in with_checkpoints(device_set):
            is_free, victim = releasing_victim(problem, kind := devices.kinds[k], (node,))
            free[node] += is_free * len(kind.devices)
            if victim is not None:
                release[victim] += len(kind.devices)
        demand = demands.by_devices[device_set]
        yield _Dimension(np.array(free, dtype=np.int64), [demand[c.index] for c in problem.classes], release)
