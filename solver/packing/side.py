"""A side (nodes that share all spread domains) as arrays of requests and capacities."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from ...encoders.topology_spread import spread_groups
from ...framework.rules.groups import group_of
from ...framework.rules.spread import hard_constraints

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...encoders.problem import Problem
    from ...framework.vocabulary.arrays import Bools, Ints


@dataclass(frozen=True)
class Side:
    """A packing problem. Rows are the resources that can run short, and pod slots.

    - `weights` (rows, classes): one pod's requests.
    - `rooms`, `free` (nodes, rows): free capacity with all victims evicted, and with none.
    - `least`, `most` (nodes, classes): pod limits per node.
    - `demand` (classes,): the pods to place.
    """

    weights: Ints
    rooms: Ints
    free: Ints
    least: Ints
    most: Ints
    demand: Ints


@dataclass(frozen=True)
class Sides:
    """Sets of nodes that share all spread domains, and the most pods of each class on each node; (C, N)."""

    nodes: Sequence[Bools]
    caps: Ints


def sides_of(problem: Problem) -> Sides:
    """Group the nodes by their spread domains. Spread over single nodes becomes a limit per node."""
    n_nodes = problem.cluster.n_nodes
    asked = np.array([cls.request for cls in problem.classes]).max(axis=0, initial=0) > 0
    sound = (problem.free_now[asked] >= 0).all(axis=0) & (problem.slots_now >= 0)
    caps = np.array([cls.limit for cls in problem.classes], dtype=np.int64).reshape(-1, n_nodes)
    caps[:, ~sound] = 0
    keys: list[Ints] = []
    for group in spread_groups(problem, hard_constraints):
        domains = np.asarray(group.domain_of, dtype=np.int64)
        present = domains[domains >= 0]
        if len(np.unique(present)) == len(present):
            running = group.matching.fixed.copy()
            for v in group.matching.victims:
                running[v.node] += v.size
            most = np.maximum(group.constraint.max_skew - running, 0)
            for cls in group.counted_carriers:
                caps[cls.index] = np.minimum(caps[cls.index], most)
        else:
            keys.append(domains)
    signature = np.stack([np.zeros(n_nodes, dtype=np.int64), *keys])
    _, side = np.unique(signature, axis=1, return_inverse=True)
    side = np.where(sound, side.reshape(-1), -1)
    nodes = [side == s for s in np.unique(side[side >= 0])]
    return Sides(nodes, caps)


def suits(problem: Problem) -> bool:
    """Whether nine tenths of the pods need no group or claim, and may preempt every victim.

    The packing ignores the other pods' remaining constraints; local search repairs it.
    """
    if problem.mobility is not None or problem.optional or not problem.fits_in_64_bits:
        return False
    cluster = problem.cluster
    highest = max((v.priority for v in problem.victims if not v.free), default=None)
    usual = sum(
        cls.size
        for cls in problem.classes
        if not (group_of(cluster, cls.pod) or cluster.pods[cls.pod].pod.spec.resource_claims or cls.served)
        and (highest is None or (cls.preempts and cls.priority > highest))
    )
    return 10 * usual >= 9 * len(cluster.pending) > 0


def side_of(problem: Problem, nodes: Bools, least: Ints, most: Ints, demand: Ints) -> Side:
    """Build one side, dividing each row by the greatest common divisor of its requests."""
    ones = np.ones(len(problem.classes), dtype=np.int64)
    weights = np.column_stack(([cls.request for cls in problem.classes], ones)).T.astype(np.int64)
    capacities = np.vstack((problem.most_free, problem.most_slots))[:, nodes].astype(np.int64)
    capacities = np.maximum(capacities, 0)
    free = np.vstack((problem.free_now, problem.slots_now))[:, nodes].astype(np.int64)
    scarce = weights @ demand > capacities.min(axis=1, initial=np.iinfo(np.int64).max)
    scarce[-1] = True  # keep at least one row
    weights, capacities, free = weights[scarce], capacities[scarce], free[scarce]
    grain = np.maximum(np.gcd.reduce(weights, axis=1), 1)
    return Side(
        weights // grain[:, None],
        (capacities // grain[:, None]).T,
        (free // grain[:, None]).T,
        least[:, nodes].T,
        most[:, nodes].T,
        demand,
    )
