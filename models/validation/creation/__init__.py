"""Validation that applies only to new objects: name formats and field combinations.

The parent package has the rules that scheduling depends on. These apply only to objects without a UID. An
object with one was stored by an API server, possibly under older rules, and remains valid there.

An object that kube-apiserver 1.36 accepts is never rejected. docs/reference/deviations.md lists objects that
it rejects and kubestow accepts.
"""

from collections.abc import Callable
from typing import Any

from ...kubernetes.kinds import qualified_kind
from ...kubernetes.meta import KubeObject
from ..faults import FieldErrors
from .controllers import (
    new_daemon_set_errors,
    new_deployment_errors,
    new_job_errors,
    new_replica_set_errors,
    new_replication_controller_errors,
    new_stateful_set_errors,
)
from .devices import new_slice_errors, new_taint_rule_errors
from .metadata import new_metadata_errors
from .node import new_node_errors
from .pod import new_pod_errors
from .policy import new_budget_errors
from .resource_api import new_claim_errors, new_claim_template_errors, new_device_class_errors
from .scheduling import (
    new_pod_group_errors,
    new_priority_class_errors,
    new_workload_errors,
)
from .service import new_service_errors
from .storage import (
    new_attachment_errors,
    new_csi_node_errors,
    new_persistent_volume_claim_errors,
    new_persistent_volume_errors,
    new_storage_capacity_errors,
    new_storage_class_errors,
)

NEW_RULES: dict[str, Callable[[Any], FieldErrors]] = {
    "Node": new_node_errors,
    "Pod": new_pod_errors,
    "PriorityClass": new_priority_class_errors,
    "PodDisruptionBudget": new_budget_errors,
    "Workload": new_workload_errors,
    "PodGroup": new_pod_group_errors,
    "CompositePodGroup": new_pod_group_errors,
    "ResourceSlice": new_slice_errors,
    "ResourceClaim": new_claim_errors,
    "ResourceClaimTemplate": new_claim_template_errors,
    "DeviceClass": new_device_class_errors,
    "DeviceTaintRule": new_taint_rule_errors,
    "ReplicaSet": new_replica_set_errors,
    "Deployment": new_deployment_errors,
    "StatefulSet": new_stateful_set_errors,
    "ReplicationController": new_replication_controller_errors,
    "Job": new_job_errors,
    "DaemonSet": new_daemon_set_errors,
    "PersistentVolume": new_persistent_volume_errors,
    "PersistentVolumeClaim": new_persistent_volume_claim_errors,
    "StorageClass": new_storage_class_errors,
    "CSINode": new_csi_node_errors,
    "CSIStorageCapacity": new_storage_capacity_errors,
    "VolumeAttachment": new_attachment_errors,
    "Service": new_service_errors,
}
"""The rules for new objects of each kind, in addition to those for metadata."""


def creation_errors(item: KubeObject) -> FieldErrors:
    """Yield the errors that prevent an object's creation; a stored object has none."""
    if item.metadata.uid:
        return
    yield from new_metadata_errors(item.metadata, item.kind)
    rules = NEW_RULES.get(qualified_kind(item))
    if rules is not None:
        yield from rules(item)
