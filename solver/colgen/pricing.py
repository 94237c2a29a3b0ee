"""Pricing with CP-SAT: the best pattern for one node, and a bound on all its patterns."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from ortools.sat.python import cp_model

from ..backends import cpsat

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..backends.sparse_rows import Ints


@dataclass
class Pricer:
    """A model of one node, solved repeatedly with different objectives.

    Set `tight_lp` if its LP relaxation is so strong that cuts and branching beat probing.
    """

    model: cp_model.CpModel
    new_solver: cpsat.SolverFactory
    maximize: bool = False
    tight_lp: bool = False
    _solver: cp_model.CpSolver | None = field(default=None, init=False)

    def stop(self) -> None:
        """Stop a search that runs in another thread."""
        if self._solver is not None:
            self._solver.stop_search()

    def solve(
        self, weights: Sequence[int], seconds: float, gap: float = 0.0, workers: int = 1
    ) -> tuple[int | None, list[Ints]]:
        """Optimise a weighted sum of the model's first variables, within a relative gap.

        Return a bound on the sum and the solutions found, best last; (None, []) if there was none in time.
        """
        model = self.model
        variables = [model.get_int_var_from_proto_index(k) for k in range(len(weights))]
        objective = cp_model.LinearExpr.weighted_sum(variables, weights)
        (model.maximize if self.maximize else model.minimize)(objective)
        self._solver = solver = self.new_solver(seconds)
        solver.parameters.num_workers = workers
        solver.parameters.relative_gap_limit = gap
        if self.tight_lp:
            solver.parameters.linearization_level = 2
            solver.parameters.cp_model_probing_level = 0
        found: list[Ints] = []
        result = cpsat.solve(
            solver, model, if_infeasible="no_solution", on_solution=lambda s: found.append(cpsat.values(s))
        )
        return result.bound, [*found[:-1], cpsat.values(solver)] if result.found else []
