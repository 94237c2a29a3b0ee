"""Divide the time for certificates among a plan's bounds and the methods that find certificates."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...solver.plans.trivial_bounds import trivial_bound
from .by_node.prover import Prover
from .search import certificates_of
from .verifier import certifiable

if TYPE_CHECKING:
    from ...framework.index.cluster import Cluster
    from ...models.certificate import Certificate
    from ...models.plan import Plan
    from ...solver.deadline import Deadline


def find_certificates(cluster: Cluster, plan: Plan, deadline: Deadline) -> list[Certificate]:
    """Return the certificates that are found in time; proven tiers go first. Trivial bounds need none."""
    tiers = [
        tier
        for tier in plan.tiers
        if certifiable(cluster, tier) and tier.bound not in (None, trivial_bound(cluster, tier.name))
    ]
    if not tiers:
        return []
    prover = Prover(cluster, plan)
    certificates: dict[str, Certificate] = {}
    for proven in (True, False):
        group = [tier for tier in tiers if (tier.bound == tier.value) == proven]
        # Try the node relaxation first, starting with the dual values that the search already has. Branch and
        # cut gets the remaining tiers.
        for method in (prover.from_known_prices, prover.certify_with_fresh_duals):
            for tier in (tier for tier in group if tier.name not in certificates):
                if not deadline.expired and (certificate := method(tier, deadline)):
                    certificates[tier.name] = certificate
        missing = [tier for tier in group if tier.name not in certificates]
        certificates |= {each.tier: each for each in certificates_of(cluster, plan, missing, deadline)}
    return [certificates[tier.name] for tier in tiers if tier.name in certificates]
