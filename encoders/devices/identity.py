"""Detect rounds in which equivalent devices are not interchangeable.

Equivalent devices are symmetric as long as each belongs to one claim. The symmetry breaks with:

- `adminAccess`: its device may also belong to another claim, and which one affects the order;
- allocator errors (a failing selector, an invalid pool, an all-devices request that breaks a constraint):
  whether the allocator reaches one depends on which earlier devices are in use.

In small rounds, each device then gets its own kind and each pod with claims its own class. In large rounds,
devices are still counted. A solution that has no valid order of steps is then not excluded from the model,
because another choice of devices might give it one.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...framework.dra.devices import elements
from ...framework.dra.extended import claim_for, device_backed_resources, served_resources

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...framework.dra.claims import Alternative, ClaimSpec
    from ..device_problem import DeviceProblem


def identities_matter(devices: DeviceProblem) -> bool:
    """Whether some claim of a pending pod depends on which devices others have."""
    return any(
        is_admin(spec)
        or may_break_constraint(devices, spec, node)
        or any(
            may_fail(devices, alternative, node)
            for request in spec.requests
            for alternative in request.alternatives
        )
        for spec, node in _requested_specs(devices)
    )


def is_admin(spec: ClaimSpec) -> bool:
    """Whether a claim has a request with `adminAccess`."""
    return any(alternative.admin for request in spec.requests for alternative in request.alternatives)


def may_fail(devices: DeviceProblem, alternative: Alternative, node: int) -> bool:
    """Whether the search for an alternative on a node may end in an error."""
    view = devices.index.inventory.view(node)
    if (key := ("may fail", alternative.selection)) not in view.cache:
        from ...framework.dra.candidates import candidates

        view.cache[key] = any(error is not None for _, error in candidates(view, alternative.selection))
    return bool(view.cache[key])


def may_break_constraint(devices: DeviceProblem, spec: ClaimSpec, node: int) -> bool:
    """Whether a request for all devices may break a constraint, which the allocator treats as an error."""
    if not spec.constraints:
        return False
    alternatives = [alternative for request in spec.requests for alternative in request.alternatives]
    for constraint in spec.constraints:
        covered = [alternative for alternative in alternatives if constraint.covers(alternative)]
        if any(alternative.all_devices for alternative in covered):
            matching = {d.number: d for alternative in covered for d in devices.matching(alternative, node)}
            values = [elements(device.attributes.get(constraint.attribute)) for device in matching.values()]
            # `distinctAttribute` may fail with any two devices, `matchAttribute` with two different values.
            may_conflict = len(values) > 1 if constraint.distinct else len(set(values)) > 1
            if may_conflict or not all(values):
                return True
    return False


def _requested_specs(devices: DeviceProblem) -> Iterator[tuple[ClaimSpec, int]]:
    """Yield each distinct claim specification of pending pods, with one node per set of visible devices."""
    cluster = devices.cluster
    nodes = list({id(devices.index.inventory.view(n)): n for n in range(cluster.n_nodes)}.values())
    keys = {key for keys in devices.private_claims.values() for key in keys} | devices.common.keys()
    specs = {spec.number: spec for spec in map(devices.spec, sorted(keys))}
    for spec in specs.values():
        for node in nodes:
            yield spec, node
    # Extended resources that devices provide get a generated claim, which depends on the node.
    seen: set[tuple[int, int]] = set()
    pod_of_class = {
        cluster.pods[i].cls: i
        for i in cluster.pending
        if devices.index.needs_devices(i) and device_backed_resources(cluster, i)
    }
    for pod in pod_of_class.values():
        for node in range(cluster.n_nodes):
            resources = served_resources(cluster, pod, node)
            if resources:
                spec = devices.index.specs.of(claim_for(cluster.pods[pod].pod, resources))
                key = (spec.number, id(devices.index.inventory.view(node)))
                if key not in seen:
                    seen.add(key)
                    yield spec, node
