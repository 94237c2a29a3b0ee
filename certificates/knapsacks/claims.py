"""The bounds that a certificate can claim, and the ways in which it can fail."""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ...models import tiers

if TYPE_CHECKING:
    from ...framework.index.cluster import Cluster
    from ...models.plan import Tier


class InvalidCertificate(Exception):
    """A certificate does not prove its bound."""


class InsufficientMultipliers(InvalidCertificate):
    """The multipliers miss the bound by `shortfall` units of the tier, and more work cannot change that."""

    def __init__(self, message: str, shortfall: float) -> None:
        super().__init__(message)
        self.shortfall = shortfall


def signed_cost(tier: Tier, value: int) -> int:
    """Convert between a tier's value and its cost, which is minimised."""
    return -value if tiers.sense_of(tier.name) == "max" else value


def certifiable(cluster: Cluster, tier: Tier) -> bool:
    """Whether a certificate can prove a bound on this tier.

    The tier must belong to one priority level, and the cluster must have nodes and fit 64-bit integers.
    """
    return cluster.dtype is np.int64 and cluster.n_nodes > 0 and bool(tiers.level_tier(tier.name))
