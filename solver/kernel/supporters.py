"""Find the supporter that a pod lacks: a pending pod that would satisfy its required affinity on a node.

An *item* is a pod that local search decides on. A *counter* is a constraint between pods, here an affinity
term. For each topology domain it has a *cell*, a row of `cells`, whose column `MATCHING` counts the pods
there that the term selects. In `counters_of_class`, the column `MATCHES` is 1 if the term selects the pods of
that class. `search_state` describes the arrays `s`.
"""

from __future__ import annotations

from typing import Final

from .assignment import can_move_alone, fits, node_list_index, passes_static_filters
from .counters import find_cell
from .items import list_length, listed_node, random_below, was_pending
from .search_state import AFFINITY, COUNTER, DOMAINS, KEY, MATCHES, MATCHING, NONE, RULE, SearchArrays

# The most pods, or nodes, that one choice looks at.
_MAX_SCANNED: Final = 256


def unmet_affinity(s: SearchArrays, item: int, node: int) -> int:
    """Return the counter of an affinity term that a pod would not satisfy on a node; else `NONE`.

    A term is unsatisfied if the node's domain has no matching pod. Terms that select the pod itself are
    skipped, since the domain would have a matching pod as soon as this one is there.
    """
    cls = s.item_class[item]
    for k in range(s.counters_of_class.start[cls], s.counters_of_class.start[cls + 1]):
        counter = s.counters_of_class.values[k, COUNTER]
        if s.counters[counter, RULE] == AFFINITY and not s.counters_of_class.values[k, MATCHES]:
            domain = s.domain[s.counters[counter, KEY], node]
            if domain >= 0 and s.cells[find_cell(s, counter, domain), MATCHING] == 0:
                return int(counter)
    return NONE


def _matches(s: SearchArrays, item: int, counter: int) -> bool:
    cls = s.item_class[item]
    for k in range(s.counters_of_class.start[cls], s.counters_of_class.start[cls + 1]):
        if s.counters_of_class.values[k, COUNTER] == counter:
            return bool(s.counters_of_class.values[k, MATCHES])
    return False


def choose_supporter(s: SearchArrays, counter: int) -> int:
    """Draw a pending pod that matches a counter and may move by itself; `NONE` if none is found."""
    first = s.counter_items.start[counter]
    count = s.counter_items.start[counter + 1] - first
    start = random_below(s, count)
    for k in range(min(count, _MAX_SCANNED)):
        item = s.counter_items.values[first + (start + k) % count]
        if (
            was_pending(s, item)
            and s.movable[item]
            and can_move_alone(s, item)
            and _matches(s, item, counter)
        ):
            return int(item)
    return NONE


def node_for_supporter(s: SearchArrays, item: int, counter: int, node: int) -> int:
    """Return a node for the supporter `item`, in the same domain of a counter as `node`; or `NONE`.

    A node with enough free capacity is preferred, but the result may be a full one.
    """
    fallback = node if passes_static_filters(s, item, node) else NONE  # an allowed node, which may be full
    n_nodes = len(s.free)
    if s.counters[counter, DOMAINS] >= n_nodes:  # as many domains as nodes, so `node` is alone in its domain
        return fallback
    key = s.counters[counter, KEY]
    node_list = node_list_index(s, item)
    count = list_length(s, node_list)
    start = random_below(s, count)
    for k in range(min(count, _MAX_SCANNED)):
        other = listed_node(s, node_list, start + k)
        if s.domain[key, other] == s.domain[key, node] and passes_static_filters(s, item, other):
            if fits(s, s.item_class[item], other):
                return other
            fallback = other
    return fallback
