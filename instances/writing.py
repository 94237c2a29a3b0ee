"""Write a snapshot as JSON manifests."""

from dataclasses import fields
from typing import Any

import orjson

from ..models.kubernetes.meta import KubeObject
from ..models.kubernetes.snapshot_info import SnapshotInfo
from ..models.snapshot import Snapshot


def snapshot_json(snapshot: Snapshot) -> bytes:
    """Return a List of the fields that affect scheduling, which reads back as the same round."""
    groups = (value for f in fields(snapshot) if isinstance(value := getattr(snapshot, f.name), tuple))
    objects = [item for group in groups for item in group if isinstance(item, KubeObject)]
    items: list[dict[str, Any]] = [item.to_manifest() for item in objects]
    items += configuration_manifests(snapshot)
    return orjson.dumps(
        {"apiVersion": "v1", "kind": "List", "items": [*items, SnapshotInfo.raw(snapshot.now)]}
    )


def configuration_manifests(snapshot: Snapshot) -> list[dict[str, Any]]:
    """Return the KubeSchedulerConfiguration as it was given, if there is one."""
    if snapshot.configuration is None:
        return []
    head = {"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration"}
    return [head | snapshot.configuration.model_dump(mode="json", by_alias=True, exclude_unset=True)]
