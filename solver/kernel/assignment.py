"""The basic changes of local search: put an item on a node or take it out, and undo that.

An *item* is a pod that the search decides on, and it is *absent* if it is on no node. Capacity has one
dimension for each resource, and then one for each *meter* of a node's devices. A node may be overloaded
for a while, at a penalty. `search_state` describes the arrays `s` and the other terms.

`cost` has an entry for each tier, from 1 on; entry `HARD`, 0, counts the breaches of hard limits. Among plans
of equal cost, the search prefers a small *footprint*, the total load valued at the capacities' dual prices.

Each change updates free capacities, counters and costs incrementally. There are two levels of undo: `undo`
reverts the latest entries of the *journal*, and `commit_or_undo` commits or reverts the *log*, which holds
everything since the last commit.
"""

from __future__ import annotations

import math
from typing import Final

from .counters import blocking_counter, count_class
from .device_options import added_overload, choose_cards, write_load
from .items import (
    class_on,
    domain_list_of,
    gang_of,
    is_absent,
    is_victim,
    list_head,
    moves_tier,
    random_below,
    region_list_of,
    row_or_zeros,
    was_pending,
)
from .preferences import count_preferences
from .search_state import (
    BUDGET,
    BUDGET_USE,
    COST_AMOUNT,
    COST_TIER,
    FOOTPRINT_CHANGE,
    FOOTPRINT_WEIGHT,
    GANG,
    HARD,
    ITEM,
    JOURNAL_LENGTH,
    KEEPS_LOWER_TIERS,
    LEAF_KEY,
    LEAF_PRESENT,
    LEAF_TIER,
    LOG_LENGTH,
    MAX_FOOTPRINT_CHANGE,
    N_CHANGES,
    N_OVERLOADED,
    N_PENALISED,
    NEW_PODS,
    NO_KEY,
    NONE,
    OLD_CARDS,
    OLD_NODE,
    OVERFLOW,
    PRESENT,
    QUORUM,
    STAYING_VICTIMS,
    TEMPERATURE,
    TOTAL_OVERLOAD,
    SearchArrays,
)

# A footprint that grows by no more than this counts as unchanged.
_FOOTPRINT_TOLERANCE: Final = 1e-9
# The different values of a random fraction.
_DRAWS: Final = 65_536


def overload_change(s: SearchArrays, node: int, cls: int, leaving: int) -> float:
    """Return the change in overload penalty plus footprint if a pod enters a node and another leaves it.

    The entering pod has the class `cls`, and `leaving` is an item. Either may be `NONE`, for no pod.
    """
    return change_below(s, node, cls, leaving, math.inf)


def change_below(s: SearchArrays, node: int, cls: int, leaving: int, limit: float) -> float:
    """Return `overload_change` if that is below a limit, and else any number that is not."""
    change, cls, leaving = 0.0, row_or_zeros(cls, s.demand), row_or_zeros(leaving, s.load)
    for d in range(min(max(s.end_of_demand[cls], s.end_of_load[leaving]), s.end_of_meters[node])):
        added = s.demand[cls, d] - s.load[leaving, d]
        penalty = s.overload_penalty[node, d] * added_overload(s.free[node, d], added)
        change += penalty + s.dual_price[node, d] * added
    if change < limit and s.shape[cls]:  # devices can only add to it
        change += choose_cards(s, node, cls, leaving)
    return change


def fits(s: SearchArrays, cls: int, node: int) -> bool:
    """Whether a node has the capacity for a pod."""
    for d in range(min(s.end_of_demand[cls], s.end_of_meters[node])):
        if s.free[node, d] < s.demand[cls, d]:
            return False
    return s.n_exceeded[node] == 0 and (s.shape[cls] == 0 or choose_cards(s, node, cls, NONE) == 0)


def passes_static_filters(s: SearchArrays, item: int, node: int) -> bool:
    """Whether the static filters allow an item on a node."""
    if node == s.initial_node[item]:
        return bool(s.open[node])
    if is_victim(s, item):
        return False
    return bool(s.open[node] and s.allowed[s.region[s.class_when_moved[item]], node])


def passes_filters(s: SearchArrays, item: int, node: int, leaving: int) -> bool:
    """Whether an item passes a node's static filters and hard constraints between pods, ignoring capacity.

    The item `leaving`, unless it is `NONE`, is about to leave that node, so constraints that involve it are
    not tested.
    """
    if not passes_static_filters(s, item, node):
        return False
    leaving_class = NONE if leaving == NONE else class_on(s, leaving, node)
    return blocking_counter(s, class_on(s, item, node), s.node[item], node, leaving_class, HARD) == NONE


def node_list_index(s: SearchArrays, item: int) -> int:
    """Return the index in `node_lists` of the nodes to try for an item.

    If its pod group (*leaf*) must stay in one topology domain and has a placed member, that is the domain.
    """
    leaf = s.leaf[item]
    if leaf != NONE and s.leaves[leaf, LEAF_KEY] != NO_KEY and s.leaves[leaf, LEAF_PRESENT] > 0:
        key = s.leaves[leaf, LEAF_KEY]
        for k in range(s.leaf_items.start[leaf], s.leaf_items.start[leaf + 1]):
            node = s.node[s.leaf_items.values[k]]
            if node != NONE and s.domain[key, node] >= 0:
                return domain_list_of(s, key, node)
    return region_list_of(s, s.class_when_moved[item])


def can_move_alone(s: SearchArrays, item: int) -> bool:
    """Whether an item may leave or enter the plan by itself, without the rest of its gang."""
    if s.leaf[item] == NONE:
        return True
    gang = gang_of(s, item)
    present_afterwards = s.gangs[gang, PRESENT] + (1 if is_absent(s, item) else -1)
    return bool(present_afterwards >= s.gangs[gang, QUORUM] or s.gangs[gang, QUORUM] == 1)


def add_absence_cost(s: SearchArrays, item: int, sign: int) -> None:
    """Add the cost of an item's absence (`sign` 1), or take it back (-1).

    That includes the cost of exceeding a *budget*, a limit on absent items such as a PodDisruptionBudget.
    """
    cls = s.item_class[item]
    for k in range(s.costs.start[cls], s.costs.start[cls + 1]):
        s.cost[s.costs.values[k, COST_TIER]] += sign * s.costs.values[k, COST_AMOUNT]
    for k in range(s.budgets.start[cls], s.budgets.start[cls + 1]):
        budget = s.budgets.values[k, BUDGET]
        excess_before = max(-s.budget_left[budget], 0)
        s.budget_left[budget] -= sign * s.budgets.values[k, BUDGET_USE]
        added_excess = max(-s.budget_left[budget], 0) - excess_before
        for j in range(s.budget_costs.start[budget], s.budget_costs.start[budget + 1]):
            tier = s.budget_costs.values[j, COST_TIER]
            s.cost[tier] += added_excess * s.budget_costs.values[j, COST_AMOUNT]


def _update_peers(s: SearchArrays, item: int, sign: int) -> None:
    """Update `peers` as an item becomes absent (1) or present (-1).

    `peers` lists the items by the tier that counts them, and within each tier the absent ones first. The item
    changes sides by trading places with the one at the border between absent and present.
    """
    group = s.peer_group[item]
    first_present = s.peer_start[group] + s.n_absent[group]
    border = first_present if sign > 0 else first_present - 1
    other, position = s.peers[border], s.peer_position[item]
    s.peers[position], s.peer_position[other] = other, position
    s.peers[border], s.peer_position[item] = item, border
    s.n_absent[group] += sign


def _set_absent(s: SearchArrays, item: int, sign: int) -> None:
    """Update costs, peers and gangs when an item becomes absent (1) or present (-1)."""
    add_absence_cost(s, item, sign)
    _update_peers(s, item, sign)
    if not was_pending(s, item):
        s.evictions[s.initial_node[item]] += sign
    leaf = s.leaf[item]
    if leaf != NONE:
        was_empty = s.leaves[leaf, LEAF_PRESENT] == 0
        s.leaves[leaf, LEAF_PRESENT] -= sign
        s.gangs[s.leaves[leaf, GANG], PRESENT] -= sign
        is_empty = s.leaves[leaf, LEAF_PRESENT] == 0
        tier = s.leaves[leaf, LEAF_TIER]
        if tier != HARD and is_empty != was_empty:  # this tier counts the pod groups that have no pod
            s.cost[tier] += 1 if is_empty else -1


def add_load(s: SearchArrays, item: int, node: int, sign: int) -> None:
    """Add an item's load to a node (1) or remove it (-1), and update the list of overloaded nodes."""
    n_exceeded, overload, footprint = s.n_exceeded[node], 0.0, 0.0
    for d in range(min(s.end_of_load[item], s.end_of_meters[node])):
        added, free = sign * s.load[item, d], s.free[node, d]
        overload += s.initial_penalty[d] * added_overload(free, added)
        footprint += s.dual_price[node, d] * added
        s.free[node, d] = free - added
        n_exceeded += int(free - added < 0) - int(free < 0)
    s.totals[TOTAL_OVERLOAD] += overload
    s.totals[FOOTPRINT_CHANGE] += footprint
    if n_exceeded and not s.n_exceeded[node]:
        s.overloaded[s.scalars[N_OVERLOADED]] = node
        s.overloaded_position[node] = s.scalars[N_OVERLOADED]
        s.scalars[N_OVERLOADED] += 1
    elif s.n_exceeded[node] and not n_exceeded:  # the last node of the list takes this node's position
        s.scalars[N_OVERLOADED] -= 1
        last = s.overloaded[s.scalars[N_OVERLOADED]]
        s.overloaded[s.overloaded_position[node]] = last
        s.overloaded_position[last] = s.overloaded_position[node]
    s.n_exceeded[node] = n_exceeded


def _leave_node(s: SearchArrays, item: int, node: int) -> None:
    """Remove an item from a node's load, list and counters."""
    add_load(s, item, node, -1)
    s.next[s.previous[item]] = s.next[item]
    s.previous[s.next[item]] = s.previous[item]
    count_class(s, class_on(s, item, node), node, -1)
    if len(s.item_pods):
        count_preferences(s, item, node, -1)
    if not was_pending(s, item) and node != s.initial_node[item]:
        s.cost[moves_tier(s)] -= 1


def _enter_node(s: SearchArrays, item: int, node: int, cards: int) -> int:
    """Add an item to a node's load, list and counters; return the cards that it uses."""
    cls = class_on(s, item, node)
    cards = write_load(s, item, cls, node, cards)
    add_load(s, item, node, 1)
    head = list_head(s, node, STAYING_VICTIMS if is_victim(s, item) else NEW_PODS)
    s.previous[item], s.next[item] = head, s.next[head]
    s.previous[s.next[head]] = item
    s.next[head] = item
    count_class(s, cls, node, 1)
    if len(s.item_pods):
        count_preferences(s, item, node, 1)
    if not was_pending(s, item) and node != s.initial_node[item]:
        s.cost[moves_tier(s)] += 1
    return cards


def set_node(s: SearchArrays, item: int, node: int, cards: int) -> None:
    """Put an item on a node, or take it out if that is `NONE`, without any check or undo record."""
    old_node = s.node[item]
    s.scalars[N_CHANGES] += 1
    if old_node != NONE:
        _leave_node(s, item, old_node)
    s.cards[item] = cards if node == NONE else _enter_node(s, item, node, cards)
    s.node[item] = node
    if (old_node == NONE) != (node == NONE):
        _set_absent(s, item, 1 if node == NONE else -1)


def move(s: SearchArrays, item: int, node: int, cards: int) -> None:
    """Call `set_node`, after recording the item's previous place in the log and the journal."""
    if not s.logged[item]:
        k = s.scalars[LOG_LENGTH]
        s.log[k, ITEM] = item
        s.log[k, OLD_NODE] = s.node[item]
        s.log[k, OLD_CARDS] = s.cards[item]
        s.logged[item] = True
        s.scalars[LOG_LENGTH] += 1
    k = s.scalars[JOURNAL_LENGTH]
    if k < len(s.journal):
        s.journal[k, ITEM] = item
        s.journal[k, OLD_NODE] = s.node[item]
        s.journal[k, OLD_CARDS] = s.cards[item]
        s.scalars[JOURNAL_LENGTH] += 1
    else:
        s.scalars[OVERFLOW] = 1
    set_node(s, item, node, cards)


def undo(s: SearchArrays, checkpoint: int) -> None:
    """Revert the changes after the first `checkpoint` entries of the journal."""
    for k in range(s.scalars[JOURNAL_LENGTH] - 1, checkpoint - 1, -1):
        set_node(s, s.journal[k, ITEM], s.journal[k, OLD_NODE], s.journal[k, OLD_CARDS])
    s.scalars[JOURNAL_LENGTH] = checkpoint


def clear_journal(s: SearchArrays) -> int:
    """Forget the journal, so that it cannot overflow, and return a checkpoint for `undo`. The log stays."""
    s.scalars[JOURNAL_LENGTH] = 0
    return 0


def commit_or_undo(s: SearchArrays, keep: bool) -> bool:
    """Commit or revert all logged changes; return whether they were kept.

    The overload penalties that `repair` has raised return to their initial values.
    """
    keep = keep and s.scalars[OVERFLOW] == 0
    for k in range(s.scalars[LOG_LENGTH]):
        item = s.log[k, ITEM]
        if not keep and (s.node[item] != s.log[k, OLD_NODE] or s.cards[item] != s.log[k, OLD_CARDS]):
            set_node(s, item, s.log[k, OLD_NODE], s.log[k, OLD_CARDS])
        s.logged[item] = False
    for node in s.penalised[: s.scalars[N_PENALISED]]:
        s.is_penalised[node] = False
        for d in range(len(s.initial_penalty)):
            s.overload_penalty[node, d] = s.initial_penalty[d]
    s.scalars[LOG_LENGTH] = s.scalars[JOURNAL_LENGTH] = s.scalars[N_PENALISED] = s.scalars[OVERFLOW] = 0
    if s.scalars[N_OVERLOADED] == 0:
        s.totals[TOTAL_OVERLOAD] = 0.0  # discards rounding errors
    return keep


def undo_all(s: SearchArrays) -> None:
    """Revert all changes since the last commit."""
    commit_or_undo(s, False)


def limit_to_current_cost(s: SearchArrays) -> None:
    """Make the current cost the limit, and count changes of the footprint from here."""
    for tier in range(len(s.cost)):
        s.cost_limit[tier] = s.cost[tier]
    s.totals[FOOTPRINT_CHANGE] = 0.0
    s.totals[MAX_FOOTPRINT_CHANGE] = _FOOTPRINT_TOLERANCE


def last_limited_tier(s: SearchArrays, tier: int) -> int:
    """Return the last tier whose cost must keep its limit while `tier` is searched."""
    return tier - 1 if s.totals[TEMPERATURE] > 0 else tier


def is_acceptable(s: SearchArrays, tier: int) -> bool:
    """Whether tiers 1 to `tier` cost less than their limits, or the same without a larger footprint.

    While the search anneals, the cost of `tier` plus the weighted footprint may rise by a random amount,
    whose mean is the temperature.
    """
    last_tier = len(s.cost) - 1 if s.scalars[KEEPS_LOWER_TIERS] else last_limited_tier(s, tier)
    if not within_limit(s, last_tier):
        return False
    for t in range(1, last_tier + 1):
        if s.cost[t] < s.cost_limit[t]:
            return True
    if last_tier < tier:
        rise = s.cost[tier] - s.cost_limit[tier] + s.totals[FOOTPRINT_WEIGHT] * s.totals[FOOTPRINT_CHANGE]
        return bool(rise <= -s.totals[TEMPERATURE] * math.log((1 + random_below(s, _DRAWS)) / _DRAWS))
    return bool(s.totals[FOOTPRINT_CHANGE] <= s.totals[MAX_FOOTPRINT_CHANGE])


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
