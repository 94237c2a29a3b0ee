"""The rules that the pods of one node must satisfy, for the knapsack that prices the node.

Anti-affinity, host ports and spread are *ceilings*: if a pod that has the constraint (a *carrier*) is on the
node, the matching pods there must not exceed a limit. The knapsack tests them for each item that it takes.

The *preemptor rule* says that a victim is evicted only if a new pod on its node may preempt it.

A *variable* is a kind of pending pod if it is below `n_pending`, and else a kind of victim. A *pattern* is
the new pods and the staying victims of one node of a `node_type`; the one under test is
`current_pattern[:length]`. `master_state` describes the arrays `m`.
"""

from __future__ import annotations

from typing import Final

from .master_state import (
    CARRIERS,
    CARRIES,
    FIXED_MATCHING,
    FIXED_RULE,
    MATCHES,
    MATCHING,
    RULE,
    WORK,
    MasterArrays,
)
from .search_state import NO_PRIORITY, NONE

UNAVAILABLE_PROFIT: Final = -1e200
"""The profit of a pod that may not use the node."""


def add_to_rules(m: MasterArrays, variable: int, node_type: int, sign: int) -> bool:
    """Add `sign` pods of a variable to the node's ceilings; return whether the variable's ceilings hold.

    A negative `sign` removes pods.
    """
    valid = True
    for k in range(m.rules.start[variable], m.rules.start[variable + 1]):
        rule = m.rules.values[k, RULE]
        if m.domain[m.rule_key[rule], node_type] >= 0:
            m.rule_counts[rule, MATCHING] += sign * m.rules.values[k, MATCHES]
            m.rule_counts[rule, CARRIERS] += sign * m.rules.values[k, CARRIES]
            valid &= m.rule_counts[rule, CARRIERS] == 0 or m.rule_counts[rule, MATCHING] <= m.rule_limit[rule]
    return bool(valid)


def mark_breakable_rules(m: MasterArrays, variable: int) -> None:
    """Set `is_rule_breakable` for a variable's ceilings. All pods that may use the node must be counted."""
    for k in range(m.rules.start[variable], m.rules.start[variable + 1]):
        rule = m.rules.values[k, RULE]
        is_exceeded = m.rule_counts[rule, MATCHING] > m.rule_limit[rule]
        m.is_rule_breakable[rule] = is_exceeded and m.rule_counts[rule, CARRIERS] > 0


def has_breakable_rules_of(m: MasterArrays, variable: int, other: int) -> bool:
    """Whether a variable matches and carries each breakable ceiling that another does."""
    for k in range(m.rules.start[other], m.rules.start[other + 1]):
        is_covered = not m.is_rule_breakable[m.rules.values[k, RULE]]
        for j in range(m.rules.start[variable], m.rules.start[variable + 1]):
            if m.rules.values[j, RULE] == m.rules.values[k, RULE]:
                matches = m.rules.values[j, MATCHES] >= m.rules.values[k, MATCHES]
                is_covered |= matches and m.rules.values[j, CARRIES] >= m.rules.values[k, CARRIES]
        if not is_covered:
            return False
    return True


def add_fixed_to_rules(m: MasterArrays, node_type: int, sign: int) -> None:
    """Add the pods that run on a node in every plan to its ceilings (1), or remove them (-1)."""
    for k in range(m.fixed_counts.start[node_type], m.fixed_counts.start[node_type + 1]):
        rule = m.fixed_counts.values[k, FIXED_RULE]
        m.rule_counts[rule, MATCHING] += sign * m.fixed_counts.values[k, FIXED_MATCHING]


def max_copies(m: MasterArrays, variable: int, node_type: int) -> int:
    """Return how many pods of a variable fit alone on a node; 0 or less if none does.

    Call `add_fixed_to_rules` first.
    """
    copies = m.upper[variable]
    for d in range(m.demand.shape[1]):
        if m.demand[variable, d] * copies > m.capacity[node_type, d]:
            copies = int(m.capacity[node_type, d] / m.demand[variable, d])  # exact below 2**52
    for k in range(m.rules.start[variable], m.rules.start[variable + 1]):
        rule = m.rules.values[k, RULE]
        if m.rules.values[k, CARRIES] and m.domain[m.rule_key[rule], node_type] >= 0:
            spare = m.rule_limit[rule] - m.rule_counts[rule, MATCHING]
            # Pods that the ceiling does not count are limited only if it is exceeded already.
            if m.rules.values[k, MATCHES] or spare < 0:
                copies = min(copies, spare)
    return int(copies)


def needs_supporter(m: MasterArrays, variable: int, node_type: int) -> bool:
    """Whether a pod's affinity holds on a node only if a pending pod, its *supporter*, goes there too."""
    if m.supporter[variable] == NONE:
        return False
    running_pods_suffice = m.allowed[m.region_without_supporter[variable], node_type]
    return not running_pods_suffice


def _count_pattern(m: MasterArrays, length: int, sign: int) -> None:
    for variable in m.current_pattern[:length]:
        m.in_pattern[variable] += sign


def required_preemptor_priority(m: MasterArrays, node_type: int, length: int) -> int:
    """Return the priority of a preemptor that the current pattern still needs, or `NO_PRIORITY`.

    The knapsack never lets a victim stay whose eviction costs nothing, even if it would fit. Asking for its
    preemptor would therefore exclude valid patterns.
    """
    required = NO_PRIORITY
    _count_pattern(m, length, 1)
    for k in range(m.victims.start[node_type], m.victims.start[node_type + 1]):
        victim = m.victims.values[k]
        is_evicted = m.in_pattern[victim] < m.upper[victim]
        eviction_has_cost = m.profit[victim] > 0
        if is_evicted and eviction_has_cost:
            required = max(required, m.priority[victim])  # the lowest priority that may preempt it
    _count_pattern(m, length, -1)
    for variable in m.current_pattern[:length]:
        if variable < m.n_pending and m.priority[variable] >= required:
            return NO_PRIORITY
    return int(required)


def best_preemptor(m: MasterArrays, node_type: int, length: int, priority: int) -> int:
    """Return the most profitable pod of at least a priority that fits beside the pattern, or `NONE`."""
    for d in range(len(m.spare)):
        m.spare[d] = m.capacity[node_type, d]
        for variable in m.current_pattern[:length]:
            m.spare[d] -= m.demand[variable, d]
    best, best_profit = NONE, UNAVAILABLE_PROFIT
    for variable in range(m.n_pending):
        if m.priority[variable] >= priority and m.profit[variable] > best_profit:
            fits = add_to_rules(m, variable, node_type, 1)
            add_to_rules(m, variable, node_type, -1)
            for d in range(len(m.spare)):
                fits &= m.demand[variable, d] <= m.spare[d]
            if fits:
                best, best_profit = variable, m.profit[variable]
    m.scalars[WORK] += m.n_pending // 4  # the loop skips most variables, so it is cheap
    return best
