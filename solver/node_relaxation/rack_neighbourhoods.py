"""Large-neighbourhood search on the relaxation's integer program, for gangs with a topology constraint.

Each step lets CP-SAT solve a few racks exactly, with all other nodes fixed. A *rack* is a domain of one of
the gangs' topology keys. The number of racks adapts to what CP-SAT can solve within a step.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import numpy as np

from ..backends import cpsat
from .integer_form import new_model, solve_with_lp

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...framework.definitions.arrays import Ints
    from ..backends.cpsat import SolverFactory
    from ..deadline import Deadline
    from .integer_form import IntegerForm

_STEP_SECONDS: Final = 0.4
# The number of racks in the first step. It grows after a step that was solved in time, and else shrinks.
_FIRST_SIZE: Final = 3.0
_GROWTH: Final = 1.05
_SHRINKAGE: Final = 0.8
# The least size. It rounds to two racks, so that pods can move between them.
_MIN_SIZE: Final = 1.6


class RackNeighbourhoods:
    """Moves among solutions of equal cost until it finds a cheaper one.

    `gang_domains` has an array for each topology key, with the domain of each node type.
    """

    def __init__(self, form: IntegerForm, gang_domains: Sequence[Ints], random: np.random.Generator) -> None:
        self._form, self._random = form, random
        self._model = new_model(form.upper, form.rows)
        self._domains = [domains[form.node_type] for domains in gang_domains]  # by key and column
        self._sizes = [_FIRST_SIZE] * len(gang_domains)  # the racks of a step, by key
        # The current solution and its cost; -1 until there is one.
        self._values = np.zeros_like(form.upper)
        self._cost = -1

    def improve(self, plan: Ints, cost: int, new_solver: SolverFactory, deadline: Deadline) -> Ints | None:
        """Return column values whose objective is below a plan's `cost`, or None if time runs out first."""
        if cost != self._cost:
            self._values, self._cost = plan, cost
        while self._cost == cost and not deadline.expired:
            self._step(new_solver)
        return None if self._cost == cost else self._values

    def _step(self, new_solver: SolverFactory) -> None:
        """Solve some random racks of a random key, for a solution that costs no more."""
        form, random = self._form, self._random
        k = random.integers(len(self._domains))
        domains = np.unique(self._domains[k][form.on_node])
        free = np.isin(self._domains[k], random.permutation(domains)[: round(self._sizes[k])])
        model = self._model.clone()
        fixed = np.flatnonzero(form.on_node & ~free)
        for column, value in zip(fixed.tolist(), self._values[fixed].tolist(), strict=True):
            domain = model.proto.variables[column].domain
            domain[0] = domain[1] = value
        limit = model.proto.constraints.add().linear
        limit.vars.extend(form.objective.columns)
        limit.coeffs.extend(form.objective.coefficients)
        limit.domain.extend((0, self._cost))
        solver = new_solver(_STEP_SECONDS)
        solver.parameters.random_seed = int(random.integers(2**30))
        solver.parameters.permute_variable_randomly = True
        result = solve_with_lp(model, form.objective, solver)
        if result.has_solution:
            self._values = cpsat.values(solver)
            self._cost = int(self._values[form.objective.columns] @ form.objective.coefficients)
        size = self._sizes[k] * (_GROWTH if result.optimal or result.infeasible else _SHRINKAGE)
        self._sizes[k] = min(max(size, _MIN_SIZE), len(domains))
