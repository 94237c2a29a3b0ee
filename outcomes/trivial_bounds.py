"""Bounds that need no model: all pending pods are placed, at no cost.

They are reported if the time limit expires before a model is built.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from ..framework.index.caches import Dependency, cached
from ..models import tiers
from .bound import Bound, Source
from .measures.custom_tiers import custom_tiers, custom_value, missing_bound
from .measures.preferences import max_points
from .measures.weights import placed_weight

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ..framework.index.cluster import Cluster


def trivial_bound(cluster: Cluster, name: str) -> int:
    """Return a tier's trivial bound: all pending pods, the maximum score, or zero cost."""
    if custom := custom_tiers(cluster).get(name):
        return missing_bound(custom) if cluster.pending else custom_value(custom, cluster, {}, ())
    if name == tiers.SCORES:
        return max_points(cluster)
    if name == tiers.KEPT:  # counts the pods that a planner wants to stay scheduled
        return len(cluster.protected_pods.intersection(cluster.pending))
    if name == tiers.ASKED:  # 1 if one of the pods that a planner asks about is scheduled
        return int(not cluster.queried_pods.isdisjoint(cluster.pending))
    # The counter gives 0 for any other tier, which is a cost.
    return _values_if_all_are_placed(cluster)[name]


@cached(Dependency.STRUCTURE)
def _values_if_all_are_placed(cluster: Cluster) -> Counter[str]:
    by_priority = Counter(cluster.pods[i].priority for i in cluster.pending)
    values = Counter({tiers.scheduled(priority): count for priority, count in by_priority.items()})
    values.update(placed_weight(cluster, cluster.pending))
    return values


def counted_bounds(cluster: Cluster, names: Iterable[str]) -> dict[str, Bound]:
    """Return the trivial bound of each of some tiers."""
    return {name: Bound(name, trivial_bound(cluster, name), Source.COUNTING) for name in names}
