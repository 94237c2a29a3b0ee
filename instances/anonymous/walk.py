"""Walk through a raw object, guided by its pydantic model, and anonymise each string.

A field's *role* (`roles`) says how its strings are rewritten. A *part* is a nested object with a model of its
own.
"""

from collections.abc import Iterator, Mapping
from functools import cache
from typing import Any, Final, NamedTuple

from pydantic import BaseModel

from ...models.ecosystem.platform_tables import KUBERNETES, has_no_effect
from ...models.kubernetes.config import ARGUMENTS, PluginConfig
from ...models.kubernetes.kueue import PodSet, PodSetRequest, PodSetStatus
from ...models.kubernetes.kueue_assignments import TopologyAssignment
from ...models.kubernetes.kueue_keys import DEFAULT_POD_SET
from ...models.kubernetes.pod import PodSpec
from ...models.kubernetes.resource_api import Device, DeviceCapacity, ResourceClaim, ResourceClaimTemplate
from ...models.kubernetes.resource_v1beta1 import is_v1beta1, lower_flat_requests
from ...models.kubernetes.scheduling import PodGroupSpec
from ...models.kubernetes.storage import PersistentVolumeSpec
from ...models.kubernetes.volumes import VOLUME_SOURCES, Volume
from ...models.lifecycle.node_states import known_kubelet_phrases
from ..parsing.field_pruning import preserve_stored_marker
from ..parsing.unknown_fields import Part, field_aliases, shape_of
from .roles import DROP, NAME_ROLES, holds_text, role_of
from .strings import StringRewriter

_RESOURCE_API_V1: Final = "resource.k8s.io/v1"
_MODELS_WITH_VOLUME_SOURCES: Final = (Volume, PersistentVolumeSpec)
_LABEL_VALUE_ROLES: Final = ("values", "tolerated")
"""The roles of a selector's values and of a taint's value. How they are rewritten depends on their `key`."""
_NUMERIC_OPERATORS: Final = ("Gt", "Lt", "Gte", "Lte")


class _FieldHandling(NamedTuple):
    """How a field is rewritten: its `role`, its nested model (`part`), and whether it can hold text."""

    role: str | None
    part: Part | None
    holds_text: bool


def rewritten(rewriter: StringRewriter, model: type[BaseModel], raw: Mapping[str, Any]) -> dict[str, Any]:
    """Return a raw object with rewritten strings, omitting fields that its model does not read."""
    kind = str(raw.get("kind"))
    meta = raw.get("metadata")
    name = meta.get("name") if isinstance(meta, dict) else None
    written = _rewrite_part(rewriter, model, _as_current_version(model, raw))
    name_role = NAME_ROLES.get(kind)
    if name_role is not None and isinstance(name, str):
        written["metadata"]["name"] = rewriter.rewritten(name_role, name)
    # This copies nothing from `raw`. It only sets a dummy resourceVersion if `raw` came from an API server.
    return preserve_stored_marker(raw, written)


def _as_current_version(model: type[BaseModel], raw: Mapping[str, Any]) -> Mapping[str, Any]:
    """Convert a ResourceClaim or ResourceClaimTemplate of an early API version to v1."""
    if model not in (ResourceClaim, ResourceClaimTemplate) or not is_v1beta1(raw):
        return raw
    spec = raw.get("spec")
    if model is ResourceClaim:
        spec = lower_flat_requests(spec)
    elif isinstance(spec, dict):
        spec = {**spec, "spec": lower_flat_requests(spec.get("spec"))}
    return {**raw, "apiVersion": _RESOURCE_API_V1, "spec": spec}


def _rewrite_part(rewriter: StringRewriter, model: type[BaseModel], raw: Mapping[str, Any]) -> dict[str, Any]:
    raw = _normalised(model, raw)
    fields = _fields(model)
    written: dict[str, Any] = {}
    for name, value in raw.items():
        field = fields.get(name)
        if field is None:  # not in the model: keep at most the fact that the field is there
            if model in _MODELS_WITH_VOLUME_SOURCES and name in VOLUME_SOURCES and value is not None:
                written[name] = {}
            elif name in KUBERNETES.support and not has_no_effect(name, value):
                written[name] = None  # an explicit null, so that the loader still reports the field
            continue
        new = (
            _rewrite_label_value(rewriter, raw, value)
            if field.role in _LABEL_VALUE_ROLES
            else _rewrite_field(rewriter, field, value)
        )
        if new is not None:
            written[name] = new
        elif name == "message" and (phrases := known_kubelet_phrases(value)):
            written[name] = phrases
    if model is PluginConfig:  # the model of `args` depends on the plugin's name
        arguments = ARGUMENTS.get(str(raw.get("name")))
        raw_args = raw.get("args")
        written.pop("args", None)
        if arguments is not None and isinstance(raw_args, dict):
            written["args"] = _rewrite_part(rewriter, arguments, raw_args)
    return written


def _normalised(model: type[BaseModel], raw: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return a nested object in the form that `_fields` describes.

    Fields of earlier API versions move to their current location. The other changes are explained below.
    """
    if model is TopologyAssignment:  # expand names that are stored as prefix, root and suffix
        domains = [item.to_manifest() for item in TopologyAssignment.model_validate(raw).all_domains]
        return {"levels": raw.get("levels"), "domains": domains}
    if model in (PodSet, PodSetRequest, PodSetStatus):  # they are matched by name, so state the default
        return {"name": DEFAULT_POD_SET, **raw}
    if model is PodSpec and "queueing" in raw:  # kubestow's own field, full of names: drop it
        return {name: value for name, value in raw.items() if name != "queueing"}
    if model is Device and isinstance(basic := raw.get("basic"), dict):
        return {**raw, **basic}
    if issubclass(model, PodGroupSpec) and isinstance(early := raw.get("podGroupTemplateRef"), dict):
        return {"workloadRef": early.get("workload", early), **raw}
    return raw


def _rewrite_field(rewriter: StringRewriter, field: _FieldHandling, value: Any) -> Any:
    """Return the new value of a field, or None to omit it."""
    if field.role == DROP:
        return None
    if field.part is None:
        if field.role is not None:
            return rewriter.rewritten(field.role, value)
        return None if field.holds_text else value  # text without a role could be anything
    model = field.part.shape.model
    if isinstance(value, list):
        return [_rewrite_item(rewriter, model, item) for item in value]
    if not isinstance(value, dict):
        return _rewrite_item(rewriter, model, value)
    if field.part.is_map:
        items = {key: _rewrite_item(rewriter, model, item) for key, item in value.items()}
        return items if field.role is None else rewriter.rewritten(field.role, items)
    return _rewrite_part(rewriter, model, value)


def _rewrite_item(rewriter: StringRewriter, model: type[BaseModel], item: Any) -> Any:
    if isinstance(item, dict):
        return _rewrite_part(rewriter, model, item)
    # A string in place of an object could be anything, except for a capacity, which is a quantity.
    return item if model is DeviceCapacity or not isinstance(item, str) else None


def _rewrite_label_value(rewriter: StringRewriter, raw: Mapping[str, Any], value: Any) -> Any:
    """Return the new value, or values, that belong to the key of a label or taint."""
    key = str(raw.get("key", ""))
    if raw.get("operator") in _NUMERIC_OPERATORS:
        rewriter.numeric_keys.add(key)
    if key == "metadata.name":
        return rewriter.rewritten("node", value)
    if isinstance(value, list):
        return [rewriter.label_value(key, item) for item in value]
    return rewriter.label_value(key, value)


@cache
def _fields(model: type[BaseModel]) -> dict[str, _FieldHandling]:
    """Return how each field of a model is handled, by every name that it has or had."""
    parts = shape_of(model).nested_fields
    return {
        alias: _FieldHandling(role_of(model, names[0]), parts.get(alias), holds_text(annotation))
        for names, annotation in fields_of(model)
        for alias in names
    }


def fields_of(model: type[BaseModel]) -> Iterator[tuple[tuple[str, ...], Any]]:
    """Yield the names of each field of a model, the current one first, and its type."""
    for name, field in model.model_fields.items():
        yield tuple(field_aliases(name, field)), field.annotation
