"""The priority level to which a victim's eviction is charged.

Levels are the priorities of the queued pods. A victim is charged to the lowest level above its own priority.
A guarded victim that violates its budget is charged to the lowest that also reaches its guard (KEP-4664). A
level therefore evicts only if it or a higher level gains, and a pod that reaches the guard but needs no
eviction does not lift the guard for a lower-priority pod. Source: docs/model.md, "The objective".
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..index.caches import Dependency, cached
from .budgets import charged_budgets

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..index.cluster import Cluster


def charged_level(levels: Sequence[int], priority: int, guard: int | None = None) -> int | None:
    """Return the lowest level above a priority, and at or above a guard; None if there is none."""
    above = [level for level in levels if level > priority and (guard is None or level >= guard)]
    return min(above) if above else None


@cached(Dependency.STRUCTURE)
def victim_priorities(cluster: Cluster) -> dict[int, list[int]]:
    """Priority level -> victim priorities that may belong to it, from the highest down; shared.

    A pod of the round counts as well: greedy may evict what it bound. Guarded pods under a budget may belong
    to two levels; all of the input count, so that every part of a round has the same tiers.
    """
    levels = cluster.levels
    pairs = {(charged_level(levels, priority), priority) for priority in cluster.priorities}
    pairs |= {
        (charged_level(levels, info.priority, info.guard), info.priority)
        for info in cluster.pods
        if info.guard is not None and charged_budgets(cluster, info.index)
    }
    return {
        level: sorted((q for victim_level, q in pairs if victim_level == level), reverse=True)
        for level in levels
    }
