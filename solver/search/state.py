"""State shared by all phases of a search: the incumbent, the fixed tiers, and their models."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import Enum, auto
from functools import cached_property, partial
from typing import TYPE_CHECKING

from ...framework.measures.weights import placed_weight
from ...framework.rules.groups import groups
from ...models import tiers
from ...models.errors import InternalError
from ...models.progress import ProgressListener, unwatched
from ...models.tiers import PREFERENCES
from ..backends.cpsat import new_solver
from ..bounds.gang_relaxation import GangRelaxation, gang_relaxation
from ..bounds.pool_relaxation import PoolRelaxation
from ..bounds.subset_relaxation import SubsetRelaxation
from ..bounds.trivial import trivial_bound
from ..deadline import Deadline, monotonic, peek
from ..departures.search import Departing
from ..lns.search import LargeNeighbourhoodSearch
from ..model.round_model import Completion, RoundModel
from ..options import Progress
from ..ordering.decoding import assign, complete, counted, ordered, salvage
from ..ordering.sequencer import Sequencer
from ..packing.search import Packing
from ..plans.objective import valuate
from ..plans.outcome import Outcome, dump
from ..plans.replay import follow, inadmissible
from .incumbent import Incumbent
from .sum_bounds import SumBounds

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...encoders.problem import Problem
    from ...framework.state.state import State
    from ..bounds.subset_relaxation import Placements
    from ..model.solution import Solution
    from ..options import ProgressCallback, SolveOptions
    from ..ordering.assignment import Assignment
    from ..plans.objective import ObjectiveVector
    from .params import SearchParams


class Decoded(Enum):
    """The result of decoding a solution of the model into a plan."""

    ATTAINED = auto()
    """The plan attains the solution's values in the requested tiers."""
    FELL_SHORT = auto()
    EXCLUDED = auto()
    """No order exists, and a nogood excludes the solution."""


def decisions(problem: Problem) -> int:
    """Return the number of placement and eviction variables in the model."""
    return sum(int(cls.mask.sum()) for cls in problem.classes) + len(problem.victims)


@dataclass
class SearchState:
    """The state of the search of one problem.

    Attributes
    ----------
    start, deadline : float, Deadline
        Start and end of the search, on the monotonic clock.
    incumbent : Incumbent
        The best plan and the bounds.
    fixed : list of (str, int)
        The fixed tiers and their values, highest first.
    sequencer : Sequencer
        Puts assignments in order.
    interrupted : bool
        Whether Ctrl-C was received.
    filled : bool
        Whether nodes were filled by columns.
    watch : ProgressListener
        Receives the progress of model building, and aborts it at the deadline.
    decisions : int
        The number of placement and eviction variables in the model.
    """

    problem: Problem
    options: SolveOptions
    params: SearchParams
    progress: ProgressCallback | None
    start: float
    watch: ProgressListener = unwatched
    interrupted: bool = False
    filled: bool = False
    fixed: list[tuple[str, int]] = field(default_factory=list)
    validation_seconds: float = field(default=0.0, init=False)
    deadline: Deadline = field(init=False)
    decisions: int = field(init=False)
    incumbent: Incumbent = field(init=False)
    sequencer: Sequencer = field(init=False)
    _model: RoundModel | None = field(default=None, init=False)
    _lns: LargeNeighbourhoodSearch | None = field(default=None, init=False)

    def __post_init__(self) -> None:
        self.deadline = Deadline(self.start + self.options.time_limit)
        self.watch = self.deadline.enforcing(self.watch)
        self.decisions = decisions(self.problem)
        self.sequencer = Sequencer(self.problem)
        cluster, nothing = self.problem.cluster, Outcome()
        self.incumbent = Incumbent(cluster, nothing, valuate(cluster, nothing, self.options.prefer))
        for tier in self.incumbent.valuation.tiers:
            if tier.name not in PREFERENCES:
                self.incumbent.add_bound(tier.name, self.trivial_bound(tier.name))

    # -- models, built on first use with the tiers fixed so far --

    @cached_property
    def sum_bounds(self) -> SumBounds:
        """Bounds from rows summed over the nodes."""
        return SumBounds(self.problem, self.options)

    @cached_property
    def gangs(self) -> GangRelaxation | None:
        """The relaxation by domains of gangs, if the round suits it."""
        return gang_relaxation(self.problem, partial(new_solver, self.options), self.options.workers)

    @cached_property
    def pools(self) -> PoolRelaxation:
        """The relaxation over node pools."""
        return PoolRelaxation(self.problem)

    @cached_property
    def subsets(self) -> SubsetRelaxation:
        """The relaxation to a few pod classes."""
        return SubsetRelaxation(self.problem, partial(new_solver, self.options))

    @property
    def model(self) -> RoundModel:
        """The model node by node."""
        if self._model is None:
            self._model = RoundModel(self.problem, self.options, self.watch)
            for name, value in self.fixed:
                if name in self._model.goals:
                    self._model.fix(name, value)
        return self._model

    @property
    def lns(self) -> LargeNeighbourhoodSearch:
        """Large-neighbourhood search in the model."""
        if self._lns is None:
            self._lns = LargeNeighbourhoodSearch(self.model, self.options, self.params.lns)
        return self._lns

    @cached_property
    def departing(self) -> Departing:
        """Column generation over victim sets."""
        return Departing(self.problem, self.params.departures)

    @cached_property
    def filling(self) -> Packing:
        """Packing in the problem."""
        solvers = partial(new_solver, self.options)  # no model is needed for it
        return Packing(self.problem, self.options.seed, solvers, self.params.packing)

    @property
    def large(self) -> bool:
        """Whether the decisions alone make the model a large one, which need not be built for that."""
        return self.decisions > self.params.small_model

    @property
    def grouped_share(self) -> float:
        """The share of the pending pods that belong to a pod group."""
        cluster = self.problem.cluster
        return sum(len(group.pending) for group in groups(cluster)) / max(len(cluster.pending), 1)

    @property
    def size(self) -> tuple[int, int]:
        """Variables and constraints of the model; zero if every tier was proven without it."""
        return (0, 0) if self._model is None else (self._model.variables, self._model.constraints)

    # -- tiers --

    @property
    def seconds_left(self) -> float:
        """Seconds until the deadline."""
        return self.deadline.remaining

    def end(self) -> None:
        """Prevent further steps from starting."""
        self.deadline = min(self.deadline, Deadline.after(0))

    def value(self, name: str) -> int:
        """Return the best plan's value of a tier."""
        return self.incumbent.value(name)

    def bound(self, name: str) -> int:
        """Return the tightest known bound of a tier, given the tiers above."""
        bound = self.incumbent.bound(name)
        if bound is None:
            bound = self.trivial_bound(name)
            self.incumbent.add_bound(name, bound)
        return bound

    def trivial_bound(self, name: str) -> int:
        """Return a tier's unconditional bound: all placeable pods, or zero cost."""
        if name in self._most_scheduled:
            return self._most_scheduled[name]
        if name not in PREFERENCES:
            return 0
        if self._model is None and (self.interrupted or self.seconds_left <= 0):
            return trivial_bound(self.problem.cluster, name)
        goal = self.model.goals[name]
        return goal.high if goal.sense == "max" else goal.low

    @cached_property
    def _most_scheduled(self) -> dict[str, int]:
        most = {tiers.scheduled(level): 0 for level in self.problem.levels}
        asked = self.problem.cluster.asked
        if asked:
            most[tiers.ASKED] = 0
        kept = self.problem.cluster.kept
        if kept:
            most[tiers.KEPT] = 0
        for cls in self.problem.classes:
            placed = cls.placeable
            most[tiers.scheduled(cls.priority)] += placed
            if cls.pod in asked:
                most[tiers.ASKED] = max(most[tiers.ASKED], min(placed, 1))
            if cls.pod in kept:
                most[tiers.KEPT] += placed
        if self.problem.cluster.snapshot.weight_by:
            placeable = [i for cls in self.problem.classes for i in cls.pods[: int(cls.limit.sum())]]
            most |= placed_weight(self.problem.cluster, placeable)
        return most

    def closed(self, name: str) -> bool:
        """Whether the best plan attains the bound of a tier."""
        return self.value(name) == self.bound(name)

    def leaves_out(self) -> bool:
        """Whether some pod is unplaced that might be placed."""
        names = map(tiers.scheduled, self.problem.levels)
        return any(self.value(name) < self.bound(name) for name in names)

    def settle(self, name: str) -> None:
        """Fix a tier at the best plan's value."""
        value = self.value(name)
        self.fixed.append((name, value))
        self._fix(name, value)
        self.report(name, value, self.bound(name))

    def moved(self) -> bool:
        """Whether the best plan has improved a fixed tier, possibly at the expense of lower ones."""
        return any(self.value(name) != value for name, value in self.fixed)

    def reopen(self, k: int) -> int:
        """Fix the tiers at the best plan's values, down to the first one in which it is worse.

        Returns
        -------
        int
            The tier to continue with: the k-th, or the first fixed tier in which the best plan is worse.
        """
        cost, value_of = self.incumbent.cost, self.value
        fixed = enumerate(self.fixed)
        broken = next((j for j, (n, value) in fixed if cost(n, value_of(n)) > cost(n, value)), None)
        if broken is not None:
            self._model = self._lns = None
            del self.fixed[broken:]
        for place, (name, value) in enumerate(self.fixed):
            if (now := value_of(name)) != value:
                self.fixed[place] = name, now
                self._fix(name, now)
        return k if broken is None else broken

    def _fix(self, name: str, value: int) -> None:
        """Hold a tier in the model, if it is built."""
        if not self.interrupted and self._model is not None and name in self._model.goals:
            self._model.fix(name, value)

    # -- plans and bounds --

    def offer(self, outcome: Outcome, end: State | None = None) -> ObjectiveVector:
        """Evaluate an admissible outcome; if it is the best so far, replay and keep it.

        Parameters
        ----------
        end : State, optional
            The final state of its moves, if already known.
        """
        value = valuate(self.problem.cluster, outcome, self.options.prefer, end=end)
        if value.guarded and value.costs < self.incumbent.valuation.costs:
            self._validate(outcome)
        self.incumbent.offer(outcome, value)
        return value

    def _validate(self, outcome: Outcome) -> None:
        cluster, start = self.problem.cluster, monotonic()
        fault = follow(cluster, outcome.moves, outcome.allocations).fault
        if fault := fault or next(inadmissible(cluster, outcome.moves), ""):
            raise InternalError(f"a candidate plan fails its replay: {fault}", dump(cluster, outcome))
        self.validation_seconds = monotonic() - start

    def add_bound(self, name: str, bound: int, fixed: Sequence[tuple[str, int]] | None = None) -> None:
        """Record a bound that is conditional on the higher tiers' values; by default, the fixed ones."""
        self.incumbent.add_bound(name, bound, self.costs_of(self.fixed if fixed is None else fixed))

    def costs_of(self, values: Sequence[tuple[str, int]]) -> tuple[int, ...]:
        """Return values of tiers as costs."""
        return tuple(self.incumbent.cost(*pair) for pair in values)

    def bound_by_victim_sets(
        self, name: str, fixed: Sequence[tuple[str, int]], value: int, until: Deadline
    ) -> None:
        """Bound a tier of evictions or violations, given the `fixed` values; stop if that reaches `value`."""
        until = min(until, Deadline.after(self.params.departures_limit))
        if (bound := self.departing.bound(name, fixed, value, until)) is not None:
            self.add_bound(name, bound, fixed)

    def bound_by_subsets(
        self, name: str, fixed: Sequence[tuple[str, int]], value: int, plan: Placements, until: Deadline
    ) -> None:
        """Bound a tier by the classes that seem to decide it in a plan; stop if that reaches `value`."""
        if (bound := self.subsets.bound(name, fixed, value, plan, until)) is not None:
            self.add_bound(name, bound, fixed)

    def fixed_costs(self) -> tuple[int, ...]:
        """Return the values of the fixed tiers, as costs."""
        return self.costs_of(self.fixed)

    def hint(self, goals: Sequence[str]) -> None:
        """Hint the best plan to the model, unless it violates a fixed tier."""
        plan = counted(self.problem, self.incumbent.best)
        completion = self.model.complete(*plan, goals, self.seconds_left)
        if completion is Completion.REFUSED and not self.moved():
            raise self.incumbent.contradiction("the model refuses a plan that passes every filter")

    def put_in_order(self, assignment: Assignment, until: Deadline) -> None:
        """Order an assignment, and offer its admissible part."""
        found = ordered(self.problem, self.sequencer, assignment, until)
        if not any(True for _ in inadmissible(self.problem.cluster, found.outcome.moves)):
            self.offer(*found)

    def decode(self, solution: Solution, names: Sequence[str]) -> Decoded:
        """Turn a solution into a plan, and offer it; `names` are the tiers that the plan is to attain."""
        assignment = assign(self.problem, solution)
        chosen = assignment.allocations
        result = self.sequencer.order(assignment, self.deadline)
        if result.moves is None:
            kept = salvage(self.problem, result.partial, chosen)
            self.offer(*complete(self.problem, kept, chosen, until=self.deadline))
            if result.conflict is None:
                return Decoded.FELL_SHORT
            self.model.add_nogood(result.conflict, result.relaxing, solution)
            return Decoded.EXCLUDED
        value = self.offer(*complete(self.problem, result.moves, chosen, until=self.deadline))
        costs = {t.name: t.cost for t in value.tiers}
        asked = [n for n in names if n in solution.goals]
        promised = [self.incumbent.cost(n, solution.goals[n]) for n in asked]
        attained = value.guarded and [costs[n] for n in asked] <= promised
        return Decoded.ATTAINED if attained else Decoded.FELL_SHORT

    def report(self, tier: str, incumbent: int | None, bound: int | None) -> None:
        """Report the progress of a tier to the caller."""
        if self.progress is not None:
            sense = next(t.sense for t in self.incumbent.valuation.tiers if t.name == tier)
            self.progress(Progress(tier, sense, incumbent, bound, peek() - self.start))

    def report_known(self, tier: str) -> None:
        """Report the best plan's value of a tier, and its bound, to the caller."""
        self.report(tier, self.value(tier), self.bound(tier))
