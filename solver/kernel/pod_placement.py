"""Place one pod in local search without overloading a node, ejecting the pods in its way if need be.

An *item* is a pod that the search decides on, and to *eject* it is to take it off its node. The *price* of an
ejection is its cost in all tiers as one number. A *counter* is a constraint between pods. An argument
`node_list` is an index into `node_lists`. `search_state` describes the arrays `s` and the other terms.

Placements are steps of an ejection *chain* (`chains`), and a chain never ejects a pod that it has placed.
Full nodes are compared by trying each one and undoing it; the best is then repeated with the same seed.
"""

from __future__ import annotations

from typing import Final

from .assignment import can_move_alone, fits, move, node_list_index, passes_static_filters, undo
from .counters import blocked_zones, blocking_counter, find_cell, is_counted_by, is_in_zones
from .dependants import MAX_DEPENDANTS, MAX_SCANNED_ITEMS, is_single_new_pod, remove_with_dependants
from .items import (
    first_item,
    gang_of,
    is_absent,
    is_item,
    list_length,
    listed_node,
    random_below,
    random_node,
    was_pending,
)
from .search_state import (
    AFFINITY,
    ANY_CARDS,
    BUDGET,
    CHAIN_NUMBER,
    COLOCATION,
    COUNTER,
    DOMAINS,
    EJECTS_PENDING_FREELY,
    HARD,
    ITEM,
    JOURNAL_LENGTH,
    KEY,
    MATCHES,
    MATCHING,
    MINIMUM,
    N_NODE_LISTS,
    N_OVERLOADED,
    NONE,
    OLD_NODE,
    PRESENT,
    RULE,
    SEED,
    SPREAD,
    STEPS,
    TIER,
    SearchArrays,
)
from .supporters import choose_supporter, node_for_supporter, unmet_affinity
from .victims import exceeds_budget, has_preemptor, remove, top_priority, try_restore

FAILED: Final = 1e308
"""The price or score of a placement that failed; higher than any other."""

# The fitting nodes, and the full nodes, that one placement compares.
_MAX_FITTING_NODES: Final = 16
_MAX_FULL_NODES: Final = 8
# The nodes that it looks at to find those full nodes.
_MAX_SCANNED_NODES: Final = 64
# Testing this many nodes for free capacity counts as one step of the search.
_NODES_PER_STEP: Final = 256
# The conflicting pods that one placement may eject.
_MAX_CONFLICTS: Final = 4
# The pending pods that one placement may bring along for its affinity.
_MAX_SUPPORTERS: Final = 4
# The choice of a pod to eject is randomised by a factor from 16 to 23.
_MIN_NOISE: Final = 16
_NOISE_RANGE: Final = 8
# A price per size that is below that of any tier.
_NEGLIGIBLE_PRICE: Final = 1e-200


def lowest_price(s: SearchArrays, item: int) -> float:
    """Return the price of an item's absence, without any budget."""
    if s.scalars[EJECTS_PENDING_FREELY] and was_pending(s, item):
        # The chain expects to find another node for it. That is easier for a smaller pod.
        return float(_NEGLIGIBLE_PRICE * s.size[s.item_class[item]])
    return float(s.absence_price[s.item_class[item]])


def _ejection_price(s: SearchArrays, item: int) -> float:
    """Return the price of an item's absence, with that of the budgets that its eviction exceeds."""
    cls, price = s.item_class[item], lowest_price(s, item)
    for k in range(s.budgets.start[cls], s.budgets.start[cls + 1]):
        budget = s.budgets.values[k, BUDGET]
        if not was_pending(s, item) and exceeds_budget(s, item, k):
            price += s.budget_price[budget]
    return float(price)


def ejected_price(s: SearchArrays, checkpoint: int) -> float:
    """Return the price of the items that have left the plan since the journal had `checkpoint` entries."""
    price = 0.0
    for k in range(checkpoint, s.scalars[JOURNAL_LENGTH]):
        item = s.journal[k, ITEM]
        if s.journal[k, OLD_NODE] != NONE and is_absent(s, item):
            price += _ejection_price(s, item)
    return price


def _is_locked(s: SearchArrays, item: int) -> bool:
    """Whether an item must keep its node: the search may not change it, or the current chain placed it."""
    return bool(not s.movable[item] or s.chain[item] == s.scalars[CHAIN_NUMBER])


def _may_eject(s: SearchArrays, item: int) -> bool:
    """Whether an item may leave: it is not locked, and if it is a running pod, it has a preemptor."""
    if _is_locked(s, item):
        return False
    return was_pending(s, item) or has_preemptor(s, item, top_priority(s, s.initial_node[item]))


def _cheapest_relief(s: SearchArrays, node: int) -> int:
    """Return the item of an overloaded node with the lowest price for the overload that it removes."""
    best, best_ratio = NONE, FAILED
    first, end = 0, s.end_of_meters[node]  # the range of the overloaded dimensions
    while s.free[node, first] >= 0:
        first += 1
    while s.free[node, end - 1] >= 0:
        end -= 1
    for kind in range(N_NODE_LISTS):  # its new pods, and then its victims
        item = first_item(s, node, kind)
        while is_item(s, item):
            relief = 0.0
            for d in range(first, end):
                relief += s.initial_penalty[d] * min(s.load[item, d], max(-s.free[node, d], 0.0))
            if _MIN_NOISE * lowest_price(s, item) / best_ratio < relief:  # it may be the best
                noise = _MIN_NOISE + random_below(s, _NOISE_RANGE)
                ratio = _ejection_price(s, item) * noise / relief
                if not can_move_alone(s, item):  # its whole gang would leave
                    ratio *= s.gangs[gang_of(s, item), PRESENT]
                if ratio < best_ratio and _may_eject(s, item):
                    best, best_ratio = item, ratio
            item = s.next[item]
    return best


def _conflicting_item(s: SearchArrays, counter: int, node: int) -> int:
    """Return an item to eject that matches or carries a counter in a node's domain; or `NONE`.

    Items on the node itself are preferred.
    """
    for kind in range(N_NODE_LISTS):  # its new pods, and then its victims
        item = first_item(s, node, kind)
        while is_item(s, item):
            if not _is_locked(s, item) and is_counted_by(s, s.item_class[item], counter):
                return int(item)
            item = s.next[item]
    key = s.counters[counter, KEY]
    first = s.counter_items.start[counter]
    count = s.counter_items.start[counter + 1] - first
    start = random_below(s, count)
    for k in range(min(count, MAX_SCANNED_ITEMS)):
        item = s.counter_items.values[first + (start + k) % count]
        in_domain = not is_absent(s, item) and s.domain[key, s.node[item]] == s.domain[key, node]
        if in_domain and _may_eject(s, item):
            return int(item)
    return NONE


def _blocking_counter(s: SearchArrays, item: int, node: int, tier: int) -> int:
    """Return a counter, down to a tier, that keeps an absent item off a node as it is now; or `NONE`."""
    source = leaving_class = NONE
    return blocking_counter(s, s.item_class[item], source, node, leaving_class, tier)


def _force_onto(s: SearchArrays, item: int, node: int) -> bool:
    """Put an absent item on a node, and eject the items that conflict with it or overload the node."""
    s.scalars[STEPS] += 1
    for _ in range(_MAX_CONFLICTS):
        counter = _blocking_counter(s, item, node, HARD)
        if counter == NONE:
            break
        if s.counters[counter, RULE] == AFFINITY or s.counters[counter, RULE] == COLOCATION:
            return False  # no ejection can satisfy these rules
        other = _conflicting_item(s, counter, node)
        if other == NONE:
            return False
        remove(s, other)
    move(s, item, node, ANY_CARDS)
    s.chain[item] = s.scalars[CHAIN_NUMBER]
    while s.n_exceeded[node]:
        other = _cheapest_relief(s, node)
        if other == NONE:
            return False
        remove_with_dependants(s, other)
    return True


def _last_supporter(s: SearchArrays, item: int, node: int) -> tuple[int, int]:
    """Return the first pod to place so that an item's affinity can hold on a node, and a node for that pod.

    If the item needs a pending pod B in its domain, and B needs C, that is C. It is the item itself if its
    affinity holds already. The returned node is `NONE` if the search fails.
    """
    pod, target = item, node
    for _ in range(_MAX_SUPPORTERS):
        counter = unmet_affinity(s, pod, target)
        if counter == NONE:
            break
        pod = choose_supporter(s, counter)
        target = NONE if pod == NONE else node_for_supporter(s, pod, counter, target)
        if target == NONE:
            break
    return pod, target


def _bring_supporters(s: SearchArrays, item: int, node: int) -> bool:
    """Move pending pods, the *supporters*, into a node's domains until they satisfy an item's affinity.

    A supporter may need a supporter itself, so the last one of such a sequence is placed first.
    """
    for _ in range(_MAX_SUPPORTERS):
        pod, target = _last_supporter(s, item, node)
        if target == NONE:
            return False
        if pod == item:
            break
        if not is_absent(s, pod):
            remove(s, pod)
        if not _force_onto(s, pod, target):
            return False
    return True


def place_with_ejections(s: SearchArrays, item: int, node: int) -> bool:
    """Put an absent item on a node and change others until all rules hold; the caller undoes a failure."""
    checkpoint, breaches = s.scalars[JOURNAL_LENGTH], s.cost[HARD]
    if not (_bring_supporters(s, item, node) and _force_onto(s, item, node)):
        return False
    # Put back the victims that fit after all. Each of the others needs a preemptor.
    for k in range(s.scalars[JOURNAL_LENGTH] - 1, checkpoint - 1, -1):
        other = s.journal[k, ITEM]
        if was_pending(s, other) or not is_absent(s, other) or try_restore(s, other):
            continue
        if not has_preemptor(s, other, top_priority(s, s.initial_node[other])):
            return False
    return bool(s.cost[HARD] <= breaches)


def _try_place(s: SearchArrays, item: int, node: int, cards: int) -> bool:
    """Put an item on a node, unless that breaches a hard limit or overloads the node."""
    checkpoint, breaches, n_overloaded = s.scalars[JOURNAL_LENGTH], s.cost[HARD], s.scalars[N_OVERLOADED]
    move(s, item, node, cards)
    if s.cost[HARD] > breaches or s.scalars[N_OVERLOADED] > n_overloaded:
        undo(s, checkpoint)
        return False
    s.chain[item] = s.scalars[CHAIN_NUMBER]
    return True


def try_node(s: SearchArrays, item: int, node: int, cards: int) -> bool:
    """Put an absent item on a node if it fits there without any ejection."""
    if not (passes_static_filters(s, item, node) and fits(s, s.item_class[item], node)):
        return False
    return _try_place(s, item, node, cards)


def _fits_after_restoring(s: SearchArrays, item: int, node: int) -> bool:
    """Whether an item fits a node even if the absent victims that no pod there may preempt return."""
    cls = s.item_class[item]
    priority = max(top_priority(s, node), s.priority[cls])
    for d in range(s.first_card):  # the resources, without the shared devices
        free = s.free[node, d] - s.demand[cls, d]
        for k in range(s.residents.start[node], s.residents.start[node + 1]):
            victim = s.residents.values[k]
            min_preemptor_priority = s.priority[s.item_class[victim]]
            if is_absent(s, victim) and min_preemptor_priority > priority:
                free -= s.demand[s.item_class[victim], d]
        if free < 0:
            return False
    return True


def best_fit(s: SearchArrays, item: int, node_list: int, tier: int) -> int:
    """Return the node with the least capacity left, among the first few of a list that fit an item.

    The counters down to `tier` must allow the item there. Return `NONE` if no node fits.
    """
    cls = s.item_class[item]
    count = list_length(s, node_list)
    start = random_below(s, count)
    best, best_slack = NONE, FAILED
    key, zones = blocked_zones(s, cls, NONE)
    n_compared = 0
    for k in range(count):
        node = listed_node(s, node_list, start + k)
        if (k + 1) % _NODES_PER_STEP == 0:
            s.scalars[STEPS] += 1
        if best == NONE and is_in_zones(s, node, key, zones):
            continue
        if not (fits(s, cls, node) and passes_static_filters(s, item, node)):
            continue
        slack = 0.0
        for d in range(s.first_card):
            slack += (s.initial_penalty[d] * (s.free[node, d] - s.demand[cls, d])) ** 2
        better = slack < best_slack and _blocking_counter(s, item, node, tier) == NONE
        if better and (s.evictions[node] == 0 or _fits_after_restoring(s, item, node)):
            best, best_slack = node, slack
        if best != NONE:
            n_compared += 1
        if n_compared >= _MAX_FITTING_NODES:
            break
    return best


def _cheapest_full_node(s: SearchArrays, item: int, node_list: int, start: int) -> tuple[int, int]:
    """Try an item with ejections on a few nodes; return the cheapest or `NONE`, and its trial's seed.

    A short list is scanned from position `start`, and a long one is sampled.
    """
    checkpoint = s.scalars[JOURNAL_LENGTH]
    count = list_length(s, node_list)
    best, best_price, best_seed = NONE, FAILED, 0
    n_compared = 0
    key, zones = blocked_zones(s, s.item_class[item], NONE)
    for k in range(min(count, _MAX_SCANNED_NODES)):
        node = (
            random_node(s, node_list) if count > _MAX_SCANNED_NODES else listed_node(s, node_list, start + k)
        )
        has_draws_to_spare = count > _MAX_SCANNED_NODES and k < _MAX_SCANNED_NODES // 2
        if has_draws_to_spare and is_in_zones(s, node, key, zones):
            continue  # there it could only replace one of its replicas
        if n_compared < _MAX_FULL_NODES and passes_static_filters(s, item, node):
            n_compared += 1
            seed = s.scalars[SEED]
            price = ejected_price(s, checkpoint) if place_with_ejections(s, item, node) else FAILED
            undo(s, checkpoint)
            if price < best_price:
                best, best_price, best_seed = node, price, seed
    return best, best_seed


def place_pod(s: SearchArrays, item: int, node_list: int, eject: bool, tier: int) -> bool:
    """Put an absent pod on the best fitting node of a list, or with `eject` on a cheap full one."""
    s.scalars[STEPS] += 1
    node = best_fit(s, item, node_list, tier)
    if node != NONE and _try_place(s, item, node, ANY_CARDS):
        return True
    # This is drawn even if it is not used, because the plan for a given seed depends on every draw.
    start = random_below(s, list_length(s, node_list))
    if not eject:
        return False
    node, best_seed = _cheapest_full_node(s, item, node_list, start)
    if node == NONE:
        return False
    checkpoint, current_seed = s.scalars[JOURNAL_LENGTH], s.scalars[SEED]
    s.scalars[SEED] = best_seed  # the same draws repeat the best trial
    placed = place_with_ejections(s, item, node)
    s.scalars[SEED] = current_seed
    if not placed:
        undo(s, checkpoint)
    return placed


def _n_admitted(s: SearchArrays, link: int, node: int) -> int:
    """Return how many dependants a pod that has just entered a node admits; see `counters_of_class`."""
    counter = s.counters_of_class.values[link, COUNTER]
    domain = s.domain[s.counters[counter, KEY], node]
    if domain < 0 or s.counters[counter, TIER] != HARD or not s.counters_of_class.values[link, MATCHES]:
        return 0
    count = s.cells[find_cell(s, counter, domain), MATCHING]
    if s.counters[counter, RULE] == SPREAD and count == s.counters[counter, MINIMUM]:
        return int(min(s.counters[counter, DOMAINS] - 1, MAX_DEPENDANTS))
    return MAX_DEPENDANTS if s.counters[counter, RULE] == AFFINITY and count == 1 else 0


def place_dependants(s: SearchArrays, item: int) -> None:
    """Place the absent dependants of an item that has just entered the plan, for as long as they fit."""
    cls, eject = s.item_class[item], False
    for link in range(s.counters_of_class.start[cls], s.counters_of_class.start[cls + 1]):
        n_left = 0 if is_absent(s, item) else _n_admitted(s, link, s.node[item])
        counter = s.counters_of_class.values[link, COUNTER]
        first = s.counter_items.start[counter]
        count = s.counter_items.start[counter + 1] - first
        start = random_below(s, count) if n_left else 0
        for k in range(min(count, MAX_SCANNED_ITEMS)):
            if n_left == 0:
                break
            other = s.counter_items.values[first + (start + k) % count]
            if is_absent(s, other) and is_single_new_pod(s, other):
                n_left = n_left - 1 if place_pod(s, other, node_list_index(s, other), eject, HARD) else 0
