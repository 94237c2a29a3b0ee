"""Extract small CP-SAT models from a large one, by freeing some variables and fixing all others.

The fixed values come from the *point*, a current value for every variable. A row's *activity* is the value of
its linear expression at the point. Activities are kept up to date, so the time to extract a submodel depends
only on its own size. Variable bounds are propagated before CP-SAT runs.

A row is `floor <= activity <= ceiling`, and is *enforced* only if all its enforcement literals hold
(`backends.sparse_rows`). `row_entry_positions(start, picked)` returns the positions of all entries in the
picked rows of a sparse matrix, and for each its `owner`: the index in `picked` of its row.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np
from ortools.sat.python import cp_model

from ...encoders.linear import HIGHEST, LOWEST
from ...framework.definitions.arrays import distinct
from ...models.lazy_dataclass import dataclass
from ..backends.sparse_rows import row_entry_positions

if TYPE_CHECKING:
    from ..backends.sparse_rows import Bools, Ints, Rows

# Row limits are clipped to this, so that their differences fit in 64 bits. Activities are far smaller.
MAX_LIMIT = 2**61

# Further passes rarely tighten a bound.
PROPAGATION_PASSES = 3


@dataclass(frozen=True)
class Submodel:
    """A submodel. `variables` maps its variables to the large model's, and `low` and `high` bound them."""

    model: cp_model.CpModel
    variables: Ints
    low: Ints
    high: Ints

    def set_objective(self, cost: Ints) -> None:
        """Set the objective: a cost of the large model's variables, to be minimised."""
        own_cost = cost[self.variables]
        columns = np.flatnonzero((own_cost != 0) & (self.low < self.high))
        self.model.proto.objective.vars.extend(columns.tolist())
        self.model.proto.objective.coeffs.extend(own_cost[columns].tolist())


class Submodels:
    """Holds the point `x` of a model, and extracts submodels around it."""

    def __init__(self, rows: Rows, x: Ints) -> None:
        self.rows = rows
        # The transposes have a row for each variable, so their `column` is a row of the model.
        self.columns = rows.terms.transposed(rows.n_variables)
        self.literals = rows.literals.transposed(rows.n_variables)
        self._free_index = np.full(rows.n_variables, -1)  # scratch space of `extract`; -1 between calls
        self.floor = np.maximum(rows.row_lower, -MAX_LIMIT)
        self.ceiling = np.minimum(rows.row_upper, MAX_LIMIT)
        self.set_all_values(x)

    def set_all_values(self, x: Ints) -> None:
        """Replace the point by one that may violate rows."""
        self.x = x.copy()
        self.activity = self.rows.terms.times(self.x)

    def rows_with(self, variables: Ints) -> Ints:
        """Return the rows that contain any of the variables, as a term or as an enforcement literal."""
        terms, _ = row_entry_positions(self.columns.start, variables)
        literals, _ = row_entry_positions(self.literals.start, variables)
        return distinct(np.concatenate((self.columns.column[terms], self.literals.column[literals])))

    def violated_rows(self, rows: Ints | None = None) -> Ints:
        """Return the rows, of all or of the given ones, that are enforced and violated at the point."""
        picked = np.arange(len(self.floor)) if rows is None else rows
        activity = self.activity[picked]
        violated = picked[(activity < self.floor[picked]) | (activity > self.ceiling[picked])]
        return violated[self._is_enforced(violated)] if len(violated) else violated

    def _is_enforced(self, rows: Ints) -> Bools:
        positions, owner = row_entry_positions(self.rows.literals.start, rows)
        unmet = self.x[self.rows.literals.column[positions]] != self.rows.literals.value[positions]
        return np.asarray(np.bincount(owner[unmet], minlength=len(rows)) == 0)

    def set_values(self, variables: Ints, values: Ints) -> Ints:
        """Change some variables of the point; return the rows that they occur in."""
        changed = self.x[variables] != values
        variables, values = variables[changed], values[changed]
        positions, owner = row_entry_positions(self.columns.start, variables)
        delta = (values - self.x[variables])[owner] * self.columns.value[positions]
        np.add.at(self.activity, self.columns.column[positions], delta)
        self.x[variables] = values
        return self.rows_with(variables)

    def extract(self, free: Ints) -> Submodel | None:
        """Build the submodel of the distinct variables `free`; None if propagation proves it infeasible."""
        rows = self.rows
        positions, column = row_entry_positions(self.columns.start, free)
        touched = self.rows_with(free)
        terms = Triplets(
            np.searchsorted(touched, self.columns.column[positions]), column, self.columns.value[positions]
        )
        # Move the contribution of the fixed variables into the row limits.
        fixed_activity = self.activity[touched] - terms.activities(self.x[free], len(touched))
        floor, ceiling = self.floor[touched] - fixed_activity, self.ceiling[touched] - fixed_activity
        # Drop the rows that a fixed literal switches off. Free literals stay as conditions.
        self._free_index[free] = np.arange(len(free))
        literal_positions, owner = row_entry_positions(rows.literals.start, touched)
        literal, polarity = rows.literals.column[literal_positions], rows.literals.value[literal_positions]
        free_index = self._free_index[literal]
        self._free_index[free] = -1
        unmet = (free_index < 0) & (self.x[literal] != polarity)
        is_needed = np.bincount(owner[unmet], minlength=len(touched)) == 0
        is_free = free_index >= 0
        conditions = Triplets(owner[is_free], free_index[is_free], polarity[is_free])
        conditional = np.bincount(conditions.row, minlength=len(touched)) > 0
        low, high = propagated(
            rows.variable_lower[free],
            rows.variable_upper[free],
            terms.in_rows(is_needed & ~conditional),
            floor,
            ceiling,
        )
        if (low > high).any():
            return None
        # Drop the rows that the propagated bounds always satisfy.
        lowest, highest = terms.activity_range(low, high, len(touched))
        is_needed &= (lowest < floor) | (highest > ceiling)
        model = _model(
            low, high, terms.in_rows(is_needed), conditions.in_rows(is_needed), floor, ceiling, is_needed
        )
        return Submodel(model, free, low, high)


@dataclass(frozen=True)
class Triplets:
    """A sparse matrix in coordinate format: the row, column and value of each term, in any order."""

    row: Ints
    column: Ints
    value: Ints

    def in_rows(self, rows: Bools) -> Triplets:
        """Keep the terms of some rows."""
        is_selected = rows[self.row]
        return Triplets(self.row[is_selected], self.column[is_selected], self.value[is_selected])

    def activities(self, x: Ints, rows: int) -> Ints:
        """Return the value of each row at `x`; `rows` is the number of rows."""
        return _row_totals(self.row, self.value * x[self.column], rows)

    def activity_range(self, low: Ints, high: Ints, rows: int) -> tuple[Ints, Ints]:
        """Return the minimum and maximum activity of each row, given the bounds of the variables."""
        at_low, at_high = self.value * low[self.column], self.value * high[self.column]
        lowest, highest = np.minimum(at_low, at_high), np.maximum(at_low, at_high)
        return _row_totals(self.row, lowest, rows), _row_totals(self.row, highest, rows)


def propagated(low: Ints, high: Ints, terms: Triplets, floor: Ints, ceiling: Ints) -> tuple[Ints, Ints]:
    """Tighten variable bounds by propagating each row's minimum and maximum activity."""
    terms = Triplets(*(each[terms.value != 0] for each in (terms.row, terms.column, terms.value)))
    is_positive, size = terms.value > 0, np.abs(terms.value)
    for _ in range(PROPAGATION_PASSES):
        lowest, highest = terms.activity_range(low, high, len(floor))
        # How far each term's variable may move from its most favourable bound before its row is violated.
        slack_to_ceiling = (ceiling - lowest)[terms.row] // size
        slack_to_floor = (highest - floor)[terms.row] // size
        narrow_low, narrow_high = low.copy(), high.copy()
        np.minimum.at(
            narrow_high,
            terms.column,
            low[terms.column] + np.where(is_positive, slack_to_ceiling, slack_to_floor),
        )
        np.maximum.at(
            narrow_low,
            terms.column,
            high[terms.column] - np.where(is_positive, slack_to_floor, slack_to_ceiling),
        )
        done = (narrow_low == low).all() and (narrow_high == high).all()
        low, high = narrow_low, narrow_high
        if done or (low > high).any():
            break
    return low, high


def _row_totals(row: Ints, values: Ints, rows: int) -> Ints:
    """Add up integers by row, exactly."""
    total = np.zeros(rows, dtype=np.int64)
    np.add.at(total, row, values)
    return total


def _model(
    low: Ints, high: Ints, terms: Triplets, conditions: Triplets, floor: Ints, ceiling: Ints, is_needed: Bools
) -> cp_model.CpModel:
    """Build a CP-SAT model from the rows in the mask `is_needed`."""
    model = cp_model.CpModel()
    variables = model.proto.variables
    for pair in np.stack((low, high), axis=1).tolist():
        variables.add().domain.extend(pair)
    order = np.argsort(terms.row, kind="stable")
    column, value = terms.column[order].tolist(), terms.value[order].tolist()
    rows = np.flatnonzero(is_needed)
    first = np.searchsorted(terms.row[order], rows).tolist()
    end = np.searchsorted(terms.row[order], rows, side="right").tolist()
    enforcement: dict[int, list[int]] = {}  # by row; CP-SAT writes the negation of x as -x - 1
    literals = (conditions.row.tolist(), conditions.column.tolist(), conditions.value.tolist())
    for r, variable, polarity in zip(*literals, strict=True):
        enforcement.setdefault(r, []).append(variable if polarity else -variable - 1)
    # A limit near `MAX_LIMIT` was infinite before it was clipped and shifted.
    lowest = np.where(floor[rows] < -MAX_LIMIT // 2, LOWEST, floor[rows]).tolist()
    highest = np.where(ceiling[rows] > MAX_LIMIT // 2, HIGHEST, ceiling[rows]).tolist()
    for k, r in enumerate(rows.tolist()):
        constraint = model.proto.constraints.add()
        constraint.linear.vars.extend(column[first[k] : end[k]])
        constraint.linear.coeffs.extend(value[first[k] : end[k]])
        constraint.linear.domain.extend((lowest[k], highest[k]))
        if r in enforcement:
            constraint.enforcement_literal.extend(enforcement[r])
    return model
