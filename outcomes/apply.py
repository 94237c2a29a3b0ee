"""Test and apply the steps of a plan on a scheduler state.

Throughout, `chosen` maps ResourceClaim keys to the devices that the plan chose for them. The allocator
chooses the devices of all other claims.
"""

from __future__ import annotations

from contextlib import suppress
from itertools import repeat
from typing import TYPE_CHECKING, Final

from ..framework.cycle.runtime import framework_for
from ..framework.dra.extended import claim_for, device_backed_resources, served_resources
from ..framework.dra.index import claim_keys, device_index
from ..framework.dra.pod_claims import UnusableClaimError
from ..framework.state.moves import Bind, Deallocate, Leave, Mark, bound_nodes, pods_leaving
from ..framework.state.state import NO_ALLOCATIONS
from ..runtime.checkpoints import checkpoint

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from ..framework.dra.allocation import Allocation
    from ..framework.index.cluster import Cluster
    from ..framework.state.moves import Move
    from ..framework.state.state import State

# The work units that testing or applying one step reports to `checkpoint`.
_STEP_WORK: Final = 8


def apply_moves(
    cluster: Cluster, state: State, moves: Iterable[Move], chosen: Mapping[str, Allocation] = NO_ALLOCATIONS
) -> None:
    """Apply moves that are known to be possible."""
    for move, devices in with_devices(cluster, list(moves), chosen):
        apply_move(cluster, state, move, devices)


def with_devices(
    cluster: Cluster, moves: Sequence[Move], chosen: Mapping[str, Allocation]
) -> Iterator[tuple[Move, Mapping[str, Allocation]]]:
    """Pair each move with the chosen devices that hold for it.

    A plan has only the last allocation of a claim. Greedy can bind a pod, evict it, and then allocate its
    claim again for another pod. The first pod then gets the allocator's choice, as it did in greedy's run.
    """
    index = device_index(cluster) if chosen else None
    if index is None or not (evicted := pods_leaving(moves).intersection(bound_nodes(moves))):
        return zip(moves, repeat(chosen))
    used_later: set[str] = set()
    superseded: set[int] = set()
    for move in reversed(moves):
        with suppress(UnusableClaimError):  # the filters reject the binding of such a pod
            if isinstance(move, Bind):
                used_later.update(claim.key for claim in index.claims_of(move.pod))
            elif isinstance(move, Leave) and move.pod in evicted:
                superseded.update(move.pod for claim in index.claims_of(move.pod) if claim.key in used_later)
    return ((m, NO_ALLOCATIONS if isinstance(m, Bind) and m.pod in superseded else chosen) for m in moves)


def apply_move(
    cluster: Cluster, state: State, move: Move, chosen: Mapping[str, Allocation] = NO_ALLOCATIONS
) -> None:
    """Apply a move that is known to be possible."""
    checkpoint(_STEP_WORK)
    if isinstance(move, Bind):  # an inner loop: faster than matching a pattern
        state.place(move.pod, move.node, devices_for(cluster, state, move.pod, move.node, chosen))
    elif isinstance(move, Mark):
        state.mark_terminating(move.pod)
    elif isinstance(move, Leave):
        state.remove(move.pod)
    else:
        state.deallocate(claim_keys(cluster)[move.claim])


def devices_for(
    cluster: Cluster, state: State, pod: int, node: int, chosen: Mapping[str, Allocation]
) -> Mapping[str, Allocation]:
    """Return a pod's allocations: the devices chosen for its claims, else the allocator's."""
    if state.claims is None or not (claims := unallocated_claims(cluster, state, pod)):
        return NO_ALLOCATIONS
    allocations = {key: chosen[key] for key in claims if key in chosen}
    unchosen = set(claims) - allocations.keys()
    if unchosen and not device_backed_resources(cluster, pod):  # the pod needs no generated claim
        unchosen.discard(generated_claim_key(cluster, pod))
    if not unchosen:
        return allocations
    allocator_choice = framework_for(cluster, pod).reserve(state, pod, node)
    return {**allocator_choice, **allocations}


def unallocated_claims(cluster: Cluster, state: State, pod: int) -> tuple[str, ...]:
    """Return the keys of the claims that binding a pod may allocate; none if it needs no devices.

    They include `generated_claim_key`, although that claim is generated only if devices of the pod's node
    provide its extended resources.
    """
    index = device_index(cluster)
    if index is None or state.claims is None or not index.needs_devices(pod):
        return ()
    claims = [c.key for c in index.claims_of(pod) if c.key not in state.claims.allocations]
    return (*claims, generated_claim_key(cluster, pod))


def generated_claim_key(cluster: Cluster, pod: int) -> str:
    """Return the key of the ResourceClaim that is generated for a pod's extended resources (KEP-5004)."""
    return f"{cluster.pods[pod].key}-extended-resources"


def fits(
    cluster: Cluster, state: State, pod: int, node: int, chosen: Mapping[str, Allocation] = NO_ALLOCATIONS
) -> bool:
    """Whether a pod passes every filter on a node now, and may have the devices that were chosen for it."""
    checkpoint(_STEP_WORK)
    if not framework_for(cluster, pod).filter_node(state, pod, node).ok:
        return False
    return not (chosen and device_rejection(cluster, state, pod, node, chosen))


def device_rejection(
    cluster: Cluster, state: State, pod: int, node: int, chosen: Mapping[str, Allocation]
) -> str:
    """Return why the allocator could not give a pod its chosen devices now; empty if it could."""
    index = device_index(cluster)
    if index is None or state.claims is None or not index.needs_devices(pod):
        return ""
    for claim in index.claims_of(pod):
        current = state.claims.allocations.get(claim.key)
        if current is not None and chosen.get(claim.key, current) != current:
            return f"different devices for claim {claim.key}, which must be deallocated first"
    allocations = devices_for(cluster, state, pod, node, chosen)
    claims = [(index.spec(c.key), c.key) for c in index.claims_of(pod) if c.key in allocations]
    generated = generated_claim_key(cluster, pod)
    if generated in allocations:
        resources = served_resources(cluster, pod, node)
        claims.append((index.specs.of(claim_for(cluster.pods[pod].pod, resources)), generated))
    from ..framework.dra.retrace import why_not_allocatable

    return why_not_allocatable(index, state.claims, node, [(spec, allocations[key]) for spec, key in claims])


def deallocate(cluster: Cluster, state: State, claims: Iterable[int]) -> list[Move]:
    """Deallocate those of `claims` (indices in `claim_keys`) that are idle, and return the steps."""
    moves: list[Move] = []
    for claim in claims:
        key = claim_keys(cluster)[claim]
        if state.claims is not None and key in state.claims.allocations and state.claims.is_idle(key):
            state.deallocate(key)
            moves.append(Deallocate(claim))
    return moves


def new_allocations(before: State, after: State) -> dict[str, Allocation]:
    """Return the allocations in the state `after` that are new or changed since `before`."""
    if before.claims is None or after.claims is None:
        return {}
    old = before.claims.allocations
    return {key: a for key, a in after.claims.allocations.items() if old.get(key) is not a}
