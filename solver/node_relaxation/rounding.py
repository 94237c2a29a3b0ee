"""Convert between the relaxation's solutions and the array model's assignments.

A *pattern* is the pods to place and evict on one node, and its *block* is its *node type*, a set of
interchangeable nodes. A *variable* stands for a class of pending pods or of victims. An assignment gives a
node to each *item*, that is, each pending pod and victim. Local search repairs what an assignment breaks.
"""

from __future__ import annotations

from collections import defaultdict
from itertools import chain
from typing import TYPE_CHECKING

import numpy as np

from ...runtime.checkpoints import with_checkpoints
from ..arrays.counters import CLUSTER_KEY
from ..arrays.model import OUT, Assignment
from ..kernel.search_state import ANY_CARDS

if TYPE_CHECKING:
    from ...framework.definitions.arrays import Bools, Ints
    from ..arrays.model import ArrayModel
    from .columns import Columns
    from .pattern_master import PatternMaster
    from .program import Program


def counts_of(model: ArrayModel, program: Program, assignment: Assignment) -> tuple[Ints, Ints]:
    """Return a pair (variable, node) for each new pod of an assignment, and its evictions by victim class."""
    classes_of, nodes = model.item_class, assignment.nodes
    placed = (classes_of < model.n_pod_classes) & (nodes != OUT)
    evictions = np.bincount(classes_of[nodes == OUT], minlength=len(model.class_size))[model.n_pod_classes :]
    return np.column_stack((program.variable_of_class[classes_of[placed]], nodes[placed])), evictions


def from_patterns(
    model: ArrayModel, master: PatternMaster, columns: Columns, base: Assignment, is_free: Bools
) -> Assignment:
    """Return the assignment of at most one pattern for each node; see `from_pairs`.

    The first patterns are those of the nodes that are not free, in their order, and stay there.
    """
    program = master.program
    # Give the patterns of each node type to its nodes.
    order = np.argsort(columns.block, kind="stable")
    nodes = np.empty(len(order), dtype=np.int64)
    types = columns.block[order]
    ranks = np.arange(len(types)) - types.searchsorted(types)
    nodes[order] = np.lexsort((is_free, program.type_of_node))[program.nodes_by_type.start[types] + ranks]
    return from_pairs(model, program, master.is_relevant, pairs_of(columns, nodes), base)


def pairs_of(patterns: Columns, nodes: Ints) -> Ints:
    """Return a pair (variable, node) for each pod and eviction of some patterns, given the node of each."""
    variables, counts = patterns.pattern.T
    return np.column_stack((variables, nodes.repeat(patterns.length))).repeat(counts, axis=0)


def spread_over_nodes(program: Program, counts: Ints) -> Ints:
    """Turn triples (variable, node type, count) into a pair (variable, node) for each pod.

    Within a node type, pods go largest first to the first node that fits, or else to the least overloaded.
    """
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
    return np.array(pairs, dtype=np.int64).reshape(-1, 2)


def from_pairs(
    model: ArrayModel, program: Program, is_relevant: Bools, rows: Ints, base: Assignment
) -> Assignment:
    """Build an assignment from `rows`, an array with a pair (variable, node) for each new pod and eviction.

    The relaxation decides only on the relevant pending variables (`TierProgram`). All other pending pods
    belong to lower tiers. They keep their nodes in `base`, and so does every other pod that can.
    """
    nodes, n_pending = base.nodes.copy(), len(program.classes)
    is_decided = np.zeros(len(nodes), dtype=np.bool_)
    variables, pod_nodes = rows[np.lexsort((rows[:, 1], rows[:, 0]))].T  # by variable, and then by node
    first_pod = np.searchsorted(variables, np.arange(n_pending + 1))  # by pending variable
    old, n_nodes = counts_of(model, program, base)[0], len(program.type_of_node)
    codes, position = np.unique(np.vstack((old, rows)) @ (n_nodes, 1), return_inverse=True)
    surplus = np.bincount(position, np.arange(len(position)) >= len(old)) - np.bincount(position) / 2
    has_changed = np.isin(np.arange(n_pending), codes[surplus != 0] // n_nodes)
    for variable in np.flatnonzero(is_relevant & has_changed).tolist():
        classes, targets = program.classes[variable], pod_nodes[first_pod[variable] : first_pod[variable + 1]]
        items = model.items_of(classes)
        if (key := program.gang_key[variable]) != CLUSTER_KEY:  # gangs that each need one domain
            targets = _whole_gangs(targets, model.keys.domains[key][targets], model.class_size[classes[0]])
        else:
            items = _matched(items, base.nodes[items].tolist(), targets.tolist())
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
    return Assignment(nodes, _inherited_cards(model, nodes, is_decided, base))


def _matched(items: list[int], nodes: list[int], targets: list[int]) -> list[int]:
    """Order the items of a variable for its `targets`, such that most keep their `nodes`, or stay placed.

    Its classes may differ in what the relaxation omits, such as a gang's quorum or a soft constraint.
    """
    on_node: dict[int, list[int]] = defaultdict(list)
    for item, node in zip(items, nodes, strict=True):
        on_node[node].append(item)
    absent = on_node.pop(OUT, [])
    staying = [on_node[node].pop() if on_node[node] else None for node in targets[: len(items)]]
    others = chain(*on_node.values(), absent)
    return [*(next(others) if item is None else item for item in staying), *others]


def _inherited_cards(model: ArrayModel, nodes: Ints, is_decided: Bools, base: Assignment) -> Ints:
    """Give pods the devices of pods with their shape in `base`, on the nodes where all of them find some."""
    cards = np.where(is_decided, ANY_CARDS, base.cards)
    shapes = np.pad(model.devices.shape_of, (0, len(model.problem.victims)))[model.item_class] * is_decided
    known: dict[tuple[int, int], list[int]] = defaultdict(list)
    for item in np.flatnonzero(shapes * (base.nodes != OUT)).tolist():
        known[base.nodes.item(item), shapes.item(item)].append(base.cards.item(item))
    items = np.flatnonzero(shapes * (nodes != OUT))
    for item in items.tolist():
        cards[item] = (known[nodes.item(item), shapes.item(item)] or [ANY_CARDS]).pop()
    cards[np.isin(nodes, nodes[items[cards[items] == ANY_CARDS]])] = ANY_CARDS
    return cards


def _whole_gangs(nodes: Ints, domains: Ints, size: int) -> Ints:
    """Sort the target nodes of equivalent gangs by domain, and keep a multiple of `size` in each domain.

    Consecutive runs of `size` nodes then go to one gang each, so that every gang is within one domain.
    """
    order = np.argsort(domains, kind="stable")
    first, end = (np.searchsorted(domains[order], domains[order], side) for side in ("left", "right"))
    rank_in_domain = np.arange(len(order)) - first
    n_kept_in_domain = (end - first) // size * size
    return nodes[order[rank_in_domain < n_kept_in_domain]]
