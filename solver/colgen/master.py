"""The restricted master problem and the column-generation loop.

A formulation adds its rows to a master and supplies a pricing step. The master's objective is never used as a
bound: each formulation derives an exact Lagrangian bound from the dual values.

Source: Dantzig and Wolfe, Decomposition principle for linear programs; Marsten, Hogan and Blankenship, The
boxstep method for large-scale optimization.
"""

from __future__ import annotations

import math
import sys
from typing import TYPE_CHECKING, NamedTuple

from ..backends.lp import LinearProgram

if TYPE_CHECKING:
    from collections.abc import Callable

    from ..backends.lp import Entries, Floats
    from ..backends.sparse_rows import Ints
    from ..deadline import Deadline

# Reduced costs and multiplicities closer than this count as equal.
TOLERANCE = 1e-6


class MasterSolution(NamedTuple):
    """An optimum of the master.

    Attributes
    ----------
    multiplicity : floats
        By column, in the order of `add_column`.
    duals : floats
        By row.
    box_slack : float
        The row activity that the stabilising box supplies; about 0 if the box does not bind.
    """

    objective: float
    multiplicity: Floats
    duals: Floats
    box_slack: float


class RestrictedMaster(LinearProgram):
    """An LP over the columns generated so far, optionally with its dual values kept in a box."""

    def __init__(self, *, maximize: bool = False) -> None:
        super().__init__(maximize=maximize)
        self._columns: list[int] = []
        self._plus: list[int] = []
        self._minus: list[int] = []

    def add_column(self, cost: float, *entries: Entries) -> None:
        """Add a generated column."""
        self._columns.append(self.add_variable(cost, *entries))

    def require(self, column: int, multiplicity: int) -> None:
        """Set a column's lower bound."""
        self.variables[self._columns[column]].lower_bound = float(multiplicity)

    def stabilize(self, rows: Ints) -> None:
        """Choose the rows that `box` applies to; their dual values must be non-negative."""
        self._plus = [self.add_variable(0, (row, 1), upper=0) for row in rows]
        self._minus = [self.add_variable(0, (row, -1), upper=0) for row in rows]

    def box(self, center: Floats, radius: Floats) -> None:
        """Keep each stabilised dual value within a radius of its center."""
        sign, above, below = (-1, self._minus, self._plus) if self.maximize else (1, self._plus, self._minus)
        for high, low, middle, reach in zip(above, below, center.tolist(), radius.tolist(), strict=True):
            self.variables[high].upper_bound = math.inf
            self.set_cost(high, sign * (middle + reach))
            # the row's own slack already keeps its dual value at 0 or above
            self.variables[low].upper_bound = math.inf if middle > reach else 0.0
            self.set_cost(low, -sign * max(middle - reach, 0.0))

    def unbox(self) -> None:
        """Remove the box."""
        for variable in self._plus + self._minus:
            self.variables[variable].upper_bound = 0.0

    def solve(self, seconds: float) -> MasterSolution | None:
        """Return the optimum, or None if there is none or it was not found in time."""
        if (found := self.optimize(seconds)) is None:
            return None
        slack = float(found.values[self._plus + self._minus].sum())
        return MasterSolution(found.objective, found.values[self._columns], found.duals, slack)


def generate_columns(
    master: RestrictedMaster,
    price: Callable[[MasterSolution], bool],
    until: Deadline,
    rounds: int = sys.maxsize,
) -> MasterSolution | None:
    """Alternate between solving the master and pricing.

    `price` adds columns to the master and returns whether to continue. The result is the solution at which
    it stopped, or None if the master failed or the time or the rounds ran out first.
    """
    for _ in range(rounds):
        if until.expired or (solution := master.solve(until.remaining)) is None:
            break
        if not price(solution):
            return solution
    return None
