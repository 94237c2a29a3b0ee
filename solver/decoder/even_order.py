"""Order the steps of pods that spread over several keys: evict first, then fill the nodes evenly.

The greedy order may give a zone's quota to nodes that already have a replica. The minimum over hosts then
stays too low for the other pods, although an order exists.
"""

from __future__ import annotations

from collections import defaultdict, deque
from typing import TYPE_CHECKING

import numpy as np

from ...framework.rules.spread import count_matcher, hard_constraints
from ...framework.state.moves import Bind
from ...outcomes.packing import choose_node
from ...outcomes.preemptors import preemptor_by_victim

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...framework.definitions.arrays import Ints
    from ...framework.state.moves import Move
    from ...framework.state.state import State
    from ...runtime.deadline import Deadline
    from .assignment import Assignment
    from .context import OrderContext


def even_order(context: OrderContext, assignment: Assignment, deadline: Deadline) -> list[Move] | None:
    """Return a valid order of all steps, or None if this one fails or no pod has several hard constraints."""
    cluster = context.cluster
    classes: dict[int, list[int]] = defaultdict(list)
    for pod in sorted(assignment.placed, key=context.rank.__getitem__):
        classes[context.class_of[pod].index].append(pod)
    if all(len(hard_constraints(cluster, pods[0])) < 2 for pods in classes.values()):
        return None
    state, moves = context.start(assignment)
    for victim in sorted(assignment.victims):
        context.evict(state, moves, victim, assignment)
    unbound, n_moves = list(classes.values()), -1
    while unbound and len(moves) > n_moves:  # a class may have to wait for another
        n_moves = len(moves)
        left = (_bind_evenly(context, assignment, state, moves, pods, deadline) for pods in unbound)
        unbound = list(filter(None, left))
    return None if unbound or None in preemptor_by_victim(cluster, moves).values() else moves


def _bind_evenly(
    context: OrderContext,
    assignment: Assignment,
    state: State,
    moves: list[Move],
    pods: Sequence[int],
    deadline: Deadline,
) -> list[int]:
    """Bind the pods of a class, each time on the feasible node with the fewest replicas; return the rest."""
    queues: dict[int, deque[int]] = defaultdict(deque)
    for pod in pods:
        queues[assignment.placed[pod]].append(pod)
    counts = np.full(context.cluster.n_nodes, np.inf)  # infinite if the node receives no further pod
    counts[list(queues)] = _replicas_by_node(state, pods[0])[list(queues)]
    while queues and not deadline.expired:
        unbound = next(iter(queues.values()))[0]
        node = choose_node(state, unbound, lambda _, __, fit: int(fit[counts[fit].argmin()]), groups=False)
        if node not in queues or not context.fits(state, queues[node][0], node, assignment):
            break
        moves.append(Bind(queues[node].popleft(), node))
        context.apply(state, moves[-1:], assignment)
        counts[node] += 1
        if not queues[node]:
            counts[node] = np.inf
            del queues[node]
    return [pod for queue in queues.values() for pod in queue]


def _replicas_by_node(state: State, pod: int) -> Ints:
    """Count on each node the pods that a pod's first hard constraint selects."""
    cluster = state.cluster
    constraints = hard_constraints(cluster, pod)
    matcher = count_matcher(cluster, constraints[0]) if constraints else None
    nodes = state.node_of[[] if matcher is None else cluster.matched_pods(matcher)]
    return np.bincount(nodes[nodes >= 0], minlength=cluster.n_nodes)
