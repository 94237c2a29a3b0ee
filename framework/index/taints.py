"""Taints and tolerations, judged once for each distinct list of taints in the cluster.

Tolerations with the operators Lt and Gt compare integers (KEP-5471) behind a gate. They tolerate nothing if
the gate is off or either side is not a 64-bit integer.

Sources: component-helpers scheduling/corev1, k8s.io/api/core/v1/toleration.go, kube-scheduler
plugins/tainttoleration.
"""

from collections.abc import Mapping, Sequence
from copy import copy
from typing import TYPE_CHECKING, Final

import numpy as np

from ...models.kubernetes.features import FeatureGates
from ...models.kubernetes.node import Taint
from ...models.kubernetes.pod import Toleration
from ...models.validation.creation.names import decimal_integer_error

if TYPE_CHECKING:
    from ..definitions.arrays import Ints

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


def count_soft_untolerated(
    taints: Sequence[Taint], tolerations: Sequence[Toleration], gates: FeatureGates
) -> int:
    """Count the PreferNoSchedule taints that nothing tolerates."""
    applicable = [t for t in tolerations if t.effect in ("", "PreferNoSchedule")]
    return sum(
        taint.effect == "PreferNoSchedule" and not any(tolerates(t, taint, gates) for t in applicable)
        for taint in taints
    )


class TaintClasses:
    """The distinct lists of taints in a cluster.

    Attributes
    ----------
    lists : tuple of tuple of Taint
        Each distinct list, in the nodes' own order of taints.
    of_node : int64[N]
        Which list each node has.
    """

    __slots__ = ("_numbers", "lists", "of_node")

    def __init__(self, per_node: Sequence[tuple[Taint, ...]]) -> None:
        self._numbers: dict[tuple[tuple[str, str, str], ...], int] = {}
        self.lists: tuple[tuple[Taint, ...], ...] = ()
        self.of_node: Ints = np.zeros(len(per_node), dtype=np.int64)
        self._set(dict(enumerate(per_node)))

    def with_node_taints(self, changed: Mapping[int, tuple[Taint, ...]]) -> "TaintClasses":
        """Return a copy with new taints on some nodes. Lists that no node uses any more may remain."""
        other = copy(self)
        other._set(changed)  # noqa: SLF001 (another of this class)
        return other

    def _set(self, changed: Mapping[int, tuple[Taint, ...]]) -> None:
        # Work on copies, because the original in `with_node_taints` shares these objects.
        numbers = dict(self._numbers)
        lists = list(self.lists)
        of_node = self.of_node.copy()
        for n, taints in changed.items():
            number = numbers.setdefault(_key(taints), len(lists))
            if number == len(lists):
                lists.append(taints)
            of_node[n] = number
        self._numbers = numbers
        self.lists = tuple(lists)
        self.of_node = of_node


def _key(taints: tuple[Taint, ...]) -> tuple[tuple[str, str, str], ...]:
    return tuple((taint.key, taint.value, taint.effect) for taint in taints)
