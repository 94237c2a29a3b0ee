"""A set of steps as changes for `kubestow what-if`, so that both describe the same round.

All field changes are applied to the snapshot first; each changed object then becomes one JSON merge patch.
"""

from __future__ import annotations

from dataclasses import fields
from typing import TYPE_CHECKING, Any

from ....models.inputs.changes import ChangeSet, Patch
from ....models.kubernetes.meta import KubeObject

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from ....models.snapshot import Snapshot
    from .step import Step


def change_set_of(
    snapshot: Snapshot,
    steps: Iterable[Step],
    name: str,
    node_groups: tuple[Mapping[str, Any], ...] = (),
) -> ChangeSet:
    """Return steps as changes: patches first, then the changes that go beyond fields."""
    chosen = list(steps)
    changes = tuple(step.change for step in chosen if step.change is not None)
    adds_nodes = any("addNodes" in change.document() for change in changes)
    return ChangeSet(
        name=name,
        node_groups=node_groups if adds_nodes else (),
        changes=(*_patches(snapshot, changed_fields(snapshot, chosen)), *changes),
    )


def changed_fields(snapshot: Snapshot, steps: Sequence[Step]) -> Snapshot:
    """Return the snapshot in which the fields are changed that steps change."""
    for step in steps:
        if step.lift is not None:
            snapshot = step.lift(snapshot)
    return snapshot


def _patches(before: Snapshot, after: Snapshot) -> Iterator[Patch]:
    for field in fields(before):
        old, new = getattr(before, field.name), getattr(after, field.name)
        if old is new or not isinstance(old, tuple):
            continue
        for one, other in zip(old, new, strict=True):
            if one is not other and isinstance(one, KubeObject) and one != other:
                yield Patch(f"{one.kind}/{one.key}", difference(one.to_manifest(), other.to_manifest()))


def difference(old: Mapping[str, Any], new: Mapping[str, Any]) -> dict[str, Any]:
    """Return the JSON merge patch (RFC 7386) that makes one object of another; lists change as a whole."""
    found: dict[str, Any] = {key: None for key in old if key not in new}
    for key, value in new.items():
        before = old.get(key)
        if value == before and key in old:
            continue
        if isinstance(value, dict) and isinstance(before, dict):
            found[key] = difference(before, value)
        else:
            found[key] = value
    return found
