"""Find a snapshot's objects by kubectl-style references: `deploy/web`, `pod/shop/web-0`."""

from __future__ import annotations

from dataclasses import replace
from functools import cache
from typing import TYPE_CHECKING, Any

from ...models.errors import KubestowError
from ...models.kubernetes.custom import CustomResource
from ...models.kubernetes.custom_workloads import CustomWorkload
from ...models.kubernetes.kai import KaiQueue
from ...models.kubernetes.kinds import object_model
from ...models.kubernetes.kueue_queues import ClusterQueue, Cohort
from ...models.kubernetes.short_names import SHORT_NAMES, is_name_of_kind
from ...models.snapshot import OBJECT_FIELDS, Snapshot
from ...models.validation import title

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ...models.kubernetes.meta import KubeObject


@cache
def _kinds_by_name() -> dict[str, tuple[type[KubeObject], str]]:
    """Map each lower-case name of a kind to its model and snapshot field."""
    kinds: dict[str, tuple[type[KubeObject], str]] = {}
    for kind, field in OBJECT_FIELDS.items():
        plural = field.replace("_", "")  # the field `stateful_sets` gives kubectl's "statefulsets"
        kinds[kind.lower()] = kinds[plural] = (object_model(kind), field)
    # `find` compares kinds, so KaiQueue also finds Volcano's queues, whose kind is Queue too.
    for queue in (ClusterQueue, Cohort, KaiQueue):
        kind = queue.model_fields["kind"].default.lower()
        kinds[kind] = kinds[f"{kind}s"] = (queue, "custom_resources")
    return kinds | {
        short: kinds[kind.lower()] for short, kind in SHORT_NAMES.items() if kind.lower() in kinds
    }


def has_kind_prefix(reference: str, custom: Iterable[KubeObject] = ()) -> bool:
    """Whether a reference has the form `KIND/NAME`, for a built-in kind or that of a `custom` object."""
    kind, slash, _ = reference.partition("/")
    is_built_in = kind.partition(".")[0].lower() in _kinds_by_name()
    return bool(slash) and (is_built_in or any(is_name_of_kind(kind, item.kind) for item in custom))


def field_of(item: KubeObject) -> str:
    """Return the field of a snapshot that holds an object's kind."""
    return "custom_resources" if isinstance(item, CustomResource) else _kinds_by_name()[item.kind.lower()][1]


def find(snapshot: Snapshot, reference: str, kinds: tuple[str, ...] = ()) -> Any:
    """Return the object that a reference names.

    Without a namespace it is the only one of that name, else the one in `default`.

    Parameters
    ----------
    snapshot : Snapshot
    reference : str
        `KIND/NAME`, `KIND/NAMESPACE/NAME`, or `KIND NAMESPACE/NAME`. A pod needs no kind.
    kinds : tuple of str
        The allowed kinds; empty allows all.

    Raises
    ------
    KubestowError
        If there is none, or more than one.
    """
    if not kinds or "Pod" in kinds:
        try:
            return _find_with_kind(snapshot, reference, kinds)
        except KubestowError:
            # A namespace may have the name of a kind, as in `jobs/web-0`.
            names_pod = any(reference in (pod.key, pod.name) for pod in snapshot.pods)
            if not names_pod and (kinds != ("Pod",) or has_kind_prefix(reference.replace(" ", "/"))):
                raise
        reference = f"pod/{reference}"
    return _find_with_kind(snapshot, reference, kinds)


def _find_with_kind(snapshot: Snapshot, reference: str, kinds: tuple[str, ...]) -> Any:
    kind, _, key = reference.strip().replace(" ", "/", 1).partition("/")
    workloads = (item for item in snapshot.custom_resources if isinstance(item, CustomWorkload))
    items: list[KubeObject] = [item for item in workloads if is_name_of_kind(kind, item.kind)]
    model, field = _kinds_by_name().get(kind.partition(".")[0].lower(), (CustomWorkload, ""))
    if not (items or field) or not key.strip("/"):
        raise KubestowError(f"{reference!r} is not an object reference, such as deploy/web or pod/shop/web-0")
    kind_name = items[0].kind if items else model.model_fields["kind"].default
    if kinds and kind_name not in kinds:
        raise KubestowError(f"{reference!r} must be a {' or '.join(kinds)}")
    items += getattr(snapshot, field, ())
    is_key = "/" in key or not model.namespaced
    matches = [
        item for item in items if (item.key if is_key else item.name) == key and item.kind == kind_name
    ]
    if len(matches) > 1:
        matches = [item for item in matches if item.namespace == "default"] or matches
    if not matches:
        raise KubestowError(f"there is no {kind_name} {key} in the input")
    if len(matches) > 1:
        raise KubestowError(f"{reference!r} is ambiguous: {' or '.join(title(item) for item in matches)}")
    return matches[0]


def with_object(snapshot: Snapshot, old: KubeObject, new: Any) -> Snapshot:
    """Return a snapshot with one object replaced."""
    field = field_of(old)
    items = tuple(new if item is old else item for item in getattr(snapshot, field))
    update: Any = {field: items}
    return replace(snapshot, **update)
