"""The arrays of the compiled node relaxation, which `solver.node_relaxation` builds.

The relaxation is a linear program whose rows all have the form `activity <= limit`. The objective is a row
too, with a constant dual value of 1. It is solved by column generation:

- `master` solves the program over the known columns, by the augmented Lagrangian method.
- `knapsack` *prices* a node type: it searches for a *pattern* with a negative reduced cost. A pattern is the
  pods to place and to evict on one node, and a *node type* is a set of equivalent nodes.

A *block* is a set of columns whose weights have a constant sum. With patterns, a block is a node type, and
the sum is its number of nodes. In the simpler *linear form*, a block is a pending variable, each column puts
one of its pods on a node type, and the sum is its number of pods.

A constraint by topology domain, such as "at most 3 of these pods in each zone", has one row for each domain.
A variable's *term* names the first of these rows and the topology *key*; the domain of the node type under
that key is the offset. A *node rule* is such a constraint within one node (`node_rules`): the pods that have
it *carry* it, and those that it counts *match* it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from .tables import (
        BoolMatrix,
        BoolVector,
        FloatMatrix,
        FloatVector,
        IndexVector,
        IntMatrix,
        IntVector,
        Lists,
        RowLists,
        SmallMatrix,
    )

# Entries of `MasterArrays.scalars`.
MASTER_SEED: Final = 0  # the state of the random number generator
WORK: Final = 1  # a deterministic measure of the effort so far; loops add estimates of their relative cost
NEW_COLUMNS: Final = 2  # the number of columns in the `new_*` arrays
SEARCHES: Final = 3  # the number of the current knapsack search; older entries of `visited` are stale
BEST_LENGTH: Final = 4  # the number of entries in `best_pattern`
SAMPLE_SIZE: Final = 5  # the pending variables that a knapsack draws, unless it needs a bound
N_SCALARS: Final = 6

# Columns of the small tables.
FIRST_ROW, TERM_KEY = range(2)  # `terms`
PATTERN_VARIABLE, PATTERN_COUNT = range(2)  # `pattern` and `new_pattern`
RULE, MATCHES, CARRIES = range(3)  # `rules`; the last two hold 0 or 1
FIXED_RULE, FIXED_MATCHING = range(2)  # `fixed_counts`
MATCHING, CARRIERS = range(2)  # `rule_counts`
HOLDING, HOLDING_CARD, HOLDER, HOLDING_USE, HOLDING_PODS = range(5)  # `holders`
FIRST_OPTION, END_OF_OPTIONS, REQUEST_COPIES, MAY_REPEAT = range(4)  # `requests`
OPTION_CARD, OPTION_USE = range(2)  # `options`

# Columns of `items`. An *item* of the knapsack is a kind of pod, or a *bundle*: some pods together with the
# pod that their affinity needs on the node.
VARIABLE: Final = 0
BUNDLED: Final = 1  # in a bundle, the number of the variable's pods; else 0
COPIES: Final = 2  # the most copies of the item that fit the node
TAKEN: Final = 3  # the copies in the current pattern
LP_STATUS: Final = 4  # in the knapsack's LP: 1 at the lower bound, -1 at the upper, and 0 in the basis
CONSTRAINED: Final = 5  # 1 if a node rule may limit the item
CODE: Final = 6  # what one copy adds to a pattern's code, a number that identifies its use of the node
PARTS: Final = 7  # its entries in the current pattern (`card_entries`)
REQUEST: Final = 8  # its row of `requests`
N_PARTS: Final = 9  # the entries that make up one copy
ALL_COPIES: Final = 10  # `COPIES`, while a search has lowered that
N_ITEM_COLUMNS: Final = 11

# Columns of `item_values`. Size is the demand as one number, and efficiency is the profit per size.
PROFIT, SIZE, EFFICIENCY, N_VALUE_COLUMNS = range(4)
# Columns of `prefix_sums`.
PROFIT_SUM, SIZE_SUM = range(2)

# Rows of `by_dimension`.
UNIT: Final = 0  # the greatest common divisor of the items' demands
CAPACITY: Final = 1  # the node's capacity, rounded down to that unit
FREE: Final = 2  # what the current pattern leaves of it
DUAL: Final = 3  # its dual value in the knapsack's LP
BASIC_VALUE: Final = 4  # by row of that LP: the value of the basic variable
DIRECTION: Final = 5  # by row of that LP: how fast that value falls as the entering variable rises
SHORTAGES: Final = 6  # how often it ran out in `card_search`
PREPAID: Final = 7  # what `FREE` has been charged there for parts that are still missing
N_DIMENSION_ROWS: Final = 8

# Columns of `entries` and `entry_values` (`card_entries`). A declined entry leads to its `ENTRY_SKIP`. The
# entries of a victim that holds several cards alone have an `ENTRY_ORDINAL`. The search records the decision
# before an entry, whether it is taken, its card's state before, and the bound of the untried branch.
ENTRY_ITEM, ENTRY_CARD, ENTRY_USE, ENTRY_SKIP, ENTRY_ORDINAL = range(5)
ENTRY_PREVIOUS, ENTRY_TAKEN, ENTRY_STATE, N_ENTRY_COLUMNS = range(5, 9)
ENTRY_PROFIT, ENTRY_OTHER_BOUND, N_ENTRY_VALUES = range(3)
# Rows of `by_card`: the state without victims, and with the current pattern.
FIRST_STATE, STATE, N_CARD_ROWS = range(3)

# Columns of `visited`: the search that wrote the entry, the code of a pattern, and how far in the order
# of the items the search had come.
VISIT_SEARCH, VISIT_CODE, VISIT_PROGRESS, N_VISIT_COLUMNS = range(4)


class MasterArrays(NamedTuple):
    """A linear program whose columns are generated, with the state of its solution.

    R counts rows, J variables, B node types and D capacity dimensions. The first variables place pending
    pods. Then come the evictions of each victim class, and auxiliary variables.
    """

    # The program.
    has_patterns: bool  # False in the linear form
    n_pending: int  # the number of variables that place pending pods
    tolerance: float  # a knapsack ignores gains below this, and its bound is weakened by as much
    terms: RowLists  # by variable: (first row, key)
    coefficients: FloatVector  # float, parallel to `terms.values`
    domain: SmallMatrix  # [keys, B]: the domain of a node type under each topology key; -1 if it has none
    node_type: IntVector  # [J]: where a victim class runs; 0 for other variables
    upper: IntVector  # [J]: upper bounds
    demand: FloatMatrix  # float[J, D]
    capacity: FloatMatrix  # float[B, D], less the usage of the victims that must stay
    allowed: BoolMatrix  # bool[any, B]: sets of node types, called regions
    region: IntVector  # [pending variables]: the row of `allowed` that passes the static filters
    victims: Lists  # by node type: its eviction variables
    rules: RowLists  # by variable: (node rule, matches, carries)
    rule_limit: IntVector  # [rules]: the most matching pods on a node that has a carrier
    rule_key: IntVector  # [rules]: a rule does not apply to nodes without this topology key
    fixed_counts: RowLists  # by node type: (rule, matching pods that run in every plan)
    priority: IntVector  # [J]: a pending pod's priority; for a victim, the lowest that may preempt it
    # A pod's affinity may need another pending pod, its *supporter*, on the same node.
    supporter: IntVector  # [J]: the supporter's variable, or NONE
    region_without_supporter: IntVector  # [J]: the row of `allowed` where running pods satisfy that affinity
    # The devices, as in `solver.node_relaxation.bins`.
    layout: IntVector
    shape: IntVector
    request_of: IntMatrix
    requests: IntMatrix
    options: IntMatrix
    n_holdings: IntVector
    holders: RowLists
    n_cards: IntVector
    card_capacity: FloatMatrix
    card_state: IntMatrix
    use_amounts: FloatMatrix
    successor: IntMatrix

    # The dual values, each float[R]. `master` explains how they relate.
    penalty: FloatVector  # the weight of a row's squared violation; 0 keeps its dual value constant
    max_dual: FloatVector  # 0 for a row that is switched off
    multiplier: FloatVector  # the dual values at the end of the last sweep
    unclipped_dual: FloatVector  # multiplier + penalty * (activity - limit)
    price: FloatVector  # the dual values that pricing uses

    # The rows in the latest solution, each float[R].
    activity: FloatVector
    released: FloatVector  # what the columns' negative entries add to the limit, and what free variables can

    # What a dive adds. With either, the dual values give no bound.
    available: FloatVector  # float[R], or empty: the most that the pods of one variable on one node may use
    concavity: float  # a column is cheaper by this much for each unit of its weight, up to 1

    # The variables that belong to no block. Besides the auxiliary ones, they count the absent pods in the
    # pattern form, and the evictions in the linear form.
    free_variables: IntVector
    value: FloatVector  # float[J]: their values

    # The columns, sorted by block.
    pattern_start: IntVector  # [columns + 1]: where each column starts in `pattern`
    pattern: IntMatrix  # [any, 2]: (variable, count)
    column_type: IntVector  # [columns]: the node type
    weight: FloatVector  # float[columns]: the column's value in the solution
    block_start: IntVector  # [blocks + 1]: the first column of each block
    entry_start: IndexVector  # [columns + 1]: with the next two, the matrix in compressed sparse columns
    entry_row: IndexVector
    entry_value: FloatVector

    # The results of pricing.
    block_cost: FloatVector  # float[blocks]: the cheapest column's cost; after pricing, a lower bound
    block_gap: FloatVector  # float[blocks]: after pricing, the best known column's distance from that bound
    free_variable_cost: FloatVector  # float[J]: the reduced costs, in the order of `free_variables`
    new_block: IntVector  # with the next four, the columns that pricing found, laid out like those above
    new_type: IntVector
    new_weight: FloatVector
    new_start: IntVector
    new_pattern: IntMatrix

    # Scratch space.
    scalars: IntVector
    row_scratch: FloatVector  # float[R], zero between calls
    type_cost: FloatVector  # float[B]: one variable's reduced cost on each node type
    touched_rows: IntVector  # [R]: the rows at which `row_scratch` is not zero

    # Scratch space of the knapsack.
    profit: FloatVector  # float[J]: of a new pod on the node, or of a victim that stays
    items: IntMatrix
    item_demand: FloatMatrix  # float[items, D]
    item_values: FloatMatrix
    order: IntVector  # [items]: the items in the order of branching
    prefix_sums: FloatMatrix  # float[items + 1, 2]: totals over all copies of the first k items of `order`
    stack: IntVector  # the position in `order` of each copy taken
    current_pattern: IntVector  # the variable of each pod on the node, staying victims included
    best_pattern: IntVector  # the same for the best pattern
    in_pattern: IntVector  # [J]: the number of pods of each variable in a pattern; zero between calls
    spare: FloatVector  # float[D]: the capacity that `current_pattern` leaves
    by_dimension: FloatMatrix  # float[N_DIMENSION_ROWS, D]
    basis: IntVector  # [D]: of the knapsack's LP
    inverse: FloatMatrix  # float[D, D]: of that basis
    visited: IntMatrix  # a hash table of the patterns searched so far, whose size is a power of two
    visited_profit: FloatVector  # the profit of each entry
    profit_table: FloatVector  # see `knapsack_bounds.fill_table`
    is_rule_breakable: BoolVector  # bool[rules]: whether the items in `order` can break it
    rule_counts: IntMatrix  # [rules, 2]: the matching pods and the carriers on the node
    entries: IntMatrix
    entry_values: FloatMatrix
    by_card: IntMatrix  # [N_CARD_ROWS, cards + 1]
    card_free: FloatMatrix  # float[cards + 1, meters]: what the current pattern leaves
    card_gain: FloatVector  # float[cards]: a card's gain from new pods
    card_profit: FloatMatrix  # float[cards, states]: a bound on a card's profit
