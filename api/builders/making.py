"""Convert a builder's manifest to an object, with the manifest reader's errors."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...models.kubernetes.meta import KubeObject
from ...models.validation.reading import read

if TYPE_CHECKING:
    from .values import Document


def build_object[T: KubeObject](model: type[T], document: Document) -> T:
    """Convert a manifest to an object.

    Raises
    ------
    InputError
        If a field has the wrong type or an unknown value.
    """
    return read(model, {"kind": model.__name__, **document}, "")
