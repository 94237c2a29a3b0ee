"""Detect rounds in which equivalent devices are not interchangeable.

Equivalent devices are symmetric as long as each belongs to one claim. The symmetry breaks with:

- `adminAccess`: its device may also belong to another claim, and which one affects the order;
- allocator errors (a failing selector, an invalid pool, an all-devices request that breaks a constraint):
  whether the allocator reaches one depends on which earlier devices are in use.

In small rounds, each device then gets its own kind and each pod with claims its own class. In large ones, a
solution without a valid order is not cut off, because other devices could give it one.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...framework.dra.candidates import candidates
from ...framework.dra.devices import elements
from ...framework.dra.extended import claim_for, requested, served_resources

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...framework.dra.claims import ClaimSpec, Want
    from ..device_problem import DeviceProblem


def identities_matter(devices: DeviceProblem) -> bool:
    """Whether some claim of a pending pod depends on which devices others have."""
    return any(
        is_admin(spec)
        or may_break(devices, spec, node)
        or any(fails(devices, want, node) for request in spec.requests for want in request.wants)
        for spec, node in _asked(devices)
    )


def is_admin(spec: ClaimSpec) -> bool:
    """Whether a claim has a request with `adminAccess`."""
    return any(want.admin for request in spec.requests for want in request.wants)


def fails(devices: DeviceProblem, want: Want, node: int) -> bool:
    """Whether a search for a want on a node may end in an error."""
    view = devices.index.inventory.view(node)
    return any(found.refusal is not None for found in candidates(view, want.selection))


def may_break(devices: DeviceProblem, spec: ClaimSpec, node: int) -> bool:
    """Whether a device that has to be among all may break a constraint: that is an error, no other choice."""
    wants = [want for request in spec.requests for want in request.wants]
    for constraint in spec.constraints:
        covered = [want for want in wants if constraint.covers(want)]
        if any(want.all_devices for want in covered):
            found = {d.number: d for want in covered for d in devices.matching(want, node)}
            values = [elements(device.attributes.get(constraint.attribute)) for device in found.values()]
            several = len(values) > 1 if constraint.distinct else len(set(values)) > 1
            if several or not all(values):
                return True
    return False


def _asked(devices: DeviceProblem) -> Iterator[tuple[ClaimSpec, int]]:
    """Yield the pending pods' requests, each with one of the nodes that see the same devices."""
    cluster = devices.cluster
    nodes = list({id(devices.index.inventory.view(n)): n for n in range(cluster.n_nodes)}.values())
    keys = {key for keys in devices.private.values() for key in keys} | devices.common.keys()
    specs = {spec.number: spec for spec in map(devices.spec, sorted(keys))}
    for spec in specs.values():
        for node in nodes:
            yield spec, node
    seen: set[tuple[int, int]] = set()
    asking = {
        cluster.pods[i].cls: i
        for i in cluster.pending
        if devices.index.needs_devices(i) and requested(cluster, i)
    }
    for pod in asking.values():
        for node in range(cluster.n_nodes):
            resources = served_resources(cluster, pod, node)
            if resources:
                spec = devices.index.specs.of(claim_for(cluster.pods[pod].pod, resources))
                key = (spec.number, id(devices.index.inventory.view(node)))
                if key not in seen:
                    seen.add(key)
                    yield spec, node
