"""The entry point of the search of one round (docs/algorithms.md).

It offers the starting plans, such as greedy's, builds the methods, and runs them under the scheduler.
"""

from __future__ import annotations

from contextlib import AbstractContextManager, nullcontext
from dataclasses import field, replace
from math import inf
from typing import TYPE_CHECKING, Final

from ...models.lazy_dataclass import dataclass
from ...models.tiers import FALLBACK
from ...outcomes.bound import Source
from ...outcomes.default_limits import greedy_harm
from ...outcomes.measures.custom_tiers import custom_tiers, reported_bound
from ...outcomes.trivial_bounds import counted_bounds
from ...runtime.checkpoints import checking
from ...runtime.deadline import NEVER, Deadline, OutOfTime, monotonic, peek_clock, uninterrupted
from ...runtime.progress import ProgressListener, ignore_progress
from ..failures import containing_errors, report
from ..kernel.compiler import NOT_COMPILABLE
from ..record import Record
from .array_methods import LocalSearchMethod, RelaxedRound
from .array_search import ArraySearch
from .audit import Audit
from .custom_tiers import LinearTiers, Regrouping, linear_costs
from .exact import LinearRelaxation, Neighbourhoods, WholeModel
from .group_domains import GroupDomains
from .params import SearchParams, default_params
from .repair import repair
from .result import RoundResult
from .scheduler import Method, new_focus, schedule
from .scores import PreferenceMoves
from .state import SearchState

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ...encoders.problem import Problem
    from ...outcomes.objective import ObjectiveVector
    from ...outcomes.outcome import Outcome
    from ..baseline import GreedyResult
    from ..options import ProgressCallback, SolveOptions
    from .late_baseline import LateBaseline

# A method may turn its last solution into a plan for this long after the deadline: a share of the time
# limit, and at least some seconds.
_GRACE_SHARE: Final = 0.03
_MIN_GRACE: Final = 0.5
# Each horizon of the search is this multiple of the one before. The first leaves at least some sweeps.
_HORIZON_RATIO: Final = 4
_MIN_HORIZON_SWEEPS: Final = 16


@dataclass
class RoundSearch:
    """The search for the best admissible outcome of one problem.

    `baseline` is greedy's run, if that has not finished yet.
    `audit` is the caller's, if that goes on to check the answer.
    """

    problem: Problem
    options: SolveOptions
    progress: ProgressCallback | None = None
    start: float = field(default_factory=monotonic)
    params: SearchParams = field(default_factory=default_params)
    listener: ProgressListener = ignore_progress
    baseline: LateBaseline | None = None
    audit: Audit | None = None

    def __post_init__(self) -> None:
        self.state = SearchState(
            self.problem, self.options, self.params, self.progress, self.start, self.listener
        )
        for name, bound in counted_bounds(self.problem.cluster, self.state.names).items():
            self.state.incumbent.add_bound(bound)
            self.state.add_bound(name, self.state.trivial_bound(name), (), Source.FEASIBLE_NODES)
        self._audit = self.audit or Audit(self.problem.cluster, self.options)
        self._record = Record(self.start)
        self._arrays = ArraySearch(self.state)
        self._greedy = None if self.baseline is None else self.baseline.greedy
        if self._greedy is not None:
            self.state.update_deadline = self._update_deadline
        self._end, self._horizon = self.state.deadline, NEVER
        self._local = LocalSearchMethod(self.state, self._arrays, self._greedy)

    @property
    def best(self) -> Outcome:
        """The best plan so far."""
        return self.state.incumbent.best

    @property
    def valuation(self) -> ObjectiveVector:
        """The tier values of the best plan."""
        return self.state.incumbent.valuation

    @property
    def bounds(self) -> dict[str, int]:
        """The bound of every tier."""
        return {name: self.state.bound(name) for name in self.state.names}

    @property
    def interrupted(self) -> bool:
        """Whether Ctrl-C ended the search."""
        return self.state.interrupted

    def methods(self) -> list[Method]:
        """Return the methods, in the order in which urgent ones get their turns."""
        state, arrays = self.state, self._arrays
        rounding, columns, *on_columns = RelaxedRound(state, arrays).methods()
        on_arrays = [self._local, rounding, columns, GroupDomains(state), *on_columns]
        if custom_tiers(state.problem.cluster):
            on_arrays += [Regrouping(state), *LinearTiers(state).methods()]

        def is_searched_locally(tier: int) -> bool:
            return arrays.is_searching_tier(tier) or linear_costs(state, tier) is not None

        def is_fully_searched(tier: int) -> bool:  # only the model can bound `fallback`
            return state.names[tier] != FALLBACK and arrays.is_searching_tier(tier, max_pinned=0)

        # The methods on the CP-SAT model give up earlier on the tiers that local search handles.
        exact: list[Method] = [
            WholeModel(state, is_searched_locally, self._local.applies, is_fully_searched=is_fully_searched)
        ]
        methods = [
            PreferenceMoves(state),
            *(on_arrays + exact if state.is_large else exact + on_arrays),
            Neighbourhoods(state, is_searched_locally, is_fully_searched=is_fully_searched),
            LinearRelaxation(state, is_searched_locally),
        ]
        return [method for method in methods if self.options.uses(method.name)]

    def run(self, candidates: Iterable[Outcome], warm_start: Outcome | None = None) -> RoundResult:
        """Improve on the candidates until every tier is proven or time is out.

        The `candidates` are the starting plans, such as greedy's. An inadmissible one is repaired if
        possible. The warm start's plan is offered after them, if they leave a tier open.
        """
        state = self.state
        waiting = list(candidates)  # each is removed only after it was offered, in case of Ctrl-C
        try:
            while waiting:
                self._consider(waiting[0])
                del waiting[0]
            if warm_start is not None and not all(map(state.is_proven, state.names)):
                self._consider(warm_start)
            state.incumbent.report_to(self._record)
            with containing_errors(), checking(self._raise_after_grace), self._receiving_greedy():
                self._search()
        except OutOfTime:
            pass
        except KeyboardInterrupt:
            state.interrupted = True
            for outcome in waiting:  # however early the interrupt, the plan is no worse than they are
                self._consider(outcome)
        self._finish()
        trivial_bounds = {name: state.bound(name, ()) for name in state.names}
        return RoundResult(
            self.best,
            self.valuation,
            self._audit.marked(state.incumbent.bounds()),
            trivial_bounds,
            state.interrupted,
            *state.size,
            self._record.points(),
            state.statistics(),
        )

    def _search(self) -> None:
        """Run the methods up to each horizon in turn, as if that were the time limit."""
        state, methods, workers = self.state, self.methods(), self.options.workers
        focus = new_focus(state)
        for seconds in self._horizons():
            self._horizon = Deadline(self.start + seconds)
            state.options = replace(self.options, time_limit=min(seconds, self.options.time_limit))
            self._end_by(Deadline(self.start + self.options.time_limit))
            schedule(
                state,
                methods,
                workers,
                self._check_bounds,
                self._greedy,
                puts_plans_first=state.is_large,
                focus=focus,
            )
            if state.interrupted or not any(state.gaps()):
                return

    def _horizons(self) -> list[float]:
        """Return the seconds from the start at which a stage of the search ends.

        Each is a quarter of the next, so a longer search first finds the plan of a shorter one. The last is
        infinite. CP-SAT would lose its work at each, so a search that relies on it has only that one.
        """
        state, horizons = self.state, [inf]
        state.update_deadline()
        if state.is_large and self._local.applies(tier=0):
            seconds = state.deadline.at - self.start
            earliest = peek_clock() - self.start + _MIN_HORIZON_SWEEPS * state.sweep_seconds
            while earliest <= (seconds := seconds / _HORIZON_RATIO) < inf:
                horizons.insert(0, seconds)
        return horizons

    def _end_by(self, end: Deadline) -> None:
        self._end = min(end, self._horizon)
        self._arrays.end_by(self._end)

    def _raise_after_grace(self) -> None:
        if self._end.extended_by(max(_MIN_GRACE, _GRACE_SHARE * self.state.options.time_limit)).expired:
            raise OutOfTime

    def _update_deadline(self) -> None:
        """Follow the baseline's deadline, which passes the time limit if greedy does."""
        assert self.baseline is not None
        with uninterrupted():
            end = self.baseline.deadline(self._arrays.last_decoding_seconds)
        self._end_by(end)

    def _receiving_greedy(self) -> AbstractContextManager[None]:
        """Return the block in which the search takes in greedy's result."""
        return nullcontext() if self._greedy is None else self._greedy.handing_over_to(self._take_in)

    def _take_in(self, greedy: GreedyResult) -> None:
        """Start again from greedy's outcome if it is better, unless local search can catch up with it.

        Greedy may lead by one pod in a high tier, and be thousands of evictions behind in the next.
        """
        state, outcome, value = self.state, greedy.outcome, greedy.value
        if value.costs >= state.costs or greedy.harm != greedy_harm(self.problem.cluster):
            return
        with containing_errors():
            self._arrays.catch_up_with(outcome, value.costs)
        if value.costs < state.refresh_costs():
            self._consider(outcome)
            state.refresh_costs()

    def _check_bounds(self, *, is_last: bool = False) -> None:
        self._audit.relaxation = self._arrays.relaxation
        self._audit.check_closed_tiers(self.state, is_last=is_last)

    def _consider(self, outcome: Outcome) -> None:
        """Offer a candidate, or the part of it that can be repaired."""
        state = self.state
        if (repaired := repair(self.problem, outcome, state.deadline)) is None:
            return
        # Skip the replay if time is short, since the final replay checks the plan anyway. A round with a late
        # baseline is so large that a replay takes seconds, and local search will soon have a better plan.
        if state.deadline.expired or self.baseline is not None:
            state.incumbent.offer(repaired, state.evaluate(repaired))
        else:
            state.offer(repaired)

    def _finish(self) -> None:
        """Decode the last candidate, check the last bounds, and report every tier."""
        state = self.state
        with containing_errors():
            state.commit_candidate()
            self._arrays.record_bounds(state.costs)
        try:
            self._check_bounds(is_last=True)
        except KeyboardInterrupt:
            state.interrupted = True
        if state.is_large and any(state.gaps()) and self._arrays.is_uncompilable:
            report([NOT_COMPILABLE])
        for name in custom_tiers(self.problem.cluster):
            has_bound = reported_bound(name, state.bound(name)) is not None
            if state.is_encoded(name) and not (state.has_model or has_bound):
                report([f"tier {name} was not optimised: the round is too large for CP-SAT"])
        for name in state.names:
            state.report_best(name)
