"""Running the LP solvers. An LP that fails or is infeasible gives no solution and proves nothing.

MathOpt is imported on first use, because most rounds need no LP.
"""

from __future__ import annotations

import math
from datetime import timedelta
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np

from ...encoders.linear import HIGHEST, LOWEST
from .. import work

if TYPE_CHECKING:
    from collections.abc import Mapping

    from numpy.typing import ArrayLike, NDArray
    from ortools.math_opt import model_pb2
    from ortools.math_opt.python import mathopt
    from ortools.util.python.solve_interrupter import SolveInterrupter

    from .sparse_rows import Ints, Rows

    Floats = NDArray[np.float64]
    Entries = tuple[ArrayLike, ArrayLike]
    """Row indices and a column's coefficients in them; two scalars, or two arrays of equal length."""

# Non-zeros above which the first-order method (PDLP) is faster than the simplex method (GLOP).
LARGE = 1_000_000


class OptimalSolution(NamedTuple):
    """An optimal solution: primal values by variable and dual values by row."""

    objective: float
    values: Floats
    duals: Floats


class LinearProgram:
    """An LP that changes between solves; each solve starts from the previous basis."""

    def __init__(self, *, maximize: bool = False) -> None:
        from ortools.math_opt.python import mathopt

        self._model = mathopt.Model()
        self._model.objective.is_maximize = self.maximize = maximize
        self.rows: list[mathopt.LinearConstraint] = []
        self.variables: list[mathopt.Variable] = []
        self._solver: mathopt.IncrementalSolver | None = None

    def add_rows(self, lower: ArrayLike = -math.inf, upper: ArrayLike = math.inf) -> Ints:
        """Add an empty row for each pair of bounds and return the indices."""
        first = len(self.rows)
        for low, high in np.broadcast(lower, upper):
            self.rows.append(self._model.add_linear_constraint(lb=float(low), ub=float(high)))
        return np.arange(first, len(self.rows))

    def add_variable(self, cost: float, *entries: Entries, lower: float = 0, upper: float = math.inf) -> int:
        """Add a variable and return its index. Each of `entries` is (rows, its coefficients in them)."""
        variable = self._model.add_variable(lb=float(lower), ub=float(upper))
        if cost:
            self._model.objective.set_linear_coefficient(variable, float(cost))
        for rows, coefficients in entries:
            indices, amounts = np.asarray(rows).ravel(), np.asarray(coefficients, dtype=float).ravel()
            (nonzero,) = amounts.nonzero()
            for row, amount in zip(indices[nonzero].tolist(), amounts[nonzero].tolist(), strict=True):
                self.rows[row].set_coefficient(variable, amount)
        self.variables.append(variable)
        return len(self.variables) - 1

    def optimize(self, seconds: float) -> OptimalSolution | None:
        """Return the optimum, or None if there is none or it was not found in time."""
        from ortools.math_opt.python import mathopt

        limit = _solve_limits(seconds, len(self.rows))
        for _ in range(2):  # after a failure, try once more with a new solver
            try:
                self._solver = self._solver or mathopt.IncrementalSolver(self._model, mathopt.SolverType.GLOP)
                result = self._solver.solve(params=limit, model_params=_nonzeros_only())
            except Exception:  # MathOpt 9.15 raises arbitrary types when GLOP fails on a degenerate basis
                self._solver = None
                continue
            _charge(result, len(self.rows), len(self.variables))
            if result.termination.reason != mathopt.TerminationReason.OPTIMAL:
                break
            values = _dense(result.variable_values(), len(self.variables))
            return OptimalSolution(
                result.objective_value(), values, _dense(result.dual_values(), len(self.rows))
            )
        return None


class LastIterate(NamedTuple):
    """The solver's last iterate, which may be neither optimal nor feasible; see `bounds.safe_bounds`."""

    duals: Floats | None = None
    values: Floats | None = None


def solve_rows(
    rows: Rows,
    cost: Ints,
    seconds: float,
    interrupter: SolveInterrupter | None = None,
    *,
    simplex: bool = False,
) -> LastIterate:
    """Minimise a cost over rows; `simplex` uses GLOP at any size.

    The caller must pass only unconditional rows: enforcement literals are not read.
    """
    from ortools.math_opt.core.python import solver
    from ortools.math_opt.python import mathopt

    kind = mathopt.SolverType.GLOP if simplex or len(rows.terms.column) <= LARGE else mathopt.SolverType.PDLP
    try:  # `mathopt.solve` would convert the model and the result through Python objects, which is slow
        result = solver.solve(
            _model(rows, cost),
            kind.value,
            mathopt.StreamableSolverInitArguments().to_proto(),
            _solve_limits(seconds, len(rows.row_lower)).to_proto(),
            mathopt.ModelSolveParameters().to_proto(),
            None,
            mathopt.CallbackRegistration().to_proto(),
            None,
            interrupter and interrupter.pybind_interrupter,
        )
    except Exception:  # as in `LinearProgram.optimize`
        return LastIterate()
    _charge(result, len(rows.row_lower), len(rows.variable_lower))
    if not result.solutions:
        return LastIterate()
    solution = result.solutions[0]
    duals = values = None
    if solution.HasField("dual_solution"):
        duals = np.array(solution.dual_solution.dual_values.values)
    if solution.HasField("primal_solution"):
        values = np.array(solution.primal_solution.variable_values.values)
    return LastIterate(duals, values)


def new_interrupter() -> SolveInterrupter:
    """Return an object with which another thread can stop `solve_rows`."""
    from ortools.util.python.solve_interrupter import SolveInterrupter

    return SolveInterrupter()


def _solve_limits(seconds: float, rows: int) -> mathopt.SolveParameters:
    """Return the limits of one solve.

    Under a work limit (`solver.work`), `seconds` are work units, and are converted to an iteration limit.
    """
    from ortools.math_opt.python import mathopt

    seconds = min(max(seconds, 0.01), 1e9)
    if work.is_metering():
        iterations = min(seconds / work.PER_PIVOT_ROW / max(rows, 1), 2**30)
        return mathopt.SolveParameters(iteration_limit=int(iterations), threads=1)
    return mathopt.SolveParameters(time_limit=timedelta(seconds=seconds), threads=1)


def _nonzeros_only() -> mathopt.ModelSolveParameters:
    """Ask for non-zero values only; converting a full result takes longer than solving."""
    from ortools.math_opt.python import mathopt

    return mathopt.ModelSolveParameters(
        variable_values_filter=mathopt.VariableFilter(skip_zero_values=True),
        dual_values_filter=mathopt.LinearConstraintFilter(skip_zero_values=True),
        reduced_costs_filter=mathopt.VariableFilter(filtered_items=()),
    )


def _charge(result: Any, rows: int, variables: int) -> None:
    """Count a solve's deterministic effort towards the work limit."""
    iterations = result.solve_stats.simplex_iterations + result.solve_stats.first_order_iterations
    work.charge(
        work.PER_SOLVER_CALL
        + work.PER_MODEL_ENTRY * (rows + variables)
        + work.PER_PIVOT_ROW * rows * iterations
    )


def limits(bounds: Ints) -> Floats:
    """Convert row bounds to floats; a missing bound becomes infinite."""
    floats = bounds.astype(float)
    floats[bounds == LOWEST] = -np.inf
    floats[bounds == HIGHEST] = np.inf
    return floats


def _dense(sparse: Mapping[Any, float], size: int) -> Floats:
    dense = np.zeros(size)
    dense[[item.id for item in sparse]] = list(sparse.values())
    return dense


def _model(rows: Rows, cost: Ints) -> model_pb2.ModelProto:
    """Build the model from whole arrays, which is much faster than one call per term."""
    from ortools.math_opt import model_pb2

    proto = model_pb2.ModelProto()
    proto.variables.ids.extend(range(len(rows.variable_lower)))
    proto.variables.lower_bounds.extend(rows.variable_lower.astype(float).tolist())
    proto.variables.upper_bounds.extend(rows.variable_upper.astype(float).tolist())
    proto.variables.integers.extend([False] * len(rows.variable_lower))
    columns = np.flatnonzero(cost)
    proto.objective.linear_coefficients.ids.extend(columns.tolist())
    proto.objective.linear_coefficients.values.extend(cost[columns].astype(float).tolist())
    proto.linear_constraints.ids.extend(range(len(rows.row_lower)))
    proto.linear_constraints.lower_bounds.extend(limits(rows.row_lower).tolist())
    proto.linear_constraints.upper_bounds.extend(limits(rows.row_upper).tolist())
    matrix = proto.linear_constraint_matrix
    matrix.row_ids.extend(rows.terms.row.tolist())
    matrix.column_ids.extend(rows.terms.column.tolist())
    matrix.coefficients.extend(rows.terms.value.astype(float).tolist())
    return proto
