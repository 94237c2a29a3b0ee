"""Record the unmodelled fields and kinds of raw objects, before the models drop them.

Fields are listed in an annotation of their object, and a kind becomes an `UnmodelledKind` object. Both are
saved in snapshots like any other input.
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from hashlib import sha256
from typing import Any, Final

from pydantic import BaseModel

from ...models.ecosystem.platform_tables import WEBHOOKS, may_hold_resources
from ...models.ecosystem.projects import project_of_unmodelled_kind, unmodelled_fields, unmodelled_keys
from ...models.kubernetes import custom_workloads
from ...models.kubernetes.annotations import UNMODELLED
from ...models.kubernetes.eviction_webhooks import webhook_record
from ...models.kubernetes.field_paths import value_at
from .recognition import is_stored
from .unknown_fields import Shape, shape_of, unknown_fields

_IN_TEMPLATE: Final = ".template.spec."
_KINDS_WITH_DECISIVE_STATUS: Final = ("Pod", "Node")
_DEFINING_FIELDS: Final = ("operator", "effect", "whenUnsatisfiable")


def with_project_fields(raw: dict[str, Any]) -> dict[str, Any]:
    """Record the fields of a custom resource that its support table does not cover."""
    return raw if custom_workloads.is_reduced(raw) else _recorded(raw, _project_fields(raw))


def _project_fields(raw: Mapping[str, Any]) -> Iterator[str]:
    yield from unmodelled_fields(raw)
    components = value_at(raw, "spec.components")  # the workloads in an AppWrapper
    for component in components if isinstance(components, list) else ():
        if isinstance(inner := value_at(component, "template"), dict):
            yield from _project_fields(inner)
            for entries in (value_at(inner, "metadata.labels"), value_at(inner, "metadata.annotations")):
                if isinstance(entries, dict):
                    yield from unmodelled_keys({str(key): text for key, text in entries.items()})


def with_kubernetes_fields(model: type[BaseModel], raw: dict[str, Any]) -> dict[str, Any]:
    """Record an object's unmodelled Kubernetes fields. If an API server stored it, unknown ones count too."""
    names = []
    is_custom = "." in str(raw.get("apiVersion")) and ".k8s.io/" not in str(raw.get("apiVersion"))
    has_spec = "spec" in shape_of(model).known  # a few kinds, such as PriorityClass, have none
    settings = {"spec": raw.get("spec")} if has_spec else {k: v for k, v in raw.items() if k != "metadata"}
    if raw.get("kind") in _KINDS_WITH_DECISIVE_STATUS:
        settings["status"] = raw.get("status")
    for field in unknown_fields(model, settings):
        if _is_status_detail(field.path):
            continue
        if field.is_unmodelled or (is_stored(raw) and (not is_custom or _IN_TEMPLATE in field.path)):
            names.append(_name(raw, re.sub(r"\[[^]]*\]", "", field.path)))
    return _recorded(raw, names)


def _is_status_detail(path: str) -> bool:
    """Whether a field is nested in a known part of a status, such as a condition, and names no resources."""
    return path.startswith("status.") and path.count(".") > 1 and not may_hold_resources(path)


def _name(raw: Mapping[str, Any], path: str) -> str:
    _, in_template, pod_path = path.partition(_IN_TEMPLATE)
    is_in_pod = in_template and raw.get("kind") != "NodePool"
    return f"Pod.spec.{pod_path}" if is_in_pod else f"{raw.get('kind')}.{path}"


def with_known_values(model: type[BaseModel], raw: dict[str, Any]) -> dict[str, Any]:
    """Record the unknown values of an object's enumerations; return the object itself if it has none.

    A newer API server may have stored them, and then they are dropped. In a new object they stay, so that
    validation can reject them.
    """
    paths: list[str] = []
    known = _without_unknown_values(shape_of(model), raw, "", paths)
    names = [_name(raw, path) for path in paths]
    return _recorded(known if is_stored(raw) else raw, names) if names else raw


def _without_unknown_values(shape: Shape, raw: Any, prefix: str, paths: list[str]) -> Any:
    """Return a copy of a part or list of parts, and add each `path=value` that it omits to `paths`.

    A part that would be invalid without its value is omitted too, so the result may be None.
    """
    if isinstance(raw, list):
        pairs = ((item, _without_unknown_values(shape, item, prefix, paths)) for item in raw)
        return [copy for item, copy in pairs if copy is not None or item is None]
    if not isinstance(raw, dict):
        return raw
    copy = dict(raw)
    for name, value in raw.items():
        if (part := shape.nested_fields.get(name)) and not part.is_map:
            copy[name] = _without_unknown_values(part.shape, value, f"{prefix}{name}.", paths)
        elif name in shape.enumerations and (unknown := shape.unknown_values(name, value)):
            paths += (f"{prefix}{name}={item}" for item in unknown)
            if isinstance(value, list):
                copy[name] = [item for item in value if item not in unknown] or [shape.enumerations[name][0]]
            elif name in _DEFINING_FIELDS or shape.requires(name):
                return None
            else:
                del copy[name]
    return copy


def _recorded(raw: dict[str, Any], names: Iterable[str]) -> dict[str, Any]:
    new = {re.sub(r"[^\w./=-]", "_", name) for name in names}
    metadata, annotations = raw.get("metadata"), value_at(raw, "metadata.annotations") or {}
    if not new or not isinstance(metadata, dict) or not isinstance(annotations, dict):
        return raw
    text = " ".join(sorted(new.union(str(annotations.get(UNMODELLED, "")).split())))
    return {**raw, "metadata": {**metadata, "annotations": {**annotations, UNMODELLED: text}}}


def kind_record(kind: str, api_version: str, raw: Mapping[str, Any]) -> dict[str, Any] | None:
    """Return the raw record of an object whose kind is not read; None if it can affect no answer."""
    if record := webhook_record(kind, api_version, raw):
        return record
    group = api_version.rpartition("/")[0]
    if not re.fullmatch(r"[A-Z][A-Za-z0-9]{0,62}", kind) or not re.fullmatch(r"[a-z0-9.-]{1,180}", group):
        return None
    project = project_of_unmodelled_kind(kind, group)
    if project is None or (kind in project.triggers and not value_at(raw, project.triggers[kind])):
        return None
    if custom_workloads.has_finished(raw):
        return None
    name = f"{kind.lower()}.{group}"
    spec: dict[str, Any] = {"kind": kind, "group": group}
    namespace = str(value_at(raw, "metadata.namespace") or "default")
    if project is WEBHOOKS and re.fullmatch(r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?", namespace):
        name, spec["namespace"] = f"{name}.{namespace}", namespace
    elif kind == "TrainJob" and is_stored(raw):  # Trainer gives its JobSet the same name
        job_set = {"namespace": namespace, "name": str(value_at(raw, "metadata.name"))}
        name, spec["jobSet"] = f"{name}.{sha256(str(job_set).encode()).hexdigest()[:16]}", job_set
    return _record(name, spec)


def unlisted_record(kind: str, group: str) -> dict[str, Any]:
    """Return the raw record of a kind that could not be listed."""
    return _record(
        f"unlisted.{kind.lower()}.{group or 'core'}", {"kind": kind, "group": group, "unlisted": True}
    )


def _record(name: str, spec: Mapping[str, Any]) -> dict[str, Any]:
    return {"apiVersion": "kubestow/v1", "kind": "UnmodelledKind", "metadata": {"name": name}, "spec": spec}
