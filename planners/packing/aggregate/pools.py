"""Assignment rows: pending pods go to pools of nodes, which share their capacity.

With z(c, p) pods of class c in pool p, for each dimension and each unit a:

    Σ_c ⌊demand(c) / a⌋·z(c, p) <= Σ_{n in p} ⌊supply(n) / a⌋·used(n)
    z(c, p) <= Σ_{n in p} limit(c, n)·used(n)

Unlike covering rows, these keep one pool's spare memory from making up for another's spare CPU.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import TYPE_CHECKING, Final

import numpy as np

from ....encoders.terms import Terms
from ....encoders.topology_spread import spread_groups
from ....framework.rules.spread import hard_constraints
from ....models.checkpoints import checked
from ..exclusion import pod_limits
from .dimensions import capacity_tables

if TYPE_CHECKING:
    from collections.abc import Hashable

    from ....encoders.problem import Problem
    from ....framework.definitions.arrays import Bools, Ints
    from .variables import Variables

# Pairs of a class and a pool beyond which equivalent classes are merged, and existing nodes share few pools.
_MAX_PAIRS: Final = 4_000
_MAX_POOLS: Final = 48
# Rounded rows for each pool and dimension.
_MAX_UNITS: Final = 4


def add_pool_rows(problem: Problem, variables: Variables) -> None:
    """Assign the placed pods to pools. Each optional node is a pool of its own."""
    (supply, demand), limits = capacity_tables(problem), pod_limits(problem)
    supply = supply - supply % np.maximum(np.gcd.reduce(demand, axis=0, initial=0), 1)[:, None]
    pools = [*variables.optional[:, None], *_kept_pools(problem, variables, limits)]
    per_copy = np.array([limits[:, nodes].sum(axis=1) for nodes in pools], dtype=np.int64)
    per_copy = per_copy.reshape(len(pools), len(problem.classes)).T
    groups = _class_groups(variables, demand, per_copy)
    group_demand = demand[[classes[0] for classes in groups]]
    group_limits = np.array([per_copy[classes].sum(axis=0) for classes in groups], dtype=np.int64)
    unassigned = [variables.placed_terms(classes, np.ones_like(classes)) for classes in groups]
    sizes = np.array([terms.high for terms in unassigned], dtype=np.int64)
    for nodes, pool_limits in checked(zip(pools, group_limits.T, strict=False)):
        present, used = np.flatnonzero(pool_limits), variables.used.get(int(nodes[0]))
        copies = int(variables.copies[nodes[0]])
        uppers = np.minimum(sizes[present], pool_limits[present] * copies)
        assigned = [variables.model.new_int_var(0, upper, "") for upper in uppers.tolist()]
        rows = []
        for group, variable, upper in zip(present.tolist(), assigned, uppers.tolist(), strict=True):
            unassigned[group].add(variable, upper, -1)
            rows.append((Terms([variable], [1], [upper]), int(pool_limits[group])))
        for free, amounts in zip(supply[:, nodes], group_demand[present].T, strict=True):
            for unit in 1, *_stranding_units(free, amounts, uppers):
                load = Terms(list(assigned), (amounts // unit).tolist(), uppers.tolist())
                rows.append((load, int((free // unit).sum())))
        for load, capacity in rows:
            if used is None:
                variables.add_at_most(load, capacity)
            else:
                variables.add_at_most(load.add(used, copies, -capacity), 0)
    for terms in unassigned:
        variables.add_at_most(terms, 0)


def _kept_pools(problem: Problem, variables: Variables, limits: Ints) -> list[Ints]:
    """Group the kept nodes by the classes that they accept, or more coarsely if that gives too many pools."""
    nodes = np.flatnonzero(variables.kept & limits.any(axis=0))
    keys: list[Hashable] = [column.tobytes() for column in (limits[:, nodes] > 0).T]
    if len(set(keys)) * len(limits) > _MAX_PAIRS:
        keys = _coarse_pools(problem)[nodes].tolist()
    pools: dict[Hashable, list[int]] = defaultdict(list)
    for node, key in zip(nodes.tolist(), keys, strict=True):
        pools[key].append(node)
    return [np.array(members) for members in pools.values()]


def _class_groups(variables: Variables, demand: Ints, limits: Ints) -> list[Ints]:
    """Group the classes with equal demands and pools. `limits` has shape (C, pools)."""
    groups: dict[Hashable, list[int]] = defaultdict(list)
    optional, kept = np.split(limits, [len(variables.optional)], axis=1)
    for c in variables.placed:
        # Merging would hide that a class needs a new node for each further pod.
        needs_nodes = variables.max_placed[c] > kept[c].sum() + 1 and optional[c].max(initial=0) <= 1
        is_separate = needs_nodes or limits.size <= _MAX_PAIRS
        groups[c if is_separate else None, (limits[c] > 0).tobytes(), *demand[c].tolist()].append(c)
    return [np.array(classes) for classes in groups.values()]


def _stranding_units(free: Ints, demand: Ints, pods: Ints) -> list[int]:
    """Return the request sizes that strand a tenth of some nodes' capacity, if enough pods have them."""
    return [
        size
        for size in np.unique(demand[demand > 0])[::-1].tolist()
        if 10 * int((free % size).sum()) > int(free.sum()) and (demand // size) @ pods > (free // size).sum()
    ][:_MAX_UNITS]


def _coarse_pools(problem: Problem) -> Ints:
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
        distinct, finer = np.unique(labels * _MAX_POOLS + pools, return_inverse=True)
        if len(distinct) <= _MAX_POOLS:
            pools = finer.astype(np.int64)
    return pools


def _sizes(problem: Problem) -> Ints:
    """Number the node sizes. In a sum, one size's spare memory would make up for another's spare CPU."""
    cluster = problem.cluster
    requested = cluster.usage[list(cluster.pending)].any(axis=0)
    magnitudes = np.log2(1 + cluster.allocatable[requested].astype(float))
    steps = np.round(2 * (magnitudes.max(axis=1, keepdims=True, initial=0) - magnitudes))
    return np.unique(steps.T, axis=0, return_inverse=True)[1].reshape(-1)


def _stranded(problem: Problem) -> Bools:
    """Return the nodes on which a shortage of memory or of CPU strands most of the other."""
    usage = problem.cluster.usage[list(problem.cluster.pending), :2].sum(axis=0, dtype=float)
    cpu, memory = np.maximum(problem.free_now[:2], 0) * usage[::-1, None]
    scarce, other = (cpu, memory) if cpu.sum() < memory.sum() else (memory, cpu)
    return np.asarray(3 * other < scarce)
