"""Place a whole gang in local search, choosing a topology domain for it and for each of its pod groups.

A *gang* is a tree of pod groups that must start together, and each pod group is a *leaf*. An argument
`node_list` is an index into `node_lists`, or `NONE` to let each pod use all its nodes. `eject` says whether
other pods may be ejected to make room. `search_state` describes the arrays `s` and the other terms.
"""

from __future__ import annotations

from typing import Final

from .assignment import undo
from .items import domain_list_of, gang_items, random_below, random_node, region_list_of
from .pod_placement import FAILED, best_fit, ejected_price, place_pod
from .search_state import (
    FIRST_LEAF,
    GANG,
    GANG_KEY,
    HARD,
    JOURNAL_LENGTH,
    LEAF_KEY,
    NO_KEY,
    NONE,
    PRESENT,
    QUORUM,
    SEED,
    SearchArrays,
)

# The search for a gang's domain ends once the gang has been placed on trial in this many.
_MAX_COMPARED_DOMAINS: Final = 4
# With ejections, the random domains that are tried for a gang after the first.
_MAX_RETRIES_WITH_EJECTION: Final = 16
# The domains that are tried for one leaf: first those in which its largest pod fits, and then random ones.
_FITTING_ATTEMPTS: Final = 8
_EJECTING_ATTEMPTS: Final = 4
# In the score of a domain, one more placed member outweighs any free capacity.
_MEMBER_REWARD: Final = 1e9


def _place_leaf(s: SearchArrays, leaf: int, node_list: int, eject: bool) -> bool:
    """Place the members of a pod group; return False as soon as the gang cannot reach its quorum."""
    gang = s.leaves[leaf, GANG]
    first_member, end_member = gang_items(s, gang)
    max_missing = end_member - first_member - s.gangs[gang, QUORUM]
    n_missing = 0
    failed_class = NONE
    for k in range(s.leaf_items.start[leaf], s.leaf_items.start[leaf + 1]):
        item = s.leaf_items.values[k]
        cls = s.item_class[item]
        member_list = region_list_of(s, cls) if node_list == NONE else node_list
        if cls == failed_class or not place_pod(s, item, member_list, eject, HARD):
            n_missing += 1
            failed_class = cls
            if n_missing > max_missing:
                return False
    return True


def _place_leaf_in_own_domain(s: SearchArrays, leaf: int, node_list: int, eject: bool) -> bool:
    """Place a pod group that has a topology key of its own in the first of a few domains that takes it."""
    key, checkpoint = s.leaves[leaf, LEAF_KEY], s.scalars[JOURNAL_LENGTH]
    largest = s.leaf_items.values[s.leaf_items.start[leaf]]
    if node_list == NONE:
        node_list = region_list_of(s, s.item_class[largest])
    for attempt in range(_FITTING_ATTEMPTS + (_EJECTING_ATTEMPTS if eject else 0)):
        ejecting = attempt >= _FITTING_ATTEMPTS
        node = random_node(s, node_list) if ejecting else best_fit(s, largest, node_list, HARD)
        if node != NONE and s.domain[key, node] >= 0:
            if _place_leaf(s, leaf, domain_list_of(s, key, node), ejecting):
                return True
            undo(s, checkpoint)
    return False


def place_gang_within(s: SearchArrays, gang: int, node_list: int, eject: bool) -> bool:
    """Place each pod group of a gang within a list of nodes. The caller undoes a failure."""
    for leaf in range(s.gangs[gang, FIRST_LEAF], s.gangs[gang + 1, FIRST_LEAF]):
        key = s.leaves[leaf, LEAF_KEY]
        if key == s.gangs[gang, GANG_KEY] or key == NO_KEY:
            placed = _place_leaf(s, leaf, node_list, eject)
        else:
            placed = _place_leaf_in_own_domain(s, leaf, node_list, eject)
        if not placed:
            return False
    return bool(s.gangs[gang, PRESENT] >= s.gangs[gang, QUORUM])


def _free_capacity(s: SearchArrays, node_list: int) -> float:
    """Return the free resources of some nodes as one number."""
    total = 0.0
    for k in range(s.node_lists.start[node_list], s.node_lists.start[node_list + 1]):
        for d in range(s.first_card):
            total += s.initial_penalty[d] * s.free[s.node_lists.values[k], d]
    return total


def _score(s: SearchArrays, gang: int, node_list: int, eject: bool, checkpoint: int) -> float:
    """Rate the placement of a gang that was just made; lower is better.

    With `eject`, the score is the price of the pods ejected since the journal had `checkpoint` entries.
    Without, more placed members are better, and then less free capacity left in `node_list`.
    """
    if eject:
        return ejected_price(s, checkpoint)
    slack = 0.0 if node_list == NONE else _free_capacity(s, node_list)
    return float(slack - _MEMBER_REWARD * s.gangs[gang, PRESENT])


def _best_domain(s: SearchArrays, gang: int, eject: bool) -> tuple[bool, int, int]:
    """Try a gang in a few domains, and undo each trial.

    Return whether any succeeded, and the node list and the random seed that repeat the best one.
    """
    key, checkpoint = s.gangs[gang, GANG_KEY], s.scalars[JOURNAL_LENGTH]
    n_domains = 1 if key == NO_KEY else s.first_domain_list[key + 1] - s.first_domain_list[key]
    best_list, best_score, best_seed = NONE, FAILED, 0
    start = random_below(s, n_domains)
    n_compared = 0
    for k in range(n_domains):
        node_list = NONE
        if key != NO_KEY:
            domain = random_below(s, n_domains) if eject else (start + k) % n_domains
            node_list = s.first_domain_list[key] + domain
        seed = s.scalars[SEED]
        if place_gang_within(s, gang, node_list, eject):
            n_compared += 1
            score = _score(s, gang, node_list, eject, checkpoint)
            if score < best_score:
                best_list, best_score, best_seed = node_list, score, seed
        undo(s, checkpoint)
        if n_compared >= _MAX_COMPARED_DOMAINS or (eject and k >= _MAX_RETRIES_WITH_EJECTION):
            break
    return best_score < FAILED, best_list, best_seed


def place_gang(s: SearchArrays, gang: int, eject: bool) -> bool:
    """Place an absent gang in the tightest of a few domains that fit it, or else in the cheapest full one."""
    checkpoint = s.scalars[JOURNAL_LENGTH]
    ejecting = False
    succeeded, node_list, best_seed = _best_domain(s, gang, ejecting)
    if not succeeded and eject:
        ejecting = True
        succeeded, node_list, best_seed = _best_domain(s, gang, ejecting)
    if not succeeded:
        return False
    current_seed = s.scalars[SEED]
    s.scalars[SEED] = best_seed  # the same draws repeat the best trial
    placed = place_gang_within(s, gang, node_list, ejecting)
    s.scalars[SEED] = current_seed
    if not placed:
        undo(s, checkpoint)
    return placed
