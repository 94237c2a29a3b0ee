"""Validate pods and pod templates.

Unlike the API server, this accepts duplicate host ports, and a `hostPort` that differs from the
`containerPort` under `hostNetwork`. The scheduler's behaviour is defined in both cases. `creation.pod`
rejects both in new pods.

Source: kubernetes pkg/apis/core/validation (ValidatePodSpec and its callees).
"""

from collections.abc import Collection, Sequence

from ..kubernetes.pod import ContainerPort, Pod, PodResourceClaim, PodSpec, PodTemplateSpec
from ..kubernetes.volumes import Volume
from .faults import FieldError, FieldErrors, required_text, unique, within
from .placement import affinity_errors, spread_errors, toleration_errors
from .resources import amount_errors, container_resource_errors, pod_resource_errors
from .storage import claim_spec_errors

HIGHEST_GUARD = 2_000_000_000
"""The maximum `allowDisruptionByPriorityGreaterThanOrEqual`, or *guard* (KEP-4664).

A higher one would block system-cluster-critical pods.
"""


def pod_errors(pod: Pod) -> FieldErrors:
    """Validate a pod."""
    yield from _spec_errors(pod.spec, "spec")
    if pod.spec.scheduling_gates and pod.spec.node_name:
        yield FieldError("spec.nodeName", "cannot be set while the pod has scheduling gates")


def template_errors(template: PodTemplateSpec, path: str) -> FieldErrors:
    """Validate the pods that a controller would make."""
    yield from _spec_errors(template.spec, f"{path}.spec")


def _spec_errors(spec: PodSpec, path: str) -> FieldErrors:
    if not spec.containers:
        yield FieldError(f"{path}.containers", "must have at least one container")
    claims = {claim.name for claim in spec.resource_claims}
    yield from _container_errors(spec, claims, path)
    yield from pod_resource_errors(spec.resources, f"{path}.resources")
    if spec.overhead:
        yield from amount_errors(spec.overhead, f"{path}.overhead")
    yield from toleration_errors(spec.tolerations, f"{path}.tolerations")
    yield from spread_errors(spec.topology_spread_constraints, f"{path}.topologySpreadConstraints")
    yield from affinity_errors(spec.affinity, f"{path}.affinity")
    guard = spec.allow_disruption_by_priority_greater_than_or_equal
    yield from guard_errors(guard, f"{path}.allowDisruptionByPriorityGreaterThanOrEqual")
    for index, gate in enumerate(spec.scheduling_gates):
        yield from required_text(gate.name, f"{path}.schedulingGates[{index}].name")
    yield from unique((gate.name for gate in spec.scheduling_gates), f"{path}.schedulingGates", "name")
    yield from volume_errors(spec.volumes, f"{path}.volumes")
    yield from pod_claim_errors(spec.resource_claims, f"{path}.resourceClaims")
    if spec.workload_ref is not None:
        yield from required_text(spec.workload_ref.name, f"{path}.workloadRef.name")
        yield from required_text(spec.workload_ref.pod_group, f"{path}.workloadRef.podGroup")
    if spec.scheduling_group is not None:
        yield from required_text(spec.scheduling_group.pod_group_name, f"{path}.schedulingGroup.podGroupName")


def guard_errors(guard: int | None, path: str) -> FieldErrors:
    """Find a KEP-4664 guard that is too high."""
    if guard is not None and guard > HIGHEST_GUARD:
        yield FieldError(
            path, f"must be at most {HIGHEST_GUARD}, the value of system-cluster-critical, not {guard}"
        )


def _container_errors(spec: PodSpec, claims: Collection[str], path: str) -> FieldErrors:
    names: set[str] = set()
    for part, containers in (("containers", spec.containers), ("initContainers", spec.init_containers)):
        for index, container in enumerate(containers):
            where = f"{path}.{part}[{index}]"
            if not container.name:
                yield FieldError(f"{where}.name", "required")
            elif container.name in names:
                yield FieldError(f"{where}.name", f"duplicate {container.name!r}")
            names.add(container.name)
            yield from container_resource_errors(container.resources, claims, f"{where}.resources")
            if container.ports:
                yield from _port_errors(container.ports, f"{where}.ports")


def _port_errors(ports: Sequence[ContainerPort], path: str) -> FieldErrors:
    for index, port in enumerate(ports):
        yield from within(port.container_port, 1, 65535, f"{path}[{index}].containerPort")
        yield from within(port.host_port, 0, 65535, f"{path}[{index}].hostPort")
    yield from unique((port.name or None for port in ports), path, "name")


def pod_claim_errors(claims: Sequence[PodResourceClaim], path: str) -> FieldErrors:
    """Validate the resource claims of a pod or a pod group."""
    for index, claim in enumerate(claims):
        where = f"{path}[{index}]"
        yield from required_text(claim.name, f"{where}.name")
        sources = (claim.resource_claim_name, claim.resource_claim_template_name)
        if sum(source is not None for source in sources) != 1:
            yield FieldError(
                where, "must have exactly one of resourceClaimName and resourceClaimTemplateName"
            )
    yield from unique((claim.name for claim in claims), path, "name")


def volume_errors(volumes: Sequence[Volume], path: str) -> FieldErrors:
    """Validate the volumes of a pod."""
    for index, volume in enumerate(volumes):
        where = f"{path}[{index}]"
        yield from required_text(volume.name, f"{where}.name")
        if conflicting_sources := volume.sources:  # empty unless the volume has several
            yield FieldError(where, f"must have one source, not {' and '.join(conflicting_sources)}")
        if volume.persistent_volume_claim is not None:
            yield from required_text(
                volume.persistent_volume_claim.claim_name, f"{where}.persistentVolumeClaim.claimName"
            )
        if volume.ephemeral is not None:
            template = volume.ephemeral.volume_claim_template
            if template is None:
                yield FieldError(f"{where}.ephemeral.volumeClaimTemplate", "required")
            else:
                yield from claim_spec_errors(template.spec, f"{where}.ephemeral.volumeClaimTemplate.spec")
    yield from unique((volume.name for volume in volumes), path, "name")
