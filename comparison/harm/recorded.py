"""Record the broken gangs and the protected victims of each plan of a comparison."""

from __future__ import annotations

from typing import TYPE_CHECKING

from .preemptions import Preemptions

if TYPE_CHECKING:
    from ...framework.index.cluster import Cluster
    from ...models.plan import Comparison, Plan


def with_harm(comparison: Comparison, cluster: Cluster) -> Comparison:
    """Return a comparison in which each plan has its `broken_gangs` and `protected_victims`."""
    plans: dict[str, Plan] = {
        name: plan
        for name in ("optimal", "greedy", "equal_rights", "given")
        if (plan := getattr(comparison, name))
    }
    for name, plan in plans.items():
        plans[name] = plan.model_copy(update=Preemptions.of_plan(cluster, plan).harm_fields())
    return comparison.model_copy(update=plans)
