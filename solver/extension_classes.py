"""The time that a round's extensions get for their classes, and notes on those."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ..models.extensions import ACTIVE, trust_notes
from ..outcomes.measures.custom_tiers import custom_tiers
from ..runtime.deadline import Deadline, OutOfTime, monotonic
from ..runtime.memory import collection_paused

if TYPE_CHECKING:
    from ..framework.index.cluster import Cluster

# From this many pairs of a pod and a node, it takes noticeable time to compare all verdicts or costs.
_MANY_PAIRS: Final = 1_000_000
# The share of the remaining time for reading the costs of tiers.
_COSTS_SHARE: Final = 0.6


def read_tier_costs(cluster: Cluster, deadline: Deadline) -> float:
    """Read the costs of custom tiers or, if that takes too long, keep all pods apart; return the seconds."""
    if not (
        names := [name for name, tier in custom_tiers(cluster).items() if tier.encode and not tier.traits]
    ):
        return 0.0
    from ..encoders.build import tier_costs

    start = monotonic()
    try:
        with deadline.fraction(_COSTS_SHARE).enforced(), collection_paused():
            tier_costs(cluster)
    except OutOfTime:
        cluster.caches[tier_costs] = dict.fromkeys(names)
    return monotonic() - start


def class_notes(cluster: Cluster, *, is_slow: bool) -> list[str]:
    """Name the traits on which a plan's bounds rest and, if the round `is_slow`, those that could help."""
    if not ACTIVE:
        return []
    notes = trust_notes("constraint") + (trust_notes("tier") if custom_tiers(cluster) else [])
    if is_slow and len({info.certificate_class for info in cluster.pods}) < len(cluster.pods):
        names = _handling_each_pod(cluster)
        notes += (
            f"{each} is evaluated for each replica, which is slow; declare its `traits`, such as "
            "traits=lambda pod: () if it treats replicas equally (docs/reference/plugin-inputs.md#traits)"
            for each in ACTIVE
            if each.name in names and not each.traits
        )
    return notes


def _handling_each_pod(cluster: Cluster) -> set[str]:
    from ..encoders.build import tier_costs

    names = {name for name, tier in custom_tiers(cluster).items() if tier.encode}
    if len(cluster.pods) * cluster.n_nodes >= _MANY_PAIRS:
        names |= {each.name for each in ACTIVE if each.kind == "constraint"}
    else:
        names -= {name for name, costs in cluster.caches.get(tier_costs, {}).items() if costs}
    return names | set(cluster.unmerged_by)
