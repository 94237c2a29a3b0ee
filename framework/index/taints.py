"""Taints and tolerations, judged once for each distinct list of taints in the cluster.

Source: kube-scheduler plugins/tainttoleration.
"""

from collections.abc import Mapping, Sequence
from copy import copy
from typing import TYPE_CHECKING

import numpy as np

from ...models.kubernetes.features import FeatureGates
from ...models.kubernetes.node import Taint
from ...models.kubernetes.pod import Toleration
from ...models.node_matching import tolerates

if TYPE_CHECKING:
    from ..definitions.arrays import Ints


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

    def with_node_taints(self, changed: Mapping[int, tuple[Taint, ...]]) -> TaintClasses:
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
