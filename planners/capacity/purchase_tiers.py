"""Convert the tiers of a purchase between the search's integers and the document's currency units."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...models.inputs.purchases import PRICE_SCALE
from ...models.results.provision import PurchaseTier
from ...models.tiers import PRICE
from ...solver.plans.bound import tiers_of
from ...solver.plans.objective import ObjectiveVector

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ...solver.plans.bound import Bound
    from ...solver.plans.objective import TierValue


def purchase_tiers(
    values: tuple[TierValue, ...], bounds: Mapping[str, Bound] | None
) -> Iterator[PurchaseTier]:
    """Yield the tiers of a document. Prices are converted from millionths."""
    for tier in tiers_of(ObjectiveVector(values, {}, within_limits=True), bounds):
        unit = PRICE_SCALE if tier.name == PRICE else 1
        bound = None if tier.bound is None else tier.bound / unit
        yield PurchaseTier.model_validate({**vars(tier), "value": tier.value / unit, "bound": bound})
