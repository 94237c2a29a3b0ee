"""State the offers and limits of a request, as the premises of its certificates."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...models.certificate import NodeLimit, Premises

if TYPE_CHECKING:
    from ..disruption.rebalance.round import MoveRound
    from .consolidate.round import ConsolidationRequest
    from .provision.trial import ProvisioningProblem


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


def consolidation_premises(request: ConsolidationRequest, round_: MoveRound) -> Premises:
    """Return the premises of a consolidation. `round_` is the round after any purchase."""
    purchase, moves = purchase_premises(request.provisioning), round_.premises
    catalogue, names, limits = request.provisioning.catalogue, list(purchase.stock), list(purchase.limits)
    for group in catalogue.limits:
        offers = catalogue.of_group(group.name)
        owned = [name for name, k in request.owned.items() if k in offers]
        if minimum := min(request.min_group_size[group.name], len(owned) + group.minimum):
            members = [*owned, *(names[k] for k in offers)]
            limits.append(NodeLimit(weights=dict.fromkeys(members, -1), maximum=-minimum))
    existing = {node.name for node in request.provisioning.snapshot.nodes}
    return Premises(
        pending="without daemons",
        unmovable=moves.unmovable,
        kept=tuple(name for name in moves.kept if name in existing),
        offers=purchase.offers,
        stock=purchase.stock,
        prices=purchase.prices | {name: request.price_of(name) for name in request.owned},
        limits=tuple(limits),
    )
