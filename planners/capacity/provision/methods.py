"""The methods that take turns in the search for the cheapest new nodes (docs/provision.md).

Each is a `Method` of the solver's scheduler. The tiers are the placed pods of each priority (the *levels*),
then `PRICE`, then `NEW_NODES_TIER`. The methods share the list `starts`: purchases that local search has yet
to pack.

A `tier` is an index into `state.names`, and the tiers *above* it are the more important ones. A tier is
*closed* once the best plan attains its bound, and *open* until then; its entry in `state.gaps()` is the
difference.

A *packing* is a purchase of new nodes with a node for each pod. The best one becomes a plan once its round
has been replayed; until then it is the state's *candidate*.
"""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING, Final

from ....solver.deadline import Deadline
from ....solver.kernel import search as search_kernel
from ....solver.kernel.compiler import load_kernel
from ....solver.search.scheduler import Method
from ...packing.priced_model import NEW_NODES_TIER
from ...packing.priced_search import PricedSearch
from .master import PRICE
from .relaxation import PurchaseRelaxation

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ....solver.arrays.model import Assignment
    from ...packing.aggregate.relaxation import Optimum
    from ...packing.priced_model import PricedModel
    from .state import PurchaseState
    from .supply import Packing

# Candidate nodes up to which the node relaxation is built.
_LARGEST_SUPPLY: Final = 50_000
# Pods up to which the first packing does not wait for the compiled kernel.
_FEW_PODS: Final = 30
# The aggregate relaxation's first turn, as a share of the time limit, and its minimum for any turn.
_FIRST_BOUND_SHARE: Final = 0.15
_MIN_SECONDS: Final = 0.5
# Shares of the rest of a turn.
_LEVEL_SHARE: Final = 0.4  # for bounding the placed pods of one priority
_NODES_SHARE: Final = 0.25  # for bounding `NEW_NODES_TIER` in the turn of a higher tier
_PLACING_SHARE: Final = 0.6  # for local search to place more pods, before it lowers the price
# A model that was built for a price limit is reused while that limit is within this factor of the best price.
_REUSE_FACTOR: Final = 1.3


class _PurchaseMethod(Method):
    state: PurchaseState

    def _is_first_open(self, tier: int) -> bool:
        """Whether all tiers above this one are proven."""
        return not any(self.state.gaps()[:tier])


class AggregateBounds(_PurchaseMethod):
    """The aggregate relaxation. Its first solution is where local search starts."""

    name = "aggregate relaxation"
    share = 0.5

    def __init__(self, state: PurchaseState, starts: list[Packing]) -> None:
        super().__init__(state)
        self._starts = starts
        self._turns = 0
        self._solved: set[str] = set()  # the tiers whose relaxation is solved exactly
        self._priced: set[tuple[int, ...]] = set()  # the costs of the levels for which the price is bounded

    @cached_property
    def _relaxation(self) -> PurchaseRelaxation:
        return PurchaseRelaxation(self.state.supply, self.state.max_nodes)

    def _needs_price_bound(self, tier: int) -> bool:
        """Whether the best plan may place too few pods, and the price of placing that many has no bound."""
        state = self.state
        return (
            state.names[tier] == PRICE
            and not state.places_max_pods
            and state.costs[:tier] not in self._priced
        )

    def applies(self, tier: int) -> bool:
        """Whether the relaxation is unsolved, or the price of an incomplete placement has no bound."""
        goal = NEW_NODES_TIER if self.state.names[tier] == NEW_NODES_TIER else PRICE
        return (goal not in self._solved and self._is_first_open(tier)) or self._needs_price_bound(tier)

    def is_urgent(self, tier: int) -> bool:
        """Whether it has had no turn."""
        return not self._turns

    def first_budget(self, tier: int) -> float:
        """Return a long first turn, because a turn does not continue the previous one."""
        return max(_MIN_SECONDS, _FIRST_BOUND_SHARE * self.state.options.time_limit)

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Bound all tiers, or the price of the best placement."""
        state, seconds = self.state, deadline.remaining
        state.announce_step("aggregate relaxation bound")
        relaxation = self._relaxation  # building it does not count against the turn
        deadline = Deadline.after(max(min(seconds, state.deadline.remaining), _MIN_SECONDS))
        if self._turns and self._needs_price_bound(tier):
            self._priced.add(state.costs[:tier])
            self._solve(PRICE, state.values_above(tier), deadline)
            return True
        # Bound the price of placing all pods, and then the number of nodes at that price.
        placed = [(name, state.trivial_bound(name)) for name in state.supply.level_tiers]
        price = self._solve(PRICE, placed, deadline)
        if price.copies_in_use is None:  # not all pods fit
            placed = self._bound_placements(deadline)
            price = self._solve(PRICE, placed, deadline)
        used = price.copies_in_use  # the copies of each node in the solution
        if price.is_exact and price.bound is not None:
            share = 1.0 if state.names[tier] == NEW_NODES_TIER else _NODES_SHARE
            nodes = self._solve(NEW_NODES_TIER, [*placed, (PRICE, price.bound)], deadline.fraction(share))
            self._solved |= {PRICE, NEW_NODES_TIER} if nodes.is_exact else {PRICE}
            if nodes.is_exact and nodes.copies_in_use is not None:
                used = nodes.copies_in_use
        elif price.is_exact:  # infeasible
            self._solved |= {PRICE, NEW_NODES_TIER}
        if used is not None and (price.is_exact or not self._turns):
            self._starts.append(state.supply.packing_without_pods(relaxation.purchase(used)))
        self._turns += 1
        return True

    def _bound_placements(self, deadline: Deadline) -> list[tuple[str, int]]:
        """Bound the placed pods of each priority, given the bounds above it."""
        state = self.state
        bounds: list[tuple[str, int]] = []
        for tier, name in enumerate(state.supply.level_tiers):
            bound = state.bound(name, [-value for _, value in bounds])
            if any(state.gaps()[: tier + 1]):
                optimum = self._solve(name, bounds, deadline.fraction(_LEVEL_SHARE))
                bound = bound if optimum.bound is None else min(bound, optimum.bound)
            bounds.append((name, bound))
        return bounds

    def _solve(self, name: str, above: Sequence[tuple[str, int]], deadline: Deadline) -> Optimum:
        """Optimise a tier of the relaxation, given values of the tiers above, and record its bound."""
        optimum = self._relaxation.solve(name, above, self.state.options, deadline)
        if optimum.bound is not None:
            self.state.add_bound(name, optimum.bound, above)
        return optimum


class PurchaseLocalSearch(_PurchaseMethod):
    """Local search: pack the purchases in `starts`, and exchange the nodes of the best."""

    name = "local search"
    share = 3.0

    def __init__(self, state: PurchaseState, starts: list[Packing]) -> None:
        super().__init__(state)
        self._starts = starts
        self._turns = 0
        self._stalled_at: tuple[int, ...] = ()  # the costs at which no exchange was left to try

    def applies(self, tier: int) -> bool:
        """Whether it has something to try. It works on all tiers at once."""
        state = self.state
        has_work = bool(self._starts) or state.costs != self._stalled_at
        return state.local is not None and self._is_first_open(tier) and has_work

    def is_urgent(self, tier: int) -> bool:
        """Whether a purchase has yet to be packed."""
        return bool(self._starts)

    def first_budget(self, tier: int) -> float:
        """Return a time that grows with the round."""
        return 0.2 + 2e-4 * len(self.state.supply.pod_class)

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Pack the starting purchases, or place more pods in the best and lower its price."""
        state, local = self.state, self.state.local
        budget = deadline.remaining  # loading the kernel does not count against the turn
        assert local is not None
        state.announce_step("local search")
        if self._turns or len(state.supply.pod_class) > _FEW_PODS:
            local.kernel = load_kernel(search_kernel, state.deadline) or local.kernel
        self._turns += 1
        before = local.costs
        if self._starts:
            local.start_from(self._starts.pop(), Deadline.after(min(budget, self.first_budget(tier))))
        else:
            deadline = min(Deadline.after(budget), state.deadline)
            if not state.places_max_pods:
                local.start_from(local.best, deadline.fraction(_PLACING_SHARE))
            lower_bounds = state.bound(PRICE, state.costs), state.bound(NEW_NODES_TIER, state.costs)
            if not local.exchange_nodes(lower_bounds, deadline):
                self._stalled_at = min(local.costs, state.costs)
        state.record_improvement(local.costs < before)
        return True


class BestRound(_PurchaseMethod):
    """The whole search of `solve` on the best purchase. It knows the rules that local search lacks."""

    name = "round"

    def applies(self, tier: int) -> bool:
        """Whether the best purchase may hold more pods."""
        state = self.state
        return tier < len(state.supply.level_tiers) and self._is_first_open(tier) and not state.best.proven

    def first_budget(self, tier: int) -> float:
        """Return the time for a round with a short search."""
        return 1 + 4 * self.state.trial_seconds

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Search the round from the best plan; return whether another turn could help."""
        state = self.state
        state.commit_candidate()
        seconds = min(deadline.remaining, state.deadline.remaining - state.trial_seconds)
        if seconds <= 0:
            return False
        return not state.try_purchase(state.best.counts, state.best.plan.placed(), seconds).proven


class PricedPurchases(PricedSearch):
    """The node relaxation's view of provisioning: one array model with every node that could be bought.

    For `PRICE` and `NEW_NODES_TIER`, the model has only as many copies of each offer as the best price could
    buy.
    """

    state: PurchaseState

    def __init__(self, state: PurchaseState) -> None:
        super().__init__(state)
        self._models: dict[int | None, PricedModel] = {}  # by price limit

    def _max_price(self, tier: int) -> int | None:
        """Return the price limit of a tier's model, or None. An earlier limit is reused if it is close."""
        levels = len(self.state.supply.level_tiers)
        if tier < levels:
            return None
        price = self.state.costs[levels]
        earlier_limits = (limit for limit in self._models if limit is not None)
        return next((limit for limit in earlier_limits if price <= limit <= _REUSE_FACTOR * price), price)

    def has_model_for(self, tier: int) -> bool:
        """Whether the model has few enough nodes. It minimises new nodes only once the price is proven."""
        state = self.state
        if state.local is None or (state.names[tier] == NEW_NODES_TIER and any(state.gaps()[:tier])):
            return False
        return 0 < sum(state.nodes_within(self._max_price(tier))) <= _LARGEST_SUPPLY

    def model(self, tier: int) -> PricedModel:
        """Return a tier's model, building it if needed. It includes the nodes of the best packing."""
        state = self.state
        price = self._max_price(tier)
        if price not in self._models:
            current = state.supply.counts(state.packing().offers)
            max_nodes = tuple(map(max, state.nodes_within(price), current))
            self._models[price] = state.supply.choice_model(max_nodes)
        return self._models[price]

    def assignment(self, tier: int) -> Assignment:
        """Return the best packing as an assignment of a tier's model."""
        return self.state.supply.assignment(self.model(tier), self.state.packing())

    def adopt(self, tier: int, hint: Assignment, deadline: Deadline) -> None:
        """Let local search continue from a solution of the relaxation."""
        state = self.state
        packing = state.supply.from_assignment(self.model(tier), hint)
        assert state.local is not None
        if state.supply.limits.permit(state.supply.counts(packing.offers)):
            state.record_improvement(state.local.start_from(packing, deadline))
