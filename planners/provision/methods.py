"""The methods that take turns in the search for the cheapest new nodes (docs/provision.md).

Each is a `Method` of the solver's scheduler. The tiers are the placed pods of each priority (the *levels*),
then `PRICE`, then `NEW_NODES_TIER`. The methods share the list `starts`: purchases that local search has yet
to pack.

A `tier` is an index into `state.names`, and the tiers *above* it are the more important ones. A tier is
*closed* once the best plan attains its bound, and *open* until then; its entry in `state.gaps()` is the
difference.

A *packing* is a purchase of new nodes with a node for each pod. The best one becomes a plan once its round
has been replayed; until then it is the state's *candidate*.

A tier's *cost* is its value, negated for a level, so that less is always better. Each `run` returns whether
a further turn could help. If it returns True, `applies` still decides whether there is one.
"""

from __future__ import annotations

from functools import cached_property
from threading import get_ident
from typing import TYPE_CHECKING, Final

from ...runtime.deadline import NEVER, Deadline
from ...solver.kernel import search as search_kernel
from ...solver.kernel.compiler import load_kernel
from ...solver.search.scheduler import Method
from ..packing.aggregate.relaxation import AggregateMethod
from ..packing.priced_model import NEW_NODES_TIER
from ..packing.priced_search import PricedSearch
from .master import PRICE
from .relaxation import PurchaseRelaxation

if TYPE_CHECKING:
    from collections.abc import Hashable

    from ...outcomes.bound import Source
    from ...solver.arrays.model import Assignment
    from ..packing.priced_model import PricedModel
    from .state import PurchaseState
    from .supply import Packing

# The node relaxation is not built if it would have more new nodes to choose from.
_MAX_NODES_FOR_SALE: Final = 50_000
# With at most this many pods, the first turn of local search runs in Python, and does not wait for its
# compiled form, the *kernel*.
_FEW_PODS: Final = 30
# The aggregate relaxation's first turn, as a share of the time limit, and its minimum for any turn.
_FIRST_BOUND_SHARE: Final = 0.15
_MIN_SECONDS: Final = 0.5
_HURRIED_SHARE: Final = 0.05  # of the remaining time, for its integer program in a hurried search
# Shares of the rest of a turn.
_LEVEL_SHARE: Final = 0.4  # for bounding the placed pods of one priority
_NODES_SHARE: Final = 0.25  # for bounding `NEW_NODES_TIER` in the turn of a higher tier
_PLACING_SHARE: Final = 0.6  # for local search to place more pods, before it lowers the price
# The first turn of local search: a base time, and more for each pod.
_LOCAL_SEARCH_SECONDS: Final = 0.2
_LOCAL_SEARCH_SECONDS_PER_POD: Final = 2e-4
# The first turn of `BestRound`: time to search, plus time to set up and replay, in units of `trial_seconds`.
_ROUND_SEARCH_SECONDS: Final = 1
_ROUND_TRIALS: Final = 4
# In a hurried search of less than this many `trial_seconds`, the node relaxation would not converge.
_RELAXATION_TRIALS: Final = 10
# `PricedPurchases` reuses a model while the model's price limit is at most this many times the best price.
_REUSE_FACTOR: Final = 1.3


class _PurchaseMethod(Method):
    state: PurchaseState

    def _is_first_open(self, tier: int) -> bool:
        """Whether all tiers above this one are closed."""
        return not any(self.state.gaps()[:tier])


class AggregateBounds(_PurchaseMethod, AggregateMethod):
    """Bounds the tiers with the aggregate relaxation, whose solutions also give purchases to `starts`.

    A price bound holds only for plans that place some number of pods, so a turn does one of two jobs:

    - `_bound_all_tiers` bounds the placed pods, and the price and the nodes of placing that many.
    - `_bound_tier` bounds the price of placing as many pods as the best plan, if that is fewer.
    """

    time_weight = 0.5

    def __init__(self, state: PurchaseState, starts: list[Packing]) -> None:
        super().__init__(state)
        self._starts = starts
        self._has_run = False
        # Of `PRICE` and `NEW_NODES_TIER`, those that `_bound_all_tiers` has solved to optimality.
        self._solved_tiers: set[str] = set()

    @cached_property
    def _relaxation(self) -> PurchaseRelaxation:
        return PurchaseRelaxation(self.state.supply, self.state.max_hosting_nodes)

    def _best_needs_price_bound(self, tier: int) -> bool:
        """Whether `_bound_tier` has work to do on a tier."""
        state = self.state
        return state.names[tier] == PRICE and not state.places_max_pods and super().applies(tier)

    def applies(self, tier: int) -> bool:
        """Whether one of the two jobs has work to do."""
        # The levels are bounded on the way to the price, so they are done once the price is.
        final_tier = NEW_NODES_TIER if self.state.names[tier] == NEW_NODES_TIER else PRICE
        is_unsolved = final_tier not in self._solved_tiers
        return (is_unsolved and self._is_first_open(tier)) or self._best_needs_price_bound(tier)

    def is_urgent(self, tier: int) -> bool:
        """Whether it has had no turn, or local search has had one and the price still has no bound."""
        state = self.state
        if not self._has_run:
            return True
        return state.late_greedy is not None and not self._starts and self._lacks_price_bound(tier)

    def _lacks_price_bound(self, tier: int) -> bool:
        state = self.state
        return (
            self._best_needs_price_bound(tier)
            and not state.bound(PRICE, state.costs)
            and state.costs[tier] > 0
        )

    def ensure_price_bound(self) -> None:
        """Bound the price if the best plan places too few pods for any earlier bound, even if it is late."""
        tier = self.state.names.index(PRICE)
        if self._lacks_price_bound(tier):
            with self.state.turn_of(self.name):
                self._bound_tier(self._relaxation, tier, Deadline.after(_MIN_SECONDS))

    def first_budget(self, tier: int) -> float:
        """Return a long first turn, because a turn does not continue the previous one."""
        return max(_MIN_SECONDS, _FIRST_BOUND_SHARE * self.state.options.time_limit)

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Do one of the two jobs. The first turn always bounds all tiers."""
        state, seconds = self.state, deadline.remaining
        state.announce_search("aggregate relaxation bound")
        _ = self._relaxation  # build it now, so that this does not count against the turn
        deadline = Deadline.after(max(min(seconds, state.deadline.remaining), _MIN_SECONDS))
        if state.late_greedy is not None:  # local search has little time
            deadline = min(deadline, state.deadline.fraction(_HURRIED_SHARE))
        if self._has_run and self._best_needs_price_bound(tier):
            self._bound_tier(self._relaxation, tier, deadline)
        else:
            self._bound_all_tiers(tier, deadline)
        self._has_run = True
        return True

    def _bound_all_tiers(self, tier: int, deadline: Deadline) -> None:
        """Bound the price of placing the most pods, and the nodes at that price.

        The relaxation's purchase goes to `starts`. `tier` only decides how much time the nodes get.
        """
        state = self.state
        placed = [(name, state.trivial_bound(name)) for name in state.supply.level_tiers]  # all pods
        cheapest = self._solve(self._relaxation, PRICE, placed, deadline)
        if cheapest.copies_in_use is None:  # no solution: not all pods fit, or the time ran out
            placed = self._bound_placements(deadline)
            cheapest = self._solve(self._relaxation, PRICE, placed, deadline)
        copies_in_use = cheapest.copies_in_use  # the purchase, as the number of copies of each node

        # An *exact* solve ran to its end. It has a bound unless the relaxation is infeasible.
        min_price = cheapest.bound
        if cheapest.is_exact and min_price is None:  # infeasible, and another turn would find the same
            self._solved_tiers |= {PRICE, NEW_NODES_TIER}
        elif cheapest.is_exact and min_price is not None:  # optimal, so go on to the number of nodes
            share = 1.0 if state.names[tier] == NEW_NODES_TIER else _NODES_SHARE
            fewest = self._solve(
                self._relaxation, NEW_NODES_TIER, [*placed, (PRICE, min_price)], deadline.fraction(share)
            )
            self._solved_tiers.add(PRICE)
            if fewest.is_exact:
                self._solved_tiers.add(NEW_NODES_TIER)
                if fewest.copies_in_use is not None:
                    copies_in_use = fewest.copies_in_use

        # Local search needs a first purchase, however rough. Later, only an optimal one is worth packing.
        if copies_in_use is not None and (cheapest.is_exact or not self._has_run):
            self._starts.append(state.supply.packing_without_pods(self._relaxation.purchase(copies_in_use)))

    def _bound_placements(self, deadline: Deadline) -> list[tuple[str, int]]:
        """Return each level's tier name and an upper bound on its placed pods.

        Each bound assumes that the levels above place as many pods as their own bounds allow.
        """
        state = self.state
        bounds: list[tuple[str, int]] = []
        for tier, name in enumerate(state.supply.level_tiers):
            costs_above = [-placed for _, placed in bounds]
            bound = state.bound(name, costs_above)
            if any(state.gaps()[: tier + 1]):  # otherwise the best plan attains this bound, so it is tight
                optimum = self._solve(self._relaxation, name, bounds, deadline.fraction(_LEVEL_SHARE))
                bound = bound if optimum.bound is None else min(bound, optimum.bound)
            bounds.append((name, bound))
        return bounds


class PurchaseLocalSearch(_PurchaseMethod):
    """Local search: pack the purchases in `starts`, and exchange the nodes of the best."""

    name = "local search"
    time_weight = 3.0
    concurrent = True

    def __init__(self, state: PurchaseState, starts: list[Packing]) -> None:
        super().__init__(state)
        self._starts = starts
        self._has_run = False
        self._stalled_at: tuple[int, ...] = ()  # the costs at which no exchange was left to try

    def applies(self, tier: int) -> bool:
        """Whether it has something to try. It works on all tiers at once."""
        state = self.state
        has_work = bool(self._starts) or state.costs != self._stalled_at
        return state.local_search is not None and self._is_first_open(tier) and has_work

    def is_urgent(self, tier: int) -> bool:
        """Whether a purchase has yet to be packed."""
        return bool(self._starts)

    def exclusion_key(self, tier: int) -> Hashable:
        """Return the same key for all tiers, which share one search."""
        return self

    def first_budget(self, tier: int) -> float:
        """Return a time that grows with the round."""
        return _LOCAL_SEARCH_SECONDS + _LOCAL_SEARCH_SECONDS_PER_POD * self.state.supply.n_pods

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Pack the starting purchases, or place more pods in the best and lower its price."""
        state, local = self.state, self.state.local_search
        budget = deadline.remaining  # loading the kernel does not count against the turn
        assert local is not None
        state.announce_search("local search")
        is_small = state.supply.n_pods <= _FEW_PODS
        if self._has_run or not is_small:
            local.kernel = load_kernel(search_kernel, state.deadline, optional=is_small) or local.kernel
        self._has_run = True
        costs_before = local.costs
        end = NEVER if state.late_greedy is None else state.deadline
        if self._starts:
            local.start_from(self._starts.pop(), Deadline.after(min(budget, self.first_budget(tier))), end)
        else:
            deadline = min(Deadline.after(budget), state.deadline)
            placing, may_gain = deadline.fraction(_PLACING_SHARE), not state.places_max_pods
            while may_gain:  # starting over from the best packing adds nodes for unplaced pods
                may_gain = local.start_from(local.best, placing, end) and not placing.expired
            # `bound` reads only the costs of the tiers above the one that it is asked for.
            lower_bounds = state.bound(PRICE, state.costs), state.bound(NEW_NODES_TIER, state.costs)
            has_exchanges_left = local.exchange_nodes(lower_bounds, deadline)
            if not has_exchanges_left:
                best_costs = min(local.costs, state.costs)  # `state.costs` still lacks this turn's gains
                self._stalled_at = best_costs
        state.record_improvement(local.costs < costs_before)
        return True


class BestRound(_PurchaseMethod):
    """The whole search of `solve` on the best purchase. It knows the rules that local search lacks."""

    name = "round"

    def applies(self, tier: int) -> bool:
        """Whether the best purchase may hold more pods, and there is time to solve rounds."""
        state = self.state
        may_gain = tier < len(state.supply.level_tiers) and not state.best.proven
        return may_gain and state.late_greedy is None and self._is_first_open(tier)

    def first_budget(self, tier: int) -> float:
        """Return the time for a round with a short search."""
        return _ROUND_SEARCH_SECONDS + _ROUND_TRIALS * self.state.trial_seconds

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Search the round from the best plan; return whether another turn could help."""
        state = self.state
        state.commit_candidate()
        seconds = min(deadline.remaining, state.deadline.remaining - state.trial_seconds)
        if seconds <= 0:
            return False
        return not state.try_purchase(state.best.counts, state.best.plan.placed(), seconds).proven


class PricedPurchases(PricedSearch):
    """Connects provisioning to the *node relaxation*, the solver's column generation over single nodes.

    Its model has every node that could be bought, each with its price. For `PRICE` and `NEW_NODES_TIER`, it
    has only as many copies of each offer as a *price limit* can buy, since no better plan costs more than the
    best one.
    """

    state: PurchaseState

    def __init__(self, state: PurchaseState) -> None:
        super().__init__(state)
        self._models: dict[int | None, PricedModel] = {}  # by price limit
        # By thread: the model of its last `assignment`. Other threads may change the price limit meanwhile.
        self._model_in_use: dict[int, PricedModel] = {}

    def _max_price(self, tier: int) -> int | None:
        """Return the price limit of a tier's model, or None. An earlier limit is reused if it is close."""
        price_tier = len(self.state.supply.level_tiers)
        if tier < price_tier:
            return None
        price = self.state.costs[price_tier]
        earlier_limits = (limit for limit in self._models if limit is not None)
        return next((limit for limit in earlier_limits if price <= limit <= _REUSE_FACTOR * price), price)

    def has_model_for(self, tier: int) -> bool:
        """Whether the model has few enough nodes. `NEW_NODES_TIER` also waits until the price is closed."""
        state = self.state
        if state.local_search is None or (state.names[tier] == NEW_NODES_TIER and any(state.gaps()[:tier])):
            return False
        if (
            state.late_greedy is not None
            and state.options.time_limit < _RELAXATION_TRIALS * state.trial_seconds
        ):
            return False
        return 0 < sum(state.max_nodes_within_price(self._max_price(tier)) or ()) <= _MAX_NODES_FOR_SALE

    def model(self, tier: int) -> PricedModel:
        """Return a tier's model, building it if needed. It includes the nodes of the best packing."""
        state = self.state
        price = self._max_price(tier)
        if price not in self._models:
            current = state.supply.counts(state.packing().offers)
            useful = state.max_nodes_within_price(price)
            assert useful is not None
            max_nodes = tuple(map(max, useful, current))
            self._models[price] = state.supply.choice_model(max_nodes)
        return self._models[price]

    def assignment(self, tier: int) -> Assignment:
        """Return the best packing as an assignment of a tier's model."""
        model = self._model_in_use[get_ident()] = self.model(tier)
        return self.state.supply.assignment(model, self.state.packing())

    def add_bound(self, tier: int, cost: int, source: Source) -> None:
        """Record a bound, unless it is from an earlier model, whose costs may have another unit."""
        if self._model_in_use.get(get_ident()) is self.model(tier):
            super().add_bound(tier, cost, source)

    def adopt(self, tier: int, hint: Assignment, deadline: Deadline) -> None:
        """Let local search continue from a solution of the relaxation."""
        state = self.state
        packing = state.supply.from_assignment(self._model_in_use[get_ident()], hint)
        assert state.local_search is not None
        if state.supply.limits.permit(state.supply.counts(packing.offers)):
            state.record_improvement(state.local_search.start_from(packing, deadline))
