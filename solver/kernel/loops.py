"""Insert an item regardless of capacity, then move others until no node is overloaded.

This is guided local search (Voudouris and Tsang, 1999): overload is a weighted penalty, and the weight of an
overload grows while no move reduces it. Constraints between pods and the cost are hard limits throughout.

The functions allocate nothing, and run with or without Numba (`compiler`). They share one file because
Numba's cache notices changes only in the file of `run`. Numba cannot type assignment expressions here.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ..local.items import NO_PRIORITY, OUT
from .arrays import BROKEN, FREE, HOT, LOGGED, PINNED, SEED, STEPS, WEIGHTED

if TYPE_CHECKING:
    from ...framework.vocabulary.arrays import Ints
    from .arrays import Arrays

# Nodes, and items without a node, that one step compares.
_TARGETS: Final = 16
_PEERS: Final = 12
# Growth of the weight of an overload that a step fails to reduce.
_GROWTH: Final = 1.06
# The most steps of one repair, as a multiple of its patience.
_LONGEST: Final = 20
# Pods that may give way to one item because of constraints between pods.
_DISPLACED: Final = 4
# Penalty for moving one more running pod, as a share of the overload that a move may remove.
_MOVE_PENALTY: Final = 0.5
_NONE: Final = -1

INSERT, REPAIR, REMOVE, ASSIGN = range(4)


def _draw(s: Arrays, count: int) -> int:
    """Draw an integer below `count`."""
    s.tally[SEED] = s.tally[SEED] * 48_271 % 2_147_483_647
    return int(s.tally[SEED] * count >> 31)


# -- the state --


def _count(s: Arrays, item: int, node: int, by: int) -> None:
    """Update the counters of an item, and the number of domains beyond their limit."""
    for k in range(s.link_start[item], s.link_start[item + 1]):
        g = s.links[k, 0]
        if s.domain[s.key[g], node] < 0:
            continue
        first, end, least = s.cell_start[g], s.cell_start[g + 1], s.least[g]
        cell = first + s.domain[s.key[g], node]
        old, limit = s.counts[cell], least + s.skew[g]
        s.tally[BROKEN] -= s.carriers[cell] > 0 and old > limit
        s.counts[cell] = new = old + by * s.links[k, 1]
        s.carriers[cell] += by * s.links[k, 2]
        s.tally[BROKEN] += s.carriers[cell] > 0 and new > limit
        if s.relative[g]:
            s.at_least[g] += int(new == least) - int(old == least)
            if new < least or s.at_least[g] == 0:
                s.least[g], s.at_least[g] = new, 0
                for c in range(first, end):
                    s.at_least[g] += s.counts[c] == new
                    if s.carriers[c] > 0:
                        s.tally[BROKEN] += int(s.counts[c] > new + s.skew[g]) - int(s.counts[c] > limit)


def _price(s: Arrays, item: int, by: int) -> None:
    """Follow an item out of the plan (1) or into it (-1), in the cost and in the list of its peers."""
    g = s.group[item]
    for tier in range(len(s.cost)):
        s.cost[tier] += by * s.weight[g, tier]
    for k in range(s.budget_start[g], s.budget_start[g + 1]):
        b = s.budgets[k]
        s.cost[s.budget_tier[b]] += max(by - s.left[b], 0) - max(-s.left[b], 0)
        s.left[b] -= by
    border = s.group_start[g] + s.absent[g] - int(by < 0)
    other = s.peers[border]
    s.peers[s.rank[item]], s.rank[other] = other, s.rank[item]
    s.peers[border], s.rank[item] = item, border
    s.absent[g] += by


def _move(s: Arrays, item: int, node: int) -> None:
    """Put an item on a node or `OUT`, without any test, and log where it was."""
    old = s.node[item]
    if not s.logged[item]:
        s.logged[item], s.log[s.tally[LOGGED], 0], s.log[s.tally[LOGGED], 1] = True, item, old
        s.tally[LOGGED] += 1
    s.node[item] = node
    if old != OUT:
        row = s.original[item] if old == s.origin[item] else item
        s.cost[-1] += old == s.origin[item]
        for d in range(s.need.shape[1]):
            s.free[old, d] += s.need[row, d]
        s.after[s.before[item]], s.before[s.after[item]] = s.after[item], s.before[item]
        _count(s, row, old, -1)
    if node != OUT:
        row = s.original[item] if node == s.origin[item] else item
        s.cost[-1] -= node == s.origin[item]
        for d in range(s.need.shape[1]):
            s.free[node, d] -= s.need[row, d]
            if s.free[node, d] < 0 and not s.listed[node]:
                s.listed[node], s.hot[s.tally[HOT]] = True, node
                s.tally[HOT] += 1
        head = len(s.node) + 2 * node + int(s.home[item] != OUT)
        s.before[item], s.after[item] = head, s.after[head]
        s.before[s.after[head]] = s.after[head] = item
        _count(s, row, node, 1)
    if (old == OUT) != (node == OUT):
        _price(s, item, 1 if node == OUT else -1)


def _finish(s: Arrays, keep: bool) -> None:
    """Keep or undo the logged changes, and reset the weights."""
    for k in range(s.tally[LOGGED]):
        if not keep and s.node[s.log[k, 0]] != s.log[k, 1]:
            _move(s, s.log[k, 0], s.log[k, 1])
        s.logged[s.log[k, 0]] = False
    for k in range(s.tally[WEIGHTED]):
        s.raised[s.weighted[k]] = False
        for d in range(len(s.scale)):
            s.penalty[s.weighted[k], d] = s.scale[d]
    s.tally[LOGGED] = s.tally[WEIGHTED] = 0


# -- tests --


def _admits(s: Arrays, item: int, node: int) -> bool:
    """Whether static filters and the counters allow an item in the domains that it would enter."""
    if s.home[item] == OUT and not (s.open[node] and s.allowed[s.region[item], node]):
        return False
    for k in range(s.link_start[item], s.link_start[item + 1]):
        g = s.links[k, 0]
        d = s.domain[s.key[g], node]
        if d >= 0 and (s.node[item] == OUT or d != s.domain[s.key[g], s.node[item]]):
            cell = s.cell_start[g] + d
            if s.carriers[cell] + s.links[k, 2] and s.counts[cell] + s.links[k, 1] > s.least[g] + s.skew[g]:
                return False
    return True


def _mobile(s: Arrays, item: int) -> bool:
    """Whether a placed item may leave its node."""
    return bool(s.freedom[item] != PINNED and (s.node[item] != s.origin[item] or s.cost[-1] < s.limit[-1]))


def _served(s: Arrays, node: int) -> bool:
    """Whether the victims of a node that have no preemptor there could stay."""
    if node == OUT:
        return True
    strongest, pod = NO_PRIORITY, s.after[len(s.node) + 2 * node]
    while pod < len(s.node):
        strongest, pod = max(strongest, s.priority[pod]), s.after[pod]
    for d in range(s.need.shape[1]):
        needed = 0
        for k in range(s.resident_start[node], s.resident_start[node + 1]):
            if s.priority[s.residents[k]] < strongest:
                break
            needed += s.need[s.residents[k], d] * (s.node[s.residents[k]] == OUT)
        if needed > max(s.free[node, d], 0):
            return False
    return True


def _affordable(s: Arrays, tier: int) -> bool:
    """Whether the cost is within `limit`, lexicographically down to a tier."""
    for k in range(tier + 1):
        if s.cost[k] != s.limit[k]:
            return bool(s.cost[k] < s.limit[k])
    return True


def _saving(s: Arrays, item: int, tier: int) -> int:
    """Return what an item's presence saves in a tier."""
    g = s.group[item]
    saved = s.weight[g, tier]
    for k in range(s.budget_start[g], s.budget_start[g + 1]):
        saved += s.budget_tier[s.budgets[k]] == tier and s.left[s.budgets[k]] < int(s.node[item] != OUT)
    return int(saved)


def _may_replace(s: Arrays, item: int, other: int, tier: int) -> bool:
    """Whether the cost stays within `limit` if an item leaves and another, or none, enters."""
    if other != _NONE and s.group[other] == s.group[item]:
        return True
    for k in range(tier + 1):
        cost = s.cost[k] + _saving(s, item, k) - (0 if other == _NONE else _saving(s, other, k))
        if cost != s.limit[k]:
            return bool(cost < s.limit[k])
    return True


def _try(s: Arrays, item: int, node: int, other: int, other_node: int, tier: int) -> bool:
    """Move one or two items; change nothing if that breaks a constraint or the limit on the cost."""
    old, other_old = s.node[item], OUT if other == _NONE else s.node[other]
    _move(s, item, node)
    if other != _NONE:
        _move(s, other, other_node)
    valid = s.tally[BROKEN] <= 0 and _affordable(s, tier)
    if valid and _served(s, old) and _served(s, node) and (other_node == old or _served(s, other_node)):
        return True
    _move(s, item, old)
    if other != _NONE:
        _move(s, other, other_old)
    return False


def _added(s: Arrays, node: int, entering: int, leaving: int) -> float:
    """Return the change in a node's weighted overload."""
    change = 0.0
    for d in range(s.need.shape[1]):
        free = s.free[node, d]
        after = free - (s.need[entering, d] if entering != _NONE else 0)
        after += s.need[leaving, d] if leaving != _NONE else 0
        change += s.penalty[node, d] * (min(free, 0) - min(after, 0))
    return change


# -- moves --


def _target(s: Arrays, item: int, d: int) -> int:
    """Draw a node for a pod, with a random bias towards free capacity in a dimension."""
    first = s.region_start[s.region[item]]
    size = s.region_start[s.region[item] + 1] - first
    best, wanted = s.region_nodes[first], 1 << _draw(s, 3)
    for k in range(_TARGETS):
        node = s.region_nodes[first + _draw(s, size)]
        if k == 0 or not s.open[best] or (s.open[node] and s.free[node, d] > s.free[best, d]):
            best = node
        wanted -= s.open[node]
        if wanted == 0:
            break
    return int(best)


def _best_node(s: Arrays, item: int) -> int:
    """Return the admitting node that an absent item overloads least, among a sample; `OUT` if none admits."""
    if s.home[item] != OUT:
        return int(s.home[item])
    first = s.region_start[s.region[item]]
    size = s.region_start[s.region[item] + 1] - first
    best, least, start, seen = OUT, 0.0, _draw(s, size), 0
    for k in range(size):
        node = s.region_nodes[first + start + k - size * (start + k >= size)]
        s.tally[STEPS] += k % 128 == 127
        if _admits(s, item, node):
            added, seen = _added(s, node, item, _NONE), seen + 1
            if best == OUT or added < least:
                best, least = node, added
            if added == 0 or seen == 2 * _TARGETS:
                break
    return int(best)


def _peer(s: Arrays, item: int) -> int:
    """Draw an absent item of the same weight, half of the time one that has the same budgets too."""
    g = s.group[item]
    if s.absent[g] == 0 or _draw(s, 2):
        g = s.similar[g, 0] + _draw(s, s.similar[g, 1] - s.similar[g, 0])
    return int(s.peers[s.group_start[g] + _draw(s, s.absent[g])]) if s.absent[g] else _NONE


def _pick(s: Arrays, node: int, d: int) -> int:
    """Draw an item of a node that uses a dimension and may move. New pods are drawn more often."""
    chosen, seen = _NONE, 0
    for victims in range(2):
        if seen and _draw(s, 3):
            break
        item, seen = s.after[len(s.node) + 2 * node + victims], 0
        while item < len(s.node):
            if s.need[item, d] > 0 and _mobile(s, item):
                seen += 1
                chosen = chosen if _draw(s, seen) else item
            item = s.after[item]
    return chosen


def _relieve(s: Arrays, source: int, d: int, tier: int) -> bool:
    """Make the best of some relocations, swaps and exchanges of one item, if it lowers the overload."""
    item = _pick(s, source, d)
    if item == _NONE:
        return False
    relief = _added(s, source, _NONE, item)
    optional = s.freedom[item] == FREE
    if optional and _may_replace(s, item, _NONE, tier) and _try(s, item, OUT, _NONE, OUT, tier):
        return True
    best, node, other, other_node = 1e-9 * relief, OUT, _NONE, OUT
    for _ in range(_TARGETS if s.home[item] == OUT else 0):
        target = _target(s, item, d)
        if target == source or not _admits(s, item, target):
            continue
        change = relief + _added(s, target, item, _NONE)
        if change < best:
            best, node, other, other_node = change, target, _NONE, OUT
        pod = s.after[len(s.node) + 2 * target]
        while pod < len(s.node):
            if s.need[pod, d] < s.need[item, d] and _mobile(s, pod):
                change = _added(s, source, pod, item) + _added(s, target, item, pod)
                change -= _MOVE_PENALTY * relief * (target == s.origin[pod])
                if change < best and _admits(s, pod, source):
                    best, node, other, other_node = change, target, pod, source
            pod = s.after[pod]
        if best <= relief:
            break
    neighbours = s.resident_start[source + 1] - s.resident_start[source] if s.home[item] != OUT else 0
    for k in range(_PEERS + neighbours if optional and best > relief else 0):
        peer = s.residents[s.resident_start[source] + k] if k < neighbours else _peer(s, item)
        if peer == _NONE or s.node[peer] != OUT or s.freedom[peer] != FREE:
            continue
        target = s.home[peer]
        if target == OUT:
            target = source if _draw(s, 2) else _target(s, peer, d)
        if target == source:
            change = _added(s, source, peer, item)
        else:
            change = relief + _added(s, target, peer, _NONE)
        if change < best and _may_replace(s, item, peer, tier) and _admits(s, peer, target):
            best, node, other, other_node = change, OUT, peer, target
    return (node != OUT or other != _NONE) and _try(s, item, node, other, other_node, tier)


def _reprieve(s: Arrays, node: int, tier: int) -> None:
    """Put back the victims of a node that fit and save cost in a tier."""
    for k in range(s.resident_start[node], s.resident_start[node + 1]):
        victim = s.residents[k]
        fits = s.node[victim] == OUT and s.freedom[victim] == FREE and _added(s, node, victim, _NONE) == 0
        if fits and _saving(s, victim, tier) and _admits(s, victim, node):
            _try(s, victim, node, _NONE, OUT, tier)


def _overload(s: Arrays) -> float:
    """Return the total overload, and drop the nodes without any from the list."""
    total = 0.0
    for k in range(s.tally[HOT] - 1, -1, -1):
        node, overload = s.hot[k], 0.0
        for d in range(len(s.scale)):
            overload -= s.scale[d] * min(s.free[node, d], 0)
        total += overload
        if overload == 0:
            s.tally[HOT] -= 1
            s.listed[node], s.hot[k] = False, s.hot[s.tally[HOT]]
    return total


def _repair(s: Arrays, tier: int, patience: int) -> bool:
    """Remove all overload; give up after `patience` steps without a gain."""
    least, idle = _overload(s), 0
    end = s.tally[STEPS] + _LONGEST * patience
    while s.tally[HOT] and idle < patience and s.tally[STEPS] < end:
        s.tally[STEPS] += 1
        node, d = s.hot[_draw(s, s.tally[HOT])], _draw(s, len(s.scale))
        while s.free[node, d] >= 0:
            d = (d + 1) % len(s.scale)
        if _relieve(s, node, d, tier):
            _reprieve(s, node, tier)
        elif s.penalty[node, d] < 1e100:
            s.penalty[node, d] *= _GROWTH
            if not s.raised[node]:
                s.raised[node], s.weighted[s.tally[WEIGHTED]] = True, node
                s.tally[WEIGHTED] += 1
        total = _overload(s)
        least, idle = (total, 0) if total < 0.99 * least else (least, idle + 1)
    return bool(s.tally[HOT] == 0)


def _rival(s: Arrays, item: int) -> int:
    """Draw another item that is counted in a domain which a placed item has put beyond its limit."""
    for k in range(s.link_start[item], s.link_start[item + 1]):
        g = s.links[k, 0]
        d = s.domain[s.key[g], s.node[item]]
        cell, size = s.cell_start[g] + d, s.member_start[g + 1] - s.member_start[g]
        if d < 0 or not s.carriers[cell] or s.counts[cell] <= s.least[g] + s.skew[g]:
            continue
        start = _draw(s, size)
        for j in range(size):
            other = s.members[s.member_start[g] + (start + j) % size]
            movable = other != item and s.freedom[other] == FREE and s.home[other] == OUT
            if movable and s.node[other] != OUT and s.domain[s.key[g], s.node[other]] == d:
                return int(other)
    return _NONE


def _force(s: Arrays, item: int) -> bool:
    """Put an absent item on a node, and move the new pods that conflict with it; capacity is ignored."""
    node = _best_node(s, item)
    if node == OUT:
        node = _target(s, item, 0)
    _move(s, item, node)
    for _ in range(_DISPLACED):
        other = _rival(s, item)
        if other == _NONE:
            break
        _move(s, other, OUT)
        _move(s, other, _best_node(s, other))
    return bool(s.tally[BROKEN] <= 0)


# -- tasks --


def _insert(s: Arrays, items: Ints, tier: int, patience: int, steps: int) -> int:
    """Try to lower the cost of a tier with each of some absent items; return how many were tried.

    It stops at the tier's floor, or after about `steps` steps. A failure skips the rest of its class.
    """
    end, failed = s.tally[STEPS] + steps, _NONE
    for k in range(len(items)):
        item = items[k]
        if s.tally[STEPS] >= end or s.cost[tier] <= s.floor[tier]:
            return k
        if s.node[item] != OUT or s.kind[item] == failed or not _saving(s, item, tier):
            continue
        s.tally[STEPS] += 1
        for t in range(tier + 1):
            s.limit[t] = s.cost[t]
        s.limit[tier] -= 1
        valid = _force(s, item) and _affordable(s, tier)
        gained = valid and _repair(s, tier, patience)
        if not gained:
            failed = s.kind[item]
            s.failures[failed] += 1
        s.limit[tier] += 1  # a different placement at the same cost is kept too
        valid = gained or (valid and _repair(s, tier, patience // 4))
        for j in range(s.tally[LOGGED]):
            valid = valid and _served(s, s.node[s.log[j, 0]]) and _served(s, s.log[j, 1])
        _finish(s, valid)
    return len(items)


def _restore(s: Arrays, patience: int, moves: int) -> bool:
    """Remove all overload, with at most so many more running pods moved; change nothing on failure."""
    s.tally[HOT] = len(s.hot)
    for node in range(len(s.hot)):
        s.listed[node], s.hot[node] = True, node
    s.limit[-1] = s.cost[-1] + moves
    repaired = _repair(s, len(s.cost) - 1, patience)
    _finish(s, repaired)
    return repaired


def _remove(s: Arrays, items: Ints, tier: int) -> None:
    """Take items out of the plan unless that breaks a constraint or costs anything down to a tier."""
    for t in range(tier + 1):
        s.limit[t] = s.cost[t]
    for item in items:
        if s.node[item] != OUT and _may_replace(s, item, _NONE, tier):
            _try(s, item, OUT, _NONE, OUT, tier)
    _finish(s, True)


def _assign(s: Arrays, nodes: Ints) -> None:
    """Put all items on the given nodes."""
    for item in range(len(nodes)):
        if s.node[item] != nodes[item]:
            _move(s, item, nodes[item])
    _finish(s, True)
    s.tally[BROKEN] = 0  # pinned pods may rely on an order that the counters do not describe


def by_reference(arrays: Arrays) -> Arrays:
    """Return the argument; compiled code gets a pointer to it."""
    return arrays


def run(arrays: Arrays, task: int, items: Ints, tier: int, patience: int, steps: int) -> int:
    """Carry out a task; see its function for the arguments. One entry point compiles faster than four."""
    s = by_reference(arrays)
    if task == INSERT:
        return _insert(s, items, tier, patience, steps)
    if task == REPAIR:
        return int(_restore(s, patience, steps))
    if task == REMOVE:
        _remove(s, items, tier)
    else:
        _assign(s, items)
    return len(items)
