"""The moves with which `repair` reduces the overload of one node.

An *item* is a pod that the search decides on, and it is *absent* if it is on no node. The moves are:

- *relocation*: a pod goes to another node;
- *swap*: two pods trade their nodes;
- *exchange*: a present item leaves the plan, and an absent one enters, each with its `dependants`.

A move's *change* is its effect on the overload penalty and the footprint (`repair`), so lower is better.
`removal_change`, a negative number, is the change if the item just left its node. A move whose change is
that low is good enough, and ends the search for a better one.

`d` is the overloaded dimension: a resource if it is below `first_card`, and else a meter of devices.
`search_state` describes the arrays `s`.
"""

from __future__ import annotations

from typing import Final

from .assignment import (
    add_absence_cost,
    can_move_alone,
    change_below,
    clear_journal,
    move,
    node_list_index,
    overload_change,
    passes_filters,
    passes_static_filters,
    undo,
    within_limit,
)
from .colocated_pods import colocating_counter, relocate_together
from .counters import blocked_zones, is_in_zones
from .dependants import remove_with_dependants
from .device_options import added_overload
from .items import (
    class_on,
    first_item,
    is_absent,
    is_item,
    is_victim,
    moves_tier,
    random_below,
    random_node,
    was_pending,
)
from .pod_placement import place_dependants
from .search_state import (
    ANY_CARDS,
    BUDGET,
    LOG_LENGTH,
    N_NODE_LISTS,
    NEW_PODS,
    NONE,
    OLD_NODE,
    STEPS,
    SearchArrays,
)
from .victims import has_preemptor, top_priority

# The nodes that one step compares for a relocation or swap, and the absent items for an exchange.
_TARGET_NODES: Final = 20
_ENTERING_ITEMS: Final = 4
# The further draws for a target in a zone that the pod may use.
_ZONE_DRAWS: Final = 8
# It compares no further node once choosing devices has cost this many steps.
_MAX_DEVICE_STEPS: Final = 2
# Slightly smaller items that one step compares, for a swap and for an exchange.
_CLOSE_SWAPS: Final = 40
_CLOSE_EXCHANGES: Final = 24
# A move must gain this share of what removing the item would gain; less may be a rounding error.
_MIN_GAIN: Final = 1e-9
# Penalty for moving one more running pod, as a share of what removing the item would gain.
_MOVE_PENALTY: Final = 0.5


def _may_leave_node(s: SearchArrays, item: int) -> bool:
    """Whether a placed item may leave its node. A running pod may move only within the limit on moves."""
    needs_another_move = s.node[item] == s.initial_node[item] and not is_victim(s, item)
    no_moves_left = s.cost[moves_tier(s)] >= s.cost_limit[moves_tier(s)]
    return bool(s.movable[item] and not (needs_another_move and no_moves_left))


def _may_stay_absent(s: SearchArrays, item: int) -> bool:
    """Whether an item may leave the plan. In a search that only moves pods, none may.

    An item's `peer_group` is the tier in which its absence costs. Such a search gives all its items the last
    tier, `len(s.cost) - 1`.
    """
    return bool(s.peer_group[item] < len(s.cost) - 1)


def _may_exchange(s: SearchArrays, item: int, entering: int, tier: int) -> bool:
    """Whether the cost stays within its limit if an item leaves the plan and another, or `NONE`, enters."""
    add_absence_cost(s, item, 1)
    if entering != NONE:
        add_absence_cost(s, entering, -1)
    affordable = within_limit(s, tier)
    if entering != NONE:
        add_absence_cost(s, entering, 1)
    add_absence_cost(s, item, -1)
    return affordable


def _try_relocation(s: SearchArrays, item: int, node: int, swapped: int, tier: int) -> bool:
    """Move an item to a node, and `swapped`, unless it is `NONE`, to the item's node."""
    checkpoint, source = clear_journal(s), s.node[item]
    has_shared_devices = s.first_card < s.free.shape[1]
    if swapped != NONE and has_shared_devices:
        move(s, swapped, NONE, ANY_CARDS)  # frees its devices before the item chooses some
    move(s, item, node, ANY_CARDS)
    if swapped != NONE:
        move(s, swapped, source, ANY_CARDS)
    return _keep_if_valid(s, item, checkpoint, tier)


def _try_relocating_together(s: SearchArrays, item: int, tier: int) -> bool:
    """Move a new pod with the pods that must share its node, if there are any."""
    counter = colocating_counter(s, item) if was_pending(s, item) else NONE
    if counter == NONE:
        return False
    checkpoint = clear_journal(s)
    if relocate_together(s, item, counter) and within_limit(s, tier):
        return True
    undo(s, checkpoint)
    return False


def _try_exchange(s: SearchArrays, item: int, entering: int, node: int, tier: int) -> bool:
    """Take an item out, and put `entering` on a node unless it is `NONE`. Their dependants follow them."""
    checkpoint = clear_journal(s)
    remove_with_dependants(s, item)
    if entering != NONE and can_move_alone(s, entering):
        move(s, entering, node, ANY_CARDS)
        place_dependants(s, entering)
    return _keep_if_valid(s, item, checkpoint, tier)


def _keep_if_valid(s: SearchArrays, item: int, checkpoint: int, tier: int) -> bool:
    """Undo an item's move, which began at a checkpoint, if it breaks a rule or limit."""
    valid = within_limit(s, tier)
    if valid and is_absent(s, item) and not was_pending(s, item):  # an eviction
        valid = has_preemptor(s, item, top_priority(s, s.initial_node[item]))
    if not valid:
        undo(s, checkpoint)
    return valid


def _draw_target(s: SearchArrays, node_list: int, d: int) -> int:
    """Draw one of the `wasteful_nodes`, or a node of a list with a bias to free capacity in a dimension."""
    if s.wasteful_nodes[0] != NONE and random_below(s, 2):
        return int(s.wasteful_nodes[random_below(s, len(s.wasteful_nodes))])
    best = random_node(s, node_list)
    n_candidates = 1 << random_below(s, 4)  # 1, 2, 4 or 8
    for _ in range(n_candidates - 1):
        node = random_node(s, node_list)
        if s.open[node] and (s.free[node, d] > s.free[best, d] or not s.open[best]):
            best = node
    return best


def draw_open_target(s: SearchArrays, node_list: int, d: int, key: int, zones: int) -> int:
    """Draw a target outside some `blocked_zones`, if a few draws find one."""
    node = _draw_target(s, node_list, d)
    for _ in range(_ZONE_DRAWS):
        if not is_in_zones(s, node, key, zones):
            break
        node = random_node(s, node_list)  # a bias to free capacity would avoid a scarce zone
    return node


def _draw_entering(s: SearchArrays, item: int) -> int:
    """Draw an item that might enter the plan if `item` leaves it. The caller checks that it is absent."""
    cls, source = s.item_class[item], random_below(s, 4)
    n_budgets = s.budgets.start[cls + 1] - s.budgets.start[cls]
    if source == 0 and n_budgets:  # an item under one of the same budgets
        budget = s.budgets.values[s.budgets.start[cls] + random_below(s, n_budgets), BUDGET]
        first = s.budget_items.start[budget]
        return int(s.budget_items.values[first + random_below(s, s.budget_items.start[budget + 1] - first)])
    if source == 1 and is_victim(s, item) and s.scalars[LOG_LENGTH]:  # a victim of a node that a pod has left
        node = s.log[random_below(s, s.scalars[LOG_LENGTH]), OLD_NODE]
        if node != NONE and s.evictions[node]:
            first = s.residents.start[node]
            return int(s.residents.values[first + random_below(s, s.residents.start[node + 1] - first)])
    # The smallest of 1, 2, 4 or 8 absent items that count in the same tier.
    group, smallest = s.peer_group[item], item
    n_candidates = 1 << random_below(s, 4) if s.n_absent[group] else 0
    for k in range(n_candidates):
        other = s.peers[s.peer_start[group] + random_below(s, s.n_absent[group])]
        if k == 0 or s.size[s.item_class[other]] < s.size[s.item_class[smallest]]:
            smallest = other
    return int(smallest)


def _draw_item(s: SearchArrays, node: int, d: int, tier: int) -> int:
    """Draw an item of a node that uses a dimension and may leave the node; or `NONE`.

    If a new pod qualifies, victims are considered in only a third of the calls. One that can leave only in
    an exchange seldom helps, so it is chosen in a third of those.
    """
    chosen = new_pod = NONE
    for kind in range(N_NODE_LISTS):  # its new pods, and then its victims
        if chosen != NONE and random_below(s, 3):
            break
        new_pod, n_candidates = chosen, 0
        item = first_item(s, node, kind)
        while is_item(s, item):
            if s.load[item, d] > 0 and _may_leave_node(s, item):
                n_candidates += 1
                if random_below(s, n_candidates) == 0:  # reservoir sampling
                    chosen = item
            item = s.next[item]
    if new_pod == NONE or not is_victim(s, chosen) or _may_exchange(s, chosen, NONE, tier):
        return chosen
    return new_pod if random_below(s, 3) else chosen


def draw_smaller(s: SearchArrays, item: int, d: int) -> int:
    """Draw an item that requests a little less of a resource; `NONE` if no item requests less.

    The smaller items are the first `n_smaller` of `by_demand[d]`, in increasing order. The draw is from the
    largest half of them or, at random, the largest quarter, and so on down to a 32nd.
    """
    n_smaller = s.demand_rank[d, s.item_class[item]]
    if n_smaller == 0:
        return NONE
    nearest = n_smaller - 1
    max_distance = nearest >> (1 + random_below(s, 5))
    return int(s.by_demand[d, nearest - random_below(s, max_distance + 1)])


def _move_penalty(s: SearchArrays, other: int, removal_change: float) -> float:
    """Return the penalty for swapping with an item; 0 unless it is a running pod that has not moved yet."""
    return -_MOVE_PENALTY * removal_change if s.node[other] == s.initial_node[other] else 0.0


def _may_swap(s: SearchArrays, item: int, other: int) -> bool:
    """Whether `other` may leave its node, and each of two items passes the filters of the other's node."""
    return (
        _may_leave_node(s, other)
        and passes_filters(s, other, s.node[item], item)
        and passes_filters(s, item, s.node[other], other)
    )


def shifts_overload(s: SearchArrays, source: int, node: int, d: int, amount: float) -> bool:
    """Whether moving an amount of a resource between two nodes lowers its penalty; a quick test of a swap."""
    if amount <= 0:
        return False
    gain = s.overload_penalty[source, d] * min(amount, -s.free[source, d])
    return bool(s.overload_penalty[node, d] * added_overload(s.free[node, d], amount) < gain)


def _best_relocation(s: SearchArrays, item: int, d: int, removal_change: float) -> tuple[float, int, int]:
    """Return the best change among some relocations and swaps, its node, and the other item of a swap."""
    source, node_list = s.node[item], node_list_index(s, item)
    best_change, best_node, best_other = _MIN_GAIN * removal_change, NONE, NONE
    if d >= s.first_card:  # another device of the same node may do
        change = overload_change(s, source, s.class_when_moved[item], item)
        if change < best_change:
            best_change, best_node = change, source
    last_step = s.scalars[STEPS] + _MAX_DEVICE_STEPS
    key, zones = blocked_zones(s, s.class_when_moved[item], source)
    for _ in range(_TARGET_NODES):
        node = draw_open_target(s, node_list, s.total_of[s.layout[source], d], key, zones)
        if node == source or not passes_static_filters(s, item, node):
            continue
        cls = class_on(s, item, node)
        change = removal_change + change_below(s, node, cls, NONE, best_change - removal_change)
        if change < best_change and passes_filters(s, item, node, NONE):
            best_change, best_node, best_other = change, node, NONE
        other = first_item(s, node, NEW_PODS)
        while is_item(s, other):
            if d >= s.first_card:
                is_promising = s.shape[s.item_class[other]] != s.shape[cls]
            else:
                is_promising = shifts_overload(s, source, node, d, s.load[item, d] - s.load[other, d])
            if is_promising:
                change = change_below(s, node, cls, other, best_change - removal_change)
                if change + removal_change < best_change:  # the source gains at most that much
                    change += change_below(s, source, s.class_when_moved[other], item, best_change - change)
                    change += _move_penalty(s, other, removal_change)
                    if change < best_change and _may_swap(s, item, other):
                        best_change, best_node, best_other = change, node, other
            other = s.next[other]
        if best_change <= removal_change or s.scalars[STEPS] > last_step:
            break
    return best_change, best_node, best_other


def _best_close_swap(
    s: SearchArrays, item: int, d: int, removal_change: float, best_change: float
) -> tuple[float, int]:
    """Return the best change below `best_change` among swaps with slightly smaller pods, and that pod.

    On nearly full nodes, hardly any other swap fits.
    """
    source, best_other = s.node[item], NONE
    for _ in range(_CLOSE_SWAPS):
        other = draw_smaller(s, item, d)
        if other == NONE or is_absent(s, other) or s.node[other] == source:
            continue
        node = s.node[other]
        if not shifts_overload(s, source, node, d, s.load[item, d] - s.load[other, d]):
            continue
        change = change_below(s, source, s.class_when_moved[other], item, best_change)
        if change < best_change:
            change += change_below(s, node, class_on(s, item, node), other, best_change - change)
            change += _move_penalty(s, other, removal_change)
            if change < best_change and _may_swap(s, item, other):
                best_change, best_other = change, other
    return best_change, best_other


def _best_exchange(
    s: SearchArrays, item: int, d: int, removal_change: float, best_change: float, tier: int
) -> tuple[int, int]:
    """Return the best absent item to enter the plan in place of `item`, and a node for it.

    Both are `NONE` if no exchange has a change below `best_change`.
    """
    source = s.node[item]
    best_entering = best_node = NONE
    # The candidates: for a running pod all victims of its node, then random items, then smaller pods.
    first_victim = s.residents.start[source]
    n_victims = 0 if was_pending(s, item) else s.residents.start[source + 1] - first_victim
    n_smaller = _CLOSE_EXCHANGES if was_pending(s, item) and d < s.first_card else 0
    for k in range(n_victims + _ENTERING_ITEMS + n_smaller):
        if k < n_victims:
            entering = s.residents.values[first_victim + k]
        elif k < n_victims + _ENTERING_ITEMS:
            entering = _draw_entering(s, item)
        else:
            entering = draw_smaller(s, item, d)
        if entering == NONE or not is_absent(s, entering):
            continue
        if s.peer_group[entering] > s.peer_group[item]:  # it could not make up for the item's absence
            continue
        if not s.movable[entering] or not can_move_alone(s, entering):
            continue
        if not was_pending(s, entering):
            node = s.initial_node[entering]
        elif random_below(s, 2):
            node = source
        else:
            node = _draw_target(s, node_list_index(s, entering), s.total_of[s.layout[source], d])
        if node == source:
            change = change_below(s, source, s.item_class[entering], item, best_change)
        else:
            change = change_below(s, node, s.item_class[entering], NONE, best_change - removal_change)
            change += removal_change
        better = change < best_change and _may_exchange(s, item, entering, tier)
        if better and passes_filters(s, entering, node, item if node == source else NONE):
            best_change, best_entering, best_node = change, entering, node
    return best_entering, best_node


def reduce_overload(s: SearchArrays, source: int, d: int, tier: int) -> bool:
    """Make the best of some relocations, swaps and exchanges of one item, if it lowers the overload."""
    item = _draw_item(s, source, d, tier)
    if item == NONE:
        return False
    removal_change = overload_change(s, source, NONE, item)
    may_be_absent = _may_stay_absent(s, item)
    if may_be_absent and _may_exchange(s, item, NONE, tier) and _try_exchange(s, item, NONE, NONE, tier):
        return True
    if _try_relocating_together(s, item, tier):
        return True
    best_change = _MIN_GAIN * removal_change
    node = swapped = NONE
    if not is_victim(s, item):
        best_change, node, swapped = _best_relocation(s, item, d, removal_change)
        if best_change > removal_change and d < s.first_card:
            best_change, smaller = _best_close_swap(s, item, d, removal_change, best_change)
            if smaller != NONE:
                node, swapped = s.node[smaller], smaller
    if may_be_absent and can_move_alone(s, item) and best_change > removal_change:
        entering, entering_node = _best_exchange(s, item, d, removal_change, best_change, tier)
        if entering != NONE and _try_exchange(s, item, entering, entering_node, tier):
            return True
    return node != NONE and _try_relocation(s, item, node, swapped, tier)
