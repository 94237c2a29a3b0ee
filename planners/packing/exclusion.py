"""Find the pods that exclude each other through anti-affinity or host ports, to limit the pods per node.

Pods are grouped in two ways. A *pod class* is a set of equivalent pods to place. A *count class* is a set of
pods, running or not, that selectors and ports cannot tell apart. A *fixed* pod is a running pod that no plan
evicts or moves.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from ...framework.definitions import names
from ...framework.rules.conflicts import conflicts

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...encoders.problem import PodClass, Problem
    from ...framework.definitions.arrays import Bools, Ints


class Exclusion(NamedTuple):
    """Pods of which at most one can run in each domain of a topology key.

    Attributes
    ----------
    classes : list of PodClass
        The pod classes among them.
    members : bool array
        For each count class, whether its pods are among them.
    has_topology_key : bool[N]
        The nodes on which the exclusion holds.
    """

    classes: list[PodClass]
    members: Bools
    has_topology_key: Bools


def exclusive_classes(problem: Problem) -> Iterator[Exclusion]:
    """Yield, for each anti-affinity term or host port, the pods that exclude each other."""
    # A scheduler profile may disable either filter. Ignoring its classes only loosens the limits.
    with_affinity_filter = problem.classes_filtered_by(names.INTER_POD_AFFINITY, problem.classes)
    classes = problem.classes_filtered_by(names.NODE_PORTS, with_affinity_filter)
    count_class_by_class = problem.cluster.count_class_of[[cls.pod for cls in classes]]
    for _, domains, has_rule, is_repelled in conflicts(problem.cluster, (c.pod for c in problem.classes)):
        members = has_rule & is_repelled  # by count class: pods that repel their own kind
        is_member_class = members[count_class_by_class]
        if member_classes := [classes[k] for k in np.flatnonzero(is_member_class)]:
            yield Exclusion(member_classes, members, has_topology_key=domains >= 0)


def occupied_nodes(problem: Problem, members: Bools) -> Bools:
    """Return the nodes that hold a fixed pod of `members`, a mask over the count classes."""
    fixed = problem.memo("fixed pods", lambda: np.array(problem.fixed_pods, dtype=np.int64))
    occupied = np.zeros(problem.cluster.n_nodes, dtype=np.bool_)
    fixed_members = fixed[members[problem.cluster.count_class_of[fixed]]]
    occupied[problem.state.node_of[fixed_members]] = True
    return occupied


def pod_limits(problem: Problem) -> Ints:
    """Return the most pods of each class that each node accepts; int64[C, N]."""

    def build() -> Ints:
        rows = [np.where(cls.mask, np.minimum(cls.limit, cls.size), 0) for cls in problem.classes]
        limits = np.array(rows, dtype=np.int64).reshape(len(rows), problem.cluster.n_nodes)
        for classes, members, has_topology_key in exclusive_classes(problem):
            one_if_vacant = np.where(occupied_nodes(problem, members), 0, 1)
            for cls in classes:
                np.minimum(limits[cls.index], one_if_vacant, out=limits[cls.index], where=has_topology_key)
        return limits

    return problem.memo("pod limits", build)
