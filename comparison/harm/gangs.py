"""Record the running gangs that the plans of a comparison take below their `minCount`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from .preemptions import Preemptions

if TYPE_CHECKING:
    from ...framework.index.cluster import Cluster
    from ...models.plan import Comparison, Plan


def with_broken_gangs(comparison: Comparison, cluster: Cluster) -> Comparison:
    """Return a comparison in which each plan has its `broken_gangs`."""
    plans: dict[str, Plan] = {
        name: plan
        for name in ("optimal", "greedy", "equal_rights", "given")
        if (plan := getattr(comparison, name))
    }
    for name, plan in plans.items():
        broken = Preemptions.of_plan(cluster, plan).broken_gangs()
        plans[name] = plan.model_copy(update={"broken_gangs": broken})
    return comparison.model_copy(update=plans)
