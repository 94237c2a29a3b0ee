"""The basic changes of local search: put an item on a node or take it out, and undo that.

Each change updates free capacities, counters and costs incrementally. There are two levels of undo: `undo`
reverts the latest entries of the *journal*, and `commit_or_undo` commits or reverts the *log*, which holds
everything since the last commit. `search_state` defines the arrays and the other terms.
"""

from __future__ import annotations

from .counters import blocking_counter, count_class
from .search_state import (
    CARDS,
    FOOTPRINT,
    GANG_KEY,
    GANG_TIER,
    HARD,
    ITEM,
    JOURNAL_LENGTH,
    LOG_LENGTH,
    MAX_FOOTPRINT,
    MOVES,
    N_OVERLOADED,
    N_WEIGHTED,
    NEW_PODS,
    NONE,
    OLD_CARDS,
    OLD_NODE,
    OVERFLOW,
    PARENT,
    PRESENT,
    QUORUM,
    SEED,
    STAYING_VICTIMS,
    TOTAL_OVERLOAD,
    SearchArrays,
)


def random_below(s: SearchArrays, count: int) -> int:
    """Draw a random integer below `count`, with a linear congruential generator."""
    s.scalars[SEED] = (s.scalars[SEED] * 1_664_525 + 1_013_904_223) & 0xFFFF_FFFF
    return int(s.scalars[SEED] * count >> 32)  # scales the 32 random bits to the range


def class_on(s: SearchArrays, item: int, node: int) -> int:
    """Return the class of an item on a node. A pod that moves is recreated, possibly with another spec."""
    return int(s.item_class[item] if node == s.initial_node[item] else s.class_when_moved[item])


def list_head(s: SearchArrays, node: int, kind: int) -> int:
    """Return the entry of `next` that heads a node's items of a `kind`: `NEW_PODS` or `STAYING_VICTIMS`."""
    return len(s.node) + 2 * node + kind


def choose_cards(s: SearchArrays, node: int, cls: int, leaving: int) -> float:
    """Choose the cards of a node that a pod overloads least, and return that weighted overload.

    Ties go to the card with the least free capacity. The load of the item `leaving`, which may be `NONE`,
    counts as free. The cards are stored in the scalar `CARDS`.
    """
    chosen, total = 0, 0.0
    for _ in range(s.share_count[cls]):
        best, best_overload, best_free = 0, 1e300, 0.0
        for d in range(s.first_card, s.free.shape[1]):
            free = s.free[node, d] + s.load[leaving, d]
            overload = s.overload_penalty[node, d] * (min(free, 0.0) - min(free - s.share[cls], 0.0))
            better = overload < best_overload or (overload == best_overload and free < best_free)
            if better and not chosen >> (d - s.first_card) & 1:
                best, best_overload, best_free = 1 << (d - s.first_card), overload, free
        chosen, total = chosen | best, total + best_overload
    s.scalars[CARDS] = chosen
    return total


def overload_change(s: SearchArrays, node: int, cls: int, leaving: int) -> float:
    """Return the change in a node's weighted overload and footprint if a pod enters and an item leaves."""
    change = 0.0
    for d in range(s.free.shape[1]):
        free, added = s.free[node, d], s.demand[cls, d] - s.load[leaving, d]
        change += (
            s.overload_penalty[node, d] * (min(free, 0.0) - min(free - added, 0.0))
            + s.dual_price[node, d] * added
        )
    return change + choose_cards(s, node, cls, leaving) if s.share_count[cls] else change


def fits(s: SearchArrays, cls: int, node: int) -> bool:
    """Whether a node has the capacity for a pod."""
    for d in range(s.free.shape[1]):
        if s.free[node, d] < s.demand[cls, d]:
            return False
    return s.share_count[cls] == 0 or choose_cards(s, node, cls, NONE) == 0


def is_allowed(s: SearchArrays, item: int, node: int) -> bool:
    """Whether the static filters allow an item on a node."""
    if node == s.initial_node[item]:
        return bool(s.open[node])
    return bool(
        s.class_when_moved[item] != NONE
        and s.open[node]
        and s.allowed[s.region[s.class_when_moved[item]], node]
    )


def admits(s: SearchArrays, item: int, node: int, leaving: int) -> bool:
    """Whether an item passes a node's static filters and hard counters, ignoring capacity.

    The item `leaving`, unless it is `NONE`, is about to leave that node, so its counters are not tested.
    """
    if not is_allowed(s, item, node):
        return False
    other = NONE if leaving == NONE else class_on(s, leaving, node)
    return blocking_counter(s, class_on(s, item, node), s.node[item], node, other, HARD) == NONE


def node_list_index(s: SearchArrays, item: int) -> int:
    """Return the index in `node_lists` of the nodes to try for an item.

    Those are its gang's topology domain if a member is already placed, and otherwise the item's region.
    """
    leaf = s.leaf[item]
    if leaf != NONE and s.leaves[leaf, GANG_KEY] and s.leaves[leaf, PRESENT]:
        for k in range(s.leaf_items.start[leaf], s.leaf_items.start[leaf + 1]):
            node, key = s.node[s.leaf_items.values[k]], s.leaves[leaf, GANG_KEY]
            if node != NONE and s.domain[key, node] >= 0:
                return int(s.first_domain_list[key] + s.domain[key, node])
    return int(s.region_list[s.region[s.class_when_moved[item]]])


def can_move_alone(s: SearchArrays, item: int) -> bool:
    """Whether an item may leave or enter the plan by itself, without the rest of its gang."""
    if s.leaf[item] == NONE:
        return True
    gang = s.leaves[s.leaf[item], PARENT]
    present = s.gangs[gang, PRESENT] + (1 if s.node[item] == NONE else -1)
    return bool(present >= s.gangs[gang, QUORUM] or s.gangs[gang, QUORUM] == 1)


def add_absence_cost(s: SearchArrays, item: int, sign: int) -> None:
    """Add the cost of an item's absence (1), or take it back (-1). That includes exceeded budgets."""
    cls = s.item_class[item]
    for k in range(s.costs.start[cls], s.costs.start[cls + 1]):
        s.cost[s.costs.values[k, 0]] += sign * s.costs.values[k, 1]
    for k in range(s.budgets.start[cls], s.budgets.start[cls + 1]):
        budget, used = s.budgets.values[k, 0], sign * s.budgets.values[k, 1]
        excess_before = max(-s.budget_left[budget], 0)
        s.budget_left[budget] -= used
        added_excess = max(-s.budget_left[budget], 0) - excess_before
        for j in range(s.budget_costs.start[budget], s.budget_costs.start[budget + 1]):
            s.cost[s.budget_costs.values[j, 0]] += added_excess * s.budget_costs.values[j, 1]


def _set_absent(s: SearchArrays, item: int, sign: int) -> None:
    """Update costs, peer groups and gangs when an item becomes absent (1) or present (-1)."""
    add_absence_cost(s, item, sign)
    # Swap the item to the border between the absent and the present items of its group.
    group = s.peer_group[item]
    border = s.peer_start[group] + s.n_absent[group] - int(sign < 0)
    other, position = s.peers[border], s.peer_position[item]
    s.peers[position], s.peer_position[other] = other, position
    s.peers[border], s.peer_position[item] = item, border
    s.n_absent[group] += sign
    if s.initial_node[item] != NONE:
        s.evictions[s.initial_node[item]] += sign
    leaf = s.leaf[item]
    if leaf != NONE:
        was_empty = s.leaves[leaf, PRESENT] == 0
        s.leaves[leaf, PRESENT] -= sign
        s.gangs[s.leaves[leaf, PARENT], PRESENT] -= sign
        if s.leaves[leaf, GANG_TIER]:  # a tier counts the gang as a whole: it costs 1 if no pod is present
            s.cost[s.leaves[leaf, GANG_TIER]] += int(s.leaves[leaf, PRESENT] == 0) - int(was_empty)


def _add_load(s: SearchArrays, item: int, node: int, sign: int) -> None:
    """Add an item's load to a node (1) or remove it (-1), and update the list of overloaded nodes."""
    exceeded = 0
    for d in range(s.free.shape[1]):
        free = s.free[node, d] - sign * s.load[item, d]
        s.totals[TOTAL_OVERLOAD] += s.initial_penalty[d] * (min(s.free[node, d], 0.0) - min(free, 0.0))
        s.totals[FOOTPRINT] += sign * s.dual_price[node, d] * s.load[item, d]
        s.free[node, d] = free
        exceeded += free < 0
    if exceeded and not s.n_exceeded[node]:
        s.overloaded[s.scalars[N_OVERLOADED]], s.overloaded_position[node] = node, s.scalars[N_OVERLOADED]
        s.scalars[N_OVERLOADED] += 1
    elif s.n_exceeded[node] and not exceeded:
        s.scalars[N_OVERLOADED] -= 1
        last = s.overloaded[s.scalars[N_OVERLOADED]]
        s.overloaded[s.overloaded_position[node]], s.overloaded_position[last] = (
            last,
            s.overloaded_position[node],
        )
    s.n_exceeded[node] = exceeded


def set_node(s: SearchArrays, item: int, node: int, cards: int) -> None:
    """Put an item on a node, or take it out if that is `NONE`, without any check or undo record.

    If `cards` is 0, the cards are chosen here. The last entry of `cost` counts pods away from their home.
    """
    old = s.node[item]
    s.scalars[MOVES] += 1
    if old != NONE:
        _add_load(s, item, old, -1)
        s.next[s.previous[item]], s.previous[s.next[item]] = s.next[item], s.previous[item]
        count_class(s, class_on(s, item, old), old, -1)
        s.cost[-1] -= s.initial_node[item] != NONE and old != s.initial_node[item]
    if node != NONE:
        cls = class_on(s, item, node)
        if cards == 0 and s.share_count[cls]:
            choose_cards(s, node, cls, NONE)
            cards = s.scalars[CARDS]
        for d in range(s.first_card):
            s.load[item, d] = s.demand[cls, d]
        for d in range(s.first_card, s.free.shape[1]):
            s.load[item, d] = s.demand[cls, d] + s.share[cls] * (cards >> (d - s.first_card) & 1)
        _add_load(s, item, node, 1)
        head = list_head(s, node, STAYING_VICTIMS if s.class_when_moved[item] == NONE else NEW_PODS)
        s.previous[item], s.next[item] = head, s.next[head]
        s.previous[s.next[head]] = item
        s.next[head] = item
        count_class(s, cls, node, 1)
        s.cost[-1] += s.initial_node[item] != NONE and node != s.initial_node[item]
    s.node[item], s.cards[item] = node, cards
    if (old == NONE) != (node == NONE):
        _set_absent(s, item, 1 if node == NONE else -1)


def move(s: SearchArrays, item: int, node: int, cards: int) -> None:
    """Call `set_node`, after recording the item's previous place in the log and the journal."""
    if not s.logged[item]:
        k = s.scalars[LOG_LENGTH]
        s.logged[item], s.log[k, ITEM], s.log[k, OLD_NODE], s.log[k, OLD_CARDS] = (
            True,
            item,
            s.node[item],
            s.cards[item],
        )
        s.scalars[LOG_LENGTH] += 1
    k = s.scalars[JOURNAL_LENGTH]
    if k < len(s.journal):
        s.journal[k, ITEM], s.journal[k, OLD_NODE], s.journal[k, OLD_CARDS] = (
            item,
            s.node[item],
            s.cards[item],
        )
        s.scalars[JOURNAL_LENGTH] += 1
    else:
        s.scalars[OVERFLOW] = 1
    set_node(s, item, node, cards)


def undo(s: SearchArrays, length: int) -> None:
    """Revert the changes after the first `length` entries of the journal."""
    for k in range(s.scalars[JOURNAL_LENGTH] - 1, length - 1, -1):
        set_node(s, s.journal[k, ITEM], s.journal[k, OLD_NODE], s.journal[k, OLD_CARDS])
    s.scalars[JOURNAL_LENGTH] = length


def commit_or_undo(s: SearchArrays, keep: bool) -> bool:
    """Commit or revert all logged changes, and reset the weights; return whether they were kept."""
    keep = keep and s.scalars[OVERFLOW] == 0
    for k in range(s.scalars[LOG_LENGTH]):
        item = s.log[k, ITEM]
        if not keep and (s.node[item] != s.log[k, OLD_NODE] or s.cards[item] != s.log[k, OLD_CARDS]):
            set_node(s, item, s.log[k, OLD_NODE], s.log[k, OLD_CARDS])
        s.logged[item] = False
    for k in range(s.scalars[N_WEIGHTED]):
        s.is_weighted[s.weighted[k]] = False
        for d in range(len(s.initial_penalty)):
            s.overload_penalty[s.weighted[k], d] = s.initial_penalty[d]
    s.scalars[LOG_LENGTH] = s.scalars[JOURNAL_LENGTH] = s.scalars[N_WEIGHTED] = s.scalars[OVERFLOW] = 0
    if s.scalars[N_OVERLOADED] == 0:
        s.totals[TOTAL_OVERLOAD] = 0.0
    return keep


def limit_to_current_cost(s: SearchArrays) -> None:
    """Make the current cost and footprint the limits."""
    s.totals[FOOTPRINT], s.totals[MAX_FOOTPRINT] = 0.0, 1e-9  # only differences matter
    for t in range(len(s.cost)):
        s.cost_limit[t] = s.cost[t]


def is_no_worse(s: SearchArrays, tier: int) -> bool:
    """Whether tiers 1 to `tier` cost less than their limits, or the same without a larger footprint."""
    if not within_limit(s, tier):
        return False
    for t in range(1, tier + 1):
        if s.cost[t] < s.cost_limit[t]:
            return True
    return bool(s.totals[FOOTPRINT] <= s.totals[MAX_FOOTPRINT])


def within_limit(s: SearchArrays, tier: int) -> bool:
    """Whether the cost is within its limit, compared lexicographically down to a tier.

    Fewer breaches of hard limits do not make up for a higher cost in a tier.
    """
    if s.cost[HARD] > s.cost_limit[HARD]:
        return False
    for t in range(1, tier + 1):
        if s.cost[t] != s.cost_limit[t]:
            return bool(s.cost[t] < s.cost_limit[t])
    return True
