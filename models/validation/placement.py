"""Validate a pod's placement rules: tolerations, topology spread constraints and affinities.

Source: kubernetes pkg/apis/core/validation (ValidateTolerations, validateTopologySpreadConstraints,
validateAffinity); KEP-3022 for minDomains, KEP-3990 for fallbackCriteria.
"""

from collections.abc import Sequence

from ..kubernetes.affinity import Affinity, NodeAffinity, PodAffinity, PodAffinityTerm
from ..kubernetes.pod import Toleration, TopologySpreadConstraint
from .common import label_selector_errors, node_selector_errors, node_term_errors
from .faults import FieldError, FieldErrors, required_text, unique, within


def toleration_errors(tolerations: Sequence[Toleration], path: str) -> FieldErrors:
    """Validate a pod's tolerations."""
    for index, item in enumerate(tolerations):
        where = f"{path}[{index}]"
        if not item.key and item.operator != "Exists":
            yield FieldError(
                f"{where}.operator", "must be Exists when the key is empty (which means all taints)"
            )
        if item.operator == "Exists" and item.value:
            yield FieldError(f"{where}.value", "must be empty with operator Exists")
        if item.toleration_seconds is not None and item.effect != "NoExecute":
            yield FieldError(f"{where}.effect", "must be NoExecute if tolerationSeconds is set")


def spread_errors(constraints: Sequence[TopologySpreadConstraint], path: str) -> FieldErrors:
    """Validate topology spread constraints."""
    for index, item in enumerate(constraints):
        yield from _one_spread_errors(item, f"{path}[{index}]")
    pairs: set[tuple[str, str]] = set()
    for index, item in enumerate(constraints):
        pair = (item.topology_key, item.when_unsatisfiable)
        if pair in pairs:
            yield FieldError(
                f"{path}[{index}].topologyKey",
                f"duplicate {item.topology_key!r}: there is already a {item.when_unsatisfiable} constraint "
                "for this key",
            )
        pairs.add(pair)


def _one_spread_errors(item: TopologySpreadConstraint, path: str) -> FieldErrors:
    if item.max_skew <= 0:
        yield FieldError(f"{path}.maxSkew", f"must be greater than 0, not {item.max_skew}")
    yield from required_text(item.topology_key, f"{path}.topologyKey")
    if item.min_domains is not None:
        if item.min_domains <= 0:
            yield FieldError(f"{path}.minDomains", f"must be greater than 0, not {item.min_domains}")
        if not item.is_hard:
            yield FieldError(
                f"{path}.minDomains",
                f"can only be used if whenUnsatisfiable is DoNotSchedule, not {item.when_unsatisfiable}",
            )
    if item.fallback_criteria and not item.is_hard:
        yield FieldError(
            f"{path}.fallbackCriteria",
            f"can only be used if whenUnsatisfiable is DoNotSchedule, not {item.when_unsatisfiable}",
        )
    yield from unique(item.fallback_criteria, f"{path}.fallbackCriteria", "")
    yield from label_selector_errors(item.label_selector, f"{path}.labelSelector")
    if item.match_label_keys and item.label_selector is None:
        yield FieldError(f"{path}.matchLabelKeys", "can only be used with a labelSelector")


def affinity_errors(affinity: Affinity | None, path: str) -> FieldErrors:
    """Validate a pod's affinities."""
    if affinity is None:
        return
    yield from node_affinity_errors(affinity.node_affinity, f"{path}.nodeAffinity")
    yield from _pod_affinity_errors(affinity.pod_affinity, f"{path}.podAffinity")
    yield from _pod_affinity_errors(affinity.pod_anti_affinity, f"{path}.podAntiAffinity")


_REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
_PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"


def node_affinity_errors(affinity: NodeAffinity | None, path: str) -> FieldErrors:
    """Validate a node affinity."""
    if affinity is None:
        return
    yield from node_selector_errors(affinity.required, f"{path}.{_REQUIRED}")
    for index, item in enumerate(affinity.preferred):
        where = f"{path}.{_PREFERRED}[{index}]"
        yield from within(item.weight, 1, 100, f"{where}.weight")
        yield from node_term_errors(item.preference, f"{where}.preference")


def _pod_affinity_errors(affinity: PodAffinity | None, path: str) -> FieldErrors:
    if affinity is None:
        return
    for index, term in enumerate(affinity.required):
        yield from _pod_term_errors(term, f"{path}.{_REQUIRED}[{index}]")
    for index, item in enumerate(affinity.preferred):
        where = f"{path}.{_PREFERRED}[{index}]"
        yield from within(item.weight, 1, 100, f"{where}.weight")
        yield from _pod_term_errors(item.pod_affinity_term, f"{where}.podAffinityTerm")


def _pod_term_errors(term: PodAffinityTerm, path: str) -> FieldErrors:
    yield from required_text(term.topology_key, f"{path}.topologyKey")
    yield from label_selector_errors(term.label_selector, f"{path}.labelSelector")
    yield from label_selector_errors(term.namespace_selector, f"{path}.namespaceSelector")
    for name, keys in (
        ("matchLabelKeys", term.match_label_keys),
        ("mismatchLabelKeys", term.mismatch_label_keys),
    ):
        if keys and term.label_selector is None:
            yield FieldError(f"{path}.{name}", "can only be used with a labelSelector")
    for index, key in enumerate(term.match_label_keys):
        if key in term.mismatch_label_keys:
            yield FieldError(f"{path}.matchLabelKeys[{index}]", f"{key!r} is in mismatchLabelKeys too")
