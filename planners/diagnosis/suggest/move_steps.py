"""Build the steps of `suggest` that move one running pod away, to free capacity for the subject.

The *subject* is the pending pod or group in question. `Step` explains the fields of a step.
"""

from __future__ import annotations

from itertools import islice
from typing import TYPE_CHECKING, Final

import numpy as np

from ....framework.cycle.runtime import framework_for
from ....framework.index.caches import Dependency, cached
from ....framework.rules.budgets import budgets
from ....framework.rules.groups import group_of
from ....framework.rules.movable import movable
from ....framework.state.state import State
from ....models.inputs import step_costs
from ....models.inputs.changes import DeletePod
from ....models.moves import MoveOptions
from .pod_steps import pods_with_profile
from .step import Step

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ....framework.index.cluster import Cluster
    from .step import StepInputs

# The most moves that are offered, and the most running pods that are examined to find them.
_MAX_STEPS: Final = 3
_MAX_EXAMINED: Final = 64


def move_steps(inputs: StepInputs) -> Iterator[Step]:
    """Yield a step for each of the smallest movable pods that free enough capacity and fit elsewhere.

    The steps share one series, so at most one of them is taken.
    """
    cost, cluster = inputs.costs.of(step_costs.MOVE), inputs.subject.cluster
    if cost is None:
        return
    pods = pods_with_profile(inputs)
    if not pods:
        return
    state = State.initial(cluster)
    candidates = (v for v in _blocking_pods(cluster, state, pods[0]) if _can_move(cluster, state, v))
    for level, v in enumerate(islice(candidates, _MAX_STEPS), start=1):
        info = cluster.pods[v]
        yield Step(
            kind=step_costs.MOVE,
            object=f"Pod {info.key}",
            text=f"move it from {cluster.node_names[info.initial_node]} to another node",
            cost=cost,
            series=step_costs.MOVE,
            level=level,
            change=DeletePod(f"pod/{info.key}"),
            may_harm=True,
            may_harm_subject=True,
            moved_pod=info.key,
        )


def _blocking_pods(cluster: Cluster, state: State, i: int) -> list[int]:
    """Return the running pods whose removal alone frees enough capacity for pod i, smallest first."""
    request = np.array(cluster.pods[i].request)[:, None]
    # By resource and node, the amount by which the request exceeds the free capacity.
    shortage = np.where(request > 0, request - (cluster.allocatable - state.requested), 0)
    lacks_capacity = framework_for(cluster, i).static_mask(i) & (shortage > 0).any(axis=0)
    running = (cluster.pods[v] for v in cluster.bound)
    sufficient = (
        info
        for info in running
        if lacks_capacity[info.initial_node]
        and not info.terminating
        and (np.asarray(cluster.usage[info.index]) >= shortage[:, info.initial_node]).all()
    )
    return [info.index for info in sorted(sufficient, key=lambda info: tuple(info.request))[:_MAX_EXAMINED]]


def _can_move(cluster: Cluster, state: State, v: int) -> bool:
    """Whether pod v may be evicted, and another node that matches its nodeSelector has capacity for it.

    This is only a quick screen; the trial checks the other filters.
    """
    info = cluster.pods[v]
    request, selector = np.array(info.request)[:, None], info.pod.spec.node_selector.items()
    has_capacity = ((request == 0) | (cluster.allocatable - state.requested >= request)).all(axis=0)
    others = (cluster.nodes[n] for n in np.flatnonzero(has_capacity).tolist() if n != info.initial_node)
    return (
        group_of(cluster, v) is None
        and any(selector <= node.metadata.labels.items() for node in others)
        and v in _movable_pods(cluster)
        and all(budget.allowed > 0 for budget in budgets(cluster) if budget.charges(cluster, v))
    )


@cached(Dependency.STRUCTURE)
def _movable_pods(cluster: Cluster) -> frozenset[int]:
    return frozenset(movable(cluster, MoveOptions()).pods)
