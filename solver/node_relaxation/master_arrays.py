"""Allocate the arrays with which the compiled kernel solves one form of the master (`master`).

In the *pattern form*, a column is the pods of one node, and the columns of a node type form a *block*. In the
*linear form*, a column is one pod on a node type, or without a node, and the columns of a class form a block.
`solver.kernel.master_state` describes each array.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import numpy as np

from ..kernel import master_state as layout
from ..kernel.master_state import MasterArrays
from ..kernel.search_state import NONE

if TYPE_CHECKING:
    from ...framework.definitions.arrays import Bools, Ints
    from .tier_program import TierProgram

MAX_DUAL: Final = 1e4
"""Dual values are capped, so that they stay finite if the columns so far allow no solution."""
PATTERNS_PER_PASS: Final = 128
"""The patterns that one sequential pass of pricing seeks, if there are fewer node types than that."""

# The total gain, in units of the tier, that the knapsacks need not search for. The bound allows for it.
_TOLERANCE: Final = 0.005
# Slots of the knapsack's table of visited patterns. Its profit table has twice as many entries.
_VISITED: Final = 2**16
# The mean entries of a new column that the buffer holds. Columns beyond that are dropped.
_ENTRIES_PER_COLUMN: Final = 64
# The most entries of a node whose cards are searched one by one, and the mean cells of the table for each.
_CARD_ENTRIES: Final = 2_048
_CELLS_PER_ENTRY: Final = 128


def _integers(*shape: int) -> Ints:
    return np.zeros(shape, dtype=np.int64)


def _free_variables(tier_program: TierProgram, *, patterns: bool) -> Ints:
    """Return the variables that belong to no block, and that can be positive."""
    program = tier_program.program
    # The variables are placements, evictions, auxiliary variables and absent pods, in this order.
    is_free = np.zeros(len(program.upper), dtype=np.bool_)
    is_free[program.first_auxiliary : program.first_absent] = True
    if patterns:  # evictions are part of the patterns, and absent pods are not
        is_free[program.first_absent :] = tier_program.absence_has_cost
    else:  # the other way round
        is_free[program.n_pending : program.first_auxiliary] = True
    return np.flatnonzero(is_free & (tier_program.upper > 0))


def allocate(tier_program: TierProgram, active_rows: Bools, seed: int, *, patterns: bool) -> MasterArrays:
    """Return the arrays of the pattern form or the linear form, without any column."""
    program, upper = tier_program.program, tier_program.upper
    capacity, fixed_counts = tier_program.capacity, tier_program.fixed_counts
    terms, coefficients = tier_program.terms_of(active_rows)
    n_rows, n_variables, n_dimensions = len(program.limit), len(upper), capacity.shape[1]
    n_blocks = program.n_types if patterns else program.n_pending
    # Pricing adds a column to each block. The linear form adds one more for each node type.
    max_new_columns = n_blocks + (PATTERNS_PER_PASS if patterns else program.n_types)
    n_slots = _VISITED if patterns else 1
    # A knapsack has an item for each variable. If b pods need another pod on their node, it has an item for
    # each number of them with that pod. Those b items hold 2 + ... + (b + 1) <= b * (b + 1) pods.
    bundles = upper[program.supporter != NONE]
    max_items = n_variables + int(bundles.sum())
    max_pods = int(upper[: program.first_auxiliary].sum() + bundles @ (bundles + 1)) + 1  # and a preemptor
    bins = program.bins
    n_cards, n_states = bins.card_state.shape[1], bins.successor.shape[1]
    n_entries = _CARD_ENTRIES if patterns and n_cards else 0
    scalars = _integers(layout.N_SCALARS)
    scalars[layout.MASTER_SEED] = seed
    return MasterArrays(
        # The program.
        has_patterns=patterns,
        n_pending=program.n_pending,
        tolerance=_TOLERANCE / len(program.type_of_node),  # for each node
        terms=terms,
        coefficients=coefficients,
        domain=program.domain,
        node_type=program.node_type,
        upper=upper,
        demand=program.demand,
        capacity=capacity,
        allowed=program.allowed,
        region=program.region,
        victims=program.victims,
        rules=program.rules,
        rule_limit=program.rule_limit,
        rule_key=program.rule_key,
        fixed_counts=fixed_counts,
        priority=tier_program.priorities,
        supporter=program.supporter,
        region_without_supporter=program.region_without_supporter,
        **bins._asdict(),
        # The solution.
        penalty=np.zeros(n_rows),
        max_dual=np.where(active_rows, MAX_DUAL, 0.0),
        multiplier=np.zeros(n_rows),
        unclipped_dual=np.zeros(n_rows),
        price=np.zeros(n_rows),
        activity=np.zeros(n_rows),
        released=np.zeros(n_rows),
        available=np.zeros(0),
        concavity=0.0,
        free_variables=_free_variables(tier_program, patterns=patterns),
        value=np.zeros(n_variables),
        # The columns, which `Master.solve_restricted` supplies.
        pattern_start=_integers(0),
        pattern=_integers(0, 2),
        column_type=_integers(0),
        weight=np.zeros(0),
        block_start=_integers(0),
        entry_start=np.zeros(0, dtype=np.uint32),
        entry_row=np.zeros(0, dtype=np.uint32),
        entry_value=np.zeros(0),
        # The results of pricing.
        block_cost=np.zeros(n_blocks),
        block_gap=np.zeros(n_blocks),
        free_variable_cost=np.zeros(n_variables),
        new_block=_integers(max_new_columns + 1),
        new_type=_integers(max_new_columns + 1),
        new_weight=np.zeros(max_new_columns),
        new_start=_integers(max_new_columns + 1),
        new_pattern=_integers(_ENTRIES_PER_COLUMN * max_new_columns + n_variables, 2),
        # Scratch space.
        scalars=scalars,
        row_scratch=np.zeros(n_rows),
        type_cost=np.zeros(program.n_types),
        touched_rows=_integers(n_rows),
        profit=np.zeros(n_variables),
        items=_integers(max_items, layout.N_ITEM_COLUMNS),
        item_demand=np.zeros((max_items, n_dimensions)),
        item_values=np.zeros((max_items, layout.N_VALUE_COLUMNS)),
        order=_integers(max_items),
        prefix_sums=np.zeros((max_items + 1, 2)),
        stack=_integers(max_pods),
        current_pattern=_integers(max_pods),
        best_pattern=_integers(max_pods),
        in_pattern=_integers(n_variables),
        spare=np.zeros(n_dimensions),
        by_dimension=np.zeros((layout.N_DIMENSION_ROWS, n_dimensions)),
        basis=_integers(n_dimensions),
        inverse=np.zeros((n_dimensions, n_dimensions)),
        visited=_integers(n_slots, layout.N_VISIT_COLUMNS),
        visited_profit=np.zeros(n_slots),
        profit_table=np.zeros(max(2 * n_slots, n_entries * max(n_states, _CELLS_PER_ENTRY))),
        is_rule_breakable=np.zeros(len(program.rule_limit), dtype=np.bool_),
        rule_counts=_integers(len(program.rule_limit), 2),
        entries=_integers(n_entries, layout.N_ENTRY_COLUMNS),
        entry_values=np.zeros((n_entries, layout.N_ENTRY_VALUES)),
        by_card=_integers(layout.N_CARD_ROWS, n_cards + 1),
        card_free=np.zeros((n_cards + 1, bins.use_amounts.shape[1])),
        card_gain=np.zeros(n_cards),
        card_profit=np.zeros((n_cards, n_states)),
    )
