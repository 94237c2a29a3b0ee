"""Solve an integer program in matrix form with CP-SAT, by branch and cut."""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np
from ortools.sat.python import cp_model

from ...runtime.checkpoints import with_checkpoints
from . import cpsat

if TYPE_CHECKING:
    from ...framework.definitions.arrays import Ints

# All rows are in the LP from the start. The LP does the work, so a long presolve and inprocessing only cost
# time.
_SETTINGS: Final = (
    "linearization_level: 2 add_lp_constraints_lazily: false root_lp_iterations: 100000 "
    "cp_model_probing_level: 0 presolve_inclusion_work_limit: 0 symmetry_level: 0 "
    "max_presolve_iterations: 1 find_big_linear_overlap: false use_sat_inprocessing: false"
)


class IntegerMatrix(NamedTuple):
    """Minimise `cost · x` with `0 <= x <= upper` and `Ax <= limit`. A's entries are sorted by row."""

    upper: Ints
    cost: Ints
    limit: Ints
    row: Ints
    column: Ints
    value: Ints

    def with_cost(self, cost: Ints, max_cost: int) -> IntegerMatrix:
        """Return the program with another objective, and a row that limits it."""
        columns = np.flatnonzero(cost)
        return IntegerMatrix(
            self.upper,
            cost,
            np.append(self.limit, max_cost),
            np.append(self.row, np.full(len(columns), len(self.limit))),
            np.append(self.column, columns),
            np.append(self.value, cost[columns]),
        )

    def solve(self, seconds: float, seed: int, settings: str = "") -> tuple[cpsat.Result, Ints | None]:
        """Return the result and the best solution, if any. `settings` are further parameters of CP-SAT."""
        model = cp_model.CpModel()
        variables, constraints = model.proto.variables, model.proto.constraints
        for upper in self.upper.tolist():
            variables.add().domain.extend((0, upper))
        columns, values = self.column.tolist(), self.value.tolist()
        ranges = pairwise(self.row.searchsorted(np.arange(len(self.limit) + 1)).tolist())
        for (start, end), limit in with_checkpoints(zip(ranges, self.limit.tolist(), strict=True)):
            linear = constraints.add().linear
            linear.vars.extend(columns[start:end])
            linear.coeffs.extend(values[start:end])
            linear.domain.extend((cp_model.INT_MIN, limit))
        model.proto.objective.vars.extend(np.flatnonzero(self.cost).tolist())
        model.proto.objective.coeffs.extend(self.cost[self.cost != 0].tolist())
        solver = cpsat.cp_solver(seconds, seed=seed)
        for text in (_SETTINGS, settings):
            solver.parameters.merge_text_format(text)
        result = cpsat.solve(solver, model, if_infeasible="proof", early_bounds=True)
        return result, cpsat.values(solver) if result.has_solution else None
