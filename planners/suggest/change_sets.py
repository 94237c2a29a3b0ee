"""Convert a set of `suggest`'s steps, its elementary changes, into a `ChangeSet` for `kubestow what-if`.

A user can thus reproduce a suggestion's round with that command. Steps that change fields have a function,
`lift`, that edits a snapshot. These are applied first, and each changed object then becomes one JSON merge
patch.
"""

from __future__ import annotations

from dataclasses import fields
from typing import TYPE_CHECKING, Any

from ...models.inputs.changes import ChangeSet, Patch
from ...models.kubernetes.meta import KubeObject

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ...models.snapshot import Snapshot
    from .step import Step, StepInputs


def change_set_of(inputs: StepInputs, steps: Sequence[Step], name: str = "trial") -> ChangeSet:
    """Return the steps as a change set: patches first, then other changes such as added nodes."""
    snapshot = inputs.snapshot
    changes = tuple(step.change for step in steps if step.change is not None)
    changes += tuple(each for step in steps for each in step.consequences if each not in changes)
    adds_nodes = any("addNodes" in change.document() for change in changes)
    return ChangeSet(
        name=name,
        node_groups=inputs.node_groups if adds_nodes else (),
        changes=(*_patches(snapshot, changed_fields(snapshot, steps)), *changes),
    )


def changed_fields(snapshot: Snapshot, steps: Sequence[Step]) -> Snapshot:
    """Return the snapshot with the field changes of the steps applied."""
    for step in steps:
        if step.lift is not None:
            snapshot = step.lift(snapshot)
    return snapshot


def _patches(before: Snapshot, after: Snapshot) -> Iterator[Patch]:
    """Yield a patch for each object that differs between two snapshots with the same objects."""
    for field in fields(before):
        old, new = getattr(before, field.name), getattr(after, field.name)
        if old is new or not isinstance(old, tuple):
            continue
        for old_object, new_object in zip(old, new, strict=True):
            if (
                old_object is not new_object
                and isinstance(old_object, KubeObject)
                and old_object != new_object
            ):
                yield Patch(
                    f"{old_object.kind}/{old_object.key}",
                    difference(old_object.to_manifest(), new_object.to_manifest()),
                )


def difference(old: Mapping[str, Any], new: Mapping[str, Any]) -> dict[str, Any]:
    """Return the JSON merge patch (RFC 7386) that turns `old` into `new`; lists are replaced whole."""
    patch: dict[str, Any] = {key: None for key in old if key not in new}
    for key, value in new.items():
        before = old.get(key)
        if value == before and key in old:
            continue
        if isinstance(value, dict) and isinstance(before, dict):
            patch[key] = difference(before, value)
        else:
            patch[key] = value
    return patch
