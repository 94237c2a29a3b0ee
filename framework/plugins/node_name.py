"""NodeName: a pod that names its node fits on no other.

Source: kube-scheduler 1.34.1 plugins/nodename.
"""

from functools import cached_property
from typing import ClassVar, Final

import numpy as np

from ..definitions import names
from .base import StaticFilter, Verdicts

REASON: Final = "node(s) didn't match the requested node name"


class NodeName(StaticFilter):
    """Rejects every node but the one in `spec.nodeName`, if that is set."""

    name: ClassVar[str] = names.NODE_NAME
    fixed_reasons: ClassVar[bool] = True

    def verdicts(self, i: int) -> Verdicts:
        """Return every node's verdict."""
        node_name = self.cluster.pods[i].pod.spec.node_name
        if not node_name:
            return self._anywhere
        verdicts: Verdicts = np.ones(self.cluster.n_nodes, dtype=np.uint8)
        if node_name in self.cluster.node_index:
            verdicts[self.cluster.node_index[node_name]] = 0
        return verdicts

    @cached_property
    def _anywhere(self) -> Verdicts:
        return np.zeros(self.cluster.n_nodes, dtype=np.uint8)

    def explain(self, i: int, n: int, verdict: int) -> tuple[str, ...]:
        """Report that the pod names another node."""
        return (REASON,)
