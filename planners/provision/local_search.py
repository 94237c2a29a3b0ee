"""Local search over purchases: add nodes until the pods fit, then exchange nodes for cheaper ones.

An *offer* is a kind of node that can be bought. A `Packing` is a set of new nodes with a node for each pod,
or `OUT` if the pod is unplaced. The local search of `solve` packs the pods onto each set of nodes.

`start_from` adds the nodes that `Covering` chooses for the unplaced pods. The base class `NodeExchange` then
proposes exchanges, which *close* (drop) some new nodes and *open* (add) others. It reads the best packing
through `layout`, and tries a proposal through `attempt`.

The *sample* is the cluster with template nodes for each offer, so there are three kinds of index:

- An offer: `Packing.offers` has one for each new node.
- A node of the sample: `supply.sample.nodes` maps an offer to it, and `supply.offer_of` maps it back. The
  base class knows only these, in `model`, `prices`, `zones` and `Exchange.opening`.
- A *position* among a packing's nodes, with the existing nodes first: `Packing.nodes`, `Exchange.closing`.

A packing's *costs* are compared in order: for each *level*, or priority, the negated number of placed pods;
then the price; then the number of new nodes.
"""

from __future__ import annotations

from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from contextvars import copy_context
from typing import TYPE_CHECKING, Final

import numpy as np

from ...runtime.deadline import NEVER, Deadline
from ...solver.arrays.counters import Rule
from ...solver.arrays.model import OUT
from ...solver.kernel.search import run_task
from ...solver.local.search import LocalSearch
from ...solver.search.scheduler import MAX_THREADS, search_lock_released
from ..packing.node_exchange import Exchange, Layout, NodeExchange
from ..packing.priced_model import base_model
from .scarcity import scarcity_prices

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ...framework.definitions.arrays import Ints
    from ...solver.kernel.compiler import Kernel
    from ...solver.kernel.tables import FloatMatrix
    from .covering import Covering
    from .supply import Packing, Supply

# Seconds of a first attempt to pack a purchase: a base, and more for each pod. Each failure doubles them.
_FIRST_ATTEMPT: Final = 0.02
_ATTEMPT_PER_POD: Final = 2e-5
# A pod that no offer can run may fit on an existing node if other pending pods, which *block* it, go to new
# nodes instead. New nodes are added for this many blocking pods per unplaced pod.
_BLOCKING_PER_POD: Final = 4
# The search of a tier stops once its cost is at most a target. Every cost meets this target at once.
_ALWAYS_MET: Final = 2**62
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
        self._attempt_seconds = _FIRST_ATTEMPT + _ATTEMPT_PER_POD * supply.n_pods

    def keep_if_best(self, packing: Packing) -> bool:
        """Keep a packing if it is the best so far; return whether it is."""
        costs = self._supply.costs(packing)
        is_best = costs < self.costs and self._supply.limits.permit(self._supply.counts(packing.offers))
        if is_best:
            self.best, self.costs = packing, costs
        return is_best

    def restart(self, packing: Packing) -> None:
        """Make `packing` the best although it is worse, because the filters rejected the previous best."""
        self.best, self.costs = packing, self._supply.costs(packing)
        self.count_successes_as_failures()  # or the same exchanges would lead back to the rejected packing

    def _level_costs(self, packing: Packing) -> tuple[int, ...]:
        return self._supply.costs(packing)[: self._n_levels]

    # -- placing more pods --

    def start_from(self, hint: Packing, deadline: Deadline, end: Deadline = NEVER) -> bool:
        """Pack a purchase, and add nodes while that places more pods; return whether that is the best.

        The work is done in passes of `_add_nodes`, which also decides whether another pass follows. Each
        further pass starts from the packing with the most pods so far, without its empty nodes. A pass
        that has begun goes on after the `deadline`, but not after the `end`.
        """
        current = self._pack_all(hint, deadline.remaining / 2)
        best = current
        while True:
            best, needs_next_pass = self._add_nodes(current, best, deadline, end)
            if not needs_next_pass:
                return self._keep_and_trim(best)
            current = self._supply.without_empty_nodes(best)

    def _add_nodes(
        self, current: Packing, best: Packing, deadline: Deadline, end: Deadline
    ) -> tuple[Packing, bool]:
        """Run one pass of `start_from`; return the packing with the most pods, and whether to run another.

        Each step adds nodes for the unplaced pods, and packs again. To stop buying where it does not help, a
        class is barred from the zones of those nodes if over half of its unplaced pods remain unplaced.

        The pass is the last one if it places all pods, or becomes too expensive to be the best. Otherwise it
        reaches a step at which no node can be added, and the first of these cases applies:

        1. It has placed more pods than `best`, the latest of them before the deadline: another pass follows.
        2. It has not tried *indirect help* yet: it adds nodes for the pods that block or support the unplaced
           ones, and goes on. If there are no such nodes, it is the last pass.
        3. It is the last pass.
        """
        supply, covering = self._supply, self._covering
        zone_of_offer = self.zones[supply.sample.nodes]
        allowed = np.ones(covering.pod_limits.shape, dtype=np.bool_)  # by class and offer
        has_gained_in_time = False
        has_tried_indirect_help = False
        while (unplaced := supply.unplaced_by_class(current)).any() and not self._is_too_expensive(current):
            counts = supply.counts(current.offers)
            added = covering.additional_nodes(counts, unplaced, allowed)
            if not added and has_gained_in_time:
                return best, True
            if not added and not has_tried_indirect_help:
                added = covering.additional_nodes(counts, self._blocking_pods(current, unplaced))
                added += self._nodes_for_supporters(self._with_nodes(current, added), unplaced)
                has_tried_indirect_help = True
            if not added or (end is not NEVER and end.expired):
                break
            current = self._pack_all(self._with_nodes(current, added), self._attempt_seconds)
            is_mostly_unplaced = 2 * supply.unplaced_by_class(current) > unplaced  # by class
            is_in_tried_zone = np.isin(zone_of_offer, zone_of_offer[added])  # by offer
            allowed[np.ix_(is_mostly_unplaced, is_in_tried_zone)] = False
            if self._level_costs(current) < self._level_costs(best):
                best = current
                has_gained_in_time = not deadline.expired
        return best, False

    def _with_nodes(self, packing: Packing, offers: Sequence[int]) -> Packing:
        return self._supply.with_nodes_exchanged(packing, closing=(), opening=offers)

    def _blocking_pods(self, packing: Packing, unplaced: Ints) -> Ints:
        """Choose some placed pods at random that could make way for the unplaced ones; count them by class.

        Such a pod fits on an offer, and is now on an existing node that an unplaced pod may use. `unplaced`
        has the number of unplaced pods of each class.
        """
        supply, model = self._supply, self.model
        masks = [model.node_masks[k] for k in np.unique(model.mask_of_class[unplaced > 0])]
        is_usable = np.logical_or.reduce(masks)  # by node of the sample: whether an unplaced pod may use it
        # A packing lists the existing nodes first, so an index into `supply.existing` is also a position.
        is_blocking = np.isin(packing.nodes, np.flatnonzero(is_usable[supply.existing]))  # by pod
        fits_an_offer = self._covering.pod_limits[supply.pod_class].any(axis=1)  # by pod
        pods = np.flatnonzero(is_blocking & fits_an_offer)
        chosen = self.random.permutation(pods)[: _BLOCKING_PER_POD * unplaced.sum()]
        return np.bincount(supply.pod_class[chosen], minlength=len(unplaced))

    def _nodes_for_supporters(self, packing: Packing, unplaced: Ints) -> list[int]:
        """Return offers that hold, in each zone, an unplaced pod of each class with its supporters.

        A supporter is a pending pod that satisfies the required affinity of that pod, or of a supporter.
        """
        supply, covering = self._supply, self._covering
        supporters_of: dict[int, list[int]] = defaultdict(list)
        for counter in self.model.counters:
            if counter.rule == Rule.AFFINITY:
                # `matching` also has classes of running pods, which are numbered after the pending ones.
                matching = (k for k in counter.matching if k < len(unplaced))
                fitting_an_offer = [k for k in matching if covering.pod_limits[k].any()]
                for carrier in counter.carriers:  # the classes that have the affinity term
                    supporters_of[carrier] += fitting_an_offer[:1]  # one supporter satisfies the term
        pods = np.zeros_like(unplaced)  # by class: 1 if the nodes must hold one of its pods
        unvisited = [k for k in np.flatnonzero(unplaced).tolist() if supporters_of[k]]
        while unvisited:
            cls = unvisited.pop()
            if not pods[cls]:
                pods[cls] = 1
                unvisited += supporters_of[cls]
        zones = self.zones[supply.sample.nodes]
        added: list[int] = []
        for zone in np.unique(zones):
            counts = supply.counts(self._with_nodes(packing, added).offers)
            added += covering.additional_nodes(counts, pods, (zones == zone)[None, :])
        return added

    def _is_too_expensive(self, packing: Packing) -> bool:
        """Whether the best packing places all pods, and costs no more than the used nodes of this one."""
        used_offers = self._supply.without_empty_nodes(packing).offers
        price = int(self._supply.prices[used_offers].sum())
        best_price, _ = self.node_costs
        return self.costs[: self._n_levels] == self._all_placed and price >= best_price

    # -- exchanging nodes --

    @property
    def node_costs(self) -> tuple[int, int]:
        """The price and the number of the new nodes in the best packing."""
        price, n_new_nodes = self.costs[self._n_levels :]
        return price, n_new_nodes

    def layout(self) -> Layout:
        """Describe the best packing. The existing nodes come first."""
        supply, best = self._supply, self.best
        nodes = supply.sample_nodes(best.offers)
        is_placed = best.nodes != OUT
        is_offer = supply.offer_of >= 0  # by node of the sample
        return Layout(
            nodes=nodes,
            closable=np.arange(len(nodes)) >= len(supply.existing),
            pod_class=supply.pod_class[is_placed],
            pod_position=best.nodes[is_placed],
            # One node for each pod is as good as unlimited. `permits` checks the real limits.
            max_openable=np.where(is_offer, supply.n_pods, 0),
            tie_costs=np.ones_like(self.prices),  # at equal price, fewer nodes win
        )

    def permits(self, layout: Layout, exchange: Exchange) -> bool:
        """Whether the purchase after an exchange is within the user's limits."""
        closing, opening = self._closing_and_opening(exchange)
        offers = np.append(np.delete(self.best.offers, closing), opening)
        return self._supply.limits.permit(self._supply.counts(offers))

    def attempt(self, layout: Layout, exchange: Exchange, failures: int, deadline: Deadline) -> bool:
        """Pack the pods after an exchange; return whether the best packing has changed, in any thread."""
        seconds = min(self._attempt_seconds * 2**failures, max(deadline.remaining, self._attempt_seconds))
        hint = self._supply.with_nodes_exchanged(self.best, *self._closing_and_opening(exchange))
        before, level_costs = self.best, self.costs[: self._n_levels]
        with nullcontext() if self.kernel is run_task else search_lock_released(needs_costs_above=False):
            packing = self._pack(hint, level_costs, seconds)
        return self._keep_and_trim(packing) or self.best is not before

    def _closing_and_opening(self, exchange: Exchange) -> tuple[Ints, Ints]:
        """Return the positions among the new nodes that an exchange closes, and the offers that it opens."""
        closing = np.array(exchange.closing, dtype=np.int64) - len(self._supply.existing)
        return closing, self._supply.offer_of[exchange.opening]

    # -- packing --

    def _keep_and_trim(self, packing: Packing) -> bool:
        """Try a packing as it is, and repacked without its empty nodes; return whether the best improved.

        Empty nodes can matter as topology domains, or through their DaemonSet pods.
        """
        trimmed = self._supply.without_empty_nodes(packing)
        gained = self.keep_if_best(packing)
        if len(trimmed.offers) < len(packing.offers):
            gained |= self.keep_if_best(self._pack(trimmed, self._level_costs(packing), seconds=0))
        return gained

    def _pack_all(self, hint: Packing, seconds: float) -> Packing:
        """Place as many pods as possible, making way for those that the best packing leaves unplaced."""
        return self._pack(
            hint, self._all_placed, seconds, scarcity_prices(self._supply, self.model, self.best)
        )

    def _pack(
        self,
        hint: Packing,
        level_costs: Sequence[int],
        seconds: float,
        prices: Mapping[int, FloatMatrix] | None = None,
    ) -> Packing:
        """Place pods on the nodes of `hint`, starting from its placement, for at most about `seconds`.

        `level_costs` says how many placed pods are enough, negated: (-5, -2) stops the search once 5 pods of
        the highest priority and 2 of the next have a node. `prices` are those of `scarcity_prices`.
        """
        supply = self._supply
        if not len(supply.existing) + len(hint.offers):
            return hint
        priced = supply.fixed_model(hint.offers)
        # The model counts unplaced pods instead. For a level of 8 pods, our cost -5 means 5 placed pods, and
        # becomes the target "at most 3 unplaced".
        min_placed = [-cost for cost in level_costs]
        targets = [
            priced.max_cost_of_value(name, placed)
            for name, placed in zip(supply.level_tiers, min_placed, strict=True)
        ]

        def target_of_tier(costs_above: Sequence[int]) -> int:
            """Return the target of the tier that follows those with `costs_above`."""
            index = len(costs_above)
            return targets[index] if index < len(targets) else _ALWAYS_MET

        local = LocalSearch(priced.model, self.kernel, seed=int(self.random.integers(2**24)))
        # `LocalSearch` stops improving a tier once it reaches `lower_bound`. The targets are no true bounds,
        # but passing them as such makes it stop as soon as enough pods are placed.
        local.lower_bound = target_of_tier
        on_nodes = {level: by_node[priced.choice.nodes] for level, by_node in (prices or {}).items()}
        local.prices = lambda costs_above: on_nodes.get(len(costs_above))
        deadline = Deadline.after(seconds)
        all_nodes = priced.choice.always_in_use  # all True: `fixed_model` leaves no node optional
        shared_devices = hint.cards  # by pod: its choice of devices
        local.construct(priced.assignment(hint.nodes, in_use=all_nodes, cards=shared_devices), deadline)
        for index, target in enumerate(targets):
            if local.best is not None and local.best.costs[index] > target and not deadline.expired:
                tier = index + 1  # `LocalSearch` numbers the tiers from 1
                self._race(local, tier, deadline if tier == len(targets) else deadline.fraction(_LEVEL_SHARE))
        if local.best is None:
            return supply.packing_without_pods(supply.counts(hint.offers))
        return supply.from_assignment(priced, local.best.assignment)

    def _race(self, local: LocalSearch, tier: int, deadline: Deadline) -> None:
        """Improve a tier with one walk for each worker; the first that gains stops the others."""
        is_compiled = self.kernel is not run_task  # interpreted walks cannot run in parallel
        threads = min(self._supply.provisioning.options.workers, MAX_THREADS) if is_compiled else 1
        with ThreadPoolExecutor(threads) as pool:
            others = [
                pool.submit(copy_context().run, local.improve, tier, deadline) for _ in range(threads - 1)
            ]
            local.improve(tier, deadline)
        for walk in others:
            walk.result()
