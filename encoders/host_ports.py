"""Encode NodePorts: two pods whose host ports conflict never share a node.

is_placed(c,n) is true if a pod of class c is placed on node n, and y[c,n] counts those pods:

    Σ is_placed(c,n) <= 1                      over classes c that all conflict with each other
    y[c,n] <= 1                               for a class with any host port (`PodClass.limit`)
    is_placed(c,n) -> every conflicting running pod of n is evicted

Source: kube-scheduler 1.34.1 nodeports/node_ports.go.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ..framework.definitions import names
from ..framework.index.ports import conflict
from .conflicts import exclude_on_each_node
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
    exclude_on_each_node(ctx, name, lambda pod: ctx.problem.cluster.pods[pod].ports, conflict)


def must_bind_last(problem: Problem, cls: PodClass, others: Sequence[PodClass]) -> bool:
    """Whether a class takes host ports that only other profiles check."""
    return bool(problem.cluster.pods[cls.pod].ports) and lacks_filter(problem, name, cls, others)


def limit(problem: Problem, cls: PodClass) -> Ints | None:
    """Allow one pod of the class per node, since two would use the same host port."""
    if not (problem.cluster.pods[cls.pod].ports and problem.classes_filtered_by(name, [cls])):
        return None
    return np.ones(problem.cluster.n_nodes, dtype=np.int64)


FAMILY = Family(name, applies, encode, limit=limit, heedless=must_bind_last)
