"""The running pods that topology spread keeps in each domain, for the aggregate relaxation.

With at most T matching pods in D domains, a binding sees a minimum of at most (T − 1) // D. So no domain
grows beyond that plus maxSkew, and each must hold the pods that the others cannot.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ....encoders.moves import leavers_of
from ....encoders.topology_spread import spread_groups
from ....framework.definitions import names
from ....framework.rules.spread import hard_constraints
from ....models.kubernetes.node import HOSTNAME

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ....encoders.problem import PodClass, Problem
    from ....encoders.topology_spread import SpreadGroup
    from ....framework.definitions.arrays import Bools, Ints


def spread_floors(problem: Problem, certain: Bools) -> dict[int, list[tuple[Bools, int]]]:
    """Return, by class, disjoint node sets with the fewest running pods or replacements that end there.

    Nodes that are not `certain` may be absent, or exist many times.
    """
    floors = dict[int, list[tuple["Bools", int]]]()
    for group, cls, ids, homes, ceiling in _ceilings(problem, certain):
        if group.constraint.topology_key != HOSTNAME:
            most = {d: max(ceiling, int((ids[homes] == d).sum())) for d in group.domains}
            spare = sum(most.values()) - len(homes)
            if found := [(ids == d, n - spare) for d, n in most.items() if n > spare]:
                floors[cls.index] = found
    return floors


def node_limits(problem: Problem, certain: Bools) -> Iterator[tuple[Ints, int]]:
    """Yield, for each class that spreads over nodes, the most pods on each node and its running pods."""
    for group, cls, ids, homes, ceiling in _ceilings(problem, certain):
        if group.constraint.topology_key == HOSTNAME:
            running = np.bincount(homes, minlength=len(ids))
            yield np.maximum(running, ceiling * (cls.mask & (ids >= 0))), len(homes)


def _ceilings(problem: Problem, certain: Bools) -> Iterator[tuple[SpreadGroup, PodClass, Ints, Ints, int]]:
    """Yield a constraint and a carrier class, each node's domain, the running pods' nodes and the ceiling."""
    leavers = leavers_of(problem)
    for group in spread_groups(problem, hard_constraints):
        matching, ids = group.matching, np.where(group.eligible, group.domain_of, -1).astype(np.int64)
        domains = len(np.unique(ids[certain & (ids >= 0)]))
        if not domains or matching.fixed[~certain].any():
            continue
        counted = {v.index for v in matching.victims}
        replaced = {v.index for cls in matching.classes for v in leavers.get(cls.index, ())}
        total = int(matching.fixed.sum()) + sum(cls.size for cls in matching.classes)
        total += sum(problem.victims[v].size for v in counted - replaced)
        ceiling = (total - 1) // domains + group.constraint.max_skew
        for cls in problem.asking(names.POD_TOPOLOGY_SPREAD, group.counted_carriers):
            victims = leavers.get(cls.index, ())
            homes = [v.node for v in victims if v.index in counted and ids[v.node] >= 0 for _ in v.pods]
            if not (cls.mask & (ids < 0) & (group.domain_of >= 0)).any():
                yield group, cls, ids, np.array(homes, dtype=np.int64), ceiling
