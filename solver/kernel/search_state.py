"""The arrays of one compiled local search, and the terms that its modules use.

`solver.local.state` builds the arrays. Every function of the search receives them as `s`.

- An *item* is a pod that the search decides on: a pending pod, a movable pod, or a *victim*, which is a
  running pod that may be evicted. An item is *absent* if it is on no node. Its *home* is its initial node.
- A *card* is a device that pods share. The cards of a pod are the bits of one integer.
- A *region* is a set of nodes that pass the static filters of a class.
- A *counter* is a constraint between pods, counted by topology domain (`counters`).
- A *leaf* is one pod group of a gang.
- The *footprint* is the capacity that the present items use, valued at its dual prices (`repair`).
"""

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
"""The most pods that `repair` redistributes between two nodes by trying all subsets."""
NO_PRIORITY: Final = -(2**62)
"""Below every priority: that of a pod that may not preempt."""
HARD: Final = 0
"""The entry of `cost` that counts breaches of hard limits. The tiers follow, from 1."""

# The two linked lists of a node: pods that may also go elsewhere, and victims that are not evicted.
NEW_PODS, STAYING_VICTIMS = range(2)

# Columns of `SearchArrays.log` and `SearchArrays.journal`.
ITEM, OLD_NODE, OLD_CARDS = range(3)

# Entries of `SearchArrays.scalars`.
SEED: Final = 0  # the state of the random number generator
STEPS: Final = 1  # the search steps so far, which limit a task's effort
MOVES: Final = 2  # the changes of an item's node so far
N_OVERLOADED: Final = 3  # the number of entries in `overloaded`
LOG_LENGTH: Final = 4  # the number of entries in `log`
JOURNAL_LENGTH: Final = 5  # the number of entries in `journal`
OVERFLOW: Final = 6  # 1 if the journal was too short, so that the changes must be reverted
N_WEIGHTED: Final = 7  # the number of entries in `weighted`
CARDS: Final = 8  # the result of `choose_cards`
CHAIN: Final = 9  # the number of the current ejection chain
RELOCATING: Final = 10  # 1 if that chain expects to find other nodes for the pending pods that it ejects
EXTRA_MOVES: Final = 11  # the running pods that one insertion may take off their nodes
N_SCALARS: Final = 12

# Entries of `SearchArrays.totals`: the overload of all nodes, the footprint of all present items, and its
# limit.
TOTAL_OVERLOAD, FOOTPRINT, MAX_FOOTPRINT = range(3)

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
    has_soft_counters: bool  # whether some counter costs in a tier instead of being a hard limit
    demand: FloatMatrix  # float[K + 1, D]
    share: FloatVector  # float[K + 1], taken on each of `share_count` cards
    share_count: IntVector
    size: FloatVector  # float[K]: the demand as one number
    by_demand: SmallMatrix  # [first_card, any]: the items that can change nodes, by increasing demand
    demand_rank: SmallMatrix  # [first_card, K]: how many of them ask for less than a class
    initial_penalty: FloatVector  # float[D]: the initial weight of an overload
    priority: IntVector  # [K]: as a preemptor; for a victim, the lowest that may preempt it
    min_priority_to_violate_pdb: IntVector  # [K]: the lowest priority that may violate a victim's PDB
    absence_price: FloatVector  # float[K]: the cost of absence as one number
    costs: RowLists  # by class: (tier, amount) if an item is absent
    budgets: RowLists  # by class: (budget, what an absent item uses of it); a quota is a budget too
    budget_costs: RowLists  # by budget: (tier, amount) for each eviction beyond it
    budget_price: FloatVector  # float[budgets]: that cost as one number
    budget_items: Lists  # by budget: the items that it covers
    counters_of_class: RowLists  # by class: (counter, whether it matches, whether it carries)
    counter_items: Lists  # by counter: the items that match or carry it
    domain: SmallMatrix  # [keys, N]: a node's domain under each topology key; -1 if it has none
    first_domain_list: IntVector  # [keys]: the entry of `node_lists` with a key's domain 0
    node_lists: Lists  # the regions, then the domains of the gangs' keys
    region: IntVector  # [K]: the row of `allowed`
    region_list: IntVector  # [regions]: an entry of `node_lists` that contains the region
    allowed: BoolMatrix  # bool[regions, N]
    item_class: IntVector  # [I]: the class while absent or at home
    class_when_moved: IntVector  # [I]: the class on any other node; NONE for a victim
    initial_node: IntVector  # [I]: the initial node; NONE for a pending pod
    residents: Lists  # by node: its victims, the most important first
    leaf: IntVector  # [I]: the row of `leaves`; NONE outside gangs
    leaf_items: Lists  # by leaf: its items, the largest first
    peer_group: IntVector  # [I]: the tier that counts the item
    peer_start: IntVector  # [T + 1]: where each peer group starts in `peers`

    scalars: IntVector
    totals: FloatVector
    dual_price: FloatMatrix  # float[N, D]: the dual values of the capacities, or zeros
    cost: IntVector  # [T]
    cost_limit: IntVector  # [T]: the cost that moves must not exceed, lexicographically
    lower_bound: IntVector  # [T]: lower bounds
    node: IntVector  # [I]: the current node; NONE if absent
    cards: IntVector  # [I]: the cards that an item uses there
    target: IntMatrix  # [I, 2]: the node and cards that a task should give each item
    load: FloatMatrix  # float[I + 1, D]: the demand of a placed item, with its cards
    movable: BoolVector  # bool[I]
    parked: BoolVector  # bool[I]: absent for now, because only lower tiers count it
    open: BoolVector  # bool[N]: whether items may be put on a node
    free: FloatMatrix  # float[N, D]: free capacity; negative if overloaded
    overload_penalty: FloatMatrix  # float[N, D]: the penalty for one unit of overload
    next: IntVector  # [I + 2N]: circular lists of a node's new pods, and of its victims that stay
    previous: IntVector
    evictions: IntVector  # [N]: the number of absent items whose home is the node
    n_exceeded: IntVector  # [N]: the number of overloaded dimensions
    overloaded: IntVector  # [N]: the nodes that have any
    overloaded_position: IntVector
    weighted: IntVector  # [N]: the nodes whose weights have grown
    is_weighted: BoolVector
    budget_left: IntVector  # [budgets]: negative if exceeded
    counters: IntMatrix
    cells: SmallMatrix  # a hash table for each counter, by domain
    leaves: IntMatrix
    gangs: IntMatrix
    peers: IntVector  # [I]: each peer group's items, the absent ones first
    peer_position: IntVector
    n_absent: IntVector  # [T]: the number of absent items in each peer group
    failures: IntVector  # [K]: the number of failed insertions
    chain: IntVector  # [I]: the last ejection chain that placed an item
    subset: IntVector  # the items of two nodes that `repair` redistributes
    transfer: FloatVector  # float[D]: the load that this moves
    log: IntMatrix  # [I, 3]: item, node and cards before the first change since the last commit
    logged: BoolVector  # bool[I]
    journal: IntMatrix  # [any, 3]: the same for every change within one move
