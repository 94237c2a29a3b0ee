"""API server validation of the fields that kubestow reads.

These rules apply to all objects, and those of `creation` to new ones only. An object that the API server
accepts is never rejected. The models check types and enums, and `reading` formats their errors.

Each rule is a generator that yields a `FieldError` for every violation.
"""

from collections.abc import Callable
from typing import Any

from ..errors import InputError
from ..kubernetes import custom_workloads
from ..kubernetes.config import KubeSchedulerConfiguration
from ..kubernetes.kinds import KINDS, qualified_kind
from ..kubernetes.meta import KubeObject
from .common import metadata_errors
from .config import configuration_errors
from .controllers import (
    daemon_set_errors,
    job_errors,
    replicas_errors,
    replication_controller_errors,
    stateful_set_errors,
)
from .creation import creation_errors
from .custom import custom_workload_errors, kueue_quota_errors, kueue_workload_errors, volcano_job_errors
from .faults import FieldErrors, LimitError
from .node import node_errors
from .pod import pod_errors
from .policy import budget_errors
from .reading import versioned_path
from .resource_api import (
    claim_errors,
    claim_template_errors,
    device_class_errors,
    device_taint_rule_errors,
    slice_errors,
)
from .scheduling import composite_pod_group_errors, pod_group_errors, priority_class_errors, workload_errors
from .storage import (
    attachment_errors,
    csi_node_errors,
    persistent_volume_claim_errors,
    persistent_volume_errors,
    storage_capacity_errors,
    storage_class_errors,
)


class ExceedsLimitError(InputError):
    """An object is larger than the newest known release allows."""


RULES: dict[str, Callable[[Any], FieldErrors]] = {
    "Node": node_errors,
    "Pod": pod_errors,
    "PriorityClass": priority_class_errors,
    "PodDisruptionBudget": budget_errors,
    "Workload": workload_errors,
    "PodGroup": pod_group_errors,
    "CompositePodGroup": composite_pod_group_errors,
    "ResourceSlice": slice_errors,
    "ResourceClaim": claim_errors,
    "ResourceClaimTemplate": claim_template_errors,
    "DeviceClass": device_class_errors,
    "DeviceTaintRule": device_taint_rule_errors,
    "ReplicaSet": replicas_errors,
    "Deployment": replicas_errors,
    "StatefulSet": stateful_set_errors,
    "ReplicationController": replication_controller_errors,
    "Job": job_errors,
    "DaemonSet": daemon_set_errors,
    "PersistentVolume": persistent_volume_errors,
    "PersistentVolumeClaim": persistent_volume_claim_errors,
    "StorageClass": storage_class_errors,
    "CSINode": csi_node_errors,
    "CSIStorageCapacity": storage_capacity_errors,
    "VolumeAttachment": attachment_errors,
    "Workload.kueue.x-k8s.io": kueue_workload_errors,
    "ClusterQueue.kueue.x-k8s.io": kueue_quota_errors,
    "Cohort.kueue.x-k8s.io": kueue_quota_errors,
    "Job.batch.volcano.sh": volcano_job_errors,
    "KubeSchedulerConfiguration": configuration_errors,
}
"""Kind to its rules; a kind without an entry has no rule beyond its metadata."""


def object_errors(item: KubeObject | KubeSchedulerConfiguration) -> FieldErrors:
    """Yield all validation errors of an object."""
    if isinstance(item, KubeObject):
        yield from metadata_errors(item.metadata)
    kind = qualified_kind(item)
    if kind not in KINDS and isinstance(item, custom_workloads.CustomWorkload):
        yield from custom_workload_errors(item)
    rules = RULES.get(kind)
    if rules is not None:
        yield from rules(item)


def title(item: KubeObject | KubeSchedulerConfiguration) -> str:
    """Return an object's name for messages: its kind and key."""
    return f"{item.kind} {item.key}" if isinstance(item, KubeObject) else item.kind


def check_new(item: KubeObject | KubeSchedulerConfiguration, file: str) -> None:
    """Raise the first error that prevents an object from being created.

    Raises
    ------
    InputError
        If the API server would refuse the object, unless it has a uid and so has been stored already.
    """
    if isinstance(item, KubeObject):
        for error in creation_errors(item):
            raise InputError(file, title(item), versioned_path(item, error.field), error.message)


def check(item: KubeObject | KubeSchedulerConfiguration, file: str, *, stored: bool = False) -> None:
    """Raise the first error of an object whose defaults are filled in.

    `stored` says that the object was read from an API server, which has therefore accepted it.

    Raises
    ------
    InputError
        If the API server would refuse the object.
    """
    for error in object_errors(item):
        # Older API servers store a StatefulSet without validating its pod spec, and reject its pods instead.
        if stored and item.kind == "StatefulSet" and error.field.startswith("spec.template.spec."):
            continue
        error_type = ExceedsLimitError if isinstance(error, LimitError) else InputError
        raise error_type(file, title(item), versioned_path(item, error.field), error.message)
