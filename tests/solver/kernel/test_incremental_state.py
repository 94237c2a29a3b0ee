"""The local search's incremental state. The kernel runs as plain Python, so NumPy checks every index.

`kubestow.solver.kernel.search_state` describes the arrays, and defines *item*, *counter*, *peer* and *task*.
"""

from random import Random

import numpy as np
import pytest
from support.builders.core import cluster, node, pod
from support.generators.families import TINY
from support.runners.kernels import ensure_compiled, model_of
from support.sweeps import few_or_all

from kubestow.runtime.deadline import Deadline
from kubestow.runtime.work import metering
from kubestow.solver.kernel import search
from kubestow.solver.kernel.counters import add_to_counter, find_cell
from kubestow.solver.kernel.search_state import (
    CELL_MASK,
    DOMAIN,
    DOMAINS,
    FIRST_CELL,
    HARD,
    KEY,
    MATCHING,
    N_OVERLOADED,
    NONE,
    TARGET_CARDS,
    TARGET_NODE,
)
from kubestow.solver.local.search import LocalSearch, empty_state
from kubestow.solver.local.state import copy_state

# Limits on the effort of one task, which keep plain Python fast.
MAX_PATIENCE, MAX_STEPS = 16, 60
N_APART = 3

# The arrays that follow from the assignment alone, whatever moves led to it.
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
    """Return a round whose hostname counter has fewer hash cells than domains, so that domains collide."""
    random = Random(seed)
    nodes = [node(f"n{k:02}", cpu=random.choice("112"), zone=f"z{k % 3}") for k in range(40)]
    apart = pod("apart").label(app="a").anti("hostname").req(cpu="2").times(N_APART)
    spread = pod("spread").label(app="s").spread("zone").req(cpu="1").times(4)
    return cluster(*nodes, apart, spread)


def linked_items(state, head):
    """Return the items of a circular list, and check its backward links."""
    items, item = [], state.next[head]
    while item != head:
        assert state.previous[state.next[item]] == item
        items.append(item)
        item = state.next[item]
    return sorted(items)


def used_cells(state, counter):
    """Return the entries of a counter's hash table, which is a slice of `state.cells`."""
    first, n_cells = state.counters[counter, FIRST_CELL], state.counters[counter, CELL_MASK] + 1
    return sorted(cell for cell in state.cells[first : first + n_cells].tolist() if cell[DOMAIN] != NONE)


def contents(state):
    """Return what a state derives from its assignment, without any order that depends on its history."""
    # `next` has an entry for each item, followed by the heads of the nodes' lists of items.
    list_heads = range(len(state.node), len(state.next))
    # Each peer group is a slice of `peers` that starts with its absent items.
    absent_peers = [
        sorted(state.peers[start : start + n_absent])
        for start, n_absent in zip(state.peer_start[:-1], state.n_absent, strict=True)
    ]
    return {
        **{name: getattr(state, name).tolist() for name in DERIVED},
        "cells": [used_cells(state, counter) for counter in range(len(state.counters))],
        "lists": [linked_items(state, head) for head in list_heads],
        "absent peers": absent_peers,
        "overloaded": sorted(state.overloaded[: state.scalars[N_OVERLOADED]]),
        "overload penalties": state.overload_penalty.tolist(),
        "uncommitted": state.logged.any(),
    }


def assign(kernel, state, nodes, cards):
    """Give every item its node and cards."""
    state.target[:, TARGET_NODE] = nodes
    state.target[:, TARGET_CARDS] = cards
    kernel(state, search.ASSIGN, np.arange(len(nodes)), tier=0, patience=0, steps=0)


def checking_kernel(empty):
    """Return a kernel that compares its state, after each task, with one rebuilt from the state `empty`."""

    def kernel(state, task, items, tier, patience, steps):
        result = search.run_task(state, task, items, tier, min(patience, MAX_PATIENCE), min(steps, MAX_STEPS))
        if task != search.COUNT_FIXED:  # a step of building a state, which is still incomplete then
            rebuilt = copy_state(empty, seed=0)
            assign(search.run_task, rebuilt, state.node, state.cards)
            assert contents(state) == contents(rebuilt), f"after task {task}"
        return result

    return kernel


def search_every_tier(model, kernel, seed):
    """Run a short local search, and return it."""
    local = LocalSearch(model, kernel, seed)
    local.lower_bound = lambda given: -1  # no cost reaches it, so no tier ends early
    with metering():
        local.construct(None, Deadline.after(0.01))
        for tier in range(1, len(model.costs.names) + 1):
            local.improve(tier, Deadline.after(0.004))
    return local


def run_random_tasks(kernel, state, random):
    """Run tasks in orders, and on sets of items, that a search would not choose."""
    movable = np.flatnonzero(state.movable).tolist()
    if not movable:
        return
    tasks = [search.PARK, search.FILL, search.INSERT, search.CHAINS, search.ENFORCE_PREEMPTORS]
    for _ in range(20):
        task = random.choice(tasks)
        items = np.array(random.sample(movable, random.randint(1, len(movable))))
        # For PARK, the tier is the last cost that must not rise, which may be that of the hard limits.
        # The other tasks get a tier to improve, and those count from 1.
        first_tier = HARD if task == search.PARK else 1
        kernel(state, task, items, random.randrange(first_tier, len(state.cost)), MAX_PATIENCE, MAX_STEPS)


@pytest.mark.parametrize("make", [*TINY, few_pods_on_many_nodes])
@pytest.mark.parametrize("seed", range(few_or_all(2, 60)))
def test_the_state_after_each_task_equals_a_rebuilt_one(make, seed):
    model = model_of(make(seed))
    empty = empty_state(model, search.run_task)
    kernel = checking_kernel(empty)
    local = search_every_tier(model, kernel, seed)

    state = copy_state(empty, seed)
    state.lower_bound[:] = -1
    state.movable[:] = ~local.pinned[model.item_class]
    assign(kernel, state, local.best.assignment.nodes, local.best.assignment.cards)
    run_random_tasks(kernel, state, Random(seed))


@pytest.mark.parametrize("seed", range(few_or_all(3, 100)))
def test_a_counter_with_colliding_domains_counts_as_a_list_does(seed):
    """Put the pods `apart` on random nodes and take them off again, in the counter of their anti-affinity."""
    random, state = Random(seed), empty_state(model_of(few_pods_on_many_nodes(seed)), search.run_task)
    n_cells = state.counters[:, CELL_MASK] + 1
    [counter] = np.flatnonzero(n_cells < state.counters[:, DOMAINS])
    domain_of_node, mask = state.domain[state.counters[counter, KEY]], state.counters[counter, CELL_MASK]
    home_cell = domain_of_node & mask
    # These nodes hash to the first or the last cell, so that probing wraps around.
    candidates = np.flatnonzero(np.isin(home_cell, (0, mask))).tolist()
    pod_nodes, saw_collision, excess = [], False, 0
    for _ in range(200):
        if len(pod_nodes) == N_APART or (pod_nodes and random.random() < 0.3):
            vacated = pod_nodes.pop(random.randrange(len(pod_nodes)))
            excess += add_to_counter(state, counter, vacated, matching=-1, carriers=-1, late=0)
        else:
            pod_nodes.append(random.choice(candidates))
            excess += add_to_counter(state, counter, pod_nodes[-1], matching=1, carriers=1, late=0)
        for candidate in candidates:
            cell = find_cell(state, counter, domain_of_node[candidate])
            assert state.cells[cell, MATCHING] == pod_nodes.count(candidate)
        n_used_nodes = len(set(pod_nodes))
        assert excess == len(pod_nodes) - n_used_nodes  # a breach for each further pod on a node
        saw_collision |= len(set(home_cell[pod_nodes])) < n_used_nodes
    assert saw_collision


@pytest.mark.parametrize("make", TINY)
def test_the_compiled_kernel_finds_the_same_solution_as_plain_python(make):
    model, solutions = model_of(make(1)), []
    for kernel in (search.run_task, ensure_compiled(search)):
        local = LocalSearch(model, kernel, 0)
        with metering():
            local.construct(None, Deadline.after(0.004))
        solutions.append((local.best.costs, local.best.assignment.nodes.tolist(), local.moves))
    assert solutions[0] == solutions[1]
