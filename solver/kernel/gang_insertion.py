"""Put a whole gang into the plan regardless of capacity, so that `repair` can make room for it.

A gang of large pods may displace dozens of small ones, which is too many for an ejection chain. Its nodes are
chosen by their overload. The part of that which remains once all single new pods have left is *persistent*,
and weighs more, since it takes an eviction to remove. `search_state` describes the arrays `s`.
"""

from __future__ import annotations

from typing import Final

from .assignment import move, node_list_index, overload_change, passes_filters, undo
from .items import (
    domain_list_of,
    first_item,
    gang_items,
    gang_of,
    is_item,
    is_victim,
    list_length,
    listed_node,
    random_below,
    random_node,
)
from .pod_placement import FAILED
from .search_state import (
    ANY_CARDS,
    GANG_KEY,
    JOURNAL_LENGTH,
    LEAF_KEY,
    LEAF_PRESENT,
    NEW_PODS,
    NO_KEY,
    NONE,
    QUORUM,
    SEED,
    STEPS,
    SearchArrays,
)
from .victims import restore

# The most domains that are compared, and the nodes for each member.
_MAX_DOMAINS: Final = 16
_MAX_NODES: Final = 32
_PERSISTENT_WEIGHT: Final = 8.0


def _persistent_overload(s: SearchArrays, node: int, cls: int) -> float:
    """Return the overload that a pod would cause even if the node had no single new pods."""
    overload = 0.0
    for d in range(s.first_card):
        missing = s.demand[cls, d] - s.free[node, d]
        item = first_item(s, node, NEW_PODS)
        while missing > 0 and is_item(s, item):
            if s.movable[item] and s.leaf[item] == NONE:
                missing -= s.load[item, d]
            item = s.next[item]
        overload += s.initial_penalty[d] * max(missing, 0.0)
    return overload


def _overfill_member(s: SearchArrays, item: int, node_list: int) -> float:
    """Put a member on the best of some nodes of a list; return that node's score, or `FAILED`."""
    s.scalars[STEPS] += 1
    cls, count = s.item_class[item], list_length(s, node_list)
    start = random_below(s, count)
    best, best_score = NONE, FAILED
    for k in range(min(count, _MAX_NODES)):
        node = listed_node(s, node_list, start + k)
        score = _PERSISTENT_WEIGHT * _persistent_overload(s, node, cls)
        if score < best_score and passes_filters(s, item, node, NONE):
            score += overload_change(s, node, cls, NONE)
            if score < best_score:
                best, best_score = node, score
    if best != NONE:
        move(s, item, best, ANY_CARDS)
    return best_score


def _overfill_random_domain(s: SearchArrays, gang: int, max_score: float) -> float:
    """Put a gang's quorum into one domain; return its score, or `FAILED` if that reaches `max_score`."""
    key, (first, end) = s.gangs[gang, GANG_KEY], gang_items(s, gang)
    region = node_list_index(s, s.leaf_items.values[first])
    if list_length(s, region) == 0 or end - first < s.gangs[gang, QUORUM]:
        return FAILED
    node = random_node(s, region)
    if key != NO_KEY and s.domain[key, node] < 0:
        return FAILED
    score = 0.0
    for k in range(first, first + s.gangs[gang, QUORUM]):
        item = s.leaf_items.values[k]
        has_domain = s.leaves[s.leaf[item], LEAF_KEY] != NO_KEY and s.leaves[s.leaf[item], LEAF_PRESENT] > 0
        node_list = node_list_index(s, item) if has_domain or key == NO_KEY else domain_list_of(s, key, node)
        score += _overfill_member(s, item, node_list)
        if score >= max_score:
            return FAILED
    return score


def overfill_gang(s: SearchArrays, item: int) -> bool:
    """Put an absent item's gang back on its nodes, or into the best of a few domains; False if none suits."""
    if is_victim(s, item):
        restore(s, item)
        return True
    gang, checkpoint = gang_of(s, item), s.scalars[JOURNAL_LENGTH]
    best_score, best_seed = FAILED, 0
    for _ in range(1 + random_below(s, _MAX_DOMAINS)):
        seed = s.scalars[SEED]
        score = _overfill_random_domain(s, gang, best_score)
        undo(s, checkpoint)
        if score < best_score:
            best_score, best_seed = score, seed
    if best_score == FAILED:
        return False
    current_seed, s.scalars[SEED] = s.scalars[SEED], best_seed  # the same draws repeat the best trial
    score = _overfill_random_domain(s, gang, FAILED)
    s.scalars[SEED] = current_seed
    return score < FAILED
