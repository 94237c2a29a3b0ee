"""Validate new workload controllers, such as Deployments and Jobs.

Source: kubernetes pkg/apis/apps/validation, pkg/apis/batch/validation, pkg/apis/core/validation.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..faults import FieldError, FieldErrors, in_enum
from .metadata import new_selector_errors
from .names import label_errors
from .pod import new_template_errors

if TYPE_CHECKING:
    from ...kubernetes.controllers import (
        DaemonSet,
        Deployment,
        Job,
        ReplicaSet,
        ReplicationController,
        StatefulSet,
    )


def _common_errors(item: DaemonSet | Deployment | ReplicaSet | StatefulSet) -> FieldErrors:
    yield from new_selector_errors(item.spec.selector, "spec.selector")
    yield from new_template_errors(item.spec.template, "spec.template")


new_replica_set_errors = _common_errors
new_stateful_set_errors = _common_errors
new_daemon_set_errors = _common_errors


def new_deployment_errors(item: Deployment) -> FieldErrors:
    """Validate a new Deployment."""
    yield from _common_errors(item)
    strategy, path = item.spec.strategy, "spec.strategy"
    yield from in_enum(strategy.type, ("RollingUpdate", "Recreate"), f"{path}.type")
    if strategy.type == "Recreate" and "rolling_update" in strategy.model_fields_set:
        yield FieldError(f"{path}.rollingUpdate", "cannot be set with type Recreate")
    rolling = strategy.rolling_update
    if strategy.type == "RollingUpdate" and _is_zero(rolling.max_surge) and _is_zero(rolling.max_unavailable):
        yield FieldError(f"{path}.rollingUpdate.maxUnavailable", "cannot be 0 when maxSurge is 0")


def _is_zero(value: int | str) -> bool:
    return value == 0 or (isinstance(value, str) and not value.strip("0%"))


def new_replication_controller_errors(item: ReplicationController) -> FieldErrors:
    """Validate a new ReplicationController."""
    yield from label_errors(item.spec.selector, "spec.selector")
    if item.spec.template is None:
        yield FieldError("spec.template", "required")
    else:
        yield from new_template_errors(item.spec.template, "spec.template")


def new_job_errors(item: Job) -> FieldErrors:
    """Validate a new Job."""
    yield from new_selector_errors(item.spec.selector, "spec.selector")
    yield from new_template_errors(item.spec.template, "spec.template", ("OnFailure", "Never"))
