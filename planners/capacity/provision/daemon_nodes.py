"""Bound the new nodes that are useful only because of their DaemonSet pods, or *daemons*.

A daemon can satisfy a pod's affinity, or raise the count of the emptiest domain of a spread constraint.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ....framework.rules.affinity import matches_incoming, required_affinity
from ....framework.rules.spread import count_matcher, hard_constraints, spread_matches

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ....encoders.problem import Problem
    from .trial import Counts


def nodes_for_daemons(problem: Problem, nodes: Sequence[int], minimum_nodes: int) -> Counts:
    """Return the useful copies of each node: one for an affinity, and enough to fill a domain for a spread.

    Parameters
    ----------
    nodes : sequence of int
        One new node of each offer.
    minimum_nodes : int
        The sum of the groups' minimum sizes.
    """
    cluster = problem.cluster
    daemons = [list(problem.state.pods_on(node)) for node in nodes]
    # New nodes that host a pod or that a group must have. Their daemons raise the count to be matched.
    other_nodes = sum(len(cls.pods) for cls in problem.classes) + minimum_nodes
    pods_by_count_class = np.bincount(cluster.unit_of)
    copies = [0] * len(nodes)
    for cls in problem.classes:
        for term in required_affinity(cluster, cls.pod):
            for k, pods in enumerate(daemons):
                if any(matches_incoming(cluster, term, daemon) for daemon in pods):
                    copies[k] = max(copies[k], 1)
        for constraint in hard_constraints(cluster, cls.pod):
            counted = [sum(spread_matches(cluster, constraint, cls.pod, j) for j in pods) for pods in daemons]
            if any(counted):
                matcher = count_matcher(cluster, constraint)
                assert matcher is not None
                matching = int(pods_by_count_class[matcher.units].sum())
                fullest_domain = matching + max(counted) * other_nodes
                copies = [
                    max(n, fullest_domain) if count else n for n, count in zip(copies, counted, strict=True)
                ]
    return tuple(copies)
