"""State the offers, limits and movable pods of a consolidation, as the premises of its certificates."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...models.certificate import NodeLimit, Premises
from ..provision.premises import purchase_premises

if TYPE_CHECKING:
    from ..rebalance.round import MoveRound
    from .round import ConsolidationRequest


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
