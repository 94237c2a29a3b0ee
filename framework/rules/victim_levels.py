"""Assign each eviction to a priority level of the objective.

The objective has one *level* for each priority among the queued pods, and optimises higher levels first. An
eviction is charged to the lowest level above the victim's priority. A victim may have a *guard* (KEP-4664),
the lowest priority that may violate its PodDisruptionBudgets. An eviction that violates one is charged to the
lowest such level that also reaches the guard.

An eviction therefore happens only if its level or a higher one gains from it. In particular, a pod that
reaches the guard but needs no eviction does not lift the guard for a pod of lower priority.

Source: docs/model.md, "The objective".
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
    """Return, for each level, the victim priorities that can be charged to it, highest first; shared.

    The priorities of pending pods count too, because kube-scheduler may evict a pod that it has just bound.
    A guarded pod with a budget can be charged to either of two levels. All pods of the input are considered,
    so that the objective has the same terms if a round is solved in parts.
    """
    levels = cluster.levels
    pairs = {(charged_level(levels, priority), priority) for priority in cluster.priorities}
    guarded: set[tuple[int, int]] = set()  # the priorities and guards of the pods with a budget
    for info in cluster.pods:
        if (guard := info.min_priority_to_violate_pdb) is None or (info.priority, guard) in guarded:
            continue
        if charged_budgets(cluster, info.index):
            guarded.add((info.priority, guard))
    pairs |= {(charged_level(levels, priority, guard), priority) for priority, guard in guarded}
    return {
        level: sorted((priority for charged, priority in pairs if charged == level), reverse=True)
        for level in levels
    }
