"""Bound a tier by the relaxation's program with integer variables.

Branching closes the gaps that gangs leave in the LP, which may start a fraction of a gang in each of several
racks. So only some node types, such as those of gangs, get `direct_columns`. The others are *outside*, as are
the variables that share no row but a tier's with those columns. One column for each shared row stands for the
activity of the outside, and *cuts* restrict these (a Benders decomposition). For any dual values y >= 0,

    Σ y · the activity of the outside >= the reduced costs of its cheapest patterns and variables.

In a row that only the outside has, the limit replaces that activity. The pods of spread constraints
are counted by zone even outside, so that their minima rise in whole steps.
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from .columns import unit_columns
from .direct_columns import DirectColumns
from .matrix import MatrixBuilder
from .slots import SlotSizes

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from ..kernel.tables import FloatVector
    from .columns import Columns
    from .master import Cut
    from .program import Program
    from .tier_program import TierProgram

# The first rounds of cuts close most of the gap. Later ones mainly slow down the LP of every branch.
_FOR_SMALL_FORM: Final = "max_cut_rounds_at_level_zero: 2 max_num_cuts: 300 symmetry_level: 2"
_FOR_LARGE_FORM: Final = "max_cut_rounds_at_level_zero: 5 new_constraints_batch_size: 200 add_rlt_cuts: false"
_LARGE_FORM: Final = 5_000  # columns
# A cut's dual values are multiplied by this, and rounded up.
_CUT_SCALE: Final = 2**14
# A cut with a larger coefficient is omitted, since it would not be exact.
_MAX_CUT_COST: Final = 2**24


class IntegerResult(NamedTuple):
    """A bound, a solution's triples (variable, node type, count), and whether more time would not help."""

    bound: int | None
    counts: Ints | None
    is_complete: bool


def count_pairs(program: Program, upper: Ints, types: Bools) -> int:
    """Count the pairs of a pending variable with a positive `upper` bound and one of its node `types`."""
    n_feasible_types = (program.allowed & types).sum(axis=1)[program.region]
    return int(n_feasible_types[upper[: program.n_pending] > 0].sum())


def _spreading_pods(tier_program: TierProgram, types: Bools) -> Columns:
    """Return a column for each zone of some node types, and each variable that can raise a minimum."""
    program, sizes = tier_program.program, SlotSizes(tier_program.program)
    is_raising = (program.coefficients < 0) & (program.terms.values[:, 0] < program.first_class_row)
    variables = np.unique(tier_program.term_variable[is_raising])
    pairs = []
    for variable in variables[sizes.has_slots[variables] & (tier_program.upper[variables] > 0)].tolist():
        usable = np.flatnonzero(program.allowed[program.region[variable]] & types)
        pairs += [(variable, each) for each in usable[np.unique(sizes.cell[usable], return_index=True)[1]]]
    return unit_columns(*np.array(pairs, dtype=np.int64).reshape(-1, 2).T)


class IntegerForm:
    """The solutions of a tier that cost less than a plan's `costs`, which end with that tier."""

    def __init__(
        self, tier_program: TierProgram, costs: Sequence[int], types: Bools, cuts: Sequence[Cut] = ()
    ) -> None:
        program, tier = tier_program.program, tier_program.tier
        self._tier_program, self._cost = tier_program, costs[-1]
        self._constant = int(program.unavoidable_cost[tier])  # the cost that no column has
        limits = tier_program.limits(costs[:-1])
        limits[tier] = self._cost - self._constant - 1
        self._matrix = matrix = MatrixBuilder(tier_program, limits)
        self._direct = DirectColumns(matrix, tier_program, types, tier_program.upper[: program.n_pending])
        if types.all():
            matrix.add_variables_of_no_node()
        else:
            self._by_zone = _spreading_pods(tier_program, ~types)
            self._zone_columns = matrix.add_columns(
                self._by_zone, tier_program.upper[self._by_zone.pattern[:, 0]]
            )
            matrix.add_entries(
                matrix.add_rows(tier_program.upper)[self._by_zone.pattern[:, 0]], self._zone_columns, 1
            )
            is_inside, is_shared = self._inside(matrix.used_rows())
            matrix.add_variables_of_no_node(is_inside)
            self._add_outside(types, is_inside, is_shared, limits, cuts)

    def solve(self, seconds: float, seed: int) -> IntegerResult:
        """Branch and cut."""
        matrix = self._matrix.build()
        settings = _FOR_LARGE_FORM if len(matrix.upper) > _LARGE_FORM else _FOR_SMALL_FORM
        result, values = matrix.solve(seconds, seed, settings)
        if result.infeasible:
            return IntegerResult(self._cost, None, is_complete=True)
        bound = None
        if result.bound is not None:
            step = int(self._tier_program.program.tier_granularity[self._tier_program.tier])
            bound = min(-(-(result.bound + self._constant) // step) * step, self._cost)
        counts = None if values is None else self._direct.counts(values)
        return IntegerResult(bound, counts, result.optimal or result.invalid)

    def _inside(self, rows: Bools) -> tuple[Bools, Bools]:
        """Return the variables of no node that some rows connect, and all rows that are then inside."""
        tiers, program = self._tier_program, self._tier_program.program
        is_link = (tiers.term_variable >= program.first_auxiliary) & (tiers.row >= program.first_coupling_row)
        variable, row = tiers.term_variable[is_link], tiers.row[is_link]
        is_inside = np.zeros(len(program.upper), dtype=np.bool_)
        while len(reached := variable[rows[row] & ~is_inside[variable]]):
            is_inside[reached] = True
            rows[row[is_inside[variable]]] = True
        rows[: program.first_coupling_row] = True
        return is_inside, rows & tiers.active_rows(patterns=True)

    def _add_outside(
        self, types: Bools, is_inside: Bools, is_shared: Bools, limits: FloatVector, cuts: Sequence[Cut]
    ) -> None:
        """Add the outside's activity in each shared row, counted from its lowest value, and the cuts."""
        tier_program, program, matrix = self._tier_program, self._tier_program.program, self._matrix
        is_outside, victims = ~is_inside, slice(program.n_pending, program.first_auxiliary)
        is_outside[: program.n_pending] = program.may_use(~types)
        is_outside[victims] = ~types[program.node_type[victims]]
        is_outside[self._by_zone.pattern[:, 0]] = False
        lowest, highest = tier_program.activity_range(is_outside)
        rows = np.flatnonzero(is_shared & (lowest < highest))
        columns = matrix.add_activities(rows, lowest[rows], highest[rows])
        self._constant += int(lowest[tier_program.tier])
        for cut in cuts:
            terms = (
                cut.by_type[~types],
                cut.by_variable[is_outside],
                -cut.prices * np.where(is_shared, lowest, limits),
            )
            minimum = math.fsum(np.concatenate(terms).tolist()) - cut.error
            costs = np.append(cut.prices[rows], self._by_zone.costs(program, cut.prices))
            if np.abs(costs).max(initial=0) > _MAX_CUT_COST:
                continue
            row = matrix.add_rows([-math.floor(_CUT_SCALE * minimum)])
            matrix.add_entries(
                row, np.append(columns, self._zone_columns), -np.ceil(_CUT_SCALE * costs).astype(np.int64)
            )
