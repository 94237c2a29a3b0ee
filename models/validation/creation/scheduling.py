"""Validate new PriorityClasses, Workloads and pod groups.

Unlike the API server, this accepts several topology levels, field names of other API versions, and a priority
that does not match the PriorityClass.

Sources: kubernetes pkg/apis/scheduling/validation; KEP-4671, KEP-5732, KEP-6012.
"""

from ...kubernetes.scheduling import (
    CompositePodGroup,
    CompositePodGroupTemplate,
    GroupSpec,
    PodGroup,
    PodGroupSpec,
    PodGroupTemplate,
    PriorityClass,
    Workload,
)
from ..faults import FieldError, FieldErrors, required_text
from .names import format_errors, label_name_error, object_name_error, qualified_name_error, subdomain_error
from .pod import new_pod_claim_errors


def new_priority_class_errors(item: PriorityClass) -> FieldErrors:
    """Validate a new priority class."""
    if item.name.startswith("system-") and item.global_default:
        yield FieldError("globalDefault", "cannot be true for a system PriorityClass")


def _group_errors(spec: GroupSpec, path: str) -> FieldErrors:
    for index, item in enumerate(spec.scheduling_constraints.topology):
        yield from format_errors(
            item.key, qualified_name_error, f"{path}.schedulingConstraints.topology[{index}].key"
        )
    yield from new_pod_claim_errors(spec.resource_claims, f"{path}.resourceClaims")
    yield from format_errors(spec.priority_class_name, object_name_error, f"{path}.priorityClassName")


def new_workload_errors(item: Workload) -> FieldErrors:
    """Validate a new workload."""
    controller = item.spec.controller_ref
    if controller is not None:
        yield from format_errors(controller.api_group, subdomain_error, "spec.controllerRef.apiGroup")
        for name, value in (("kind", controller.kind), ("name", controller.name)):
            yield from required_text(value, f"spec.controllerRef.{name}")
            yield from format_errors(value, _path_segment, f"spec.controllerRef.{name}")
    yield from _templates_errors(
        item.spec.pod_group_templates, item.spec.composite_pod_group_templates, "spec"
    )


def _templates_errors(
    pod_groups: tuple[PodGroupTemplate, ...], composites: tuple[CompositePodGroupTemplate, ...], path: str
) -> FieldErrors:
    for index, leaf in enumerate(pod_groups):
        where = f"{path}.podGroupTemplates[{index}]"
        yield from format_errors(leaf.name, label_name_error, f"{where}.name")
        yield from _group_errors(leaf, where)
    for index, template in enumerate(composites):
        where = f"{path}.compositePodGroupTemplates[{index}]"
        yield from format_errors(template.name, label_name_error, f"{where}.name")
        yield from _group_errors(template, where)
        yield from _templates_errors(
            template.pod_group_templates, template.composite_pod_group_templates, where
        )


def _path_segment(text: str) -> str:
    if text in (".", "..") or "/" in text or "%" in text:
        return f"must not be '.' or '..', nor have '/' or '%', but is {text!r}"
    return ""


def _reference_errors(spec: PodGroupSpec) -> FieldErrors:
    if spec.workload_ref is not None:
        yield from format_errors(
            spec.workload_ref.workload_name, object_name_error, "spec.workloadRef.workloadName"
        )
        yield from format_errors(
            spec.workload_ref.template_name, label_name_error, "spec.workloadRef.templateName"
        )
    parent = spec.parent_composite_pod_group_name
    yield from format_errors(parent, object_name_error, "spec.parentCompositePodGroupName")


def new_pod_group_errors(item: PodGroup | CompositePodGroup) -> FieldErrors:
    """Validate a new PodGroup or CompositePodGroup."""
    yield from _reference_errors(item.spec)
    yield from _group_errors(item.spec, "spec")
