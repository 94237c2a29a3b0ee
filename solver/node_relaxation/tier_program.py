"""Restrict the relaxation's `Program` to one tier, given the costs of the tiers above.

The tiers above become rows with those costs as limits, and the rows of the tiers below are inactive.
Variables that the limits rule out, and pods that cannot affect the tier, are fixed at zero. Row t belongs to
tier t, and row 0 is unused. Array shapes use J for variables, R for rows and T for tiers.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ..kernel.search_state import NO_PRIORITY, NONE
from ..kernel.tables import Lists, group_by, ranges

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
    absence_has_cost : bool[pending variables]
        Whether an absent pod costs in this tier or above.
    term_variable, row : int64[terms]
        Each term's variable, and its row if that variable has a fixed column.
    norms : float[R]
        Each row's typical coefficient.
    tier_sizes : float[T]
        The number of variables in each tier's row.
    """

    def __init__(self, program: Program, given: Sequence[int]) -> None:
        self.program = program
        self.tier = len(given) + 1
        self._n_tiers, self._n_pending = len(program.unavoidable_cost), len(program.classes)
        self.term_variable = np.repeat(np.arange(len(program.upper)), np.diff(program.terms.start))
        offset = program.domain[program.terms.values[:, 1], program.node_type[self.term_variable]]
        self.row = np.where(offset < 0, 0, program.terms.values[:, 0] + offset)
        self.tight = {
            t: int(cost) for t, cost in enumerate(given, start=1) if cost <= program.unavoidable_cost[t]
        }
        self.upper = program.upper.copy()
        self._fix_variables(self.limits(given))
        costly = np.zeros(len(self.upper), dtype=np.bool_)
        costly[self.term_variable[(self.row > 0) & (self.row <= self.tier)]] = True
        self.absence_has_cost = costly[program.first_absent :]
        self._drop_irrelevant_pods()
        self.norms, self.tier_sizes = self._scales()

    def limits(self, given: Sequence[int]) -> FloatVector:
        """Return the limit of each row."""
        limits = self.program.limit.copy()
        limits[1 : self.tier] = np.array(given, dtype=float) - self.program.unavoidable_cost[1 : self.tier]
        return limits

    def active_rows(self, *, patterns: bool) -> Bools:
        """Return the rows of one form of the master."""
        program, rows = self.program, np.arange(len(self.program.limit))
        active = (rows > 0) & ((rows <= self.tier) | (rows >= self._n_tiers))
        active[program.first_class_row : program.first_capacity_row] = self.absence_has_cost & patterns
        active[program.first_capacity_row :] = not patterns
        return active

    def terms_of(self, rows: Bools) -> tuple[Lists, FloatVector]:
        """Return the terms, and their coefficients, whose first row is among some rows."""
        terms = self.program.terms
        selected = rows[terms.values[:, 0]]
        start = np.concatenate(([0], np.cumsum(selected)))[terms.start]
        return Lists(start, terms.values[selected]), self.program.coefficients[selected]

    def priorities(self) -> Ints:
        """Return the program's priorities, with the preemptor rule waived where pricing cannot enforce it.

        Pricing does not see the pods that this tier omits, and sees a supporter only in profitable bundles.
        A victim that one of those could preempt gets `NO_PRIORITY`, so it needs no preemptor.
        """
        priority, pending = self.program.priority.copy(), slice(self._n_pending)
        ignored = (self.upper[pending] == 0) & (self.program.upper[pending] > 0)
        ignored[self.program.supporter[self.program.supporter != NONE]] = True
        victims = priority[self._n_pending :]
        victims[victims <= priority[pending][ignored].max(initial=NO_PRIORITY)] = NO_PRIORITY
        return priority

    def capacity_and_fixed_counts(self) -> tuple[FloatMatrix, Lists]:
        """Return the program's `capacity` and `fixed_counts`, updated for the victims that must stay."""
        program, victims = self.program, self.program.victims.values
        staying = victims[self.upper[victims] == 0]
        homes, pods = program.node_type[staying], program.upper[staying]
        capacity = program.capacity.copy()
        np.subtract.at(capacity, homes, program.demand[staying] * pods[:, None])
        counts = np.diff(program.rules.start)[staying]
        links = program.rules.values[ranges(program.rules.start[staying], counts)]
        types = np.repeat(np.arange(len(capacity)), np.diff(program.fixed_counts.start))
        # A link is (rule, whether the victim matches, whether it carries).
        victim_counts = np.column_stack((links[:, 0], links[:, 1] * pods.repeat(counts)))
        rows = np.vstack((program.fixed_counts.values, victim_counts))
        return capacity, group_by(np.append(types, homes.repeat(counts)), rows, len(capacity))

    def _fix_variables(self, limits: FloatVector) -> None:
        """Fix evictions and auxiliary variables at zero if they have a positive term in a closed row.

        A row is *closed* if its limit is at most 0, and no variable that can still be positive has a negative
        term in it. Fixing variables can close further rows, so this repeats.
        """
        program = self.program
        rows = np.arange(len(limits))
        # These masks are by term.
        is_placement = self.term_variable < self._n_pending
        negative, positive = program.coefficients < 0, program.coefficients > 0
        above = (rows > 0) & (rows < self.tier)
        coupling = (rows >= self._n_tiers) & (rows < program.first_class_row)
        closable = (above | coupling) & (limits <= 0)
        closable[self._rows_of(is_placement & negative)] = False
        while True:
            is_unfixed = ~is_placement & (self.upper[self.term_variable] > 0)
            closed = closable.copy()
            closed[self.row[is_unfixed & negative]] = False
            fixed = self.term_variable[is_unfixed & positive & closed[self.row]]
            if not len(fixed):
                return
            self.upper[fixed] = 0

    def _rows_of(self, terms: Bools) -> Ints:
        """Return the rows of some terms on any node type."""
        first, key = self.program.terms.values[terms].astype(np.int64).T
        first, unique = np.unique(first, return_index=True)
        n_domains = self.program.domain.max(axis=1, initial=-1).astype(np.int64) + 1
        return ranges(first, n_domains[key[unique]])

    def _drop_irrelevant_pods(self) -> None:
        """Leave out the pods of lower tiers, unless placing them can let other pods be placed."""
        helpful = self.absence_has_cost | self.program.enables_others
        self.upper[: self._n_pending] *= helpful

    def _scales(self) -> tuple[FloatVector, FloatVector]:
        """Return `norms` and `tier_sizes`, with which the master scales its penalties.

        The norm of a capacity or tier row is the root mean square of its coefficients. That of a coupling row
        is the largest coefficient of a pod.
        """
        program, tiers = self.program, self._n_tiers
        norms = np.ones(len(program.limit))
        demand, pods = program.demand[: program.first_absent], program.upper[: program.first_absent]
        typical = np.sqrt(np.maximum(pods @ demand**2, 1) / np.maximum(pods @ (demand > 0), 1))
        norms[program.first_capacity_row :] = np.repeat(typical, len(program.capacity))
        of_pods = (
            (self.term_variable < self._n_pending)
            & (self.row >= tiers)
            & (self.row < program.first_class_row)
        )
        np.maximum.at(norms, self.row[of_pods], np.abs(program.coefficients[of_pods]))
        in_tier = (self.row < tiers) & (self.term_variable >= self._n_pending)
        rows = self.row[in_tier]
        squares = np.bincount(rows, program.coefficients[in_tier] ** 2, tiers)
        norms[:tiers] = np.sqrt(np.maximum(squares, 1) / np.maximum(np.bincount(rows, minlength=tiers), 1))
        return norms, np.bincount(rows, self.upper[self.term_variable[in_tier]] > 0, tiers).astype(float)
