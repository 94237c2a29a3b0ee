"""Evict and restore victims in local search, together with their gangs, and enforce the preemptor rule.

The *preemptor rule* says that a victim may be absent only if a new pod on its node, or on the node of another
member of its gang, has the priority to preempt it. `search_state` defines the other terms.
"""

from __future__ import annotations

from .assignment import admits, can_move_alone, fits, list_head, move, undo
from .search_state import (
    HARD,
    ITEM,
    JOURNAL_LENGTH,
    LOG_LENGTH,
    N_OVERLOADED,
    NEW_PODS,
    NO_PRIORITY,
    NONE,
    OLD_NODE,
    PARENT,
    SearchArrays,
)


def gang_items(s: SearchArrays, item: int) -> tuple[int, int]:
    """Return the range of `leaf_items.values` that holds an item's gang."""
    gang = s.leaves[s.leaf[item], PARENT]
    return s.leaf_items.start[s.gangs[gang, PARENT]], s.leaf_items.start[s.gangs[gang + 1, PARENT]]


def top_priority(s: SearchArrays, node: int) -> int:
    """Return the highest priority of a new pod on a node that may preempt."""
    priority, item = NO_PRIORITY, s.next[list_head(s, node, NEW_PODS)]
    while item < len(s.node):
        priority, item = max(priority, s.priority[s.item_class[item]]), s.next[item]
    return int(priority)


def has_preemptor(s: SearchArrays, victim: int, priority: int) -> bool:
    """Whether a victim may be absent, given the `top_priority` of its node."""
    cls = s.item_class[victim]
    required = s.priority[cls]
    for k in range(s.budgets.start[cls], s.budgets.start[cls + 1]):
        # An eviction beyond a budget needs a higher priority. A present victim has not been charged yet.
        if s.budget_left[s.budgets.values[k, 0]] < int(s.node[victim] != NONE):
            required = max(required, s.min_priority_to_violate_pdb[cls])
    if priority < required and s.leaf[victim] != NONE:
        first, end = gang_items(s, victim)
        for k in range(first, end):
            priority = max(priority, top_priority(s, s.initial_node[s.leaf_items.values[k]]))
    return bool(priority >= required)


def remove(s: SearchArrays, item: int) -> None:
    """Take an item out of the plan, with its gang if that would lose its quorum."""
    if can_move_alone(s, item):
        move(s, item, NONE, 0)
        return
    first, end = gang_items(s, item)
    for k in range(first, end):
        if s.node[s.leaf_items.values[k]] != NONE:
            move(s, s.leaf_items.values[k], NONE, 0)


def restore(s: SearchArrays, victim: int) -> None:
    """Put a victim back, with its gang, regardless of capacity."""
    if s.leaf[victim] == NONE:
        move(s, victim, s.initial_node[victim], 0)
        return
    first, end = gang_items(s, victim)
    for k in range(first, end):
        move(s, s.leaf_items.values[k], s.initial_node[s.leaf_items.values[k]], 0)


def try_restore(s: SearchArrays, victim: int) -> bool:
    """Put an absent victim back if that breaks nothing."""
    node = s.initial_node[victim]
    if not (fits(s, s.item_class[victim], node) and admits(s, victim, node, NONE)):
        return False
    checkpoint, overloaded, breaches = s.scalars[JOURNAL_LENGTH], s.scalars[N_OVERLOADED], s.cost[HARD]
    restore(s, victim)
    if s.scalars[N_OVERLOADED] > overloaded or s.cost[HARD] > breaches:
        undo(s, checkpoint)
        return False
    return True


def reprieve(s: SearchArrays, node: int) -> None:
    """Put back the victims of a node that fit and are not parked."""
    if node == NONE or s.evictions[node] == 0:
        return
    for k in range(s.residents.start[node], s.residents.start[node + 1]):
        victim = s.residents.values[k]
        if s.node[victim] == NONE and s.movable[victim] and not s.parked[victim]:
            try_restore(s, victim)


def restore_unjustified_victims(s: SearchArrays, node: int) -> None:
    """Put back the victims of a node that have no preemptor. Parked ones are exempt if it has no new pod."""
    if node == NONE or s.evictions[node] == 0:
        return
    priority, no_new_pod = top_priority(s, node), s.next[list_head(s, node, NEW_PODS)] >= len(s.node)
    for k in range(s.residents.start[node], s.residents.start[node + 1]):
        victim = s.residents.values[k]
        exempt = s.node[victim] != NONE or not s.movable[victim] or (no_new_pod and s.parked[victim])
        if not exempt and not has_preemptor(s, victim, priority):
            restore(s, victim)


def enforce_all_preemptors(s: SearchArrays) -> None:
    """Call `restore_unjustified_victims` on every node that has changed since the last commit."""
    for k in range(s.scalars[LOG_LENGTH]):
        if s.node[s.log[k, ITEM]] != s.log[k, OLD_NODE]:
            restore_unjustified_victims(s, s.log[k, OLD_NODE])
            restore_unjustified_victims(s, s.node[s.log[k, ITEM]])
