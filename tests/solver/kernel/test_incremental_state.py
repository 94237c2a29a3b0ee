"""The local search's incremental state. The kernel runs as plain Python, so NumPy checks every index."""

from random import Random

import numpy as np
import pytest
from support.builders.core import cluster, node, pod
from support.generators.families import TINY
from support.runners.kernels import ensure_compiled, model_of
from support.sweeps import few_or_all

from kubestow.solver.deadline import Deadline
from kubestow.solver.kernel import search
from kubestow.solver.kernel import search_state as columns
from kubestow.solver.kernel.counters import add_to_counter, find_cell
from kubestow.solver.kernel.search_state import NONE
from kubestow.solver.local.search import LocalSearch
from kubestow.solver.local.state import Items, build_state, copy_state, usable_nodes
from kubestow.solver.work import metering

DERIVED = (
    "cost",
    "free",
    "n_exceeded",
    "evictions",
    "budget_left",
    "counters",
    "leaves",
    "gangs",
    "n_absent",
)


def few_pods_on_many_nodes(seed):
    """Return a round whose counters have fewer cells than domains, so that domains collide."""
    random = Random(seed)
    nodes = [node(f"n{k:02}", cpu=random.choice("112"), zone=f"z{k % 3}") for k in range(40)]
    apart = pod("apart").label(app="a").anti("hostname").req(cpu="2").times(3)
    spread = pod("spread").label(app="s").spread("zone").req(cpu="1").times(4)
    return cluster(*nodes, apart, spread)


def empty_state(model):
    counters = [*model.counters, *model.gangs.counters]
    return build_state(model, Items.of(model), usable_nodes(model), counters, search.run_task)


def linked_items(s, head):
    items, item = [], s.next[head]
    while item != head:
        assert s.previous[s.next[item]] == item
        items.append(item)
        item = s.next[item]
    return sorted(items)


def contents(s):
    """Return what a state derives from its assignment, without any order that depends on its history."""
    cells = [
        sorted(cell for cell in s.cells[first : first + mask + 1].tolist() if cell[columns.DOMAIN] != NONE)
        for first, mask in s.counters[:, [columns.FIRST_CELL, columns.CELL_MASK]]
    ]
    return {
        **{name: getattr(s, name).tolist() for name in DERIVED},
        "cells": cells,
        "lists": [linked_items(s, head) for head in range(len(s.node), len(s.next))],
        "absent peers": [sorted(s.peers[k : k + n]) for k, n in zip(s.peer_start, s.n_absent, strict=False)],
        "overloaded": sorted(s.overloaded[: s.scalars[columns.N_OVERLOADED]]),
        "weights": s.overload_penalty.tolist(),
        "uncommitted": s.logged.any(),
    }


def rebuilt(empty, s):
    fresh = copy_state(empty, 0)
    fresh.target[:, 0], fresh.target[:, 1] = s.node, s.cards
    search.run_task(fresh, search.ASSIGN, np.arange(len(s.node)), 0, 0, 0)
    return fresh


@pytest.mark.parametrize("make", [*TINY, few_pods_on_many_nodes])
@pytest.mark.parametrize("seed", range(few_or_all(2, 60)))
def test_the_state_after_each_task_equals_a_rebuilt_one(make, seed):
    model = model_of(make(seed))
    empty = empty_state(model)

    def checked_kernel(s, task, items, tier, patience, steps):
        result = search.run_task(s, task, items, tier, min(patience, 16), min(steps, 60))
        if task != search.COUNT_FIXED:
            assert contents(s) == contents(rebuilt(empty, s)), f"after task {task}"
        return result

    local = LocalSearch(model, checked_kernel, seed)
    local.lower_bound = lambda given: -1  # no tier is ever closed
    with metering():
        local.construct(None, Deadline.after(0.01))
        for tier in range(1, len(model.costs.names) + 1):
            local.improve(tier, Deadline.after(0.004))
    s, random = copy_state(empty, seed), Random(seed)
    s.target[:, 0], s.target[:, 1], s.lower_bound[:] = *local.best.assignment, -1
    s.movable[:] = ~local.pinned[model.item_class]
    checked_kernel(s, search.ASSIGN, np.arange(len(s.node)), 0, 0, 0)
    movable = np.flatnonzero(s.movable).tolist()
    for _ in range(20 if movable else 0):
        task = random.choice(
            [search.PARK, search.FILL, search.INSERT, search.CHAINS, search.ENFORCE_PREEMPTORS]
        )
        items = np.array(random.sample(movable, random.randint(1, len(movable))))
        checked_kernel(s, task, items, random.randrange(task != search.PARK, len(s.cost)), 16, 60)


@pytest.mark.parametrize("seed", range(few_or_all(3, 100)))
def test_a_counter_with_colliding_domains_counts_as_a_dictionary_does(seed):
    random, s = Random(seed), empty_state(model_of(few_pods_on_many_nodes(seed)))
    [counter] = np.flatnonzero(s.counters[:, columns.CELL_MASK] + 1 < s.counters[:, columns.DOMAINS])
    domain, mask = s.domain[s.counters[counter, columns.KEY]], s.counters[counter, columns.CELL_MASK]
    candidates = np.flatnonzero(np.isin(domain & mask, (0, mask))).tolist()  # probing wraps around
    nodes, collisions = [], 0
    for _ in range(200):
        if len(nodes) == 3 or (nodes and random.random() < 0.3):
            add_to_counter(s, counter, nodes.pop(random.randrange(len(nodes))), -1, -1)
        else:
            nodes.append(random.choice(candidates))
            add_to_counter(s, counter, nodes[-1], 1, 1)
        for each in candidates:
            assert s.cells[find_cell(s, counter, domain[each]), columns.MATCHING] == nodes.count(each)
        assert s.cost[0] == len(nodes) - len(set(nodes))
        collisions += len(set(domain[nodes] & mask)) < len(set(nodes))
    assert collisions


@pytest.mark.parametrize("make", TINY)
def test_the_compiled_kernel_finds_the_same_solution_as_plain_python(make):
    model, solutions = model_of(make(1)), []
    for kernel in (search.run_task, ensure_compiled(search)):
        local = LocalSearch(model, kernel, 0)
        with metering():
            local.construct(None, Deadline.after(0.004))
        solutions.append((local.best.costs, local.best.assignment.nodes.tolist(), local.moves))
    assert solutions[0] == solutions[1]
