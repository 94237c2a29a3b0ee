"""Convert between a simulation's object store and a `Snapshot` of one instant."""

from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime
from typing import Any

from ..framework.events.objects import ObjectStore
from ..models.kubernetes.kinds import object_model
from ..models.kubernetes.meta import KubeObject
from ..models.snapshot import OBJECT_FIELDS, Snapshot


def objects_of(snapshot: Snapshot) -> Iterator[KubeObject]:
    """Yield all objects of a snapshot, kind by kind."""
    for field in OBJECT_FIELDS.values():
        yield from getattr(snapshot, field)


def snapshot_of_store(objects: ObjectStore, base: Snapshot, now: datetime, **other: Any) -> Snapshot:
    """Return the store's objects as a snapshot.

    Parameters
    ----------
    objects : ObjectStore
    base : Snapshot
        Supplies the name, the feature gates and the scheduler configuration.
    now : datetime
    **other
        Snapshot fields to override.
    """
    fields: dict[str, Any] = {
        name: tuple(objects.all(object_model(kind)))
        for kind, name in OBJECT_FIELDS.items()
        if name not in other
    }
    return replace(base, now=now, **fields, **other)
