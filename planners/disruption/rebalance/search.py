"""The search for the best moves: its methods, under the scheduler of any round (docs/model.md)."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ....models import tiers
from ....models.progress import ProgressListener, ignore_progress
from ....models.tiers import PREFERENCES
from ....solver.deadline import Deadline, monotonic
from ....solver.search.exact import LinearRelaxation, Neighbourhoods, WholeModel
from ....solver.search.params import DEFAULT, SearchParams
from ....solver.search.scheduler import Method, schedule
from .decoding import outcome_of
from .local_search import FreeingSearch
from .priced_moves import PricedMoves
from .skew_repair import SkewRepair
from .state import MoveState

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ....encoders.problem import Problem
    from ....solver.options import ProgressCallback, SolveOptions
    from ....solver.plans.outcome import Outcome

# The most seconds for one solve of the aggregate relaxation, and shares of the remaining time.
_RELAXATION_SECONDS: Final = 5.0
_RELAXATION_SHARE: Final = 0.2
_LOCAL_SHARE: Final = 0.4
# Failed node exchanges in a row, for each node, after which local search ends.
_PATIENCE_PER_NODE: Final = 2
# The most by which the patience of a repair grows.
_MAX_EFFORT: Final = 16


class AggregateBounds(Method):
    """The aggregate relaxation, once for each tier and set of values above it."""

    name = "aggregate relaxation"
    state: MoveState

    def __init__(self, state: MoveState) -> None:
        super().__init__(state)
        self._bounded: set[tuple[int, ...]] = set()

    def applies(self, tier: int) -> bool:
        """Whether the tier has yet to be bounded."""
        return self.state.costs[:tier] not in self._bounded

    def is_urgent(self, tier: int) -> bool:
        """Whether the round is large. In a small one, CP-SAT goes first."""
        return self.state.large

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Bound all tiers."""
        self.bound_tiers()
        return False

    def bound_tiers(self) -> None:
        """Bound each tier, given the incumbent's values of the tiers above."""
        state, costs = self.state, self.state.update()
        for tier, name in enumerate(state.names):
            if costs[:tier] not in self._bounded:
                self._bounded.add(costs[:tier])
                seconds = min(max(_RELAXATION_SHARE * state.deadline.remaining, 1.0), _RELAXATION_SECONDS)
                optimum = state.relaxation.solve(
                    name, state.above(tier), state.options, Deadline.after(seconds)
                )
                if (bound := optimum.bound) is not None:
                    state.add_bound(name, bound, state.above(tier))
                    state.report_best(name)


class NodeFreeing(Method):
    """Local search from the nodes that the aggregate relaxation frees. Its first turn is a long one."""

    name = "local search"
    share = 2.0
    state: MoveState

    def __init__(self, state: MoveState, bounds: AggregateBounds) -> None:
        super().__init__(state)
        self._bounds = bounds
        self._search: FreeingSearch | None = None
        self._patience = _PATIENCE_PER_NODE * state.problem.cluster.n_nodes
        self._offered, self._planning_seconds = (0, 0), 0.0

    def applies(self, tier: int) -> bool:
        """Whether the round is large and has nodes to free. Later turns are for the first open tier."""
        state, problem = self.state, self.state.problem
        if self._search is not None:
            open_tier = state.names[tier] in state.relaxation.goals and not any(state.gaps()[:tier])
            return open_tier and bool(self._search.selection.closable.any())
        return (
            state.large
            and bool(problem.classes and state.relaxation.variables.used)
            and problem.fits_in_64_bits
        )

    def is_urgent(self, tier: int) -> bool:
        """Whether it has yet to start. The other methods start from its plan."""
        return self._search is None

    def first_budget(self, tier: int) -> float:
        """Return enough time to turn a placement into a plan."""
        return 0.5 + 3 * self._planning_seconds

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Exchange nodes until that stalls. Repairs get more patient while no further node is freed."""
        state = self.state
        if self._search is None:
            deadline = state.deadline if state.too_large else state.deadline.fraction(_LOCAL_SHARE)
            self._search = FreeingSearch(
                state.problem, state.relaxation, state.options.seed, deadline.fraction(0.5)
            )
            self._search.selection.improve(self._patience // 8, deadline.fraction(0.2))
            while self._offer(self._search) and self._has_gap():
                self._exchange(self._search, deadline)
            return True
        has_time = self._exchange(self._search, deadline)
        self._offer(self._search)
        return has_time

    def _has_gap(self) -> bool:
        state = self.state
        return any(
            gap and name in state.relaxation.goals
            for name, gap in zip(state.names, state.gaps(), strict=True)
        )

    def _exchange(self, search: FreeingSearch, deadline: Deadline) -> bool:
        """Improve the placement; return whether there was time for that, and for its plan."""
        turn_end = min(deadline, self.state.deadline.reserving(1.5 * self._planning_seconds))
        if turn_end.expired:
            return False
        selection, before = search.selection, search.selection.cost[0]
        if selection.effort == 1:
            selection.improve(self._patience, turn_end.fraction(0.2))
            selection.improve(self._patience, turn_end.fraction(0.3), displace=True)
        if any(self.state.gaps()[: self.state.names.index(tiers.MOVES)]) and selection.cost[0] == before:
            selection.effort = min(max(2 * selection.effort, 4), _MAX_EFFORT)
            selection.improve(self._patience, turn_end.fraction(0.7), displace=True)
        selection.improve(self._patience, turn_end)
        return True

    def _offer(self, search: FreeingSearch) -> bool:
        """Offer the placement's plan, and bound the tiers again; False if the placement is unchanged."""
        state, start = self.state, monotonic()
        if search.selection.cost == self._offered and self._planning_seconds:
            return False
        self._offered = search.selection.cost
        state.offer(*outcome_of(state.problem, search.plan(state.deadline)))
        self._planning_seconds = monotonic() - start + 1e-9
        self._bounds.bound_tiers()
        state.update()
        return True


class MoveSearch:
    """The search for the best plan of moves of one problem."""

    def __init__(
        self,
        problem: Problem,
        options: SolveOptions,
        progress: ProgressCallback | None = None,
        listener: ProgressListener = ignore_progress,
        start: float | None = None,
        params: SearchParams = DEFAULT,
    ) -> None:
        begin = monotonic() if start is None else start
        self.state = MoveState(problem, options, params, progress, begin, listener)

    def run(self, candidates: Iterable[Outcome] = ()) -> None:
        """Improve on some plans until every tier is proven or the time is out."""
        state = self.state
        for outcome in candidates:
            state.offer(outcome)

        def has_aggregate_bound(tier: int) -> bool:
            return (
                state.large
                and state.names[tier] in state.relaxation.goals
                and state.names[tier] not in PREFERENCES
            )

        bounds = AggregateBounds(state)
        on_model = WholeModel(state), Neighbourhoods(state), LinearRelaxation(state, has_aggregate_bound)
        methods = [SkewRepair(state), bounds, NodeFreeing(state, bounds), *PricedMoves(state).methods()]
        try:
            schedule(state, [*methods, *on_model])
        except KeyboardInterrupt:
            state.interrupted = True
        for name in state.names:
            state.report_best(name)
