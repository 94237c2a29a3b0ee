"""Packing pods one at a time through the scheduler's filters; the choice of node is an argument."""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ..framework.cycle.cycle import find_node
from ..framework.cycle.runtime import framework_for
from .measures.group_rules import nodes_for_member

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from ..framework.definitions.arrays import Bools, Ints
    from ..framework.state.state import State

    NodeChoice = Callable[[State, int, Ints], int]
    """Picks a pod's node from its feasible nodes, of which there is at least one; -1 rejects them all."""


def first_node(state: State, pod: int, nodes: Ints) -> int:
    """First fit, in input order."""
    return int(nodes[0])


def first_by_name(state: State, pod: int, nodes: Ints) -> int:
    """First fit, in order of node names."""
    return int(nodes[state.cluster.name_ranks[nodes].argmin()])


def by_scores(state: State, pod: int, nodes: Ints) -> int:
    """Choose the node that kube-scheduler scores highest."""
    if len(nodes) == 1:
        return int(nodes[0])
    within = np.zeros(state.cluster.n_nodes, dtype=np.bool_)
    within[nodes] = True
    cycle = find_node(framework_for(state.cluster, pod), state, pod, within)
    return cycle.node if cycle.outcome == "bound" else -1


def tightest_node(state: State, pod: int, nodes: Ints) -> int:
    """Best fit: the node with the smallest free share of CPU and memory."""
    size = np.maximum(state.cluster.allocatable[:2, nodes], 1).astype(float)  # rows 0 and 1: CPU and memory
    free_share = 1 - state.requested[:2, nodes].astype(float) / size
    return int(nodes[np.argmin(free_share.sum(axis=0))])


def choose_node(
    state: State,
    pod: int,
    choose: NodeChoice,
    within: Bools | None = None,
    *,
    groups: bool = True,
    cached: bool = False,
) -> int:
    """Choose a node that passes every filter, respecting the state's nominations; -1 if there is none.

    Parameters
    ----------
    groups : bool
        Also require that the pod may join its pod group there on its own.
    cached : bool
        Reuse filter results of the pod's class, which pays if the state is rarely copied.
    """
    framework = framework_for(state.cluster, pod)
    if groups:
        allowed = nodes_for_member(state.cluster, state, pod)
        within = allowed if within is None else within & allowed
    if (within is not None and not within.any()) or framework.binding_error(state, pod) is not None:
        return -1
    if cached and (view := framework.class_view(state, pod)) is not None:
        nodes = framework.feasible_nodes(view, state, pod, within)
    else:
        nodes = framework.filter_all(state, pod, nominated=True, within=within).feasible
        nodes = nodes if within is None else nodes[within[nodes]]
    return choose(state, pod, nodes) if len(nodes) else -1


def pack(
    state: State, pods: Iterable[int], choose: NodeChoice, within: Bools, *, groups: bool = True
) -> Iterator[tuple[int, int]]:
    """Place pods in the state one by one, yielding each with its node, or with -1 if none takes it."""
    rejected: set[tuple[int, int]] = set()  # (pod class, version of the state)
    for pod in pods:
        key = state.cluster.pods[pod].cls, state.version
        node = -1 if key in rejected else choose_node(state, pod, choose, within, groups=groups)
        if node >= 0:
            state.withdraw_nomination(pod)
            state.place(pod, node, framework_for(state.cluster, pod).reserve(state, pod, node))
        elif not groups:  # the filters treat all pods of a class the same; group rules may not
            rejected.add(key)
        yield pod, node
