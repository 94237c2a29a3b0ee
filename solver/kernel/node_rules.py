"""The rules within one node's pattern.

Anti-affinity, host ports and spread are *ceilings* on the pods, which the knapsack tests for each item that
it takes. The preemptor rule instead asks for a further pod. That pod may have no profit, so it is added only
to a pattern that is otherwise the best so far.
"""

from __future__ import annotations

from typing import Final

from .master_state import WORK, MasterArrays
from .search_state import NO_PRIORITY, NONE

UNAVAILABLE: Final = -1e200
"""The profit of a pod that may not use the node."""


def count_rules(m: MasterArrays, variable: int, node_type: int, sign: int) -> bool:
    """Add pods to the node's rules, or remove them; return whether those rules hold."""
    valid = True
    for k in range(m.rules.start[variable], m.rules.start[variable + 1]):
        rule = m.rules.values[k, 0]
        if m.domain[m.rule_key[rule], node_type] >= 0:
            m.rule_counts[rule, 0] += sign * m.rules.values[k, 1]
            m.rule_counts[rule, 1] += sign * m.rules.values[k, 2]
            valid &= m.rule_counts[rule, 1] == 0 or m.rule_counts[rule, 0] <= m.rule_limit[rule]
    return bool(valid)


def count_fixed(m: MasterArrays, node_type: int, sign: int) -> None:
    """Add the pods that stay on a node to its rules, or remove them."""
    for k in range(m.fixed_counts.start[node_type], m.fixed_counts.start[node_type + 1]):
        m.rule_counts[m.fixed_counts.values[k, 0], 0] += sign * m.fixed_counts.values[k, 1]


def max_copies(m: MasterArrays, variable: int, node_type: int) -> int:
    """Return how many pods of a variable a node holds by themselves. The fixed pods must be counted."""
    copies = m.upper[variable]
    for d in range(m.demand.shape[1]):
        if m.demand[variable, d] * copies > m.capacity[node_type, d]:
            copies = int(m.capacity[node_type, d] // m.demand[variable, d])
    for k in range(m.rules.start[variable], m.rules.start[variable + 1]):
        rule = m.rules.values[k, 0]
        if m.rules.values[k, 2] and m.domain[m.rule_key[rule], node_type] >= 0:
            spare = m.rule_limit[rule] - m.rule_counts[rule, 0]
            copies = min(copies, spare) if m.rules.values[k, 1] or spare < 0 else copies
    return int(copies)


def needs_supporter(m: MasterArrays, variable: int, node_type: int) -> bool:
    """Whether a pod's affinity holds on a node only with its supporter."""
    return bool(m.supporter[variable] != NONE and not m.allowed[m.supported_region[variable], node_type])


def _count_candidate(m: MasterArrays, length: int, sign: int) -> None:
    for variable in m.candidate[:length]:
        m.in_pattern[variable] += sign


def missing_priority(m: MasterArrays, node_type: int, length: int) -> int:
    """Return the priority of the preemptor that the victims of `candidate` lack, or `NO_PRIORITY`.

    Victims whose eviction costs nothing are no items. They could often stay, so they need no preemptor.
    """
    required = NO_PRIORITY
    _count_candidate(m, length, 1)
    for k in range(m.victims.start[node_type], m.victims.start[node_type + 1]):
        victim = m.victims.values[k]
        if m.in_pattern[victim] < m.upper[victim] and m.profit[victim] > 0:
            required = max(required, m.priority[victim])
    _count_candidate(m, length, -1)
    for variable in m.candidate[:length]:
        if variable < m.n_pending and m.priority[variable] >= required:
            return NO_PRIORITY
    return int(required)


def best_preemptor(m: MasterArrays, node_type: int, length: int, priority: int) -> int:
    """Return the most profitable pod of at least a priority that fits beside `candidate`, or `NONE`."""
    for d in range(len(m.spare)):
        m.spare[d] = m.capacity[node_type, d]
        for variable in m.candidate[:length]:
            m.spare[d] -= m.demand[variable, d]
    best, best_profit = NONE, UNAVAILABLE
    for variable in range(m.n_pending):
        if m.priority[variable] >= priority and m.profit[variable] > best_profit:
            fits = count_rules(m, variable, node_type, 1)
            count_rules(m, variable, node_type, -1)
            for d in range(len(m.spare)):
                fits &= m.demand[variable, d] <= m.spare[d]
            if fits:
                best, best_profit = variable, m.profit[variable]
    m.scalars[WORK] += m.n_pending // 4
    return best
