"""Validate a new pod's placement rules: tolerations, topology spread constraints and affinities.

Source: kubernetes pkg/apis/core/validation.
"""

from collections.abc import Mapping, Sequence

from ...kubernetes.affinity import Affinity, NodeAffinity, PodAffinity, PodAffinityTerm
from ...kubernetes.label_selectors import LabelSelector
from ...kubernetes.pod import PodSpec, Toleration, TopologySpreadConstraint
from ..faults import FieldError, FieldErrors
from .metadata import new_node_selector_errors, new_node_term_errors, new_selector_errors
from .names import (
    decimal_integer_error,
    format_errors,
    label_errors,
    label_value_error,
    list_format_errors,
    qualified_name_error,
    short_name_error,
)

_REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
_PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"


def new_placement_errors(spec: PodSpec, labels: Mapping[str, str] | None, path: str) -> FieldErrors:
    """Validate a pod's placement constraints.

    Parameters
    ----------
    spec : PodSpec
    labels : mapping, optional
        The labels of a pod whose `matchLabelKeys` are still to be merged into its selectors; None for a
        template, and for a pod in which they are merged already.
    path : str
    """
    if spec.node_selector:
        yield from label_errors(spec.node_selector, f"{path}.nodeSelector")
    if spec.tolerations:
        yield from _toleration_errors(spec.tolerations, f"{path}.tolerations")
    for index, item in enumerate(spec.topology_spread_constraints):
        yield from _spread_errors(item, labels, f"{path}.topologySpreadConstraints[{index}]")
    if spec.affinity is not None:
        yield from _affinity_errors(spec.affinity, labels, f"{path}.affinity")


def _toleration_errors(tolerations: Sequence[Toleration], path: str) -> FieldErrors:
    for index, item in enumerate(tolerations):
        where = f"{path}[{index}]"
        yield from format_errors(item.key, qualified_name_error, f"{where}.key")
        if item.operator == "Equal":
            yield from format_errors(item.value, label_value_error, f"{where}.value")
        elif item.operator in ("Lt", "Gt") and (problem := decimal_integer_error(item.value)):
            yield FieldError(f"{where}.value", problem)


def _merged_key_errors(
    selector: LabelSelector | None, keys: Sequence[str], labels: Mapping[str, str] | None, path: str
) -> FieldErrors:
    """Find keys that are both in a selector and in `matchLabelKeys` (KEP-3243, KEP-3633)."""
    yield from list_format_errors(keys, qualified_name_error, path)
    if selector is None or not keys:
        return
    selector_keys = [*selector.match_labels, *(item.key for item in selector.match_expressions)]
    for index, key in enumerate(keys):
        # The API server first adds the key to the selector, if the pod has that label, and then validates.
        if labels is not None and key in labels:
            selector_keys.append(key)
        if selector_keys.count(key) > 1:
            yield FieldError(f"{path}[{index}]", f"{key!r} is in the labelSelector too")


def _spread_errors(
    item: TopologySpreadConstraint, labels: Mapping[str, str] | None, path: str
) -> FieldErrors:
    yield from new_selector_errors(item.label_selector, f"{path}.labelSelector")
    yield from _merged_key_errors(
        item.label_selector, item.match_label_keys, labels, f"{path}.matchLabelKeys"
    )


def _affinity_errors(affinity: Affinity, labels: Mapping[str, str] | None, path: str) -> FieldErrors:
    yield from new_node_affinity_errors(affinity.node_affinity, f"{path}.nodeAffinity")
    yield from _pod_affinity_errors(affinity.pod_affinity, labels, f"{path}.podAffinity")
    yield from _pod_affinity_errors(affinity.pod_anti_affinity, labels, f"{path}.podAntiAffinity")


def new_node_affinity_errors(affinity: NodeAffinity | None, path: str) -> FieldErrors:
    """Validate a node affinity; the values of preferred terms are not checked."""
    if affinity is None:
        return
    yield from new_node_selector_errors(affinity.required, f"{path}.{_REQUIRED}")
    for index, item in enumerate(affinity.preferred):
        where = f"{path}.{_PREFERRED}[{index}].preference"
        yield from new_node_term_errors(item.preference, where, values=False)


def _pod_affinity_errors(
    affinity: PodAffinity | None, labels: Mapping[str, str] | None, path: str
) -> FieldErrors:
    if affinity is None:
        return
    for index, term in enumerate(affinity.required):
        yield from _pod_term_errors(term, labels, f"{path}.{_REQUIRED}[{index}]")
    for index, item in enumerate(affinity.preferred):
        where = f"{path}.{_PREFERRED}[{index}].podAffinityTerm"
        yield from _pod_term_errors(item.pod_affinity_term, labels, where)


def _pod_term_errors(term: PodAffinityTerm, labels: Mapping[str, str] | None, path: str) -> FieldErrors:
    yield from format_errors(term.topology_key, qualified_name_error, f"{path}.topologyKey")
    yield from list_format_errors(term.namespaces, short_name_error, f"{path}.namespaces")
    yield from new_selector_errors(term.label_selector, f"{path}.labelSelector")
    yield from new_selector_errors(term.namespace_selector, f"{path}.namespaceSelector")
    yield from _merged_key_errors(
        term.label_selector, term.match_label_keys, labels, f"{path}.matchLabelKeys"
    )
    yield from list_format_errors(term.mismatch_label_keys, qualified_name_error, f"{path}.mismatchLabelKeys")
