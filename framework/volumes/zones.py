"""The zones and regions that a volume's labels name.

Source: cloud-provider volume/helpers/zones.go.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ...models.kubernetes.node import ZONE
from .migration import OLD_REGION, OLD_ZONE, REGION, ZONE_SEPARATOR

if TYPE_CHECKING:
    from ...models.kubernetes.storage import PersistentVolume

LABELS: Final[tuple[str, ...]] = (OLD_ZONE, OLD_REGION, ZONE, REGION)

Zones = tuple[str, frozenset[str]]
"""A zone or region label, and its values."""


def zones_of(volume: PersistentVolume) -> tuple[Zones, ...]:
    """Return a volume's zone and region labels with the values of each; malformed labels are skipped."""
    zones: list[Zones] = []
    for key in LABELS:
        places = [place.strip() for place in volume.metadata.labels.get(key, "").split(ZONE_SEPARATOR)]
        if all(places):
            zones.append((key, frozenset(places)))
    return tuple(zones)
