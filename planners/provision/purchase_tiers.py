"""Convert the tiers and nodes of a purchase from the search's integers to the document's currency units."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...models.inputs.purchases import PRICE_SCALE, Offer
from ...models.results.provision import BoughtNodes, PurchaseTier
from ...models.tiers import PRICE
from ...outcomes.bound import tiers_of
from ...outcomes.objective import ObjectiveVector

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ...outcomes.bound import Bound
    from ...outcomes.objective import TierValue


def purchase_tiers(
    values: tuple[TierValue, ...], bounds: Mapping[str, Bound] | None
) -> Iterator[PurchaseTier]:
    """Yield the tiers of a document. Prices are converted from millionths."""
    for tier in tiers_of(ObjectiveVector(values, {}, within_limits=True), bounds):
        unit = PRICE_SCALE if tier.name == PRICE else 1
        bound = None if tier.bound is None else tier.bound / unit
        yield PurchaseTier.model_validate({**vars(tier), "value": tier.value / unit, "bound": bound})


def bought_nodes(
    offers: Sequence[Offer], names: Sequence[Sequence[str]], pods: Mapping[str, Sequence[str]]
) -> tuple[BoughtNodes, ...]:
    """Describe a purchase, given the names of each offer's new nodes and the pods bound to each node."""
    return tuple(
        BoughtNodes(
            group=offer.group,
            zone=offer.zone,
            count=len(nodes),
            price=offer.price / PRICE_SCALE,
            cost=len(nodes) * offer.price / PRICE_SCALE,
            nodes={name: tuple(pods.get(name, ())) for name in nodes},
        )
        for offer, nodes in zip(offers, names, strict=True)
        if nodes
    )
