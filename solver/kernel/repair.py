"""Insert an item regardless of capacity, then move others until no node is overloaded.

This is guided local search (Voudouris and Tsang, 1999): overload has a penalty, which grows while no move
(`repair_moves`) reduces it. Constraints between pods and the limit on the cost are hard throughout.

Many plans have the same cost. Among them the search prefers a small *footprint*: the dual price of all that
the present pods use. Exchanging a pod for one with a smaller footprint frees capacity for a later insertion.

An *item* is a pod that the search decides on, and it is *absent* if it is on no node. `cost_limit` holds a
limit for each tier, and `totals` the change of the footprint since those limits were set. Costs are compared
with their limits lexicographically, down to the argument `tier`. `patience` is the number of steps that a
repair may take without reducing the total overload. `search_state` describes the arrays `s`.

Each `move` is recorded twice (`assignment`). The *log* lets `commit_or_undo` revert a whole insertion or
replacement. The *journal*, which has a fixed length, lets a single step revert its own moves.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from .assignment import (
    can_move_alone,
    clear_journal,
    commit_or_undo,
    is_acceptable,
    limit_to_current_cost,
    move,
    node_list_index,
    overload_change,
    passes_filters,
    passes_static_filters,
    undo_all,
    within_limit,
)
from .counters import blocked_zones, is_in_zones
from .dependants import remove_with_dependants
from .gang_insertion import overfill_gang
from .items import class_on, is_absent, is_victim, list_length, listed_node, moves_tier, random_below
from .pod_placement import place_dependants
from .repair_moves import draw_open_target, reduce_overload
from .search_state import (
    ANY_CARDS,
    EXTRA_MOVES,
    FOOTPRINT_CHANGE,
    MAX_FOOTPRINT_CHANGE,
    N_OVERLOADED,
    N_PENALISED,
    NONE,
    STEPS,
    TOTAL_OVERLOAD,
    SearchArrays,
)
from .victims import remove, reprieve, restore_victims_on_changed_nodes

if TYPE_CHECKING:
    from .tables import IntVector

# The nodes that are compared for an insertion, and for a replacement.
_INSERTION_NODES: Final = 64
_REPLACEMENT_NODES: Final = 16
# Looking at this many nodes counts as one step of the search.
_NODES_PER_STEP: Final = 128
# A replacement chooses its node by footprint. Overload, which a repair may remove, has only this weight.
_OVERLOAD_WEIGHT: Final = 0.01
# A replacement that keeps the cost must lower the footprint by this much.
_MIN_FOOTPRINT_GAIN: Final = 1e-4
# Growth of the penalty of an overload that a step fails to reduce, up to a limit that avoids overflow.
_PENALTY_GROWTH: Final = 1.1
_MAX_PENALTY: Final = 1e100
# A step is a gain if it brings the total overload below this share of that at the last gain.
_GAIN_RATIO: Final = 0.99
# The most steps of one repair, as a multiple of its patience.
_MAX_PATIENCE_MULTIPLE: Final = 20


def least_overloaded_node(s: SearchArrays, item: int) -> int:
    """Sample the nodes whose filters an absent item passes; return the one it overloads least, or `NONE`."""
    if is_victim(s, item):
        return int(s.initial_node[item]) if passes_filters(s, item, s.initial_node[item], NONE) else NONE
    node_list = node_list_index(s, item)
    count = list_length(s, node_list)
    start = random_below(s, count)
    best, best_change = NONE, 1e300
    n_compared = 0
    key, zones = blocked_zones(s, s.class_when_moved[item], NONE)
    for k in range(count):
        node = listed_node(s, node_list, start + k)
        if (k + 1) % _NODES_PER_STEP == 0:
            s.scalars[STEPS] += 1
        if not passes_static_filters(s, item, node):
            continue
        n_compared += 1
        if best == NONE and node != s.initial_node[item] and is_in_zones(s, node, key, zones):
            continue
        change = overload_change(s, node, class_on(s, item, node), NONE)
        if change < best_change and passes_filters(s, item, node, NONE):
            best, best_change = node, change
        if best != NONE and (best_change == 0 or n_compared >= _INSERTION_NODES):
            break
    return best


def _cheapest_node(s: SearchArrays, item: int) -> int:
    """Sample the nodes whose filters an absent item passes; return that of the least footprint, or `NONE`."""
    if is_victim(s, item):
        return least_overloaded_node(s, item)
    node_list, cls = node_list_index(s, item), s.item_class[item]
    n_resources = s.first_card  # the dimensions after the resources are shared devices
    best, best_price = NONE, 1e300
    key, zones = blocked_zones(s, cls, NONE)
    for _ in range(_REPLACEMENT_NODES):
        resource = random_below(s, n_resources)
        node = draw_open_target(s, node_list, resource, key, zones)
        price = _OVERLOAD_WEIGHT * overload_change(s, node, cls, NONE)
        for d in range(n_resources):
            price += s.dual_price[node, d] * s.demand[cls, d]
        if price < best_price and passes_filters(s, item, node, NONE):
            best, best_price = node, price
    return best


def _draw_overload(s: SearchArrays) -> tuple[int, int]:
    """Draw an overloaded node, and a dimension in which it is overloaded."""
    n_dimensions = s.free.shape[1]
    node = s.overloaded[random_below(s, s.scalars[N_OVERLOADED])]
    d = random_below(s, n_dimensions)
    while s.free[node, d] >= 0:
        d = (d + 1) % n_dimensions
    return node, d


def raise_penalty(s: SearchArrays, node: int, d: int) -> None:
    """Make an overload more expensive until the next `commit_or_undo`."""
    if s.overload_penalty[node, d] >= _MAX_PENALTY:
        return
    s.overload_penalty[node, d] *= _PENALTY_GROWTH
    if not s.is_penalised[node]:
        s.is_penalised[node] = True
        s.penalised[s.scalars[N_PENALISED]] = node
        s.scalars[N_PENALISED] += 1


def _repair_step(s: SearchArrays, tier: int) -> None:
    """Reduce one overload, or else raise its penalty."""
    s.scalars[STEPS] += 1
    node, d = _draw_overload(s)
    if reduce_overload(s, node, d, tier):
        reprieve(s, node)  # its victims may fit again
    else:
        raise_penalty(s, node, d)


def _overfill_item(s: SearchArrays, item: int) -> bool:
    """Put an absent item in regardless of capacity, with its gang. The caller undoes a failure."""
    if not can_move_alone(s, item):
        return overfill_gang(s, item)
    node = least_overloaded_node(s, item)
    if node != NONE:
        move(s, item, node, ANY_CARDS)
        place_dependants(s, item)
    return node != NONE


def overfill(s: SearchArrays, items: IntVector, tier: int) -> int:
    """Put absent items on the nodes that they overload least; return how many entered."""
    n_placed = 0
    for item in items:
        node = least_overloaded_node(s, item) if is_absent(s, item) and can_move_alone(s, item) else NONE
        if node != NONE:
            limit_to_current_cost(s)
            move(s, item, node, ANY_CARDS)
            n_placed += int(commit_or_undo(s, within_limit(s, tier)))
    return n_placed


def relieve(s: SearchArrays, tier: int, extra_cost: int, steps: int) -> int:
    """Reduce the overload for some steps, and keep the result; return the nodes that are still overloaded.

    The cost of `tier` may rise by `extra_cost`. A gain in a higher tier does not lift that limit.
    """
    max_cost = s.cost[tier] + extra_cost
    for _ in range(steps):
        if s.scalars[N_OVERLOADED] == 0:
            break
        limit_to_current_cost(s)
        s.cost_limit[tier] = max(s.cost[tier], max_cost)
        _repair_step(s, tier)
    clear_journal(s)
    restore_victims_on_changed_nodes(s)
    commit_or_undo(s, True)
    return int(s.scalars[N_OVERLOADED])


def repair(s: SearchArrays, tier: int, patience: int) -> bool:
    """Remove all overload within the limit on the cost; return whether that succeeded."""
    overload_at_last_gain = s.totals[TOTAL_OVERLOAD]
    steps_without_gain = 0
    last_step = s.scalars[STEPS] + _MAX_PATIENCE_MULTIPLE * patience
    while True:
        if s.scalars[N_OVERLOADED] == 0:
            clear_journal(s)  # so that the moves below cannot overflow it; the log can still revert them all
            restore_victims_on_changed_nodes(s)  # victims that return may overload their nodes
        if s.scalars[N_OVERLOADED] == 0:
            return within_limit(s, tier)
        if steps_without_gain >= patience or s.scalars[STEPS] >= last_step:
            return False
        _repair_step(s, tier)
        steps_without_gain += 1
        if s.totals[TOTAL_OVERLOAD] < _GAIN_RATIO * overload_at_last_gain:
            overload_at_last_gain = s.totals[TOTAL_OVERLOAD]
            steps_without_gain = 0


def insert(s: SearchArrays, item: int, tier: int, patience: int) -> bool:
    """Try to lower the cost of a tier by inserting an absent item; return whether the cost fell.

    If it does not fall, a different plan that `is_acceptable` is still committed.
    """
    s.scalars[STEPS] += 1
    limit_to_current_cost(s)
    s.cost_limit[tier] -= 1  # demand a gain
    # If running pods may move, the last tier counts them. This insertion may move
    # `EXTRA_MOVES` more of them to make room.
    s.cost_limit[moves_tier(s)] += s.scalars[EXTRA_MOVES]
    if not (_overfill_item(s, item) and within_limit(s, tier)):
        undo_all(s)
        return False
    if repair(s, tier, patience):
        return commit_or_undo(s, True)
    # No gain was found, so allow the old cost again. The repair can then afford to take another item out of
    # the plan, in exchange for the inserted one.
    s.cost_limit[tier] += 1
    commit_or_undo(s, repair(s, tier, patience // 4) and is_acceptable(s, tier))
    return False


def insert_at_cost(s: SearchArrays, item: int, tier: int, patience: int, extra_cost: int) -> bool:
    """Insert an absent item of a higher tier, at the cost of `tier` alone; return whether it entered.

    `insert` would sacrifice any tier between the two.
    """
    s.scalars[STEPS] += 1
    limit_to_current_cost(s)
    has_entered = _overfill_item(s, item) and within_limit(s, tier)
    limit_to_current_cost(s)
    s.cost_limit[tier] += extra_cost
    return commit_or_undo(s, has_entered and repair(s, tier, patience))


def replace(s: SearchArrays, item: int, other: int, tier: int, patience: int) -> bool:
    """Take the present `item` out and put the absent `other` in; return whether that was committed.

    It is committed if it lowers the cost, or keeps the cost and lowers the footprint. If `other` is `item`,
    the item is put back on a newly chosen node. Gangs and dependants follow both.
    """
    s.scalars[STEPS] += 1
    if is_absent(s, item) or (other != item and not is_absent(s, other)):
        return False
    limit_to_current_cost(s)
    s.totals[MAX_FOOTPRINT_CHANGE] = -_MIN_FOOTPRINT_GAIN  # for `is_acceptable`
    if other == item:
        remove(s, item)
    else:
        remove_with_dependants(s, item)
    if can_move_alone(s, other):
        node = _cheapest_node(s, other)
        has_entered = node != NONE
        if has_entered:
            move(s, other, node, ANY_CARDS)
    else:
        has_entered = overfill_gang(s, other)
    if has_entered and other != item and s.totals[FOOTPRINT_CHANGE] < 0:
        place_dependants(s, other)
    promising = has_entered and s.totals[FOOTPRINT_CHANGE] < 0 and within_limit(s, tier)
    return commit_or_undo(s, promising and repair(s, tier, patience) and is_acceptable(s, tier))
