"""Divide the time for certificates among a plan's bounds and the methods that find certificates."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...certificates.knapsacks.claims import certifiable
from ...outcomes.trivial_bounds import trivial_bound

if TYPE_CHECKING:
    from ...framework.index.cluster import Cluster
    from ...models.certificate import Certificate
    from ...models.plan import Plan
    from ...runtime.deadline import Deadline


def find_certificates(cluster: Cluster, plan: Plan, deadline: Deadline) -> list[Certificate]:
    """Return the certificates that are found in time; proven tiers go first. Trivial bounds need none."""
    from .pool_search import certificates_of

    tiers = [
        tier
        for tier in plan.tiers
        if certifiable(cluster, tier) and tier.bound not in (None, trivial_bound(cluster, tier.name))
    ]
    tiers = [tier for tier in tiers if tier.proof != "certified"]
    proven, unproven = [t for t in tiers if t.proven], [t for t in tiers if not t.proven]
    return [
        *certificates_of(cluster, plan, proven, deadline),
        *certificates_of(cluster, plan, unproven, deadline),
    ]
