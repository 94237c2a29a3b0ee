"""Ejection chains: place a pod or a whole gang, eject the pods in its way, and place those in turn.

This is one of the two neighbourhoods of local search. Unlike `repair`, a chain never overloads a node. It
moves gangs between domains, and resolves conflicts between pods.

An *item* is a pod that the search decides on, and it is *absent* if it is on no node. The *journal* lists the
chain's changes in order. `search_state` describes the arrays `s` and the other terms.
"""

from __future__ import annotations

from typing import Final

from .assignment import (
    can_move_alone,
    commit_or_undo,
    fits,
    is_acceptable,
    last_limited_tier,
    limit_to_current_cost,
    node_list_index,
    undo,
    undo_all,
    within_limit,
)
from .gang_placement import place_gang, place_gang_within
from .items import domain_list_of, gang_items, gang_of, is_absent, is_victim, random_below, was_pending
from .pod_placement import place_dependants, place_pod, place_with_ejections, try_node
from .search_state import (
    ANY_CARDS,
    CHAIN_NUMBER,
    EJECTS_PENDING_FREELY,
    GANG_KEY,
    ITEM,
    JOURNAL_LENGTH,
    N_OVERLOADED,
    NO_KEY,
    NONE,
    OLD_NODE,
    SearchArrays,
)
from .victims import remove, reprieve, restore_victims_on_changed_nodes, try_restore

# The most placements of ejected pods that may eject further pods. Each chain draws its own limit.
_MAX_DEPTH: Final = 4
# Absent items that are tried on each vacated node.
_REFILLS: Final = 6


def _return_victim(s: SearchArrays, victim: int, eject: bool) -> bool:
    """Put a victim back with its gang, ejecting new pods and other victims if allowed."""
    if try_restore(s, victim) or not eject:
        return not is_absent(s, victim)
    checkpoint = s.scalars[JOURNAL_LENGTH]
    in_gang = s.leaf[victim] != NONE
    first, end = gang_items(s, gang_of(s, victim)) if in_gang else (0, 1)
    for k in range(first, end):
        member = s.leaf_items.values[k] if in_gang else victim
        if not place_with_ejections(s, member, s.initial_node[member]):
            undo(s, checkpoint)
            return False
    return True


def place(s: SearchArrays, item: int, eject: bool, tier: int) -> bool:
    """Put an absent item into the plan, with its gang; change nothing on failure.

    With `eject`, other pods may be taken out. Soft constraints down to `tier` are treated as hard while
    looking for a fitting node.
    """
    if is_victim(s, item):
        return _return_victim(s, item, eject)
    if not can_move_alone(s, item):
        return place_gang(s, gang_of(s, item), eject)
    return place_pod(s, item, node_list_index(s, item), eject, tier)


def _try_gang_around(s: SearchArrays, item: int, node: int) -> None:
    """Place an item's gang in a node's domain, if it needs one domain and fits there without ejections."""
    gang = gang_of(s, item)
    key = s.gangs[gang, GANG_KEY]
    if key == NO_KEY or not fits(s, s.item_class[item], node) or s.domain[key, node] < 0:
        return
    checkpoint, eject = s.scalars[JOURNAL_LENGTH], False
    if not place_gang_within(s, gang, domain_list_of(s, key, node), eject):
        undo(s, checkpoint)


def _refill(s: SearchArrays, node: int, tier: int) -> None:
    """Use the capacity that a chain has freed on a node: for its victims, and then for random absent pods.

    The first pod is drawn from the absent pods of a random tier, `tier` or above, and the others from those
    of `tier`.
    """
    reprieve(s, node)
    for attempt in range(_REFILLS):
        pod_tier = random_below(s, tier + 1) if attempt == 0 else tier
        if s.n_absent[pod_tier] == 0:
            continue
        # `peers` lists the items of each tier, the absent ones first.
        item = s.peers[s.peer_start[pod_tier] + random_below(s, s.n_absent[pod_tier])]
        if not was_pending(s, item) or not s.movable[item]:
            continue
        if can_move_alone(s, item):
            try_node(s, item, node, ANY_CARDS)
        else:
            _try_gang_around(s, item, node)


def _take_out(s: SearchArrays, item: int, tier: int) -> None:
    """Begin a chain by removing a placed item, so that it can be placed elsewhere."""
    remove(s, item)
    for k in range(s.scalars[JOURNAL_LENGTH]):
        reprieve(s, s.journal[k, OLD_NODE])
    # In half of the chains, other pods may take a gang's old place before the gang can return to it.
    if random_below(s, 2) and s.leaf[item] != NONE:
        _refill(s, s.journal[0, OLD_NODE], tier)


def _place_ejected_pods(s: SearchArrays, checkpoint: int, depth: int, tier: int) -> None:
    """Place the pending pods that were ejected since a checkpoint; `depth` of them may eject others.

    `checkpoint` is an earlier length of the journal. The entries after it are the queue of pods to place,
    which grows with each further ejection.
    """
    failed_class = NONE
    k = checkpoint
    while k < s.scalars[JOURNAL_LENGTH]:
        item = s.journal[k, ITEM]
        k += 1
        # A parked pod belongs to a tier that is searched later.
        needs_node = is_absent(s, item) and was_pending(s, item) and not s.parked[item]
        if not needs_node or s.item_class[item] == failed_class:
            continue
        if depth <= 1:  # a pod that is ejected from now on will probably stay out, so charge its full price
            s.scalars[EJECTS_PENDING_FREELY] = 0
        length_before = s.scalars[JOURNAL_LENGTH]
        if not place(s, item, depth > 0, tier):
            failed_class = s.item_class[item]
        if s.scalars[JOURNAL_LENGTH] > length_before + 1:  # other pods changed too
            depth -= 1


def run_chain(s: SearchArrays, item: int, tier: int) -> bool:
    """Insert an absent item or relocate a placed one; keep the result if it `is_acceptable` in a tier."""
    limit_to_current_cost(s)
    s.scalars[CHAIN_NUMBER] += 1  # a chain never ejects a pod that it has placed itself
    s.scalars[EJECTS_PENDING_FREELY] = random_below(s, 2)  # if 1, ejecting a pending pod has almost no price
    depth = random_below(s, _MAX_DEPTH + 1)
    was_absent = is_absent(s, item)
    if not was_absent:
        _take_out(s, item, tier)
    checkpoint, eject = s.scalars[JOURNAL_LENGTH], True
    failed = is_absent(s, item) and not place(s, item, eject, tier)
    if failed and was_absent:  # nothing has changed
        undo_all(s)
        return False
    _place_ejected_pods(s, checkpoint, depth, tier)
    if was_absent:
        place_dependants(s, item)
    for k in range(s.scalars[JOURNAL_LENGTH]):
        old_node = s.journal[k, OLD_NODE]
        if old_node != NONE and old_node != s.node[s.journal[k, ITEM]]:
            _refill(s, old_node, tier)
    if within_limit(s, last_limited_tier(s, tier)):
        restore_victims_on_changed_nodes(s)
    return commit_or_undo(s, s.scalars[N_OVERLOADED] == 0 and is_acceptable(s, tier))
