"""The base class of aggregate relaxations."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..backends import cpsat

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ortools.sat.python import cp_model

    from ...encoders.terms import Goal


class Sums:
    """A model whose rows are sums of per-node rows; `goals` are the tiers that it covers."""

    model: cp_model.CpModel
    goals: dict[str, Goal]

    def hold(self, fixed: Iterable[tuple[str, int]], model: cp_model.CpModel | None = None) -> None:
        """Require the covered tiers to be no worse than their values, in `model` if one is given."""
        model = self.model if model is None else model
        for name, value in fixed:
            if name in self.goals:
                expression = self.goals[name].terms.expression()
                model.add(expression >= value if self.goals[name].sense == "max" else expression <= value)

    def bound(self, name: str, fixed: Iterable[tuple[str, int]], solver: cp_model.CpSolver) -> int | None:
        """Bound a tier given the fixed ones; None if it is not covered or time runs out."""
        if name not in self.goals:
            return None
        goal, model = self.goals[name], self.model.clone()
        sign = 1 if goal.sense == "min" else -1
        self.hold(fixed, model)
        model.minimize(sign * goal.terms.expression())
        bound = cpsat.solve(solver, model, if_infeasible="no_solution", early_bounds=True).bound
        return None if bound is None else sign * bound
