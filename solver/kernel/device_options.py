"""Choose the devices of a pod in local search: an *option* for each copy of each of its parts.

`solver.device_model` defines these terms, and its module `choices` the integer for a pod's options.
Each meter of a node is a capacity dimension from `first_card` on. `search_state` describes the arrays `s`.
"""

from __future__ import annotations

from typing import Final

from .items import row_or_zeros
from .search_state import (
    ANY_CARDS,
    CARDS,
    DEMAND_COPIES,
    DEMAND_PART,
    END_OF_CARD,
    EXCLUSION,
    NONE,
    OF_ONE_REQUEST,
    OPTION_RANK,
    OPTION_WORK,
    START_OF_CARD,
    STEPS,
    SearchArrays,
)

# The penalty of a pod that a node's devices can never serve.
_UNSERVED: Final = 1e200
# Testing this many meters counts as one step of the search.
_METERS_PER_STEP: Final = 512


def added_overload(free: float, added: float) -> float:
    """Return by how much a dimension's overload grows if load is added to its `free` capacity."""
    return min(free, 0.0) - min(free - added, 0.0)


def _is_excluded(s: SearchArrays, option: int, n_chosen: int) -> bool:
    """Whether an earlier copy of the request has a device that the option must differ from."""
    is_excluded = False
    for other in s.chosen_options[:n_chosen]:
        is_excluded |= s.options[other, EXCLUSION] == s.options[option, EXCLUSION]
    return is_excluded and s.options[option, EXCLUSION] != NONE


def _best_option(s: SearchArrays, node: int, part: int, n_excluding: int) -> tuple[int, float]:
    """Return the option that overloads `spare` least, and its penalty.

    Ties go to the preferred alternative, and then to the card with the least free capacity.
    """
    first, end = s.first_option[s.layout[node], part], s.first_option[s.layout[node], part + 1]
    work = s.scalars[OPTION_WORK] + s.option_meters.start[end] - s.option_meters.start[first]
    s.scalars[STEPS] += work // _METERS_PER_STEP
    s.scalars[OPTION_WORK] = work % _METERS_PER_STEP
    best, best_penalty, best_order = NONE, _UNSERVED, 0.0
    start_of_card, free_on_card = NONE, 0.0
    for option in range(first, end):
        penalty = 0.0
        for k in range(s.option_meters.start[option], s.option_meters.start[option + 1]):
            d = s.option_meters.values[k]
            penalty += s.overload_penalty[node, d] * added_overload(s.spare[d], s.option_amounts[k])
        if penalty > best_penalty or (n_excluding > 0 and _is_excluded(s, option, n_excluding)):
            continue
        if start_of_card != s.options[option, START_OF_CARD]:
            start_of_card, free_on_card = s.options[option, START_OF_CARD], 0.0
            for d in range(start_of_card, s.options[option, END_OF_CARD]):
                free_on_card += s.spare[d]
        order = 1e6 * s.options[option, OPTION_RANK] + free_on_card + s.option_contention[option]
        if penalty < best_penalty or order < best_order:
            best, best_penalty, best_order = option, penalty, order
    return best, best_penalty


def choose_cards(s: SearchArrays, node: int, cls: int, leaving: int) -> float:
    """Choose the options that overload a node least, and return the penalty for that overload.

    The load of the item `leaving` counts as free; `NONE` has no load. The choice goes to the scalar `CARDS`.
    """
    for d in range(s.first_card, s.end_of_meters[node]):
        s.spare[d] = s.free[node, d] + s.load[row_or_zeros(leaving, s.load), d]
    choice, place_value, total_penalty = 1, 1, 0.0
    for demand in range(s.demands.start[s.shape[cls]], s.demands.start[s.shape[cls] + 1]):
        part, copies = s.demands.values[demand, DEMAND_PART], s.demands.values[demand, DEMAND_COPIES]
        for copy in range(copies):
            option, penalty = _best_option(s, node, part, copy * s.demands.values[demand, OF_ONE_REQUEST])
            if option == NONE:
                s.scalars[CARDS] = ANY_CARDS
                return _UNSERVED
            total_penalty += penalty
            for k in range(s.option_meters.start[option], s.option_meters.start[option + 1]):
                s.spare[s.option_meters.values[k]] -= s.option_amounts[k]
            position = copy  # insertion sort
            while position > 0 and s.chosen_options[position - 1] > option:
                s.chosen_options[position] = s.chosen_options[position - 1]
                position -= 1
            s.chosen_options[position] = option
        first = s.first_option[s.layout[node], part]
        for copy in range(copies):
            choice += place_value * int(s.n_multisets[s.chosen_options[copy] - first, copy + 1])
        place_value *= int(s.n_multisets[s.first_option[s.layout[node], part + 1] - first, copies])
    s.scalars[CARDS] = choice
    return total_penalty


def write_load(s: SearchArrays, item: int, cls: int, node: int, cards: int) -> int:
    """Set the load of an item that enters a node, choosing its devices if need be; return its choice."""
    for d in range(max(s.end_of_load[item], s.end_of_demand[cls])):
        s.load[item, d] = s.demand[cls, d]
    s.end_of_load[item] = s.free.shape[1] if s.shape[cls] else s.end_of_demand[cls]
    if cards == ANY_CARDS and s.shape[cls]:
        choose_cards(s, node, cls, NONE)
        cards = s.scalars[CARDS]
    ranks = cards - 1
    for demand in range(s.demands.start[s.shape[cls]], s.demands.start[s.shape[cls] + 1]):
        part, copies = s.demands.values[demand, DEMAND_PART], s.demands.values[demand, DEMAND_COPIES]
        first = s.first_option[s.layout[node], part]
        n_options = s.first_option[s.layout[node], part + 1] - first
        if cards == ANY_CARDS or n_options == 0:
            return ANY_CARDS
        ranks, rank = ranks // s.n_multisets[n_options, copies], ranks % s.n_multisets[n_options, copies]
        for copy in range(copies, 0, -1):
            option = min(n_options - 1, rank)
            while s.n_multisets[option, copy] > rank:
                option -= 1
            rank -= s.n_multisets[option, copy]
            for k in range(s.option_meters.start[first + option], s.option_meters.start[first + option + 1]):
                s.load[item, s.option_meters.values[k]] += s.option_amounts[k]
    return cards
