"""The Kubernetes objects of a fleet, with the metadata that an API server adds."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Any, Final
from uuid import UUID

if TYPE_CHECKING:
    from random import Random

    from ..base_round import Manifest

_START: Final = datetime(2026, 3, 1, tzinfo=UTC)


class ObjectList:
    """Objects in the order of their creation, one second apart."""

    def __init__(self, rng: Random) -> None:
        self.items: list[Manifest] = []
        self._rng = rng
        self._keys: set[tuple[str, str, str]] = set()

    def __len__(self) -> int:
        return len(self.items)

    def add(self, api_version: str, kind: str, name: str, namespace: str = "", **fields: Any) -> Manifest:
        """Add an object, after its namespace if that is new."""
        if namespace and not self.has("Namespace", namespace):
            self.add("v1", "Namespace", namespace)
        created = _START + timedelta(seconds=len(self))
        metadata = {"name": name, "uid": self.new_uid(), "creationTimestamp": f"{created:%Y-%m-%dT%H:%M:%SZ}"}
        if namespace:
            metadata["namespace"] = namespace
        self._keys.add((kind, name, namespace))
        self.items.append({"apiVersion": api_version, "kind": kind, "metadata": metadata, **fields})
        return self.items[-1]

    def has(self, kind: str, name: str, namespace: str = "") -> bool:
        """Whether an object was added."""
        return (kind, name, namespace) in self._keys

    def new_uid(self) -> str:
        """Draw a UID."""
        return str(UUID(int=self._rng.getrandbits(128), version=4))
