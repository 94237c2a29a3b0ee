"""NodeUnschedulable: keeps pods off cordoned nodes, unless they tolerate the corresponding taint.

Source: kube-scheduler 1.34.1 plugins/nodeunschedulable.
"""

from functools import cached_property
from typing import ClassVar, Final

import numpy as np

from ...models.kubernetes.node import Taint
from ...models.node_matching import tolerates
from ..definitions import names
from ..definitions.arrays import Ints
from ..index.shortfalls import Shortfall
from .base import StaticFilter, Verdicts

REASON: Final = "node(s) were unschedulable"

_TAINT: Final = Taint(key="node.kubernetes.io/unschedulable", effect="NoSchedule")


class NodeUnschedulable(StaticFilter):
    """Rejects a node with `spec.unschedulable`."""

    name: ClassVar[str] = names.NODE_UNSCHEDULABLE
    fixed_reasons: ClassVar[bool] = True

    def verdicts(self, i: int) -> Verdicts:
        """Return every node's verdict."""
        tolerations, gates = self.cluster.pods[i].pod.spec.tolerations, self.cluster.gates
        if any(tolerates(toleration, _TAINT, gates) for toleration in tolerations):
            return self.cluster.arrays.shared(np.zeros(self.cluster.n_nodes, dtype=np.uint8))
        return self._cordon_verdicts

    @cached_property
    def _cordon_verdicts(self) -> Verdicts:
        """The verdicts for pods that do not tolerate cordons."""
        return self.cluster.cordoned.astype(np.uint8)

    def update_taints(self, nodes: Ints) -> None:
        """Update the cached verdicts of the nodes that were cordoned or uncordoned."""
        self._cordon_verdicts[nodes] = self.cluster.cordoned[nodes]

    def explain(self, i: int, n: int, verdict: int) -> tuple[str, ...]:
        """Report that the node is cordoned."""
        return (REASON,)

    def node_shortfalls(self, i: int, n: int, verdict: int) -> tuple[Shortfall, ...]:
        """Report that `spec.unschedulable` is set."""
        return (Shortfall("spec.unschedulable", "the node is cordoned"),)
