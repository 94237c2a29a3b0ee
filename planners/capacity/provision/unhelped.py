"""Why no offer helps the pods that a purchase leaves pending."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace
from typing import TYPE_CHECKING

from ....framework.cycle.runtime import framework_for
from ....framework.state.state import State
from ....models.lifecycle.owners import with_spec
from ....models.results.provision import OfferRefusal

if TYPE_CHECKING:
    from collections.abc import Iterator

    from .trial import Counts, Market, Trial


def offer_refusals(market: Market, best: Trial, max_price: int | None) -> Iterator[OfferRefusal]:
    """Try each class of pending pods on one more node of every offer, after the best purchase."""
    placed, offers = best.plan.placed(), market.catalogue.offers
    if market.waiting.keys() <= placed.keys():
        return
    bought = market.stripped(tuple(n + 1 for n in best.counts))
    pods = (
        with_spec(pod, node_name=placed[pod.key]) if pod.key in placed else pod
        for pod in bought.snapshot.pods
    )
    cluster = market.cluster_of(replace(bought, snapshot=replace(bought.snapshot, pods=tuple(pods))))
    state = State.initial(cluster)
    classes: dict[int, list[int]] = defaultdict(list)
    for i in cluster.pending:
        classes[cluster.pods[i].cls].append(i)
    limits = [_limit(market, best.counts, k, max_price) for k in range(len(offers))]
    for members in classes.values():
        by_reason: dict[str, list[str]] = defaultdict(list)
        for offer, names, limit in zip(offers, bought.nodes, limits, strict=True):
            status = framework_for(cluster, members[0]).filter_node(
                state, members[0], cluster.node_index[names[-1]]
            )
            by_reason[market.too_small.get(offer.name) or ", ".join(status.reasons) or limit].append(
                offer.name
            )
        keys = tuple(cluster.pods[i].key for i in members)
        yield from (
            OfferRefusal(pods=keys, offers=tuple(found), reason=why) for why, found in by_reason.items()
        )


def _limit(market: Market, counts: Counts, k: int, max_price: int | None) -> str:
    catalogue, offer = market.catalogue, market.catalogue.offers[k]
    if offer.stock is not None and counts[k] >= offer.stock:
        return "out of stock"
    most = next(item.most for item in catalogue.limits if item.name == offer.group)
    if most is not None and sum(counts[j] for j in catalogue.of_group(offer.group)) >= most:
        return "the node group is at its max"
    for shared in catalogue.shared:
        if shared.weights.get(k, 0) > shared.left(counts):
            return f"exceeds {shared.name}"
    if max_price is not None and catalogue.price(counts) + offer.price > max_price:
        return "exceeds --max-price"
    return "fits the pod alone, but no plan was found that also satisfies its group and the other pods"
