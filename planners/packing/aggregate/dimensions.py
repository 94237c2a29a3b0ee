"""The dimensions of the aggregate relaxation: amounts that nodes supply and pods consume.

A *capacity* dimension is a resource, or a number of volumes or devices. A *counting* dimension limits how
many pods of some classes a node holds, for example one if they exclude each other.

A *class* is a set of equivalent pods to place, and a *victim* is a set of equivalent running pods on one node
that may leave it. Array shapes use N for nodes, C for classes, V for victims and D for dimensions.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from ....encoders.moves import movable_by_class
from ....solver.arrays.capacities import Capacities, capacities_of
from ..exclusion import exclusive_classes, occupied_nodes
from .spread import host_ceilings

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ....encoders.problem import Problem
    from ....framework.definitions.arrays import Bools, Ints


class Dimension(NamedTuple):
    """One dimension. In every plan, the pods on a node consume no more than the node's supply.

    Attributes
    ----------
    supply : int[N]
        The free amount once all victims have left.
    demand : int[C]
        The consumption of a placed pod.
    usage : int[V]
        The minimum consumption of a movable pod, whether it stays or moves. Zero for other victims.
    """

    supply: Ints
    demand: Ints
    usage: Ints


def _capacities(problem: Problem) -> Capacities:
    return capacities_of(problem) if problem.fits_in_64_bits else _unbounded_capacities(problem)


def capacity_tables(problem: Problem) -> tuple[Ints, Ints]:
    """Return the supply (D, N) and the demand (C, D) of the resources, slots, volumes and devices."""
    capacities = _capacities(problem)
    supply = np.maximum(capacities.free, 0)
    sizes = np.array([victim.size for victim in problem.victims], dtype=np.int64)
    np.add.at(supply.T, [victim.node for victim in problem.victims], capacities.release * sizes[:, None])
    return supply, capacities.demand


def capacity_dimensions(problem: Problem) -> list[Dimension]:
    """Return the dimensions of `capacity_tables`."""
    supply, demand = capacity_tables(problem)
    release = _capacities(problem).release
    usage = np.zeros_like(release)
    for index, victims in movable_by_class(problem).items():
        indices = [victim.index for victim in victims]
        usage[indices] = np.minimum(release[indices], demand[index])
    return [Dimension(*columns) for columns in zip(supply, demand.T, usage.T, strict=True)]


def _unbounded_capacities(problem: Problem) -> Capacities:
    """Return only the resources, as Python integers, for amounts that do not fit in 64 bits."""
    shape = -1, len(problem.initial_free)
    demand = [
        [0 if r in cls.served_by_devices else n for r, n in enumerate(cls.request)] for cls in problem.classes
    ]
    return Capacities(
        free=problem.initial_free,
        demand=np.array(demand, dtype=object).reshape(shape),
        release=np.array([victim.usage for victim in problem.victims], dtype=object).reshape(shape),
        uncounted=frozenset(),
    )


def counting_dimensions(problem: Problem, existing: Bools) -> Iterator[Dimension]:
    """Yield the limits on pods per node: in total, from anti-affinity and host ports, and from spread.

    `existing` is a mask of nodes. Any other node may be missing from a plan, or be bought many times.
    """
    cluster, movable = problem.cluster, movable_by_class(problem)
    victim_nodes = np.array([victim.node for victim in problem.victims], dtype=np.int64)
    sizes = np.array([victim.size for victim in problem.victims], dtype=np.int64)

    def dimension(limits: Ints, classes: list[int], victims: list[int]) -> Dimension:
        """Return the dimension in which each pod of some classes and victim classes counts 1.

        A node that already exceeds its limit may keep its pods, but receives no further ones.
        """
        demand, usage = np.zeros(len(problem.classes), dtype=np.int64), np.zeros_like(sizes)
        demand[classes], usage[victims] = 1, 1
        running = np.bincount(victim_nodes[victims], weights=sizes[victims], minlength=len(limits)).astype(
            np.int64
        )
        return Dimension(np.maximum(limits, running), demand, usage)

    # This limit never binds on a node in use. But an unused node supplies nothing, so it ensures that even
    # pods without requests need some node in use.
    all_pods = np.full(cluster.n_nodes, sum(cls.size for cls in problem.classes))
    all_movable = [victim.index for victims in movable.values() for victim in victims]
    yield dimension(all_pods, [cls.index for cls in problem.classes], all_movable)

    for exclusion in exclusive_classes(problem):
        classes, lacks_key = exclusion.classes, ~exclusion.has_topology_key
        if lacks_key.any() and any((cls.mask & lacks_key).any() for cls in classes):
            continue  # the pods can use a node without the topology key, where they do not exclude each other
        # `members` is indexed by count class: a set of pods that selectors and ports cannot tell apart.
        victims = (victim for cls in classes for victim in movable.get(cls.index, ()))
        counted_victims = [v.index for v in victims if exclusion.members[cluster.count_class_of[v.pod]]]
        one_if_vacant = np.where(occupied_nodes(problem, exclusion.members), 0, 1)
        yield dimension(one_if_vacant, [cls.index for cls in classes], counted_victims)

    for cls, limits, counted_victims in host_ceilings(problem, existing):
        yield dimension(limits, [cls.index], counted_victims)
