"""Encode NodePorts: two pods whose host ports conflict never share a node.

is_placed(c,n) is true if a pod of class c is placed on node n, and y[c,n] counts those pods:

    Σ is_placed(c,n) <= 1                      over classes c that all conflict with each other
    y[c,n] <= 1                               for a class with any host port (`PodClass.limit`)
    is_placed(c,n) -> every conflicting running pod of n is evicted

Source: kube-scheduler 1.34.1 nodeports/node_ports.go.
"""

from __future__ import annotations

from itertools import combinations
from typing import TYPE_CHECKING

import numpy as np

from ..framework.definitions import names
from ..framework.index.ports import conflict
from .cliques import cliques
from .family import Family, lacks_filter

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..framework.definitions.arrays import Ints
    from .context import Context
    from .problem import PodClass, Problem

name = names.NODE_PORTS


def applies(problem: Problem) -> bool:
    """Whether a pending pod requests a host port."""
    return any(problem.cluster.pods[c.pod].ports for c in problem.classes)


def encode(ctx: Context) -> None:
    """Exclude conflicting pods on each node."""
    problem = ctx.problem
    pods = problem.cluster.pods
    with_ports = [c for c in problem.classes_filtered_by(name, problem.classes) if pods[c.pod].ports]
    unevictable_on: dict[int, list[int]] = {}
    for p in problem.fixed_pods:
        if pods[p].ports:
            unevictable_on.setdefault(int(problem.state.node_of[p]), []).append(p)
    conflicting = cliques(
        (i, j)
        for i, j in combinations(range(len(with_ports)), 2)
        if conflict(pods[with_ports[i].pod].ports, pods[with_ports[j].pod].ports)
    )
    for node in range(problem.cluster.n_nodes):
        literals = [ctx.placement_literal(c, [node]) for c in with_ports]
        for c, is_placed in zip(with_ports, literals, strict=True):
            if is_placed is None:
                continue
            ports = pods[c.pod].ports
            if any(conflict(ports, pods[p].ports) for p in unevictable_on.get(node, ())):
                ctx.model.add(is_placed == 0)
            for v in problem.victims_on.get(node, ()):
                if conflict(ports, pods[v.pod].ports):
                    ctx.model.add_implication(is_placed, ctx.all_evicted(v))
        for members in conflicting:
            on_node = [is_placed for k in members if (is_placed := literals[k]) is not None]
            if len(on_node) > 1:
                ctx.model.add_at_most_one(on_node)


def must_bind_last(problem: Problem, cls: PodClass, others: Sequence[PodClass]) -> bool:
    """Whether a class takes host ports that only other profiles check."""
    return bool(problem.cluster.pods[cls.pod].ports) and lacks_filter(problem, name, cls, others)


def limit(problem: Problem, cls: PodClass) -> Ints | None:
    """Allow one pod of the class per node, since two would use the same host port."""
    if not (problem.cluster.pods[cls.pod].ports and problem.classes_filtered_by(name, [cls])):
        return None
    return np.ones(problem.cluster.n_nodes, dtype=np.int64)


FAMILY = Family(name, applies, encode, limit=limit, heedless=must_bind_last)
