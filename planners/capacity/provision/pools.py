"""Group nodes into a few pools that the pending pods cannot tell apart."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Final

import numpy as np

from ....encoders.topology_spread import spread_groups
from ....framework.rules.spread import hard_constraints

if TYPE_CHECKING:
    from ....encoders.problem import Problem
    from ....framework.definitions.arrays import Bools, Ints

_MOST_POOLS: Final = 48


def node_pools(problem: Problem) -> Ints:
    """Number the pools; int64[N]. Distinctions that concern most pods are made first."""
    concerned: Counter[bytes] = Counter()
    for cls in problem.classes:
        concerned[cls.mask.astype(np.int32).tobytes()] += cls.size
    for group in spread_groups(problem, hard_constraints):
        concerned[group.domain_of.astype(np.int32).tobytes()] += sum(c.size for c in group.carriers)
    concerned[_sizes(problem).astype(np.int32).tobytes()] += len(problem.cluster.pending) // 3
    concerned[_stranded(problem).astype(np.int32).tobytes()] += len(problem.cluster.pending) // 4
    pools = np.zeros(problem.cluster.n_nodes, dtype=np.int64)
    for division, _ in concerned.most_common():
        labels = np.frombuffer(division, dtype=np.int32).astype(np.int64)
        distinct, finer = np.unique(labels * _MOST_POOLS + pools, return_inverse=True)
        if len(distinct) <= _MOST_POOLS:
            pools = finer.astype(np.int64)
    return pools


def _sizes(problem: Problem) -> Ints:
    """Number the node sizes. In a sum, one size's spare memory would make up for another's spare CPU."""
    cluster = problem.cluster
    asked = cluster.usage[list(cluster.pending)].any(axis=0)
    magnitudes = np.log2(1 + cluster.allocatable[asked].astype(float))
    steps = np.round(2 * (magnitudes.max(axis=1, keepdims=True, initial=0) - magnitudes))
    return np.unique(steps.T, axis=0, return_inverse=True)[1].reshape(-1)


def _stranded(problem: Problem) -> Bools:
    """Return the nodes on which a shortage of memory or of CPU strands most of the other."""
    usage = problem.cluster.usage[list(problem.cluster.pending), :2].sum(axis=0, dtype=float)
    cpu, memory = np.maximum(problem.free_now[:2], 0) * usage[::-1, None]
    scarce, other = (cpu, memory) if cpu.sum() < memory.sum() else (memory, cpu)
    return np.asarray(3 * other < scarce)
