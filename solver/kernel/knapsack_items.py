"""List the items of one node's knapsack, and remove those that no optimal pattern needs.

A *pattern* is the set of pods on a node. An *item* is a kind of pending pod, or a kind of victim that may
stay, with a profit at the current dual values. A pod whose affinity needs a pending pod on the same node, its
*supporter*, is an item only in a bundle with that supporter. A pattern may hold several bundles of the same
pods, which is a relaxation.

`count` is the number of items; where a function reads `order`, they are its first entries. `master_state`
describes the arrays `m` and their columns.
"""

from __future__ import annotations

from .master import available_pods, coprime_stride, random_below, variable_price, wrap
from .master_state import (
    BUNDLED,
    CAPACITY,
    CONSTRAINED,
    COPIES,
    END_OF_OPTIONS,
    FIRST_OPTION,
    FREE,
    MAY_REPEAT,
    N_PARTS,
    OPTION_CARD,
    OPTION_USE,
    PATTERN_VARIABLE,
    PROFIT,
    REQUEST,
    REQUEST_COPIES,
    SAMPLE_SIZE,
    TAKEN,
    UNIT,
    VARIABLE,
    WORK,
    MasterArrays,
)
from .node_rules import (
    UNAVAILABLE_PROFIT,
    add_to_rules,
    has_breakable_rules_of,
    mark_breakable_rules,
    max_copies,
    needs_supporter,
)
from .search_state import NONE


def _write_item(m: MasterArrays, item: int, variable: int, node_type: int, copies: int, bundled: int) -> bool:
    """Write an item, of which a pattern may take `copies`; return whether it fits the node and has a profit.

    The item is one pod of the variable if `bundled` is 0, and else that many pods with their supporter.
    """
    n_pods = max(bundled, 1)
    supporter = m.supporter[variable]
    m.items[item, VARIABLE] = variable
    m.items[item, COPIES] = copies
    m.items[item, BUNDLED] = bundled
    m.items[item, TAKEN] = 0
    m.item_values[item, PROFIT] = n_pods * m.profit[variable] + (m.profit[supporter] if bundled else 0.0)
    # In a bundle, only one pod's devices are packed.
    shape = m.shape[supporter] if bundled and m.shape[variable] == 0 else m.shape[variable]
    request = m.items[item, REQUEST] = m.request_of[m.layout[node_type], shape]
    m.items[item, N_PARTS] = max(m.requests[request, REQUEST_COPIES], m.n_holdings[variable], 1)
    fits = copies > 0 and (
        request == 0 or m.requests[request, FIRST_OPTION] < m.requests[request, END_OF_OPTIONS]
    )
    for d in range(m.demand.shape[1]):
        m.item_demand[item, d] = n_pods * m.demand[variable, d] + (m.demand[supporter, d] if bundled else 0.0)
        fits &= m.item_demand[item, d] <= m.capacity[node_type, d]
    return bool(fits and m.item_values[item, PROFIT] > 0)


def _append_items(m: MasterArrays, count: int, variable: int, node_type: int) -> int:
    """Append the items of a variable that fit the node and have a profit; return the new number of items."""
    if m.profit[variable] <= 0:
        return count
    copies = max_copies(m, variable, node_type)
    if variable < m.n_pending:
        copies = available_pods(m, variable, node_type, copies)
    if not needs_supporter(m, variable, node_type):
        not_bundled = 0
        return count + 1 if _write_item(m, count, variable, node_type, copies, not_bundled) else count
    copies_of_bundle = 1
    for bundled in range(1, copies + 1):
        if _write_item(m, count, variable, node_type, copies_of_bundle, bundled):
            count += 1
    return count


def _consider(m: MasterArrays, n_variables: int, variable: int, node_type: int) -> int:
    """Price a pending variable and list it in `order`, once, if it may use the node; return the length."""
    is_new = m.upper[variable] > 0 and m.profit[variable] == UNAVAILABLE_PROFIT
    if not (is_new and m.allowed[m.region[variable], node_type]):
        return n_variables
    m.profit[variable] = -variable_price(m, variable, node_type)
    m.order[n_variables] = variable
    return n_variables + 1


def _consider_sample(m: MasterArrays, node_type: int) -> int:
    """Consider random pending variables, those of the node's current patterns, and their supporters."""
    n_variables = 0
    variable, stride = random_below(m, m.n_pending), coprime_stride(m, m.n_pending)
    for _ in range(m.scalars[SAMPLE_SIZE]):
        variable = wrap(variable + stride, m.n_pending)
        n_variables = _consider(m, n_variables, variable, node_type)
    for column in range(m.block_start[node_type], m.block_start[node_type + 1]):
        if m.weight[column] > 0:
            for k in range(m.pattern_start[column], m.pattern_start[column + 1]):
                if m.pattern[k, PATTERN_VARIABLE] < m.n_pending:
                    n_variables = _consider(m, n_variables, m.pattern[k, PATTERN_VARIABLE], node_type)
    for variable in m.order[:n_variables]:
        if m.supporter[variable] != NONE:
            n_variables = _consider(m, n_variables, m.supporter[variable], node_type)
    return n_variables


def collect_items(m: MasterArrays, node_type: int, needs_bound: bool) -> tuple[int, float]:
    """List the items with a profit; return their number, and the reduced cost of the empty pattern.

    The empty pattern evicts every victim. A victim's profit is thus the cost of the eviction that it saves by
    staying, and a pending pod's profit is minus the cost of placing it. Only a bound needs all pending pods.
    """
    for variable in range(m.n_pending):
        m.profit[variable] = UNAVAILABLE_PROFIT
    n_variables, n_tested = 0, m.n_pending if needs_bound else min(m.scalars[SAMPLE_SIZE], m.n_pending)
    if n_tested < m.n_pending:
        n_variables = _consider_sample(m, node_type)
    else:
        for variable in range(m.n_pending):
            n_variables = _consider(m, n_variables, variable, node_type)
    count = 0
    for variable in m.order[:n_variables]:  # a second loop, since a bundle needs its supporter's profit
        count = _append_items(m, count, variable, node_type)
    empty_cost = 0.0
    for k in range(m.victims.start[node_type], m.victims.start[node_type + 1]):
        victim = m.victims.values[k]
        m.profit[victim] = variable_price(m, victim, node_type)
        empty_cost += m.profit[victim] * m.upper[victim]
        count = _append_items(m, count, victim, node_type)
    m.scalars[WORK] += 3 * n_tested  # an estimate of the effort, in the units of the work limit
    return count, empty_cost


def add_item_to_rules(m: MasterArrays, item: int, node_type: int, copies: int) -> bool:
    """Add copies of an item to the node rules (`node_rules`), or remove them; return whether those hold."""
    variable, bundled = m.items[item, VARIABLE], m.items[item, BUNDLED]
    valid = add_to_rules(m, variable, node_type, copies * max(bundled, 1))
    if bundled:
        valid &= add_to_rules(m, m.supporter[variable], node_type, copies)
    return valid


def round_capacity(m: MasterArrays, node_type: int, count: int) -> None:
    """Round each capacity down to a multiple of the greatest common divisor of the items' demands."""
    for d in range(m.demand.shape[1]):
        unit = 0
        for item in range(count):
            amount = int(m.item_demand[item, d])
            if unit == 1 or (unit and int(amount / unit) * unit == amount):  # faster than a remainder
                continue
            while amount:  # Euclid's algorithm
                unit, amount = amount, unit % amount
        unit = max(unit, 1)
        capacity = int(m.capacity[node_type, d])
        m.by_dimension[UNIT, d] = unit
        m.by_dimension[CAPACITY, d] = capacity - capacity % unit


def mark_constrained(m: MasterArrays, node_type: int, count: int) -> None:
    """Set `CONSTRAINED` for each item whose node rules would be broken if all items were on the node."""
    for item in m.order[:count]:
        add_item_to_rules(m, item, node_type, m.items[item, COPIES])
    for item in m.order[:count]:
        rules_hold = add_item_to_rules(m, item, node_type, 0)  # adding no copy only tests them
        m.items[item, CONSTRAINED] = 0 if rules_hold else 1
        mark_breakable_rules(m, m.items[item, VARIABLE])
    for item in m.order[:count]:
        add_item_to_rules(m, item, node_type, -m.items[item, COPIES])


def _fits_in_place_of(m: MasterArrays, new: int, old: int) -> bool:
    """Whether a request can take another's devices: each option is within the other's at its position."""
    if new == 0 or new == old:
        return True
    first, other_first = m.requests[new, FIRST_OPTION], m.requests[old, FIRST_OPTION]
    n_options = m.requests[old, END_OF_OPTIONS] - other_first
    if (
        m.requests[new, REQUEST_COPIES] > m.requests[old, REQUEST_COPIES]
        or m.requests[new, MAY_REPEAT] < m.requests[old, MAY_REPEAT]
        or m.requests[new, END_OF_OPTIONS] - first < n_options
    ):
        return False
    for k in range(n_options):
        use, other_use = m.options[first + k, OPTION_USE], m.options[other_first + k, OPTION_USE]
        is_within = m.options[first + k, OPTION_CARD] == m.options[other_first + k, OPTION_CARD]
        for meter in range(m.use_amounts.shape[1]):
            is_within &= m.use_amounts[use, meter] <= m.use_amounts[other_use, meter]
        if not is_within:
            return False
    return True


def _dominates(m: MasterArrays, other: int, item: int) -> bool:
    """Whether `other` can replace `item` in any pattern: no less profit, no more demand, no further rule."""
    if m.item_values[other, PROFIT] < m.item_values[item, PROFIT]:
        return False
    no_larger = m.n_holdings[m.items[other, VARIABLE]] == 0  # a victim cannot take another pod's devices
    for d in range(m.demand.shape[1]):
        no_larger &= m.item_demand[other, d] <= m.item_demand[item, d]
    no_larger = no_larger and _fits_in_place_of(m, m.items[other, REQUEST], m.items[item, REQUEST])
    if not (no_larger and m.items[other, CONSTRAINED]):
        return bool(no_larger)
    is_one_pod = m.items[other, BUNDLED] == 0
    return bool(is_one_pod and has_breakable_rules_of(m, m.items[item, VARIABLE], m.items[other, VARIABLE]))


def _excludes(m: MasterArrays, item: int, other: int, node_type: int) -> bool:
    """Whether the node rules forbid an item beside all copies of another, as a common host port does."""
    add_item_to_rules(m, item, node_type, 1)
    rules_hold = add_item_to_rules(m, other, node_type, m.items[other, COPIES])
    add_item_to_rules(m, other, node_type, -m.items[other, COPIES])
    add_item_to_rules(m, item, node_type, -1)
    return not rules_hold


def _is_replaceable(m: MasterArrays, item: int, node_type: int, n_others: int) -> bool:
    """Whether every pattern with an item omits a better item that could take its place.

    That is so if the item and all copies of the better ones exceed the node, or break a node rule. Better
    items are more efficient, so they are among the first `n_others` of `order`.
    """
    for d in range(m.demand.shape[1]):
        m.by_dimension[FREE, d] = m.by_dimension[CAPACITY, d] - m.item_demand[item, d]
    for other in m.order[:n_others]:
        if _dominates(m, other, item):
            if m.items[other, CONSTRAINED] and _excludes(m, item, other, node_type):
                return True
            for d in range(m.demand.shape[1]):
                m.by_dimension[FREE, d] -= m.item_demand[other, d] * m.items[other, COPIES]
                if m.by_dimension[FREE, d] < 0:
                    return True
    return False


def drop_dominated(m: MasterArrays, node_type: int, count: int, work: int) -> int:
    """Remove from `order` the items that a better one can always replace; return how many remain.

    Keeping n items takes about n * n comparisons. Once that exceeds `work`, the rest are kept untested.
    """
    n_retained = 0
    for k in range(count):
        item = m.order[k]
        n_compared = n_retained if n_retained * n_retained <= work else 0
        m.scalars[WORK] += n_compared
        if not _is_replaceable(m, item, node_type, n_compared):
            m.order[n_retained] = item
            n_retained += 1
    return n_retained


def sample_items(m: MasterArrays, count: int, sample_size: int) -> int:
    """Keep all victims and a sample of the pending pods in `order`; return how many items remain.

    A short search among many items would never get beyond the first few.
    """
    n_retained = 0
    for k in range(count):
        item = m.order[k]
        is_victim = m.items[item, VARIABLE] >= m.n_pending
        if is_victim or random_below(m, count) < sample_size:
            m.order[n_retained] = item
            n_retained += 1
    return n_retained
