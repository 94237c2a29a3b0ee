"""Compute the weights of pending pods, for an objective that maximises placed weight instead of pod count.

`Snapshot.weight_by` selects the weight: a resource, a DeviceClass or one of its capacities, an annotation, or
`gangs`, under which a whole gang counts as one. Each priority has its own weight tier (docs/model.md).
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from contextlib import suppress
from dataclasses import field
from functools import cache
from typing import TYPE_CHECKING, Final, NamedTuple

from ...framework.dra.capacity import capacities
from ...framework.dra.devices import qualified
from ...framework.dra.extended import class_by_resource
from ...framework.dra.index import device_index
from ...framework.dra.pod_claims import PodClaims, UnusableClaimError
from ...framework.index.caches import Dependency, cached
from ...framework.rules.groups import groups
from ...models import tiers
from ...models.errors import InputError, KubestowError
from ...models.lazy_dataclass import dataclass

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Iterator, Mapping

    from ...framework.dra.claims import Alternative
    from ...framework.index.cluster import Cluster
    from ...models.kubernetes.resource_api import DeviceRequest

MAX_WEIGHT: Final = 2**31 - 1
_ANNOTATION: Final = "annotation:"


class WeightedGang(NamedTuple):
    """A gang that adds 1 to a tier if it starts, which takes at least `needed` of its pending `members`."""

    tier: str
    members: tuple[int, ...]
    needed: int


@dataclass(frozen=True)
class Weights:
    """The weights of pending pods, and the gangs that count as a whole. Both are empty by default."""

    of_pod: Mapping[int, int] = field(default_factory=dict)
    gangs: tuple[WeightedGang, ...] = ()


@cached(Dependency.STRUCTURE)
def weights_of(cluster: Cluster) -> Weights:
    """Return the weights of a round; raise KubestowError if its input does not define them."""
    return _weights(cluster)


def placed_weight(cluster: Cluster, placed: Collection[int]) -> Counter[str]:
    """Return the value of each weight tier if these pods are placed."""
    weights, totals = weights_of(cluster), Counter[str]()
    if weights.of_pod:
        for i in placed:
            totals[tiers.weight(cluster.pods[i].priority)] += weights.of_pod.get(i, 0)
        placed_set = set(placed)
        totals.update(gang.tier for gang in weights.gangs if not placed_set.isdisjoint(gang.members))
    return totals


def _weights(cluster: Cluster) -> Weights:
    by = cluster.snapshot.weight_by
    if not by or not cluster.pending:
        return Weights()
    if by == "gangs":
        return _by_gang(cluster)
    of_pod = (
        _by_annotation(cluster, by.removeprefix(_ANNOTATION))
        if by.startswith(_ANNOTATION)
        else _by_resource(cluster, by)
    )
    if (total := sum(of_pod.values())) > MAX_WEIGHT:
        raise KubestowError(f"weight by {by}: the weights add up to {total}; the maximum is {MAX_WEIGHT}")
    return Weights(of_pod)


def _by_gang(cluster: Cluster) -> Weights:
    """Give weight 1 to each pod outside a gang, and to each gang that has yet to reach its `minCount`."""
    of_pod = dict.fromkeys(cluster.pending, 1)
    gangs = []
    for group in groups(cluster):
        members = tuple(i for i in group.pending if i in of_pod)
        if group.min_count is not None and members:
            of_pod.update(dict.fromkeys(members, 0))
            needed = group.min_count - len(group.running)
            if needed > 0:
                level = max(cluster.pods[i].priority for i in members)
                gangs.append(WeightedGang(tiers.weight(level), members, needed))
    return Weights(of_pod, tuple(gangs))


def _by_resource(cluster: Cluster, name: str) -> dict[int, int]:
    if name not in cluster.resource_index:
        classes = [item.name for item in cluster.snapshot.device_classes]
        if name in classes:
            return _by_device_class(cluster, name)
        if (prefix := name.partition(":")[0]) in classes:
            return _by_device_capacity(cluster, prefix, name.partition(":")[2])
        if cluster.snapshot.is_weight_checked or any(
            name in node.status.allocatable for node in cluster.snapshot.nodes
        ):
            return dict.fromkeys(cluster.pending, 0)
        choices = ", ".join(("pods", "gangs", f"{_ANNOTATION}KEY", *cluster.resources, *classes))
        raise KubestowError(f"weight by {name!r}: no such resource; choose one of {choices}")
    # Byte amounts are counted in MiB, rounded up, so that their sum stays small.
    unit = 2**20 if name in ("memory", "ephemeral-storage") or name.startswith("hugepages-") else 1
    return {i: -(-cluster.pods[i].request[cluster.resource_index[name]] // unit) for i in cluster.pending}


def _by_device_class(cluster: Cluster, name: str) -> dict[int, int]:
    """Count the devices of a class that each pod requests through claims and extended resources."""
    served = class_by_resource(cluster.snapshot.device_classes)
    columns = [r for resource, r in cluster.resource_index.items() if served.get(resource) == name]
    weight_of = {i: sum(cluster.pods[i].request[r] for r in columns) for i in cluster.pending}
    return _with_claims(cluster, name, weight_of, lambda key: _device_counts(cluster, key, name))


def _by_device_capacity(cluster: Cluster, device_class: str, capacity: str) -> dict[int, int]:
    """Sum a capacity of the devices of a class that each pod takes, such as its share of a GPU."""
    label, index = f"{device_class}:{capacity}", device_index(cluster)
    if index is None:
        return dict.fromkeys(cluster.pending, 0)
    # Devices that no selector can tell apart have the same capacities.
    devices = {(d.content, d.capacity_class, d.shared): d for d in index.inventory.devices}.values()
    if devices and not any(
        qualified(capacity, d.id.driver) in capacities(d.spec, d.id.driver) for d in devices
    ):
        choices = ", ".join(sorted({name for device in devices for name in device.spec.capacity})) or "none"
        raise KubestowError(f"weight by {label}: no device has this capacity; choose one of {choices}")
    served = class_by_resource(cluster.snapshot.device_classes)
    for resource, r in cluster.resource_index.items():
        if served.get(resource) == device_class and any(cluster.pods[i].request[r] for i in cluster.pending):
            raise KubestowError(
                f"weight by {label}: pods request {resource}; weight by {device_class} instead"
            )
    unit = 2**20 if capacity.lower().endswith("memory") else 1

    @cache
    def amounts_of(option: Alternative) -> set[int | None]:
        """Return the amounts that the request may take, depending on the devices that it gets."""
        if option.device_class != device_class or option.admin or option.selection is None:
            return {0}
        amounts: set[int | None] = set()
        for device in devices:
            if (
                option.selection.match(device) is True
                and (consumed := option.consumption(device)) is not None
            ):
                name, totals = (
                    qualified(capacity, device.id.driver),
                    capacities(device.spec, device.id.driver),
                )
                amount = 0 if name not in totals else consumed[name] if device.shared else totals[name].value
                amounts.add(None if option.all_devices else option.count * math.ceil(amount / unit))
        return amounts

    def claim_amounts(key: str) -> Iterator[int | None]:
        for request in index.spec(key).requests:
            amounts = set().union(*map(amounts_of, request.alternatives)) or {0}
            yield amounts.pop() if len(amounts) == 1 else None

    return _with_claims(cluster, label, dict.fromkeys(cluster.pending, 0), claim_amounts)


def _with_claims(
    cluster: Cluster, name: str, weight_of: dict[int, int], amounts: Callable[[str], Iterable[int | None]]
) -> dict[int, int]:
    """Add the `amounts` of each claim's requests to its pod's weight. None is an amount that is not fixed."""
    if (index := device_index(cluster)) is None:
        return weight_of
    claims = PodClaims(index.claims, {g.key: g for g in cluster.snapshot.pod_groups if index.grouped})
    users = defaultdict(list)
    for i in cluster.pending:
        with suppress(UnusableClaimError):  # such a pod is never placed
            for claim in claims.of(cluster.pods[i].pod):
                users[claim.key].append(i)
    for key, pods in users.items():
        for count in amounts(key):
            if count is None or (count and len(pods) > 1):
                what = "amount" if ":" in name else "number of devices"
                cause = f"the {what} is not fixed" if count is None else "several pods share them"
                problem = f"cannot weight by {name}: {cause}; weight by {_ANNOTATION}KEY instead"
                raise InputError(cluster.snapshot.name, f"ResourceClaim {key}", "spec.devices", problem)
            weight_of[pods[0]] += count
    return weight_of


def _device_counts(cluster: Cluster, key: str, name: str) -> list[int | None]:
    index = device_index(cluster)
    return (
        [_device_count(request, name) for request in index.claims[key].spec.devices.requests] if index else []
    )


def _device_count(request: DeviceRequest, name: str) -> int | None:
    """Return how many devices of a class a request takes; None if the allocation decides that."""
    if request.exactly and request.exactly.admin_access:
        return 0
    counts: set[int | None] = set()
    options = (request.exactly,) if request.exactly else request.first_available
    for option in options:
        if option.device_class_name != name:
            counts.add(0)
        else:
            counts.add(None if option.allocation_mode == "All" else option.count)
    return counts.pop() if len(counts) == 1 else None


def _by_annotation(cluster: Cluster, key: str) -> dict[int, int]:
    snapshot = cluster.snapshot
    if not (snapshot.is_weight_checked or any(key in pod.metadata.annotations for pod in snapshot.pods)):
        raise KubestowError(
            f"weight by annotation {key!r}: no pod has it; check the key (snapshot files omit it)"
        )
    weight_of = {}
    for i in cluster.pending:
        pod = cluster.pods[i].pod
        text = pod.metadata.annotations.get(key, "1").strip()
        if not (text.isascii() and text.isdigit() and len(text) <= 10):
            problem = f"must be an integer from 0 to {MAX_WEIGHT}, not {text[:40]!r}"
            raise InputError(cluster.snapshot.name, f"Pod {pod.key}", f"metadata.annotations[{key}]", problem)
        weight_of[i] = int(text)
    return weight_of
