"""Run local search as a method of the rebalancing search, and turn its placements into plans.

`MoveLocalSearch` improves a *placement*: a node for each pod, without an order of steps. Turning that into a
plan through the scheduler's filters is slow, so it happens only after a gain.

The search gives each `Method` *turns* on one *tier* of the lexicographic objective. To *offer* a plan is to
submit it as a candidate for the best plan, the *incumbent*. The *kernel* is the compiled local search. The
*relaxation* is the aggregate relaxation, whose solutions suggest which nodes to keep in use.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from typing import TYPE_CHECKING, Final

import numpy as np

from ....models import tiers
from ....solver.deadline import Deadline, monotonic
from ....solver.kernel import search as search_kernel
from ....solver.kernel.compiler import load_kernel
from ....solver.search.scheduler import Method
from .decoding import outcome_of
from .local_search import MoveLocalSearch
from .node_choice import PACKING_GOALS, is_modelled
from .placement_moves import moves_towards

if TYPE_CHECKING:
    from ....framework.definitions.arrays import Ints
    from ....solver.plans.objective import ObjectiveVector
    from ....solver.plans.outcome import Outcome
    from .placement import Placement
    from .state import MoveState

# The largest share of the remaining time for the first placement.
_START_SHARE: Final = 0.4
# Seconds of a first turn: a base, and more for each pod.
_FIRST_TURN_SECONDS: Final = 0.25
_SECONDS_PER_POD: Final = 1e-4
# The time that is left for the last plan, as a multiple of the time that the previous one took.
_PLANNING_RESERVE: Final = 1.5
# Pods up to which CP-SAT goes first, and the first placement does not wait for the compiled kernel.
_FEW_PODS: Final = 150


class LocalMoves(Method):
    """Improves a placement and offers its plan. It continues from any better plan of another method."""

    name = "local search"
    share = 3.0
    state: MoveState

    def __init__(self, state: MoveState) -> None:
        super().__init__(state)
        self._search: MoveLocalSearch | None = None
        self._n_pods = sum(cls.size for cls in state.problem.classes)
        self._planning_seconds = 0.0  # how long it took to build the last plan
        # The costs of the higher tiers during the last turn on the tier `moves`.
        self._costs_above_moves: tuple[int, ...] | None = None
        self._offered_costs: tuple[int, ...] = ()  # of the last placement for which a plan was built

    def applies(self, tier: int) -> bool:
        """Whether local search supports the goal and the tier, and there is time to build a plan."""
        state, problem = self.state, self.state.problem
        assert problem.mobility is not None
        is_described = problem.mobility.goal in PACKING_GOALS and is_modelled(state.names[tier])
        has_time = state.deadline.remaining > _PLANNING_RESERVE * self._planning_seconds
        return is_described and has_time and bool(self._n_pods) and problem.fits_in_64_bits

    def is_urgent(self, tier: int) -> bool:
        """Whether it has yet to start, and the round is not tiny."""
        return self._search is None and (self.state.is_large or self._n_pods > _FEW_PODS)

    def first_budget(self, tier: int) -> float:
        """Return a time that grows with the round."""
        return _FIRST_TURN_SECONDS + _SECONDS_PER_POD * self._n_pods

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Improve a tier. After a gain, a shorter search lowers the moves before the plan is built."""
        state, seconds = self.state, deadline.remaining
        search = self._prepared_search()
        end = state.deadline.reserving(_PLANNING_RESERVE * self._planning_seconds)
        if not self._planning_seconds:  # not measured yet
            end = end.fraction(0.5)
        self._improve(search, tier, min(Deadline.after(seconds), end))
        if (
            search.costs < self._modelled_costs(state.incumbent.valuation)
            and search.costs != self._offered_costs
        ):
            if state.names[tier] != tiers.MOVES:
                self._lower_moves(search, lower_bound=0, deadline=min(Deadline.after(seconds / 2), end))
            self._offer(search)
        return True

    def _prepared_search(self) -> MoveLocalSearch:
        """Return the search, with the first placement built or a better plan loaded."""
        state = self.state
        kernel = None
        if self._search is not None or self._n_pods > _FEW_PODS:
            kernel = load_kernel(search_kernel, state.deadline)
        if self._search is None:
            kernel = kernel or search_kernel.run_task  # interpreted
            self._search = MoveLocalSearch(state.problem, state.relaxation, kernel, state.options.seed)
            self._search.start(state.deadline.fraction(_START_SHARE))
        self._search.placement.kernel = kernel or self._search.placement.kernel
        if self._modelled_costs(state.incumbent.valuation) < self._search.costs:
            self._load_best_plan(self._search)
        return self._search

    def _improve(self, search: MoveLocalSearch, tier: int, deadline: Deadline) -> None:
        """Take the steps that suit a tier, until it meets its bound or they have nothing left to try."""
        state, name = self.state, self.state.names[tier]
        position = search.names.index(name)
        lower_bound = state.costs[tier] - state.gaps()[tier]  # the lower bound on the tier's cost
        price, _ = search.node_costs
        # `exchange_nodes` stops when it reaches a given pair of a price and a number of moves.
        if name == tiers.MOVES:
            # The relaxation's nodes are tried first, and again whenever no other step is left.
            is_first_turn = state.costs[:tier] != self._costs_above_moves
            self._costs_above_moves = state.costs[:tier]
            if is_first_turn:
                self._try_relaxed_optimum(search, tier, deadline)
            self._lower_moves(search, lower_bound, deadline)
            if not is_first_turn and search.placement.n_moves > lower_bound and not deadline.expired:
                self._try_relaxed_optimum(search, tier, deadline)
        elif name in search.placement.levels:
            while search.costs[position] > lower_bound and not deadline.expired and search.admit(deadline):
                pass
        elif position == len(search.placement.levels):  # the price or the number of the nodes in use
            max_saving = search.costs[position] - lower_bound
            if not search.exchange_nodes((price - max_saving, self._n_pods), deadline):
                self._try_relaxed_optimum(search, tier, deadline)
        else:  # free nodes break ties in price
            search.exchange_nodes((price, 0), deadline)

    def _try_relaxed_optimum(self, search: MoveLocalSearch, tier: int, deadline: Deadline) -> None:
        """Try the set of nodes that the relaxation finds best; small exchanges might never reach it."""
        state = self.state
        if not state.relaxation.variables.used:  # the goal frees no nodes
            return
        options = replace(state.options, seed=int(search.random.integers(2**30)))
        optimum = state.relaxation.solve(
            state.names[tier], state.values_above(tier), options, deadline.fraction(0.5)
        )
        if optimum.copies_in_use is not None:
            search.switch_nodes(optimum.copies_in_use, deadline)

    @staticmethod
    def _lower_moves(search: MoveLocalSearch, lower_bound: int, deadline: Deadline) -> None:
        """Alternate between returning pods and exchanging nodes of equal price, for equal times."""
        can_gain = True
        while can_gain and search.placement.n_moves > lower_bound and not deadline.expired:
            start = monotonic()
            can_gain = search.cancel_moves(deadline)
            turn = Deadline.after(monotonic() - start) if can_gain else deadline
            can_gain |= search.exchange_nodes((search.node_costs[0], lower_bound), min(turn, deadline))

    def _modelled_costs(self, value: ObjectiveVector) -> tuple[int, ...]:
        """Return a plan's costs in the tiers that local search describes."""
        costs = {tier.name: tier.cost for tier in value.tiers}
        return tuple(costs[name] for name in self.state.relaxation.choice.names)

    def _load_best_plan(self, search: MoveLocalSearch) -> None:
        search.load(_nodes_in(search.placement, self.state.incumbent.best), self.state.nodes_in_use())

    def _offer(self, search: MoveLocalSearch) -> None:
        """Build and offer the placement's plan.

        If the filters reject some moves, those pods become unmovable, and the search reloads the best plan.
        """
        state, placement = self.state, search.placement
        start = monotonic()
        self._offered_costs = search.costs
        outcome, end = outcome_of(state.problem, moves_towards(placement, state.deadline))
        value = state.offer(outcome, end)
        if search.costs < self._modelled_costs(value):  # the plan falls short of the placement
            self._offer_with_waiting_pods(placement)
            if search.costs < self._modelled_costs(state.incumbent.valuation):
                stayed = _nodes_in(placement, outcome) == placement.origin
                placement.movable[stayed & (placement.node != placement.origin)] = False
                self._load_best_plan(search)
        self._planning_seconds = monotonic() - start + 1e-9  # never 0, which means "not measured"

    def _offer_with_waiting_pods(self, placement: Placement) -> None:
        """Offer a plan in which evicted pods may wait until others have left, as a swap requires."""
        assert self.state.problem.mobility is not None
        successors, moved = self.state.problem.mobility.replacement_by_pod, placement.moved
        victims = [old for old, new in successors.items() if moved[placement.position[new]]]
        changed = placement.node != placement.origin
        places = zip(placement.pod_class[changed].tolist(), placement.node[changed].tolist(), strict=True)
        self.state.offer_placement(victims, Counter(places), self.state.deadline)


def _nodes_in(placement: Placement, plan: Outcome) -> Ints:
    """Return the node that a plan gives each pod of a placement."""
    pairs = zip(placement.pods.tolist(), placement.origin.tolist(), strict=True)
    return np.array([plan.placed.get(pod, origin) for pod, origin in pairs], dtype=np.int64)
