"""Restrict the relaxation's `Program` to one tier, given the costs of the tiers above.

The tiers above become rows with those costs as limits, and the rows of the tiers below are inactive.
Variables that the limits rule out, and pods that cannot affect the tier, are fixed at zero.

The J variables and R rows are in this order (see `program`):

    variables:  placements (`n_pending`) | evictions | auxiliary | absent pods (from `first_absent`)
    rows:       unused row 0 | tiers | coupling rows | class rows | capacities

A *term* is one coefficient of a variable. It may stand for a row in each topology domain, so it names a first
row and a topology key. The terms of all variables are stored in one `Lists`, variable by variable.
"""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np

from ..kernel.master_state import FIRST_ROW
from ..kernel.search_state import NO_PRIORITY, NONE
from ..kernel.tables import Lists, concatenated_ranges, group_by

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from ..kernel.tables import FloatMatrix, FloatVector
    from .program import Program


class TierProgram:
    """The limits of the rows and variables for the `tier` below the `given` costs.

    Attributes
    ----------
    tight : dict
        The tiers above that have no slack, with their costs. Fixing variables relies on them.
    upper : int64[J]
        Zero for variables that these tiers rule out, and for pods that cannot help the tier.
    closed_rows : bool[R]
        The coupling rows that rule out some placements; see `_fix_variables`.
    absence_has_cost : bool[pending variables]
        Whether an absent pod costs in this tier or above.
    is_relevant : bool[pending variables]
        Whether it has such a cost, or placing it can help a pod that has.
    term_variable, row : int64[terms]
        Each term's variable, and its row. A placement's row depends on its node, so this has the one for node
        type 0.
    norms : float[R]
        Each row's typical coefficient.
    variables_by_tier : float[tiers + 1]
        The number of variables in each tier's row.
    """

    def __init__(self, program: Program, given: Sequence[int]) -> None:
        self.program = program
        self.tier = len(given) + 1
        self._first_coupling_row = program.first_coupling_row
        self._n_pending = program.n_pending
        self.term_variable = np.repeat(np.arange(len(program.upper)), np.diff(program.terms.start))
        first_row, key = program.terms.values.T
        domain = program.domain[key, program.node_type[self.term_variable]]
        self.row = np.where(domain < 0, 0, first_row + domain)  # without a domain: the unused row
        # The rows in which a term can be: for a placement, one for each domain of its key.
        is_placement = self.term_variable < self._n_pending
        n_domains = program.domain.max(axis=1, initial=-1).astype(np.int64) + 1
        self._span_start = np.where(is_placement, first_row, self.row)
        self._span_end = self._span_start + np.where(is_placement, n_domains[key], 1)
        self.tight = {
            t: int(cost) for t, cost in enumerate(given, start=1) if cost <= program.unavoidable_cost[t]
        }
        self.upper = program.upper.copy()
        self.closed_rows = self._fix_variables(self.limits(given))
        has_cost = np.zeros(len(self.upper), dtype=np.bool_)
        has_cost[self.term_variable[(self._span_start > 0) & (self._span_start <= self.tier)]] = True
        self.absence_has_cost = has_cost[program.first_absent :]
        is_relevant = self._relevant_variables(has_cost)
        self.upper[~is_relevant] = 0
        self.is_relevant = is_relevant[: self._n_pending]
        self.norms, self.variables_by_tier = self._scales()

    def limits(self, given: Sequence[int]) -> FloatVector:
        """Return the limit of each row."""
        limits = self.program.limit.copy()
        limits[1 : self.tier] = np.array(given, dtype=float) - self.program.unavoidable_cost[1 : self.tier]
        return limits

    def active_rows(self, *, patterns: bool) -> Bools:
        """Return the rows of a form of the master: class rows with `patterns`, and else capacity rows."""
        program, rows = self.program, np.arange(len(self.program.limit))
        active = (rows > 0) & ((rows <= self.tier) | (rows >= self._first_coupling_row))
        active[program.first_class_row : program.first_capacity_row] = self.absence_has_cost & patterns
        active[program.first_capacity_row :] = not patterns
        return active

    def terms_of(self, rows: Bools) -> tuple[Lists, FloatVector]:
        """Return the terms, and their coefficients, whose first row is among some rows."""
        terms = self.program.terms
        selected = rows[terms.values[:, FIRST_ROW]]
        start = np.concatenate(([0], np.cumsum(selected)))[terms.start]
        return Lists(start, terms.values[selected]), self.program.coefficients[selected]

    @cached_property
    def priorities(self) -> Ints:
        """Each pending pod's priority, and the lowest priority that may preempt each victim.

        Pricing evicts a victim only beside a new pod that may preempt it. It cannot see two kinds of pods:
        those that this tier leaves out, and those that it places only for another pod's affinity. If one of
        those could preempt a victim, the victim gets `NO_PRIORITY`, and so needs no preemptor.
        """
        program, n_pending = self.program, self._n_pending
        is_unseen = (self.upper[:n_pending] == 0) & (program.upper[:n_pending] > 0)
        is_unseen[program.supporter[program.supporter != NONE]] = True
        max_unseen_priority = program.priority[:n_pending][is_unseen].max(initial=NO_PRIORITY)
        priority = program.priority.copy()
        of_victims = priority[n_pending:]  # a view
        of_victims[of_victims <= max_unseen_priority] = NO_PRIORITY
        return priority

    @property
    def _staying_victims(self) -> tuple[Ints, Ints, Ints]:
        """The variables of the victims that must stay, with their node types and numbers of pods."""
        program, victims = self.program, self.program.victims.values
        staying = victims[self.upper[victims] == 0]
        return staying, program.node_type[staying], program.upper[staying]

    @cached_property
    def capacity(self) -> FloatMatrix:
        """The program's `capacity`, less the victims that must stay."""
        (staying, types, n_pods), capacity = self._staying_victims, self.program.capacity.copy()
        np.subtract.at(capacity, types, self.program.demand[staying] * n_pods[:, None])
        return capacity

    @cached_property
    def fixed_counts(self) -> Lists:
        """The program's `fixed_counts`, with the victims that must stay."""
        program, (staying, types, n_pods) = self.program, self._staying_victims
        # Each node rule of a staying victim adds an entry (rule, matching pods) to its node type.
        n_rules = np.diff(program.rules.start)[staying]
        rule, matches, _ = program.rules.values[concatenated_ranges(program.rules.start[staying], n_rules)].T
        new_entries = np.column_stack((rule, matches * n_pods.repeat(n_rules)))
        old_types = np.repeat(np.arange(program.n_types), np.diff(program.fixed_counts.start))
        entries = np.vstack((program.fixed_counts.values, new_entries))
        return group_by(np.append(old_types, types.repeat(n_rules)), entries, program.n_types)

    def activity_range(self, variables: Bools) -> tuple[Ints, Ints]:
        """Return bounds on what some variables can add to each row other than a capacity."""
        is_used = variables[self.term_variable] & (self._span_start < self.program.first_capacity_row)
        amounts = (self.program.coefficients * self.upper[self.term_variable] * is_used).astype(np.int64)
        changes = np.zeros((2, len(self.program.limit) + 1), dtype=np.int64)
        side = (amounts > 0).astype(np.int64)
        np.add.at(changes, (side, self._span_start), amounts)
        np.subtract.at(changes, (side, self._span_end), amounts)
        lowest, highest = changes.cumsum(axis=1)[:, :-1]
        return lowest, highest

    def _fix_variables(self, limits: FloatVector) -> Bools:
        """Fix evictions and auxiliary variables at zero if they have a positive term in a closed row.

        A row is *closed* if its limit is at most 0, and no variable that can still be positive has a negative
        term in it. Fixing variables can close further rows, so this repeats. Return `closed_rows`.
        """
        program = self.program
        rows = np.arange(len(limits))
        # These masks are by term.
        is_placement = self.term_variable < self._n_pending
        negative, positive = program.coefficients < 0, program.coefficients > 0
        above = (rows > 0) & (rows < self.tier)
        coupling = (rows >= self._first_coupling_row) & (rows < program.first_class_row)
        closable = (above | coupling) & (limits <= 0)
        closable[self._rows_of(is_placement & negative)] = False
        while True:
            is_unfixed = ~is_placement & (self.upper[self.term_variable] > 0)
            closed = closable.copy()
            closed[self.row[is_unfixed & negative]] = False
            fixed = self.term_variable[is_unfixed & positive & closed[self.row]]
            if not len(fixed):
                return np.asarray(closed & coupling & (limits == 0) & self._rows_of(is_placement & positive))
            self.upper[fixed] = 0

    def _rows_of(self, terms: Bools) -> Bools:
        """Return the mask of the rows in which some terms can be."""
        length = len(self.program.limit) + 1
        starts = np.bincount(self._span_start[terms], minlength=length)
        ends = np.bincount(self._span_end[terms], minlength=length)
        return np.asarray(np.cumsum(starts - ends)[:-1] > 0)

    def _relevant_variables(self, has_cost: Bools) -> Bools:
        """Return a mask of variables such that any solution stays one, at its cost, if the others become 0.

        A coupling row can be violated only if its limit is negative, or a relevant variable has a positive
        term in it. Every variable with a negative term in such a row is relevant too. This reads only the
        rows, so a new kind of row needs no declaration of the pods that it depends on.
        """
        program, rows = self.program, np.arange(len(self.program.limit))
        is_coupling = (rows >= self._first_coupling_row) & (rows < program.first_class_row)
        relevant = has_cost.copy()
        relevant[: self._n_pending] |= self.absence_has_cost
        relevant[program.supporter[program.supporter != NONE]] = True
        relevant[self._n_pending : program.first_auxiliary] = relevant[program.first_absent :] = True
        while True:
            raised = self._rows_of(relevant[self.term_variable] & (program.coefficients > 0))
            violable_before = np.append(0, np.cumsum(is_coupling & (raised | (program.limit < 0))))
            in_violable_row = violable_before[self._span_end] > violable_before[self._span_start]
            helpful = self.term_variable[in_violable_row & (program.coefficients < 0)]
            if relevant[helpful].all():
                return relevant
            relevant[helpful] = True

    def _scales(self) -> tuple[FloatVector, FloatVector]:
        """Return `norms` and `variables_by_tier`, with which the master scales each row's step size."""
        program, n_tier_rows = self.program, self._first_coupling_row
        norms = np.ones(len(program.limit))
        is_placement = self.term_variable < self._n_pending  # this mask and the following ones are by term

        # A capacity row: the root mean square of the demands of the pods that use the dimension.
        demand, pods = program.demand[: program.first_absent], program.upper[: program.first_absent]
        typical_demand = np.sqrt(np.maximum(pods @ demand**2, 1) / np.maximum(pods @ (demand > 0), 1))
        norms[program.first_capacity_row :] = np.repeat(typical_demand, program.n_types)

        # A coupling row: the largest coefficient of a pod.
        in_coupling_row = is_placement & (self.row >= n_tier_rows) & (self.row < program.first_class_row)
        np.maximum.at(norms, self.row[in_coupling_row], np.abs(program.coefficients[in_coupling_row]))

        # A tier's row: the root mean square of its coefficients.
        in_tier_row = self._span_start < n_tier_rows
        tiers = self._span_start[in_tier_row]
        squares = np.bincount(tiers, weights=program.coefficients[in_tier_row] ** 2, minlength=n_tier_rows)
        n_terms = np.bincount(tiers, minlength=n_tier_rows)
        norms[:n_tier_rows] = np.sqrt(np.maximum(squares, 1) / np.maximum(n_terms, 1))
        can_be_positive = self.upper[self.term_variable[in_tier_row]] > 0
        return norms, np.bincount(tiers[can_be_positive], minlength=n_tier_rows).astype(float)
