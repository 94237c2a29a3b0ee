"""Recognise Kubernetes objects in dumps, including those without `kind` and `apiVersion`.

Go clients omit both fields from typed objects, so the kind is inferred from the fields that are present.
"""

import re
from collections.abc import Mapping
from typing import Any, Final

from ...models.kubernetes.field_paths import value_at
from ...models.kubernetes.kinds import KINDS, api_groups
from .json_lists import LazyItems

SEQUENCES: Final = (list, tuple, LazyItems)

_TEMPLATE: Final = "spec.template.spec.containers"
_SELECTOR: Final = "spec.selector.matchLabels|spec.selector.matchExpressions"
# The first kind wins whose fields are all present; `|` separates alternatives.
_SIGNATURES: Final = {
    "Pod": "spec.containers",
    "Node": "status.allocatable|status.nodeInfo|status.capacity.cpu",
    "Deployment": f"{_TEMPLATE} {_SELECTOR} spec.strategy",
    "StatefulSet": f"{_TEMPLATE} spec.serviceName|spec.podManagementPolicy",
    "Job": f"{_TEMPLATE} spec.backoffLimit|spec.parallelism|spec.completions",
    "DaemonSet": f"{_TEMPLATE} spec.updateStrategy|status.desiredNumberScheduled",
    "ReplicaSet": f"{_TEMPLATE} {_SELECTOR} spec.replicas",
    "ReplicationController": f"{_TEMPLATE} spec.replicas",
    "Service": "spec.clusterIP|spec.externalName|spec.sessionAffinity",
    "Namespace": "spec.finalizers",
    "PriorityClass": "value",
    "PodDisruptionBudget": "spec.selector status.disruptionsAllowed|spec.minAvailable|spec.maxUnavailable",
    "PersistentVolume": "spec.accessModes spec.capacity",
    "PersistentVolumeClaim": "spec.accessModes spec.resources",
    "StorageClass": "provisioner",
    "CSINode": "spec.drivers",
    "CSIDriver": "spec.attachRequired",
    "CSIStorageCapacity": "storageClassName",
    "VolumeAttachment": "spec.attacher",
    "LimitRange": "spec.limits",
    "ResourceQuota": "spec.hard",
    "RuntimeClass": "handler",
    "ResourceSlice": "spec.driver spec.pool",
    "ResourceClaim": "spec.devices.requests",
    "ResourceClaimTemplate": "spec.spec.devices",
    "DeviceClass": "spec.selectors",
    "DeviceTaintRule": "spec.taint",
    "Workload": "spec.podGroupTemplates",
    "CompositePodGroup": "spec.schedulingPolicy.gang.minGroupCount",
    "PodGroup": "spec.schedulingPolicy",
}
_MANIFEST_KEY: Final = re.compile(rb"""\b(?:apiVersion|kind|metadata|items)["']?\s*:""")
_API_VERSION: Final = re.compile(rb"""\bapiVersion["']?\s*:\s*["']?(?:([\w.-]+)/)?""")
_MANIFEST_FILE: Final = re.compile(r"\b(?:nodes?|pods?)(?:/[^/]+)?\.(?:json|ya?ml)(?:\.(?:gz|xz|bz2|zst))?$")

_SET_BY_SERVER: Final = (
    ("metadata", ("uid", "resourceVersion", "managedFields", "selfLink")),
    ("status", ("qosClass", "nodeInfo")),
)


def is_stored(raw: Mapping[str, Any]) -> bool:
    """Whether an object has fields that only an API server sets, so that creation rules do not apply."""
    for part, names in _SET_BY_SERVER:
        fields = raw.get(part)
        if isinstance(fields, dict) and any(map(fields.get, names)):
            return True
    return False


def resource_version(raw: Mapping[str, Any]) -> int:
    """Return an object's resourceVersion, or 0 if it has none that can be compared."""
    text = str(value_at(raw, "metadata.resourceVersion"))
    return int(text) if re.fullmatch(r"[0-9]{1,20}", text) else 0


def with_inferred_kind(raw: Any) -> Any:
    """Fill in a missing kind and apiVersion if the object's fields identify them."""
    if not isinstance(raw, dict) or raw.get("kind") or "metadata" not in raw:
        return raw
    for kind, signature in _SIGNATURES.items():
        if all(value_at(raw, part) is not None for part in signature.split()):
            version = raw.get("apiVersion") or KINDS[kind].model_fields["api_version"].default
            return {**raw, "kind": kind, "apiVersion": version}
    return raw


def untyped_items(document: Any) -> Any:
    """Return the items of an array or of a list without a kind; None for any other document."""
    if isinstance(document, dict) and not document.get("kind"):
        document = document.get("items")
    return document if isinstance(document, SEQUENCES) else None


def is_manifest(document: Any) -> bool:
    """Whether a document is meant to hold Kubernetes objects, valid or not."""
    items = untyped_items(document)
    return any(_is_object(with_inferred_kind(item)) for item in ([document] if items is None else items))


def resembles_manifest(file: str, content: bytes) -> bool:
    """Whether a file that cannot be parsed may hold objects that are read.

    Redaction often breaks the custom resources of a support bundle, so those are skipped with a note.
    """
    content = content.replace(b"\0", b"")  # UTF-16
    groups = {group.decode() for group in _API_VERSION.findall(content)}
    if "cluster-resources/custom-resources/" in file or (groups and not groups & api_groups()):
        return False
    return bool(_MANIFEST_FILE.search(file) or _MANIFEST_KEY.search(content))


def is_collector_pod(file: str, document: Any) -> bool:
    """Whether a file of a support bundle is the pod that one of its collectors ran, saved and deleted.

    A pod that still exists is also listed under `cluster-resources`.
    """
    labels = value_at(document, "metadata.labels") if isinstance(document, dict) else None
    return (
        isinstance(labels, dict)
        and "troubleshoot-role" in labels
        and "cluster-resources/" not in file
        and is_stored(document)
        and with_inferred_kind(document).get("kind") == "Pod"
    )


def _is_object(raw: Any) -> bool:
    if not isinstance(raw, dict):
        return False
    if raw.get("apiVersion"):
        return bool(raw.keys() & {"kind", "metadata", "spec"})
    is_known_kind = raw.get("kind") == "List" or str(raw.get("kind")).removesuffix("List") in KINDS
    return is_known_kind and bool(raw.keys() & {"metadata", "spec", "items"})
