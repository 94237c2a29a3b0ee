"""A side of a round as numbers: what pods ask for, what nodes have once all victims have left."""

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
    """Nodes to be filled, and with what.

    Attributes
    ----------
    weights : ints, shape (rows, classes)
        What a pod takes of each resource, and of the pod slots, where they can run short.
    rooms : ints, shape (nodes, rows)
        What each node has of them.
    free : ints, shape (nodes, rows)
        What of it no victim has.
    least, most : ints, shape (nodes, classes)
        Pods of a class on each node, at least and at most.
    demand : ints, shape (classes,)
        Pods that are to stand on these nodes.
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

    The packing ignores what else the other pods need, and local search repairs it.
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
    """Return the nodes of one side, in units in which all requests are whole."""
    ones = np.ones(len(problem.classes), dtype=np.int64)
    weights = np.column_stack(([cls.request for cls in problem.classes], ones)).T.astype(np.int64)
    rooms = np.vstack((problem.most_free, problem.most_slots))[:, nodes].astype(np.int64)
    rooms = np.maximum(rooms, 0)
    free = np.vstack((problem.free_now, problem.slots_now))[:, nodes].astype(np.int64)
    scarce = weights @ demand > rooms.min(axis=1, initial=np.iinfo(np.int64).max)
    scarce[-1] = True  # some row there is
    weights, rooms, free = weights[scarce], rooms[scarce], free[scarce]
    grain = np.maximum(np.gcd.reduce(weights, axis=1), 1)
    return Side(
        weights // grain[:, None],
        (rooms // grain[:, None]).T,
        (free // grain[:, None]).T,
        least[:, nodes].T,
        most[:, nodes].T,
        demand,
    )
