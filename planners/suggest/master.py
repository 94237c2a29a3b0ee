"""The master problem of `suggest`: choose the cheapest set of steps that is not yet ruled out.

A *step* is one elementary change to the cluster. Steps that relax the same rule further and further form a
*series*, in which a step's position is its *level*. The CP-SAT model has one Boolean for each step. Ties in
cost are broken by the number of steps, then by their levels.

A *trial* tests one set. If it fails, so does every set with the same or a lower level in each series, since
that relaxes less. Some series are exceptions, because their steps can also make a pod harder to place, or
change which plan is best: the trial's `fixed_series`. A set is ruled out only if it has exactly the trial's
level in every one of those. For example, suppose that {maxSkew + 2, a new node} fails, and that the new
node's series is fixed. Then {maxSkew + 1, a new node} is ruled out, but {maxSkew + 1} is not.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ortools.sat.python import cp_model

from ...solver.backends import cpsat
from ...solver.backends.cpsat import cp_solver

if TYPE_CHECKING:
    from collections import Counter
    from collections.abc import Collection, Sequence

    from .step import Menu, Step


class MasterProblem:
    """The model of all sets of steps.

    Parameters
    ----------
    menu : Menu
        All steps that can be taken.
    seed : int
    """

    def __init__(self, menu: Menu, seed: int) -> None:
        self._model = cp_model.CpModel()
        self._selected = {step: self._model.new_bool_var(step.text) for step in menu.steps}
        self._solver = cp_solver(seed=seed)
        by_series: dict[str, list[Step]] = {}
        for step in menu.steps:
            by_series.setdefault(step.series, []).append(step)
        for steps in by_series.values():
            self._model.add_at_most_one(self._selected[step] for step in steps)
        # Minimise the cost, then the number of steps, then the sum of levels. Each weight just exceeds the
        # largest total of the criteria after it; larger weights could overflow.
        max_steps = len(by_series)
        max_level_sum = sum(max(step.level for step in steps) for steps in by_series.values())
        step_weight = max_level_sum + 1
        cost_weight = (max_steps + 1) * step_weight
        weights = {step: step.cost * cost_weight + step_weight + step.level for step in menu.steps}
        self._model.minimize(sum(weights[step] * selected for step, selected in self._selected.items()))

    def cheapest(self) -> tuple[Step, ...] | None:
        """Return the cheapest remaining set, in the order of the menu; None if there is none."""
        result = cpsat.solve(self._solver, self._model, if_infeasible="proof")
        if result.infeasible:
            return None
        assert result.optimal
        return tuple(
            step for step, selected in self._selected.items() if self._solver.boolean_value(selected)
        )

    def require_one(self, steps: Sequence[Step]) -> None:
        """Rule out the sets that have none of these steps."""
        self._model.add_bool_or([self._selected[step] for step in steps])

    def forbid(self, steps: Collection[Step]) -> None:
        """Rule out the sets that have all these steps."""
        self._model.add_bool_or([self._selected[step].negated() for step in steps])

    def rule_out(self, levels: Counter[str], fixed_series: Collection[str]) -> None:
        """Rule out the sets that exceed a failed trial's `levels` in no series.

        A set is ruled out only if it also has exactly the trial's level in each of `fixed_series`.
        """
        # A remaining set takes a higher step in any series, or omits the trial's step of a fixed series.
        differences: list[cp_model.LiteralT] = []
        for step, selected in self._selected.items():
            trial_level = levels[step.series]
            if step.level > trial_level:
                differences.append(selected)
            elif step.series in fixed_series and step.level == trial_level:
                differences.append(selected.negated())
        self._model.add_bool_or(differences)

    def require_cheaper_than(self, steps: Sequence[Step]) -> None:
        """Require each later set to spend less than `steps` on at least one kind of step.

        For example, after a set that adds one node and one toleration, a set must do without one of the two.
        """
        cheaper_in_kind: list[cp_model.LiteralT] = []
        for kind in dict.fromkeys(step.kind for step in steps):
            cost = sum(step.cost for step in steps if step.kind == kind)
            cheaper = self._model.new_bool_var("")
            kind_cost = sum(
                step.cost * selected for step, selected in self._selected.items() if step.kind == kind
            )
            self._model.add(kind_cost <= cost - 1).only_enforce_if(cheaper)
            cheaper_in_kind.append(cheaper)
        self._model.add_bool_or(cheaper_in_kind)
