"""Validate the metadata, label selectors and node selectors of new objects.

Sources: apimachinery pkg/api/validation (objectmeta.go), meta/v1/validation; kubernetes
pkg/apis/core/validation.
"""

from collections.abc import Sequence

from ...kubernetes.label_selectors import LabelSelector, NodeSelector, NodeSelectorTerm
from ...kubernetes.meta import ObjectMeta, OwnerReference
from ..faults import FieldError, FieldErrors
from .names import (
    Rule,
    annotation_key_error,
    driver_name_error,
    format_errors,
    label_errors,
    label_value_error,
    list_format_errors,
    object_name_error,
    qualified_name_error,
    short_name_error,
)

_MAX_ANNOTATION_BYTES = 256 * 1024

# The kinds whose names follow a stricter rule than `object_name_error`.
_NAME_RULES: dict[str, Rule] = {
    "Namespace": short_name_error,
    "Service": short_name_error,
    "StatefulSet": short_name_error,
    "CSIDriver": driver_name_error,
}


def new_metadata_errors(meta: ObjectMeta, kind: str) -> FieldErrors:
    """Validate a new object's metadata."""
    yield from format_errors(meta.name, _NAME_RULES.get(kind, object_name_error), "metadata.name")
    yield from format_errors(meta.namespace, short_name_error, "metadata.namespace")
    yield from map_errors(meta, "metadata")
    yield from _owner_errors(meta.owner_references, "metadata.ownerReferences")


def map_errors(meta: ObjectMeta, path: str) -> FieldErrors:
    """Validate labels and annotations, of an object or of a template of one."""
    yield from label_errors(meta.labels, f"{path}.labels")
    for key in meta.annotations:
        if problem := annotation_key_error(key):
            yield FieldError(f"{path}.annotations", problem)
    n_bytes = sum(len((key + value).encode(errors="replace")) for key, value in meta.annotations.items())
    if n_bytes > _MAX_ANNOTATION_BYTES:
        yield FieldError(f"{path}.annotations", "must have at most 256 KiB")


def _owner_errors(owners: Sequence[OwnerReference], path: str) -> FieldErrors:
    for index, owner in enumerate(owners):
        for name, value in (("kind", owner.kind), ("name", owner.name)):
            if not value:
                yield FieldError(f"{path}[{index}].{name}", "required")
    controllers = [index for index, owner in enumerate(owners) if owner.controller]
    if len(controllers) > 1:
        yield FieldError(f"{path}[{controllers[1]}].controller", "must be true for one owner only")


def new_selector_errors(selector: LabelSelector | None, path: str) -> FieldErrors:
    """Find labels in a selector that no object can have."""
    if selector is None:
        return
    yield from label_errors(selector.match_labels, f"{path}.matchLabels")
    for index, item in enumerate(selector.match_expressions):
        where = f"{path}.matchExpressions[{index}]"
        yield from format_errors(item.key, qualified_name_error, f"{where}.key")
        yield from list_format_errors(item.values, label_value_error, f"{where}.values")


def new_node_term_errors(term: NodeSelectorTerm, path: str, *, values: bool) -> FieldErrors:
    """Find invalid label keys and node names in a term, and invalid label values if `values` is set."""
    for index, item in enumerate(term.match_expressions):
        where = f"{path}.matchExpressions[{index}]"
        yield from format_errors(item.key, qualified_name_error, f"{where}.key")
        if values:
            yield from list_format_errors(item.values, label_value_error, f"{where}.values")
    for index, item in enumerate(term.match_fields):
        yield from list_format_errors(item.values, object_name_error, f"{path}.matchFields[{index}].values")


def new_node_selector_errors(selector: NodeSelector | None, path: str) -> FieldErrors:
    """Find labels and names in a node selector that no node can have."""
    if selector is None:
        return
    for index, term in enumerate(selector.node_selector_terms):
        yield from new_node_term_errors(term, f"{path}.nodeSelectorTerms[{index}]", values=True)
