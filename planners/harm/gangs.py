"""Record the running gangs that the plans of a comparison take below their `minCount`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...framework.index.cluster import Cluster
from .preemptions import Preemptions, evicts_group_member

if TYPE_CHECKING:
    from ...models.plan import Comparison, Plan
    from ...models.snapshot import Snapshot


def with_broken_gangs(comparison: Comparison, snapshot: Snapshot) -> Comparison:
    """Return a comparison in which each plan has its `broken_gangs`."""
    plans: dict[str, Plan] = {
        name: plan
        for name in ("optimal", "greedy", "equal_rights", "given")
        if (plan := getattr(comparison, name))
    }
    if not evicts_group_member(snapshot, [each.pod for plan in plans.values() for each in plan.evictions]):
        return comparison
    cluster = Cluster(snapshot)  # groups need no pod classes
    for name, plan in plans.items():
        broken = Preemptions.of_plan(cluster, plan).broken_gangs()
        plans[name] = plan.model_copy(update={"broken_gangs": broken})
    return comparison.model_copy(update=plans)
