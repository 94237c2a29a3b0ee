"""Record the unmodelled fields and kinds of raw objects, before the models drop them.

Fields are listed in an annotation of their object, and a kind becomes an `UnmodelledKind` object. Both are
saved in snapshots like any other input.
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from pydantic import BaseModel

from ...models.ecosystem.projects import project_of_unmodelled_kind, unmodelled_fields, unmodelled_keys
from ...models.kubernetes.annotations import UNMODELLED
from ...models.kubernetes.custom_workloads import is_reduced
from ...models.kubernetes.field_paths import value_at
from .recognition import is_stored
from .unknown_fields import unknown_fields


def with_project_fields(raw: dict[str, Any]) -> dict[str, Any]:
    """Record the fields of a custom resource that its support table does not cover."""
    return raw if is_reduced(raw) else _recorded(raw, _project_fields(raw))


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
    """Record a spec's unmodelled Kubernetes fields. If an API server stored it, unknown ones count too."""
    names = []
    is_custom = "." in str(raw.get("apiVersion")) and ".k8s.io/" not in str(raw.get("apiVersion"))
    for field in unknown_fields(model, {"spec": raw.get("spec")}):
        path = re.sub(r"\[[^]]*\]", "", field.path)
        if not path.startswith("spec.") or not (field.is_unmodelled or is_stored(raw)):
            continue
        _, in_template, pod_path = path.partition(".template.spec.")
        if in_template and raw.get("kind") != "NodePool":
            names.append(f"Pod.spec.{pod_path}")
        elif field.is_unmodelled or not is_custom:
            names.append(f"{raw.get('kind')}.{path}")
    return _recorded(raw, names)


def _recorded(raw: dict[str, Any], names: Iterable[str]) -> dict[str, Any]:
    new = {re.sub(r"[^\w./-]", "_", name) for name in names}
    metadata, annotations = raw.get("metadata"), value_at(raw, "metadata.annotations") or {}
    if not new or not isinstance(metadata, dict) or not isinstance(annotations, dict):
        return raw
    text = " ".join(sorted(new.union(str(annotations.get(UNMODELLED, "")).split())))
    return {**raw, "metadata": {**metadata, "annotations": {**annotations, UNMODELLED: text}}}


def kind_record(kind: str, api_version: str) -> dict[str, Any] | None:
    """Return the raw `UnmodelledKind` for a kind that is not read; None if it cannot affect placement."""
    group = api_version.rpartition("/")[0]
    if not re.fullmatch(r"[A-Z][A-Za-z0-9]{0,62}", kind) or not re.fullmatch(r"[a-z0-9.-]{1,180}", group):
        return None
    if project_of_unmodelled_kind(kind, group) is None:
        return None
    return {
        "apiVersion": "kubestow/v1",
        "kind": "UnmodelledKind",
        "metadata": {"name": f"{kind.lower()}.{group}"},
        "spec": {"kind": kind, "group": group},
    }
