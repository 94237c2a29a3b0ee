"""Remove driver settings and free text, which can hold credentials, from every saved snapshot."""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final

from pydantic import BaseModel

from ...models.kubernetes.kinds import model_of
from ...models.kubernetes.snapshot_info import SnapshotInfo
from ..parsing.field_pruning import pruned
from .roles import DROP, role_of

_NO_CONFIG: Final = (
    "the snapshot omits DRA driver configuration, so device allocations planned from it lack it"
)


def without_secrets(objects: Iterable[Mapping[str, Any]]) -> Iterator[dict[str, Any]]:
    """Yield the objects with only the fields that scheduling uses."""
    dropped: set[str] = set()

    def drop(model: type[BaseModel], field: str) -> bool:
        unused = role_of(model, field) == DROP
        if unused:
            dropped.add(field)
        return unused

    for raw in objects:
        if model := model_of(raw):
            yield pruned(model, raw, drop)
    if "config" in dropped:
        head = SnapshotInfo().model_dump(by_alias=True, include={"api_version", "kind"})
        yield {**head, "metadata": {"name": "no-driver-configuration"}, "notes": [_NO_CONFIG]}
