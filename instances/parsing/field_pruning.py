"""Reduce raw objects to the fields that the models read, for saving in a snapshot.

A field that no model reads is treated in one of three ways:

- It is valid and does not affect scheduling: it is dropped.
- It is valid and would affect scheduling, but is *unmodelled*: it keeps its name and loses its value, so that
  the loader can still report it.
- The API does not define it: it too keeps only its name.

An object is *stored* if it has fields that only an API server sets.
"""

from collections.abc import Callable, Collection, Mapping
from typing import Any, Final

from pydantic import BaseModel

from ...models.ecosystem.platform_tables import has_no_effect
from ...models.ecosystem.projects import is_reported
from ...models.kubernetes.annotations import READ_ANNOTATIONS
from ...models.kubernetes.config import ARGUMENTS, PluginConfig
from ...models.kubernetes.gpu_sharing import KAI_CONTAINER_MEMORY
from ...models.kubernetes.meta import ObjectMeta
from ...models.kubernetes.pod import VolumeMount, mounts_with_options
from ...models.kubernetes.resource_api import DeviceRequest, ExactDeviceRequest
from ...models.kubernetes.scheduling import WorkloadTemplateReference
from ...models.kubernetes.storage import PersistentVolumeSpec
from ...models.kubernetes.upstream_fields import UNREAD_FIELDS
from ...models.kubernetes.volumes import VOLUME_SOURCES, Volume
from ...models.lifecycle.node_states import known_kubelet_phrases
from .recognition import is_stored
from .unknown_fields import shape_of

FieldFilter = Callable[[type[BaseModel], str], bool]

_READ_INDIRECTLY: Final = frozenset(("basic", "generateName"))
"""Fields that no model stores but that the loader uses: a v1beta1 device's `basic`, and a name's prefix."""
_LEGACY_WORKLOAD_REFERENCE: Final = ("podGroupTemplateRef", "workload")
"""The alpha form of a PodGroup's `workloadRef`, and the field nested in it."""


def pruned(
    model: type[BaseModel],
    raw: Mapping[str, Any],
    drop: FieldFilter | None = None,
    annotations: Collection[str] = (),
) -> dict[str, Any]:
    """Return a copy of a raw object with the fields that its model reads, except those `drop` selects."""
    return preserve_stored_marker(raw, _prune(model, raw, drop, annotations))


def preserve_stored_marker(raw: Mapping[str, Any], reduced: dict[str, Any]) -> dict[str, Any]:
    """Make sure that the reduced copy of a stored object still counts as stored.

    Otherwise it would be validated by the stricter rules for new objects.
    """
    if not is_stored(reduced) and is_stored(raw) and isinstance(reduced.get("metadata"), dict):
        reduced["metadata"]["resourceVersion"] = "0"
    return reduced


def saved_annotations(annotations: Mapping[str, Any], extra_keys: Collection[str] = ()) -> dict[str, Any]:
    """Return the annotations that are read, and the unmodelled ones without their values."""
    saved = {}
    for key, text in annotations.items():
        if key in READ_ANNOTATIONS or key in extra_keys or KAI_CONTAINER_MEMORY.fullmatch(key):
            saved[key] = text
        elif is_reported(key, text):
            saved[key] = ""
    return saved


def _prune(
    model: type[BaseModel], raw: Any, drop: FieldFilter | None, annotations: Collection[str] = ()
) -> Any:
    """Return the pruned copy of a value that `model` reads: an object or a list of objects.

    `annotations` are kept in addition to those that scheduling reads.
    """
    if isinstance(raw, list):
        return [_prune(model, item, drop, annotations) for item in raw]
    if not isinstance(raw, dict):
        return raw
    shape = shape_of(model)
    unread = UNREAD_FIELDS.get(model.__name__, ())  # the valid fields that the model does not read
    result: dict[str, Any] = {}
    for field, value in raw.items():
        if field not in shape.known:  # unmodelled or undefined
            # A `partial` model omits many valid fields, so the loader reports only likely misspellings.
            if shape.partial and not shape.likely_intended_field(str(field)):
                continue
            if not has_no_effect(field, value):  # which the loader does not report
                result[field] = None
        elif field in unread and field not in _READ_INDIRECTLY:
            result |= _remains_of_unread(model, field, value, drop)
        elif drop and drop(model, field):
            if field == "message" and (phrases := known_kubelet_phrases(value)):
                result[field] = phrases
            elif field == "config" and value:  # an entry without parameters, which `apply-plan` refuses
                result[field] = [{"opaque": {}}]
        elif field == "volumeMounts":
            if mounts := mounts_with_options(value):
                result[field] = _prune(VolumeMount, mounts, drop)
        elif part := shape.nested_fields.get(field):
            if part.is_map and isinstance(value, dict):
                result[field] = {
                    key: _prune(part.shape.model, item, drop, annotations) for key, item in value.items()
                }
            else:
                result[field] = _prune(part.shape.model, value, drop, annotations)
        elif model is PluginConfig and field == "args":
            arguments = ARGUMENTS.get(str(raw.get("name")))
            result[field] = _prune(arguments, value, drop) if arguments else {}  # by the plugin's own model
        elif model is ObjectMeta and field == "annotations" and isinstance(value, dict):
            result[field] = saved_annotations(value, annotations)
        elif isinstance(value, dict):  # a plain map, such as labels: only scalar values are kept
            result[field] = {
                key: {} if isinstance(item, (dict, list)) else item for key, item in value.items()
            }
        else:
            result[field] = value
    return result


def _remains_of_unread(model: type[BaseModel], field: str, value: Any, drop: FieldFilter | None) -> Any:
    """Return the entries to keep for an unread field; usually there are none.

    The exceptions are fields of older API versions, which the loader converts, and a volume source's name.
    """
    if model is DeviceRequest:  # in v1beta1, the fields of `exactly` are directly in the request
        return _prune(ExactDeviceRequest, {field: value}, drop)
    if field in _LEGACY_WORKLOAD_REFERENCE:
        return {field: _prune(WorkloadTemplateReference, value, drop)}
    is_source = model in (Volume, PersistentVolumeSpec) and field in VOLUME_SOURCES
    return {field: {}} if is_source and value is not None else {}
