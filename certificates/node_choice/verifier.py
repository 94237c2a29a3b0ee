"""Verify a planner's certificates on rows that are rebuilt from the input and the premises."""

from __future__ import annotations

from hashlib import sha256
from typing import TYPE_CHECKING

from ...models import tiers
from ...models.inputs.purchases import PRICE_SCALE
from ...models.results.provision import PurchaseTier
from ..pools.verifier import CaseVerifier
from .relaxation import NodeChoice
from .spread_rows import add_skew_rows, add_spread_rows

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ...models.certificate import Premises
    from ...models.plan import Tier
    from ...models.snapshot import Snapshot


def cost_of(tier: Tier | PurchaseTier, value: float) -> int:
    """Convert a value in a document to the integer cost that the program minimises."""
    is_currency = isinstance(tier, PurchaseTier) and tier.name == tiers.PRICE
    return round(value * (PRICE_SCALE if is_currency else 1)) * (-1 if tier.sense == "max" else 1)


class ChoiceVerifier(CaseVerifier):
    """The verifier for one answer. `digest` identifies its program."""

    model: NodeChoice

    def __init__(
        self,
        snapshot: Snapshot,
        premises: Premises,
        tier_names: Sequence[str],
        tick: Callable[[], None] = lambda: None,
    ) -> None:
        self.model = model = NodeChoice(snapshot, premises, tick)
        add_spread_rows(model)
        if tiers.SKEW in tier_names:
            add_skew_rows(model)
        if tiers.OUTAGES in tier_names:
            model.add_outages()
        self.digest = sha256(repr((model.upper, model.rows, dict(model.costs))).encode()).hexdigest()[:16]

    def knows(self, tier: Tier | PurchaseTier) -> bool:
        """Whether the program has a tier, in the stated sense."""
        is_maximised = tier.name == tiers.FREE_NODES or tiers.kind_of(tier.name) == "scheduled"
        return tier.name in self.model.costs and is_maximised == (tier.sense == "max")

    def assume_tier_value(self, tier: Tier | PurchaseTier) -> None:
        """Consider only plans that are at least as good in this tier from now on."""
        if self.knows(tier):
            self.model.limit_cost(tier.name, cost_of(tier, tier.value))
