"""Insert an item regardless of capacity, then move others until no node is overloaded.

This is guided local search (Voudouris and Tsang, 1999): overload is a weighted penalty, and the weight of an
overload grows while no move reduces it. Constraints between pods and the cost are hard limits throughout.

Many plans have the same cost. Among them the search prefers a small *footprint*: the dual price of all that
the present pods use. Exchanging a pod for one with a smaller footprint frees capacity for a later insertion.

A *relocation* moves a pod to another node, a *swap* trades the nodes of two pods, and an *exchange* replaces
a present item by an absent one, its *peer*. A move's *change* is its effect on the weighted overload and the
footprint, so lower is better. `relief` is the change if the item just left its node, and `d` is the
overloaded dimension. `search_state` defines the other terms.
"""

from __future__ import annotations

from typing import Final

from .assignment import (
    add_absence_cost,
    admits,
    can_move_alone,
    class_on,
    commit_or_undo,
    is_allowed,
    is_no_worse,
    limit_to_current_cost,
    list_head,
    move,
    node_list_index,
    overload_change,
    random_below,
    undo,
    within_limit,
)
from .search_state import (
    EXTRA_MOVES,
    FOOTPRINT,
    JOURNAL_LENGTH,
    LOG_LENGTH,
    MAX_FOOTPRINT,
    N_OVERLOADED,
    N_WEIGHTED,
    NEW_PODS,
    NONE,
    OLD_NODE,
    STEPS,
    TOTAL_OVERLOAD,
    SearchArrays,
)
from .victims import enforce_all_preemptors, has_preemptor, reprieve, top_priority

# Nodes, and absent items, that one step compares.
_TARGETS: Final = 16
_PEERS: Final = 8
# Slightly smaller items that one step compares, for a swap and for an exchange.
_CLOSE_SWAPS: Final = 64
_CLOSE_PEERS: Final = 24
# Growth of the weight of an overload that a step fails to reduce.
_WEIGHT_GROWTH: Final = 1.06
# The most steps of one repair, as a multiple of its patience.
_MAX_PATIENCE_MULTIPLE: Final = 20
# Steps without a gain after which one step in so many redistributes the pods of two nodes.
_STUCK_STEPS: Final = 128
_REPARTITION_ODDS: Final = 12
# Penalty for moving one more running pod, as a share of the overload that a move may remove.
_MOVE_PENALTY: Final = 0.5


def _is_mobile(s: SearchArrays, item: int) -> bool:
    """Whether a placed item may leave its node. The last cost counts running pods that have moved."""
    stays = (
        s.node[item] == s.initial_node[item]
        and s.class_when_moved[item] != NONE
        and s.cost[-1] >= s.cost_limit[-1]
    )
    return bool(s.movable[item] and not stays)


def _may_exchange(s: SearchArrays, item: int, other: int, tier: int) -> bool:
    """Whether the cost stays within its limit if an item leaves the plan and another, or none, enters."""
    add_absence_cost(s, item, 1)
    if other != NONE:
        add_absence_cost(s, other, -1)
    affordable = within_limit(s, tier)
    if other != NONE:
        add_absence_cost(s, other, 1)
    add_absence_cost(s, item, -1)
    return affordable


def _try_moves(s: SearchArrays, item: int, node: int, other: int, other_node: int, tier: int) -> bool:
    """Move one or two items; change nothing if that breaks a constraint or the limit on the cost."""
    s.scalars[JOURNAL_LENGTH] = 0
    if other != NONE and s.node[other] != NONE and s.first_card < s.free.shape[1]:
        move(s, other, NONE, 0)  # its cards are free for the item
    move(s, item, node, 0)
    if other != NONE:
        move(s, other, other_node, 0)
    evicted = node == NONE and s.initial_node[item] != NONE
    if within_limit(s, tier) and not (
        evicted and not has_preemptor(s, item, top_priority(s, s.initial_node[item]))
    ):
        return True
    undo(s, 0)
    return False


def _draw_target(s: SearchArrays, nodes: int, d: int) -> int:
    """Draw a node of a list, with a random bias towards free capacity in a dimension."""
    first = s.node_lists.start[nodes]
    count = s.node_lists.start[nodes + 1] - first
    best = s.node_lists.values[first + random_below(s, count)]
    for _ in range((1 << random_below(s, 4)) - 1):  # the best of 1, 2, 4 or 8 nodes
        node = s.node_lists.values[first + random_below(s, count)]
        if s.open[node] and (s.free[node, d] > s.free[best, d] or not s.open[best]):
            best = node
    return int(best)


def least_overloaded_node(s: SearchArrays, item: int) -> int:
    """Return the admitting node that an absent item overloads least, among a sample; or `NONE`."""
    if s.class_when_moved[item] == NONE:
        return int(s.initial_node[item]) if admits(s, item, s.initial_node[item], NONE) else NONE
    nodes = node_list_index(s, item)
    first = s.node_lists.start[nodes]
    count = s.node_lists.start[nodes + 1] - first
    best, best_change, start, candidates = NONE, 1e300, random_below(s, count), 0
    for k in range(count):
        node = s.node_lists.values[first + start + k - count * (start + k >= count)]
        s.scalars[STEPS] += k & 127 == 127  # 128 nodes count as one step
        if not is_allowed(s, item, node):
            continue
        change, candidates = overload_change(s, node, class_on(s, item, node), NONE), candidates + 1
        if change < best_change and admits(s, item, node, NONE):
            best, best_change = node, change
        if best != NONE and (best_change == 0 or candidates >= 4 * _TARGETS):
            break
    return int(best)


def _cheapest_node(s: SearchArrays, item: int) -> int:
    """Return the admitting node on which an absent item has the least footprint, among a sample."""
    if s.class_when_moved[item] == NONE:
        return least_overloaded_node(s, item)
    nodes, cls, best, best_price = node_list_index(s, item), s.item_class[item], NONE, 1e300
    for _ in range(_TARGETS):
        node = _draw_target(s, nodes, random_below(s, s.first_card))
        price = 0.01 * overload_change(s, node, cls, NONE)
        for d in range(s.first_card):
            price += s.dual_price[node, d] * s.demand[cls, d]
        if price < best_price and admits(s, item, node, NONE):
            best, best_price = node, price
    return best


def _draw_peer(s: SearchArrays, item: int) -> int:
    """Draw an item that might enter the plan if `item` leaves it. The caller checks that it is absent.

    It comes from one of the item's budgets, from the victims of a node that has changed, or else from the
    absent items of the same tier, with a bias towards small ones.
    """
    cls, choice = s.item_class[item], random_below(s, 4)
    budgets = s.budgets.start[cls + 1] - s.budgets.start[cls]
    if choice == 0 and budgets:
        budget = s.budgets.values[s.budgets.start[cls] + random_below(s, budgets), 0]
        first = s.budget_items.start[budget]
        return int(s.budget_items.values[first + random_below(s, s.budget_items.start[budget + 1] - first)])
    if choice == 1 and s.class_when_moved[item] == NONE and s.scalars[LOG_LENGTH]:
        node = s.log[random_below(s, s.scalars[LOG_LENGTH]), OLD_NODE]  # a pod has left this node
        if node != NONE and s.evictions[node]:
            first = s.residents.start[node]
            return int(s.residents.values[first + random_below(s, s.residents.start[node + 1] - first)])
    group, peer = s.peer_group[item], item
    for k in range(1 << random_below(s, 4) if s.n_absent[group] else 0):
        other = s.peers[s.peer_start[group] + random_below(s, s.n_absent[group])]
        if k == 0 or s.size[s.item_class[other]] < s.size[s.item_class[peer]]:
            peer = other
    return int(peer)


def _draw_item(s: SearchArrays, node: int, d: int) -> int:
    """Draw an item of a node that uses a dimension and may move. New pods are drawn more often."""
    chosen, candidates = NONE, 0
    for victims in range(2):
        if candidates and random_below(s, 3):
            break
        item, candidates = s.next[list_head(s, node, victims)], 0
        while item < len(s.node):
            if s.load[item, d] > 0 and _is_mobile(s, item):
                candidates += 1
                chosen = chosen if random_below(s, candidates) else item  # reservoir sampling
            item = s.next[item]
    return chosen


def _best_relocation(s: SearchArrays, item: int, d: int, relief: float) -> tuple[float, int, int]:
    """Return the best change among some relocations and swaps, its node, and the other item of a swap."""
    source, nodes = s.node[item], node_list_index(s, item)
    best, best_node, best_other = 1e-9 * relief, NONE, NONE
    if d >= s.first_card:  # another card of the same node may do
        change = overload_change(s, source, s.class_when_moved[item], item)
        if change < best:
            best, best_node = change, source
    for _ in range(_TARGETS // 2):
        node = _draw_target(s, nodes, min(d, s.first_card - 1))
        if node == source or not is_allowed(s, item, node):
            continue
        cls = class_on(s, item, node)
        change = relief + overload_change(s, node, cls, NONE)
        if change < best and admits(s, item, node, NONE):
            best, best_node, best_other = change, node, NONE
        other = s.next[list_head(s, node, NEW_PODS)]
        while other < len(s.node):
            if d >= s.first_card or s.load[other, d] < s.load[item, d]:
                change = overload_change(s, node, cls, other)
                if change + relief < best:
                    change += overload_change(s, source, s.class_when_moved[other], item)
                    change -= _MOVE_PENALTY * relief * (node == s.initial_node[other])
                    better = change < best and _is_mobile(s, other) and admits(s, other, source, item)
                    if better and admits(s, item, node, other):
                        best, best_node, best_other = change, node, other
            other = s.next[other]
        if best <= relief:
            break
    return best, best_node, best_other


def _draw_smaller(s: SearchArrays, item: int, d: int) -> int:
    """Draw an item that requests a little less of a dimension; `NONE` if no item requests less.

    It is among the nearest half of the smaller items, or the nearest quarter, and so on down to a 32nd.
    """
    rank = s.demand_rank[d, s.item_class[item]]
    return (
        int(s.by_demand[d, rank - 1 - random_below(s, 1 + (rank - 1 >> 1 + random_below(s, 5)))])
        if rank
        else NONE
    )


def _best_close_swap(s: SearchArrays, item: int, d: int, relief: float, best: float) -> tuple[float, int]:
    """Return the best change below `best` among swaps with slightly smaller pods, and that pod.

    On nearly full nodes, hardly any other swap fits.
    """
    source, best_other = s.node[item], NONE
    for _ in range(_CLOSE_SWAPS):
        other = _draw_smaller(s, item, d)
        if other == NONE or s.node[other] == NONE or s.node[other] == source:
            continue
        node = s.node[other]
        change = overload_change(s, source, s.class_when_moved[other], item)
        if change < best:
            change += overload_change(s, node, class_on(s, item, node), other)
            change -= _MOVE_PENALTY * relief * (node == s.initial_node[other])
            better = change < best and _is_mobile(s, other) and admits(s, other, source, item)
            if better and admits(s, item, node, other):
                best, best_other = change, other
    return best, best_other


def _best_exchange(
    s: SearchArrays, item: int, d: int, relief: float, best: float, tier: int
) -> tuple[int, int]:
    """Return the absent item, and its node, whose exchange for an item beats the change `best` by most."""
    source, best_peer, best_node = s.node[item], NONE, NONE
    first = s.residents.start[source]
    neighbours = s.residents.start[source + 1] - first if s.initial_node[item] != NONE else 0
    for k in range(neighbours + _PEERS + _CLOSE_PEERS * (d < s.first_card and s.initial_node[item] == NONE)):
        if k < neighbours:
            peer = s.residents.values[first + k]
        else:
            peer = _draw_peer(s, item) if k < neighbours + _PEERS else _draw_smaller(s, item, d)
        if peer == NONE or s.node[peer] != NONE or not s.movable[peer] or not can_move_alone(s, peer):
            continue
        node = s.initial_node[peer]
        if node == NONE:
            node = (
                source
                if random_below(s, 2)
                else _draw_target(s, node_list_index(s, peer), min(d, s.first_card - 1))
            )
        if node == source:
            change = overload_change(s, source, s.item_class[peer], item)
        else:
            change = relief + overload_change(s, node, s.item_class[peer], NONE)
        better = change < best and _may_exchange(s, item, peer, tier)
        if better and admits(s, peer, node, item if node == source else NONE):
            best, best_peer, best_node = change, peer, node
    return best_peer, best_node


def _reduce_overload(s: SearchArrays, source: int, d: int, tier: int) -> bool:
    """Make the best of some relocations, swaps and exchanges of one item, if it lowers the overload."""
    item = _draw_item(s, source, d)
    if item == NONE:
        return False
    relief = overload_change(s, source, NONE, item)
    may_be_absent = s.peer_group[item] < len(s.cost) - 1 and can_move_alone(s, item)
    if may_be_absent and _may_exchange(s, item, NONE, tier) and _try_moves(s, item, NONE, NONE, NONE, tier):
        return True
    best, node, other, other_node = 1e-9 * relief, NONE, NONE, source
    if s.class_when_moved[item] != NONE:
        best, node, other = _best_relocation(s, item, d, relief)
        if best > relief and d < s.first_card:
            best, smaller = _best_close_swap(s, item, d, relief, best)
            node, other = (node, other) if smaller == NONE else (s.node[smaller], smaller)
    if may_be_absent and best > relief:
        peer, peer_node = _best_exchange(s, item, d, relief, best, tier)
        if peer != NONE:
            node, other, other_node = NONE, peer, peer_node
    return (node != NONE or other != NONE) and _try_moves(s, item, node, other, other_node, tier)


def _sample_items(s: SearchArrays, node: int, destination: int, first: int, end: int) -> int:
    """Put a sample of a node's pods that may go to `destination` into `subset[first:end]`; return its end."""
    candidates, item = 0, s.next[list_head(s, node, NEW_PODS)]
    while item < len(s.node):
        eligible = s.cards[item] == 0 and s.initial_node[item] != node and s.initial_node[item] != destination
        if eligible and s.movable[item] and admits(s, item, destination, NONE):
            position = first + (candidates if first + candidates < end else random_below(s, candidates + 1))
            if position < end:
                s.subset[position] = item
            candidates += 1
        item = s.next[item]
    return min(first + candidates, end)


def _repartition(s: SearchArrays, source: int, d: int, tier: int) -> bool:
    """Redistribute some pods between two nodes, trying all subsets. This helps with exact packings."""
    item = _draw_item(s, source, d)
    if item == NONE or s.class_when_moved[item] == NONE or d >= s.first_card:
        return False
    target = _draw_target(s, node_list_index(s, item), d)
    if target == source:
        return False
    middle = _sample_items(s, source, target, 0, len(s.subset) // 2)
    count = _sample_items(s, target, source, middle, len(s.subset))
    for k in range(s.first_card):
        s.transfer[k] = 0.0
    best, best_overload, moved = 0, 0.0, 0
    for step in range(1 << count):  # a Gray code: each step moves one pod
        position = 0
        while step and not step >> position & 1:
            position += 1
        moved ^= int(step > 0) << position
        sign = int(step > 0) * (1 if (moved >> position & 1) == (position < middle) else -1)
        overload = 0.0
        for k in range(s.first_card):
            s.transfer[k] += sign * s.load[s.subset[position], k]
            overload -= s.overload_penalty[source, k] * min(s.free[source, k] + s.transfer[k], 0.0)
            overload -= s.overload_penalty[target, k] * min(s.free[target, k] - s.transfer[k], 0.0)
        if step == 0 or overload < best_overload * (1 - 1e-9):
            best, best_overload = moved, overload
    s.scalars[STEPS] += 1 << count >> 8  # 256 subsets count as one step
    s.scalars[JOURNAL_LENGTH] = 0
    for position in range(count):
        if best >> position & 1:
            move(s, s.subset[position], target if position < middle else source, 0)
    if not within_limit(s, tier):
        undo(s, 0)
    return bool(s.scalars[JOURNAL_LENGTH] > 0)


def repair(s: SearchArrays, tier: int, patience: int) -> bool:
    """Remove all overload; give up after `patience` steps without a gain."""
    lowest, idle = s.totals[TOTAL_OVERLOAD], 0
    end = s.scalars[STEPS] + _MAX_PATIENCE_MULTIPLE * patience
    while True:
        if s.scalars[N_OVERLOADED] == 0:
            s.scalars[JOURNAL_LENGTH] = 0
            enforce_all_preemptors(s)
        if s.scalars[N_OVERLOADED] == 0 or idle >= patience or s.scalars[STEPS] >= end:
            return bool(s.scalars[N_OVERLOADED] == 0 and within_limit(s, tier))
        s.scalars[STEPS] += 1
        node, d = (
            s.overloaded[random_below(s, s.scalars[N_OVERLOADED])],
            random_below(s, len(s.initial_penalty)),
        )
        while s.free[node, d] >= 0:
            d = (d + 1) % len(s.initial_penalty)
        stuck = idle >= _STUCK_STEPS and random_below(s, _REPARTITION_ODDS) == 0
        if _repartition(s, node, d, tier) if stuck else _reduce_overload(s, node, d, tier):
            reprieve(s, node)
        elif s.overload_penalty[node, d] < 1e100:
            s.overload_penalty[node, d] *= _WEIGHT_GROWTH
            if not s.is_weighted[node]:
                s.is_weighted[node], s.weighted[s.scalars[N_WEIGHTED]] = True, node
                s.scalars[N_WEIGHTED] += 1
        lowest, idle = (
            (s.totals[TOTAL_OVERLOAD], 0) if s.totals[TOTAL_OVERLOAD] < 0.99 * lowest else (lowest, idle + 1)
        )


def insert(s: SearchArrays, item: int, tier: int, patience: int) -> bool:
    """Try to lower the cost of a tier by inserting an absent item; return whether the cost fell.

    If it does not fall, a different plan that is no worse is still committed.
    """
    s.scalars[STEPS] += 1
    node = least_overloaded_node(s, item) if can_move_alone(s, item) else NONE
    if node == NONE:
        return False
    limit_to_current_cost(s)
    s.cost_limit[tier] -= 1
    s.cost_limit[-1] += s.scalars[EXTRA_MOVES]
    move(s, item, node, 0)
    valid = within_limit(s, tier)
    gained = valid and repair(s, tier, patience)
    s.cost_limit[tier] += 1
    return (
        commit_or_undo(s, gained or (valid and repair(s, tier, patience // 4) and is_no_worse(s, tier)))
        and gained
    )


def replace(s: SearchArrays, item: int, other: int, tier: int, patience: int) -> bool:
    """Lower the footprint by exchanging a present item for an absent one, or for itself elsewhere."""
    s.scalars[STEPS] += 1
    if s.node[item] == NONE or (other != item and s.node[other] != NONE) or not can_move_alone(s, item):
        return False
    limit_to_current_cost(s)
    move(s, item, NONE, 0)
    node = _cheapest_node(s, other) if can_move_alone(s, other) else NONE
    if node != NONE:
        move(s, other, node, 0)
    valid = node != NONE and s.totals[FOOTPRINT] < 0 and within_limit(s, tier) and repair(s, tier, patience)
    s.totals[MAX_FOOTPRINT] = -1e-4
    return commit_or_undo(s, valid and is_no_worse(s, tier))
