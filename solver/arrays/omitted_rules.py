"""Place the pods under a rule that the array model omits, through the filters and before the others.

Local search can then pack the other pods around them. This needs no knowledge of the rule.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ...framework.cycle.equivalent_pods import equivalence_key
from ...framework.cycle.runtime import framework_for
from ...framework.definitions import names
from ...framework.state.moves import Bind, bound_nodes, pods_leaving
from ...framework.state.state import NO_ALLOCATIONS
from ...outcomes.apply import apply_move, apply_moves, fits, new_allocations
from ...outcomes.measures.group_rules import broken_groups
from ...outcomes.outcome import Outcome
from ...outcomes.packing import by_scores, choose_node
from .capacities import capacities_of

if TYPE_CHECKING:
    from collections.abc import Collection, Hashable

    from ...encoders.problem import PodClass
    from ...framework.state.moves import Move
    from ...runtime.deadline import Deadline
    from ..decoder.deferring import Attempt
    from .model import ArrayModel

# The model has the rules of these filters, so their rejections concern only the order of some pods.
_MODELLED: Final = frozenset(
    {
        names.NODE_RESOURCES_FIT,
        names.NODE_PORTS,
        names.POD_TOPOLOGY_SPREAD,
        names.INTER_POD_AFFINITY,
        names.QUEUE_QUOTA,
    }
)


def pods_under_omitted_rules(model: ArrayModel, attempt: Attempt) -> set[int]:
    """Return the pending pods of each filter that has rejected a binding for a rule that the model omits."""
    problem, cluster = model.problem, model.problem.cluster
    statuses = (
        framework_for(cluster, m.pod).filter_node(attempt.end, m.pod, m.node) for m in attempt.rejected
    )
    if not (plugins := {status.plugin for status in statuses if not status.ok} - _MODELLED):
        return set()
    with_omitted_claims = (
        capacities_of(problem).uncounted - model.devices.complete - model.devices.leaders.keys()
    )

    def is_concerned(cls: PodClass) -> bool:
        filters = framework_for(cluster, cls.pod).pre_filter(problem.state, cls.pod).active_filters
        own = plugins.intersection(plugin.name for plugin, _ in filters)
        return bool(own if cls.index in with_omitted_claims else own - {names.DYNAMIC_RESOURCES})

    return {pod for cls in problem.classes if is_concerned(cls) for pod in cls.pods}


def place_first(model: ArrayModel, attempt: Attempt, pods: Collection[int], deadline: Deadline) -> Outcome:
    """Repeat an attempt with some pods first in each priority. They take any node if theirs rejects them.

    The other pods that then no longer fit are left out, so the result need not be admissible.
    """
    problem, cluster, state = model.problem, model.problem.cluster, model.problem.state.copy()
    nodes = bound_nodes([*attempt.moves, *attempt.rejected])
    moves: list[Move] = [move for move in attempt.moves if not isinstance(move, Bind)]
    apply_moves(cluster, state, moves)
    devices = new_allocations(problem.state, attempt.end)
    unschedulable: set[Hashable] = set()

    def bind(pod: int, node: int) -> bool:
        for chosen in (devices, NO_ALLOCATIONS) if devices else (NO_ALLOCATIONS,):
            if node >= 0 and fits(cluster, state, pod, node, chosen):
                moves.append(Bind(pod, node))
                apply_move(cluster, state, moves[-1], chosen)
                return True
        return False

    def turn(pod: int) -> tuple[int, bool]:
        return -cluster.pods[pod].priority, pod not in pods

    for pod in sorted(nodes, key=turn):
        if bind(pod, nodes[pod]) or pod not in pods or deadline.expired:
            continue
        kind = equivalence_key(cluster, state, pod)
        if kind in unschedulable or not bind(pod, choose_node(state, pod, by_scores)):
            unschedulable.add(kind)
    broken = {
        i for group in broken_groups(cluster, bound_nodes(moves), pods_leaving(moves)) for i in group.pending
    }
    steps = [move for move in moves if not (isinstance(move, Bind) and move.pod in broken)]
    return Outcome.without_roles(steps, new_allocations(problem.state, state))
