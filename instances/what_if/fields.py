"""Edit the fields of one object: a path and a value, or a JSON merge patch.

The changed object is parsed again like any input, so it is rejected if the API server would reject it. A
field that the API does not define is also an error.
"""

from __future__ import annotations

import itertools
import re
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final

from ...models.errors import InputError, KubestowError
from ...models.kubernetes.admission import PriorityClasses, admit
from ...models.kubernetes.affinity import Affinity
from ...models.kubernetes.controllers import Job
from ...models.kubernetes.custom_workloads import CustomWorkload, to_custom_workload, upstream_path
from ...models.kubernetes.defaulting import default_pod
from ...models.kubernetes.field_paths import PathError
from ...models.kubernetes.kube_version import KubeVersion
from ...models.kubernetes.pod import Pod, PodSpec
from ...models.kubernetes.scheduling import CompositePodGroup, PodGroup
from ...models.kubernetes.volcano import VolcanoJob
from ...models.kubernetes.workload_kinds import KindTable
from ...models.lifecycle.owners import Owners, as_pod_owner, with_replicas
from ...models.validation import check, title
from ...models.validation.reading import read
from ..parsing.unknown_fields import unknown_fields
from ..parsing.unmodelled_names import with_project_fields
from ..size_limits import desired_pods
from .references import find, with_object
from .workloads import check_count, resized, with_units

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...models.inputs.changes import ChangedCluster, Patch, SetField
    from ...models.snapshot import Snapshot

# One part of a path: a name, in which a backslash escapes a character, and any list indices after it.
_PART: Final = re.compile(r"((?:\\.|[^.\[\]\\])+)((?:\[\d+\])*)(?:\.|$)")


def path_of(text: str) -> list[str | int]:
    r"""Read a path: `spec.tolerations[0].key`; a dot within a name is `\.`.

    Raises
    ------
    KubestowError
        If the text is not a field path.
    """
    path: list[str | int] = []
    position = 0
    while position < len(text):
        match = _PART.match(text, position)
        if match is None:
            break
        path.append(re.sub(r"\\(.)", r"\1", match[1]))
        path += [int(index) for index in re.findall(r"\d+", match[2])]
        position = match.end()
    if position < len(text) or not path or text.endswith("."):
        raise KubestowError(
            f"{text!r} is not a field path (such as spec.priority or spec.tolerations[0].key)"
        )
    return path


def set_field(changed: ChangedCluster, change: SetField) -> ChangedCluster:
    """Give one field of an object a value."""
    old = find(changed.snapshot, change.target)
    if isinstance(old, CustomWorkload) and type(change.value) is int:
        units = KindTable(changed.snapshot.custom_resources).row_of(old).units
        if units and change.path == units:
            return with_units(changed, old, change.value)
    raw = _manifest(changed, old)
    _set_at_path(raw, path_of(change.path), change.value, change.path)
    return _with_manifest(changed, old, raw)


def patch(changed: ChangedCluster, change: Patch) -> ChangedCluster:
    """Patch an object."""
    for item in changed.snapshot.custom_resources:
        if isinstance(item, VolcanoJob) and change.target == f"Job/{item.key}":
            return _patch_minimums(changed, item, change.merge)
    old = find(changed.snapshot, change.target)
    return _with_manifest(changed, old, _merged(_manifest(changed, old), change.merge))


def _patch_minimums(changed: ChangedCluster, old: VolcanoJob, merge: Mapping[str, Any]) -> ChangedCluster:
    """Patch a Volcano Job. Only its minimums may change, because its pods are not created again."""
    raw, minimums = old.to_manifest(), {"min_available": True, "tasks": {"__all__": {"min_available"}}}
    excluded: dict[str, Any] = {"spec": minimums}
    patched = _merged(raw, merge)
    before, after = (read(VolcanoJob, each, "").model_dump(exclude=excluded) for each in (raw, patched))
    if before != after:
        raise KubestowError(f"{title(old)}: only the minAvailable of a Volcano Job and its tasks can change")
    return _with_manifest(changed, old, patched)


def _manifest(changed: ChangedCluster, item: Any) -> Any:
    """Return an object's manifest. A custom workload has its values at the paths that its row gives."""
    raw = item.to_manifest()
    if not isinstance(item, CustomWorkload):
        return raw
    row = KindTable(changed.snapshot.custom_resources).row_of(item)
    if not (row.has_replicas and item.spec.reduced_pod_sets and row.pod_sets[0].count):
        raise KubestowError(
            f"{title(item)} cannot be edited: its kind needs `manages` and the path of a count"
        )
    spec, paths = raw["spec"], row.pod_sets[0]
    raw["spec"] = {"suspend": item.spec.suspend or item.spec.dormant}
    values = {path: spec.get("rolloutLimits", {}).get(name) for name, path in row.rollout_paths.items()}
    values[paths.template] = spec["reducedPodSets"][0]["template"]
    values[paths.count[0]] = spec["reducedPodSets"][0]["count"]
    for path, value in values.items():
        _set_at_path(raw, path_of(path.partition("|")[0]), value, path)
    return raw


def _set_at_path(raw: Any, path: list[str | int], value: Any, label: str) -> None:
    """Set a value at a path, creating maps as needed; null deletes the existing value."""
    container = raw
    for step, after in itertools.pairwise(path):
        container = _child(container, step, [] if isinstance(after, int) else {}, label)
    last = path[-1]
    if isinstance(last, int):
        _child(container, last, None, label)
        if value is None:
            del container[last]
        else:
            container[last] = value
    elif not isinstance(container, dict):
        raise KubestowError(f"{label}: {last!r} is not inside a map")
    elif value is None:
        container.pop(last, None)
    else:
        container[last] = value


def _child(container: Any, step: str | int, empty: Any, label: str) -> Any:
    """Return the item at one step of a path, storing `empty` there first if it is missing.

    An index may be one past the end of a list, which appends. `label` is the whole path, for errors.
    """
    if isinstance(step, int):
        if not isinstance(container, list) or step > len(container):
            raise KubestowError(f"{label}: there is no item [{step}]")
        if step == len(container):
            container.append(empty)
        return container[step]
    if not isinstance(container, dict):
        raise KubestowError(f"{label}: {step!r} is not inside a map")
    if container.get(step) is None:
        container[step] = empty
    return container[step]


def _merged(raw: Any, merge: Any) -> Any:
    """Apply a JSON merge patch."""
    if not isinstance(merge, dict):
        return merge
    merged = dict(raw) if isinstance(raw, dict) else {}
    for key, value in merge.items():
        if value is None:
            merged.pop(key, None)
        else:
            merged[key] = _merged(merged.get(key), value)
    return merged


def _with_manifest(changed: ChangedCluster, old: Any, raw: Mapping[str, Any]) -> ChangedCluster:
    """Replace an object with the one parsed from a raw manifest."""
    kinds = KindTable(changed.snapshot.custom_resources)
    if isinstance(old, CustomWorkload):
        try:
            raw = to_custom_workload(raw, kinds)
        except PathError as error:
            raise InputError("", title(old), *error.args) from None
    for unknown in unknown_fields(type(old), raw):
        hint = f"; did you mean {unknown.nearest}?" if unknown.nearest else ""
        raise KubestowError(f"{title(old)}: {upstream_path(raw, unknown.path)}: unknown field{hint}")
    new = read(type(old), with_project_fields(dict(raw)), "")
    if (new.kind, new.key) != (old.kind, old.key):
        raise KubestowError(f"{title(old)}: kind, name and namespace cannot change")
    if isinstance(new, Pod):
        new = default_pod(new)
    check(new, "")
    if isinstance(new, (Pod, PodGroup, CompositePodGroup)):
        new = _admitted(changed, old, new)
    notes = list(changed.notes)
    # An edited template starts a rollout, for which the first original is kept. So does a field that the
    # model drops, such as an annotation.
    owner, edited = as_pod_owner(old, kinds), as_pod_owner(new, kinds)
    template = _template(new.to_manifest())
    is_edited = template != _template(old.to_manifest()) or _has_dropped_fields(_template(raw), template)
    if owner and owner.spec.template and is_edited:
        originals = {(old.kind, old.key): owner.spec.template, **changed.snapshot.original_templates}
        changed = replace(changed, snapshot=replace(changed.snapshot, original_templates=originals))
        if kinds.row_of(old).template_edit == "rejected" and not _is_mutable(changed.snapshot, old, new):
            notes.append(
                f"{title(old)}: the API server rejects this edit of the template; to apply it, delete the "
                f"{old.kind} and create it again, which restarts all its pods"
            )
    elif new == old:
        notes.append(f"{title(old)}: the change does not affect scheduling")
    changed = replace(
        changed, snapshot=with_object(changed.snapshot, old, new), notes=tuple(dict.fromkeys(notes))
    )
    if isinstance(new, Job) and new.spec.suspend != old.spec.suspend:
        return resized(changed, with_replicas(new, 0) if new.spec.suspend else new, desired_pods(new))
    if owner and edited and desired_pods(edited) != desired_pods(owner):
        check_count(desired_pods(edited))
        is_managed = Owners(changed.snapshot).of(edited)  # its controller restores the count
        return changed if is_managed else resized(changed, edited, desired_pods(edited))
    return changed


def _is_mutable(snapshot: Snapshot, old: object, new: object) -> bool:
    """Whether an edit changes only those parts of a template that a suspended Job may change.

    Source: kubernetes pkg/apis/batch/validation (validatePodTemplateUpdate); KEP-2926, KEP-5440.
    """
    if not (isinstance(old, Job) and isinstance(new, Job) and old.spec.suspend) or old.status.active:
        return False
    excluded: dict[str, Any] = dict.fromkeys(
        ("node_selector", "tolerations", "scheduling_gates", "affinity"), True
    )
    if snapshot.kube_version >= KubeVersion.V1_36:
        excluded["containers"] = excluded["init_containers"] = {"__all__": {"resources"}}
    elif old.status.succeeded or old.status.failed:  # it must never have started
        return False

    def immutable_parts(spec: PodSpec) -> object:
        affinity = spec.affinity or Affinity()
        return spec.model_dump(exclude=excluded), affinity.pod_affinity, affinity.pod_anti_affinity

    return immutable_parts(old.spec.template.spec) == immutable_parts(new.spec.template.spec)


def _template(raw: Mapping[str, Any]) -> Any:
    spec = raw.get("spec") or {}
    return [part.get("template") for part in spec.get("reducedPodSets", [spec])]


def _has_dropped_fields(raw: Any, parsed: Any) -> bool:
    """Whether part of a manifest has a field that it lacks after parsing."""
    if isinstance(raw, dict) and isinstance(parsed, dict):
        return any(key not in parsed or _has_dropped_fields(raw[key], parsed[key]) for key in raw)
    return isinstance(raw, list) and isinstance(parsed, list) and any(map(_has_dropped_fields, raw, parsed))


def _admitted(changed: ChangedCluster, old: Any, new: Any) -> Any:
    """Resolve the priority of a pod or group whose class has changed."""
    spec = new.spec
    if spec.priority_class_name != old.spec.priority_class_name:
        update = {
            field: None
            for field in ("priority", "preemption_policy")
            if getattr(spec, field) == getattr(old.spec, field)
        }
        new = new.model_copy(update={"spec": spec.model_copy(update=update)})
    return admit(new, PriorityClasses(changed.snapshot.priority_classes), keeps_guard=True)
