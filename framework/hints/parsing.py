"""Selector checks for hint functions, which fail on the same invalid selectors as upstream's.

Source: k8s.io/apimachinery pkg/labels/selector.go (NewRequirement), component-helpers
scheduling/corev1/nodeaffinity.
"""

from collections.abc import Iterable

from ...models.kubernetes.label_selectors import (
    LabelSelector,
    NodeSelector,
    NodeSelectorTerm,
    int64,
)
from ...models.validation.creation.names import label_value_error, qualified_name_error
from .base import HintError


def _check(key: str, operator: str, values: Iterable[str]) -> None:
    values = tuple(values)
    if qualified_name_error(key):
        raise HintError(f"{key!r} is not a valid label key")
    if operator in ("In", "NotIn") and not values:
        raise HintError(f"{operator} on {key} has no values")
    if operator in ("Exists", "DoesNotExist") and values:
        raise HintError(f"{operator} on {key} has values")
    if operator in ("Gt", "Lt") and not (len(values) == 1 and int64(values[0]) is not None):
        raise HintError(f"{operator} on {key} requires an integer")
    for value in values:
        if label_value_error(value):
            raise HintError(f"{value!r} is not a valid label value")


def require_parsable(*selectors: LabelSelector | None) -> None:
    """Check label selectors.

    Raises
    ------
    HintError
        If upstream cannot parse one.
    """
    for selector in filter(None, selectors):
        for item in selector.compiled.requirements:
            _check(item.key, item.operator, item.values)


def _check_term(term: NodeSelectorTerm) -> None:
    for item in term.match_expressions:
        _check(item.key, item.operator, item.values)
    for field in term.match_fields:
        if field.operator not in ("In", "NotIn") or len(field.values) != 1:
            raise HintError(f"the field {field.key} requires exactly one value")


def matches_node(selector: NodeSelector, labels: dict[str, str], name: str) -> bool:
    """Whether a node satisfies any term.

    Raises
    ------
    HintError
        If no term that can be parsed matches and another one cannot be parsed.
    """
    unreadable: HintError | None = None
    for term in selector.node_selector_terms:
        if term.is_empty:
            continue
        try:
            _check_term(term)
        except HintError as error:
            unreadable = error
        else:
            if term.matches(labels, name):
                return True
    if unreadable is not None:
        raise unreadable
    return False
