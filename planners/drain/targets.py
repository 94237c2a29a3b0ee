"""The final pass of a drain: minimise the cost of preferences by changing the last target of each pod.

The steps keep their order. In a rolling drain, a pod may end only on a node that needs no draining any more.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ...framework.state.moves import Bind, Leave, Uncordon
from ...framework.state.state import State
from ...outcomes.apply import apply_moves
from ...outcomes.measures.replicas import exposure_on, has_visible_cost, shares_node_with_replica
from ...outcomes.node_conditions import risky_targets
from .drain_steps import drain_error

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from ...framework.state.moves import Change
    from ...models.plan import Exposure
    from ...solver.arrays.model import Assignment
    from ..moves.task import DrainTask


def _end_state(task: DrainTask, changes: Sequence[Change]) -> State:
    """Return the state after a drain's valid steps."""
    end = State.initial(task.move_cluster.cluster)
    apply_moves(end.cluster, end, (move for move in changes if isinstance(move, Bind | Leave)))
    return end


def exposure_after(task: DrainTask, changes: Sequence[Change]) -> Exposure:
    """Return the workloads that a drain's valid steps bring onto one node or into one zone."""
    cluster, targets = task.move_cluster.cluster, {c.pod: c.node for c in changes if isinstance(c, Bind)}
    before = State.initial(cluster).node_of
    after = before.copy()
    after[[change.pod for change in changes if isinstance(change, Leave)]] = -1
    after[list(targets)] = list(targets.values())  # a replacement that leaves again is also bound again
    return exposure_on(cluster, after, targets, before)


def with_preferred_targets(task: DrainTask, changes: Sequence[Change], seconds: float) -> Sequence[Change]:
    """Return a valid drain with the same evictions. kube-scheduler's targets stay if they have no fault."""
    last_binding = {change.pod: k for k, change in enumerate(changes) if isinstance(change, Bind)}
    cluster, end = task.move_cluster.cluster, _end_state(task, changes)
    placed = {pod: int(end.node_of[pod]) for pod in last_binding}
    is_risky = any(
        nodes[[placed[pod] for pod in replacements if pod in placed]].any()
        for nodes, replacements in risky_targets(cluster, task.move_cluster.replacement_by_pod)
    )
    if not (
        is_risky or shares_node_with_replica(cluster, end, placed) or has_visible_cost(cluster, end, placed)
    ):
        return changes
    # These are slow to import, and many drains do without them.
    from ...encoders.build import build_problem
    from ...encoders.mobility import Mobility
    from ...solver.preferences.search import kernel_for
    from ..packing.priced_model import has_array_model
    from ..rebalance.placement import Placement
    from ..rebalance.soft_constraints import search_of_moves

    kernel, seconds = kernel_for(len(placed), cluster, seconds)
    mobility = Mobility(
        goal="free-nodes",
        replacement_by_pod=task.move_cluster.replacement_by_pod,
        pdbs_by_pod=dict.fromkeys(task.pods, ()),
        rules=task.move_cluster.rules,
        cannot_be_freed=task.move_cluster.nodes_except(task.nodes),
    )
    if kernel is None or not has_array_model(problem := build_problem(cluster, mobility=mobility)):
        return changes
    placement = Placement(problem, kernel, seed=0)
    search = search_of_moves(placement, end.node_of, all_move=True)
    s, pods = search.state, placement.pods.tolist()
    s.movable[[pod not in last_binding for pod in pods]] = False
    s.binding_step[:] = [last_binding.get(pod, 0) for pod in pods]
    s.opening_step[list(task.nodes)] = len(changes)
    for k, change in enumerate(changes):
        if isinstance(change, Uncordon):
            s.opening_step[change.node] = k

    def adopt(assignment: Assignment) -> Collection[int] | None:
        nonlocal changes
        edited = list(changes)
        for item in np.flatnonzero(s.movable).tolist():
            edited[last_binding[pods[item]]] = Bind(pods[item], int(assignment.nodes[item]))
        if drain_error(task, edited):
            return search.items_with_rules_between_pods()
        changes = edited
        return None

    search.improve(adopt, seconds)
    return changes
