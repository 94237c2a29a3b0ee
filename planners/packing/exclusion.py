"""Find the pods that exclude each other through anti-affinity or host ports, to limit the pods per node.

A *count class* is a set of pods that selectors and ports cannot tell apart; `Cluster.count_class_of` gives
each pod's. A *fixed* pod is a running pod that no plan evicts or moves.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ...framework.definitions import names
from ...framework.index.ports import conflict
from ...framework.rules.affinity_groups import term_groups, term_matcher
from ...models.kubernetes.node import HOSTNAME

if TYPE_CHECKING:
    from collections.abc import Iterator

    from numpy.typing import NDArray

    from ...encoders.problem import PodClass, Problem
    from ...framework.definitions.arrays import Bools, Ints


def exclusive_classes(problem: Problem) -> Iterator[tuple[list[PodClass], Bools, Bools]]:
    """Yield, for each anti-affinity term or host port, the pods that exclude each other.

    Each result has their pod classes, a mask of their count classes, and a mask of the nodes that have the
    topology key.
    """
    # Only classes whose scheduler profile runs both filters.
    classes = problem.classes_filtered_by(
        names.NODE_PORTS, problem.classes_filtered_by(names.INTER_POD_AFFINITY, problem.classes)
    )
    count_classes = problem.cluster.count_class_of[[cls.pod for cls in classes]]
    for _, domains, carriers, matching in conflicts(problem):
        members = carriers & matching
        if exclusive := [classes[k] for k in np.flatnonzero(members[count_classes])]:
            yield exclusive, members, domains >= 0


def occupied_nodes(problem: Problem, members: Bools) -> Bools:
    """Return the nodes that hold a fixed pod of some count classes."""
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
        for classes, members, in_domain in exclusive_classes(problem):
            vacant = ~occupied_nodes(problem, members)
            for cls in classes:
                np.minimum(limits[cls.index], vacant, out=limits[cls.index], where=in_domain)
        return limits

    return problem.memo("pod limits", build)


def conflicts(problem: Problem) -> Iterator[tuple[str, NDArray[np.int32], Bools, Bools]]:
    """Yield each anti-affinity term and set of host ports as a conflict between two sets of count classes.

    The values are the topology key, each node's domain (-1 if it has none), the count classes that have the
    term or ports, and those that must not share a domain with them.
    """
    cluster = problem.cluster
    for group in term_groups(cluster, "required_anti_affinity"):
        if (matcher := term_matcher(cluster, group.term)) is not None:
            yield (
                group.term.topology_key,
                cluster.domains(group.term.topology_key).ids,
                group.carriers.weights > 0,
                matcher.weights > 0,
            )
    used = [cluster.pods[i].ports for i in cluster.count_class_representatives]
    for ports in dict.fromkeys(cluster.pods[c.pod].ports for c in problem.classes):
        if ports:
            same = [ports == other for other in used]
            clashing = [conflict(ports, other) for other in used]
            yield HOSTNAME, np.arange(cluster.n_nodes, dtype=np.int32), np.array(same), np.array(clashing)
