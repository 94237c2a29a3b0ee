"""Search a small round again without the default limits, to find the pods that those hold back indirectly.

Such a pod needs the place of other new pods, which could preempt elsewhere. `harm_retry` finds that at any
size if one pod gives way. This search also finds longer chains, and gangs that give way.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ...framework.rules.eviction_budgets import eviction_budgets
from ...models.tiers import level_tier, preference_among
from ...outcomes.default_limits import default_limits, may_do_harm
from ...solver.api import solve_round
from ...solver.options import SolveOptions
from .facts import fact

if TYPE_CHECKING:
    from ...models.pending import Fact
    from ...models.plan import Plan
    from ...outcomes.outcome import SolvedRound
    from ...runtime.deadline import Deadline

_MAX_PODS: Final = 1_000
# The search's work limit, which makes it repeatable, and the seconds that must be left for it.
_WORK: Final = 0.5
_MIN_SECONDS: Final = 3.0


def plan_beyond_limits(solved: SolvedRound, deadline: Deadline) -> tuple[Plan, Fact] | None:
    """Return a better plan that exceeds the default limits, and the PDBs or protected pods that it harms."""
    cluster, tiers = solved.cluster, solved.plan.tiers
    if len(cluster.pods) > _MAX_PODS or deadline.remaining < _MIN_SECONDS or not may_do_harm(cluster):
        return None
    limits, highest = default_limits(cluster), max(cluster.levels)
    if not any(limits.exceeded_by([v for v in cluster.bound if cluster.pods[v].priority < highest])):
        return None
    options = SolveOptions(
        work_limit=_WORK,
        limits=replace(cluster.snapshot.limits, disruption="any"),
        prefer=preference_among(tier.name for tier in tiers),
        tiers=max(
            k
            for k, tier in enumerate(tiers, 1)
            if (level := level_tier(tier.name)) and level.kind == "scheduled"
        ),
    )
    known = solved.outcome if solved.outcome.admissible else None
    other = solve_round(cluster.snapshot, options, known=known, like=cluster)
    if other.plan.vector() >= solved.plan.vector():
        return None
    pods, pdbs = limits.exceeded_by(other.outcome.victims)
    if pdbs:
        return other.plan, fact("default-limit", *(eviction_budgets(cluster)[cap].key for cap in pdbs))
    return (other.plan, fact("protected-pod", *(cluster.pods[v].key for v in pods))) if pods else None
