"""Greedy placement of replacements, with gangs and pods that share a volume placed together.

A *replacement* is the pending pod that takes the place of a moved pod once that is evicted.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from typing import TYPE_CHECKING

import numpy as np

from ...framework.cycle.runtime import framework_for
from ...framework.definitions.arrays import Bools
from ...framework.state.moves import Bind
from ...framework.state.state import State

if TYPE_CHECKING:
    from .rules import MoveRules

Choose = Callable[[State, int, Bools], int]
"""Picks one of the allowed nodes that passes the filters for a replacement pod, or returns -1."""


def place_replacements(
    rules: MoveRules,
    state: State,
    initial_nodes: Mapping[int, int],
    choose: Choose,
    uncordoned: Bools | None = None,
) -> list[Bind]:
    """Bind as many replacement pods as possible in `state`, and return the bindings.

    `initial_nodes` maps each replacement to the node that it must avoid. Pods that belong together (a
    *cohort*, see `MoveRules.placed_together`) are tried in one topology domain after another.
    """
    node_indices = np.arange(rules.cluster.n_nodes)

    def attempt(pods: Iterable[int], untried: Bools) -> list[Bind]:
        """Place pods in turn. The first placed pod must use an `untried` node, and so fixes the domain."""
        binds: list[Bind] = []
        for pod in pods:
            allowed = rules.nodes(state, pod, uncordoned) & (node_indices != initial_nodes[pod])
            node = choose(state, pod, allowed if binds else allowed & untried)
            if node >= 0:
                state.place(pod, node, framework_for(rules.cluster, pod).reserve(state, pod, node))
                binds.append(Bind(pod, node))
        return binds

    def place_cohort(pods: list[int]) -> list[Bind]:
        """Try one domain after another; if none takes all pods, settle for the first with a quorum."""
        untried: Bools = np.ones(rules.cluster.n_nodes, dtype=np.bool_)
        fallback = None  # `untried` of the first attempt that placed a quorum, but not all pods
        while binds := attempt(pods, untried):
            if not rules.below_quorum(state, (bind.pod for bind in binds)):
                if len(binds) == len(pods):
                    return binds
                if fallback is None:
                    fallback = untried
            for bind in reversed(binds):
                state.take_back(bind.pod)
            domains = rules.domains_of(binds[0].pod)
            untried = untried & (domains != domains[binds[0].node])
        return [] if fallback is None else attempt(pods, fallback)

    cohorts: dict[int, list[int]] = defaultdict(list)
    for pod in initial_nodes:
        cohorts[rules.placed_together.get(pod, pod)].append(pod)
    with rules.reserving_nominees(state):
        return [bind for pods in cohorts.values() for bind in place_cohort(pods)]
