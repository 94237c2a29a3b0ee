"""The arrays of one compiled local search. `solver.local.state` builds them."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from .tables import (
        BoolMatrix,
        BoolVector,
        FloatMatrix,
        FloatVector,
        IntMatrix,
        IntVector,
        Lists,
        RowLists,
        SmallMatrix,
    )

NONE: Final = -1
"""No item, class or node. As an index it selects the row of zeros that ends `demand` and `load`."""

SUBSET_SIZE: Final = 12

NO_PRIORITY: Final = -(2**62)

# Entries of `SearchArrays.scalars`.
SEED, STEPS, MOVES, OVERLOADED, LOGGED, JOURNALLED, OVERFLOW, WEIGHTED, CARDS, CHAIN, RELOCATING = range(11)
EXTRA_MOVES: Final = 11  # the running pods that one insertion may take off their nodes
N_SCALARS: Final = 12

# Entries of `SearchArrays.totals`: the overload of all nodes, the footprint of all present items, and its
# limit.
OVERLOAD, FOOTPRINT, MAX_FOOTPRINT = range(3)

# Columns of `SearchArrays.counters`. The last four change during the search.
RULE, KEY, LIMIT, TIER, FIRST_CELL, CELL_MASK, DOMAINS, MINIMUM, AT_MINIMUM, OCCUPIED, EXCESS = range(11)
# Values of the column RULE, as in `solver.arrays.counters.Rule`.
CEILING, SPREAD, AFFINITY, COLOCATION = range(4)
# Columns of `SearchArrays.cells`.
DOMAIN, MATCHING, CARRIERS = range(3)
# Columns of `SearchArrays.leaves`; a gang's row in `gangs` has the same layout, with its first leaf as
# PARENT.
PARENT, GANG_KEY, QUORUM, GANG_TIER, PRESENT = range(5)


class SearchArrays(NamedTuple):
    """Constant tables, which threads share, followed by the state of one thread.

    K counts classes, I items, N nodes, T tiers and D dimensions. The dimensions from `first_card` on are the
    shared devices of a node.
    """

    first_card: int
    has_soft_counters: bool
    demand: FloatMatrix  # float[K + 1, D]
    share: FloatVector  # float[K + 1], taken on each of `share_count` cards
    share_count: IntVector
    size: FloatVector  # float[K]: the demand as one number
    by_demand: SmallMatrix  # [first_card, any]: the items that can change nodes, by increasing demand
    demand_rank: SmallMatrix  # [first_card, K]: how many of them ask for less than a class
    scale: FloatVector  # float[D]: the initial weight of an overload
    priority: IntVector  # [K]: as a preemptor; for a victim, the lowest that may preempt it
    guard: IntVector  # [K]: the lowest priority that may violate a victim's PDB
    price: FloatVector  # float[K]: the cost of absence as one number
    costs: RowLists  # by class: (tier, amount) if an item is absent
    budgets: RowLists  # by class: (budget, what an absent item uses of it); a quota is a budget too
    budget_costs: RowLists  # by budget: (tier, amount) for each eviction beyond it
    budget_price: FloatVector
    budget_items: Lists
    links: RowLists  # by class: (counter, whether it matches, whether it carries)
    counter_items: Lists
    domain: SmallMatrix  # [keys, N]
    first_list: IntVector  # [keys]: the entry of `node_lists` with a key's domain 0
    node_lists: Lists  # the regions, then the domains of the gangs' keys
    region: IntVector  # [K]: the row of `allowed`
    region_list: IntVector  # [regions]: an entry of `node_lists` that contains the region
    allowed: BoolMatrix  # bool[regions, N]
    item_class: IntVector  # [I]: the class while absent or at home
    away_class: IntVector  # [I]: the class on any other node; NONE for a victim
    home: IntVector  # [I]
    residents: Lists  # by node: its victims, the most important first
    leaf: IntVector  # [I]
    leaf_items: Lists
    peer_group: IntVector  # [I]: the tier that counts the item
    peer_start: IntVector  # [T + 1]

    scalars: IntVector
    totals: FloatVector
    unit_price: FloatMatrix  # float[N, D]: the dual values of the capacities, or zeros
    cost: IntVector  # [T]
    limit: IntVector  # [T]: the cost that moves must not exceed, lexicographically
    floor: IntVector  # [T]: lower bounds
    node: IntVector  # [I]
    cards: IntVector  # [I]
    target: IntMatrix  # [I, 2]: the node and cards that a task should give each item
    load: FloatMatrix  # float[I + 1, D]: the demand of a placed item, with its cards
    movable: BoolVector  # bool[I]
    parked: BoolVector  # bool[I]: absent for now, because only lower tiers count it
    open: BoolVector  # bool[N]
    free: FloatMatrix  # float[N, D]
    weight: FloatMatrix  # float[N, D]
    next: IntVector  # [I + 2N]: circular lists of a node's new pods, and of its victims that stay
    previous: IntVector
    evictions: IntVector  # [N]
    exceeded: IntVector  # [N]: the number of overloaded dimensions
    overloaded: IntVector  # [N]: the nodes that have any
    overloaded_position: IntVector
    weighted: IntVector  # [N]: the nodes whose weights have grown
    is_weighted: BoolVector
    budget_left: IntVector
    counters: IntMatrix
    cells: SmallMatrix  # a hash table for each counter, by domain
    leaves: IntMatrix
    gangs: IntMatrix
    peers: IntVector  # [I]: each peer group's items, the absent ones first
    peer_position: IntVector
    absent: IntVector  # [T]
    failures: IntVector  # [K]
    chain: IntVector  # [I]: the last ejection chain that placed an item
    subset: IntVector  # the items of two nodes that are dealt out again
    transfer: FloatVector  # float[D]: the load that this moves
    log: IntMatrix  # [I, 3]: item, node and cards before the first change since the last commit
    logged: BoolVector  # bool[I]
    journal: IntMatrix  # [any, 3]: the same for every change within one move
