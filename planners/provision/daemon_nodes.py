"""Bound the new nodes that are useful only because of their DaemonSet pods, or *daemons*.

A daemon can satisfy a pod's affinity, or raise the count of the emptiest domain of a spread constraint. The
searches model no more nodes than are useful, so a bound that is too low here would prove a false optimum.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ...framework.rules.affinity import incoming_term_matches, required_affinity
from ...framework.rules.node_domains import has_domain_per_node
from ...framework.rules.spread import count_matcher, group_key, hard_constraints

if TYPE_CHECKING:
    from collections.abc import Hashable, Sequence

    from ...encoders.problem import Problem


def nodes_for_daemons(problem: Problem, nodes: Sequence[int], minimum_nodes: int) -> list[int | None]:
    """Return, for each offer, the most new nodes whose daemons can help to place a pod; None for any.

    Parameters
    ----------
    nodes : sequence of int
        One new node of each offer.
    minimum_nodes : int
        The sum of the groups' minimum sizes.
    """
    daemons_by_offer = [list(problem.state.pods_on(node)) for node in nodes]
    for_affinity = _nodes_for_affinity(problem, daemons_by_offer)
    for_spread = _nodes_for_spread(problem, nodes, daemons_by_offer, minimum_nodes)
    return [None if n is None else max(n, other) for n, other in zip(for_spread, for_affinity, strict=True)]


def _nodes_for_affinity(problem: Problem, daemons_by_offer: Sequence[list[int]]) -> list[int]:
    """Return 1 for each offer with a daemon that matches a required affinity term, and 0 for the others."""
    cluster = problem.cluster
    terms = [term for cls in problem.classes for term in required_affinity(cluster, cls.pod)]
    return [
        int(any(incoming_term_matches(cluster, term, daemon) for term in terms for daemon in daemons))
        for daemons in daemons_by_offer
    ]


def _nodes_for_spread(
    problem: Problem, nodes: Sequence[int], daemons_by_offer: Sequence[list[int]], minimum_nodes: int
) -> Sequence[int | None]:
    """Return the nodes of each offer whose daemons suffice to raise an empty domain to the fullest one."""
    cluster = problem.cluster
    # A count class is a set of pods that selectors cannot tell apart.
    pods_by_count_class = np.bincount(cluster.count_class_of)
    count_classes_by_offer = [cluster.count_class_of[daemons].tolist() for daemons in daemons_by_offer]
    # The most nodes that are bought for another reason: to host a pod, or for a group's minimum size. Their
    # daemons may all be in the fullest domain.
    other_nodes = sum(len(cls.pods) for cls in problem.classes) + minimum_nodes
    max_nodes = [0] * len(daemons_by_offer)
    multi_node_constraints: set[Hashable] = set()  # those that count a daemon in domains of several nodes
    for cls in problem.classes:
        for constraint in hard_constraints(cluster, cls.pod):
            matcher = count_matcher(cluster, constraint)
            if matcher is None:
                continue
            # For each offer, the daemons on one of its nodes that the constraint counts.
            counted_daemons = [
                sum(each in matcher.weight_by_count_class for each in count_classes)
                for count_classes in count_classes_by_offer
            ]
            if not any(counted_daemons):
                continue
            # The fullest domain holds at most all matching pods, plus the daemons of the other new nodes.
            # Each node that is bought for its daemons adds at least one, so this many fill an empty domain.
            matching_count_classes = matcher.count_classes
            matching_pods = int(pods_by_count_class[matching_count_classes].sum())
            needed = matching_pods + max(counted_daemons) * other_nodes
            per_node = [has_domain_per_node(cluster, constraint.topology_key, [n]) for n in nodes]
            if any(per_node):
                needed = max(needed, constraint.min_domains)  # each new node is one more domain
            if not all(per_node):
                multi_node_constraints.add(group_key(cluster, cls.pod, constraint))
            for offer in np.flatnonzero(counted_daemons):
                max_nodes[offer] = max(max_nodes[offer], needed)
    if len(multi_node_constraints) > 1:
        # Nodes that fill a domain of one constraint can raise the fullest domain of another, which then needs
        # further nodes, and so on. No bound is known for that.
        return [None if count else 0 for count in max_nodes]
    return max_nodes
