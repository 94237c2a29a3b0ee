"""The entry point of the compiled local search, and its tasks.

`solver.local` calls `run_task` with a task number, since one entry point compiles faster than several.
`search_state` defines the arrays and the terms. `patience` is the number of steps that a repair may take
without a gain.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from .assignment import (
    can_move_alone,
    commit_or_undo,
    is_allowed,
    limit_to_current_cost,
    random_below,
    set_node,
    undo,
    within_limit,
)
from .chains import place, run_chain, try_node
from .counters import add_to_counter
from .repair import insert, repair, replace
from .search_state import (
    CHAIN,
    HARD,
    N_OVERLOADED,
    NONE,
    PARENT,
    PRESENT,
    QUORUM,
    STEPS,
    TOTAL_OVERLOAD,
    SearchArrays,
)
from .victims import enforce_all_preemptors, gang_items, remove, restore, restore_unjustified_victims

if TYPE_CHECKING:
    from .tables import IntVector

# The tasks. `run_task` shows the function of each.
COUNT, ASSIGN, PARK, FOLLOW, FILL, INSERT, REPLACE, CHAINS, SETTLE, REPAIR, MEND = range(11)

# Share of the ejection chains, in eighths, that start from a placed pod.
_RELOCATION_EIGHTHS: Final = 3


def _count_fixed_pods(s: SearchArrays, pairs: IntVector) -> int:
    """Count the pods that run in every plan; `pairs` alternates a counter and a node."""
    for k in range(0, len(pairs), 2):
        add_to_counter(s, pairs[k], pairs[k + 1], 1, 0)
    return 0


def _assign(s: SearchArrays, items: IntVector) -> int:
    """Give items the nodes and cards in `target`, without any check."""
    for item in items:
        if s.node[item] != s.target[item, 0] or s.cards[item] != s.target[item, 1]:
            set_node(s, item, s.target[item, 0], s.target[item, 1])
    return int(commit_or_undo(s, True))


def _park(s: SearchArrays, items: IntVector, tier: int) -> int:
    """Take out the items whose absence costs nothing down to a tier; return how many were taken out."""
    limit_to_current_cost(s)
    removed = 0
    for item in items:
        if s.node[item] != NONE:
            remove(s, item)
            if within_limit(s, tier):
                restore_unjustified_victims(s, s.initial_node[item])
            removed += commit_or_undo(
                s, within_limit(s, tier) and s.node[item] == NONE and s.scalars[N_OVERLOADED] == 0
            )
    return removed


def _commit_insertion(s: SearchArrays, tier: int) -> bool:
    """Commit the logged changes if they are feasible and within the limit, and else revert them."""
    enforce_all_preemptors(s)
    return commit_or_undo(s, s.scalars[N_OVERLOADED] == 0 and within_limit(s, tier))


def _follow_targets(s: SearchArrays, items: IntVector, tier: int) -> int:
    """Put absent items on their target nodes where they fit, gangs as a whole; return how many entered."""
    placed = 0
    for item in items:
        if s.node[item] != NONE or s.target[item, 0] == NONE:
            continue
        limit_to_current_cost(s)
        if can_move_alone(s, item):
            if not try_node(s, item, s.target[item, 0], s.target[item, 1]) and s.target[item, 1]:
                try_node(s, item, s.target[item, 0], 0)
        else:
            first, end = gang_items(s, item)
            # Only the gang's first item places the gang.
            for k in range(first, end if item == s.leaf_items.values[first] else first):
                member = s.leaf_items.values[k]
                if s.target[member, 0] != NONE:
                    try_node(s, member, s.target[member, 0], s.target[member, 1])
            gang = s.leaves[s.leaf[item], PARENT]
            if s.gangs[gang, PRESENT] < s.gangs[gang, QUORUM]:
                undo(s, 0)
        placed += _commit_insertion(s, tier) and s.node[item] != NONE
    return placed


def _fill(s: SearchArrays, items: IntVector, tier: int) -> int:
    """Put absent items wherever they fit, if that lowers the cost down to a tier; return how many entered.

    After a failure, the following items of the same class are skipped. If `tier` is beyond the last tier, the
    cost need not fall.
    """
    placed, failed_class, n_tiers = 0, NONE, len(s.cost)
    for item in items:
        if s.node[item] == NONE and s.item_class[item] != failed_class:
            limit_to_current_cost(s)
            s.cost_limit[min(tier, n_tiers - 1)] -= tier < n_tiers
            s.scalars[CHAIN] += 1
            if not place(s, item, False, n_tiers) and s.has_soft_counters:
                place(s, item, False, 0)
            entered = _commit_insertion(s, min(tier, n_tiers - 1)) and s.node[item] != NONE
            placed, failed_class = placed + entered, NONE if entered else s.item_class[item]
    return placed


def _insert(s: SearchArrays, items: IntVector, tier: int, patience: int, steps: int) -> int:
    """Insert absent items until the tier's bound or about `steps` steps; return how many were tried."""
    end, failed_class = s.scalars[STEPS] + steps, NONE
    for k in range(len(items)):
        item = items[k]
        if s.scalars[STEPS] >= end or s.cost[tier] <= s.lower_bound[tier]:
            return k
        if (
            s.node[item] == NONE
            and s.item_class[item] != failed_class
            and not insert(s, item, tier, patience)
        ):
            failed_class = s.item_class[item]
            s.failures[failed_class] += 1
    return len(items)


def _replace(s: SearchArrays, pairs: IntVector, tier: int, patience: int, steps: int) -> int:
    """Try exchanges, each a present and an absent item, for about `steps` steps; return how many gained."""
    end, gains = s.scalars[STEPS] + steps, 0
    for k in range(0, len(pairs), 2):
        if s.scalars[STEPS] < end:
            gains += replace(s, pairs[k], pairs[k + 1], tier, patience)
    return gains


def _run_chains(s: SearchArrays, items: IntVector, tier: int, steps: int) -> int:
    """Run ejection chains from some items, or from placed pods, for about `steps` steps."""
    end = s.scalars[STEPS] + steps
    while s.scalars[STEPS] < end and s.cost[tier] > s.lower_bound[tier]:
        s.scalars[STEPS] += 1
        item, relocating = items[random_below(s, len(items))], random_below(s, 8) < _RELOCATION_EIGHTHS
        for _ in range(16):  # draw again until the item suits the kind of chain
            if s.movable[item] and (s.node[item] != NONE) == relocating and not s.parked[item]:
                break
            item = random_below(s, len(s.node)) if relocating else items[random_below(s, len(items))]
            item = items[0] if relocating and s.initial_node[item] != NONE else item
        if s.movable[item] and (s.node[item] == NONE or s.initial_node[item] == NONE):
            run_chain(s, item, tier)
    return 0


def _mend(s: SearchArrays, items: IntVector, overload: bool) -> int:
    """Undo placements and evictions that break a rule; return how many were undone.

    With `overload`, placements on overloaded nodes are undone too.
    """
    changes = 0
    for item in items:
        node, breaches, excess = s.node[item], s.cost[HARD], s.totals[TOTAL_OVERLOAD]
        if (node == NONE) == (s.initial_node[item] == NONE):
            continue
        gang = NONE if s.leaf[item] == NONE else s.leaves[s.leaf[item], PARENT]
        invalid = gang != NONE and 0 < s.gangs[gang, PRESENT] < s.gangs[gang, QUORUM]
        if node == NONE:
            restore_unjustified_victims(s, s.initial_node[item])
            invalid |= s.node[item] != NONE
            if s.node[item] == NONE and (invalid or (breaches and not s.parked[item])):
                restore(s, item)
        else:
            invalid |= not is_allowed(s, item, node)
            if invalid or breaches or (overload and s.n_exceeded[node]):
                remove(s, item)
        relieved = overload and s.cost[HARD] == breaches and s.totals[TOTAL_OVERLOAD] < excess - 1e-9
        changes += commit_or_undo(s, invalid or s.cost[HARD] < breaches or relieved)
    return changes


def _settle(s: SearchArrays) -> int:
    """Put back every victim that has no preemptor; return whether the result is feasible."""
    breaches = s.cost[HARD]
    for node in range(len(s.free)):
        restore_unjustified_victims(s, node)
        commit_or_undo(s, True)
    return int(s.scalars[N_OVERLOADED] == 0 and s.cost[HARD] <= breaches)


def _repair(s: SearchArrays, patience: int, moves: int) -> int:
    """Remove all overload, moving at most `moves` more running pods; change nothing on failure."""
    limit_to_current_cost(s)
    s.cost_limit[-1] += moves
    return int(commit_or_undo(s, repair(s, len(s.cost) - 1, patience)))


def run_task(s: SearchArrays, task: int, items: IntVector, tier: int, patience: int, steps: int) -> int:
    """Run a task. Its function describes the arguments and the result.

    `MEND` reads `tier` as its `overload` flag, and `REPAIR` reads `steps` as its `moves`.
    """
    if task == COUNT:
        return _count_fixed_pods(s, items)
    if task == ASSIGN:
        return _assign(s, items)
    if task == PARK:
        return _park(s, items, tier)
    if task == FOLLOW:
        return _follow_targets(s, items, tier)
    if task == FILL:
        return _fill(s, items, tier)
    if task == INSERT:
        return _insert(s, items, tier, patience, steps)
    if task == REPLACE:
        return _replace(s, items, tier, patience, steps)
    if task == CHAINS:
        return _run_chains(s, items, tier, steps)
    if task == MEND:
        return _mend(s, items, tier > 0)
    return _settle(s) if task == SETTLE else _repair(s, patience, steps)
