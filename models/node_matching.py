"""Match a pod's tolerations and selectors with one node.

Tolerations with the operators Lt and Gt compare integers (KEP-5471) behind a gate. They tolerate nothing if
the gate is off or either side is not a 64-bit integer.

Sources: component-helpers scheduling/corev1, k8s.io/api/core/v1/toleration.go.
"""

from collections.abc import Sequence
from typing import Final

from .kubernetes.features import FeatureGates
from .kubernetes.node import Node, Taint
from .kubernetes.pod import Pod, Toleration
from .validation.creation.names import decimal_integer_error

HARD_EFFECTS: Final = ("NoSchedule", "NoExecute")

COMPARING: Final = "TaintTolerationComparisonOperators"
"""The gate of Lt and Gt."""


def tolerates(toleration: Toleration, taint: Taint, gates: FeatureGates) -> bool:
    """Whether a toleration tolerates a taint; an empty effect or key matches all."""
    if toleration.effect and toleration.effect != taint.effect:
        return False
    if toleration.key and toleration.key != taint.key:
        return False
    if toleration.operator in ("", "Equal"):
        return toleration.value == taint.value
    if toleration.operator in ("Lt", "Gt"):
        return gates.enabled(COMPARING) and _compares(toleration, taint)
    return toleration.operator == "Exists"


def _compares(toleration: Toleration, taint: Taint) -> bool:
    """Whether the taint's value is below (Lt) or above (Gt) the toleration's."""
    # `decimal_integer_error` returns an error message if a value is not an integer.
    if decimal_integer_error(toleration.value) or decimal_integer_error(taint.value):
        return False
    value, limit = int(taint.value), int(toleration.value)
    return value < limit if toleration.operator == "Lt" else value > limit


def first_untolerated(
    taints: Sequence[Taint], tolerations: Sequence[Toleration], gates: FeatureGates
) -> Taint | None:
    """Return the first NoSchedule or NoExecute taint that nothing tolerates, or None."""
    for taint in taints:
        if taint.effect in HARD_EFFECTS and not any(tolerates(t, taint, gates) for t in tolerations):
            return taint
    return None


def selects(pod: Pod, node: Node) -> bool:
    """Whether a node satisfies a pod's nodeSelector and its required node affinity."""
    labels = node.metadata.labels
    if any(labels.get(key) != value for key, value in pod.spec.node_selector.items()):
        return False
    required = pod.spec.required_node_affinity
    return required is None or required.matches(labels, node.name)
