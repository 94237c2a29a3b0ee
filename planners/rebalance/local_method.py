"""Run local search as a method of the rebalancing search, and turn its placements into plans.

`MoveLocalSearch` improves a *placement*: a node for each pod, without an order of steps. Turning that into a
plan through the scheduler's filters is slow, so it happens only after a gain.

The search gives each `Method` *turns* on one *tier* of the lexicographic objective. To *offer* a plan is to
submit it as a candidate for the best plan, the *incumbent*. The *kernel* is the compiled local search. The
*relaxation* is the aggregate relaxation, whose solutions suggest which nodes to keep in use.

Local search models these tiers (`search.names`), in this order, as far as the goal has them:

1. The pending pods that are placed, one tier for each priority (`placement.scheduled_tiers`).
2. The price of the nodes in use, or their number if they have no prices.
3. The number of free nodes, if it only breaks ties in price.
4. The number of outages, and then that of moves.
"""

from __future__ import annotations

from collections import Counter
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Final

import numpy as np

from ...models import tiers
from ...runtime.deadline import Deadline, OutOfTime, monotonic
from ...runtime.timetable import pass_seconds
from ...solver.arrays.model import OUT
from ...solver.kernel import search as search_kernel
from ...solver.kernel.compiler import load_kernel
from ...solver.search.scheduler import Method, search_lock_released
from .local_search import MoveLocalSearch
from .node_choice import PACKING_GOALS, is_modelled
from .soft_constraints import preferred_nodes

if TYPE_CHECKING:
    from collections.abc import Hashable

    from ...framework.definitions.arrays import Ints
    from ...outcomes.objective import ObjectiveVector
    from ...outcomes.outcome import Outcome
    from .placement import Placement
    from .state import MoveState

# The shares of the remaining time between which the first placement's lies. It leaves this multiple of the
# time for indexing to build its plan.
_MIN_START_SHARE: Final = 0.2
_MAX_START_SHARE: Final = 0.4
_START_RESERVE_PER_INDEXING: Final = 2.0
# Seconds of a first turn: a base, and more for each pod.
_FIRST_TURN_SECONDS: Final = 0.25
_SECONDS_PER_POD: Final = 1e-4
# The time that is reserved for building the last plan, as a multiple of the time that the previous one took.
_PLANNING_RESERVE: Final = 1.5
# Ordering passes over each move this often. A plan that is cut short frees far fewer nodes.
_ORDERING_PASSES: Final = 4
# With at most this many pods, CP-SAT goes first, and the first placement does not wait for the kernel.
_FEW_PODS: Final = 150


class LocalMoves(Method):
    """Improves a placement and offers its plan. It continues from any better plan of another method."""

    name = "local search"
    time_weight = 3.0
    concurrent = True
    state: MoveState

    def __init__(self, state: MoveState) -> None:
        super().__init__(state)
        self._search: MoveLocalSearch | None = None
        self._n_pods = sum(cls.size for cls in state.problem.classes)
        self._planning_seconds = 0.0  # how long it took to build the last plan
        # The costs of the higher tiers during the last turn on outages or moves.
        self._costs_above_moves: tuple[int, ...] | None = None
        self._offered_costs: tuple[int, ...] = ()  # of the last placement for which a plan was built

    def supports(self, tier: int) -> bool:
        """Whether local search can work on the problem and the tier."""
        problem = self.state.problem
        assert problem.mobility is not None
        is_supported = problem.mobility.goal in PACKING_GOALS and is_modelled(self.state.names[tier])
        return is_supported and bool(self._n_pods) and problem.fits_in_64_bits

    def applies(self, tier: int) -> bool:
        """Whether local search supports the tier, and there is time to build a plan."""
        return self.supports(tier) and self.state.deadline.remaining > self._planning_reserve

    @property
    def _planning_reserve(self) -> float:
        """The time to leave for building the placement's plan."""
        if self._planning_seconds or self._search is None:
            return _PLANNING_RESERVE * self._planning_seconds
        placement = self._search.placement
        moved_share = int(np.count_nonzero(placement.node != placement.origin)) / self._n_pods
        state = self.state
        expected_seconds = pass_seconds(state.indexing_seconds, _ORDERING_PASSES * moved_share)
        return _PLANNING_RESERVE * expected_seconds + state.preference_seconds

    def is_urgent(self, tier: int) -> bool:
        """Whether it has yet to start, and the round is not tiny."""
        return self._search is None and (self.state.is_large or self._n_pods > _FEW_PODS)

    def exclusion_key(self, tier: int) -> Hashable:
        """Return the same key for all tiers, which share one search."""
        return self

    def first_budget(self, tier: int) -> float:
        """Return a time that grows with the round."""
        return _FIRST_TURN_SECONDS + _SECONDS_PER_POD * self._n_pods

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Improve a tier; return True, since the steps are random and another turn may always help.

        After a gain, a shorter search lowers the moves before the plan is built.
        """
        state, seconds = self.state, deadline.remaining
        search = self._prepared_search()
        end = state.deadline.reserving(self._planning_reserve)
        if not self._planning_seconds:  # not measured yet
            end = min(end, state.deadline.fraction(0.5))
        lower_bound = state.costs[tier] - state.gaps()[tier]  # the lower bound on the tier's cost
        with search_lock_released():
            self._improve(search, tier, lower_bound, min(Deadline.after(seconds), end))
        if (
            search.costs < self._modelled_costs(state.incumbent.valuation)
            and search.costs != self._offered_costs
        ):
            if state.names[tier] != tiers.MOVES:
                with suppress(OutOfTime), search_lock_released():
                    self._lower_moves(search, lower_bound=0, deadline=min(Deadline.after(seconds / 2), end))
            self._offer(search)
        return True

    def _prepared_search(self) -> MoveLocalSearch:
        """Return the search, with the first placement built or a better plan loaded."""
        state = self.state
        is_small = self._n_pods <= _FEW_PODS
        compiled = None
        if self._search is not None or not is_small:
            compiled = load_kernel(search_kernel, state.deadline, optional=is_small)
        if self._search is None:
            kernel = search_kernel.run_task if compiled is None else compiled  # the former is interpreted
            self._search = MoveLocalSearch(state.problem, state.relaxation, kernel, state.options.seed)
            end = state.deadline.reserving(_START_RESERVE_PER_INDEXING * state.indexing_seconds)
            end = max(end, state.deadline.fraction(_MIN_START_SHARE))
            self._search.start(min(end, state.deadline.fraction(_MAX_START_SHARE)))
        elif compiled is not None:
            self._search.placement.kernel = compiled
        if self._modelled_costs(state.incumbent.valuation) < self._search.costs:
            self._load_best_plan(self._search)
        return self._search

    def _improve(self, search: MoveLocalSearch, tier: int, lower_bound: int, deadline: Deadline) -> None:
        """Take the steps that suit a tier, until it meets its bound or they have nothing left to try."""
        name = self.state.names[tier]
        modelled_tier = search.names.index(name)  # `search.costs` omits the tiers that it does not model
        price, _ = search.node_costs
        is_first_node_tier = modelled_tier == len(search.placement.scheduled_tiers)
        if name == tiers.MOVES:
            self._improve_moves(search, tier, search.disruption(search.n_outages, lower_bound), deadline)
        elif name == tiers.OUTAGES:
            self._improve_moves(search, tier, search.disruption(lower_bound, self._n_pods), deadline)
        elif name in search.placement.scheduled_tiers:
            while search.costs[modelled_tier] > lower_bound and not deadline.expired:
                search.try_placing_pending(deadline)
                if not search.has_pods_to_place:
                    break
        elif is_first_node_tier:
            # The tier's cost is the price, or else counts nodes, each of which then has the price 1. Either
            # way, the distance to its bound is the most by which the price can still fall.
            max_saving = search.costs[modelled_tier] - lower_bound
            # No plan has more outages or moves than pods, so only the price decides when to stop.
            max_disruption = search.disruption(self._n_pods, self._n_pods)
            if not search.exchange_nodes((price - max_saving, max_disruption), deadline):
                self._try_relaxed_optimum(search, tier, deadline)
        else:  # The number of free nodes: keep trying exchanges at this price.
            search.exchange_nodes((price, 0), deadline)

    def _improve_moves(
        self, search: MoveLocalSearch, tier: int, lower_bound: int, deadline: Deadline
    ) -> None:
        """Lower the `disruption`, by local steps and with the set of nodes that the relaxation finds best.

        That set is tried before the local steps if the higher tiers have changed since the last turn, and
        otherwise after them.
        """
        higher_costs = self.state.costs[:tier]
        have_higher_tiers_changed = higher_costs != self._costs_above_moves
        self._costs_above_moves = higher_costs
        if have_higher_tiers_changed:
            self._try_relaxed_optimum(search, tier, deadline)
        self._lower_moves(search, lower_bound, deadline)
        if not have_higher_tiers_changed and search.node_costs[1] > lower_bound and not deadline.expired:
            self._try_relaxed_optimum(search, tier, deadline)

    def _try_relaxed_optimum(self, search: MoveLocalSearch, tier: int, deadline: Deadline) -> None:
        """Try the set of nodes that the relaxation finds best; small exchanges might never reach it."""
        state = self.state
        goal_frees_nodes = bool(state.relaxation.variables.used)  # a variable for each node that may be freed
        if not goal_frees_nodes:
            return
        options = replace(state.options, seed=int(search.random.integers(2**30)))
        optimum = state.relaxation.solve(
            state.names[tier], state.values_above(tier), options, deadline.fraction(0.5)
        )
        if optimum.copies_in_use is not None:
            search.switch_nodes(optimum.copies_in_use, deadline)

    @staticmethod
    def _lower_moves(search: MoveLocalSearch, lower_bound: int, deadline: Deadline) -> None:
        """Alternate between returning moved pods to their nodes, and exchanging nodes of equal price.

        Only replicas return first, unless `lower_bound` has as many outages.
        """
        can_gain = True
        while can_gain and search.node_costs[1] > lower_bound and not deadline.expired:
            start = monotonic()
            may_save_outage = lower_bound < search.disruption(search.n_outages, 0)
            had_pods_to_return = may_save_outage and search.try_returning_only_replicas(deadline) > 0
            had_pods_to_return = had_pods_to_return or search.try_returning_pods(deadline) > 0
            # Exchanges get as long as the returns took, or all remaining time if no pod can return.
            end = min(Deadline.after(monotonic() - start), deadline) if had_pods_to_return else deadline
            price, _ = search.node_costs
            has_exchanges_left = search.exchange_nodes((price, lower_bound), end)
            can_gain = had_pods_to_return or has_exchanges_left

    def _modelled_costs(self, value: ObjectiveVector) -> tuple[int, ...]:
        """Return a plan's costs in the tiers that local search models, which are the relaxation's too."""
        costs = {tier.name: tier.cost for tier in value.tiers}
        return tuple(costs[name] for name in self.state.relaxation.choice.tier_names)

    def _load_best_plan(self, search: MoveLocalSearch) -> None:
        search.load(_nodes_in(search.placement, self.state.incumbent.best), self.state.nodes_in_use())

    def _offer(self, search: MoveLocalSearch) -> None:
        """Build and offer the placement's plan.

        If the filters reject some moves, those pods become unmovable, and the search reloads the best plan.
        """
        state, placement = self.state, search.placement
        start = monotonic()
        self._offered_costs = search.costs
        nodes, earlier_plan = placement.node, state.incumbent.best
        prefers = state.preference_seconds and not (placement.is_interpreted or state.deadline.expired)
        if prefers:
            nodes = preferred_nodes(placement, state.options.prefer, state.preference_seconds)
        changed = nodes != placement.origin
        victims = placement.original_pods[changed & (placement.origin != OUT)].tolist()
        places = zip(placement.pod_class[changed].tolist(), nodes[changed].tolist(), strict=True)
        rejected = state.offer_placement(victims, Counter(places), state.deadline, placement.may_receive_pods)
        if prefers and state.incumbent.best is not earlier_plan:
            state.plan_with_preferences = state.incumbent.best
        if search.costs < self._modelled_costs(state.incumbent.valuation):  # the plan falls short
            placement.kernel_may_move[[search.position[pod] for pod in rejected]] = False
            self._load_best_plan(search)
        self._planning_seconds = monotonic() - start + 1e-9  # never 0, which means "not measured"


def _nodes_in(placement: Placement, plan: Outcome) -> Ints:
    """Return the node that a plan gives each pod of a placement."""
    pairs = zip(placement.pods.tolist(), placement.origin.tolist(), strict=True)
    return np.array([plan.placed.get(pod, origin) for pod, origin in pairs], dtype=np.int64)
