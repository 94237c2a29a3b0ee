"""Assemble the methods that search for the best plan of moves, and run them (docs/algorithms.md).

The objective is a list of *tiers* in order of importance, such as the freed nodes and then the moves. Each
`Method` contributes plans or bounds to the shared `MoveState`, whose best plan is the *incumbent*. `schedule`
divides the time among the methods, as it does for `solve`. A round is *large* if it has too many variables
for CP-SAT to go first.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Final

from ...models.tiers import PREFERENCES
from ...runtime.deadline import Deadline, monotonic
from ...runtime.progress import ProgressListener, ignore_progress
from ...solver.search.audit import Audit
from ...solver.search.exact import LinearRelaxation, Neighbourhoods, WholeModel
from ...solver.search.params import DEFAULT, SearchParams
from ...solver.search.scheduler import schedule
from ..packing.aggregate.relaxation import AggregateMethod
from .levelling import Levelling
from .local_method import LocalMoves
from .priced_moves import PricedMoves
from .skew_repair import SkewRepair
from .state import MoveState

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ...encoders.problem import Problem
    from ...outcomes.outcome import Outcome
    from ...solver.options import ProgressCallback, SolveOptions
    from ...solver.spare_core import Baseline

# The most seconds for one solve of the aggregate relaxation, and its share of the remaining time.
_RELAXATION_SECONDS: Final = 5.0
_RELAXATION_SHARE: Final = 0.2
# What it leaves for the first plan of local search, as a multiple of the time for indexing.
_RELAXATION_RESERVE: Final = 3.0


class AggregateBounds(AggregateMethod):
    """Bounds the tiers with the aggregate relaxation, a small integer program over total capacities."""

    state: MoveState

    def is_urgent(self, tier: int) -> bool:
        """Whether the round is large. In a small one, CP-SAT goes first."""
        return self.state.is_large

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Bound the open tiers; return False, since more time would gain nothing.

        The integer program gets only time that local search can spare. The linear one always runs.
        """
        state = self.state
        state.refresh_costs()
        for each in filter(self.applies, range(len(state.names))):
            if not state.gaps()[each]:
                continue
            spare, min_seconds = state.deadline.remaining, 1.0
            if state.is_large and not state.tally(LocalMoves.name).plans:
                spare -= _RELAXATION_RESERVE * state.indexing_seconds
                min_seconds = min(min_seconds, spare)
            seconds = min(max(_RELAXATION_SHARE * spare, min_seconds), _RELAXATION_SECONDS)
            if self._bound_tier(state.relaxation, each, Deadline.after(seconds)).bound is not None:
                state.report_best(state.names[each])
        return False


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

    def run(self, candidates: Iterable[Outcome] = (), baseline: Baseline | None = None) -> None:
        """Improve on some plans until every tier is proven or the time is out."""
        state = self.state
        for outcome in candidates:
            state.offer(outcome)

        def has_aggregate_bound(tier: int) -> bool:
            return (
                state.is_large
                and state.names[tier] in state.relaxation.goals
                and state.names[tier] not in PREFERENCES
            )

        bounds, local = AggregateBounds(state), LocalMoves(state)
        cp_model_methods = (
            WholeModel(state),
            # Building the model stops all threads, and seldom repays that if local search has the tier.
            Neighbourhoods(state, lambda tier: state.is_large and local.supports(tier)),
            LinearRelaxation(state, has_aggregate_bound),
        )
        methods = [SkewRepair(state), Levelling(state), bounds, local, *PricedMoves(state).methods()]
        audit = partial(Audit(state.problem.cluster, state.options).check_closed_tiers, state)
        try:
            threads = state.options.workers if state.is_large else 1  # CP-SAT uses the cores of a small round
            schedule(state, [*methods, *cp_model_methods], threads, audit, baseline)
            audit(is_last=True)
        except KeyboardInterrupt:
            state.interrupted = True
        for name in state.names:
            state.report_best(name)
