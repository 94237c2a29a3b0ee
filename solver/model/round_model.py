"""The CP-SAT model of a round, which is solved repeatedly with other tier ranges, cuts and hints.

The known problems of CP-SAT 9.15 are handled here and nowhere else (docs/dependencies.md): the presolve
setting that keeps enforced rows, the symmetry setting that keeps a complete hint, integers read from
variables.
"""

from __future__ import annotations

import math
from dataclasses import dataclass, field
from enum import Enum, auto
from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np

from ...encoders import Context, Problem, encode
from ...encoders.devices.variables import device_variables
from ...encoders.linear import HIGHEST, LOWEST, add_row
from ...encoders.terms import Goal, Terms
from ...models.errors import InternalError
from ...models.progress import ProgressListener, ignore_progress
from ..backends import cpsat
from ..backends.sparse_rows import Rows, rows_of
from ..deadline import monotonic
from .submodel import Submodels
from .variable_index import VariableIndex

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from ortools.sat.python import cp_model

    from ..backends.sparse_rows import Ints
    from ..options import SolveOptions
    from .solution import Component, Solution

# Weighted sums of tiers stay below this: every weight and every sum is exact in CP-SAT and in a float.
WEIGHT_LIMIT = 2**40

# Share of the time for the variables that follow from a plan: they are few, or quickly determined.
COMPLETING = 0.1

_ANY = (LOWEST, HIGHEST)


class Completion(Enum):
    """The result of extending a plan to all variables."""

    COMPLETE = auto()
    REFUSED = auto()
    """No values exist: the plan breaks a condition that the model calls necessary."""
    OUT_OF_TIME = auto()


@dataclass(frozen=True)
class SearchResult:
    """The result of one search.

    `bound` is a proven bound of the first goal searched for; `optimal` says that all goals searched for are
    proven at the values of `solution`; `infeasible` that no solution is left at all.
    """

    solution: Solution | None
    bound: int | None
    optimal: bool
    infeasible: bool
    interrupted: bool = False


@dataclass
class RoundModel:
    """The model of one round and the constraints added to it since.

    `values` assigns all variables for the last completed plan. `reading_seconds` is the time taken to convert
    the model to rows; uninterruptible steps take a multiple of it.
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
        self._read_constraints = 0
        self._range_rows: dict[str, int] = {}  # the constraint of each tier that `set_ranges` has limited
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
        """The model as sparse rows, with all that was added to it so far."""
        rows, first = self._rows, self._read_constraints
        if rows is None or first < self.constraints:
            n_read = 0 if rows is None else len(rows.low)
            start = monotonic()
            new = rows_of(self.context.model, first, n_read, self.listener)
            self.reading_seconds = max(self.reading_seconds, monotonic() - start)
            self._rows = rows = new if rows is None else rows.joined(new)
            self._read_constraints = self.constraints
        return rows

    def cost(self, name: str) -> Ints:
        """Coefficient of each variable in a tier, to be minimised; the tier's constant is not in it."""
        terms, sign = self.goals[name].terms, -1 if self.goals[name].sense == "max" else 1
        cost = np.zeros(self.variables, dtype=np.int64)
        np.add.at(cost, [v.index for v in terms.variables], [sign * c for c in terms.coefficients])
        return cost

    def fix(self, name: str, value: int) -> None:
        """Require a tier to be no worse than a value that a replayed plan attains."""
        goal = self.goals[name]
        expression = goal.terms.expression()
        model = self.context.model
        model.add(expression >= value if goal.sense == "max" else expression <= value)

    def set_ranges(self, ranges: Mapping[str, tuple[int | None, int | None]]) -> None:
        """Keep some tiers within (lowest, highest) values, in place of the ranges of the previous call."""
        proto = self.context.model.proto
        for name in (name for name in {**self._range_rows, **ranges} if name in self.goals):
            terms, values = self.goals[name].terms, ranges.get(name, (None, None))
            low, high = (
                end if v is None else v - terms.constant for v, end in zip(values, _ANY, strict=True)
            )
            if name not in self._range_rows:
                self._range_rows[name] = self.constraints
                add_row(self.context.model, terms.coefficients, terms.variables, low, high)
            elif list(domain := proto.constraints[self._range_rows[name]].linear.domain) != [low, high]:
                domain[0], domain[1] = low, high
                if self._rows is not None and self._range_rows[name] < self._read_constraints:
                    self._rows, self._read_constraints = None, 0

    def add_nogood(self, conflict: Component, relaxing: Component, solution: Solution) -> None:
        """Exclude solutions that agree on a conflict and are no more relaxed (a lazy cut, or nogood)."""
        differs = [self._outside(*item, fewer=True) for item in self._values(conflict, solution)]
        differs += [self._outside(*item, fewer=False) for item in self._values(relaxing, solution)]
        self.context.model.add_bool_or([literal for literals in differs for literal in literals])

    def _values(self, component: Component, solution: Solution) -> Iterator[tuple[cp_model.IntVar, int]]:
        """Yield the variables of a component with their values in a solution."""
        for key, variable in self.context.counts.items():
            if key[0] in component.classes:
                yield variable, solution.counts.get(key, 0)
        for v in sorted(component.victims):
            yield self.context.evictions[v], solution.evictions.get(v, 0)
        devices = device_variables(self.context)
        if component.choosing and devices is not None and solution.devices is not None:
            yield from zip(devices.decision_variables(), solution.devices.values, strict=True)

    def _outside(self, variable: cp_model.IntVar, value: int, *, fewer: bool) -> list[cp_model.IntVar]:
        """Return literals of which one must hold for the variable to exceed a value, or fall below it."""
        # Copy to a list: CP-SAT's repeated fields return 0 for a negative index.
        low, *_, high = list(variable.proto.domain)
        ranges = [(value + 1, high)] + [(low, value - 1)] * fewer
        literals = []
        for first, last in ranges:
            if first <= last:
                literal = self.context.model.new_bool_var(f"differs[{self.variables}]")
                self.context.model.add_linear_constraint(variable, first, last).only_enforce_if(literal)
                literals.append(literal)
        return literals

    @property
    def submodels(self) -> Submodels:
        """Extracts submodels of the model as it is now; the point is that of the last `complete`."""
        rows = self.rows
        if self._submodels is None or self._submodels.rows is not rows:
            self._submodels = Submodels(rows, np.zeros(len(rows.low), dtype=np.int64))
        return self._submodels

    def complete(
        self,
        counts: Mapping[tuple[int, int], int],
        evictions: Mapping[int, int],
        names: Sequence[str],
        seconds: float,
    ) -> Completion:
        """Extend a plan's counts and evictions to values of all variables, the best ones for some tiers.

        On success, they are the model's `values`, from which the next search starts.
        """
        submodels = self.submodels
        submodels.move_to(self.variable_index.values(counts, evictions, self.variables))
        self.values = None
        others = np.ones(self.variables, dtype=bool)
        others[self.variable_index.decisive] = False
        if others.any():
            submodel = submodels.extract(np.flatnonzero(others))
            if submodel is None:
                return Completion.REFUSED
            submodel.set_objective(self.sum_of(names))
            solver = self.new_solver(min(seconds, max(1.0, COMPLETING * seconds)))
            solver.parameters.num_workers = 1
            result = cpsat.solve(solver, submodel.model, if_infeasible="proof")
            if not result.has_solution:
                return Completion.REFUSED if result.infeasible else Completion.OUT_OF_TIME
            submodels.move(submodel.variables, cpsat.values(solver))
        if len(submodels.broken()):
            return Completion.REFUSED
        self.values = submodels.x.copy()
        return Completion.COMPLETE

    def sum_of(self, names: Sequence[str]) -> Ints:
        """Coefficient of each variable in the weighted sum of neighbouring tiers, to be minimised."""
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
        workers: int = 0,
    ) -> SearchResult:
        """Optimise adjacent tiers as one weighted sum, whose `weights` the caller keeps in range.

        All workers search by default. A single worker is deterministic unless it times out.
        """
        model = self.context.model
        sum_of = WeightedSum([self.goals[n] for n in names])
        model.minimize(sum_of.terms.expression())
        model.clear_hints()  # type: ignore[no-untyped-call]
        if self.values is not None:
            model.proto.solution_hint.vars.extend(range(len(self.values)))
            model.proto.solution_hint.values.extend(self.values.tolist())
        solver = self.new_solver(seconds)
        solver.parameters.num_workers = workers or self.options.workers

        def report(best: cpsat.Incumbent) -> None:
            listener(sum_of.first_value(best.objective_value), sum_of.first_bound(best.bound))

        result = cpsat.solve(
            solver, model, if_infeasible="proof", if_interrupted="return", on_solution=report
        )
        if result.invalid:
            raise InternalError(f"invalid model: {model.validate()}")
        solution = self.solution(cpsat.values(solver)) if result.has_solution else None
        bound = None if result.bound is None else sum_of.first_bound(result.bound)
        return SearchResult(solution, bound, result.optimal, result.infeasible, result.interrupted)

    @cached_property
    def variable_index(self) -> VariableIndex:
        """The variables by class and node."""
        return VariableIndex(self.context)

    def solution(self, values: Ints) -> Solution:
        """Read a solution from the values of all variables."""
        return self.variable_index.solution(values)

    def new_solver(self, seconds: float) -> cp_model.CpSolver:
        """Make a solver with the settings that keep rows and hints (docs/dependencies.md)."""
        return cpsat.new_solver(self.options, seconds)


class WeightedSum:
    """Neighbouring tiers as one sum to minimise, weighted so that the order of the tiers is kept exactly."""

    def __init__(self, goals: Sequence[Goal]) -> None:
        self.first = goals[0]
        self.weights = weights(goals)
        self.terms = Terms()
        for goal, weight in zip(goals, self.weights, strict=True):
            self.terms.extend(goal.terms, weight if goal.sense == "min" else -weight)
        ranges = [_cost_range(g) for g in goals]
        self._rest_low = sum(w * low for w, (low, _) in list(zip(self.weights, ranges, strict=True))[1:])
        self._rest_high = sum(w * high for w, (_, high) in list(zip(self.weights, ranges, strict=True))[1:])

    def first_value(self, total: float) -> int:
        """Value of the first tier in a solution whose sum is `total` (an integer, given as a float)."""
        return self._signed((round(total) - self._rest_low) // self.weights[0])

    def first_bound(self, lower: int) -> int:
        """Bound of the first tier, given a lower bound of the sum, rounded towards the weaker bound."""
        bound = -((self._rest_high - lower) // self.weights[0])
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
    """Size of the weighted sum of some tiers; beyond `WEIGHT_LIMIT` they must be searched apart."""
    return math.prod(1 + high - low for low, high in map(_cost_range, goals))


def combinable_tiers(
    goals: Mapping[str, Goal], names: Sequence[str], *, separate_placements: bool
) -> list[str]:
    """Return the first tiers, to be searched as one sum: as many as its range allows.

    With `separate_placements`, tiers that count placed pods are searched alone. Tiers that the model lacks
    add nothing to the range.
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
    """Least and largest value of a tier as a cost to minimise."""
    low, high = goal.low, goal.high
    return (low, high) if goal.sense == "min" else (-high, -low)
