"""Remove driver settings and free text, which can hold credentials, from every saved snapshot."""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from ...models.kubernetes.kinds import model_of
from ..parsing.field_pruning import pruned
from .roles import DROP, role_of


def without_secrets(objects: Iterable[Mapping[str, Any]]) -> Iterator[dict[str, Any]]:
    """Yield the objects with only the fields that scheduling uses."""
    for raw in objects:
        if model := model_of(raw):
            yield pruned(model, raw, lambda owner, field: role_of(owner, field) == DROP)
