"""The search for the best moves: tier after tier, as any round is searched (docs/model.md)."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ....models.progress import ProgressListener, unwatched
from ....models.tiers import PREFERENCES
from ....solver.backends.cpsat import cp_solver
from ....solver.deadline import OutOfTime, monotonic
from ....solver.failures import contained
from ....solver.search import phases
from ....solver.search.params import DEFAULT, SearchParams
from ....solver.search.tier_run import TierRun
from .decoding import outcome_of
from .local_search import FreeingSearch
from .state import MoveState

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Sequence

    from ....encoders.problem import Problem
    from ....solver.options import ProgressCallback, SolveOptions
    from ....solver.plans.outcome import Outcome

# The most seconds for one solve of the aggregate relaxation, and shares of the remaining time.
_SUMS_LIMIT: Final = 5.0
_SUMS_SHARE: Final = 0.2
_LOCAL_SHARE: Final = 0.5
# Failed node exchanges in a row, for each node, after which local search ends.
_PATIENCE_PER_NODE: Final = 2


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
        self._bounded: set[tuple[int, ...]] = set()

    def run(self, candidates: Iterable[Outcome] = ()) -> None:
        """Improve on some plans until every tier is proven or the time is out."""
        state = self.state
        for outcome in candidates:
            state.offer(outcome)
        try:
            for step in self._steps_without_model():
                with contained():
                    step()
            phases.search_tiers(state, None if state.too_large else self._solve)
        except OutOfTime:
            state.end()
        except KeyboardInterrupt:
            state.interrupted = True
        for name in list(state.incumbent.valuation.by_name())[len(state.fixed) :]:
            state.report_known(name)

    def _steps_without_model(self) -> Iterator[Callable[[], None]]:
        state = self.state
        if not state.large:
            return
        if state.sums.free and state.problem.classes and state.problem.fits_in_64_bits:
            yield self._free_nodes
        yield self._bound_tiers

    def _free_nodes(self) -> None:
        """Run local search from the nodes that the aggregate relaxation frees."""
        state, problem = self.state, self.state.problem
        if state.deadline.expired:
            return
        until = state.deadline if state.too_large else state.deadline.fraction(_LOCAL_SHARE)
        search = FreeingSearch(problem, state.sums, state.options.seed, until.fraction(0.5))
        selection, patience = search.selection, _PATIENCE_PER_NODE * problem.cluster.n_nodes
        selection.improve(patience // 8, until.fraction(0.2))
        while True:
            start, offered = monotonic(), selection.cost
            state.offer(*outcome_of(problem, search.plan(state.deadline)))
            rest = until.reserving(1.5 * (monotonic() - start))  # for the next plan
            self._bound_tiers()
            if all(
                state.closed(t.name) for t in state.incumbent.valuation.tiers if t.name in state.sums.goals
            ):
                return
            if rest.expired:
                return
            selection.improve(patience, rest.fraction(0.3))
            selection.improve(patience, rest.fraction(0.6), displace=True)
            selection.improve(patience, rest)
            while (
                selection.cost == offered
                and state.too_large
                and not rest.expired
                and selection.closable.any()
            ):
                patience *= 2
                selection.improve(patience, rest, displace=True)
            if selection.cost == offered:
                return

    def _bound_tiers(self) -> None:
        """Bound each tier by the aggregate relaxation, given the incumbent's values of the tiers above."""
        state, value = self.state, self.state.incumbent.valuation
        for k, tier in enumerate(value.tiers):
            if value.costs[:k] in self._bounded:
                continue
            fixed = [(above.name, above.value) for above in value.tiers[:k]]
            solver = cp_solver(
                min(max(_SUMS_SHARE * state.seconds_left, 1.0), _SUMS_LIMIT), seed=state.options.seed
            )
            if (bound := state.sums.bound(tier.name, fixed, solver)) is not None:
                self._bounded.add(value.costs[:k])
                state.incumbent.add_bound(tier.name, bound, value.costs[:k])
                state.report(tier.name, tier.value, bound)

    def _solve(self, names: Sequence[str], k: int) -> int:
        """Search the tiers from the k-th on that go together; return how many are settled."""
        run = TierRun.of(self.state, names, k)
        return phases.settle(run, _LARGE if run.large else _SMALL)
