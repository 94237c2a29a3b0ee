"""NodeDeclaredFeatures: keeps pods off nodes that do not declare a feature which they need (KEP-5328).

Source: kube-scheduler 1.36.2 plugins/nodedeclaredfeatures.
"""

from typing import ClassVar, Final

import numpy as np

from ..definitions import names
from ..index.declared_features import required_features
from ..index.shortfalls import Shortfall
from .base import StaticFilter, Verdicts

REASON: Final = "node(s) didn't match Pod's required features"


class NodeDeclaredFeatures(StaticFilter):
    """Rejects a node whose `status.declaredFeatures` lack a required feature; skips pods that need none."""

    name: ClassVar[str] = names.NODE_DECLARED_FEATURES
    fixed_reasons: ClassVar[bool] = True

    def verdicts(self, i: int) -> Verdicts | None:
        """Return every node's verdict."""
        needed = required_features(self.cluster.pods[i].pod.spec)
        if not needed:
            return None
        lacks = [not needed.issubset(node.status.declared_features) for node in self.cluster.nodes]
        return np.array(lacks, dtype=np.uint8)

    def explain(self, i: int, n: int, verdict: int) -> tuple[str, ...]:
        """Return the reason."""
        return (REASON,)

    def node_shortfalls(self, i: int, n: int, verdict: int) -> tuple[Shortfall, ...]:
        """Return the features that are missing."""
        declared = self.cluster.nodes[n].status.declared_features
        undeclared = sorted(required_features(self.cluster.pods[i].pod.spec).difference(declared))
        return tuple(
            Shortfall(f"feature {name}", f"the node does not declare {name}", facts={"feature": name})
            for name in undeclared
        )
