"""Turn the master's fractional solutions into assignments. Local search then repairs what they break.

The *master* is an LP whose columns are *patterns*, the pods to place and evict on one node. A pattern's
weight is how many nodes take it, and its *block* is its *node type*, a set of interchangeable nodes. A
*variable* stands for a class of pending pods or of victims.

A *dive* fixes the patterns with the highest weights for some nodes at a time, and generates columns for the
remaining (*free*) nodes in between. The other functions convert between the relaxation's variables and the
array model's assignments, which give a node to each *item*, that is, each pending pod and victim.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...models.checkpoints import with_checkpoints
from ..arrays.card_packing import packed_cards
from ..arrays.counters import CLUSTER_KEY
from ..arrays.model import OUT, Assignment

if TYPE_CHECKING:
    from ...framework.definitions.arrays import Bools, Ints
    from ..arrays.model import ArrayModel
    from ..deadline import Deadline
    from .columns import Columns
    from .pattern_master import PatternMaster
    from .program import Program

# Rounds of column generation after a step of a dive.
_DIVE_ROUNDS: Final = 3
# A step of a dive usually fixes the share `DiveStyle.step` of the free nodes. If more patterns than that have
# a weight of 1 or more, it fixes up to this multiple of the share, since those need no rounding.
_WHOLE_STEP: Final = 2.5
# A weight within this of an integer counts as whole.
_WHOLE_TOLERANCE: Final = 0.01
# Patterns whose weights differ by less than this are taken in a random order.
_WEIGHT_NOISE: Final = 0.05
# The violation at which a step needs no further round.
_DIVE_VIOLATION: Final = 0.1
# The chance of freeing a node that wastes no capacity, relative to a node with average waste.
_FREE_AT_RANDOM: Final = 0.3
# Work on one knapsack during a dive.
_DIVE_EFFORT: Final = 5_000
# The free nodes of the dives that repair a result, and the share of them that were the last to be fixed.
_REPAIRS: Final = (40, 40, 80, 40, 40, 120, 40, 40)
_LAST_FIXED_SHARE: Final = 0.3
# Local search repairs larger violations, in multiples of the highest dual value of a tier.
_MAX_REPAIRED: Final = 30
# The starting weight of a freed pattern, relative to the master's solution for one node.
_FREED_WEIGHT: Final = 3


class DiveStyle(NamedTuple):
    """A dive frees `nodes` nodes of the plan, and fixes the share `step` of the free nodes in each step."""

    nodes: int
    step: float = 0.2


class DiveResult(NamedTuple):
    """A pattern for each node, their cost in the tier, and the priced excess of the master's rows."""

    patterns: Columns
    cost: float
    violation: float


def counts_of(model: ArrayModel, program: Program, assignment: Assignment) -> tuple[Ints, Ints]:
    """Return a pair (variable, node) for each new pod of an assignment, and its evictions by victim class."""
    variable_of = np.zeros(model.n_pod_classes, dtype=np.int64)
    for variable, classes in enumerate(program.classes):
        variable_of[classes] = variable
    classes_of, nodes = model.item_class, assignment.nodes
    placed = (classes_of < model.n_pod_classes) & (nodes != OUT)
    evictions = np.bincount(classes_of[nodes == OUT], minlength=len(model.class_size))[model.n_pod_classes :]
    return np.column_stack((variable_of[classes_of[placed]], nodes[placed])), evictions


def dive(
    master: PatternMaster,
    plan: Columns,
    cost: int,
    style: DiveStyle,
    random: np.random.Generator,
    deadline: Deadline,
) -> DiveResult | None:
    """Dive from a plan's patterns; None if the result would clearly exceed the plan's `cost`.

    The LP spends all the slack of the tiers above, so the last steps often exceed one. If the result is
    cheaper but violates rows, smaller dives from it therefore lower the sum of its cost and violation.
    """
    result = _dive(*_freed(master, plan, style.nodes, 0, random), cost, style.step, random, deadline)
    repairable = _MAX_REPAIRED * master.prices[1 : master.tier + 1].max()
    for nodes in _REPAIRS:
        if result is None or result.cost > cost - 0.5 or deadline.expired:
            break
        if not _DIVE_VIOLATION < result.violation < repairable:
            break
        start = _freed(master, result.patterns, nodes, int(_LAST_FIXED_SHARE * nodes), random)
        other = _dive(
            *start, cost, DiveStyle(nodes).step, random, deadline, result.cost + result.violation / 2
        )
        if other and other.cost + other.violation <= result.cost + result.violation + _DIVE_VIOLATION:
            result = other
    return result


def _dive(
    master: PatternMaster,
    unchanged: Columns,
    max_cost: int,
    step: float,
    random: np.random.Generator,
    deadline: Deadline,
    cutoff: float = np.inf,
) -> DiveResult | None:
    """Fix the heaviest patterns step by step; give up if the cost plus half the violation exceeds `cutoff`.

    Row t of the master is the cost of tier t, counted from 1. Its `fix` subtracts what the fixed patterns
    use from `row_limits`, so those hold what is left for the free nodes. The row of the tier being solved
    starts with the limit 0, so its limit becomes minus the cost of the fixed patterns.
    """
    fixed = unchanged
    while nodes := int(master.multiplicity.sum()):  # the free nodes
        is_first_step = fixed is unchanged
        rounds = 2 * _DIVE_ROUNDS if is_first_step else _DIVE_ROUNDS
        for round_ in range(0 if deadline.expired else rounds):
            master.solve_restricted()
            if round_ and master.violation < _DIVE_VIOLATION and not is_first_step:
                break
            master.improve_columns(_DIVE_EFFORT, random, deadline)
        master.solve_restricted()
        # The objective covers the free nodes, and subtracting the negative limit adds the fixed ones. The sum
        # may be too high by as much as the violation, since the master is solved only roughly.
        cost = master.objective - master.row_limits[master.tier]
        if cost - master.violation > max_cost + 0.5 or cost + master.violation / 2 > cutoff:
            return None
        n_whole = int(np.floor(master.columns.weight + _WHOLE_TOLERANCE).sum())
        count = max(1 + int(step * nodes), min(n_whole, int(_WHOLE_STEP * step * nodes)))
        if deadline.expired or (n_whole >= nodes and master.violation < _DIVE_VIOLATION):
            count = nodes
        chosen = _heaviest(master, count, random)
        patterns = master.columns.select(chosen)
        fixed = fixed.joined(patterns)
        np.subtract.at(master.columns.weight, chosen, 1)
        master.fix(patterns)
    master.solve_restricted()
    return DiveResult(fixed, master.objective - master.row_limits[master.tier], master.violation)


def _freed(
    master: PatternMaster, plan: Columns, n_free: int, n_last: int, random: np.random.Generator
) -> tuple[PatternMaster, Columns]:
    """Return a copy of the master, and its fixed patterns: all but the last ones and some wasteful ones."""
    waste = np.maximum(master.reduced_costs(plan), 0)
    # Dividing by exponential variates and sorting draws a weighted sample without replacement.
    scores = (waste / max(waste.mean(), 1e-9) + _FREE_AT_RANDOM) / random.exponential(size=len(waste))
    scores[::-1][:n_last] = np.inf
    freed, unchanged = map(plan.select, np.split(np.argsort(-scores), [n_free]))
    # The freed patterns complete the others, which the master's own columns seldom do.
    freed.weight[:], freed.age[:] = _FREED_WEIGHT * (n_free < len(scores)), 0
    master = master.copy()
    master.start_dive(freed)
    master.fix(unchanged)
    return master, unchanged


def _heaviest(master: PatternMaster, count: int, random: np.random.Generator) -> Ints:
    """Choose up to `count` columns by weight, with repetition, that fit the master's rows together."""
    columns = master.columns
    copies = np.ceil(columns.weight - 1e-6).astype(np.int64) * (master.multiplicity[columns.block] > 0)
    candidates = np.repeat(np.arange(len(copies)), copies)
    # A column of weight 2.4 gives three candidates, with the weights 1, 1 and 0.4.
    first_candidate = (np.cumsum(copies) - copies)[candidates]
    weights = np.minimum(columns.weight[candidates] - np.arange(len(candidates)) + first_candidate, 1)
    order = candidates[np.argsort(-weights - _WEIGHT_NOISE * random.random(len(weights)))].tolist()
    # For column c, `usage.values[start[c]:start[c + 1]]` has a pair (row, amount) for each row that it uses.
    usage, available = master.usage()
    nodes = master.multiplicity.tolist()  # the free nodes of each block
    start = usage.start.tolist()
    chosen: list[int] = []
    for column in order[: 2 * count]:  # lighter patterns are not worth fixing yet
        rows, amounts = usage.values[start[column] : start[column + 1]].T
        if len(chosen) < count and nodes[columns.block[column]] and (amounts <= available[rows]).all():
            chosen.append(column)
            nodes[columns.block[column]] -= 1
            available[rows] -= amounts
    return np.array(chosen or order[:1], dtype=np.int64)  # at least one, so that the dive ends


def from_patterns(model: ArrayModel, master: PatternMaster, columns: Columns, base: Assignment) -> Assignment:
    """Return the assignment of one pattern for each node. Pods of lower tiers keep their nodes in `base`."""
    program = master.program
    # Give the patterns of each node type to its nodes.
    order = np.argsort(columns.block, kind="stable")
    nodes = np.empty(len(order), dtype=np.int64)
    nodes[order] = program.nodes_by_type.values
    # `pattern` has the pairs (variable, count) of all columns in order, `length[c]` of them for column c.
    variables, n_pods = columns.pattern.T
    pairs = np.column_stack((variables, nodes.repeat(columns.length)))
    return from_pairs(model, program, master.is_relevant, pairs.repeat(n_pods, axis=0), base)


def from_counts(
    model: ArrayModel, program: Program, is_relevant: Bools, counts: Ints, base: Assignment
) -> Assignment:
    """Return the assignment of `counts`, which are triples (variable, node type, count); see `from_pairs`.

    Within a node type, pods go largest first to the first node that fits, or else to the least overloaded.
    """
    counts = counts[counts[:, 0] < program.first_auxiliary]  # placements and evictions
    variables, node_types, _ = counts.T
    shares = program.demand[variables] / np.maximum(program.capacity[node_types], 1)
    order = np.argsort(-shares.max(axis=1, initial=0), kind="stable")
    # By node and dimension, as shares of capacity.
    free = np.ones((len(program.type_of_node), shares.shape[1]))
    pairs = []
    for (variable, node_type, count), share in with_checkpoints(
        zip(counts[order].tolist(), shares[order], strict=True)
    ):
        nodes = program.nodes_by_type.values[
            program.nodes_by_type.start[node_type] : program.nodes_by_type.start[node_type + 1]
        ]
        for _ in range(count):
            overload = -(free[nodes] - share).min(axis=1, initial=0)
            node = nodes[np.maximum(overload, 1e-9).argmin()]  # all nodes that fit tie, so the first one wins
            free[node] -= share
            pairs.append((variable, node))
    return from_pairs(model, program, is_relevant, np.array(pairs, dtype=np.int64).reshape(-1, 2), base)


def from_pairs(
    model: ArrayModel, program: Program, is_relevant: Bools, rows: Ints, base: Assignment
) -> Assignment:
    """Build an assignment from `rows`, an array with a pair (variable, node) for each new pod and eviction.

    The relaxation decides only on the relevant pending variables (`TierProgram`). All other pending pods
    belong to lower tiers, and keep their nodes in `base`.
    """
    nodes, n_pending = base.nodes.copy(), len(program.classes)
    is_decided = np.zeros(len(nodes), dtype=np.bool_)
    variables, pod_nodes = rows[np.lexsort((rows[:, 1], rows[:, 0]))].T  # by variable, and then by node
    first_pod = np.searchsorted(variables, np.arange(n_pending + 1))  # by pending variable
    for variable in np.flatnonzero(is_relevant).tolist():
        classes, targets = program.classes[variable], pod_nodes[first_pod[variable] : first_pod[variable + 1]]
        if (key := program.gang_key[variable]) != CLUSTER_KEY:  # gangs that each need one domain
            targets = _whole_gangs(targets, model.keys.domains[key][targets], model.class_size[classes[0]])
        items = model.items_of(classes)
        nodes[items] = np.append(targets, np.full(len(items), OUT))[: len(items)]  # padded with OUT
        is_decided[items] = True
    # Evict the first pods of each victim class.
    evictions = np.bincount(
        variables[variables >= n_pending] - n_pending, minlength=len(model.problem.victims)
    )
    victims = np.arange(model.first_item[model.n_pod_classes], len(nodes))  # their items
    victim_class = model.item_class[victims]
    rank_in_class = victims - model.first_item[victim_class]
    is_evicted = rank_in_class < evictions[victim_class - model.n_pod_classes]
    nodes[victims] = np.where(is_evicted, OUT, model.victim_node[victim_class])
    return Assignment(nodes, packed_cards(model, nodes, is_decided))


def _whole_gangs(nodes: Ints, domains: Ints, size: int) -> Ints:
    """Sort the target nodes of equivalent gangs by domain, and keep a multiple of `size` in each domain.

    Consecutive runs of `size` nodes then go to one gang each, so that every gang is within one domain.
    """
    order = np.argsort(domains, kind="stable")
    first, end = (np.searchsorted(domains[order], domains[order], side) for side in ("left", "right"))
    rank_in_domain = np.arange(len(order)) - first
    n_kept_in_domain = (end - first) // size * size
    return nodes[order[rank_in_domain < n_kept_in_domain]]
