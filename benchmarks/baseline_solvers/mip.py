"""The same class counts as a mixed-integer program for HiGHS: every row of the CP-SAT model, made linear.

An enforced row gets a big-M as small as the variable bounds allow. Clauses and cardinalities become rows.
HiGHS comes with the extra `bench`.
"""

from __future__ import annotations

import time
from importlib import import_module
from typing import TYPE_CHECKING, Any

import numpy as np

from kubestow.solver.model.round_model import RoundModel
from kubestow.solver.options import SolveOptions
from kubestow.solver.ordering.decoding import assign_pods

from . import BaselineResult

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from kubestow.encoders.problem import Problem
    from kubestow.encoders.terms import Goal, Terms

UNBOUNDED = 2**62
Row = tuple[float, float, list[int], list[float]]
"""A linear row: its lower limit, upper limit, columns and coefficients."""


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
    goals = [goal for goal in context.goals if goal.low < goal.high]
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
    lower, upper = [], []
    for variable in proto.variables:
        low, *_, high = list(variable.domain)
        lower.append(low)
        upper.append(high)
    columns: list[int] = []
    coefficients: list[float] = []
    starts, row_low, row_high = [0], [], []
    for constraint in proto.constraints:
        for low, high, index, value in rows_of(constraint, lower, upper):
            merged: dict[int, float] = {}
            for k, v in zip(index, value, strict=True):
                merged[k] = merged.get(k, 0.0) + v
            columns += merged.keys()
            coefficients += merged.values()
            starts.append(len(columns))
            row_low.append(low)
            row_high.append(high)
    program = highspy.HighsLp()
    program.num_col_, program.num_row_ = len(lower), len(row_low)
    program.col_cost_ = np.zeros(len(lower))
    program.col_lower_, program.col_upper_ = np.array(lower, float), np.array(upper, float)
    program.row_lower_, program.row_upper_ = np.array(row_low, float), np.array(row_high, float)
    program.a_matrix_.format_ = highspy.MatrixFormat.kRowwise
    program.a_matrix_.start_ = np.array(starts)
    program.a_matrix_.index_ = np.array(columns)
    program.a_matrix_.value_ = np.array(coefficients, float)
    program.integrality_ = [highspy.HighsVarType.kInteger] * len(lower)
    solver = highspy.Highs()
    solver.silent()
    solver.passModel(program)
    return solver


def rows_of(constraint: Any, lower: Sequence[int], upper: Sequence[int]) -> Iterator[Row]:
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
        if middle:
            raise NotImplementedError("no rows with gaps")
        yield from _linear_rows(list(linear.vars), list(linear.coeffs), low, high, enforcement, lower, upper)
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
    """Return a row over literals; an enforced row must have a lower limit of 1.

    In CP-SAT, a literal k < 0 is the negation of variable -k - 1.
    """
    signs = [(k, 1.0) if k >= 0 else (-k - 1, -1.0) for k in literals]
    negated = sum(sign < 0 for _, sign in signs)
    signs += [(k, -1.0) if k >= 0 else (-k - 1, 1.0) for k in enforcement]
    return (
        -np.inf if low == -UNBOUNDED else low - negated - sum(k >= 0 for k in enforcement),
        np.inf if high == UNBOUNDED else high - negated,
        [k for k, _ in signs],
        [sign for _, sign in signs],
    )


def _linear_rows(
    variables: list[int],
    weights: list[int],
    low: int,
    high: int,
    enforcement: list[int],
    lower: Sequence[int],
    upper: Sequence[int],
) -> Iterator[Row]:
    """Yield a linear constraint; if it has enforcement literals, yield a big-M row for each side."""
    min_activity = sum(c * (lower[v] if c > 0 else upper[v]) for v, c in zip(variables, weights, strict=True))
    max_activity = sum(c * (upper[v] if c > 0 else lower[v]) for v, c in zip(variables, weights, strict=True))
    coefficients = [float(c) for c in weights]
    if not enforcement:
        yield (
            low if low > -UNBOUNDED else -np.inf,
            high if high < UNBOUNDED else np.inf,
            variables,
            coefficients,
        )
        return
    literals = [(k, 1) if k >= 0 else (-k - 1, 0) for k in enforcement]
    index = [*variables, *(k for k, _ in literals)]
    if high < max_activity:
        big_m = max_activity - high
        extra = [float(big_m) if positive else -float(big_m) for _, positive in literals]
        yield (
            -np.inf,
            high + big_m * sum(positive for _, positive in literals),
            index,
            [*coefficients, *extra],
        )
    if low > min_activity:
        big_m = low - min_activity
        extra = [-float(big_m) if positive else float(big_m) for _, positive in literals]
        yield (
            low - big_m * sum(positive for _, positive in literals),
            np.inf,
            index,
            [*coefficients, *extra],
        )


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
