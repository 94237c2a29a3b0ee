"""The arrays of the compiled node relaxation, which `solver.node_relaxation` builds.

The relaxation is solved by column generation. `master` solves the linear program over the known columns, and
`knapsack` *prices* a node type: it searches for a *pattern*, the pods to place and evict on one node, with a
negative reduced cost. A *node type* is a set of equivalent nodes.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from .tables import (
        BoolMatrix,
        FloatMatrix,
        FloatVector,
        IntMatrix,
        IntVector,
        Lists,
        RowLists,
        SmallMatrix,
    )

# Entries of `MasterArrays.scalars`.
MASTER_SEED: Final = 0  # the state of the random number generator
WORK: Final = 1  # a deterministic measure of the effort so far
NEW_COLUMNS: Final = 2  # the number of columns in the `new_*` arrays
SEARCHES: Final = 3  # the number of the current knapsack search; older entries of `visited` are stale
BEST_LENGTH: Final = 4  # the number of entries in `best_pattern`


class MasterArrays(NamedTuple):
    """A linear program whose columns are generated, with the state of its solution.

    R counts rows, J variables, B node types and D dimensions. The first variables place pending pods. The
    others have a fixed column: evictions, then auxiliary variables. A generated column belongs to a block,
    and is a pattern of variables on one node type.
    """

    # The program.
    n_pending: int  # the number of variables that place pending pods
    tolerance: float  # gains that a knapsack need not search for; its bound includes them
    terms: RowLists  # by variable: (first row, key); the row is offset by the domain of the node type
    coefficients: FloatVector  # float, parallel to `terms.values`
    domain: SmallMatrix  # [keys, B]
    node_type: IntVector  # [J]: of an eviction; 0 for other variables
    upper: IntVector  # [J]: upper bounds
    demand: FloatMatrix  # float[J, D]
    capacity: FloatMatrix  # float[B, D], without the victims that must stay
    region: IntVector  # [pending variables]: the row of `allowed`
    allowed: BoolMatrix  # bool[regions, B]: the node types that pass the static filters
    victims: Lists  # by node type: its eviction variables
    rules: RowLists  # by variable: (rule, whether it matches, whether it carries)
    rule_limit: IntVector  # [rules]
    rule_key: IntVector  # [rules]: a rule does not apply outside the domains of its key
    fixed_counts: RowLists  # by node type: (rule, matching pods that stay)
    priority: IntVector  # [J]: as a preemptor; for a victim, the lowest that its node's preemptor may have
    supporter: IntVector  # [J]: the only pending variable that satisfies a pod's affinity by node, or NONE
    region_without_supporter: (
        IntVector  # [J]: the row of `allowed` with the nodes on which it needs no supporter
    )

    # The master problem: its dual values, free variables and columns.
    penalty: FloatVector  # float[R]: 0 keeps a row's dual value constant
    max_dual: FloatVector  # float[R]
    multiplier: FloatVector  # float[R]
    unclipped_dual: FloatVector  # float[R]: multiplier + penalty * (activity - limit), before clipping
    price: FloatVector  # float[R]: the dual values that pricing uses
    free_variables: IntVector  # the variables that belong to no block
    value: FloatVector  # float[J]: the values of the free variables
    pattern_start: IntVector  # [columns + 1]
    pattern: IntMatrix  # [any, 2]: (variable, count)
    column_type: IntVector  # [columns]: the node type
    weight: FloatVector  # float[columns]
    block_start: IntVector  # [blocks + 1]
    entry_start: IntVector  # [columns + 1]: with the next two, the matrix in compressed sparse columns
    entry_row: IntVector
    entry_value: FloatVector

    # The results of pricing.
    block_cost: FloatVector  # float[blocks]: the cheapest column's cost; after pricing, a lower bound
    block_gap: FloatVector  # float[blocks]: after pricing, the best known column's distance from that bound
    new_block: IntVector  # [blocks]: the columns that pricing found, laid out like the others
    new_type: IntVector
    new_weight: FloatVector
    new_start: IntVector
    new_pattern: IntMatrix

    # Scratch space, mostly for the knapsack.
    scalars: IntVector
    row_scratch: FloatVector  # float[R], zero between calls
    touched: IntVector  # [R]
    items: IntMatrix  # [items, 6]: variable, copies, copies taken, best node type, code, bundled pods
    item_demand: FloatMatrix  # float[items, D]
    item_values: FloatMatrix  # float[items + 1, 5]: profit, size, efficiency, prefix sums of the first two
    order: IntVector  # [items]: the items in the order of branching
    stack: IntVector  # the position in `order` of each copy taken
    profit: FloatVector  # float[J]: of a new pod on the node, or of a victim that stays
    candidate: IntVector  # the variable of each pod of the current pattern, staying victims included
    best_pattern: IntVector  # the same for the best pattern
    in_pattern: IntVector  # [J]: the number of those pods; zero between calls
    spare: FloatVector  # float[D]: the capacity that a candidate leaves
    residual: FloatMatrix  # float[6, D]: the knapsack's vectors by dimension
    basis: IntVector  # [D]: of the knapsack's LP
    inverse: FloatMatrix  # float[D, D]
    visited: IntMatrix  # [2^k, 3]: search, code, and the items that were left
    visited_profit: FloatVector
    rule_counts: IntMatrix  # [rules, 2]: matching pods and carriers
