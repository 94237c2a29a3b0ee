"""Validate new pods, and the pod templates of new controllers.

Unlike the API server, this does not require an image or a limit for an extended resource. Nor does it check
the overhead against the RuntimeClass, or the priority and preemption policy against the PriorityClass.

Source: kubernetes pkg/apis/core/validation (ValidatePodSpec and its callees).
"""

from collections.abc import Iterable, Mapping, Sequence

from ...kubernetes.pod import Container, Pod, PodResourceClaim, PodSpec, PodTemplateSpec
from ...kubernetes.volumes import Volume
from ..faults import FieldError, FieldErrors, in_enum, required_text
from ..resources import name_errors
from .metadata import map_errors
from .names import (
    driver_name_error,
    format_errors,
    label_name_error,
    object_name_error,
    port_name_error,
    qualified_name_error,
)
from .placement import new_placement_errors
from .resources import new_amount_errors, new_pod_level_errors, new_resource_errors
from .sources import in_tree_errors
from .storage import new_claim_spec_errors

_RESTART_POLICIES = ("Always", "OnFailure", "Never")


def new_pod_errors(pod: Pod) -> FieldErrors:
    """Validate a new pod; one with a phase has had its `matchLabelKeys` merged when it was stored."""
    labels = pod.metadata.labels if pod.status.phase is None else None
    yield from _spec_errors(pod.spec, labels, "spec")


def new_template_errors(
    template: PodTemplateSpec, path: str, policies: Sequence[str] = ("Always",)
) -> FieldErrors:
    """Validate the pods that a controller would make; `policies` are the restart policies it allows."""
    yield from map_errors(template.metadata, f"{path}.metadata")
    yield from _spec_errors(template.spec, None, f"{path}.spec")
    # An omitted policy is accepted for hand-written input, since no scheduling rule reads it.
    if "restart_policy" in template.spec.model_fields_set:
        yield from in_enum(template.spec.restart_policy, policies, f"{path}.spec.restartPolicy")


def _spec_errors(spec: PodSpec, labels: Mapping[str, str] | None, path: str) -> FieldErrors:
    yield from in_enum(spec.restart_policy, _RESTART_POLICIES, f"{path}.restartPolicy")
    yield from format_errors(spec.node_name, object_name_error, f"{path}.nodeName")
    yield from format_errors(spec.priority_class_name, object_name_error, f"{path}.priorityClassName")
    yield from _container_errors(spec, path)
    yield from _host_port_errors(spec, path)
    if spec.overhead:
        yield from name_errors(spec.overhead, f"{path}.overhead")
        yield from new_amount_errors(spec.overhead, f"{path}.overhead")
    if spec.resources is not None:
        yield from new_resource_errors(spec.resources, f"{path}.resources")
        yield from new_pod_level_errors(spec, path)
    yield from new_placement_errors(spec, labels, path)
    for index, gate in enumerate(spec.scheduling_gates):
        yield from format_errors(gate.name, qualified_name_error, f"{path}.schedulingGates[{index}].name")
    if spec.volumes:
        yield from new_volume_errors(spec.volumes, f"{path}.volumes")
    yield from new_pod_claim_errors(spec.resource_claims, f"{path}.resourceClaims")
    if spec.workload_ref is not None:
        yield from format_errors(spec.workload_ref.name, object_name_error, f"{path}.workloadRef.name")
        yield from format_errors(
            spec.workload_ref.pod_group, label_name_error, f"{path}.workloadRef.podGroup"
        )
    if spec.scheduling_group is not None:
        yield from format_errors(
            spec.scheduling_group.pod_group_name, object_name_error, f"{path}.schedulingGroup.podGroupName"
        )


def _container_errors(spec: PodSpec, path: str) -> FieldErrors:
    for part, containers in (("containers", spec.containers), ("initContainers", spec.init_containers)):
        for index, container in enumerate(containers):
            where = f"{path}.{part}[{index}]"
            yield from format_errors(container.name, label_name_error, f"{where}.name")
            yield from in_enum(container.restart_policy, _RESTART_POLICIES, f"{where}.restartPolicy")
            yield from new_resource_errors(container.resources, f"{where}.resources")
            for number, port in enumerate(container.ports):
                yield from format_errors(port.name, port_name_error, f"{where}.ports[{number}].name")


def _host_port_errors(spec: PodSpec, path: str) -> FieldErrors:
    """Find duplicate host ports across containers; init containers run in turn and are checked singly."""
    yield from _duplicate_port_errors(enumerate(spec.containers), spec, f"{path}.containers")
    if spec.host_network:
        yield from _host_network_port_errors(spec.containers, f"{path}.containers")
    for pair in enumerate(spec.init_containers):
        yield from _duplicate_port_errors((pair,), spec, f"{path}.initContainers")


def _host_network_port_errors(containers: Sequence[Container], path: str) -> FieldErrors:
    for index, container in enumerate(containers):
        for number, port in enumerate(container.ports):
            if port.host_port not in (0, port.container_port):
                yield FieldError(
                    f"{path}[{index}].ports[{number}].hostPort",
                    f"must equal the containerPort, {port.container_port}, with hostNetwork",
                )


def _duplicate_port_errors(
    containers: Iterable[tuple[int, Container]], spec: PodSpec, path: str
) -> FieldErrors:
    used: set[tuple[int, str | None, str]] = set()
    for index, container in containers:
        for number, port in enumerate(container.ports):
            host_port = port.host_port or (port.container_port if spec.host_network else 0)
            if not host_port:
                continue
            where = f"{path}[{index}].ports[{number}].hostPort"
            key = (host_port, port.host_ip or None, port.protocol)
            if key in used:
                yield FieldError(where, f"duplicate {host_port}: the pod already uses this host port")
            used.add(key)


def new_pod_claim_errors(claims: Sequence[PodResourceClaim], path: str) -> FieldErrors:
    """Validate the resource claims of a new pod or pod group."""
    for index, claim in enumerate(claims):
        where = f"{path}[{index}]"
        yield from format_errors(claim.name, label_name_error, f"{where}.name")
        for name, value in (
            ("resourceClaimName", claim.resource_claim_name),
            ("resourceClaimTemplateName", claim.resource_claim_template_name),
        ):
            if value is not None and (problem := object_name_error(value)):
                yield FieldError(f"{where}.{name}", problem)


def new_volume_errors(volumes: Sequence[Volume], path: str) -> FieldErrors:
    """Validate a pod's volumes."""
    for index, volume in enumerate(volumes):
        where = f"{path}[{index}]"
        yield from format_errors(volume.name, label_name_error, f"{where}.name")
        yield from in_tree_errors(volume, where)
        if volume.csi is not None:
            yield from required_text(volume.csi.driver, f"{where}.csi.driver")
            yield from format_errors(volume.csi.driver, driver_name_error, f"{where}.csi.driver")
        template = volume.ephemeral.volume_claim_template if volume.ephemeral is not None else None
        if template is not None:
            yield from new_claim_spec_errors(template.spec, f"{where}.ephemeral.volumeClaimTemplate.spec")
