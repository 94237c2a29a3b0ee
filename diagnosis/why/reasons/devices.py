"""List the reasons that come from a pod's ResourceClaims.

These are device requests, selectors, constraints and taints, and the nodes of an existing allocation.

A *reason* is one rule that may keep the `subject`, the pod or group in question, pending. Its `lift` removes
the rule from a snapshot (see `base`).
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from ....framework.definitions import names
from ....framework.dra.pod_claims import PodClaims, UnusableClaimError
from ....models.kubernetes.resource_api import DeviceToleration
from ...edits import Edit, adding, at, dropping, on_specs, set_to
from .base import Lift, Reason, is_filtered_by

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ....models.kubernetes.pod import Pod, PodResourceClaimStatus
    from ....models.kubernetes.resource_api import (
        DeviceClaim,
        DeviceRequest,
        DeviceSubRequest,
        ExactDeviceRequest,
        ResourceClaim,
    )
    from ....models.snapshot import Snapshot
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
            yield Reason(
                kind="claim",
                object=f"Pod {info.key}",
                field="spec.resourceClaims",
                text=str(problem),
                source=str(problem),
                lift=on_specs({info.key}, "resource_claims", set_to(())),
                permanent=True,
            )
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
                lift=_on_claim(claim.key, "status.allocation.node_selector", set_to(None)),
            )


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
            source=request,
            lift=partial(_without_claim_request, claim.key, request.name),
            facts={"claim": claim.key, "request": request.name},
        )
        selectors = (item.cel for option in _alternatives(request) for item in option.selectors if item.cel)
        for expression, cel in {cel.expression: cel for cel in selectors}.items():
            yield Reason(
                kind="deviceSelector",
                object=owner,
                field=f"{path}.selectors",
                text=f"claim {claim.key}, request {request.name}: selector {expression}",
                lift=_on_request(claim.key, request.name, "selectors", dropping(cel=cel)),
                facts={"claim": claim.key, "request": request.name, "expression": expression},
            )
        if tainted:
            yield Reason(
                kind="deviceTaint",
                object=owner,
                field=f"{path}.tolerations",
                text=f"claim {claim.key}, request {request.name} does not tolerate some device taints",
                lift=_on_request(
                    claim.key, request.name, "tolerations", adding(DeviceToleration(operator="Exists"))
                ),
                facts={"claim": claim.key, "request": request.name},
            )
    for constraint in claim.spec.devices.constraints:
        attribute = constraint.match_attribute or constraint.distinct_attribute
        field_name = "matchAttribute" if constraint.match_attribute else "distinctAttribute"
        # Its `requests` are not compared, because removing a request may already have shortened that list.
        rule = {name: getattr(constraint, name) for name in ("match_attribute", "distinct_attribute")}
        yield Reason(
            kind="deviceConstraint",
            object=owner,
            field="spec.devices.constraints",
            text=f"claim {claim.key}: {field_name} {attribute}",
            lift=_on_claim(claim.key, "spec.devices.constraints", dropping(**rule)),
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


def _on_claim(key: str, path: str, change: Edit) -> Lift:
    return at("resource_claims", at(path, change, key=key))


def _on_request(key: str, name: str, field: str, change: Edit) -> Lift:
    """Edit a field in each alternative of a claim's request."""
    return _on_claim(key, "spec.devices.requests", at(f"exactly|first_available.{field}", change, name=name))


def _without_claim_request(key: str, name: str, snapshot: Snapshot) -> Snapshot:
    """Remove the request `name` from the claim `key`.

    A claim needs a request, so if that was its last one, also remove the claim from the pending pods' specs.
    """
    changed = _on_claim(key, "spec.devices", partial(_without_request, name))(snapshot)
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


def _without_request(name: str, devices: DeviceClaim) -> DeviceClaim:
    constraints = []
    for item in devices.constraints:
        # A constraint with an empty list applies to all requests, so drop it instead of emptying it.
        other_requests = tuple(each for each in item.requests if each.partition("/")[0] != name)
        if other_requests or not item.requests:
            constraints.append(item.model_copy(update={"requests": other_requests}))
    requests = dropping(name=name)(devices.requests)
    return devices.model_copy(update={"requests": requests, "constraints": tuple(constraints)})
