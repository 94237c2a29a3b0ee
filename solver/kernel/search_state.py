"""The arrays of one compiled local search, and the terms that its modules use.

`solver.local.state` builds the arrays. Every function of the search receives them as `s`.

- An *item* is a pod that the search decides on: a pending pod, a running pod that may move, or a *victim*,
  which is a running pod that may only stay or be evicted. An item is *absent* if it is on no node.
- A *parked* item has been taken out for now, because its absence costs only in tiers that are searched later.
- A *budget* limits absent items: a PodDisruptionBudget, a limit on evictions, or a quota.
- Each *meter* of a node's devices is one more capacity dimension. A pod's *cards* are its choice of devices,
  as one integer (`device_options`).
- A *region* is a set of nodes that pass the static filters of a class.
- A *counter* is a constraint between pods, counted by topology domain (`counters`). The pods that have the
  constraint *carry* it, and those that its selector selects *match* it.
- A *preference* is a counter or a cost by node that belongs to no tier (`preferences`).
- A *gang* is a tree of pod groups that must start together. Each of its pod groups is a *leaf*.
- An item's *peers* are the items whose absence costs in the same tier.
- The *footprint* is the capacity that the present items use, valued at its dual prices (`repair`).
- A *chain* places one pod, ejects the pods in its way, and places those in turn (`chains`).
- A *task* is one call of the kernel (`search`). It tries changes, and then *commits* or undoes them.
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
"""No item, class or node. It is no valid index (`numba_support`)."""
ANY_CARDS: Final = 0
"""In place of an item's cards: let `set_node` choose them."""
NO_KEY: Final = 0
"""The topology key of a gang or leaf that need not stay in one domain."""
NO_PRIORITY: Final = -(2**62)
"""Below every priority: that of a pod that may not preempt."""

# Entries of `SearchArrays.cost`. The tiers follow `HARD`, from 1.
HARD: Final = 0  # the breaches of hard limits

# Entries of `SearchArrays.preference_cost`. The first four keep planners' tiers and rules, and none may rise.
# The others are minimised lexicographically.
SQUARED_LOAD, TOTAL_SKEW, MOVED_MEMORY, CHANGED_DOMAINS = range(4)
LOST_POINTS: Final = 4  # the tier of `--prefer scores`
RISKY_TARGETS: Final = 5  # the pods that go to a node that may not run them
RISKY_MOVES: Final = 6  # the pods whose eviction stops a workload, or may never end
PREFERENCES: Final = 7  # soft constraints, and replicas that share a node or zone
OFF_BASELINE: Final = 8  # the pods that are not on greedy's node
N_PREFERENCE_COSTS: Final = 9

# The two linked lists of a node.
NEW_PODS: Final = 0  # items that may also go to other nodes: pending pods, and running pods that may move
STAYING_VICTIMS: Final = 1  # victims that are not evicted
N_NODE_LISTS: Final = 2

# Entries of `SearchArrays.scalars`.
SEED: Final = 0  # the state of the random number generator
STEPS: Final = 1  # the search steps so far, which limit a task's effort
N_CHANGES: Final = 2  # the changes of an item's node so far
N_OVERLOADED: Final = 3  # the number of entries in `overloaded`
LOG_LENGTH: Final = 4
JOURNAL_LENGTH: Final = 5
OVERFLOW: Final = 6  # 1 if the journal was too short, so that the changes must be reverted
N_PENALISED: Final = 7  # the number of entries in `penalised`
CARDS: Final = 8  # the result of `choose_cards`
CHAIN_NUMBER: Final = 9  # the number of the current chain
EJECTS_PENDING_FREELY: Final = 10  # 1 while that chain ejects pending pods for free, hoping to move them
EXTRA_MOVES: Final = 11  # the running pods that one insertion may take off their nodes
KEEPS_LOWER_TIERS: Final = 12  # 1 if only a gain may raise the cost of a tier below the one that is searched
OPTION_WORK: Final = 13  # the meters that `choose_cards` has tested, and that `STEPS` does not count yet
N_SCALARS: Final = 14

# Entries of `SearchArrays.totals`.
TOTAL_OVERLOAD: Final = 0  # over all nodes, weighted by `initial_penalty`
FOOTPRINT_CHANGE: Final = 1  # the change of the footprint since `limit_to_current_cost`
MAX_FOOTPRINT_CHANGE: Final = 2  # the largest such change that `is_acceptable` allows
TEMPERATURE: Final = 3  # in units of the tier's cost; 0 unless the search anneals
FOOTPRINT_WEIGHT: Final = 4  # what a unit of footprint then counts, in the same units
N_TOTALS: Final = 5

# Columns of `SearchArrays.counters`. The last four change during the search.
RULE: Final = 0  # one of the rules below
KEY: Final = 1  # the topology key
LIMIT: Final = 2  # the most matching pods in a carrier's domain; for spread, above the minimum
TIER: Final = 3  # the entry of `cost`, or of `preference_cost`, that the excess is added to
FIRST_CELL: Final = 4  # where its hash table starts in `cells`
CELL_MASK: Final = 5  # the size of that table, a power of two, less 1
DOMAINS: Final = 6  # the number of domains of the key
WEIGHT: Final = 7  # for a preference, the cost of one unit of excess
MINIMUM: Final = 8  # for spread, the fewest matching pods in any domain
AT_MINIMUM: Final = 9  # the number of domains with that few
OCCUPIED: Final = 10  # the number of domains with a matching pod
EXCESS: Final = 11  # by how much the rule is broken, over all domains
N_COUNTER_COLUMNS: Final = 12
# Values of the column RULE, as in `solver.arrays.counters.Rule`.
CEILING, SPREAD, AFFINITY, COLOCATION, REPULSION, PAIRS, SEPARATION = range(7)

# Columns of `SearchArrays.cells`: a domain, and the numbers of its matching pods and carriers. `LATE` counts
# the matching pods that are bound after the carriers (`DomainCounter.late`).
DOMAIN, MATCHING, CARRIERS, LATE, N_CELL_COLUMNS = range(5)

# Columns of `SearchArrays.leaves`.
GANG: Final = 0  # the leaf's gang
LEAF_KEY: Final = 1  # its members must be in one domain of this topology key; may be NO_KEY
LEAF_TIER: Final = 2  # the tier in which it costs 1 to have no member present; 0 if there is none
LEAF_PRESENT: Final = 3  # the number of its members that are on a node
N_LEAF_COLUMNS: Final = 4

# Columns of `SearchArrays.gangs`.
FIRST_LEAF: Final = 0  # its leaves run from here to the next gang's first leaf
GANG_KEY: Final = 1  # all its members must be in one domain of this topology key; may be NO_KEY
QUORUM: Final = 2  # the fewest present members, unless there are none
PRESENT: Final = 3  # the number of its members that are on a node
N_GANG_COLUMNS: Final = 4

# Columns of the other tables. Each line names the fields of `SearchArrays` that it describes.
ITEM, OLD_NODE, OLD_CARDS, N_LOG_COLUMNS = range(4)  # `log` and `journal`
TARGET_NODE, TARGET_CARDS = range(2)  # `target`
DEMAND_PART, DEMAND_COPIES, OF_ONE_REQUEST = range(3)  # `demands`
OPTION_RANK, EXCLUSION, START_OF_CARD, END_OF_CARD, N_OPTION_COLUMNS = range(5)  # `options`
COST_TIER, COST_AMOUNT = range(2)  # `costs` and `budget_costs`
BUDGET, BUDGET_USE = range(2)  # `budgets`
COUNTER, MATCHES, CARRIES = range(3)  # `counters_of_class` and `preferences`; the last two hold 0 or 1
IS_LATE: Final = 3  # `counters_of_class`
COST_ENTRY, PENALTY_ROW, FACTOR = range(3)  # `node_preferences`


class SearchArrays(NamedTuple):
    """Constant tables, which threads share, followed by the state of one thread.

    K counts classes, I items, N nodes, T the entries of `cost`, and D the capacity dimensions.
    """

    first_card: int  # the dimensions before this one are resources, and the others meters
    has_soft_counters: bool  # whether some counter costs in a tier instead of being a hard limit
    demand: FloatMatrix  # float[K + 1, D]
    end_of_demand: IntVector  # [K + 1]: a class's demand is 0 from this dimension on
    shape: IntVector  # [K + 1]: the devices that a pending pod requests; 0 for none
    device_size: FloatVector  # float[K + 1]: the same as one number
    demands: RowLists  # by shape: (part, copies, whether they are of one request)
    layout: IntVector  # [N]
    end_of_meters: IntVector  # [N]: the dimensions from here on are unused
    total_of: IntMatrix  # [layouts, D]: the resource that adds up a meter; a resource's own number
    first_option: IntMatrix  # [layouts, parts + 1]
    options: IntMatrix
    option_meters: Lists  # by option: its dimensions
    option_amounts: FloatVector  # parallel to `option_meters.values`
    option_contention: FloatVector  # by option: how much others need its meters
    n_multisets: IntMatrix  # by the numbers of options and of copies
    size: FloatVector  # float[K]: the demand as one number
    by_demand: SmallMatrix  # [first_card, any]: the items other than victims, by increasing demand
    demand_rank: SmallMatrix  # [first_card, K]: how many items of `by_demand` demand less than a class
    initial_penalty: FloatVector  # float[D]: the value at which `overload_penalty` starts
    priority: IntVector  # [K]: a pending pod's priority; for a victim, the lowest that may preempt it
    min_priority_to_violate_pdb: IntVector  # [K]: of a victim's preemptor
    absence_price: FloatVector  # float[K]: the cost of absence as one number
    costs: RowLists  # by class: (tier, amount) if an item is absent
    budgets: RowLists  # by class: (budget, what an absent item uses of it)
    budget_costs: RowLists  # by budget: (tier, amount) for each eviction beyond it
    budget_price: FloatVector  # float[budgets]: that cost as one number
    budget_items: Lists  # by budget: the items that it covers
    counters_of_class: RowLists  # by class: (counter, matches, carries, is late), sorted by counter
    counter_items: Lists  # by counter: the items that match or carry it
    domain: SmallMatrix  # [keys, N]: a node's domain under each topology key; -1 if it has none
    node_lists: Lists  # nodes to draw from: all nodes, then the small regions, then the domains of gangs
    first_domain_list: IntVector  # [keys + 1]: domain d of key k is list `first_domain_list[k] + d`
    region: IntVector  # [K]: the row of `allowed`
    region_list: IntVector  # [regions]: its own list if the region is small, and else that of all nodes
    allowed: BoolMatrix  # bool[regions, N]
    item_class: IntVector  # [I]: the class while absent or on the initial node
    class_when_moved: IntVector  # [I]: the class on any other node; NONE for a victim
    initial_node: IntVector  # [I]: NONE for a pending pod
    residents: Lists  # by node: its victims, the most important first
    leaf: IntVector  # [I]: the row of `leaves`; NONE outside gangs
    leaf_items: Lists  # by leaf: its items, the largest first
    peer_group: IntVector  # [I]: the last tier in which the item's absence costs
    peer_start: IntVector  # [T + 1]: where each peer group starts in `peers`
    item_pods: IntMatrix  # [I, 2]: its pod on the initial node and on any other; empty without preferences
    preferences: RowLists  # by pod: (counter, matches, carries)
    node_preferences: RowLists  # by pod: (entry of `preference_cost`, row of `node_penalty`, factor)
    node_penalty: SmallMatrix  # [any, N]
    baseline_node: IntVector  # [I]: greedy's node; may be NONE
    binding_step: IntVector  # [I]: an item may take the nodes whose `opening_step` is at most this
    opening_step: IntVector  # [N]

    scalars: IntVector
    totals: FloatVector
    dual_price: FloatMatrix  # float[N, D]: the dual values of the capacities, or zeros
    wasteful_nodes: IntVector  # a sample of nodes, by the dual value of their free capacity; or all NONE
    cost: IntVector  # [T]
    cost_limit: IntVector  # [T]: the cost that changes must not exceed, lexicographically
    lower_bound: IntVector  # [T]: a task stops when its tier reaches this cost
    preference_cost: IntVector
    preference_limit: IntVector  # the `preference_cost` that changes must beat
    node: IntVector  # [I]: the current node; NONE if absent
    cards: IntVector  # [I]: the cards that an item uses there
    target: IntMatrix  # [I, 2]: the node and cards that a task should give each item
    load: FloatMatrix  # float[I + 1, D]: the demand of a placed item, with its cards
    end_of_load: IntVector  # [I + 1]: that load is 0 from this dimension on
    spare: FloatVector  # float[D]: scratch space of `choose_cards`, like the next
    chosen_options: IntVector
    movable: BoolVector  # bool[I]: whether the search may change the item
    parked: BoolVector  # bool[I]
    open: BoolVector  # bool[N]: whether items may be put on a node
    free: FloatMatrix  # float[N, D]: free capacity; negative if overloaded
    overload_penalty: FloatMatrix  # float[N, D]: for one unit of overload; `repair` raises it
    next: IntVector  # [I + 2N]: circular lists of items; after the items come two list heads for each node
    previous: IntVector
    evictions: IntVector  # [N]: the number of absent items that ran on the node
    n_exceeded: IntVector  # [N]: the number of overloaded dimensions
    overloaded: IntVector  # [N]: the nodes with an overloaded dimension
    overloaded_position: IntVector  # [N]: a node's position in `overloaded`
    penalised: IntVector  # [N]: the nodes whose `overload_penalty` has been raised
    is_penalised: BoolVector  # bool[N]
    budget_left: IntVector  # [budgets]: negative if exceeded
    counters: IntMatrix
    cells: SmallMatrix  # a hash table for each counter, by domain
    leaves: IntMatrix
    gangs: IntMatrix  # with an extra last row, which ends the leaves of the last gang
    peers: IntVector  # [I]: each peer group's items, the absent ones first
    peer_position: IntVector  # [I]: an item's position in `peers`
    n_absent: IntVector  # [T]: the number of absent items in each peer group
    failures: IntVector  # [K]: the number of failed insertions
    chain: IntVector  # [I]: the last chain that placed an item
    log: IntMatrix  # [I, 3]: each item that has changed since the last commit, with its place at that commit
    logged: BoolVector  # bool[I]: whether the item is in `log`
    journal: IntMatrix  # [any, 3]: the latest changes in order, each with the place before it
