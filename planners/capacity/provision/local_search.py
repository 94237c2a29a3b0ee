"""Local search over purchases: add nodes until the pods fit, then exchange nodes for cheaper ones.

A `Packing` is a set of new nodes with a node for each pod; a pod without one is *absent*. Each candidate is
packed by the local search of `solve`. A *level* is the tier of the placed pods of one priority.

An *offer* is a kind of node that can be bought. `start_from` adds the nodes that `Covering` chooses for the
absent pods. The base class `NodeExchange` then proposes exchanges, which *close* (drop) some new nodes and
*open* (add) others. It reads the best packing through `layout`, and tries a proposal through `attempt`.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Final

import numpy as np

from ....solver.arrays.counters import Rule
from ....solver.arrays.model import OUT
from ....solver.deadline import Deadline
from ....solver.local.search import LocalSearch
from ...packing.node_exchange import Exchange, Layout, NodeExchange
from ...packing.priced_model import base_model

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ....framework.definitions.arrays import Ints
    from ....solver.kernel.compiler import Kernel
    from .covering import Covering
    from .supply import Packing, Supply

# Seconds of a first attempt to pack a purchase: a base, and more for each pod. Each failure doubles them.
_FIRST_ATTEMPT: Final = 0.02
_ATTEMPT_PER_POD: Final = 2e-5
# A pod that no offer can run may fit on an existing node if other pending pods, which *block* it, go to new
# nodes instead. New nodes are added for this many blocking pods per absent pod.
_BLOCKING_PER_POD: Final = 4
# The search of a tier stops at its *floor*, a target cost. This one exceeds every cost, so it skips the tier.
_NO_GOAL: Final = 2**62
# The share of the remaining time for improving a level that is not the last.
_LEVEL_SHARE: Final = 0.7


class PurchaseSearch(NodeExchange):
    """The best packing so far, with its `Supply.costs`. Fewer new nodes break a tie in price."""

    def __init__(self, supply: Supply, covering: Covering, start: Packing, kernel: Kernel) -> None:
        model = base_model(supply.sample.problem)
        super().__init__(model, supply.node_prices, supply.provisioning.options.seed)
        self._supply = supply
        self._covering = covering
        self.kernel = kernel
        self.best = start
        self.costs = supply.costs(start)
        self._n_levels = len(supply.level_tiers)
        self._all_placed = tuple(-n for n in supply.provisioning.max_placed)  # as costs of the levels
        self._attempt_seconds = _FIRST_ATTEMPT + _ATTEMPT_PER_POD * len(supply.pod_class)

    def offer(self, packing: Packing) -> bool:
        """Keep a packing if it is the best so far; return whether it is."""
        costs = self._supply.costs(packing)
        is_best = costs < self.costs and self._supply.limits.permit(self._supply.counts(packing.offers))
        if is_best:
            self.best, self.costs = packing, costs
        return is_best

    def restart(self, packing: Packing) -> None:
        """Return to a worse packing, because the filters rejected the best."""
        self.best, self.costs = packing, self._supply.costs(packing)
        self.count_successes_as_failures()

    # -- placing more pods --

    def start_from(self, hint: Packing, deadline: Deadline) -> bool:
        """Pack a purchase, and add nodes while that places more pods; return whether that is the best.

        If the new nodes of a zone leave most absent pods of a class absent, that class tries other zones. If
        no offer is left for the absent pods, nodes are added once for the pods that block or support them.
        """
        supply, covering = self._supply, self._covering
        current = self._pack(hint, self._all_placed, deadline.remaining / 2)
        best = current
        zones = self.zones[supply.sample.nodes]  # by offer
        allowed = np.ones(covering.pod_limits.shape, dtype=np.bool_)  # by class and offer
        has_gained = False  # whether more pods were placed since `allowed` was last reset
        has_unblocked = False  # whether nodes were added for blocking and supporting pods since then
        while (absent := supply.unplaced_by_class(current)).any() and not self._is_too_expensive(current):
            counts = supply.counts(current.offers)
            added = covering.additional_nodes(counts, absent, allowed)
            if not added and has_gained:  # drop the useless nodes, and give every zone another chance
                current = supply.without_empty_nodes(best)
                has_gained = has_unblocked = False
                allowed[:] = True
                continue
            if not added and not has_unblocked:
                added = covering.additional_nodes(counts, self._blocking_pods(current, absent))
                added += self._nodes_for_supporters(supply.with_nodes_exchanged(current, (), added), absent)
                has_unblocked = True
            if not added:
                break
            current = self._pack(
                supply.with_nodes_exchanged(current, (), added), self._all_placed, self._attempt_seconds
            )
            mostly_absent = 2 * supply.unplaced_by_class(current) > absent
            allowed[np.ix_(mostly_absent, np.isin(zones, zones[added]))] = False
            if supply.costs(current)[: self._n_levels] < supply.costs(best)[: self._n_levels]:
                best = current
                has_gained = not deadline.expired
        return self._offer_trimmed(best)

    def _blocking_pods(self, packing: Packing, absent: Ints) -> Ints:
        """Count, by class, some pods that could leave an existing node which an absent pod may use."""
        supply, model = self._supply, self.model
        usable = np.logical_or.reduce(
            [model.node_masks[k] for k in np.unique(model.mask_of_class[absent > 0])]
        )
        blocking = np.isin(packing.nodes, np.flatnonzero(usable[supply.existing]))
        pods = np.flatnonzero(blocking & self._covering.pod_limits[supply.pod_class].any(axis=1))
        chosen = self.random.permutation(pods)[: _BLOCKING_PER_POD * absent.sum()]
        return np.bincount(supply.pod_class[chosen], minlength=len(absent))

    def _nodes_for_supporters(self, packing: Packing, absent: Ints) -> list[int]:
        """Return offers that hold, in each zone, an absent pod of each class with its supporters.

        A supporter is a pending pod that satisfies the required affinity of that pod, or of a supporter.
        """
        supply, covering = self._supply, self._covering
        supporters_of: dict[int, list[int]] = defaultdict(list)
        for counter in self.model.counters:
            if counter.rule == Rule.AFFINITY:
                # Carriers have the affinity term. Class numbers beyond `absent` are running pods.
                purchasable = [
                    k for k in counter.matching if k < len(absent) and covering.pod_limits[k].any()
                ]
                for carrier in counter.carriers:
                    supporters_of[carrier] += purchasable[:1]
        pods = np.zeros_like(absent)
        unvisited = [k for k in np.flatnonzero(absent).tolist() if supporters_of[k]]
        while unvisited:
            cls = unvisited.pop()
            if not pods[cls]:
                pods[cls] = 1
                unvisited += supporters_of[cls]
        zones = self.zones[supply.sample.nodes]
        added: list[int] = []
        for zone in np.unique(zones):
            counts = supply.counts(supply.with_nodes_exchanged(packing, (), added).offers)
            added += covering.additional_nodes(counts, pods, (zones == zone)[None, :])
        return added

    def _is_too_expensive(self, packing: Packing) -> bool:
        """Whether the best packing places all pods, and costs no more than the used nodes of this one."""
        price = self._supply.costs(self._supply.without_empty_nodes(packing))[self._n_levels]
        return self.costs[: self._n_levels] == self._all_placed and price >= self.node_costs[0]

    # -- exchanging nodes --

    @property
    def node_costs(self) -> tuple[int, int]:
        """The price and the number of the new nodes in the best packing."""
        return self.costs[-2], self.costs[-1]

    def layout(self) -> Layout:
        """Describe the best packing. The existing nodes come first."""
        supply, best = self._supply, self.best
        nodes = supply.sample_nodes(best.offers)
        is_placed = best.nodes != OUT
        return Layout(
            nodes=nodes,
            closable=np.arange(len(nodes)) >= len(supply.existing),
            pod_class=supply.pod_class[is_placed],
            pod_position=best.nodes[is_placed],
            stock=np.where(supply.offer_of == OUT, 0, len(supply.pod_class)),
            tie_costs=np.ones_like(self.prices),
        )

    def permits(self, layout: Layout, exchange: Exchange) -> bool:
        """Whether the purchase after an exchange is within the user's limits."""
        closing, opening = self._in_offers(exchange)
        offers = np.append(np.delete(self.best.offers, closing), opening)
        return self._supply.limits.permit(self._supply.counts(offers))

    def attempt(self, layout: Layout, exchange: Exchange, failures: int, deadline: Deadline) -> bool:
        """Pack the pods after an exchange; keep the result and return True if it is better."""
        seconds = min(self._attempt_seconds * 2**failures, max(deadline.remaining, self._attempt_seconds))
        hint = self._supply.with_nodes_exchanged(self.best, *self._in_offers(exchange))
        return self._offer_trimmed(self._pack(hint, self.costs[: self._n_levels], seconds))

    def _in_offers(self, exchange: Exchange) -> tuple[Ints, Ints]:
        """Return the positions among the new nodes that an exchange closes, and the offers that it opens."""
        closing = np.array(exchange.closing, dtype=np.int64) - len(self._supply.existing)
        return closing, self._supply.offer_of[exchange.opening]

    # -- packing --

    def _offer_trimmed(self, packing: Packing) -> bool:
        """Offer a packing, then repack it without its empty nodes; return whether the best improved.

        Empty nodes can matter as topology domains, or through their DaemonSet pods.
        """
        trimmed = self._supply.without_empty_nodes(packing)
        gained = self.offer(packing)
        if len(trimmed.offers) < len(packing.offers):
            gained |= self.offer(self._pack(trimmed, self._supply.costs(packing)[: self._n_levels], 0))
        return gained

    def _pack(self, hint: Packing, goal: Sequence[int], seconds: float) -> Packing:
        """Place pods on the nodes of a hint, until each level's cost reaches `goal` or the time is up."""
        supply = self._supply
        if not len(supply.existing) + len(hint.offers):
            return hint
        priced = supply.fixed_model(hint.offers)
        floors = [
            priced.max_cost_of_value(name, -cost) for name, cost in zip(supply.level_tiers, goal, strict=True)
        ]
        local = LocalSearch(priced.model, self.kernel, int(self.random.integers(2**24)))
        # `given` has the costs above a tier, so its length is the tier's index.
        local.lower_bound = lambda given: floors[len(given)] if len(given) < len(floors) else _NO_GOAL
        deadline = Deadline.after(seconds)
        local.construct(
            priced.assignment(hint.nodes, priced.choice.always_in_use, cards=hint.cards), deadline
        )
        for tier, floor in enumerate(floors, start=1):
            if local.best is not None and local.best.costs[tier - 1] > floor and not deadline.expired:
                local.improve(tier, deadline if tier == len(floors) else deadline.fraction(_LEVEL_SHARE))
        if local.best is None:
            return supply.packing_without_pods(supply.counts(hint.offers))
        return supply.from_assignment(priced, local.best.assignment)
