"""Assignment rows of the aggregate relaxation: pending pods go to pools of nodes.

A *pool* is a set of similar nodes whose capacity is added up. With z(c, p) pods of class c in pool p, for
each dimension and each rounding unit a (1, or the request of a large pod):

    Σ_c ⌊demand(c) / a⌋·z(c, p) <= Σ_{n in p} ⌊supply(n) / a⌋·used(n)
    z(c, p) <= Σ_{n in p} limit(c, n)·used(n)

Unlike covering rows, these keep one pool's spare memory from making up for another's spare CPU.

A *class* is a set of equivalent pods, and a *dimension* is a resource or another countable capacity.
limit(c, n) is the most pods of class c that node n accepts, and used(n) the number of copies of n in use. A
*kept* node is in use in every plan, and any other is *optional*. Capacity is *stranded* if no pod can use it.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import TYPE_CHECKING, Final

import numpy as np

from ....encoders.terms import Terms
from ....encoders.topology_spread import spread_groups
from ....framework.rules.spread import hard_constraints
from ....models.checkpoints import with_checkpoints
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
    supply, demand = capacity_tables(problem)
    limits = pod_limits(problem)
    # Pods can use only multiples of the greatest common divisor of their demands.
    divisors = np.maximum(np.gcd.reduce(demand, axis=0, initial=0), 1)
    supply = supply - supply % divisors[:, None]
    pools = [*variables.optional[:, None], *_kept_pools(problem, variables, limits)]
    # The most pods of each class in one copy of each pool, with shape (C, pools).
    per_copy = np.array([limits[:, nodes].sum(axis=1) for nodes in pools], dtype=np.int64)
    per_copy = per_copy.reshape(len(pools), len(problem.classes)).T
    groups = _class_groups(variables, demand, per_copy)
    group_demand = demand[[classes[0] for classes in groups]]
    group_limits = np.array([per_copy[classes].sum(axis=0) for classes in groups], dtype=np.int64)
    # For each group of classes: its placed pods, minus those that the loop below assigns to pools.
    unassigned = [variables.placed_terms(classes, np.ones_like(classes)) for classes in groups]
    sizes = np.array([terms.high for terms in unassigned], dtype=np.int64)
    for nodes, pool_limits in with_checkpoints(zip(pools, group_limits.T, strict=False)):
        accepted = np.flatnonzero(pool_limits)
        copies_in_use = variables.used.get(int(nodes[0]))  # None if the pool is in use in every plan
        copies = int(variables.copies[nodes[0]])
        upper_bounds = np.minimum(sizes[accepted], pool_limits[accepted] * copies)
        assigned = [variables.model.new_int_var(0, upper, "") for upper in upper_bounds.tolist()]
        rows = []  # a load, and the capacity of one copy of the pool
        for group, variable, upper in zip(accepted.tolist(), assigned, upper_bounds.tolist(), strict=True):
            unassigned[group].add(variable, upper, -1)
            rows.append((Terms([variable], [1], [upper]), int(pool_limits[group])))
        for free, amounts in zip(supply[:, nodes], group_demand[accepted].T, strict=True):
            for unit in 1, *_stranding_units(free, amounts, upper_bounds):
                load = Terms(list(assigned), (amounts // unit).tolist(), upper_bounds.tolist())
                rows.append((load, int((free // unit).sum())))
        for load, capacity in rows:
            if copies_in_use is None:
                variables.add_at_most(load, capacity)
            else:
                variables.add_at_most(load.add(copies_in_use, copies, -capacity), 0)
    for terms in unassigned:
        variables.add_at_most(terms, 0)


def _kept_pools(problem: Problem, variables: Variables, limits: Ints) -> list[Ints]:
    """Pool the nodes that are in use in every plan.

    Nodes share a pool if they accept the same classes. If that gives too many pools, they are coarser.
    """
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
        usable_pools = (limits[c] > 0).tobytes()
        groups[c if is_separate else None, usable_pools, *demand[c].tolist()].append(c)
    return [np.array(classes) for classes in groups.values()]


def _stranding_units(free: Ints, demand: Ints, pods: Ints) -> list[int]:
    """Return the request sizes that are worth a rounded row, largest first.

    Pods of such a size leave over a tenth of the `free` capacity unusable, and not all of them fit.
    """
    units = []
    for size in np.unique(demand[demand > 0])[::-1].tolist():
        unusable = int((free % size).sum())
        if 10 * unusable > int(free.sum()) and (demand // size) @ pods > (free // size).sum():
            units.append(size)
    return units[:_MAX_UNITS]


def _coarse_pools(problem: Problem) -> Ints:
    """Return each node's pool, for at most `_MAX_POOLS` pools; int64[N].

    One pool is split repeatedly: by feasible nodes, spread domains, node sizes and stranded capacity. The
    divisions that concern the most pods come first.
    """
    # A *division* gives each node a label. It is weighted by the number of pods that it concerns.
    pods_by_division: Counter[bytes] = Counter()
    for cls in problem.classes:
        pods_by_division[cls.mask.astype(np.int32).tobytes()] += cls.size
    for group in spread_groups(problem, hard_constraints):
        pods_by_division[group.domain_of.astype(np.int32).tobytes()] += sum(c.size for c in group.carriers)
    # The last two divisions concern all pods a little, so they count as a fraction of them.
    pods_by_division[_size_labels(problem).astype(np.int32).tobytes()] += len(problem.cluster.pending) // 3
    pods_by_division[_has_stranded_capacity(problem).astype(np.int32).tobytes()] += (
        len(problem.cluster.pending) // 4
    )
    pools = np.zeros(problem.cluster.n_nodes, dtype=np.int64)
    for division, _ in pods_by_division.most_common():
        labels = np.frombuffer(division, dtype=np.int32).astype(np.int64)
        distinct, finer = np.unique(labels * _MAX_POOLS + pools, return_inverse=True)
        if len(distinct) <= _MAX_POOLS:
            pools = finer.astype(np.int64)
    return pools


def _size_labels(problem: Problem) -> Ints:
    """Label the nodes by their size in the requested resources, in steps of a factor √2."""
    cluster = problem.cluster
    requested = cluster.usage[list(cluster.pending)].any(axis=0)
    magnitudes = np.log2(1 + cluster.allocatable[requested].astype(float))
    steps = np.round(2 * (magnitudes.max(axis=1, keepdims=True, initial=0) - magnitudes))
    return np.unique(steps.T, axis=0, return_inverse=True)[1].reshape(-1)


def _has_stranded_capacity(problem: Problem) -> Bools:
    """Return the nodes on which the cluster's scarcer resource, CPU or memory, is mostly stranded.

    On such a node, the other resource suffices for less than a third of what is free of the scarcer one.
    """
    usage = problem.cluster.usage[list(problem.cluster.pending), :2].sum(axis=0, dtype=float)
    # Multiplying each resource by the total demand for the other makes the two comparable.
    cpu, memory = np.maximum(problem.initial_free[:2], 0) * usage[::-1, None]
    scarce, other = (cpu, memory) if cpu.sum() < memory.sum() else (memory, cpu)
    return np.asarray(3 * other < scarce)
