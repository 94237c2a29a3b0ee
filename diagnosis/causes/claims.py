"""Follow a pod's ResourceClaims to the objects that decide: a node, a device, a pool or another claim."""

from __future__ import annotations

from collections import Counter, defaultdict
from contextlib import suppress
from functools import partial
from itertools import groupby, islice
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from ...framework.dra.allocation_cache import AllocationCache
from ...framework.dra.capacity import capacities, is_within
from ...framework.dra.extended import device_backed_resources
from ...framework.dra.index import device_index
from ...framework.dra.pod_claims import UnusableClaimError
from ...framework.dra.search import DOCUMENTED_RULES
from ...framework.dra.taints import tolerated
from ...framework.dra.verdicts import FITS
from ...framework.index.caches import Dependency, cached
from ...models.kubernetes.quantity import format_quantity
from ...models.pending import MAX_NAMES, first_names
from .facts import fact
from .supply import Supply

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.dra.claims import Alternative, ClaimSpec, Request
    from ...framework.dra.devices import Device
    from ...framework.dra.index import DeviceIndex
    from ...framework.dra.state import ClaimState
    from ...framework.index.cluster import Cluster
    from ...framework.state.state import State
    from ...models.fact_rules import FactRule
    from ...models.pending import Fact


class Tie(NamedTuple):
    """Allocated claims, the `nodes` that reach all their devices, and the names of those devices' nodes."""

    claims: str
    nodes: Bools
    location: str


def tie_of(state: State, i: int) -> Tie | None:
    """Return the claims that confine pod i. The scheduler would release one that nobody else has reserved."""
    cluster, index = state.cluster, device_index(state.cluster)
    if index is None or state.claims is None:
        return None
    masks, hosts = {}, []
    for key in (claim.key for claim in index.claims_of(i)):
        allocation = state.claims.allocations.get(key)
        is_shared = state.claims.reserved.get(key, frozenset()) - {i}
        if allocation and is_shared and (nodes := index.accessible_nodes(allocation)) is not None:
            masks[key] = nodes
            hosts += [cluster.node_names[n] for n in np.flatnonzero(nodes)] or [allocation.node or "no node"]
    return (
        Tie(first_names(masks), np.all(list(masks.values()), axis=0), first_names(hosts)) if masks else None
    )


def shared_claims(cluster: Cluster, i: int, members: Sequence[int]) -> str:
    """Name the claims of pod i that another of some members uses too."""
    index, users = device_index(cluster), Counter[str]()
    if index is None or not cluster.pods[i].pod.spec.resource_claims:
        return ""
    with suppress(UnusableClaimError):
        users.update(claim.key for j in members for claim in index.claims_of(j))
        return first_names(claim.key for claim in index.claims_of(i) if users[claim.key] > 1)
    return ""


def unmet_constraint(state: State, i: int, nodes: Bools) -> Fact | None:
    """Return the constraints of a pod's claims, if one of some nodes has enough free devices without them."""
    specs = _unallocated_claims(state, i)
    if state.claims is None or not (keys := [key for key, spec in specs.items() if spec.constraints]):
        return None
    if not (_unconstrained(state.cluster, tuple(specs)).verdicts(state.claims, nodes)[nodes] == FITS).any():
        return None
    rules = (each for key in keys for each in specs[key].constraints)
    texts = (f"{'distinct' if each.distinct else 'match'}Attribute {each.attribute}" for each in rules)
    return fact("device-constraint", *keys, constraint=first_names(texts))


def _specs(cluster: Cluster, keys: tuple[str, ...]) -> tuple[ClaimSpec, ...]:
    index = device_index(cluster)
    return tuple(map(index.spec, keys)) if index else ()


@cached(Dependency.SNAPSHOT | Dependency.NODES, key=_specs)
def _unconstrained(cluster: Cluster, keys: tuple[str, ...]) -> AllocationCache:
    index = device_index(cluster)
    assert index is not None
    devices = (index.claims[key].spec.devices.model_copy(update={"constraints": ()}) for key in keys)
    return AllocationCache(index.inventory, tuple(map(index.specs.of, devices)), DOCUMENTED_RULES)


def _unallocated_claims(state: State, i: int) -> dict[str, ClaimSpec]:
    index, claims = device_index(state.cluster), state.claims
    if index is None or claims is None:
        return {}
    return {c.key: index.spec(c.key) for c in index.claims_of(i) if c.key not in claims.allocations}


def _unallocated_requests(state: State, i: int) -> list[Request]:
    return [request for spec in _unallocated_claims(state, i).values() for request in spec.requests]


def requested_devices(state: State, i: int) -> str:
    """Name the amounts that pod i needs, such as `2 gpu and 1 nic`; of a prioritised list, the last one."""
    cluster, others = state.cluster, list[str]()
    backed = device_backed_resources(cluster, i)
    counts = Counter({name: cluster.pods[i].request[cluster.resource_index[name]] for name in backed})
    for wanted in (request.alternatives[-1] for request in _unallocated_requests(state, i)):
        if wanted.all_devices:
            others.append(f"all {wanted.device_class}")
        elif wanted.count == 1 and (shares := wanted.capacity_requests.items()):
            others += (f"{format_quantity(n)} {_capacity_name(wanted, name)}" for name, n in shares)
        else:
            counts[wanted.device_class] += wanted.count
    return " and ".join([*(f"{n} {name}" for name, n in counts.items()), *others])


def _capacity_name(wanted: Alternative, name: str) -> str:
    return f"{wanted.device_class}/{name.rpartition('/')[2]}"


def device_supplies(state: State, i: int, nodes: Bools) -> Iterator[Supply]:
    """Yield the devices for each kind of pod i's requests, with their totals on some nodes.

    A node may lack none of them, if a constraint or a shared counter is in the way.
    """
    index, claims, alike = device_index(state.cluster), state.claims, defaultdict(list)
    if index is None or claims is None:
        return
    for wanted in (request.alternatives[-1] for request in _unallocated_requests(state, i)):
        alike[wanted.selection, *wanted.capacity_requests.items()].append(wanted)
    for requests in alike.values():
        wanted, count = requests[0], sum(each.count for each in requests)
        devices = [each for each in _matching(index, [wanted]) if wanted.consumption(each) is not None]
        unused = [each for each in devices if _is_free(claims, wanted, each)]
        total, free = _counts(index, devices), _counts(index, unused)
        needed = np.maximum(total, 1) if wanted.all_devices else np.full_like(total, count)
        shares = list(_exhausted_shares(state, index, wanted, devices, (needed == 1) & (free == 0)))
        needed *= sum(share.needed for share in shares) == 0  # a share's amounts say more than a count
        total_free = len(_on_nodes(index, unused, nodes))
        yield Supply(
            wanted.device_class, needed, free, total, total_free, partial(_usage, state, index, devices)
        )
        yield from shares


def _is_free(claims: ClaimState, wanted: Alternative, device: Device) -> bool:
    return (
        not claims.in_use(device.identity)
        and tolerated(device.taints, wanted.tolerations)
        and is_within(claims.consumed(device.identity), wanted.usage_limits(device))
    )


def _counts(index: DeviceIndex, devices: Sequence[Device]) -> Ints:
    """Return how many of some devices each node reaches."""
    counts = np.zeros(index.cluster.n_nodes, dtype=np.int64)
    for run in _by_location(devices):
        counts[_nodes_of(index, run[0])] += len(run)
    return counts


def _by_location(devices: Sequence[Device]) -> Iterator[list[Device]]:
    """Split devices into runs that the same nodes reach."""
    return (list(run) for _, run in groupby(devices, key=lambda each: (id(each.slice), id(each.nodes))))


def _exhausted_shares(
    state: State, index: DeviceIndex, wanted: Alternative, devices: Sequence[Device], nodes: Bools
) -> Iterator[Supply]:
    """Yield each capacity of which shared devices have too little left, for the best device of some nodes."""
    assert state.claims is not None
    exhausted = defaultdict(list)
    for k, device in ((k, each) for k, each in enumerate(devices) if each.shared):
        published, used = capacities(device.spec, device.id.driver), state.claims.consumed(device.identity)
        for name, needed in (wanted.consumption(device) or {}).items():
            total = published[name].value
            if needed.denominator == 1 and needed > (left := total - used.get(name, 0)) >= 0:
                exhausted[name].append((int(left), int(needed), int(total), k))
    for name, rows in exhausted.items():
        best = np.zeros((len(nodes), 4), dtype=np.int64)
        for row in sorted(rows):
            best[_nodes_of(index, devices[row[-1]])] = row
        free, demand, allocatable, positions = best.T * nodes

        def usage(n: int, name: str = name, positions: Ints = positions) -> dict[int, int]:
            return _usage(state, index, [devices[positions[n]]], n, name)

        yield Supply(_capacity_name(wanted, name), demand, free, allocatable, None, usage)


def _usage(
    state: State, index: DeviceIndex, devices: Sequence[Device], n: int, capacity: str = ""
) -> dict[int, int]:
    """Return how many of some devices, or how much of their capacity, each pod holds on node n."""
    assert state.claims is not None
    here, held = np.arange(state.cluster.n_nodes) == n, Counter[int]()
    ids = {device.id for device in _on_nodes(index, devices, here)}
    for key, allocation in state.claims.allocations.items():
        for result in (each for each in allocation.results if each.id in ids and not each.admin):
            amount = int(dict(result.consumed).get(capacity, 0)) if capacity else 1
            held.update({j: amount for j in state.claims.reserved.get(key, ()) if isinstance(j, int)})
    return {j: held[j] for j in sorted(held) if state.node_of[j] >= 0}


def device_facts(state: State, i: int, nodes: Bools) -> tuple[Fact, ...]:
    """Return what keeps devices on some nodes from pod i, other than pods that use them."""
    index, claims = device_index(state.cluster), state.claims
    if index is None or claims is None:
        return ()
    wanted = [each for request in _unallocated_requests(state, i) for each in request.alternatives]
    matching = _matching(index, wanted)
    devices = _on_nodes(index, matching, nodes)
    drivers = {device.id.driver for device in matching}
    sources = (
        _idle_devices(index, claims, drivers, {device.content for device in matching}),
        _taints(index, devices, wanted),
        _holding_claims(state, devices),
        _pools(index, drivers, nodes),
    )
    return tuple(each for source in sources for each in islice(source, MAX_NAMES))


def _matching(index: DeviceIndex, wanted: Sequence[Alternative]) -> list[Device]:
    contents = {device.content for device in index.inventory.contents if _requests_for(device, wanted)}
    return [device for device in index.inventory.devices if device.content in contents]


def _requests_for(device: Device, wanted: Sequence[Alternative]) -> list[Alternative]:
    return [each for each in wanted if each.selection and each.selection.match(device) is True]


def _nodes_of(index: DeviceIndex, device: Device) -> list[int] | Bools:
    """Return the numbers or the mask of the nodes that reach a device."""
    cluster = index.cluster
    if name := device.slice.spec.node_name:
        return [cluster.node_index[name]] if name in cluster.node_index else []
    nodes = np.ones(cluster.n_nodes, dtype=np.bool_)
    for mask in (device.slice.nodes, device.nodes):
        nodes &= True if mask is None else mask
    return nodes


def _on_nodes(index: DeviceIndex, devices: Sequence[Device], nodes: Bools) -> list[Device]:
    """Return the devices that any of some nodes reaches."""
    return [each for run in _by_location(devices) if nodes[_nodes_of(index, run[0])].any() for each in run]


def _idle_devices(
    index: DeviceIndex, claims: ClaimState, drivers: set[str], matching: set[int]
) -> Iterator[Fact]:
    """Yield the drivers' unused devices on all nodes: those that a request matches, and the others."""
    idle = [d for d in index.inventory.devices if d.id.driver in drivers and not claims.is_held(d.identity)]
    kinds: dict[FactRule, bool] = {"idle-devices": True, "other-devices": False}
    for rule, matches in kinds.items():
        places = Counter(
            d.slice.spec.node_name or d.id.pool for d in idle if (d.content in matching) == matches
        )
        if largest := [f"{place} ({n})" for place, n in places.most_common(MAX_NAMES)]:
            yield fact(rule, *largest, count=len(places))


def _taints(index: DeviceIndex, devices: Sequence[Device], wanted: Sequence[Alternative]) -> Iterator[Fact]:
    rules = index.cluster.snapshot.device_taint_rules
    tainted = defaultdict(list)
    for device, taint in ((item, each) for item in devices for each in item.taints):
        if not any(tolerated([taint], each.tolerations) for each in _requests_for(device, wanted)):
            origins = (f"DeviceTaintRule {rule.name}" for rule in rules if rule.spec.taint is taint)
            origin = next(origins, f"ResourceSlice {device.slice.name}")
            tainted[taint.key, origin].append(f"{device.id.pool}/{device.id.device}")
    for (key, origin), names in tainted.items():
        yield fact("tainted-device", *names[:MAX_NAMES], count=len(names), taint=key, origin=origin)


def _holding_claims(state: State, devices: Sequence[Device]) -> Iterator[Fact]:
    """Yield the claims that hold some devices, first those without a running pod."""
    assert state.claims is not None
    ids, reserved = {device.id for device in devices}, state.claims.reserved
    holders: dict[FactRule, list[str]] = {"idle-claim": [], "used-claim": []}
    for claim in state.cluster.snapshot.resource_claims:
        allocation, consumers = state.claims.allocations.get(claim.key), reserved.get(claim.key, ())
        if allocation is None or not any(
            result.id in ids and not result.admin for result in allocation.results
        ):
            continue
        if not any(_may_run(state, consumer) for consumer in consumers):
            holders["idle-claim"].append(claim.key)
        elif claim.status.allocation:  # the cluster may not have the others yet
            holders["used-claim"].append(claim.key)
    yield from (fact(rule, *keys[:MAX_NAMES], count=len(keys)) for rule, keys in holders.items() if keys)


def _may_run(state: State, consumer: int | str) -> bool:
    """Whether a claim's consumer is a pod on a node, or no pod at all, such as a group."""
    return (
        bool(state.node_of[consumer] >= 0) if isinstance(consumer, int) else not consumer.startswith("pods ")
    )


def _pools(index: DeviceIndex, drivers: set[str], nodes: Bools) -> Iterator[Fact]:
    """Yield the drivers' unusable pools, and the nodes that lack one unlike others of their size."""
    cluster = index.cluster
    pools = [
        [p for p in index.inventory.view(n).pools if p.driver in drivers] for n in range(cluster.n_nodes)
    ]
    sizes = [tuple(column) for column in cluster.allocatable.T.tolist()]
    equipped, numbers = {size for size, own in zip(sizes, pools, strict=True) if own}, np.flatnonzero(nodes)
    if bare := [cluster.node_names[n] for n in numbers if not pools[n] and sizes[n] in equipped]:
        yield fact("no-slices", *bare[:MAX_NAMES], count=len(bare), origin=first_names(sorted(drivers)))
    broken = {str(p): p.invalid for n in numbers for p in pools[n] if p.invalid or p.incomplete}
    for name, reason in broken.items():
        yield fact("broken-pool", name, reason=reason or "some of its ResourceSlices are missing")
