"""List the reasons that come from a pod's ResourceClaims.

These are device requests, selectors, constraints and taints, and the nodes of an existing allocation.

A *reason* is one rule that may keep the `subject`, the pod or group in question, pending. Its `lift` removes
the rule from a snapshot (see `base`).
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any

from .....framework.definitions import names
from .....framework.dra.pod_claims import PodClaims, UnusableClaimError
from .....models.kubernetes.resource_api import DeviceToleration
from .base import Reason, is_filtered_by, on_specs

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from .....framework.index.podinfo import PodInfo
    from .....models.kubernetes.pod import Pod, PodResourceClaim, PodResourceClaimStatus, PodSpec
    from .....models.kubernetes.resource_api import (
        DeviceClaim,
        DeviceConstraint,
        DeviceRequest,
        DeviceSubRequest,
        ExactDeviceRequest,
        ResourceClaim,
    )
    from .....models.snapshot import Snapshot
    from .base import Subject


def reasons(subject: Subject) -> Iterator[Reason]:
    """Yield the rules of the pods' claims."""
    cluster = subject.cluster
    claims = {item.key: item for item in cluster.snapshot.resource_claims}
    groups = {item.key: item for item in cluster.snapshot.pod_groups}
    shared = cluster.gates.enabled("DRAWorkloadResourceClaims")
    pod_claims = PodClaims(claims, groups if shared else {})
    used_claims: dict[str, ResourceClaim] = {}
    for info in subject.infos:
        if not info.pod.spec.resource_claims or not is_filtered_by(subject, info, names.DYNAMIC_RESOURCES):
            continue
        try:
            used_claims.update((claim.key, claims[claim.key]) for claim in pod_claims.of(info.pod))
        except UnusableClaimError as problem:
            yield from _unusable_claim_reasons(subject, info, str(problem))
    tainted = _has_taints(cluster.snapshot)
    for claim in used_claims.values():
        if claim.status.allocation is None:
            yield from _unallocated_claim_reasons(claim, tainted=tainted)
        elif claim.status.allocation.node_selector is not None:
            yield Reason(
                kind="claimReach",
                object=f"ResourceClaim {claim.key}",
                field="status.allocation.nodeSelector",
                text=f"claim {claim.key} is allocated devices on specific nodes",
                lift=partial(_on_claim, claim.key, _without_node_selector),
            )


def _unusable_claim_reasons(subject: Subject, info: PodInfo, problem: str) -> Iterator[Reason]:
    entries = info.pod.spec.resource_claims
    yield Reason(
        kind="claim",
        object=f"Pod {info.key}",
        field="spec.resourceClaims",
        text=problem,
        lift=on_specs(frozenset({info.key}), partial(_without_entries, entries)),
    )


def _without_entries(entries: tuple[PodResourceClaim, ...], spec: PodSpec) -> dict[str, Any]:
    return {"resource_claims": tuple(item for item in spec.resource_claims if item not in entries)}


def _has_taints(snapshot: Snapshot) -> bool:
    devices = (device for item in snapshot.resource_slices for device in item.spec.devices)
    return bool(snapshot.device_taint_rules) or any(device.taints for device in devices)


def _unallocated_claim_reasons(claim: ResourceClaim, *, tainted: bool) -> Iterator[Reason]:
    """Yield the rules of a claim whose devices are still to be chosen."""
    owner = f"ResourceClaim {claim.key}"
    for request in claim.spec.devices.requests:
        path = f"spec.devices.requests[{request.name}]"
        yield Reason(
            kind="deviceRequest",
            object=owner,
            field=path,
            text=f"claim {claim.key} requests {_describe(request)}",
            lift=partial(_without_claim_request, claim.key, request.name),
            facts={"claim": claim.key, "request": request.name},
        )
        expressions = [
            selector.cel.expression
            for alternative in _alternatives(request)
            for selector in alternative.selectors
            if selector.cel is not None
        ]
        for expression in dict.fromkeys(expressions):
            yield Reason(
                kind="deviceSelector",
                object=owner,
                field=f"{path}.selectors",
                text=f"claim {claim.key}, request {request.name}: selector {expression}",
                lift=partial(_on_devices, claim.key, partial(_without_selector, request.name, expression)),
                facts={"claim": claim.key, "request": request.name, "expression": expression},
            )
        if tainted:
            yield Reason(
                kind="deviceTaint",
                object=owner,
                field=f"{path}.tolerations",
                text=f"claim {claim.key}, request {request.name} does not tolerate some device taints",
                lift=partial(_on_devices, claim.key, partial(_tolerating_all_taints, request.name)),
                facts={"claim": claim.key, "request": request.name},
            )
    for constraint in claim.spec.devices.constraints:
        attribute = constraint.match_attribute or constraint.distinct_attribute
        field_name = "matchAttribute" if constraint.match_attribute else "distinctAttribute"
        yield Reason(
            kind="deviceConstraint",
            object=owner,
            field="spec.devices.constraints",
            text=f"claim {claim.key}: {field_name} {attribute}",
            lift=partial(_on_devices, claim.key, partial(_without_constraint, constraint)),
            facts={"claim": claim.key, field_name: attribute},
        )


def _alternatives(request: DeviceRequest) -> tuple[ExactDeviceRequest | DeviceSubRequest, ...]:
    return request.first_available if request.exactly is None else (request.exactly,)


def _describe(request: DeviceRequest) -> str:
    """Describe a request, such as "2 of class gpu or all of class small-gpu"."""
    return " or ".join(
        f"{'all' if alternative.allocation_mode == 'All' else alternative.count} "
        f"of class {alternative.device_class_name}"
        for alternative in _alternatives(request)
    )


# -- lifts --


def _on_claim(key: str, change: Callable[[ResourceClaim], ResourceClaim], snapshot: Snapshot) -> Snapshot:
    """Return the snapshot with `change` applied to one ResourceClaim."""
    claims = tuple(change(item) if item.key == key else item for item in snapshot.resource_claims)
    return replace(snapshot, resource_claims=claims)


def _without_node_selector(claim: ResourceClaim) -> ResourceClaim:
    allocation = claim.status.allocation
    assert allocation is not None
    relaxed = allocation.model_copy(update={"node_selector": None})
    return claim.model_copy(update={"status": claim.status.model_copy(update={"allocation": relaxed})})


def _on_devices(key: str, change: Callable[[DeviceClaim], dict[str, Any]], snapshot: Snapshot) -> Snapshot:
    """Return the snapshot with the fields that `change` returns set in one claim's `spec.devices`."""

    def apply(claim: ResourceClaim) -> ResourceClaim:
        devices = claim.spec.devices.model_copy(update=change(claim.spec.devices))
        return claim.model_copy(update={"spec": claim.spec.model_copy(update={"devices": devices})})

    return _on_claim(key, apply, snapshot)


def _without_claim_request(key: str, name: str, snapshot: Snapshot) -> Snapshot:
    """Remove the request `name` from the claim `key`.

    A claim needs a request, so if that was its last one, also remove the claim from the pending pods' specs.
    """
    changed = _on_devices(key, partial(_without_request, name), snapshot)
    claim = next(item for item in changed.resource_claims if item.key == key)
    if claim.spec.devices.requests:
        return changed
    # An entry of a pod's `spec.resourceClaims` names the claim directly, or through the status of the pod or
    # of its group. These are the names of the entries that each group's status resolves to the claim.
    group_entries = {
        item.key: {each.name for each in item.status.resource_claim_statuses if _refers_to(each, claim)}
        for item in changed.pod_groups
    }

    def relaxed(pod: Pod) -> Pod:
        if pod.namespace != claim.namespace or not pod.spec.resource_claims or pod.spec.node_name:
            return pod
        group = pod.spec.scheduling_group
        entries = {each.name for each in pod.status.resource_claim_statuses if _refers_to(each, claim)}
        if group is not None:
            entries |= group_entries.get(f"{pod.namespace}/{group.pod_group_name}", set())
        remaining = tuple(
            item
            for item in pod.spec.resource_claims
            if item.resource_claim_name != claim.name and item.name not in entries
        )
        return pod.model_copy(update={"spec": pod.spec.model_copy(update={"resource_claims": remaining})})

    return replace(changed, pods=tuple(map(relaxed, changed.pods)))


def _refers_to(status: PodResourceClaimStatus, claim: ResourceClaim) -> bool:
    return status.resource_claim_name == claim.name


def _without_request(name: str, devices: DeviceClaim) -> dict[str, Any]:
    constraints = []
    for item in devices.constraints:
        # A constraint with an empty list applies to all requests, so drop it instead of emptying it.
        other_requests = tuple(each for each in item.requests if each.partition("/")[0] != name)
        if other_requests or not item.requests:
            constraints.append(item.model_copy(update={"requests": other_requests}))
    return {
        "requests": tuple(item for item in devices.requests if item.name != name),
        "constraints": tuple(constraints),
    }


def _changed_alternatives(
    name: str, change: Callable[[Any], dict[str, Any]], devices: DeviceClaim
) -> dict[str, Any]:
    """Return the requests, with the fields from `change` set in each alternative of the request `name`."""

    def apply(request: DeviceRequest) -> DeviceRequest:
        if request.name != name:
            return request
        exactly = request.exactly
        return request.model_copy(
            update={
                "exactly": None if exactly is None else exactly.model_copy(update=change(exactly)),
                "first_available": tuple(
                    alternative.model_copy(update=change(alternative))
                    for alternative in request.first_available
                ),
            }
        )

    return {"requests": tuple(map(apply, devices.requests))}


def _without_selector(name: str, expression: str, devices: DeviceClaim) -> dict[str, Any]:
    def relaxed(alternative: Any) -> dict[str, Any]:
        return {
            "selectors": tuple(
                item
                for item in alternative.selectors
                if item.cel is None or item.cel.expression != expression
            )
        }

    return _changed_alternatives(name, relaxed, devices)


def _tolerating_all_taints(name: str, devices: DeviceClaim) -> dict[str, Any]:
    everything = DeviceToleration(operator="Exists")
    return _changed_alternatives(
        name, lambda alternative: {"tolerations": (*alternative.tolerations, everything)}, devices
    )


def _without_constraint(constraint: DeviceConstraint, devices: DeviceClaim) -> dict[str, Any]:
    """Remove the constraints of this kind on this attribute.

    Their `requests` are not compared, because removing a request may already have shortened that list.
    """
    rule = constraint.match_attribute, constraint.distinct_attribute
    others = (item for item in devices.constraints if (item.match_attribute, item.distinct_attribute) != rule)
    return {"constraints": tuple(others)}
