"""State the offers and limits of a request, as the premises of its certificates."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...models.certificate import NodeLimit, Premises

if TYPE_CHECKING:
    from .trial import ProvisioningProblem


def purchase_premises(provisioning: ProvisioningProblem, max_price: int | None = None) -> Premises:
    """Return the premises of a purchase for the pending pods."""
    catalogue = provisioning.catalogue
    one_each = (1,) * len(catalogue.offers)
    names = [name for (name,) in provisioning.new_node_names(one_each)]
    prices = {name: offer.price for name, offer in zip(names, catalogue.offers, strict=True)}
    limits = tuple(
        NodeLimit(weights={names[k]: a for k, a in limit.weights.items()}, maximum=limit.maximum)
        for limit in catalogue.linear_limits(max_price)
    )
    return Premises(
        pending="all",
        offers=catalogue.change_set(one_each).document() if names else None,
        stock={name: offer.stock for name, offer in zip(names, catalogue.offers, strict=True)},
        prices=prices,
        limits=limits,
    )
