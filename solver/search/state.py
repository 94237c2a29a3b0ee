"""The state that all methods of a search share: the incumbent, the CP-SAT model, and the statistics.

A tier's *cost* is its value, negated if the tier is maximised. A *candidate* is a solution of local search
that has not been turned into a plan yet. The planners subclass `SearchState` to add tiers of their own.

A bound may be conditional: valid only for plans that are no worse in the tiers above. That condition is
passed as `given` costs, or as the (name, value) pairs `above`. If it is empty, the bound holds for all plans.
"""

from __future__ import annotations

import threading
from collections import defaultdict
from contextlib import contextmanager
from dataclasses import field
from enum import Enum, auto
from functools import cached_property
from typing import TYPE_CHECKING, Final, Protocol

import numpy as np

from ...models import tiers
from ...models.errors import ExtensionError, InternalError
from ...models.extensions import blamed
from ...models.lazy_dataclass import dataclass
from ...models.plan import MethodStats
from ...models.tiers import PREFERENCES
from ...outcomes.apply import new_allocations
from ...outcomes.bound import Bound, Source
from ...outcomes.measures.custom_tiers import custom_tiers, reported_bound
from ...outcomes.measures.weights import placed_weight
from ...outcomes.objective import evaluate_outcome
from ...outcomes.outcome import Outcome, dump
from ...outcomes.replay import inadmissible, replay_moves
from ...outcomes.trivial_bounds import trivial_bound
from ...runtime.deadline import NEVER, Deadline, monotonic, peek_clock
from ...runtime.progress import ProgressListener, ignore_progress
from ..decoder.decoding import apply_and_fill, assign_pods, salvage
from ..decoder.sequencer import OrderResult, Sequencer
from ..model.round_model import RoundModel
from ..options import Progress
from .incumbent import Incumbent

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from ...encoders.problem import Problem
    from ...framework.state.moves import Move
    from ...framework.state.state import State
    from ...outcomes.objective import ObjectiveVector
    from ..decoder.assignment import Assignment
    from ..decoder.deferring import Attempt
    from ..model.solution import Solution
    from ..options import ProgressCallback, SolveOptions
    from .params import SearchParams

# The parts of `sweep_seconds`: a base, and more for each pod.
_SWEEP_SECONDS: Final = 0.2
_SECONDS_PER_POD: Final = 2e-5
# The share of the remaining time for ordering one solution. The rest is needed if no order is found, to turn
# the valid steps into a plan.
_ORDERING_SHARE: Final = 0.5


class Decoded(Enum):
    """The result of decoding a solution of the model into a plan."""

    ATTAINED = auto()
    """The plan attains the solution's values in the requested tiers."""
    FELL_SHORT = auto()
    """The plan is worse than the solution, but there is no proof that the solution has no order."""
    EXCLUDED = auto()
    """No order exists, and a nogood excludes the solution."""


def decisions(problem: Problem) -> int:
    """Estimate the placement, device and eviction variables of the model."""
    devices = problem.devices
    total = len(problem.victims)
    kinds_per_node = 0 if devices is None else len(devices.kinds) // max(problem.cluster.n_nodes, 1)
    for cls in problem.classes:
        needs_devices = devices is not None and devices.index.needs_devices(cls.pod)
        per_node = 1 + kinds_per_node if needs_devices else 1
        total += int(np.count_nonzero(cls.mask)) * per_node
    return total


class Candidates(Protocol):
    """A search whose best solution may not be a plan yet, because decoding takes time."""

    def refresh_costs(self) -> tuple[int, ...]:
        """Record new bounds; return the first tiers' costs if they beat the incumbent's, else ()."""

    def commit_candidate(self) -> None:
        """Turn the best solution into a plan."""


@dataclass
class Tally:
    """A method's time and turns, and how often it improved the plan or a bound."""

    seconds: float = 0.0
    turns: int = 0
    plans: int = 0
    bounds: int = 0

    @property
    def gains(self) -> int:
        """How often it improved a plan or a bound."""
        return self.plans + self.bounds

    def add(self, other: Tally | MethodStats) -> None:
        """Add the counts of another record."""
        self.seconds += other.seconds
        self.turns += other.turns
        self.plans += other.plans
        self.bounds += other.bounds


def statistics_of(tallies: dict[str, Tally]) -> tuple[MethodStats, ...]:
    """Return the records of the methods that have had a turn."""
    return tuple(
        MethodStats(name=name, seconds=round(t.seconds, 3), turns=t.turns, plans=t.plans, bounds=t.bounds)
        for name, t in tallies.items()
        if t.turns
    )


@dataclass
class SearchState:
    """The state of the search of one problem.

    Attributes
    ----------
    start, deadline : float, Deadline
        Start and end of the search, on the monotonic clock.
    incumbent : Incumbent
        The best plan and the bounds.
    names : list of str
        The tiers, in order.
    costs : tuple of int
        The costs of the best plan or candidate, as of the last `refresh_costs`.
    interrupted : bool
        Whether Ctrl-C was received.
    listener : ProgressListener
        Receives the progress of model building, and aborts it at the deadline.
    estimated_variables : int
        An estimate of the model's placement and eviction variables, known before it is built. `params` has
        the sizes at which methods switch on and off.
    candidate_source : Candidates or None
        The search that may hold a candidate, once it has started.
    update_deadline : callable
        Moves `deadline`, if that depends on how long the baseline and the output will take.
    """

    problem: Problem
    options: SolveOptions
    params: SearchParams
    progress: ProgressCallback | None
    start: float
    listener: ProgressListener = ignore_progress
    interrupted: bool = False
    candidate_source: Candidates | None = None
    update_deadline: Callable[[], None] = field(default=lambda: None)
    deadline: Deadline = field(init=False)
    estimated_variables: int = field(init=False)
    incumbent: Incumbent = field(init=False)
    names: list[str] = field(init=False)
    costs: tuple[int, ...] = field(init=False)
    _model: RoundModel | None = field(default=None, init=False)
    _tallies: dict[str, Tally] = field(default_factory=lambda: defaultdict(Tally), init=False)
    _turns: dict[int, Tally] = field(default_factory=dict, init=False)  # by thread

    def __post_init__(self) -> None:
        self.deadline = Deadline(self.start + self.options.time_limit)
        self.listener = self.deadline.enforcing(self.listener)
        self.estimated_variables = decisions(self.problem)
        nothing = Outcome()
        self.incumbent = Incumbent(self.problem.cluster, nothing, self.evaluate(nothing, self.problem.state))
        self.names = list(self.incumbent.valuation.by_name())
        self.costs = self.incumbent.valuation.costs

    @contextmanager
    def until(self, deadline: Deadline) -> Iterator[None]:
        """Give a block its own deadline, which may be after that of the search."""
        outer = self.deadline, self.listener
        self.deadline, self.listener = deadline, ignore_progress
        try:
            yield
        finally:
            self.deadline, self.listener = outer
            if self._model is not None:
                self._model.listener = self.listener

    # -- the CP-SAT model --

    @cached_property
    def sequencer(self) -> Sequencer:
        """The search for a valid order of a solution's steps."""
        return Sequencer(self.problem)

    @property
    def model(self) -> RoundModel:
        """The encoders' CP-SAT model, built on first use."""
        if self._model is None:
            self._model = RoundModel(self.problem, self.options, self.listener)
        return self._model

    @property
    def has_model(self) -> bool:
        """Whether the model is built."""
        return self._model is not None

    @property
    def is_large(self) -> bool:
        """Whether the round is too large for CP-SAT to go first."""
        return self.estimated_variables > self.params.small_model

    @property
    def too_large(self) -> bool:
        """Whether the model would cost more time and memory than it can repay."""
        return self.estimated_variables > self.params.max_model

    @property
    def sweep_seconds(self) -> float:
        """The time in which a compiled engine gets through all pods a few times."""
        return _SWEEP_SECONDS + _SECONDS_PER_POD * len(self.problem.cluster.pods)

    @property
    def size(self) -> tuple[int, int]:
        """Variables and constraints of the model; zero if it was not needed."""
        return (0, 0) if self._model is None else (self._model.variables, self._model.constraints)

    # -- tiers --

    def refresh_costs(self) -> tuple[int, ...]:
        """Return the costs of the best plan or candidate."""
        first_costs = () if self.candidate_source is None else self.candidate_source.refresh_costs()
        self.costs = (*first_costs, *self.incumbent.valuation.costs[len(first_costs) :])
        return self.costs

    def commit_candidate(self) -> None:
        """Make the incumbent as good as the best candidate."""
        if self.candidate_source is not None:
            self.candidate_source.commit_candidate()
        self.costs = self.incumbent.valuation.costs

    def gaps(self) -> list[int]:
        """Return each tier's distance from its bound, given the `costs` above; 0 if it is not optimised."""
        gaps = [0] * len(self.names)
        for tier, name in enumerate(self.names[: self.options.tiers]):
            gaps[tier] = self.costs[tier] - self.incumbent.cost_of_value(name, self.bound(name, self.costs))
        return gaps

    def values_above(self, tier: int) -> list[tuple[str, int]]:
        """Return the name and value of each tier above one, in the best plan or candidate."""
        return [
            (name, self.incumbent.value_of_cost(name, cost))
            for name, cost in zip(self.names[:tier], self.costs, strict=False)
        ]

    def is_encoded(self, name: str) -> bool:
        """Whether the model describes a tier. Only a custom tier may lack an encoder."""
        custom = custom_tiers(self.problem.cluster).get(name)
        return custom is None or custom.encode is not None

    def value(self, name: str) -> int:
        """Return the best plan's value of a tier."""
        return self.incumbent.value(name)

    def bound(self, name: str, given: Sequence[int] | None = None) -> int:
        """Return a tier's tightest known bound, given some costs above it; by default the best plan's."""
        if self.incumbent.bound(name, ()) is None:
            self.incumbent.add_bound(Bound(name, self.trivial_bound(name), Source.COUNTING))
        bound = self.incumbent.bound(name, given)
        assert bound is not None
        return bound

    def trivial_bound(self, name: str) -> int:
        """Return a tier's unconditional bound: all placeable pods, or zero cost."""
        if name in self._max_scheduled:
            return self._max_scheduled[name]
        if name not in PREFERENCES and name not in custom_tiers(self.problem.cluster):
            return 0
        if self._model is None or name not in self._model.goals:
            return trivial_bound(self.problem.cluster, name)
        goal = self._model.goals[name]
        return goal.high if goal.sense == "max" else goal.low

    @cached_property
    def _max_scheduled(self) -> dict[str, int]:
        """The trivial bound of each tier that counts placed pods, or their weight."""
        maxima = {tiers.scheduled(level): 0 for level in self.problem.levels}
        # A query, such as `why`, adds two tiers: whether any queried pod is placed, and how many protected
        # ones.
        queried, protected = self.problem.cluster.queried_pods, self.problem.cluster.protected_pods
        if queried:
            maxima[tiers.ASKED] = 0
        if protected:
            maxima[tiers.KEPT] = 0
        for cls in self.problem.classes:
            maxima[tiers.scheduled(cls.priority)] += cls.placeable
            if cls.pod in queried and cls.placeable > 0:
                maxima[tiers.ASKED] = 1
            if cls.pod in protected:
                maxima[tiers.KEPT] += cls.placeable
        if self.problem.cluster.snapshot.weight_by:
            placeable = [i for cls in self.problem.classes for i in cls.pods[: cls.placeable]]
            maxima |= placed_weight(self.problem.cluster, placeable)
        return maxima

    def is_proven(self, name: str) -> bool:
        """Whether the best plan attains the bound of a tier."""
        return self.value(name) == self.bound(name)

    # -- plans and bounds --

    def evaluate(self, outcome: Outcome, end: State | None = None) -> ObjectiveVector:
        """Return the tiers of an outcome; `end` is the final state of its moves, if already known."""
        return evaluate_outcome(self.problem.cluster, outcome, self.options.prefer, end=end)

    def offer(self, outcome: Outcome, end: State | None = None) -> ObjectiveVector:
        """Evaluate an admissible outcome; if it is the best so far, replay and keep it."""
        value = self.evaluate(outcome, end)
        if value.within_limits and value.costs < self.incumbent.valuation.costs:
            self.validate(outcome)
            self.turn.plans += 1
        self.incumbent.offer(outcome, value)
        return value

    def record_improvement(self, improved: bool) -> None:
        """Note whether the current method has improved the best candidate."""
        self.turn.plans += improved

    def validate(self, outcome: Outcome) -> None:
        """Raise an internal error unless an outcome passes its replay."""
        cluster = self.problem.cluster
        error = replay_moves(cluster, outcome.moves, outcome.allocations).error
        error = error or next(inadmissible(cluster, outcome.moves), "")
        if error:
            raise blamed(InternalError(f"a candidate plan fails its replay: {error}", dump(cluster, outcome)))

    def add_bound(self, name: str, bound: int, above: Sequence[tuple[str, int]], source: Source) -> None:
        """Record a bound for the plans that are no worse than some values of the first tiers."""
        given = tuple(self.incumbent.cost_of_value(*pair) for pair in above)
        self.bound(name)  # the trivial bound goes first, and remains if this one is withdrawn
        self.turn.bounds += self.incumbent.add_bound(Bound(name, bound, source, given))

    def offer_assignment(
        self, assignment: Assignment, ordering: Deadline = NEVER
    ) -> tuple[OrderResult, ObjectiveVector]:
        """Order an assignment's steps, or as many as possible, add any pod that fits, and offer the plan.

        If the greedy order fails, the search for another ends by `ordering`.
        """
        problem, chosen = self.problem, assignment.allocations
        result = self.sequencer.order(assignment, min(ordering, self.deadline.fraction(_ORDERING_SHARE)))
        moves: Sequence[Move] | None = result.moves
        if moves is None:
            moves = salvage(problem, result.partial, chosen)
        return result, self.offer(*apply_and_fill(problem, moves, chosen, deadline=self.deadline))

    def offer_attempt(self, attempt: Attempt, deadline: Deadline | None = None) -> Outcome | None:
        """Offer steps that have passed through the filters; return their plan if they all are valid.

        Otherwise the valid ones are offered, and the filters place the pending pods that then fit.
        """
        problem, outcome = self.problem, attempt.outcome()
        if outcome is not None and (value := self.evaluate(outcome, attempt.end)).within_limits:
            self.turn.plans += value.costs < min(self.costs, self.incumbent.valuation.costs)
            self.incumbent.offer(outcome, value)  # passing through the filters was its replay
            return outcome
        allocations = new_allocations(problem.state, attempt.end)
        moves = salvage(problem, attempt.moves, allocations)
        self.offer(*apply_and_fill(problem, moves, allocations, deadline=deadline or self.deadline))
        return None

    def decode(self, solution: Solution, names: Sequence[str], ordering: Deadline = NEVER) -> Decoded:
        """Turn a solution into a plan, and offer it; `names` are the tiers that the plan is to attain."""
        assignment = assign_pods(self.problem, solution)
        result, value = self.offer_assignment(assignment, ordering)
        if result.moves is None:
            if result.conflict is None:
                return Decoded.FELL_SHORT
            # Exclude the conflict, unless a solution places or evicts more of the pods in `relaxing`.
            self.model.add_nogood(result.conflict, result.relaxing, solution)
            return Decoded.EXCLUDED
        if custom := custom_tiers(self.problem.cluster):  # further pods may have made such a tier worse
            value = self.offer(*apply_and_fill(self.problem, result.moves, assignment.allocations, order=()))
            for tier in (t for t in value.tiers if t.name in custom and t.name in solution.goals):
                if tier.cost > self.incumbent.cost_of_value(tier.name, solution.goals[tier.name]):
                    raise ExtensionError(
                        f"tier {tier.name}: the encoder gives {solution.goals[tier.name]} for a plan "
                        f"whose value is {tier.value}; make them agree"
                    )
        costs = {t.name: t.cost for t in value.tiers}
        modelled = [n for n in names if n in solution.goals]
        expected = [self.incumbent.cost_of_value(n, solution.goals[n]) for n in modelled]
        attained = value.within_limits and [costs[n] for n in modelled] <= expected
        return Decoded.ATTAINED if attained else Decoded.FELL_SHORT

    # -- reporting --

    def tally(self, method: str) -> Tally:
        """Return a method's record."""
        return self._tallies[method]

    @property
    def turn(self) -> Tally:
        """The record of the calling thread's current turn. Outside a turn, it is a throwaway."""
        return self._turns.get(threading.get_ident()) or Tally()

    @contextmanager
    def turn_of(self, method: str) -> Iterator[Tally]:
        """Credit the time, plans and bounds of the block to a method."""
        thread = threading.get_ident()
        outer = self.turn
        total = self._tallies[method]
        start = monotonic()
        tally = Tally(turns=1)
        self._turns[thread] = tally
        try:
            yield tally
        finally:
            tally.seconds = monotonic() - start
            self._turns[thread] = outer
            total.add(tally)

    def statistics(self) -> tuple[MethodStats, ...]:
        """Return the record of each method that has had a turn."""
        return statistics_of(self._tallies)

    def report(self, tier: str, incumbent: int | None, bound: int | None) -> None:
        """Report the progress of a tier to the caller."""
        if self.progress is not None:
            sense = next(t.sense for t in self.incumbent.valuation.tiers if t.name == tier)
            self.progress(
                Progress(tier, sense, incumbent, reported_bound(tier, bound), peek_clock() - self.start)
            )

    def report_best(self, tier: str) -> None:
        """Report a tier's value in the best plan or candidate, and its bound, to the caller."""
        costs = min(self.costs, self.incumbent.valuation.costs)
        value = self.incumbent.value_of_cost(tier, costs[self.names.index(tier)])
        self.report(tier, value, self.bound(tier, costs))
