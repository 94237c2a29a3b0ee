"""Assignment rows of the aggregate relaxation: pending pods go to pools of nodes.

A *pool* is a set of similar nodes whose capacity is added up. With z(c, p) pods of class c in pool p, for
each dimension and each rounding unit a (1, or the request of a large pod):

    Σ_c ⌊demand(c) / a⌋·z(c, p) <= Σ_{n in p} ⌊supply(n) / a⌋·used(n)
    z(c, p) <= Σ_{n in p} limit(c, n)·used(n)

Unlike covering rows, these keep one pool's spare memory from making up for another's spare CPU.

A *class* is a set of equivalent pods, and a *dimension* is a resource or another countable capacity.
limit(c, n) is the most pods of class c that node n accepts. A node that can be bought stands for any number
of equal nodes, its *copies*; an existing node has one copy. used(n) is the number of copies in use. A node is
*optional* if some plan leaves it unused. Capacity is *stranded* if no pod can use it.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ....encoders.terms import Terms
from ....encoders.topology_spread import spread_groups
from ....framework.definitions.resources import CPU, MEMORY
from ....framework.rules.spread import hard_constraints
from ....runtime.checkpoints import with_checkpoints
from ..exclusion import pod_limits
from .dimensions import capacity_tables

if TYPE_CHECKING:
    from collections.abc import Hashable

    from ....encoders.problem import Problem
    from ....framework.definitions.arrays import Bools, Ints
    from .variables import Variables

# With more pairs of a class and a pool than `_MAX_PAIRS`, classes of equal demand are merged, and the nodes
# that are always in use share at most `_MAX_POOLS` pools.
_MAX_PAIRS: Final = 4_000
_MAX_POOLS: Final = 48
# Rounded rows for each pool and dimension.
_MAX_UNITS: Final = 4


class _ClassGroups(NamedTuple):
    """Groups of classes that share their variables z. There are G groups and D dimensions.

    Attributes
    ----------
    demand : int[G, D]
        The demand of one pod.
    max_placed : int64[G]
        The most pods that a plan places.
    unassigned : list of Terms
        The placed pods, minus the variables z of the pools that have been added so far.
    """

    demand: Ints
    max_placed: Ints
    unassigned: list[Terms]


def add_pool_rows(problem: Problem, variables: Variables) -> None:
    """Assign the placed pods to pools. Each optional node, with its copies, is a pool of its own."""
    supply, demand = capacity_tables(problem)
    node_limits = pod_limits(problem)
    # Pods can use only multiples of the greatest common divisor of their demands.
    divisors = np.maximum(np.gcd.reduce(demand, axis=0, initial=0), 1)
    supply = supply - supply % divisors[:, None]
    optional_pools = [np.array([node]) for node in variables.optional]
    pools = [*optional_pools, *_permanent_pools(problem, variables, node_limits)]
    # The most pods of each class in each pool, for one copy of its nodes; shape (C, pools).
    class_limits = np.array([node_limits[:, nodes].sum(axis=1) for nodes in pools], dtype=np.int64)
    class_limits = class_limits.reshape(len(pools), len(problem.classes)).T
    members = _group_classes(variables, demand, class_limits)
    # `_add_pool` subtracts its variables from these sums, in place.
    placed = [variables.placed_terms(classes, weights=np.ones_like(classes)) for classes in members]
    groups = _ClassGroups(
        demand=demand[[classes[0] for classes in members]],
        max_placed=np.array([terms.high for terms in placed], dtype=np.int64),
        unassigned=placed,
    )
    group_limits = np.array([class_limits[classes].sum(axis=0) for classes in members], dtype=np.int64)
    for nodes, limits in with_checkpoints(zip(pools, group_limits.T, strict=False)):
        _add_pool(variables, groups, nodes, supply[:, nodes], limits)
    for unassigned in groups.unassigned:  # every placed pod is in some pool
        variables.add_at_most(unassigned, 0)


def _add_pool(variables: Variables, groups: _ClassGroups, nodes: Ints, supply: Ints, limits: Ints) -> None:
    """Add one pool's variables z and its rows, and subtract those variables from `groups.unassigned`.

    `supply` has shape (D, len(nodes)). `limits` has the most pods of each group. Both are for one copy.
    """
    # A pool is one optional node, or nodes that are always in use, once each. So any node describes it.
    node = int(nodes[0])
    copies_in_use = variables.used.get(node)  # None if the pool is always in use
    max_copies = int(variables.copies[node])
    accepted = np.flatnonzero(limits)
    upper_bounds = np.minimum(groups.max_placed[accepted], limits[accepted] * max_copies)
    assigned = [variables.model.new_int_var(0, upper, "") for upper in upper_bounds.tolist()]

    def add_row(load: Terms, capacity_per_copy: int) -> None:
        if copies_in_use is None:
            variables.add_at_most(load, capacity_per_copy)
        else:
            load.add(copies_in_use, upper=max_copies, coefficient=-capacity_per_copy)
            variables.add_at_most(load, 0)

    for group, variable, upper in zip(accepted.tolist(), assigned, upper_bounds.tolist(), strict=True):
        groups.unassigned[group].add(variable, upper=upper, coefficient=-1)
        add_row(Terms([variable], coefficients=[1], uppers=[upper]), int(limits[group]))
    for free, amounts in zip(supply, groups.demand[accepted].T, strict=True):
        for unit in 1, *_stranding_units(free, amounts, upper_bounds):
            load = Terms(
                list(assigned), coefficients=(amounts // unit).tolist(), uppers=upper_bounds.tolist()
            )
            add_row(load, int((free // unit).sum()))


def _permanent_pools(problem: Problem, variables: Variables, limits: Ints) -> list[Ints]:
    """Pool the nodes that are in use in every plan.

    Nodes share a pool if they accept the same classes. If that gives too many pools, `_coarse_pools` decides
    instead. `limits` has the most pods of each class on each node, with shape (C, N).
    """
    nodes = np.flatnonzero(variables.always_in_use & limits.any(axis=0))
    keys: list[Hashable] = [column.tobytes() for column in (limits[:, nodes] > 0).T]
    if len(set(keys)) * len(limits) > _MAX_PAIRS:
        keys = _coarse_pools(problem)[nodes].tolist()
    pools: dict[Hashable, list[int]] = defaultdict(list)
    for node, key in zip(nodes.tolist(), keys, strict=True):
        pools[key].append(node)
    return [np.array(members) for members in pools.values()]


def _group_classes(variables: Variables, demand: Ints, limits: Ints) -> list[Ints]:
    """In a large model, group the classes with equal demands and pools.

    `limits` has shape (C, pools), with the pools of the optional nodes first.
    """
    groups: dict[Hashable, list[int]] = defaultdict(list)
    optional_limits, permanent_limits = np.split(limits, [len(variables.optional)], axis=1)
    for c in variables.placed:  # the classes with pending pods
        # A group's limit is the sum over its classes, so merging would hide that a class needs a node for
        # each pod. That matters only if two or more of its pods need optional nodes.
        pods_on_optional_nodes = variables.max_placed[c] - permanent_limits[c].sum()
        needs_node_per_pod = pods_on_optional_nodes >= 2 and optional_limits[c].max(initial=0) <= 1
        is_separate = needs_node_per_pod or limits.size <= _MAX_PAIRS
        usable_pools = (limits[c] > 0).tobytes()
        key: Hashable = c if is_separate else (usable_pools, *demand[c].tolist())
        groups[key].append(c)
    return [np.array(classes) for classes in groups.values()]


def _stranding_units(free: Ints, demand: Ints, pods: Ints) -> list[int]:
    """Return the request sizes that are worth a rounded row, largest first.

    A size qualifies if pods of that size would leave over a tenth of the capacity unusable, and its row could
    be violated. For example, pods of 3 CPUs leave 2 unusable on a node with 8.

    `free` is by node of the pool. `demand` and `pods` are by group: one pod's demand, and the most pods.
    """
    units = []
    for size in np.unique(demand[demand > 0])[::-1].tolist():
        unusable = int((free % size).sum())
        if 10 * unusable > int(free.sum()) and (demand // size) @ pods > (free // size).sum():
            units.append(size)
    return units[:_MAX_UNITS]


def _coarse_pools(problem: Problem) -> Ints:
    """Return each node's pool, for at most `_MAX_POOLS` pools; int64[N].

    All nodes start in one pool. The pools are then split by each class's feasible nodes, by spread domains,
    by node size and by stranded capacity, starting with the division that concerns the most pods. A division
    that would give too many pools is skipped.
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
        # Number the distinct pairs of a label and a pool.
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
    total_demand = problem.cluster.usage[list(problem.cluster.pending)].sum(axis=0, dtype=float)
    free = np.maximum(problem.initial_free, 0)
    # Compare each free amount as a share of its total demand, cross-multiplied to avoid dividing by 0.
    cpu, memory = free[CPU] * total_demand[MEMORY], free[MEMORY] * total_demand[CPU]
    scarce, other = (cpu, memory) if cpu.sum() < memory.sum() else (memory, cpu)
    return np.asarray(3 * other < scarce)
