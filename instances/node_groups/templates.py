"""Templates of node groups, as `what-if` and `suggest` add nodes of them (docs/provision.md, "Formats").

A file gives them in one of the catalogue formats, or as Kubernetes objects: a Node for each group, with its
ResourceSlices and CSINode.
"""

from __future__ import annotations

from typing import Any, Final

from ..parsing.documents import read_documents
from ..parsing.files import read_files
from ..parsing.raw_objects import to_json_value
from .bundled import locate
from .file import KIND, read_catalogue

_FIELDS: Final = frozenset({"nodeGroups", "autoscaler"})


def load_templates(path: str) -> tuple[dict[str, Any], ...]:
    """Read a file, or bundled node groups by name: Kubernetes objects, of which a Node is a template.

    Raises
    ------
    InputError
        If a file cannot be read. Kubernetes objects in a file are validated when they are used.
    """
    objects: list[dict[str, Any]] = []
    for file, content in read_files([locate(path)]):
        for raw in read_documents(file, content):
            document = to_json_value(raw)
            if _is_catalogue(document):
                offers = read_catalogue(file, document).offers
                objects += (dict(item) for offer in offers for item in offer.objects)
                continue
            items = document.get("items") if isinstance(document, dict) else None
            if isinstance(items, list):
                objects += items
            elif document is not None:
                objects.append(document)
    return tuple(objects)


def _is_catalogue(document: Any) -> bool:
    """Whether a document is a node catalogue; a list is Karpenter's format."""
    if isinstance(document, dict):
        return document.get("kind") == KIND or not _FIELDS.isdisjoint(document)
    return isinstance(document, list)
