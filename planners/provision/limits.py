"""The user's limits on a purchase: stock, the sizes of node groups, shared limits and the budget."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING

from ...models.errors import KubestowError
from ...models.inputs.purchases import format_price

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ...models.inputs.purchases import Catalogue, GroupLimits, SharedLimit
    from .trial import Counts


@dataclass(frozen=True)
class PurchaseLimits:
    """The limits on a purchase; `budget` is the maximum price in millionths, or None."""

    catalogue: Catalogue
    budget: int | None

    @cached_property
    def minimum(self) -> Counts:
        """The cheapest purchase with every group's minimum size; `KubestowError` if there is none."""
        catalogue, budget = self.catalogue, self.budget
        counts = [0] * len(catalogue.offers)
        for limits in catalogue.limits:
            missing = limits.minimum
            for k in sorted(catalogue.of_group(limits.name), key=lambda k: catalogue.offers[k].price):
                stock = catalogue.offers[k].stock
                counts[k] = missing if stock is None else min(missing, stock)
                missing -= counts[k]
            if missing:
                reason = (
                    f"its min is {limits.minimum}, but only {limits.minimum - missing} can be provisioned"
                )
                raise KubestowError(f"node group {limits.name}: {reason}")
        purchase = tuple(counts)
        for shared in catalogue.shared:
            if shared.remaining(purchase) < 0:
                raise KubestowError(
                    f"the node groups' min exceeds {shared.name}; lower it or raise the limit"
                )
        if budget is not None and catalogue.price(purchase) > budget:
            reason = (
                f"{format_price(catalogue.price(purchase))}, but the price limit is {format_price(budget)}"
            )
            raise KubestowError(f"the minimum sizes of the node groups (min) alone cost {reason}")
        return purchase

    def max_nodes(
        self, hosting: Counts, for_daemons: Iterable[int | None], price: int | None
    ) -> Counts | None:
        """Return the most nodes of each offer that are useful and cost at most `price`; None if unbounded.

        A node is useful as one of `hosting`, or `for_daemons` (see `nodes_for_daemons`).
        """
        max_nodes = []
        for k, count in enumerate(for_daemons):
            caps = self._caps(k, price) + ([] if count is None else [max(count, hosting[k])])
            if not caps:
                return None
            max_nodes.append(min(caps))
        return tuple(max_nodes)

    def capped(self, counts: Iterable[int], price: int | None = None) -> Counts:
        """Cut each offer's nodes to those that the limits allow, and that `price` can buy."""
        return tuple(min([count, *self._caps(k, price)]) for k, count in enumerate(counts))

    def _caps(self, k: int, price: int | None) -> list[int]:
        offer = self.catalogue.offers[k]
        caps = [cap for cap in (offer.stock, self.groups[offer.group].maximum) if cap is not None]
        caps += (limit.maximum // limit.weights[k] for limit in self.catalogue.shared if k in limit.weights)
        return caps + [
            total // offer.price for total in (price, self.budget) if offer.price and total is not None
        ]

    @cached_property
    def rows(self) -> list[SharedLimit]:
        """The limits other than the stock."""
        return self.catalogue.linear_limits(self.budget)

    @cached_property
    def groups(self) -> dict[str, GroupLimits]:
        """The limits of each group, by name."""
        return {group.name: group for group in self.catalogue.limits}

    def with_one_node(self, offers: Iterable[int], counts: Counts, *, evenly: bool = True) -> Counts:
        """Add a node of the least bought of `offers` if `evenly`, else of the first, as the limits allow."""
        for k in sorted(offers, key=counts.__getitem__) if evenly else offers:
            larger = (*counts[:k], counts[k] + 1, *counts[k + 1 :])
            if self.permit(larger):
                return larger
        return counts

    def permit(self, counts: Counts) -> bool:
        """Whether a purchase respects stock, limits and the budget."""
        affordable = self.budget is None or self.catalogue.price(counts) <= self.budget
        return not self.are_set or (affordable and self.catalogue.allows(counts))

    def reaches_minimum(self, counts: Counts) -> bool:
        """Whether a purchase has the minimum size of every group."""
        groups = (item for item in self.catalogue.limits if item.minimum)
        return all(sum(counts[k] for k in self.catalogue.of_group(g.name)) >= g.minimum for g in groups)

    @cached_property
    def are_set(self) -> bool:
        """Whether there is any limit at all."""
        return bool(self.rows) or any(offer.stock is not None for offer in self.catalogue.offers)
