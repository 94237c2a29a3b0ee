"""Find the ResourceClaims whose allocation depends on the order of steps.

Usually the order is irrelevant: once the victims are gone, the devices, capacities and counters suffice in
every order if they suffice in the final state. The exceptions depend on what is allocated at their own step:

- requests for all devices, which include shared devices only while those are not full;
- `adminAccess`, which consumes nothing but needs free counters and capacity at its step, and cannot use a
  device that the pod's other claims take in that step;
- a selector error, or an all-devices request that breaks a constraint, which aborts the allocator only if it
  reaches that device;
- allocated claims of victims, which keep their devices only if a new consumer is bound first;
- common claims, for which the first pod's node determines the accessible devices;
- pods whose profile has no device filter, but that use claims which other pods allocate
  (`DeviceIndex.needs_allocated_claims`).

A *private* claim is unallocated and belongs to one pending pod. Any other claim is *common*.

If any of these exceptions occurs, the order of all classes that need devices is searched together.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ...framework.dra.index import device_index
from ..family import Relation, Tie
from .identity import is_admin, may_break_constraint, may_fail

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...framework.dra.claims import Alternative, ClaimSpec
    from ..device_problem import DeviceProblem
    from ..problem import PodClass, Problem


def couplings(problem: Problem) -> Iterator[Tie]:
    """Couple all pods that need devices, because pools may span nodes and claims may be shared."""
    index = device_index(problem.cluster)
    if index is not None:
        needing = [
            c for c in problem.classes if index.needs_devices(c.pod) or index.needs_allocated_claims(c.pod)
        ]
        if needing:
            yield Tie(needing, [v for v in problem.victims if index.requests_devices(v.pod)])


def order_sensitive(problem: Problem) -> Iterator[Relation]:
    """Relate all pods that need or hold devices, if some claim depends on the order."""
    index, claims = device_index(problem.cluster), problem.state.claims
    if index is None or claims is None:
        return
    without_filter = [c for c in problem.classes if index.needs_allocated_claims(c.pod)]
    order_matters = bool(without_filter) or (
        problem.devices is not None and _has_order_dependent_claim(problem, problem.devices)
    )
    if not order_matters:
        return
    consumer_pods = {i for consumers in claims.reserved.values() for i in consumers}
    holding = [v for v in problem.victims if consumer_pods.intersection(v.pods)]
    claiming = [*without_filter, *(c for c in problem.classes if index.needs_devices(c.pod))]
    # The result also depends on the chosen devices (`choosing`), and a binding may be valid only while a
    # victim still runs and keeps its claim allocated (`supporting`).
    for cls in claiming:
        yield Relation(cls, claiming, holding, supporting=True, choosing=True)


def may_deallocate(problem: Problem, cls: PodClass) -> bool:
    """Whether binding the class may involve deallocating claims, which is so if it needs devices."""
    index = device_index(problem.cluster)
    return index is not None and index.needs_devices(cls.pod)


def _has_order_dependent_claim(problem: Problem, devices: DeviceProblem) -> bool:
    if _has_order_dependent_private_claim(problem, devices):
        return True
    victims = {i for v in problem.victims for i in v.pods}
    return any(_is_common_claim_order_dependent(devices, key, victims) for key in devices.common)


def _has_order_dependent_private_claim(problem: Problem, devices: DeviceProblem) -> bool:
    # Equal claims share a `spec.number`, and nodes that see the same devices share a view. Each pair of those
    # is tested once.
    seen: set[tuple[int, int]] = set()
    for cls in (c for c in problem.classes if devices.index.needs_devices(c.pod)):
        for node in np.flatnonzero(cls.mask).tolist():
            view = id(devices.index.inventory.view(node))
            for spec in devices.private_specs(cls.pod, node):
                if (spec.number, view) not in seen:
                    seen.add((spec.number, view))
                    if _depends_on_other_claims(devices, spec, node):
                        return True
    return False


def _is_common_claim_order_dependent(devices: DeviceProblem, key: str, victims: set[int]) -> bool:
    is_reserved_for_victim = any(i in victims for i in devices.claims.reserved.get(key, ()))
    if is_reserved_for_victim:
        return True
    spec = devices.spec(key)
    for node in range(devices.cluster.n_nodes):
        if _depends_on_other_claims(devices, spec, node) or _depends_on_first_node(devices, spec, node):
            return True
    # With `adminAccess`, it matters whether the claim is allocated in the same step as a user's other claims.
    users = devices.common[key]
    private_specs = (devices.spec(private_key) for i in users for private_key in devices.private_claims[i])
    return is_admin(spec) or any(map(is_admin, private_specs))


def _depends_on_other_claims(devices: DeviceProblem, spec: ClaimSpec, node: int) -> bool:
    """Whether the devices in use decide if the allocator aborts on a claim, or which devices it gets."""
    alternatives = [alternative for request in spec.requests for alternative in request.alternatives]
    return may_break_constraint(devices, spec, node) or any(
        may_fail(devices, alternative, node) or _depends_on_usage(devices, alternative, node)
        for alternative in alternatives
    )


def _depends_on_usage(devices: DeviceProblem, alternative: Alternative, node: int) -> bool:
    """Whether an alternative's devices depend on the capacity or counters that are in use at its step."""
    if alternative.all_devices:
        _, shared = devices.all_devices(alternative, node)
        if shared:
            return True
    return alternative.admin and any(d.shared or d.counters for d in devices.matching(alternative, node))


def _depends_on_first_node(devices: DeviceProblem, spec: ClaimSpec, node: int) -> bool:
    """Whether an allocation of multi-node devices depends on the node for which it is made."""
    alternatives = [alternative for request in spec.requests for alternative in request.alternatives]
    matches = [
        (alternative, device)
        for alternative in alternatives
        for device in devices.matching(alternative, node)
    ]
    return any(
        (alternative.all_devices or device.spec.binds_to_node) and devices.kind(device).is_multi_node
        for alternative, device in matches
    )
