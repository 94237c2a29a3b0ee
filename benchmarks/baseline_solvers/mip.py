"""The same class counts as a mixed-integer program for HiGHS: every row of the CP-SAT model, made linear.

An enforced row gets a big-M as small as the variable bounds allow. Clauses and cardinalities become rows.
HiGHS comes with the extra `bench`.
"""

from __future__ import annotations

import time
from importlib import import_module
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np

from kubestow.solver.decoder.decoding import assign_pods
from kubestow.solver.model.round_model import RoundModel
from kubestow.solver.options import SolveOptions

from . import BaselineResult

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from kubestow.encoders.problem import Problem
    from kubestow.encoders.terms import Goal, Terms

UNBOUNDED = 2**62
Row = tuple[float, float, list[int], list[float]]
"""A linear row: its lower limit, upper limit, columns and coefficients."""


class _Literal(NamedTuple):
    """A Boolean variable x, or its negation. As a number it is `offset + sign * x`: x or 1 - x."""

    variable: int
    sign: int
    offset: int

    @classmethod
    def decode(cls, reference: int) -> _Literal:
        """Read CP-SAT's encoding, in which the negation of variable k is -k - 1."""
        return cls(reference, sign=1, offset=0) if reference >= 0 else cls(-reference - 1, sign=-1, offset=1)

    def negated(self) -> _Literal:
        """Return the opposite literal."""
        return _Literal(self.variable, sign=-self.sign, offset=1 - self.offset)


def plan(problem: Problem, seconds: float, workers: int) -> BaselineResult:
    """Solve the tiers in order, each with half of the remaining time."""
    try:
        highspy = import_module("highspy")
    except ImportError:
        return BaselineResult(note="HiGHS is not installed")
    deadline = time.monotonic() + seconds
    model = RoundModel(problem, SolveOptions(time_limit=seconds))
    context = model.context
    try:
        solver = _build(highspy, context.model.proto)
    except NotImplementedError as error:
        return BaselineResult(note=str(error))
    solver.setOptionValue("threads", workers)
    bounds: dict[str, int] = {}
    values: np.ndarray[Any, Any] | None = None
    proven = True
    goals = [goal for goal in context.goals if goal.low < goal.high]  # skip the constant tiers
    for number, goal in enumerate(goals):
        remaining = deadline - time.monotonic()
        if remaining <= 0:
            proven = False
            break
        _set_objective(highspy, solver, goal, len(context.model.proto.variables))
        tier_seconds = remaining if number == len(goals) - 1 else remaining / 2
        solver.setOptionValue("time_limit", solver.getRunTime() + tier_seconds)  # HiGHS accumulates run time
        if values is not None:
            start = highspy.HighsSolution()
            start.col_value = values.tolist()
            solver.setSolution(start)
        solver.run()
        info = solver.getInfo()
        optimal = solver.getModelStatus() == highspy.HighsModelStatus.kOptimal
        if np.isfinite(info.mip_dual_bound):
            bounds[goal.name] = int(_round_bound(info.mip_dual_bound, goal))
        proven &= optimal
        if info.primal_solution_status != highspy.SolutionStatus.kSolutionStatusFeasible:
            proven = False
            break
        values = np.rint(solver.getSolution().col_value).astype(np.int64)
        _fix_objective(solver, goal, values)
    if values is None:
        return BaselineResult(None, bounds, False, "no solution in time")
    solution = model.variable_index.solution(values)
    return BaselineResult(assign_pods(problem, solution), bounds, proven)


def _round_bound(bound: float, goal: Goal) -> int:
    return int(np.floor(bound + 1e-6)) if goal.sense == "max" else int(np.ceil(bound - 1e-6))


def _build(highspy: Any, proto: Any) -> Any:
    """Return a HiGHS solver that holds the linearised CP-SAT model."""
    variable_min, variable_max = [], []
    for variable in proto.variables:
        low, *_, high = list(variable.domain)
        variable_min.append(low)
        variable_max.append(high)
    columns: list[int] = []
    coefficients: list[float] = []
    starts, row_low, row_high = [0], [], []
    for constraint in proto.constraints:
        for low, high, row_columns, row_coefficients in rows_of(constraint, variable_min, variable_max):
            merged: dict[int, float] = {}  # a column may occur only once in a row
            for column, coefficient in zip(row_columns, row_coefficients, strict=True):
                merged[column] = merged.get(column, 0.0) + coefficient
            columns += merged.keys()
            coefficients += merged.values()
            starts.append(len(columns))
            row_low.append(low)
            row_high.append(high)
    program = highspy.HighsLp()
    program.num_col_, program.num_row_ = len(variable_min), len(row_low)
    program.col_cost_ = np.zeros(len(variable_min))
    program.col_lower_, program.col_upper_ = np.array(variable_min, float), np.array(variable_max, float)
    program.row_lower_, program.row_upper_ = np.array(row_low, float), np.array(row_high, float)
    program.a_matrix_.format_ = highspy.MatrixFormat.kRowwise
    program.a_matrix_.start_ = np.array(starts)
    program.a_matrix_.index_ = np.array(columns)
    program.a_matrix_.value_ = np.array(coefficients, float)
    program.integrality_ = [highspy.HighsVarType.kInteger] * len(variable_min)
    solver = highspy.Highs()
    solver.silent()
    solver.passModel(program)
    return solver


def rows_of(constraint: Any, variable_min: Sequence[int], variable_max: Sequence[int]) -> Iterator[Row]:
    """Yield linear rows with the same integer solutions as a CP-SAT constraint.

    Raises
    ------
    NotImplementedError
        For a kind of constraint that kubestow's models do not use.
    """
    enforcement = list(constraint.enforcement_literal)
    if constraint.has_linear():
        linear = constraint.linear
        low, *middle, high = list(linear.domain)
        if middle:  # the domain has several intervals
            raise NotImplementedError("no rows with gaps")
        yield from _linear_rows(
            list(linear.vars), list(linear.coeffs), low, high, enforcement, variable_min, variable_max
        )
    elif constraint.has_bool_or():
        yield _literal_row(list(constraint.bool_or.literals), 1, UNBOUNDED, enforcement)
    elif constraint.has_bool_and():
        for literal in list(constraint.bool_and.literals):
            yield _literal_row([literal], 1, UNBOUNDED, enforcement)
    elif constraint.has_at_most_one() and not enforcement:
        yield _literal_row(list(constraint.at_most_one.literals), -UNBOUNDED, 1, enforcement)
    elif constraint.has_exactly_one() and not enforcement:
        yield _literal_row(list(constraint.exactly_one.literals), 1, 1, enforcement)
    else:
        raise NotImplementedError("no such rows")


def _literal_row(literals: list[int], low: int, high: int, enforcement: list[int]) -> Row:
    """Return the row `low <= Σ literal + Σ (1 - enforcement literal) <= high`.

    An enforced row must be a clause, with `low` 1 and no upper limit: one false enforcement literal then
    satisfies it.
    """
    terms = [*map(_Literal.decode, literals), *_negations(enforcement)]
    offset = sum(term.offset for term in terms)
    return (
        -np.inf if low == -UNBOUNDED else low - offset,
        np.inf if high == UNBOUNDED else high - offset,
        [term.variable for term in terms],
        [float(term.sign) for term in terms],
    )


def _negations(literals: list[int]) -> list[_Literal]:
    return [_Literal.decode(reference).negated() for reference in literals]


def _linear_rows(
    variables: list[int],
    weights: list[int],
    low: int,
    high: int,
    enforcement: list[int],
    variable_min: Sequence[int],
    variable_max: Sequence[int],
) -> Iterator[Row]:
    """Yield rows for `low <= activity <= high`, in which the activity is Σ weight·variable.

    With enforcement literals, of which F are false, each side gets a row of its own:

        activity - M·F <= high    with M = max_activity - high
        activity + M·F >= low     with M = low - min_activity
    """
    min_activity = sum(
        c * (variable_min[v] if c > 0 else variable_max[v]) for v, c in zip(variables, weights, strict=True)
    )
    max_activity = sum(
        c * (variable_max[v] if c > 0 else variable_min[v]) for v, c in zip(variables, weights, strict=True)
    )
    coefficients = [float(c) for c in weights]
    if not enforcement:
        yield (
            low if low > -UNBOUNDED else -np.inf,
            high if high < UNBOUNDED else np.inf,
            variables,
            coefficients,
        )
        return
    # F is the sum of the negated literals. Its constant part moves into the row's limit.
    negations = _negations(enforcement)
    offset = sum(literal.offset for literal in negations)
    columns = [*variables, *(literal.variable for literal in negations)]
    if high < max_activity:
        big_m = max_activity - high
        big_m_terms = [float(-big_m * literal.sign) for literal in negations]
        yield -np.inf, high + big_m * offset, columns, [*coefficients, *big_m_terms]
    if low > min_activity:
        big_m = low - min_activity
        big_m_terms = [float(big_m * literal.sign) for literal in negations]
        yield low - big_m * offset, np.inf, columns, [*coefficients, *big_m_terms]


def _set_objective(highspy: Any, solver: Any, goal: Goal, variables: int) -> None:
    cost = np.zeros(variables)
    for index, coefficient in _columns(goal.terms):
        cost[index] += coefficient
    solver.changeColsCost(variables, np.arange(variables, dtype=np.int32), cost)
    solver.changeObjectiveOffset(float(goal.terms.constant))
    sense = highspy.ObjSense.kMaximize if goal.sense == "max" else highspy.ObjSense.kMinimize
    solver.changeObjectiveSense(sense)


def _fix_objective(solver: Any, goal: Goal, values: np.ndarray[Any, Any]) -> None:
    columns = list(_columns(goal.terms))
    value = sum(coefficient * int(values[index]) for index, coefficient in columns)
    low, high = (value, np.inf) if goal.sense == "max" else (-np.inf, value)
    index = np.array([k for k, _ in columns], dtype=np.int32)
    weights = np.array([c for _, c in columns], dtype=float)
    solver.addRow(low, high, len(index), index, weights)


def _columns(terms: Terms) -> Iterator[tuple[int, int]]:
    for variable, coefficient in zip(terms.variables, terms.coefficients, strict=True):
        yield variable.index, coefficient
