"""The entry point of the compiled local search, and its tasks.

`solver.local` calls `run_task` with a task number, since one entry point compiles faster than several.

An *item* is a pod that the search decides on, and it is *absent* if it is on no node. A task first sets a
limit on the cost, makes changes, and then commits or undoes them. `cost` has an entry for each tier, from 1
on. Its entry `HARD`, 0, counts *breaches* of hard limits such as anti-affinity. Exceeded capacity is no
breach but an *overload*, which is counted apart. `patience` is the number of steps that a
repair may take without a gain. `search_state` describes the arrays `s` and the other terms.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from .assignment import (
    can_move_alone,
    commit_or_undo,
    limit_to_current_cost,
    passes_static_filters,
    set_node,
    undo,
    within_limit,
)
from .chains import place, run_chain
from .counters import add_to_counter
from .items import gang_items, gang_of, is_absent, moves_tier, random_below, was_pending
from .pod_placement import try_node
from .preference_moves import count_costly, improve_preferences, perturb
from .preferences import count_fixed_preferences
from .repacking import repack_nodes
from .repair import insert, insert_at_cost, overfill, relieve, repair, replace
from .search_state import (
    ANY_CARDS,
    CHAIN_NUMBER,
    HARD,
    JOURNAL_LENGTH,
    N_OVERLOADED,
    NONE,
    PRESENT,
    QUORUM,
    STEPS,
    TARGET_CARDS,
    TARGET_NODE,
    TIER,
    TOTAL_OVERLOAD,
    SearchArrays,
)
from .victims import remove, restore, restore_unjustified_victims, restore_victims_on_changed_nodes

if TYPE_CHECKING:
    from .tables import IntVector

# The tasks. The function that `run_task` calls for each describes its arguments and its result.
COUNT_FIXED: Final = 0  # count the pods that run in every plan
ASSIGN: Final = 1  # give items their targets, unchecked
PARK: Final = 2  # take out items that only lower tiers count
FOLLOW_TARGETS: Final = 3  # put items on their targets if they fit
FILL: Final = 4  # put items wherever they fit
INSERT: Final = 5  # put items in, and move others to make room
REPLACE: Final = 6  # exchange items for ones that use less of the scarce capacity
CHAINS: Final = 7  # run ejection chains
UNDO_INVALID: Final = 8  # undo placements and evictions that break a rule
UNDO_OVERLOADING: Final = 9  # the same, and also placements on overloaded nodes
ENFORCE_PREEMPTORS: Final = 10  # put back the victims that have no preemptor
REPAIR: Final = 11  # remove all overload by moving items
COUNT_FIXED_PREFERENCES: Final = 12  # count the pods that are no items in the preferences
PREFER: Final = 13  # lower the cost of preferences, without raising that of any tier
PERTURB: Final = 14  # leave a local minimum of that cost
COUNT_COSTLY: Final = 15  # count the items that add much to it
OVERFILL: Final = 16  # put items in regardless of capacity
RELIEVE: Final = 17  # reduce the overload of many nodes, for some extra cost
REPACK: Final = 18  # choose the devices of overloaded nodes again
INSERT_AT_COST: Final = 19  # put items in, for some extra cost in one tier

# Of every eight ejection chains, this many start from a placed pod on average.
_RELOCATION_EIGHTHS: Final = 3
# The draws with which a chain looks for an item to start from.
_MAX_DRAWS: Final = 16


def _count_fixed_pods(s: SearchArrays, pairs: IntVector) -> int:
    """Add the pods that run in every plan to the counters that they match.

    `pairs` is flat, `[counter, node, counter, node, ...]`, with one pair for each pod and counter.
    """
    matching, carriers, late = 1, 0, 0
    for k in range(0, len(pairs), 2):
        s.cost[s.counters[pairs[k], TIER]] += add_to_counter(
            s, pairs[k], pairs[k + 1], matching, carriers, late
        )
    return 0


def _assign(s: SearchArrays, items: IntVector) -> int:
    """Give items the nodes and the shared devices (*cards*) in `target`, without any check."""
    for item in items:
        node, cards = s.target[item, TARGET_NODE], s.target[item, TARGET_CARDS]
        if s.node[item] != node or s.cards[item] != cards:
            set_node(s, item, node, cards)
    return int(commit_or_undo(s, True))


def _park(s: SearchArrays, items: IntVector, tier: int) -> int:
    """Take out the items whose absence costs nothing down to a tier; return how many were taken out.

    The caller has marked them as `parked`: out for now, until the tiers that count them are searched.
    """
    limit_to_current_cost(s)
    n_removed = 0
    for item in items:
        if is_absent(s, item):
            continue
        remove(s, item)
        if within_limit(s, tier):
            # A victim returns if its node has new pods, none of which may preempt it.
            restore_unjustified_victims(s, s.initial_node[item])
        if commit_or_undo(s, within_limit(s, tier) and is_absent(s, item) and s.scalars[N_OVERLOADED] == 0):
            n_removed += 1
    return n_removed


def _commit_insertion(s: SearchArrays, item: int, tier: int) -> bool:
    """Commit the logged changes if they are feasible and within the limit; return whether `item` entered."""
    restore_victims_on_changed_nodes(s)
    committed = commit_or_undo(s, s.scalars[N_OVERLOADED] == 0 and within_limit(s, tier))
    return committed and not is_absent(s, item)


def _follow_gang_targets(s: SearchArrays, item: int) -> None:
    """If an item is the first of its gang, put the gang on its targets, unless too few members fit there."""
    gang, checkpoint = gang_of(s, item), s.scalars[JOURNAL_LENGTH]
    first, end = gang_items(s, gang)
    if item != s.leaf_items.values[first]:
        return
    for k in range(first, end):
        member = s.leaf_items.values[k]
        if s.target[member, TARGET_NODE] != NONE:
            try_node(s, member, s.target[member, TARGET_NODE], s.target[member, TARGET_CARDS])
    if s.gangs[gang, PRESENT] < s.gangs[gang, QUORUM]:
        undo(s, checkpoint)


def _follow_targets(s: SearchArrays, items: IntVector, tier: int) -> int:
    """Put absent items on their target nodes if they fit, gangs as a whole; return how many entered."""
    n_placed = 0
    for item in items:
        node, cards = s.target[item, TARGET_NODE], s.target[item, TARGET_CARDS]
        if not is_absent(s, item) or node == NONE:
            continue
        limit_to_current_cost(s)
        if not can_move_alone(s, item):
            _follow_gang_targets(s, item)
        elif not try_node(s, item, node, cards) and cards != ANY_CARDS:
            try_node(s, item, node, ANY_CARDS)
        if _commit_insertion(s, item, tier):
            n_placed += 1
    return n_placed


def _fill(s: SearchArrays, items: IntVector, tier: int) -> int:
    """Put absent items wherever they fit, if that lowers the cost down to a tier; return how many entered.

    After a failure, the following items of the same class are skipped. If `tier` is beyond the last tier, the
    cost need not fall.
    """
    last_tier, eject = len(s.cost) - 1, False
    n_placed = 0
    failed_class = NONE
    for item in items:
        if not is_absent(s, item) or s.item_class[item] == failed_class:
            continue
        limit_to_current_cost(s)
        if tier <= last_tier:
            s.cost_limit[tier] -= 1  # demand a gain
        s.scalars[CHAIN_NUMBER] += 1  # each placement is an ejection chain of one step
        # First respect the soft constraints of all tiers, and then only the hard ones.
        if not place(s, item, eject, last_tier) and s.has_soft_counters:
            place(s, item, eject, HARD)
        if _commit_insertion(s, item, min(tier, last_tier)):
            n_placed += 1
            failed_class = NONE
        else:
            failed_class = s.item_class[item]
    return n_placed


def _insert(s: SearchArrays, items: IntVector, tier: int, patience: int, steps: int) -> int:
    """Insert absent items; return how many of `items` were dealt with.

    It stops early once the tier's cost reaches its bound, or after about `steps` steps.
    """
    last_step = s.scalars[STEPS] + steps
    failed_class = NONE
    for k in range(len(items)):
        item = items[k]
        if s.scalars[STEPS] >= last_step or s.cost[tier] <= s.lower_bound[tier]:
            return k
        if is_absent(s, item) and s.item_class[item] != failed_class and not insert(s, item, tier, patience):
            failed_class = s.item_class[item]
            s.failures[failed_class] += 1
    return len(items)


def _insert_at_cost(s: SearchArrays, items: IntVector, tier: int, patience: int, extra_cost: int) -> int:
    """Insert absent items, each for some extra cost in a tier; return how many entered."""
    n_placed = 0
    for item in items:
        if is_absent(s, item) and insert_at_cost(s, item, tier, patience, extra_cost):
            n_placed += 1
    return n_placed


def _replace(s: SearchArrays, pairs: IntVector, tier: int, patience: int, steps: int) -> int:
    """Try exchanges for about `steps` steps; return how many gained.

    `pairs` is flat: `[present item, item to put in instead, present item, ...]`.
    """
    last_step = s.scalars[STEPS] + steps
    n_gains = 0
    for k in range(0, len(pairs), 2):
        if s.scalars[STEPS] < last_step and replace(s, pairs[k], pairs[k + 1], tier, patience):
            n_gains += 1
    return n_gains


def _draw_chain_start(s: SearchArrays, items: IntVector) -> int:
    """Draw the item that a chain starts from: an absent one of `items`, or sometimes any placed pending pod.

    If the draws find none of the wanted kind, the last one is returned anyway.
    """
    item = items[random_below(s, len(items))]
    wants_placed = random_below(s, 8) < _RELOCATION_EIGHTHS
    for _ in range(_MAX_DRAWS):
        is_placed = not is_absent(s, item)
        if s.movable[item] and is_placed == wants_placed and not s.parked[item]:
            break
        if wants_placed:
            item = random_below(s, len(s.node))
            # A chain cannot relocate a running pod, so try one of `items` instead.
            if not was_pending(s, item):
                item = items[0]
        else:
            item = items[random_below(s, len(items))]
    return int(item)


def _run_chains(s: SearchArrays, items: IntVector, tier: int, steps: int) -> int:
    """Run ejection chains from some items, or from placed pods, for about `steps` steps."""
    last_step = s.scalars[STEPS] + steps
    while s.scalars[STEPS] < last_step and s.cost[tier] > s.lower_bound[tier]:
        s.scalars[STEPS] += 1
        item = _draw_chain_start(s, items)
        if s.movable[item] and (is_absent(s, item) or was_pending(s, item)):
            run_chain(s, item, tier)
    return 0


def _is_in_partial_gang(s: SearchArrays, item: int) -> bool:
    """Whether an item is in a gang that has some members present, but fewer than its quorum."""
    if s.leaf[item] == NONE:
        return False
    gang = gang_of(s, item)
    return bool(0 < s.gangs[gang, PRESENT] < s.gangs[gang, QUORUM])


def _undo_eviction(s: SearchArrays, victim: int) -> bool:
    """Put a victim back if its eviction is invalid, and return whether it is.

    A valid eviction that might cause a breach is undone too, as a trial for `_undo_invalid` to judge.
    """
    has_breaches, is_gang_partial = s.cost[HARD] > 0, _is_in_partial_gang(s, victim)
    restore_unjustified_victims(s, s.initial_node[victim])
    if not is_absent(s, victim):  # it had no preemptor
        return True
    if is_gang_partial or (has_breaches and not s.parked[victim]):
        restore(s, victim)
    return is_gang_partial


def _undo_placement(s: SearchArrays, item: int, if_overloaded: bool) -> bool:
    """Take a pod out if its placement is invalid, and return whether it is.

    A valid placement that might cause a breach, or with `if_overloaded` an overload, is undone too, as a
    trial for `_undo_invalid` to judge.
    """
    node = s.node[item]
    is_invalid = _is_in_partial_gang(s, item) or not passes_static_filters(s, item, node)
    if is_invalid or s.cost[HARD] > 0 or (if_overloaded and s.n_exceeded[node] > 0):
        remove(s, item)
    return is_invalid


def _undo_invalid(s: SearchArrays, items: IntVector, if_overloaded: bool) -> int:
    """Undo the placements and evictions that are invalid or cause a breach of a hard limit; count them.

    With `if_overloaded`, placements that overload a node are undone too. Whether a change causes a breach or
    an overload is found out by undoing it on trial; if neither falls, the change is restored.
    """
    n_undone = 0
    for item in items:
        is_unchanged = is_absent(s, item) if was_pending(s, item) else not is_absent(s, item)
        if is_unchanged:
            continue
        breaches, overload = s.cost[HARD], s.totals[TOTAL_OVERLOAD]
        was_invalid = (
            _undo_eviction(s, item) if is_absent(s, item) else _undo_placement(s, item, if_overloaded)
        )
        has_less_overload = s.cost[HARD] == breaches and s.totals[TOTAL_OVERLOAD] < overload - 1e-9
        if commit_or_undo(s, was_invalid or s.cost[HARD] < breaches or (if_overloaded and has_less_overload)):
            n_undone += 1
    return n_undone


def _enforce_preemptors(s: SearchArrays) -> int:
    """Put back every victim that has no preemptor; return 1 if the result is feasible, and else 0."""
    breaches, n_nodes = s.cost[HARD], len(s.free)
    for node in range(n_nodes):
        restore_unjustified_victims(s, node)
        commit_or_undo(s, True)
    return int(s.scalars[N_OVERLOADED] == 0 and s.cost[HARD] <= breaches)


def _repair(s: SearchArrays, patience: int, extra_moves: int) -> int:
    """Remove all overload, moving at most `extra_moves` more running pods; return 1, or 0 and undo it."""
    limit_to_current_cost(s)
    s.cost_limit[moves_tier(s)] += extra_moves
    last_tier = len(s.cost) - 1
    return int(commit_or_undo(s, repair(s, last_tier, patience)))


def run_task(s: SearchArrays, task: int, items: IntVector, tier: int, patience: int, steps: int) -> int:
    """Run a task.

    `steps` or `patience` may carry `extra_moves` or an `extra_cost`, and `tier` a `min_weight`.
    """
    if task == COUNT_FIXED:
        return _count_fixed_pods(s, items)
    if task == ASSIGN:
        return _assign(s, items)
    if task == PARK:
        return _park(s, items, tier)
    if task == FOLLOW_TARGETS:
        return _follow_targets(s, items, tier)
    if task == FILL:
        return _fill(s, items, tier)
    if task == INSERT:
        return _insert(s, items, tier, patience, steps)
    if task == INSERT_AT_COST:
        return _insert_at_cost(s, items, tier, patience, steps)
    if task == REPLACE:
        return _replace(s, items, tier, patience, steps)
    if task == CHAINS:
        return _run_chains(s, items, tier, steps)
    if task == ENFORCE_PREEMPTORS:
        return _enforce_preemptors(s)
    if task == REPAIR:
        return _repair(s, patience, steps)
    if task == REPACK:
        return repack_nodes(s, patience)
    if task == OVERFILL:
        return overfill(s, items, tier)
    if task == RELIEVE:
        return relieve(s, tier, patience, steps)
    if task == COUNT_FIXED_PREFERENCES:
        return count_fixed_preferences(s, items)
    if task == PREFER:
        return improve_preferences(s, items, tier, patience, steps)
    if task == PERTURB:
        return perturb(s, items, patience)
    if task == COUNT_COSTLY:
        return count_costly(s, items, tier)
    return _undo_invalid(s, items, task == UNDO_OVERLOADING)
