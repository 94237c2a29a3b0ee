"""The parts from which an order of new nodes, a *purchase*, is put together.

An *offer* is a kind of node that can be bought, and a purchase (`Counts`) is a number of nodes for each
offer. Every purchase must respect the user's `PurchaseLimits`. The autoscaler's estimator (`estimate`) builds
one in steps: it sorts the pods with `sorted_for_first_fit`, and chooses one `ExpansionOption` in each step.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING, Final

import numpy as np

from ...models.errors import KubestowError
from ...models.inputs.purchases import format_price

if TYPE_CHECKING:
    import numpy.typing as npt

    from ...framework.definitions.arrays import Ints
    from ...models.inputs.purchases import Catalogue, GroupLimits, SharedLimit
    from .trial import Counts

    Floats = npt.NDArray[np.float64]

Placed = Mapping[str, tuple[int, int]]
"""Placements of pending pods: pod key -> (node, copy).

`node` is an index into the `OfferSample`, which has the existing nodes and template nodes for each offer.
`copy` tells apart the nodes that are bought from one template, counting from 0. It is 0 for an
existing node.
"""

# Decimal places to which pod sizes are compared.
_DECIMALS: Final = 12


@dataclass(frozen=True)
class ExpansionOption:
    """One possible scale-up: some new nodes of one offer.

    Attributes
    ----------
    counts : tuple of int
        The whole purchase if this option is chosen.
    nodes : int
        The number of nodes that the option adds.
    pods : mapping
        The pods that go to those nodes.
    waste : float
        The share of their CPU that no pod requests, plus that of their memory.
    """

    offer: int
    counts: Counts
    nodes: int
    pods: Placed
    waste: float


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


def sorted_for_first_fit(pods: Ints, priorities: Ints, usage: Floats, total_capacity: Floats) -> Ints:
    """Sort pods by decreasing priority, then by decreasing sum of their requested resource shares.

    Parameters
    ----------
    pods : int array (P,)
        The pods' indices, which also break ties.
    priorities : int array (P,)
    usage : float array (P, R)
    total_capacity : float array (R,)
        The total capacity of all nodes, by resource.
    """
    sizes = np.round((usage / np.maximum(total_capacity, 1.0)).sum(axis=1), _DECIMALS)
    return np.asarray(pods[np.lexsort((pods, -sizes, -priorities))])
