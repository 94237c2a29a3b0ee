"""Read a single object as the API server would store it."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ...models.errors import InputError
from ...models.kubernetes.custom_workloads import CustomWorkload, to_custom_workload
from ...models.kubernetes.defaulting import default_pod
from ...models.kubernetes.field_paths import PathError
from ...models.kubernetes.kinds import find_kind
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.workload_kinds import KindTable
from ...models.lifecycle.owners import with_status
from ...models.validation import check, check_new
from ...models.validation.reading import read
from .unmodelled_names import with_project_fields

if TYPE_CHECKING:
    from ...models.kubernetes.config import KubeSchedulerConfiguration
    from ...models.kubernetes.meta import KubeObject
    from .field_reader import Section


def one_object(
    model: type[KubeObject | KubeSchedulerConfiguration],
    raw: dict[str, Any],
    file: str,
    kinds: KindTable | None = None,
) -> KubeObject | KubeSchedulerConfiguration:
    """Read an object, fill in its defaults and check it; a pod without a phase is pending.

    Raises
    ------
    InputError
        If the API server would reject the object.
    """
    raw = with_project_fields(raw)
    if model is CustomWorkload:
        try:
            raw = to_custom_workload(raw, kinds or KindTable())
        except PathError as error:
            raise InputError(file, str(raw.get("kind")), *error.args) from None
    item = read(model, raw, file)
    check_new(item, file)
    if isinstance(item, Pod):
        item = default_pod(item)
        if item.status.phase is None:
            item = with_status(item, phase="Pending")
    check(item, file)
    return item


def object_in(
    section: Section, raw: Any, field: str, kinds: KindTable | None = None
) -> KubeObject | KubeSchedulerConfiguration:
    """Read an object embedded in a field of a document's section; otherwise as `one_object`."""
    if not isinstance(raw, dict):
        raise section.error(field, "is not a Kubernetes object (a map with apiVersion, kind and metadata)")
    for name in ("apiVersion", "kind"):
        if not isinstance(raw.get(name), str) or not raw[name]:
            raise section.error(f"{field}.{name}" if field else name, "required")
    model = find_kind(raw["kind"], raw["apiVersion"])
    if model is None and kinds and (row := kinds.row(raw["kind"], raw["apiVersion"])) and row.pod_sets:
        model = CustomWorkload
    if model is None:
        raise section.error(field, f"{raw['apiVersion']} {raw['kind']} is not a supported kind")
    return one_object(model, raw, section.file, kinds)
