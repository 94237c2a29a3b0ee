"""Ejection chains: place a pod or a whole gang, eject the pods in its way, and place those in turn.

This is one of the two neighbourhoods of local search. Unlike `repair`, a chain never overloads a node. It
moves gangs between domains, and resolves conflicts between pods. `search_state` defines the terms.

Candidates are compared by trying each one and undoing it; the best is then repeated with the same random
seed. An argument `nodes` is an index into `node_lists`, and `eject` says whether pods may be ejected.
"""

from __future__ import annotations

from typing import Final

from .assignment import (
    can_move_alone,
    commit_or_undo,
    fits,
    is_allowed,
    is_no_worse,
    limit_to_current_cost,
    list_head,
    move,
    node_list_index,
    random_below,
    undo,
    within_limit,
)
from .counters import blocking_counter, is_linked
from .search_state import (
    AFFINITY,
    CHAIN,
    GANG_KEY,
    HARD,
    ITEM,
    JOURNAL_LENGTH,
    KEY,
    N_OVERLOADED,
    NONE,
    OLD_NODE,
    PARENT,
    PRESENT,
    QUORUM,
    RELOCATING,
    RULE,
    SEED,
    STEPS,
    SearchArrays,
)
from .supporters import choose_supporter, node_for_supporter, unmet_affinity
from .victims import (
    enforce_all_preemptors,
    gang_items,
    has_preemptor,
    remove,
    reprieve,
    top_priority,
    try_restore,
)

# Fitting nodes, full nodes and domains that one placement compares.
_MAX_FITTING_NODES: Final = 16
_MAX_FULL_NODES: Final = 8
_MAX_DOMAINS: Final = 4
# Conflicting pods that one placement may eject, and placements of a chain that may eject at all.
_MAX_CONFLICTS: Final = 4
_MAX_DEPTH: Final = 4
# Pending pods that one placement may bring along for its affinity.
_MAX_SUPPORTERS: Final = 4
# Absent items that are tried on each vacated node.
_REFILLS: Final = 6
# The price or score of a placement that failed; higher than any other.
_FAILED: Final = 1e308


def _ejection_price(s: SearchArrays, item: int) -> float:
    """Return the cost of an item's absence as one number. Larger pods are harder to place again."""
    cls = s.item_class[item]
    if s.scalars[RELOCATING] and s.initial_node[item] == NONE:
        return float(1e-200 * s.size[cls])  # nearly free, since the chain will try other nodes for it
    price = s.absence_price[cls]
    for k in range(s.budgets.start[cls], s.budgets.start[cls + 1]):
        if s.initial_node[item] != NONE and s.budget_left[s.budgets.values[k, 0]] < int(s.node[item] != NONE):
            price += s.budget_price[s.budgets.values[k, 0]]
    return float(price)


def _ejected_price(s: SearchArrays, checkpoint: int) -> float:
    """Return the price of the items that have left the plan since the journal had `checkpoint` entries."""
    price = 0.0
    for k in range(checkpoint, s.scalars[JOURNAL_LENGTH]):
        if s.journal[k, OLD_NODE] != NONE and s.node[s.journal[k, ITEM]] == NONE:
            price += _ejection_price(s, s.journal[k, ITEM])
    return price


def _may_eject(s: SearchArrays, item: int) -> bool:
    """Whether an item may leave: this chain has not placed it, and if it runs, it has a preemptor."""
    if not s.movable[item] or s.chain[item] == s.scalars[CHAIN]:
        return False
    return s.initial_node[item] == NONE or has_preemptor(s, item, top_priority(s, s.initial_node[item]))


def _cheapest_relief(s: SearchArrays, node: int) -> int:
    """Return the item of an overloaded node with the lowest price for the overload that it removes."""
    best, best_ratio = NONE, _FAILED
    for victims in range(2):
        item = s.next[list_head(s, node, victims)]
        while item < len(s.node):
            relief = 0.0
            for d in range(s.free.shape[1]):
                relief += s.initial_penalty[d] * min(s.load[item, d], max(-s.free[node, d], 0.0))
            if relief > 0:
                ratio = (
                    _ejection_price(s, item) * (16 + random_below(s, 8)) / relief
                )  # with up to 44 % of noise
                if not can_move_alone(s, item):
                    ratio *= s.gangs[s.leaves[s.leaf[item], PARENT], PRESENT]
                if ratio < best_ratio and _may_eject(s, item):
                    best, best_ratio = item, ratio
            item = s.next[item]
    return best


def _conflicting_item(s: SearchArrays, counter: int, node: int) -> int:
    """Return an item of a counter in a node's domain, preferably on the node itself."""
    for victims in range(2):
        item = s.next[list_head(s, node, victims)]
        while item < len(s.node):
            ejectable = s.movable[item] and s.chain[item] != s.scalars[CHAIN]
            if ejectable and is_linked(s, s.item_class[item], counter):
                return int(item)
            item = s.next[item]
    key, first = s.counters[counter, KEY], s.counter_items.start[counter]
    count = s.counter_items.start[counter + 1] - first
    start = random_below(s, count)
    for k in range(min(count, 256)):
        item = s.counter_items.values[first + (start + k) % count]
        if (
            s.node[item] != NONE
            and s.domain[key, s.node[item]] == s.domain[key, node]
            and _may_eject(s, item)
        ):
            return int(item)
    return NONE


def _force(s: SearchArrays, item: int, node: int) -> bool:
    """Put an absent item on a node, and eject the items that conflict with it or overload the node."""
    s.scalars[STEPS] += 1
    for _ in range(_MAX_CONFLICTS):
        counter = blocking_counter(s, s.item_class[item], NONE, node, NONE, 0)
        if counter == NONE:
            break
        # No ejection can satisfy an affinity or colocation rule.
        other = NONE if s.counters[counter, RULE] >= AFFINITY else _conflicting_item(s, counter, node)
        if other == NONE:
            return False
        remove(s, other)
    move(s, item, node, 0)
    s.chain[item] = s.scalars[CHAIN]
    while s.n_exceeded[node]:
        other = _cheapest_relief(s, node)
        if other == NONE:
            return False
        remove(s, other)
    return True


def _bring_supporters(s: SearchArrays, item: int, node: int) -> bool:
    """Move pending pods into a node's domains until they satisfy an item's affinity there.

    A supporter may need a supporter itself. Each round follows that dependency to its end, and places the
    last pod.
    """
    for _ in range(_MAX_SUPPORTERS):
        pod, target = item, node
        for _ in range(_MAX_SUPPORTERS):
            counter = unmet_affinity(s, pod, target)
            if counter == NONE:
                break
            pod = choose_supporter(s, counter)
            target = NONE if pod == NONE else node_for_supporter(s, pod, counter, target)
            if target == NONE:
                return False
        if pod == item:
            break
        if s.node[pod] != NONE:
            remove(s, pod)
        if not _force(s, pod, target):
            return False
    return True


def _displace(s: SearchArrays, item: int, node: int) -> bool:
    """Put an absent item on a node and change others until all rules hold; the caller undoes a failure."""
    checkpoint, breaches = s.scalars[JOURNAL_LENGTH], s.cost[HARD]
    if not (_bring_supporters(s, item, node) and _force(s, item, node)):
        return False
    # Put back the victims that fit after all. Each of the others needs a preemptor.
    for k in range(s.scalars[JOURNAL_LENGTH] - 1, checkpoint - 1, -1):
        other = s.journal[k, ITEM]
        evicted = s.initial_node[other] != NONE and s.node[other] == NONE and not try_restore(s, other)
        if evicted and not has_preemptor(s, other, top_priority(s, s.initial_node[other])):
            return False
    return bool(s.cost[HARD] <= breaches)


def _try_place(s: SearchArrays, item: int, node: int, cards: int) -> bool:
    """Put an item on a node, unless that breaches a hard limit or overloads the node."""
    checkpoint, breaches, overloaded = s.scalars[JOURNAL_LENGTH], s.cost[HARD], s.scalars[N_OVERLOADED]
    move(s, item, node, cards)
    if s.cost[HARD] > breaches or s.scalars[N_OVERLOADED] > overloaded:
        undo(s, checkpoint)
        return False
    s.chain[item] = s.scalars[CHAIN]
    return True


def try_node(s: SearchArrays, item: int, node: int, cards: int) -> bool:
    """Put an absent item on a node if it fits there without any ejection."""
    return (
        is_allowed(s, item, node) and fits(s, s.item_class[item], node) and _try_place(s, item, node, cards)
    )


def _best_fit(s: SearchArrays, item: int, nodes: int, tier: int) -> int:
    """Return the node with the least capacity left, among the first few of a list that fit an item."""
    cls, first = s.item_class[item], s.node_lists.start[nodes]
    count = s.node_lists.start[nodes + 1] - first
    best, best_slack, start, compared = NONE, _FAILED, random_below(s, count), 0
    for k in range(count):
        node = s.node_lists.values[first + start + k - count * (start + k >= count)]
        s.scalars[STEPS] += k & 255 == 255  # 256 nodes count as one step
        if not (fits(s, cls, node) and is_allowed(s, item, node)):
            continue
        slack = 0.0
        for d in range(s.first_card):
            slack += (s.initial_penalty[d] * (s.free[node, d] - s.demand[cls, d])) ** 2
        better = slack < best_slack and blocking_counter(s, cls, NONE, node, NONE, tier) == NONE
        if better and (s.evictions[node] == 0 or _needs_no_preemptor(s, item, node)):
            best, best_slack = node, slack
        compared += best != NONE
        if compared >= _MAX_FITTING_NODES:
            break
    return best


def _needs_no_preemptor(s: SearchArrays, item: int, node: int) -> bool:
    """Whether an item fits a node even if the absent victims that no pod there may preempt return."""
    cls = s.item_class[item]
    priority = max(top_priority(s, node), s.priority[cls])
    for d in range(s.first_card):
        free = s.free[node, d] - s.demand[cls, d]
        for k in range(s.residents.start[node], s.residents.start[node + 1]):
            victim = s.residents.values[k]
            if s.node[victim] == NONE and s.priority[s.item_class[victim]] > priority:
                free -= s.demand[s.item_class[victim], d]
        if free < 0:
            return False
    return True


def _place_pod(s: SearchArrays, item: int, nodes: int, eject: bool, tier: int) -> bool:
    """Put an absent pod on the best fitting node of a list, or else on the cheapest of a few full ones."""
    s.scalars[STEPS] += 1
    node = _best_fit(s, item, nodes, tier)
    if node != NONE and _try_place(s, item, node, 0):
        return True
    first, checkpoint = s.node_lists.start[nodes], s.scalars[JOURNAL_LENGTH]
    count = s.node_lists.start[nodes + 1] - first
    best, best_price, best_seed, start, compared = NONE, _FAILED, 0, random_below(s, count), 0
    for k in range(min(count, 8 * _MAX_FULL_NODES) if eject else 0):
        node = s.node_lists.values[
            first + ((start + k) % count if count <= 8 * _MAX_FULL_NODES else random_below(s, count))
        ]
        if compared < _MAX_FULL_NODES and is_allowed(s, item, node):
            seed, compared = s.scalars[SEED], compared + 1
            price = _ejected_price(s, checkpoint) if _displace(s, item, node) else _FAILED
            undo(s, checkpoint)
            if price < best_price:
                best, best_price, best_seed = node, price, seed
    if best == NONE:
        return False
    seed, s.scalars[SEED] = s.scalars[SEED], best_seed
    placed = _displace(s, item, best)
    s.scalars[SEED] = seed
    if not placed:
        undo(s, checkpoint)
    return placed


def _place_leaf(s: SearchArrays, leaf: int, nodes: int, eject: bool) -> bool:
    """Place the members of a pod group; return False as soon as the gang cannot reach its quorum.

    If `nodes` is `NONE`, each member may use its whole region.
    """
    gang, missing, failed_class = s.leaves[leaf, PARENT], 0, NONE
    gang_size = s.leaf_items.start[s.gangs[gang + 1, PARENT]] - s.leaf_items.start[s.gangs[gang, PARENT]]
    for k in range(s.leaf_items.start[leaf], s.leaf_items.start[leaf + 1]):
        item = s.leaf_items.values[k]
        member_nodes = s.region_list[s.region[s.item_class[item]]] if nodes == NONE else nodes
        if s.item_class[item] == failed_class or not _place_pod(s, item, member_nodes, eject, 0):
            missing, failed_class = missing + 1, s.item_class[item]
            if gang_size - missing < s.gangs[gang, QUORUM]:
                return False
    return True


def _place_tree(s: SearchArrays, gang: int, nodes: int, eject: bool) -> bool:
    """Place each pod group of a gang within a list of nodes, in the first of its domains that takes it."""
    for leaf in range(s.gangs[gang, PARENT], s.gangs[gang + 1, PARENT]):
        key, checkpoint, placed = s.leaves[leaf, GANG_KEY], s.scalars[JOURNAL_LENGTH], False
        if key == s.gangs[gang, GANG_KEY] or key == 0:
            placed = _place_leaf(s, leaf, nodes, eject)
        else:
            leader = s.leaf_items.values[s.leaf_items.start[leaf]]
            within = s.region_list[s.region[s.item_class[leader]]] if nodes == NONE else nodes
            first, count = (
                s.node_lists.start[within],
                s.node_lists.start[within + 1] - s.node_lists.start[within],
            )
            # First try domains in which the first pod fits, and then, with ejections, random domains.
            for attempt in range(2 * _MAX_DOMAINS + _MAX_DOMAINS * eject):
                ejecting = attempt >= 2 * _MAX_DOMAINS
                node = (
                    s.node_lists.values[first + random_below(s, count)]
                    if ejecting
                    else _best_fit(s, leader, within, 0)
                )
                if node != NONE and s.domain[key, node] >= 0:
                    placed = _place_leaf(s, leaf, s.first_domain_list[key] + s.domain[key, node], ejecting)
                    if placed:
                        break
                    undo(s, checkpoint)
        if not placed:
            return False
    return bool(s.gangs[gang, PRESENT] >= s.gangs[gang, QUORUM])


def _free_capacity(s: SearchArrays, nodes: int) -> float:
    total = 0.0
    for k in range(s.node_lists.start[nodes], s.node_lists.start[nodes + 1]):
        for d in range(s.first_card):
            total += s.initial_penalty[d] * s.free[s.node_lists.values[k], d]
    return total


def _place_gang(s: SearchArrays, item: int, eject: bool) -> bool:
    """Place an absent gang in the tightest of a few domains that fit it, or else in the cheapest full one."""
    gang, checkpoint = s.leaves[s.leaf[item], PARENT], s.scalars[JOURNAL_LENGTH]
    key = s.gangs[gang, GANG_KEY]
    count = s.first_domain_list[key + 1] - s.first_domain_list[key] if key else 1
    best, best_score, best_seed, ejecting = NONE, _FAILED, 0, False
    # Phase 0 ejects nothing, and prefers the domain that takes the most pods. Phase 1 follows if it fails.
    for phase in range(1 + eject):
        if best_score < _FAILED:
            break
        start, compared, ejecting = random_below(s, count), 0, phase == 1
        for k in range(count):
            nodes = (
                s.first_domain_list[key] + (random_below(s, count) if ejecting else (start + k) % count)
                if key
                else NONE
            )
            seed = s.scalars[SEED]
            if _place_tree(s, gang, nodes, ejecting):
                score = _ejected_price(s, checkpoint) if ejecting or not key else _free_capacity(s, nodes)
                score, compared = score - 1e9 * s.gangs[gang, PRESENT] * (not ejecting), compared + 1
                if score < best_score:
                    best, best_score, best_seed = nodes, score, seed
            undo(s, checkpoint)
            if compared >= _MAX_DOMAINS or (ejecting and k >= 4 * _MAX_DOMAINS):
                break
    if best_score == _FAILED:
        return False
    seed, s.scalars[SEED] = s.scalars[SEED], best_seed
    placed = _place_tree(s, gang, best, ejecting)
    s.scalars[SEED] = seed
    if not placed:
        undo(s, checkpoint)
    return placed


def _return_victim(s: SearchArrays, victim: int, eject: bool) -> bool:
    """Put a victim back with its gang, ejecting new pods and other victims if allowed."""
    if try_restore(s, victim) or not eject:
        return bool(s.node[victim] != NONE)
    checkpoint = s.scalars[JOURNAL_LENGTH]
    first, end = (0, 1) if s.leaf[victim] == NONE else gang_items(s, victim)
    for k in range(first, end):
        member = victim if s.leaf[victim] == NONE else s.leaf_items.values[k]
        if not _displace(s, member, s.initial_node[member]):
            undo(s, checkpoint)
            return False
    return True


def place(s: SearchArrays, item: int, eject: bool, tier: int) -> bool:
    """Put an absent item into the plan, with its gang; change nothing on failure.

    Soft counters down to a tier are treated as hard while looking for a fitting node.
    """
    if s.class_when_moved[item] == NONE:
        return _return_victim(s, item, eject)
    if not can_move_alone(s, item):
        return _place_gang(s, item, eject)
    return _place_pod(s, item, node_list_index(s, item), eject, tier)


def _refill(s: SearchArrays, node: int, tier: int) -> None:
    """Use the capacity that a chain has freed on a node."""
    reprieve(s, node)
    for k in range(_REFILLS):
        group = tier if k else random_below(s, tier + 1)
        if s.n_absent[group]:
            item = s.peers[s.peer_start[group] + random_below(s, s.n_absent[group])]
            if s.initial_node[item] != NONE or not s.movable[item]:
                continue
            if can_move_alone(s, item):
                try_node(s, item, node, 0)
            elif s.gangs[s.leaves[s.leaf[item], PARENT], GANG_KEY] and fits(s, s.item_class[item], node):
                gang, checkpoint = s.leaves[s.leaf[item], PARENT], s.scalars[JOURNAL_LENGTH]
                key = s.gangs[gang, GANG_KEY]
                if s.domain[key, node] < 0 or not _place_tree(
                    s, gang, s.first_domain_list[key] + s.domain[key, node], False
                ):
                    undo(s, checkpoint)


def run_chain(s: SearchArrays, item: int, tier: int) -> bool:
    """Insert an absent item or relocate a placed one; keep the result unless it is worse down to a tier."""
    limit_to_current_cost(s)
    s.scalars[CHAIN] += 1
    s.scalars[RELOCATING], depth = random_below(s, 2), random_below(s, _MAX_DEPTH + 1)
    if s.node[item] != NONE:  # a relocation: first free the item's node
        remove(s, item)
        for k in range(s.scalars[JOURNAL_LENGTH]):
            reprieve(s, s.journal[k, OLD_NODE])
        if random_below(s, 2) and s.leaf[item] != NONE:
            _refill(s, s.journal[0, OLD_NODE], tier)
    start = s.scalars[JOURNAL_LENGTH]
    if s.node[item] == NONE and not place(s, item, True, tier) and start == 0:
        return commit_or_undo(s, False)
    # Place the ejected pending pods in turn. The journal is the queue, and grows with each further ejection.
    k, failed_class = start, NONE
    while k < s.scalars[JOURNAL_LENGTH]:
        other = s.journal[k, ITEM]
        if (
            s.node[other] == NONE
            and s.initial_node[other] == NONE
            and not s.parked[other]
            and s.item_class[other] != failed_class
        ):
            s.scalars[RELOCATING] &= depth > 1
            checkpoint = s.scalars[JOURNAL_LENGTH]
            if not place(s, other, depth > 0, tier):
                failed_class = s.item_class[other]
            depth -= s.scalars[JOURNAL_LENGTH] > checkpoint + 1  # only placements of several changes count
        k += 1
    # Refill the nodes that an item has left.
    for k in range(s.scalars[JOURNAL_LENGTH]):
        if s.journal[k, OLD_NODE] != NONE and s.journal[k, OLD_NODE] != s.node[s.journal[k, ITEM]]:
            _refill(s, s.journal[k, OLD_NODE], tier)
    if within_limit(s, tier):
        enforce_all_preemptors(s)
    return commit_or_undo(s, s.scalars[N_OVERLOADED] == 0 and is_no_worse(s, tier))
