"""One node of each offer beside the cluster: what each class of pods may use of it, in numbers."""

from __future__ import annotations

from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING

import numpy as np

from ....encoders.build import build_problem
from ....framework.build import build_cluster
from ....framework.rules.affinity import matches_incoming, required_affinity
from ....framework.rules.spread import hard_constraints, spread_matches

if TYPE_CHECKING:
    from ....encoders.problem import Problem
    from ....framework.vocabulary.arrays import Ints
    from .trial import Counts, Market


@dataclass(frozen=True)
class Sample:
    """What the nodes of offers, and those of the cluster, take.

    Attributes
    ----------
    nodes : int array (K,)
        The node of each offer in the problem.
    here : int array
        Nodes of the cluster that take a pod.
    """

    problem: Problem
    nodes: Ints
    here: Ints

    def takes(self, nodes: Ints) -> Ints:
        """Return how many pods of each class one of the nodes takes at most, (C, N)."""
        limits = [
            np.where(cls.mask, np.minimum(cls.limit, cls.size), 0)[nodes] for cls in self.problem.classes
        ]
        return np.array(limits, dtype=np.int64).reshape(len(limits), len(nodes))

    @property
    def sizes(self) -> Ints:
        """Pods of each class, (C,)."""
        return np.array([cls.size for cls in self.problem.classes], dtype=np.int64)

    def useful(self, counts: Counts) -> Counts:
        """Lower numbers of nodes to those that can each have a pod, or help one by their daemons."""
        pods = ((self.takes(self.nodes) > 0) * self.sizes[:, None]).sum(axis=0)
        return tuple(
            min(n, max(k, self._for_daemons(node)))
            for n, k, node in zip(counts, pods.tolist(), self.nodes.tolist(), strict=True)
        )

    def _for_daemons(self, node: int) -> int:
        """Bound the copies of a node whose daemons can satisfy an affinity or fill up a spread domain."""
        cluster = self.problem.cluster
        bounds = (
            self.problem.memo(("copies of daemon", cluster.pods[i].label_cls), partial(self._for_daemon, i))
            for i in self.problem.state.pods_on(node)
        )
        return max(bounds, default=0)

    def _for_daemon(self, daemon: int) -> int:
        cluster, most = self.problem.cluster, 0
        for cls in self.problem.classes:
            if any(matches_incoming(cluster, term, daemon) for term in required_affinity(cluster, cls.pod)):
                most = max(most, 1)
            for constraint in hard_constraints(cluster, cls.pod):
                if spread_matches(cluster, constraint, cls.pod, daemon):
                    most = max(
                        most,
                        sum(
                            spread_matches(cluster, constraint, cls.pod, j) for j in range(len(cluster.pods))
                        ),
                    )
        return most


def sample(market: Market) -> Sample:
    """Look at one node of each offer."""
    bought = market.stripped((1,) * len(market.catalogue.offers))
    cluster = build_cluster(bought.snapshot)
    problem = build_problem(cluster)
    nodes = np.array([cluster.node_index[name] for [name] in bought.nodes], dtype=np.int64)
    others = np.setdiff1d(np.arange(cluster.n_nodes), nodes)
    used = np.zeros(cluster.n_nodes, dtype=np.bool_)
    for cls in problem.classes:
        used |= cls.mask & (cls.limit > 0)
    return Sample(problem, nodes, others[used[others]])
