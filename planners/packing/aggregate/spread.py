"""The limits that topology spread sets on the pods in each domain.

Suppose that at most T pods match a constraint with D domains. When a pod is bound, at most T − 1 others run,
so the emptiest domain has at most (T − 1) // D. No domain grows beyond that plus maxSkew, which is its
*ceiling*. Each domain must also hold the pods that the others cannot, which is its *floor*. The aggregate
relaxation uses ceilings for nodes, and floors for zones.

A *class* is a set of equivalent pods. A *victim class* is a set of equivalent movable pods on one node.
A `SpreadGroup` is one constraint, with its domains and the pods that it matches.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from ....encoders.moves import movable_by_class
from ....encoders.topology_spread import spread_groups
from ....framework.definitions import names
from ....framework.rules.node_domains import has_domain_per_node
from ....framework.rules.spread import hard_constraints

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ....encoders.problem import PodClass, Problem, VictimClass
    from ....encoders.topology_spread import SpreadGroup
    from ....framework.definitions.arrays import Bools, Ints


class _Ceiling(NamedTuple):
    """The ceiling that one spread constraint sets for one class.

    Attributes
    ----------
    counted_domain_of : int64[N]
        Each node's domain; -1 if the constraint does not count the node.
    victims : list of VictimClass
        The class's movable pods that the constraint counts.
    """

    group: SpreadGroup
    cls: PodClass
    counted_domain_of: Ints
    victims: list[VictimClass]
    ceiling: int


def spread_floors(problem: Problem, existing: Bools) -> dict[int, list[tuple[Bools, int]]]:
    """Return the floors of each class, as pairs of a domain's node mask and its minimum of movable pods.

    `existing` is a mask of nodes. Any other node may be missing from a plan, or be bought many times.
    """
    floors: dict[int, list[tuple[Bools, int]]] = {}
    for group, cls, counted_domain_of, victims, ceiling in _ceilings(problem, existing):
        if not has_domain_per_node(problem.cluster, group.constraint.topology_key, np.flatnonzero(~existing)):
            running = Counter(counted_domain_of[victim.node] for victim in victims for _ in victim.pods)
            limits = {domain: max(ceiling, running[domain]) for domain in group.domains}
            # Even if all other domains are full, a domain holds its limit less `spare`. With 8 pods and three
            # domains with a limit of 3, `spare` is 1, and each domain holds at least 2.
            spare = sum(limits.values()) - running.total()
            if minima := [
                (counted_domain_of == d, limit - spare) for d, limit in limits.items() if limit > spare
            ]:
                floors[cls.index] = minima
    return floors


def host_ceilings(problem: Problem, existing: Bools) -> Iterator[tuple[PodClass, Ints, list[int]]]:
    """Yield each class that spreads over nodes, its limit on each node, and its counted victim classes."""
    for group, cls, counted_domain_of, victims, ceiling in _ceilings(problem, existing):
        if has_domain_per_node(problem.cluster, group.constraint.topology_key, np.flatnonzero(~existing)):
            limits = np.where(cls.mask & (counted_domain_of >= 0), ceiling, 0)
            yield cls, limits, [victim.index for victim in victims]


def _ceilings(problem: Problem, existing: Bools) -> Iterator[_Ceiling]:
    """Yield the ceiling of each pair of a spread constraint and a class that has it."""
    movable = movable_by_class(problem)
    for group in spread_groups(problem, hard_constraints):
        matching = group.matching
        counted_domain_of = np.where(group.eligible, group.domain_of, -1).astype(np.int64)
        n_domains = len(np.unique(counted_domain_of[existing & (counted_domain_of >= 0)]))
        if not n_domains or matching.fixed[~existing].any():
            continue  # if new nodes bring matching DaemonSet pods, the total is unknown
        matching_victims = {v.index for v in matching.victims}
        # A class's size includes the replacements of its movable pods, so those are not added again.
        in_class_sizes = {v.index for cls in matching.classes for v in movable.get(cls.index, ())}
        max_matching_pods = (  # T
            int(matching.fixed.sum())
            + sum(cls.size for cls in matching.classes)
            + sum(problem.victims[v].size for v in matching_victims - in_class_sizes)
        )
        ceiling = (max_matching_pods - 1) // n_domains + group.constraint.max_skew
        # The ceiling limits the classes that have the constraint, match its selector, and run its filter.
        limited_classes = problem.classes_filtered_by(names.POD_TOPOLOGY_SPREAD, group.self_matching_carriers)
        for cls in limited_classes:
            # A node can have the topology label, yet be excluded from the count by the inclusion policies.
            # Pods that go there raise no count, so any number of them can enter its domain.
            uncounted_nodes = cls.mask & (counted_domain_of < 0) & (group.domain_of >= 0)
            if uncounted_nodes.any():
                continue
            victims = [
                v
                for v in movable.get(cls.index, ())
                if v.index in matching_victims and counted_domain_of[v.node] >= 0
            ]
            yield _Ceiling(group, cls, counted_domain_of, victims, ceiling)
