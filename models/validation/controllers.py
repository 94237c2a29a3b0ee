"""Validate workload controllers: Deployments, ReplicaSets, StatefulSets, DaemonSets and Jobs.

Source: kubernetes pkg/apis/apps/validation, pkg/apis/batch/validation, pkg/apis/core/validation.
"""

from __future__ import annotations

from ..kubernetes import controllers
from ..kubernetes.label_selectors import LabelSelector
from ..kubernetes.pod import PodTemplateSpec
from .common import label_selector_errors
from .faults import FieldError, FieldErrors, at_least, in_enum, number_or_share
from .pod import template_errors


def _selector_and_template(selector: LabelSelector | None, template: PodTemplateSpec) -> FieldErrors:
    if selector is None:
        yield FieldError("spec.selector", "required")
    elif selector.compiled.is_empty:
        yield FieldError("spec.selector", "must not be empty")
    elif not selector.matches(template.metadata.labels):
        yield FieldError("spec.template.metadata.labels", "must match spec.selector")
    yield from label_selector_errors(selector, "spec.selector")
    yield from template_errors(template, "spec.template")


def replicas_errors(item: controllers.Deployment | controllers.ReplicaSet) -> FieldErrors:
    """Validate a Deployment or a ReplicaSet."""
    yield from at_least(item.spec.replicas, 0, "spec.replicas")
    if isinstance(item, controllers.Deployment):
        rolling, path = item.spec.strategy.rolling_update, "spec.strategy.rollingUpdate"
        yield from number_or_share(rolling.max_surge, f"{path}.maxSurge")
        yield from number_or_share(rolling.max_unavailable, f"{path}.maxUnavailable", maximum=100)
    yield from _selector_and_template(item.spec.selector, item.spec.template)


def stateful_set_errors(item: controllers.StatefulSet) -> FieldErrors:
    """Validate a StatefulSet."""
    yield from at_least(item.spec.replicas, 0, "spec.replicas")
    if item.spec.ordinals is not None:
        yield from at_least(item.spec.ordinals.start, 0, "spec.ordinals.start")
    if (unavailable := item.spec.update_strategy.rolling_update.max_unavailable) is not None:
        yield from number_or_share(
            unavailable, "spec.updateStrategy.rollingUpdate.maxUnavailable", maximum=100
        )
    yield from in_enum(
        item.spec.pod_management_policy, ("OrderedReady", "Parallel"), "spec.podManagementPolicy"
    )
    yield from _selector_and_template(item.spec.selector, item.spec.template)


def daemon_set_errors(item: controllers.DaemonSet) -> FieldErrors:
    """Validate a DaemonSet."""
    rolling, path = item.spec.update_strategy.rolling_update, "spec.updateStrategy.rollingUpdate"
    yield from number_or_share(rolling.max_surge, f"{path}.maxSurge", maximum=100)
    yield from number_or_share(rolling.max_unavailable, f"{path}.maxUnavailable", maximum=100)
    yield from _selector_and_template(item.spec.selector, item.spec.template)


def replication_controller_errors(item: controllers.ReplicationController) -> FieldErrors:
    """Validate a ReplicationController, whose selector is a map of labels."""
    yield from at_least(item.spec.replicas, 0, "spec.replicas")
    template = item.spec.template
    if template is not None:
        labels = template.metadata.labels
        if any(labels.get(key) != value for key, value in item.spec.selector.items()):
            yield FieldError("spec.template.metadata.labels", "must match spec.selector")
        yield from template_errors(template, "spec.template")


def job_errors(item: controllers.Job) -> FieldErrors:
    """Validate a Job."""
    yield from at_least(item.spec.parallelism, 0, "spec.parallelism")
    yield from at_least(item.spec.completions, 0, "spec.completions")
    yield from in_enum(item.spec.completion_mode, ("NonIndexed", "Indexed"), "spec.completionMode")
    if item.spec.completion_mode == "Indexed" and item.spec.completions is None:
        yield FieldError("spec.completions", "required with completionMode Indexed")
    yield from label_selector_errors(item.spec.selector, "spec.selector")
    yield from template_errors(item.spec.template, "spec.template")
