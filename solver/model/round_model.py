"""The CP-SAT model of a round, which is solved repeatedly with different tier ranges, nogoods and hints.

A *goal* is the linear expression of one tier. Adjacent tiers can be optimised together as a weighted sum that
preserves their order. The solver's settings, which work around known problems of CP-SAT 9.15, come from
`backends.cpsat` (docs/dependencies.md).
"""

from __future__ import annotations

import math
from dataclasses import field
from enum import Enum, auto
from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np

from ...encoders import encode
from ...encoders.devices.variables import device_variables
from ...encoders.linear import HIGHEST, LOWEST, add_row
from ...encoders.terms import Goal, Terms
from ...models.errors import InternalError
from ...models.extensions import blamed
from ...models.lazy_dataclass import dataclass
from ...runtime.deadline import monotonic
from ...runtime.progress import ProgressListener, ignore_progress
from ..backends import cpsat
from ..backends.sparse_rows import Rows, rows_of
from .submodel import Submodel, Submodels
from .variable_index import VariableIndex

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from ortools.sat.python import cp_model

    from ...encoders.context import Context
    from ...encoders.problem import Problem
    from ..backends.sparse_rows import Ints
    from ..options import SolveOptions
    from .solution import Component, Solution

# Weighted sums of tiers stay below this: every weight and every sum is exact in CP-SAT and in a float.
WEIGHT_LIMIT = 2**40

# The share of the time that `solve_auxiliaries` may use. The variables that it solves for are few, or easy.
COMPLETION_SHARE = 0.1


class Completion(Enum):
    """The result of extending a plan to all variables."""

    COMPLETE = auto()
    REFUSED = auto()
    """The plan violates a constraint of the model."""
    OUT_OF_TIME = auto()


@dataclass(frozen=True)
class SearchResult:
    """The result of one search.

    Attributes
    ----------
    bound : int or None
        A proven bound on the first of the tiers that were searched.
    optimal : bool
        Whether `solution` is proven optimal in all of those tiers.
    infeasible : bool
        Whether the model, with its ranges and nogoods, has no solution.
    """

    solution: Solution | None
    bound: int | None
    optimal: bool
    infeasible: bool
    interrupted: bool = False


@dataclass
class RoundModel:
    """The model of one round, including the constraints that the search has added.

    `values` has the value of every variable in the plan that was last passed to `solve_auxiliaries`.
    `reading_seconds` is the time taken to convert the model to rows; callers use it to estimate steps that
    cannot be interrupted.
    """

    problem: Problem
    options: SolveOptions
    listener: ProgressListener = ignore_progress
    context: Context = field(init=False)
    goals: dict[str, Goal] = field(init=False)
    values: Ints | None = field(default=None, init=False)

    def __post_init__(self) -> None:
        self._rows: Rows | None = None
        self._submodels: Submodels | None = None
        self._n_constraints_read = 0  # how many of the constraints are in `_rows`
        self._range_rows: dict[str, int] = {}  # the constraint of each tier that has been limited
        self.reading_seconds = 0.0
        self.context = encode(self.problem, self.options.prefer, self.listener)
        self.goals = {g.name: g for g in self.context.goals}

    @property
    def variables(self) -> int:
        """Number of variables."""
        return len(self.context.model.proto.variables)

    @property
    def constraints(self) -> int:
        """Number of constraints."""
        return len(self.context.model.proto.constraints)

    @property
    def rows(self) -> Rows:
        """The model as sparse rows, including all constraints added so far."""
        if self._rows is None or self._n_constraints_read < self.constraints:
            n_variables_read = 0 if self._rows is None else self._rows.n_variables
            start = monotonic()
            new_rows = rows_of(self.context.model, self._n_constraints_read, n_variables_read, self.listener)
            self.reading_seconds = max(self.reading_seconds, monotonic() - start)
            self._rows = new_rows if self._rows is None else self._rows.joined(new_rows)
            self._n_constraints_read = self.constraints
        return self._rows

    def cost(self, name: str) -> Ints:
        """Return each variable's coefficient in a tier, as a cost to minimise. The constant is omitted."""
        terms, sign = self.goals[name].terms, -1 if self.goals[name].sense == "max" else 1
        cost = np.zeros(self.variables, dtype=np.int64)
        np.add.at(cost, [v.index for v in terms.variables], [sign * c for c in terms.coefficients])
        return cost

    def require_at_least_as_good(self, values: Mapping[str, int]) -> None:
        """Require some tiers to be no worse than `values`, which replace those of the previous call."""
        proto = self.context.model.proto
        for name in {**self._range_rows, **values}:  # a tier that is no longer in `values` becomes unbounded
            if name not in self.goals:
                continue
            terms = self.goals[name].terms
            low, high = LOWEST, HIGHEST
            if name in values:
                limit = values[name] - terms.constant
                low, high = (limit, high) if self.goals[name].sense == "max" else (low, limit)
            if name not in self._range_rows:
                self._range_rows[name] = self.constraints
                add_row(self.context.model, terms.coefficients, terms.variables, low, high)
                continue
            domain = proto.constraints[self._range_rows[name]].linear.domain
            if list(domain) != [low, high]:
                domain[0], domain[1] = low, high
                # If the old range is already in the sparse rows, they must be read again.
                if self._rows is not None and self._range_rows[name] < self._n_constraints_read:
                    self._rows, self._n_constraints_read = None, 0

    def add_nogood(self, conflict: Component, relaxing: Component, solution: Solution) -> None:
        """Exclude a solution whose steps cannot be ordered, and others that fail for the same reason.

        Later solutions must change some variable of `conflict`, or increase some variable of `relaxing`.
        """
        differs = [self._outside(*item, or_below=True) for item in self._values(conflict, solution)]
        differs += [self._outside(*item, or_below=False) for item in self._values(relaxing, solution)]
        self.context.model.add_bool_or([literal for literals in differs for literal in literals])

    def _values(self, component: Component, solution: Solution) -> Iterator[tuple[cp_model.IntVar, int]]:
        """Yield the variables of a component with their values in a solution."""
        for (cls, node), variable in self.context.counts.items():
            if cls in component.classes:
                yield variable, solution.counts.get((cls, node), 0)
        for v in sorted(component.victims):
            yield self.context.evictions[v], solution.evictions.get(v, 0)
        devices = device_variables(self.context)
        if component.depends_on_devices and devices is not None and solution.devices is not None:
            yield from zip(devices.decision_variables(), solution.devices.values, strict=True)

    def _outside(self, variable: cp_model.IntVar, value: int, *, or_below: bool) -> list[cp_model.IntVar]:
        """Return a literal that forces a variable above a value and, with `or_below`, one for below it.

        A literal is omitted if the variable's domain has no such value.
        """
        # Copy to a list: CP-SAT's repeated fields return 0 for a negative index.
        low, *_, high = list(variable.proto.domain)
        ranges = [(value + 1, high), (low, value - 1)] if or_below else [(value + 1, high)]
        literals = []
        for first, last in ranges:
            if first <= last:
                literal = self.context.model.new_bool_var(f"differs[{self.variables}]")
                self.context.model.add_linear_constraint(variable, first, last).only_enforce_if(literal)
                literals.append(literal)
        return literals

    @property
    def submodels(self) -> Submodels:
        """The extractor of submodels, in which some variables are free and all others are fixed.

        It holds a current value for every variable, in `x`. These are zero until `solve_auxiliaries` sets
        them.
        """
        rows = self.rows
        if self._submodels is None or self._submodels.rows is not rows:
            self._submodels = Submodels(rows, np.zeros(rows.n_variables, dtype=np.int64))
        return self._submodels

    def submodel(self, free: Ints) -> Submodel | None:
        """Return the model of some variables around the point of `submodels`; None if it is infeasible.

        Rows cannot express a user's non-linear rule. The result is then the whole model, with the other
        placements and evictions fixed.
        """
        if not self.context.nonlinear_rules:
            return self.submodels.extract(free)
        model, point = self.context.model.clone(), self.submodels.x
        model.proto.clear_objective()
        model.proto.clear_solution_hint()
        low, high = self.rows.variable_lower.copy(), self.rows.variable_upper.copy()
        fixed = np.setdiff1d(self.variable_index.decision_variables, free)
        low[fixed] = high[fixed] = point[fixed]
        for variable, value in zip(fixed.tolist(), point[fixed].tolist(), strict=True):
            domain = model.proto.variables[variable].domain
            domain[0] = domain[1] = value
        return Submodel(model, np.arange(self.variables), low, high)

    def solve_auxiliaries(
        self,
        counts: Mapping[tuple[int, int], int],
        evictions: Mapping[int, int],
        names: Sequence[str],
        seconds: float,
    ) -> Completion:
        """Fix a plan's counts and evictions, and solve for the other variables, optimising the tiers `names`.

        On success the result is stored in `values`, and is the hint of the next search.
        """
        submodels = self.submodels
        submodels.set_all_values(self.variable_index.values(counts, evictions, self.variables))
        self.values = None
        is_auxiliary = np.ones(self.variables, dtype=bool)
        is_auxiliary[self.variable_index.decision_variables] = False
        if is_auxiliary.any() or self.context.nonlinear_rules:
            submodel = self.submodel(np.flatnonzero(is_auxiliary))
            if submodel is None:
                return Completion.REFUSED
            submodel.set_objective(self.sum_of(names))
            solver = self.new_solver(min(seconds, max(1.0, COMPLETION_SHARE * seconds)))
            solver.parameters.num_workers = 1
            result = cpsat.solve(solver, submodel.model, if_infeasible="proof")
            if not result.has_solution:
                return Completion.REFUSED if result.infeasible else Completion.OUT_OF_TIME
            submodels.set_values(submodel.variables, cpsat.values(solver))
        if len(submodels.violated_rows()):
            return Completion.REFUSED
        self.values = submodels.x.copy()
        return Completion.COMPLETE

    def sum_of(self, names: Sequence[str]) -> Ints:
        """Return each variable's coefficient in the weighted sum of adjacent tiers, as a cost to minimise."""
        total = np.zeros(self.variables, dtype=np.int64)
        goals = [self.goals[n] for n in names]
        for goal, weight in zip(goals, weights(goals), strict=True):
            total += weight * self.cost(goal.name)
        return total

    def search(
        self,
        names: Sequence[str],
        seconds: float,
        listener: Callable[[int | None, int | None], None],
        repeatable_work: float | None = None,
        target: int | None = None,
    ) -> SearchResult:
        """Optimise adjacent tiers as one weighted sum, which the caller keeps within `WEIGHT_LIMIT`.

        `listener` receives the first tier's value and bound at each new solution. The search ends early if
        that tier attains `target`. With `repeatable_work`, a single worker does at most that many units of
        work, so the result depends on the machine only if the `seconds` end first.
        """
        model = self.context.model
        objective = WeightedSum([self.goals[n] for n in names])
        model.minimize(objective.terms.expression())
        cpsat.set_hint(model, self.values)
        solver = self.new_solver(seconds)
        if repeatable_work is not None:
            cpsat.make_repeatable(solver, repeatable_work)

        def report(best: cpsat.Incumbent) -> None:
            listener(objective.first_value(best.objective_value), objective.first_bound(best.bound))
            if objective.first_value(best.objective_value) == target:
                best.stop_search()

        result = cpsat.solve(
            solver, model, if_infeasible="proof", if_interrupted="return", on_solution=report
        )
        if result.invalid:
            raise blamed(InternalError(f"invalid model: {model.validate()}"))
        solution = self.variable_index.solution(cpsat.values(solver)) if result.has_solution else None
        bound = None if result.bound is None else objective.first_bound(result.bound)
        return SearchResult(solution, bound, result.optimal, result.infeasible, result.interrupted)

    @cached_property
    def variable_index(self) -> VariableIndex:
        """The variables by class and node."""
        return VariableIndex(self.context)

    def new_solver(self, seconds: float) -> cp_model.CpSolver:
        """Create a solver with the project's CP-SAT settings and a time limit."""
        return cpsat.new_solver(self.options, seconds)


class WeightedSum:
    """Adjacent tiers as one sum to minimise, with weights that preserve their lexicographic order."""

    def __init__(self, goals: Sequence[Goal]) -> None:
        self.first = goals[0]
        self.weights = weights(goals)
        self.terms = Terms()
        for goal, weight in zip(goals, self.weights, strict=True):
            self.terms.extend(goal.terms, weight if goal.sense == "min" else -weight)
        # The range of the weighted sum of all tiers but the first.
        rest = list(zip(self.weights[1:], map(_cost_range, goals[1:]), strict=True))
        self._rest_low = sum(weight * low for weight, (low, _) in rest)
        self._rest_high = sum(weight * high for weight, (_, high) in rest)

    def first_value(self, total: float) -> int:
        """Value of the first tier in a solution whose sum is `total` (an integer, given as a float)."""
        return self._signed((round(total) - self._rest_low) // self.weights[0])

    def first_bound(self, lower: int) -> int:
        """Bound of the first tier, given a lower bound of the sum. An integer cost rounds up."""
        bound = -((self._rest_high - lower) // self.weights[0])  # ceil((lower - rest_high) / weight)
        low, high = _cost_range(self.first)
        return self._signed(min(max(bound, low), high))

    def _signed(self, cost: int) -> int:
        return cost if self.first.sense == "min" else -cost


def weights(goals: Sequence[Goal]) -> list[int]:
    """Weights that put each tier above all that follow it: w_k = w_{k+1}·(range_{k+1} + 1)."""
    factors = [1]
    for goal in reversed(goals[1:]):
        low, high = _cost_range(goal)
        factors.append(factors[-1] * (high - low + 1))
    return factors[::-1]


def weighted_range(goals: Sequence[Goal]) -> int:
    """Return the number of values that the weighted sum of some tiers can take."""
    return math.prod(1 + high - low for low, high in map(_cost_range, goals))


def combinable_tiers(
    goals: Mapping[str, Goal], names: Sequence[str], *, separate_placements: bool
) -> list[str]:
    """Return the longest prefix of `names` whose weighted sum stays within `WEIGHT_LIMIT`.

    With `separate_placements`, every maximised tier is searched alone; apart from the `scores` preference,
    these are the tiers of placed pods. Tiers that the model lacks add nothing to the range.
    """
    group = [names[0]]
    for name in names[1:]:
        goal = goals.get(name)
        if goal is not None:
            if separate_placements and (goal.sense == "max" or goals[names[0]].sense == "max"):
                break
            if weighted_range([goals[n] for n in (*group, name) if n in goals]) > WEIGHT_LIMIT:
                break
        group.append(name)
    return group


def _cost_range(goal: Goal) -> tuple[int, int]:
    """Return the minimum and maximum of a tier, as a cost to minimise."""
    low, high = goal.low, goal.high
    return (low, high) if goal.sense == "min" else (-high, -low)
