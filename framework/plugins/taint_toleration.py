"""TaintToleration: keeps pods off nodes with taints that they do not tolerate.

`base.StaticFilter` describes the methods. `i` is the pod being scheduled and `n` a node. A *verdict* is 0 if
the node passes, and otherwise selects a reason.

Source: kube-scheduler plugins/tainttoleration.
"""

from collections.abc import Hashable
from typing import TYPE_CHECKING, Any, ClassVar

import numpy as np

from ...models.node_matching import first_untolerated
from ..definitions import names
from ..definitions.arrays import Ints
from ..index.caches import Dependency, cached
from ..index.shortfalls import Shortfall, format_taint
from ..index.taints import count_soft_untolerated
from ..rules.tolerations import tolerated_mask
from .base import ScorePlugin, StaticFilter, Verdicts, default_normalize

if TYPE_CHECKING:
    from ...models.kubernetes.config import PluginArgs
    from ...models.kubernetes.pod import Toleration
    from ..index.cluster import Cluster
    from ..state.state import State


class TaintToleration(StaticFilter, ScorePlugin):
    """Rejects untolerated NoSchedule and NoExecute taints; prefers few untolerated PreferNoSchedule ones."""

    name: ClassVar[str] = names.TAINT_TOLERATION

    def __init__(self, cluster: Cluster, args: PluginArgs) -> None:
        super().__init__(cluster, args)
        self._by_tolerations: dict[tuple[Toleration, ...], Verdicts] = {}
        self._first_node_with_same_taints: Ints | None = None

    def verdicts(self, i: int) -> Verdicts:
        """Return every node's verdict."""
        tolerations = self.cluster.pods[i].pod.spec.tolerations
        verdicts = self._by_tolerations.get(tolerations)
        if verdicts is None:
            tolerated = tolerated_mask(self.cluster, tolerations)
            verdicts = self._by_tolerations[tolerations] = (~tolerated).astype(np.uint8)
        return verdicts

    def update_taints(self, nodes: Ints) -> None:
        """Update the cached verdicts of the nodes whose taints have changed."""
        cluster = self.cluster
        self._first_node_with_same_taints = None
        for tolerations, verdicts in self._by_tolerations.items():
            for n in nodes.tolist():
                taint = first_untolerated(cluster.nodes[n].spec.taints, tolerations, cluster.gates)
                verdicts[n] = taint is not None

    def reason_keys(self, data: Verdicts, state: State, nodes: Ints) -> Ints:
        """Return a key for each distinct list of taints."""
        if self._first_node_with_same_taints is None:
            first: dict[object, int] = {}
            numbered = enumerate(self.cluster.nodes)
            self._first_node_with_same_taints = np.array(
                [first.setdefault(node.spec.taints, n) for n, node in numbered]
            )
        return self._first_node_with_same_taints[nodes]

    def explain(self, i: int, n: int, verdict: int) -> tuple[str, ...]:
        """Name the first taint that the pod does not tolerate."""
        taint = first_untolerated(
            self.cluster.nodes[n].spec.taints, self.cluster.pods[i].pod.spec.tolerations, self.cluster.gates
        )
        if taint is None:
            return ()
        return (self.cluster.release.untolerated_taint.format(key=taint.key, value=taint.value),)

    def node_shortfalls(self, i: int, n: int, verdict: int) -> tuple[Shortfall, ...]:
        """List every taint that the pod does not tolerate."""
        tolerations, gates = self.cluster.pods[i].pod.spec.tolerations, self.cluster.gates
        untolerated = [
            t for t in self.cluster.nodes[n].spec.taints if first_untolerated((t,), tolerations, gates)
        ]
        shortfalls = []
        for taint in untolerated:
            text = format_taint(taint)
            shortfalls.append(
                Shortfall(f"toleration of {taint.key}", f"no toleration of {text}", facts={"taint": text})
            )
        return tuple(shortfalls)

    def score_key(self, i: int) -> Hashable:
        """Return the pod's tolerations."""
        return self.cluster.pods[i].pod.spec.tolerations

    def score(self, data: Any, state: State, i: int, nodes: Ints) -> Ints:
        """Count untolerated PreferNoSchedule taints."""
        return _soft_taint_counts(self.cluster, self.cluster.pods[i].pod.spec.tolerations)[nodes]

    def normalize(self, data: Any, scores: Ints) -> Ints:
        """Invert the scores, so that fewer taints score higher."""
        return default_normalize(scores, reverse=True)


# `Dependency.TAINTS` covers only hard taints and cordons. PreferNoSchedule taints belong to `NODES`.
@cached(Dependency.NODES)
def _soft_taint_counts(cluster: Cluster, tolerations: tuple[Toleration, ...]) -> Ints:
    counts = [count_soft_untolerated(taints, tolerations, cluster.gates) for taints in cluster.taints.lists]
    return np.array(counts, dtype=np.int64)[cluster.taints.of_node]
