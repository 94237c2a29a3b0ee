"""The incremental cost of preferences: what tells apart plans whose tiers are equal.

A *preference* is a counter (`counters`) with a weight, or a penalty for each node. Both are listed by pod and
not by class, because the filters may not distinguish the replicas of two workloads. Their costs are added to
the entries of `preference_cost`. `search_state` describes the arrays `s` and the other terms.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from .counters import add_to_counter, excess_of, find_cell
from .search_state import (
    CARRIERS,
    CARRIES,
    COST_ENTRY,
    COUNTER,
    EXCESS,
    FACTOR,
    KEY,
    LOST_POINTS,
    MATCHES,
    MATCHING,
    N_PREFERENCE_COSTS,
    NONE,
    OFF_BASELINE,
    PAIRS,
    PENALTY_ROW,
    PREFERENCES,
    REPULSION,
    RISKY_MOVES,
    RISKY_TARGETS,
    RULE,
    TIER,
    WEIGHT,
    SearchArrays,
)

if TYPE_CHECKING:
    from .tables import IntVector


def _pod_on(s: SearchArrays, item: int, node: int) -> int:
    """Return an item's pod on a node: the running pod on its own node, and its replacement elsewhere."""
    return int(s.item_pods[item, 0 if node == s.initial_node[item] else 1])


def _count_pod(s: SearchArrays, pod: int, node: int, sign: int) -> None:
    """Add a pod to the counters of its preferences (1), or remove it (-1)."""
    for k in range(s.preferences.start[pod], s.preferences.start[pod + 1]):
        counter = s.preferences.values[k, COUNTER]
        matching, carriers = sign * s.preferences.values[k, MATCHES], sign * s.preferences.values[k, CARRIES]
        late = 0
        change = add_to_counter(s, counter, node, matching, carriers, late)
        s.preference_cost[s.counters[counter, TIER]] += s.counters[counter, WEIGHT] * change


def count_fixed_preferences(s: SearchArrays, pairs: IntVector) -> int:
    """Count the pods that are no items. `pairs` is flat: `[pod, node, pod, node, ...]`."""
    for k in range(0, len(pairs), 2):
        _count_pod(s, pairs[k], pairs[k + 1], 1)
    return 0


def _node_penalty(s: SearchArrays, link: int, node: int) -> int:
    """Return the cost of a node for one row of `node_preferences`."""
    penalty = s.node_penalty[s.node_preferences.values[link, PENALTY_ROW], node]
    return int(penalty) * int(s.node_preferences.values[link, FACTOR])


def _is_off_baseline(s: SearchArrays, item: int, node: int) -> bool:
    return bool(s.baseline_node[item] != NONE and s.baseline_node[item] != node)


def count_preferences(s: SearchArrays, item: int, node: int, sign: int) -> None:
    """Add the preferences of an item on a node to the cost (1), or remove them (-1)."""
    pod = _pod_on(s, item, node)
    _count_pod(s, pod, node, sign)
    for k in range(s.node_preferences.start[pod], s.node_preferences.start[pod + 1]):
        s.preference_cost[s.node_preferences.values[k, COST_ENTRY]] += sign * _node_penalty(s, k, node)
    if _is_off_baseline(s, item, node):
        s.preference_cost[OFF_BASELINE] += sign


def beats_preference_limit(s: SearchArrays, last: int) -> bool:
    """Whether the minimised entries of `preference_cost`, up to the `last`, are below their limit."""
    for entry in range(LOST_POINTS, last + 1):
        if s.preference_cost[entry] != s.preference_limit[entry]:
            return bool(s.preference_cost[entry] < s.preference_limit[entry])
    return False


def limit_to_current_preferences(s: SearchArrays) -> None:
    """Make the current cost of preferences the one to beat."""
    for entry in range(N_PREFERENCE_COSTS):
        s.preference_limit[entry] = s.preference_cost[entry]


def _is_heavy(entry: int, weight: int, min_weight: int) -> bool:
    return LOST_POINTS <= entry <= RISKY_TARGETS or (entry == PREFERENCES and weight >= min_weight)


def has_cost(s: SearchArrays, item: int, min_weight: int) -> bool:
    """Whether moving an item might lower the cost of a preference that has at least some weight."""
    node = s.node[item]
    pod = _pod_on(s, item, node)
    for k in range(s.preferences.start[pod], s.preferences.start[pod + 1]):
        counter = s.preferences.values[k, COUNTER]
        is_heavy = _is_heavy(s.counters[counter, TIER], s.counters[counter, WEIGHT], min_weight)
        if not is_heavy or s.counters[counter, EXCESS] == 0:
            continue
        if s.counters[counter, RULE] != PAIRS and s.counters[counter, RULE] != REPULSION:
            return True
        domain = s.domain[s.counters[counter, KEY], node]  # these two rules cost only in the pod's own domain
        if domain >= 0:
            cell = find_cell(s, counter, domain)
            if excess_of(s, counter, s.cells[cell, MATCHING], s.cells[cell, CARRIERS]) > 0:
                return True
    for k in range(s.node_preferences.start[pod], s.node_preferences.start[pod + 1]):
        penalty, entry = _node_penalty(s, k, node), s.node_preferences.values[k, COST_ENTRY]
        if penalty > 0 and _is_heavy(entry, penalty, min_weight):
            return True
        if entry == RISKY_MOVES and s.open[s.initial_node[item]]:  # only staying is better
            return True
    return min_weight == 0 and _is_off_baseline(s, item, node)
