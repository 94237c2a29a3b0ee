"""Propose purchases of the same price in other zones, for a plan that leaves workloads in one zone."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator

    from ...models.plan import Exposure
    from ...runtime.deadline import Deadline
    from .limits import PurchaseLimits
    from .trial import Counts, ProvisioningProblem


_MAX_TRIALS: Final = 8


def with_fewest_exposed[T](
    best: T,
    limits: PurchaseLimits,
    describe: Callable[[T], tuple[Counts, Exposure]],
    try_purchase: Callable[[T, Counts], T | None],
    deadline: Deadline,
    existing_zones: Collection[str] | None = None,
) -> T:
    """Try equivalent purchases while that exposes fewer workloads; return the best plan.

    `describe` gives a plan's purchase and exposure. `try_purchase` adapts a plan to another purchase, or
    returns None if that loses in a tier. With the cluster's `existing_zones`, a purchase that leaves it a
    single zone counts as exposing every workload, although no report lists them then.
    """

    def only_zone(plan: T) -> set[str]:
        """Return the zone of all nodes after a plan's purchase, if they have just one."""
        bought = {
            offer.zone
            for offer, count in zip(limits.catalogue.offers, describe(plan)[0], strict=True)
            if count
        }
        zones = {zone for zone in (*bought, *(existing_zones or ())) if zone}
        return zones if existing_zones is not None and len(zones) == 1 else set()

    def risk(plan: T) -> tuple[int, ...]:
        exposure = describe(plan)[1]
        return exposure.single_node, len(only_zone(plan)), exposure.single_zone

    tried: set[Counts] = set()
    while len(tried) < _MAX_TRIALS and not deadline.expired:
        counts, exposure = describe(best)
        zones = {each.zone for each in exposure.workloads if each.zone} | only_zone(best)
        other = next(
            (each for each in _equivalent_purchases(limits, counts, zones) if each not in tried), None
        )
        if other is None:
            break
        tried.add(other)
        if (plan := try_purchase(best, other)) is not None and risk(plan) < risk(best):
            best = plan
    return best


def _equivalent_purchases(limits: PurchaseLimits, counts: Counts, zones: set[str]) -> Iterator[Counts]:
    """Yield purchases with fewer nodes in some zones: an even one, and then those that shift one node."""
    if (even := evened(limits, counts, zones)) != counts:
        yield even
    offers = limits.catalogue.offers
    for k, others in _substitutes(limits, counts, zones):
        for other in sorted(others, key=lambda j: (offers[j].group != offers[k].group, counts[j])):
            purchase = tuple(n - (j == k) + (j == other) for j, n in enumerate(counts))
            if limits.permit(purchase) and limits.reaches_minimum(purchase):
                yield purchase


def evened(limits: PurchaseLimits, counts: Counts, zones: set[str]) -> Counts:
    """Spread a purchase's nodes in some zones evenly over all zones, if the limits allow that."""
    offers, even = limits.catalogue.offers, list(counts)
    for k, others in _substitutes(limits, counts, zones):
        siblings = [other for other in others if offers[other].group == offers[k].group] or others
        while siblings and even[k] > even[emptiest := min(siblings, key=even.__getitem__)] + 1:
            even[k] -= 1
            even[emptiest] += 1
    purchase = tuple(even)
    return purchase if limits.permit(purchase) and limits.reaches_minimum(purchase) else counts


def _substitutes(limits: PurchaseLimits, counts: Counts, zones: set[str]) -> Iterator[tuple[int, list[int]]]:
    """Yield each bought offer of some zones, with the offers of the same price in other zones."""
    offers = limits.catalogue.offers
    by_price: dict[int, list[int]] = defaultdict(list)
    for k, offer in enumerate(offers):
        by_price[offer.price].append(k)
    for k, offer in enumerate(offers):
        if counts[k] and offer.zone in zones:
            yield k, [other for other in by_price[offer.price] if offers[other].zone != offer.zone]


def renamed_nodes(provisioning: ProvisioningProblem, old: Counts, new: Counts) -> dict[str, str]:
    """Map each node that an equivalent purchase lacks to one of the same price that it has instead."""

    def nodes_of(counts: Counts) -> set[tuple[int, str]]:
        pairs = zip(provisioning.catalogue.offers, provisioning.new_node_names(counts), strict=True)
        return {(offer.price, name) for offer, names in pairs for name in names}

    before, after = nodes_of(old), nodes_of(new)
    pairs = zip(sorted(before - after), sorted(after - before), strict=True)
    return {dropped: added for (_, dropped), (_, added) in pairs}
