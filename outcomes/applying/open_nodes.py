"""Find the nodes that can stay open to kube-scheduler while a plan of `solve` is applied.

A node must be closed if kube-scheduler could bind one of the plan's pods to it, or preempt for that pod on
it, before the script binds the pod.
"""

from __future__ import annotations

from itertools import compress
from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.cycle.runtime import framework_for
from ...framework.state.state import State
from ..apply import apply_move, with_devices
from ..device_allocations import chosen_devices
from ..replay import moves_of

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ...framework.definitions.arrays import Bools
    from ...framework.dra.allocation import Allocation
    from ...framework.index.cluster import Cluster
    from ...framework.state.moves import Move
    from ...models.plan import Plan

# Beyond these limits, pods are judged by their static filters alone, which closes more nodes.
_MAX_FILTER_RUNS: Final = 200
_MAX_REMOVALS: Final = 2_000


def open_nodes(cluster: Cluster, plan: Plan) -> tuple[str, ...]:
    """Return the nodes that no step touches, and that can take none of the plan's pods at any step."""
    is_open = np.ones(cluster.n_nodes, dtype=np.bool_)
    last_binding: dict[int, tuple[int, int]] = {}  # class -> its last pod, and the number of that step
    for number, step in enumerate(plan.steps):
        if step.bind and step.node:
            i = cluster.pod_index[step.bind]
            is_open[cluster.node_index[step.node]] = False
            last_binding[cluster.pods[i].cls] = i, number
            if len(last_binding) > _MAX_FILTER_RUNS:
                return ()
    if not (last_binding and is_open.any()):
        return ()
    steps = list(with_devices(cluster, moves_of(cluster, plan), chosen_devices(cluster, plan)))
    step_by_pod = dict(last_binding.values())
    is_open &= ~_reachable(cluster, State.initial(cluster), steps, step_by_pod)
    preemptors = [i for i in step_by_pod if cluster.pods[i].pod.spec.preemption_policy != "Never"]
    for priority in sorted({cluster.pods[i].priority for i in preemptors}):
        running = (cluster.pods[i] for i in cluster.bound)
        victims = [info for info in running if info.priority < priority and is_open[info.initial_node]]
        pods = {i: step_by_pod[i] for i in preemptors if cluster.pods[i].priority == priority}
        hosts = np.isin(np.arange(cluster.n_nodes), [info.initial_node for info in victims])
        if len(victims) > _MAX_REMOVALS:
            is_open &= ~(hosts & _eligible(cluster, list(pods)))
        elif victims:
            vacated = State.initial(cluster)
            for info in victims:
                vacated.remove(info.index)
            is_open &= ~(hosts & _reachable(cluster, vacated, steps, pods))
    return tuple(compress(cluster.node_names, is_open))


def _reachable(
    cluster: Cluster,
    state: State,
    steps: Sequence[tuple[Move, Mapping[str, Allocation]]],
    step_by_pod: Mapping[int, int],
) -> Bools:
    """Return the nodes on which some pod passes the filters before its step. This changes `state`."""
    # Only for these pods can a step on one node open another.
    coupled = [i for i in step_by_pod if not framework_for(cluster, i).competes_for_resources_only(state, i)]
    is_affordable = sum(step_by_pod[i] for i in coupled) <= _MAX_FILTER_RUNS
    reachable = _eligible(cluster, [] if is_affordable else coupled)
    waiting = list(step_by_pod)
    for number, (move, devices) in enumerate(steps):
        for i in waiting:
            reachable[framework_for(cluster, i).bindable(state, i)] = True
        if not (waiting := [i for i in coupled if is_affordable and step_by_pod[i] > number]):
            break
        apply_move(cluster, state, move, devices)
    return reachable


def _eligible(cluster: Cluster, pods: Sequence[int]) -> Bools:
    """Return the nodes on which some pod passes the static filters; bool[N]."""
    eligible = np.zeros(cluster.n_nodes, dtype=np.bool_)
    for i in pods:
        eligible |= framework_for(cluster, i).static_mask(i)
    return eligible
