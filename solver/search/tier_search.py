"""The search: tier after tier, cheap proofs first, never losing the best plan.

    1. Candidates: greedy's outcome, or the part of it that can be repaired; a plan in queue order; one with
       the smallest pods first (`solver.search.construction`); one that chooses domains for pod groups first
       (`solver.search.domain_relaxation`), with the bounds of that relaxation.
    2. For each tier, until its value is at a bound or its time is out: the phases for a small or a large
       model (`solver.search.phases`). Their solutions are decoded and put in order. A solution without an
       order is excluded by a lazy cut. If no order is found in time, the pods that can be bound are, and the
       bound of the necessary conditions stays.
    3. Fix the tier at a value that a plan attains, and continue with the next. A better plan that changes a
       fixed value reopens the tiers from that one on.

Source: docs/algorithms.md.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from ...models.progress import ProgressListener, unwatched
from ...models.tiers import PREFERENCES
from ..deadline import Deadline, OutOfTime, monotonic
from ..failures import contained
from ..ordering.decoding import complete, ordered
from ..record import Record
from ..warm import COLD, WarmStart
from .columns import share_out, too_large
from .construction import repair, smallest_first
from .domain_relaxation import DomainRelaxation
from .local_search import LocalSearch
from .params import SearchParams, default_params
from .phases import BEFORE_LARGE, LARGE_MODEL, SMALL_MODEL, search_tiers, settle, take
from .state import SearchState
from .sum_bounds import bound_open_tiers
from .tier_run import TierRun

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ...encoders.problem import Problem
    from ...models.search_point import SearchPoint
    from ..options import ProgressCallback, SolveOptions
    from ..plans.objective import ObjectiveVector
    from ..plans.outcome import Outcome


@dataclass
class Search:
    """The search for the best admissible outcome of one problem."""

    problem: Problem
    options: SolveOptions
    progress: ProgressCallback | None = None
    start: float = field(default_factory=monotonic)
    params: SearchParams = field(default_factory=default_params)
    watch: ProgressListener = unwatched

    def __post_init__(self) -> None:
        self.state = SearchState(
            self.problem, self.options, self.params, self.progress, self.start, self.watch
        )
        self._record = Record(self.start)
        self._local = LocalSearch(self.state)
        self._domains = DomainRelaxation(self.problem, self.options, self.params)

    @property
    def best(self) -> Outcome:
        """The best plan so far."""
        return self.state.incumbent.best

    @property
    def valuation(self) -> ObjectiveVector:
        """Its tiers."""
        return self.state.incumbent.valuation

    @property
    def bounds(self) -> dict[str, int]:
        """Bound of every tier that was searched: all of them when the search is over."""
        return self.state.incumbent.bounds()

    @property
    def size(self) -> tuple[int, int]:
        """Variables and constraints of the model; zero if every tier was proven without it."""
        return self.state.size

    @property
    def points(self) -> tuple[SearchPoint, ...]:
        """The history of values and bounds, starting with the candidates, in seconds since `start`."""
        return self._record.points()

    @property
    def interrupted(self) -> bool:
        """Whether Ctrl-C ended it."""
        return self.state.interrupted

    def proven(self) -> dict[str, tuple[int, bool]]:
        """Tier -> (bound, whether the best plan attains it)."""
        return {name: (bound, bound == self.state.value(name)) for name, bound in self.bounds.items()}

    def trivial_bounds(self) -> dict[str, int]:
        """Each tier's unconditional bound."""
        return {tier.name: self.state.trivial_bound(tier.name) for tier in self.valuation.tiers}

    def run(self, candidates: Iterable[Outcome], warm_start: WarmStart = COLD) -> None:
        """Improve on the candidates until every tier is proven or time is out.

        An inadmissible candidate is repaired if possible. The warm start is used after the candidates, if
        they leave a tier open.
        """
        state, names = self.state, [t.name for t in self.valuation.tiers]
        waiting = list(candidates)
        try:
            while waiting:
                self._consider(waiting[0])
                del waiting[0]
            for bound in warm_start.bounds:
                state.incumbent.add_bound(bound.tier, bound.value, bound.given)
            if warm_start.start is not None and not all(map(state.closed, names)):
                self._consider(warm_start.start)
            state.incumbent.follow(self._record)
            for step in (self._first_plans, self._relax_to_domains, self._search_tiers, self._use_the_rest):
                with contained():
                    step()
        except OutOfTime:
            state.end()  # in the middle of building a model: what is known is the answer
        except KeyboardInterrupt:
            state.interrupted = True
            for outcome in waiting:  # however early the interrupt, the plan is no worse than they are
                self._consider(outcome)
        with contained():
            self._add_up_open()
        for name in names[len(state.fixed) :]:
            state.report_known(name)

    def _first_plans(self) -> None:
        """Improve on the candidates without a model."""
        state = self.state
        if state.seconds_left <= 0 or share_out(state):
            return
        if state.large and not self._packs_exactly():
            with contained():
                if self._local.useful:
                    self._local.improve(state.deadline.fraction(self.params.local_share))
        if not self._local.complete and not (
            state.large and all(map(state.closed, self.valuation.by_name()))
        ):
            self._construct()

    def _packs_exactly(self) -> bool:
        """Whether an exact method should run before local search."""
        state = self.state
        if state.grouped_share >= 0.5:
            return not self.problem.victims
        return state.leaves_out() and state.filling.worthwhile

    def _search_tiers(self) -> None:
        search_tiers(self.state, self._solve)

    def _use_the_rest(self) -> None:
        """Give the time that the tiers left unused to local search."""
        while self.state.large and self._local.useful and self._local.improve(self.state.deadline):
            pass

    def _add_up_open(self) -> None:
        """Bound the open tiers by the aggregate relaxation again, given the best plan's higher tiers.

        This gets a short grace period after the deadline; after Ctrl-C, only if the relaxation is already
        built. A small model that was searched gives tighter bounds itself.
        """
        state, params = self.state, self.params
        in_time = state.seconds_left > 0 and not state.interrupted
        if (in_time and not state.large) or (state.interrupted and not state.sum_bounds.ready):
            return
        if all(t.name in PREFERENCES or state.closed(t.name) for t in self.valuation.tiers):
            return
        state.sum_bounds.prepare()
        moment = params.last_sums(self.options.time_limit)
        end = Deadline.after(max(moment, state.seconds_left) if in_time else moment)
        if self._local.started and not state.interrupted:
            bound_open_tiers(state.pools, state.incumbent, end)
        state.sum_bounds.of_open(state.incumbent, end, params.sums_limit)
        state.interrupted |= state.sum_bounds.interrupted
        if state.large and not state.interrupted:
            values = list(self.valuation.by_name().items())
            for k, (name, value) in enumerate(values):
                if name not in PREFERENCES and not state.closed(name):
                    state.bound_by_victim_sets(name, values[:k], value, end)

    def _consider(self, outcome: Outcome) -> None:
        """Offer a candidate, or the part of it that can be repaired."""
        if (kept := repair(self.problem, outcome)) is not None:
            self.state.offer(kept)

    def _construct(self) -> None:
        """Bind in queue order, and also smallest first if pods remain unscheduled."""
        until = Deadline.after(self.params.construction_share * self.state.seconds_left)
        self.state.offer(*complete(self.problem, (), until=self.state.deadline))
        if self.state.leaves_out():
            self.state.offer(*smallest_first(self.problem, until, self.params.scarcity))

    def _relax_to_domains(self) -> None:
        """Take the plan for pod groups that the relaxation to domains suggests, and its bounds."""
        state = self.state
        until = Deadline.after(self._domains.share * state.seconds_left)
        if state.seconds_left <= 0 or not state.leaves_out():
            return
        if (self._local.complete and state.grouped_share < 0.5) or (
            state.large and self.problem.victims and state.gangs
        ):
            return  # it knows neither the other pods nor victims
        assignment = self._domains.plan(until)
        if assignment is not None:
            state.offer(*ordered(self.problem, state.sequencer, assignment, until))
        costs = self.valuation.costs
        found = self._domains.bounds(self.valuation.by_name(), until)
        for k, tier in enumerate(self.valuation.tiers):
            if tier.name in found:
                state.incumbent.add_bound(tier.name, found[tier.name], costs[:k])

    def _solve(self, names: Sequence[str], k: int) -> int:
        """Search the group of tiers that starts at the k-th; return how many are settled.

        That is zero if the best plan changed a fixed tier, which must first be fixed at its new value.
        """
        state = self.state
        if state.large:
            run = TierRun.before_model(state, names, k, self._local)
            take(run, BEFORE_LARGE)
            local = state.decisions > self.params.huge_model and self._local.covers(run.name)
            if run.done() or local or (state.filled and too_large(state)):
                return settle(run, ())
        run = TierRun.of(state, names, k, self._local)
        return settle(run, LARGE_MODEL if run.large else SMALL_MODEL)
