"""The search for the best moves: tier after tier, as any round is searched (docs/model.md)."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ....models import tiers
from ....models.progress import ProgressListener, unwatched
from ....models.tiers import PREFERENCES
from ....solver.backends.cpsat import cp_solver
from ....solver.backends.interrupts import run_interruptibly
from ....solver.deadline import OutOfTime, monotonic
from ....solver.failures import contained
from ....solver.search import phases
from ....solver.search.params import DEFAULT, SearchParams
from ....solver.search.tier_run import TierRun
from .decoding import outcome_of
from .packed import packed
from .starts import largest_first, these_emptied
from .state import MoveState

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from ortools.sat.python import cp_model

    from ....encoders.problem import Problem
    from ....solver.options import ProgressCallback, SolveOptions
    from ....solver.plans.outcome import Outcome

# Seconds for the bound of a tier by sums, at most; the shares of the time for patterns and for their choice.
_SUMS_LIMIT: Final = 5.0
_PATTERN_SHARE: Final = 0.15
_CHOICE_SHARE: Final = 0.2
_CHOICE_GAP: Final = 0.002
# Pod classes up to which node patterns are generated.
_MOST_PRICED: Final = 400


def relax(run: TierRun) -> None:
    """Bound the tier by the linear relaxation, unless the sums speak of it and are as tight."""
    assert isinstance(run.state, MoveState)
    if run.name not in run.state.sums.goals or run.name in PREFERENCES:
        phases.relax(run)


_SMALL: Final = phases.SMALL_MODEL
_LARGE: Final = (
    phases.improve_briefly,
    relax,
    phases.search_for_a_share,
    phases.improve_to_the_end,
)


class MoveSearch:
    """The search for the best plan of moves of one problem."""

    def __init__(
        self,
        problem: Problem,
        options: SolveOptions,
        progress: ProgressCallback | None = None,
        watch: ProgressListener = unwatched,
        start: float | None = None,
        params: SearchParams = DEFAULT,
    ) -> None:
        begin = monotonic() if start is None else start
        self.state = MoveState(problem, options, params, progress, begin, watch)

    def run(self, candidates: Iterable[Outcome] = ()) -> None:
        """Improve on some plans until every tier is proven or the time is out."""
        state = self.state
        for outcome in candidates:
            state.offer(outcome)
        names = [t.name for t in state.incumbent.valuation.tiers]
        k = 0
        try:
            for step in self._steps_without_model():
                with contained():
                    step()
            while k < len(names) and not state.interrupted:
                if state.closed(names[k]):
                    state.settle(names[k])
                    k += 1
                elif state.seconds_left <= 0 or state.too_large:
                    break
                else:
                    k = state.reopen(k + self._solve(names, k))
        except OutOfTime:
            state.end()
        except KeyboardInterrupt:
            state.interrupted = True
        for name in names[k:]:
            state.report_known(name)

    def _steps_without_model(self) -> Iterator[Callable[[], None]]:
        state = self.state
        if not state.large:
            return
        yield self._empty_by_sums
        if len(state.problem.classes) <= _MOST_PRICED:
            yield self._pack
        yield self._add_up

    def _empty_by_sums(self) -> None:
        """Empty the nodes that the aggregate relaxation frees."""
        state, mobility = self.state, self.state.problem.mobility
        assert mobility is not None
        if mobility.most is None and tiers.FREE_NODES in state.sums.goals and state.seconds_left > 0:
            solver = self._solver(min(_SUMS_LIMIT, _CHOICE_SHARE * state.seconds_left))
            solver.parameters.relative_gap_limit = _CHOICE_GAP
            moves = largest_first(state.problem, state.sums.freest((), solver), state.deadline)
            state.offer(*outcome_of(state.problem, moves))

    def _pack(self) -> None:
        """Sharpen the sums by what fits a node in whole pods, and make a plan of such patterns."""
        state = self.state
        packing = state.packing
        packing.see(state.best_end.node_of.tolist())
        packing.tighten(state.deadline.fraction(_PATTERN_SHARE))
        if tiers.FREE_NODES not in state.sums.goals:
            return
        seconds = _CHOICE_SHARE * state.seconds_left
        solver = self._solver(seconds, state.options.workers)
        mobility = state.problem.mobility
        if mobility is not None and mobility.most is not None:
            nodes, interrupted = run_interruptibly(lambda: state.sums.freest((), solver), solver.stop_search)
            state.interrupted |= interrupted
            plan = these_emptied(state.problem, nodes, state.deadline.fraction(_CHOICE_SHARE))
            state.offer(*outcome_of(state.problem, plan))
            return
        chosen, interrupted = run_interruptibly(lambda: packing.chosen(solver), solver.stop_search)
        state.interrupted |= interrupted
        if chosen is not None:
            state.offer(*outcome_of(state.problem, packed(state.problem, packing, chosen)))

    def _add_up(self) -> None:
        """Bound each tier by sums over the nodes, given the best plan's values above."""
        state, held = self.state, list[tuple[str, int]]()
        for k, tier in enumerate(state.incumbent.valuation.tiers):
            if state.interrupted:
                return
            solver = self._solver(min(_SUMS_LIMIT, state.seconds_left))
            bound = self._bound(tier.name, held, solver)
            if bound is not None:
                state.incumbent.tell(tier.name, bound, state.incumbent.valuation.costs[:k])
                state.report(tier.name, tier.value, bound)
            held.append((tier.name, tier.value))

    def _bound(self, name: str, held: list[tuple[str, int]], solver: cp_model.CpSolver) -> int | None:
        sums = self.state.sums
        bound, interrupted = run_interruptibly(lambda: sums.bound(name, held, solver), solver.stop_search)
        self.state.interrupted |= interrupted
        return bound

    def _solver(self, seconds: float, workers: int = 1) -> cp_model.CpSolver:
        return cp_solver(max(seconds, 0.1), workers=workers, seed=self.state.options.seed)

    def _solve(self, names: list[str], k: int) -> int:
        """Search the tiers from the k-th on that go together; return how many are settled."""
        run = TierRun.of(self.state, names, k)
        return phases.settle(run, _LARGE if run.large else _SMALL)
