"""Lower the cost of preferences by relocations and swaps that raise the cost of no tier.

An item goes to a node on which it costs less. If it cannot simply be added there, another pod makes way:

- a *partner*, which goes to the item's node, back to its own, or to a third one; or
- a victim, if one can be put back on the item's node instead; or
- several pods, which go back and forth between the two nodes until both have the capacity.

If running pods may move, a swap also changes which of them do. `search_state` describes the arrays `s`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from .assignment import (
    commit_or_undo,
    fits,
    limit_to_current_cost,
    move,
    overload_change,
    passes_static_filters,
)
from .device_options import choose_cards
from .items import (
    class_on,
    first_item,
    is_absent,
    is_item,
    list_length,
    listed_node,
    moves_tier,
    random_below,
    random_node,
    region_list_of,
    row_or_zeros,
)
from .preferences import beats_preference_limit, count_preferences, has_cost, limit_to_current_preferences
from .search_state import (
    ANY_CARDS,
    ITEM,
    LOG_LENGTH,
    LOST_POINTS,
    N_OVERLOADED,
    NEW_PODS,
    NONE,
    OFF_BASELINE,
    OLD_NODE,
    PREFERENCES,
    STAYING_VICTIMS,
    STEPS,
    SearchArrays,
)
from .victims import has_preemptor, reprieve, top_priority

if TYPE_CHECKING:
    from .tables import IntVector

# The third nodes that are drawn for a partner.
_THIRD_NODES: Final = 3
# The most pods that make way in an exchange between two nodes.
_MAX_EXCHANGED: Final = 6


def _may_enter(s: SearchArrays, item: int, node: int) -> bool:
    """Whether an item passes the static filters of a node that is not its present one, and open in time."""
    if node == NONE or node == s.node[item] or s.opening_step[node] > s.binding_step[item]:
        return False
    return passes_static_filters(s, item, node)


def _fits_instead(s: SearchArrays, item: int, node: int, leaving: int) -> bool:
    """Whether a node has the capacity for an item once another has left; that may be `NONE`."""
    cls, leaving = class_on(s, item, node), row_or_zeros(leaving, s.load)
    for d in range(s.free.shape[1]):
        if s.free[node, d] + s.load[leaving, d] < s.demand[cls, d]:
            return False
    return s.shape[cls] == 0 or choose_cards(s, node, cls, leaving) == 0


def _has_preemptors(s: SearchArrays, node: int) -> bool:
    """Whether every evicted pod of a node has a preemptor."""
    if node == NONE or s.evictions[node] == 0:
        return True
    priority = top_priority(s, node)
    for k in range(s.residents.start[node], s.residents.start[node + 1]):
        if is_absent(s, s.residents.values[k]) and not has_preemptor(s, s.residents.values[k], priority):
            return False
    return True


def _is_gain(s: SearchArrays, last_entry: int) -> bool:
    """Whether the logged changes are valid, raise no tier, and lower the preferences up to an entry."""
    if s.scalars[N_OVERLOADED] > 0 or not beats_preference_limit(s, last_entry):
        return False
    for tier in range(len(s.cost)):
        if s.cost[tier] > s.cost_limit[tier]:
            return False
    for entry in range(LOST_POINTS):
        if s.preference_cost[entry] > s.preference_limit[entry]:
            return False
    for k in range(s.scalars[LOG_LENGTH]):
        if not _has_preemptors(s, s.log[k, OLD_NODE]) or not _has_preemptors(s, s.node[s.log[k, ITEM]]):
            return False
    return True


def _gains_alone(s: SearchArrays, item: int, node: int) -> bool:
    """Whether an item's preferences cost less on a node, whatever else would have to change."""
    source = s.node[item]
    count_preferences(s, item, source, -1)
    count_preferences(s, item, node, 1)
    gains = beats_preference_limit(s, OFF_BASELINE)
    count_preferences(s, item, node, -1)
    count_preferences(s, item, source, 1)
    return gains


def _try_pair(s: SearchArrays, item: int, node: int, partner: int, destination: int) -> bool:
    """Put an item on a node and send a partner from there to a destination, if that gains."""
    leaving = item if destination == s.node[item] else NONE
    if not _may_enter(s, partner, destination) or not _fits_instead(s, partner, destination, leaving):
        return False
    s.scalars[STEPS] += 2
    move(s, partner, NONE, ANY_CARDS)  # so that the item can take its share of a device
    move(s, item, node, ANY_CARDS)
    move(s, partner, destination, ANY_CARDS)
    return commit_or_undo(s, _is_gain(s, OFF_BASELINE))


def _try_partner(s: SearchArrays, item: int, node: int, partner: int) -> bool:
    """Try the destinations of a partner that makes way for an item."""
    if _try_pair(s, item, node, partner, s.node[item]):
        return True
    home = s.baseline_node[partner] if s.initial_node[partner] == NONE else s.initial_node[partner]
    if home != s.node[item] and _try_pair(s, item, node, partner, home):
        return True
    nodes = region_list_of(s, s.class_when_moved[partner])
    for _ in range(_THIRD_NODES):  # noqa: SIM110 - Numba compiles no generators
        if _try_pair(s, item, node, partner, random_node(s, nodes)):
            return True
    return False


def _try_victim(s: SearchArrays, item: int, node: int, victim: int) -> bool:
    """Evict a victim for an item and put victims back on the item's node, if that gains."""
    source = s.node[item]
    s.scalars[STEPS] += 2
    move(s, victim, NONE, ANY_CARDS)
    move(s, item, node, ANY_CARDS)
    reprieve(s, source)
    return commit_or_undo(s, _is_gain(s, PREFERENCES))  # greedy's node is no reason to evict another pod


def _pod_to_exchange(s: SearchArrays, node: int, destination: int) -> int:
    """Return the unchanged pod whose move to a destination leaves the least overload, and keeps the gain."""
    best, best_change = NONE, 1e300
    item = first_item(s, node, NEW_PODS)
    while is_item(s, item):
        if s.movable[item] and not s.logged[item] and _may_enter(s, item, destination):
            relief = overload_change(s, node, NONE, item)
            change = relief + overload_change(s, destination, class_on(s, item, destination), NONE)
            if relief < 0 and change < best_change and _gains_alone(s, item, destination):
                best, best_change = item, change
        item = s.next[item]
    return best


def _try_exchange(s: SearchArrays, item: int, node: int) -> bool:
    """Put an item on a node, and move pods between that and its own until neither is overloaded."""
    source = s.node[item]
    move(s, item, node, ANY_CARDS)
    for _ in range(_MAX_EXCHANGED):
        s.scalars[STEPS] += 2
        overloaded, other = (node, source) if s.n_exceeded[node] else (source, node)
        pod = _pod_to_exchange(s, overloaded, other) if s.n_exceeded[overloaded] else NONE
        if pod == NONE:
            break
        move(s, pod, other, ANY_CARDS)
    return commit_or_undo(s, _is_gain(s, PREFERENCES))


def _try_node(s: SearchArrays, item: int, node: int, is_thorough: bool) -> bool:
    """Put an item on a node if that gains: alone, in place of another pod or, if thorough, of several."""
    s.scalars[STEPS] += 1
    if not _may_enter(s, item, node) or not _gains_alone(s, item, node):
        return False
    if fits(s, class_on(s, item, node), node):
        move(s, item, node, ANY_CARDS)
        if commit_or_undo(s, _is_gain(s, OFF_BASELINE)):
            return True
    # An undone trial returns a pod to the head of its list, so the pod after it is read in advance.
    other = first_item(s, node, NEW_PODS)
    while is_item(s, other):
        partner, other = other, s.next[other]
        frees_enough = s.movable[partner] and _fits_instead(s, item, node, partner)
        if frees_enough and _try_partner(s, item, node, partner):
            return True
    other = first_item(s, node, STAYING_VICTIMS)
    while is_item(s, other) and s.evictions[s.node[item]] > 0:
        victim, other = other, s.next[other]
        if s.movable[victim] and _fits_instead(s, item, node, victim) and _try_victim(s, item, node, victim):
            return True
    return is_thorough and _try_exchange(s, item, node)


def _node_of_similar_item(s: SearchArrays, items: IntVector, position: int) -> int:
    """Draw the node of an item near a position of `items`, at a distance that is a random power of two."""
    reach = min(2 << random_below(s, 12), len(items))
    return int(s.node[items[(position + random_below(s, 2 * reach + 1) + len(items) - reach) % len(items)]])


def _improve_item(s: SearchArrays, items: IntVector, position: int, patience: int, is_thorough: bool) -> bool:
    """Try an item on greedy's node and on `patience` others; return whether one gained."""
    item = items[position]
    if _try_node(s, item, s.baseline_node[item], is_thorough):
        return True
    nodes = region_list_of(s, s.class_when_moved[item])
    n_nodes = list_length(s, nodes)
    first = random_below(s, n_nodes)
    for k in range(min(patience, n_nodes)):
        if patience >= n_nodes:
            node = listed_node(s, nodes, first + k)
        elif k % 2 == 0:  # on full nodes, only a pod with nearly the same requests can swap
            node = _node_of_similar_item(s, items, position)
        else:
            node = random_node(s, nodes)
        if _try_node(s, item, node, is_thorough):
            return True
    return _try_node(s, item, s.initial_node[item], is_thorough)


def improve_preferences(
    s: SearchArrays, items: IntVector, min_weight: int, patience: int, extra_moves: int
) -> int:
    """Try to move each item that has a cost of at least some weight; return how many moved.

    `items` are on nodes, and similar ones are adjacent. Each may take `extra_moves` running pods off their
    nodes, including itself.
    """
    n_gains, is_thorough = 0, min_weight > 0
    for position in range(len(items)):
        if has_cost(s, items[position], min_weight):
            limit_to_current_cost(s)
            limit_to_current_preferences(s)
            s.cost_limit[moves_tier(s)] += extra_moves
            n_gains += int(_improve_item(s, items, position, patience, is_thorough))
    return n_gains


def perturb(s: SearchArrays, items: IntVector, n_trials: int) -> int:
    """Make random changes that raise no tier, whatever their preferences cost; return how many."""
    n_changes = 0
    for _ in range(n_trials):
        item = items[random_below(s, len(items))]
        limit_to_current_cost(s)
        limit_to_current_preferences(s)
        s.preference_limit[LOST_POINTS] = 2**62
        n_changes += int(
            _try_node(s, item, random_node(s, region_list_of(s, s.class_when_moved[item])), True)
        )
    return n_changes


def count_costly(s: SearchArrays, items: IntVector, min_weight: int) -> int:
    """Count the items that have a cost of at least some weight."""
    n_costly = 0
    for item in items:
        n_costly += int(has_cost(s, item, min_weight))
    return n_costly
