"""Rules that several kinds share: metadata, label selectors, node selectors.

Source: apimachinery meta/v1/validation, kubernetes pkg/apis/core/validation. Formats of names and labels
are not checked: no scheduling rule depends on them.
"""

from ..kubernetes.label_selectors import (
    LabelSelector,
    NodeSelector,
    NodeSelectorRequirement,
    NodeSelectorTerm,
)
from ..kubernetes.meta import ObjectMeta
from .faults import FieldError, FieldErrors, required_text


def metadata_errors(meta: ObjectMeta) -> FieldErrors:
    """Validate an object's metadata."""
    yield from required_text(meta.name, "metadata.name")


def label_selector_errors(selector: LabelSelector | None, path: str) -> FieldErrors:
    """Validate a label selector."""
    if selector is None:
        return
    for index, item in enumerate(selector.match_expressions):
        where = f"{path}.matchExpressions[{index}]"
        yield from required_text(item.key, f"{where}.key")
        yield from _value_errors(item.operator, item.values, where)


def _value_errors(operator: str, values: tuple[str, ...], path: str) -> FieldErrors:
    if operator in ("In", "NotIn") and not values:
        yield FieldError(f"{path}.values", f"required with operator {operator}")
    elif operator in ("Exists", "DoesNotExist") and values:
        yield FieldError(f"{path}.values", f"must be empty with operator {operator}")


def _node_condition_errors(item: NodeSelectorRequirement, path: str) -> FieldErrors:
    yield from required_text(item.key, f"{path}.key")
    yield from _value_errors(item.operator, item.values, path)
    if item.operator in ("Gt", "Lt") and len(item.values) != 1:
        yield FieldError(f"{path}.values", f"must be exactly one value with operator {item.operator}")


def _node_field_errors(item: NodeSelectorRequirement, path: str) -> FieldErrors:
    if item.key != "metadata.name":
        yield FieldError(f"{path}.key", f"must be metadata.name, not {item.key!r}")
    if item.operator not in ("In", "NotIn"):
        yield FieldError(f"{path}.operator", f"must be In or NotIn for a field, not {item.operator!r}")
    elif len(item.values) != 1:
        yield FieldError(
            f"{path}.values", f"must be exactly one value with operator {item.operator} for a field"
        )


def node_term_errors(term: NodeSelectorTerm, path: str) -> FieldErrors:
    """Validate one term of a node selector; a term without conditions is legal."""
    for index, item in enumerate(term.match_expressions):
        yield from _node_condition_errors(item, f"{path}.matchExpressions[{index}]")
    for index, item in enumerate(term.match_fields):
        yield from _node_field_errors(item, f"{path}.matchFields[{index}]")


def node_selector_errors(selector: NodeSelector | None, path: str) -> FieldErrors:
    """Validate a node selector."""
    if selector is None:
        return
    if not selector.node_selector_terms:
        yield FieldError(f"{path}.nodeSelectorTerms", "must have at least one term")
    for index, term in enumerate(selector.node_selector_terms):
        yield from node_term_errors(term, f"{path}.nodeSelectorTerms[{index}]")
