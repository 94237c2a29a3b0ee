"""Incremental counts for the constraints between pods: spread, affinity, anti-affinity and host ports.

A *counter* is one such constraint (see `solver.arrays.counters`). For each topology domain it counts the
*matching* pods, which the constraint selects, and the *carriers*, which have the constraint. Its *excess*,
the amount by which the rule is broken, is added to the cost of its tier.

The counts of one domain form a *cell*. Each counter has a hash table of cells with linear probing, which
holds only occupied domains, so that memory is linear in the number of pods. `search_state` describes the
arrays `s` and their columns.
"""

from __future__ import annotations

from typing import Final

from .search_state import (
    AFFINITY,
    AT_MINIMUM,
    CARRIERS,
    CARRIES,
    CELL_MASK,
    COLOCATION,
    COUNTER,
    DOMAIN,
    DOMAINS,
    EXCESS,
    FIRST_CELL,
    HARD,
    IS_LATE,
    KEY,
    LATE,
    LIMIT,
    MATCHES,
    MATCHING,
    MINIMUM,
    N_CELL_COLUMNS,
    NO_KEY,
    NONE,
    OCCUPIED,
    PAIRS,
    RULE,
    SEPARATION,
    SPREAD,
    TIER,
    SearchArrays,
)

_MAX_ZONES: Final = 8


def find_cell(s: SearchArrays, counter: int, domain: int) -> int:
    """Return the cell of a domain, or the empty cell that it would take."""
    first, mask = s.counters[counter, FIRST_CELL], s.counters[counter, CELL_MASK]
    slot = domain & mask
    while s.cells[first + slot, DOMAIN] != domain and s.cells[first + slot, DOMAIN] != NONE:
        slot = (slot + 1) & mask
    return int(first + slot)


def _release_cell(s: SearchArrays, counter: int, cell: int) -> None:
    """Empty a cell, and shift back the cells that collided with it."""
    first, mask = s.counters[counter, FIRST_CELL], s.counters[counter, CELL_MASK]
    hole = slot = cell - first
    s.cells[cell, DOMAIN] = NONE
    if s.counters[counter, DOMAINS] <= mask + 1:  # a table with a cell for every domain has no collisions
        return
    while True:
        slot = (slot + 1) & mask
        domain = s.cells[first + slot, DOMAIN]
        if domain == NONE:
            return
        if (slot - domain) & mask >= (slot - hole) & mask:  # the hole is on this domain's probe sequence
            for column in range(N_CELL_COLUMNS):
                s.cells[first + hole, column] = s.cells[first + slot, column]
                s.cells[first + slot, column] = 0
            s.cells[first + slot, DOMAIN] = NONE
            hole = slot


def excess_of(s: SearchArrays, counter: int, matching: int, carriers: int) -> int:
    """Return by how much a domain with these counts breaks a counter's rule."""
    if carriers == 0:
        return 0
    rule, surplus = s.counters[counter, RULE], matching - s.counters[counter, LIMIT]
    if rule <= SPREAD:
        return int(max(surplus - s.counters[counter, MINIMUM], 0))
    if rule == PAIRS:
        return int(carriers * max(surplus, 0))
    return carriers if (surplus <= 0) == (rule == AFFINITY) else 0  # for `REPULSION`, if there is a surplus


def _recount(s: SearchArrays, counter: int) -> int:
    """Recompute the lowest count of a spread counter's domains, and return the counter's total excess.

    `MINIMUM` stores that count, and `AT_MINIMUM` the number of domains that have it. `OCCUPIED` is the number
    of domains with a matching pod, so the minimum is 0 unless that is all of them.
    """
    first = s.counters[counter, FIRST_CELL]
    end = first + s.counters[counter, CELL_MASK] + 1
    minimum, at_minimum = 0, s.counters[counter, DOMAINS] - s.counters[counter, OCCUPIED]
    if at_minimum == 0:
        minimum = 2**31
        for cell in range(first, end):
            if s.cells[cell, DOMAIN] != NONE and s.cells[cell, MATCHING] <= minimum:
                at_minimum = at_minimum + 1 if s.cells[cell, MATCHING] == minimum else 1
                minimum = s.cells[cell, MATCHING]
    s.counters[counter, MINIMUM], s.counters[counter, AT_MINIMUM] = minimum, at_minimum
    excess = 0
    for cell in range(first, end):
        excess += excess_of(
            s, counter, s.cells[cell, MATCHING] - s.cells[cell, LATE], s.cells[cell, CARRIERS]
        )
    return excess


def add_to_counter(s: SearchArrays, counter: int, node: int, matching: int, carriers: int, late: int) -> int:
    """Add at most one matching pod and one carrier on a node, and return the change of the excess.

    Negative numbers remove them. `late` equals `matching` for a pod that only raises the minimum, or is 0.
    """
    domain = s.domain[s.counters[counter, KEY], node]
    if domain < 0:
        return 0
    cell = find_cell(s, counter, domain)
    old, old_carriers = s.cells[cell, MATCHING], s.cells[cell, CARRIERS]
    new, new_carriers = old + matching, old_carriers + carriers
    s.cells[cell, DOMAIN], s.cells[cell, MATCHING], s.cells[cell, CARRIERS] = domain, new, new_carriers
    old_late = s.cells[cell, LATE]
    s.cells[cell, LATE] += late
    if new == 0 and new_carriers == 0:
        _release_cell(s, counter, cell)
    s.counters[counter, OCCUPIED] += int(new > 0) - int(old > 0)
    excess = s.counters[counter, EXCESS] + excess_of(s, counter, new - old_late - late, new_carriers)
    excess -= excess_of(s, counter, old - old_late, old_carriers)
    if s.counters[counter, RULE] == COLOCATION:
        excess = max(s.counters[counter, OCCUPIED] - 1, 0)
    elif s.counters[counter, RULE] == SEPARATION:
        excess = int(s.counters[counter, OCCUPIED] == 1)
    elif s.counters[counter, RULE] == SPREAD:
        minimum = s.counters[counter, MINIMUM]
        s.counters[counter, AT_MINIMUM] += int(new == minimum) - int(old == minimum)
        if new < minimum or s.counters[counter, AT_MINIMUM] == 0:
            excess = _recount(s, counter)
    change = excess - s.counters[counter, EXCESS]
    s.counters[counter, EXCESS] = excess
    return int(change)


def count_class(s: SearchArrays, cls: int, node: int, sign: int) -> None:
    """Add one pod of a class to all of its counters (1), or remove it (-1)."""
    for k in range(s.counters_of_class.start[cls], s.counters_of_class.start[cls + 1]):
        matching = sign * s.counters_of_class.values[k, MATCHES]
        carriers = sign * s.counters_of_class.values[k, CARRIES]
        counter = s.counters_of_class.values[k, COUNTER]
        late = sign * s.counters_of_class.values[k, IS_LATE]
        s.cost[s.counters[counter, TIER]] += add_to_counter(s, counter, node, matching, carriers, late)


def is_counted_by(s: SearchArrays, cls: int, counter: int) -> bool:
    """Whether a class matches or carries a counter, by binary search in the class's sorted counters."""
    low, high = s.counters_of_class.start[cls], s.counters_of_class.start[cls + 1]
    while low < high:
        middle = (low + high) >> 1
        if s.counters_of_class.values[middle, COUNTER] == counter:
            return True
        if s.counters_of_class.values[middle, COUNTER] < counter:
            low = middle + 1
        else:
            high = middle
    return False


def blocks_domain(s: SearchArrays, link: int, domain: int) -> bool:
    """Whether a counter's excess would grow if a pod entered a domain; `link` is in `counters_of_class`."""
    counter = s.counters_of_class.values[link, COUNTER]
    cell = find_cell(s, counter, domain)
    matching, carriers = s.cells[cell, MATCHING] - s.cells[cell, LATE], s.cells[cell, CARRIERS]
    if s.counters[counter, RULE] == COLOCATION:  # all matching pods must share one domain
        return bool(matching == 0 and s.counters[counter, OCCUPIED] > 0)
    new_matching = (
        matching + s.counters_of_class.values[link, MATCHES] - s.counters_of_class.values[link, IS_LATE]
    )
    new_carriers = carriers + s.counters_of_class.values[link, CARRIES]
    return excess_of(s, counter, new_matching, new_carriers) > excess_of(s, counter, matching, carriers)


def _blocks_move(s: SearchArrays, link: int, source: int, domain: int) -> bool:
    """Like `blocks_domain`, for a pod from the node `source` or `NONE`. Leaving that may lower a minimum."""
    counter = s.counters_of_class.values[link, COUNTER]
    own_domain = NONE if source == NONE else s.domain[s.counters[counter, KEY], source]
    if domain == own_domain:
        return False
    if blocks_domain(s, link, domain):
        return True
    is_hard_spread = s.counters[counter, RULE] == SPREAD and s.counters[counter, TIER] == HARD
    if own_domain < 0 or not is_hard_spread or s.counters[counter, DOMAINS] > _MAX_ZONES:
        return False
    own_count = s.cells[find_cell(s, counter, own_domain), MATCHING]
    is_counted = s.counters_of_class.values[link, MATCHES] > s.counters_of_class.values[link, IS_LATE]
    if not (is_counted and 0 < own_count == s.counters[counter, MINIMUM]):
        return False
    for other in range(s.counters[counter, DOMAINS]):
        cell, entering = find_cell(s, counter, other), int(other == domain)
        carriers = s.cells[cell, CARRIERS] + entering * s.counters_of_class.values[link, CARRIES]
        # One more pod stands for the lower minimum.
        if excess_of(s, counter, s.cells[cell, MATCHING] - s.cells[cell, LATE] + entering + 1, carriers):
            return True
    return False


def blocked_zones(s: SearchArrays, cls: int, source: int) -> tuple[int, int]:
    """Return a key with few domains, and as bits some that a hard constraint closes to a pod of a class.

    The pod comes from the node `source`, or is new if that is `NONE`. After a zone is lost, spread blocks
    thousands of pods everywhere. With this, a scan skips nodes cheaply.
    """
    for link in range(s.counters_of_class.start[cls], s.counters_of_class.start[cls + 1]):
        counter, zones = s.counters_of_class.values[link, COUNTER], 0
        if s.counters[counter, TIER] == HARD and s.counters[counter, DOMAINS] <= _MAX_ZONES:
            for domain in range(s.counters[counter, DOMAINS]):
                zones |= int(_blocks_move(s, link, source, domain)) << (domain + 1)  # bit 0 is for no domain
        if zones:
            return int(s.counters[counter, KEY]), zones
    return NO_KEY, 0


def is_in_zones(s: SearchArrays, node: int, key: int, zones: int) -> bool:
    """Whether a node is in one of the `blocked_zones`."""
    return zones != 0 and bool((zones >> (s.domain[key, node] + 1)) & 1)


def blocking_counter(s: SearchArrays, cls: int, source: int, node: int, leaving: int, tier: int) -> int:
    """Return a counter whose excess would grow if a pod of a class entered a node, or `NONE`.

    The pod comes from the node `source`, and a pod of the class `leaving` is about to leave `node`; either
    may be `NONE`. Counters of tiers after `tier` are skipped, and so are those that count the leaving pod.
    """
    for k in range(s.counters_of_class.start[cls], s.counters_of_class.start[cls + 1]):
        counter = s.counters_of_class.values[k, COUNTER]
        domain = s.domain[s.counters[counter, KEY], node]
        if domain < 0 or s.counters[counter, TIER] > tier:
            continue
        if _blocks_move(s, k, source, domain) and (leaving == NONE or not is_counted_by(s, leaving, counter)):
            return int(counter)
    return NONE
