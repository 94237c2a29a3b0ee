"""Turn filled nodes into bindings, if constraints beyond capacity and devices couple the pods.

Columns ignore spread, affinity, ports, volumes and groups, so pods are bound one by one to the slots of their
class that pass all filters. Source: docs/model.md.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ...framework.cycle.runtime import framework_for
from ...framework.measures.group_rules import nodes_for_member
from ...framework.state.moves import Bind
from ..plans.apply import apply_moves, refused_devices

if TYPE_CHECKING:
    from ...encoders.problem import Problem
    from ...framework.dra.allocation import Allocation
    from ...framework.state.state import State
    from ...framework.vocabulary.arrays import Bools
    from ..deadline import Deadline
    from .quotas import Quotas
    from .slots import Slots


class Bound(NamedTuple):
    """Bindings in a valid order, and their device allocations."""

    moves: list[Bind]
    allocations: dict[str, Allocation]


def bind_pods(problem: Problem, slots: Slots, until: Deadline, quotas: Quotas | None = None) -> Bound:
    """Bind pods to slots that pass all filters, consuming `quotas`, until the deadline.

    Rejected pods are retried after any progress, because spread or affinity may then admit them.
    """
    state = problem.state.copy()
    found = Bound([], {})
    class_of = {pod: cls.index for cls in problem.classes for pod in cls.pods}
    order = sorted(slots.round.classes, key=lambda like: -like.priority)
    waiting = [pod for like in order for pod in like.pods]
    before = -1
    while len(found.moves) > before:
        before = len(found.moves)
        refused: set[int] = set()
        left: list[int] = []
        for pod in waiting:
            if until.expired:
                return found
            cls = class_of[pod]
            within = slots.open[slots.class_of[pod]] > 0
            if quotas is not None:
                within &= quotas.nodes(cls)
            node = None if cls in refused else _passing(problem, state, slots, pod, within)
            if node is None:
                refused.add(cls)
                left.append(pod)
                continue
            chosen = slots.take(pod, node)
            if quotas is not None:
                quotas.take(cls, node)
            found.moves.append(Bind(pod, node))
            found.allocations.update(chosen)
            apply_moves(problem.cluster, state, found.moves[-1:], chosen)
        waiting = left
    return found


def _passing(problem: Problem, state: State, slots: Slots, pod: int, within: Bools) -> int | None:
    """Return a node of `within` on which the pod passes all filters."""
    cluster, framework = problem.cluster, framework_for(problem.cluster, pod)
    if not within.any() or framework.binding_error(state, pod) is not None:
        return None
    within = within & nodes_for_member(cluster, state, pod)
    feasible = framework.filter_all(state, pod, within=within).feasible
    for node in feasible[within[feasible]].tolist():
        if not refused_devices(cluster, state, pod, node, slots.devices(pod, node)):
            return int(node)
    return None
