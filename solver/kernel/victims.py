"""Evict and restore victims in local search, together with their gangs, and enforce the preemptor rule.

The *preemptor rule* says that a victim may be evicted only if a new pod on its node, or on the node of
another member of its gang, has the priority to preempt it. A *parked* victim has been taken out only for now,
while tiers that do not count it are searched. `search_state` describes the arrays `s` and the other terms.
"""

from __future__ import annotations

from .assignment import can_move_alone, fits, move, passes_filters, undo
from .items import first_item, gang_items, gang_of, is_absent, is_item
from .search_state import (
    ANY_CARDS,
    BUDGET,
    BUDGET_USE,
    HARD,
    ITEM,
    JOURNAL_LENGTH,
    LOG_LENGTH,
    N_OVERLOADED,
    NEW_PODS,
    NO_PRIORITY,
    NONE,
    OLD_NODE,
    SearchArrays,
)


def top_priority(s: SearchArrays, node: int) -> int:
    """Return the highest priority of a new pod on a node that may preempt."""
    priority = NO_PRIORITY
    item = first_item(s, node, NEW_PODS)
    while is_item(s, item):
        priority = max(priority, s.priority[s.item_class[item]])
        item = s.next[item]
    return int(priority)


def exceeds_budget(s: SearchArrays, victim: int, k: int) -> bool:
    """Whether a victim exceeds the budget in row k of `budgets`. If absent, it is charged already."""
    left, use = s.budget_left[s.budgets.values[k, BUDGET]], s.budgets.values[k, BUDGET_USE]
    return bool(use > 0 and (left if is_absent(s, victim) else left - use) < 0)


def has_preemptor(s: SearchArrays, victim: int, priority: int) -> bool:
    """Whether the preemptor rule lets a victim be evicted, given the `top_priority` of its node."""
    cls = s.item_class[victim]
    required = s.priority[cls]  # for a victim, this is the lowest priority that may preempt it
    for k in range(s.budgets.start[cls], s.budgets.start[cls + 1]):
        if exceeds_budget(s, victim, k):
            required = max(required, s.min_priority_to_violate_pdb[cls])
    if priority < required and s.leaf[victim] != NONE:  # it is in a gang
        first, end = gang_items(s, gang_of(s, victim))
        for k in range(first, end):
            priority = max(priority, top_priority(s, s.initial_node[s.leaf_items.values[k]]))
    return bool(priority >= required)


def remove(s: SearchArrays, item: int) -> None:
    """Take an item out of the plan, with its gang if that would lose its quorum."""
    if can_move_alone(s, item):
        move(s, item, NONE, ANY_CARDS)
        return
    first, end = gang_items(s, gang_of(s, item))
    for k in range(first, end):
        member = s.leaf_items.values[k]
        if not is_absent(s, member):
            move(s, member, NONE, ANY_CARDS)


def restore(s: SearchArrays, victim: int) -> None:
    """Put a victim back, with its gang if it has one, regardless of capacity."""
    if s.leaf[victim] == NONE:
        move(s, victim, s.initial_node[victim], ANY_CARDS)
        return
    first, end = gang_items(s, gang_of(s, victim))
    for k in range(first, end):
        member = s.leaf_items.values[k]
        move(s, member, s.initial_node[member], ANY_CARDS)


def try_restore(s: SearchArrays, victim: int) -> bool:
    """Put an absent victim back if that breaks nothing."""
    node, no_leaving_item = s.initial_node[victim], NONE
    if not (fits(s, s.item_class[victim], node) and passes_filters(s, victim, node, no_leaving_item)):
        return False
    checkpoint, n_overloaded, breaches = s.scalars[JOURNAL_LENGTH], s.scalars[N_OVERLOADED], s.cost[HARD]
    restore(s, victim)
    if s.scalars[N_OVERLOADED] > n_overloaded or s.cost[HARD] > breaches:
        undo(s, checkpoint)
        return False
    return True


def reprieve(s: SearchArrays, node: int) -> None:
    """Put back the victims of a node that fit and are not parked."""
    if node == NONE or s.evictions[node] == 0:
        return
    for k in range(s.residents.start[node], s.residents.start[node + 1]):
        victim = s.residents.values[k]
        if is_absent(s, victim) and s.movable[victim] and not s.parked[victim]:
            try_restore(s, victim)


def restore_unjustified_victims(s: SearchArrays, node: int) -> None:
    """Put back the victims of a node that have no preemptor, unless the search may not change them.

    Parked victims may stay out while the node has no new pod, since nothing uses their capacity yet.
    """
    if node == NONE or s.evictions[node] == 0:
        return
    priority = top_priority(s, node)
    has_new_pod = is_item(s, first_item(s, node, NEW_PODS))
    for k in range(s.residents.start[node], s.residents.start[node + 1]):
        victim = s.residents.values[k]
        needs_preemptor = is_absent(s, victim) and s.movable[victim] and (has_new_pod or not s.parked[victim])
        if needs_preemptor and not has_preemptor(s, victim, priority):
            restore(s, victim)


def restore_victims_on_changed_nodes(s: SearchArrays) -> None:
    """Call `restore_unjustified_victims` on every node that has changed since the last commit."""
    for k in range(s.scalars[LOG_LENGTH]):
        item, old_node = s.log[k, ITEM], s.log[k, OLD_NODE]
        if s.node[item] != old_node:
            restore_unjustified_victims(s, old_node)
            restore_unjustified_victims(s, s.node[item])
