"""Convert the exports of kube-scheduler-simulator and of KAI's snapshot plugin to a List of objects.

Both have one field for each kind, and their objects lack `apiVersion` and `kind`. The simulator's export also
has a `schedulerConfig`, and its fields are null if empty.

Sources: kubernetes-sigs/kube-scheduler-simulator simulator/snapshot/snapshot.go (`ResourcesForSnap`);
KAI-Scheduler pkg/scheduler/plugins/snapshot (`RawKubernetesObjects`).
"""

from __future__ import annotations

from typing import Any, Final

from ...models.errors import InputError
from ...models.kubernetes import kai
from ...models.kubernetes.kinds import KINDS
from .. import dump

_KINDS: Final = {
    "namespaces": ("v1", "Namespace"),
    "priorityClasses": ("scheduling.k8s.io/v1", "PriorityClass"),
    "storageClasses": ("storage.k8s.io/v1", "StorageClass"),
    "pvcs": ("v1", "PersistentVolumeClaim"),
    "pvs": ("v1", "PersistentVolume"),
    "nodes": ("v1", "Node"),
    "pods": ("v1", "Pod"),
}
_CONFIGURATION: Final = "schedulerConfig"
_CONFIGURATION_KIND: Final = ("kubescheduler.config.k8s.io/v1", "KubeSchedulerConfiguration")
_REMOVED_PLUGINS: Final = ("EBSLimits", "GCEPDLimits", "AzureDiskLimits", "CinderLimits")
"""Former default plugins, whose volumes NodeVolumeLimits now counts (kubernetes/kubernetes#124003)."""
_REMOVED_FIELDS: Final = ("healthzBindAddress", "metricsBindAddress")


def unwrap_export(file: str, document: Any) -> Any:
    """Return a List with the objects of an export or a KAI snapshot; any other document as it is.

    Raises
    ------
    InputError
        If a field of an export is not a list.
    """
    if (objects := kai_objects(file, document)) is not None:
        return {"apiVersion": "v1", "kind": "List", "items": objects}
    if not isinstance(document, dict) or not {"pods", "nodes"} <= document.keys():
        return document
    if not document.keys() <= {*_KINDS, _CONFIGURATION}:
        return document
    items: list[Any] = []
    for field, (version, kind) in _KINDS.items():
        listed = [] if document.get(field) is None else document[field]
        if not isinstance(listed, list):
            raise InputError(file, "", field, "must be a list, as kube-scheduler-simulator exports it")
        items += [_typed(version, kind, item) for item in listed]
    if document.get(_CONFIGURATION) is not None:
        items.append(_typed(*_CONFIGURATION_KIND, _without_removed(document[_CONFIGURATION])))
    return {"apiVersion": "v1", "kind": "List", "items": items}


def _without_removed(value: Any, depth: int = 6) -> Any:
    """Drop the defaults of older releases from a configuration, down to its lists of plugins."""
    if depth >= 0 and isinstance(value, dict):
        return {k: _without_removed(v, depth - 1) for k, v in value.items() if k not in _REMOVED_FIELDS}
    if depth >= 0 and isinstance(value, list):
        current = (v for v in value if not (isinstance(v, dict) and v.get("name") in _REMOVED_PLUGINS))
        return [_without_removed(item, depth - 1) for item in current]
    return value


def _typed(version: str, kind: str, item: Any) -> Any:
    return {"apiVersion": version, "kind": kind, **item} if isinstance(item, dict) else item


_NATIVE: Final = (
    *("Node", "Pod", "PriorityClass", "PersistentVolume", "PersistentVolumeClaim", "StorageClass"),
    *("CSIStorageCapacity", "CSIDriver", "ResourceClaim", "ResourceSlice", "DeviceClass"),
)


def kai_objects(file: str, document: Any) -> list[Any] | None:
    """Return the objects of a KAI snapshot, or None for any other document; raise InputError."""
    lists = document.get("rawObjects") if isinstance(document, dict) and "kind" not in document else None
    if not isinstance(lists, dict):
        return None
    # The field of a kind is its plural in camel case: `podGroups` for PodGroup, whose plural is `podgroups`.
    field_by_plural = {str(field).lower(): field for field in lists}
    items = []
    for model in (*(KINDS[kind] for kind in _NATIVE), kai.KaiPodGroup, kai.KaiQueue, kai.KaiTopology):
        kind = model.model_fields["kind"].default
        type_fields = {"kind": kind, "apiVersion": model.model_fields["api_version"].default}
        field = field_by_plural.get(dump.plural_of(kind), "")
        listed = lists.get(field) or []
        if not isinstance(listed, list):
            raise InputError(file, "", f"rawObjects.{field}", "must be a list, as KAI's snapshot has it")
        items += [item | type_fields if isinstance(item, dict) else item for item in listed]
    return items
