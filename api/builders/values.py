"""Label keys, selectors and timestamps for builders."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from collections.abc import Mapping

type Document = "dict[str, Any]"
"""An object in manifest form."""

NOW: Final = datetime(2026, 3, 1, 12, 0, tzinfo=UTC)
"""The time of every round that is built."""

KEYS: Final = {
    "zone": "topology.kubernetes.io/zone",
    "region": "topology.kubernetes.io/region",
    "hostname": "kubernetes.io/hostname",
}
"""Well-known keys of labels by their short names."""

REQUIRED: Final = "requiredDuringSchedulingIgnoredDuringExecution"
PREFERRED: Final = "preferredDuringSchedulingIgnoredDuringExecution"


def key(name: str) -> str:
    """Expand an abbreviated label key."""
    return KEYS.get(name, name)


def ago(minutes: float) -> str:
    """Format a time before the round as an API timestamp."""
    return (NOW - timedelta(minutes=minutes)).strftime("%Y-%m-%dT%H:%M:%SZ")


def selector(labels: Mapping[str, Any] | None) -> Document | None:
    """Return a label selector. A map of labels becomes `matchLabels`; None and selectors are unchanged."""
    if labels is None:
        return None
    if {"matchLabels", "matchExpressions"} & labels.keys():
        return dict(labels)
    return {"matchLabels": dict(labels)}


def ensure_path(document: Document, *names: str) -> Document:
    """Return the part of a manifest at a path, creating it if needed."""
    for name in names:
        document = document.setdefault(name, {})
    return document
