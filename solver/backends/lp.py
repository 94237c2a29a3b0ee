"""Running the LP solvers. An LP that fails or is infeasible gives no solution and proves nothing.

MathOpt is imported on first use, because most rounds need no LP.
"""

from __future__ import annotations

from datetime import timedelta
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np

from ...encoders.linear import HIGHEST, LOWEST
from ...runtime import work

if TYPE_CHECKING:
    from numpy.typing import NDArray
    from ortools.math_opt import model_pb2
    from ortools.math_opt.python import mathopt
    from ortools.util.python.solve_interrupter import SolveInterrupter

    from .sparse_rows import Ints, Rows

    Floats = NDArray[np.float64]

# Non-zeros above which the first-order method (PDLP) is faster than the simplex method (GLOP).
LARGE = 1_000_000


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
    except Exception:  # MathOpt 9.15 raises arbitrary types when GLOP fails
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

    Under a work limit (`runtime.work`), `seconds` are work units, and are converted to an iteration limit.
    """
    from ortools.math_opt.python import mathopt

    seconds = min(max(seconds, 0.01), 1e9)
    if work.is_metering():
        iterations = min(seconds / work.PER_PIVOT_ROW / max(rows, 1), 2**30)
        return mathopt.SolveParameters(iteration_limit=int(iterations), threads=1)
    return mathopt.SolveParameters(time_limit=timedelta(seconds=seconds), threads=1)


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
