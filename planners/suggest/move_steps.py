"""Build the steps of `suggest` that move one running pod away, to free capacity for the subject.

The *subject* is the pending pod or group in question. `Step` explains the fields of a step.
"""

from __future__ import annotations

from itertools import chain, islice
from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.cycle.runtime import framework_for
from ...framework.index.caches import Dependency, cached
from ...framework.state.state import State
from ...models.fix_ranking import OUTAGE, POD_RESTARTS
from ...models.inputs import step_costs
from ...models.inputs.changes import DeletePod
from ...models.kubernetes.workload_kinds import KindTable
from ...models.moves import MoveOptions
from ...outcomes.moves.batches import move_all
from ...outcomes.moves.moving import move_cluster_from
from ...outcomes.moves.ready_replicas import ReadyReplicas
from ...outcomes.packing import first_node
from .pod_steps import pods_with_profile
from .step import Step

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...framework.definitions.arrays import Bools
    from ...framework.index.cluster import Cluster
    from ...models.inputs.step_costs import StepCosts
    from .step import StepInputs

# The most moves that are offered, and the most running pods that are examined to find them.
_MAX_STEPS: Final = 3
_MAX_EXAMINED: Final = 64


def move_steps(inputs: StepInputs) -> Iterator[Step]:
    """Yield a step for each of the smallest movable pods that free enough capacity and fit elsewhere.

    Pods that help only together with other steps, such as a toleration for their node, come last.
    The steps share one series, so at most one of them is taken. `fewest_moves` finds the other moves.
    """
    cluster, pods = inputs.subject.cluster, pods_with_profile(inputs)
    if not pods or inputs.costs.of(step_costs.MOVE) is None:
        return
    state = State.initial(cluster)
    eligible = framework_for(cluster, pods[0]).static_mask(pods[0])
    alone = _blocking_pods(cluster, state, pods[0], eligible)
    combined = [v for v in _blocking_pods(cluster, state, pods[0], eligible, inputs.costs) if v not in alone]
    elsewhere = _blocking_pods(cluster, state, pods[0], ~eligible, inputs.costs)
    candidates = chain.from_iterable(
        _evictable(cluster, [v for v in blocking if _has_capacity_elsewhere(cluster, state, v)])
        for blocking in (alone, combined, elsewhere)
    )
    for level, v in enumerate(islice(candidates, _MAX_STEPS), start=1):
        yield move_step(cluster, v, level)


def move_step(cluster: Cluster, v: int, level: int = 1) -> Step:
    """Return the step that moves pod v."""
    info, has_outage = cluster.pods[v], v in _only_replicas(cluster)
    return Step(
        kind=step_costs.MOVE,
        object=f"Pod {info.key}",
        text=f"move it from {cluster.node_names[info.initial_node]} to another node",
        series=step_costs.MOVE,
        units=2 if has_outage else 1,
        level=level,
        change=DeletePod(f"pod/{info.key}", evict=True),
        may_harm=True,
        may_harm_subject=True,
        moved_pod=info.key,
        drawback=POD_RESTARTS if _loses_work(cluster, v) else OUTAGE if has_outage else None,
    )


def _loses_work(cluster: Cluster, v: int) -> bool:
    return _kinds(cluster).controller_row(cluster.pods[v].pod).manages == "completions"


@cached(Dependency.SNAPSHOT)
def _kinds(cluster: Cluster) -> KindTable:
    return KindTable(cluster.snapshot.custom_resources)


@cached(Dependency.SNAPSHOT)
def _only_replicas(cluster: Cluster) -> frozenset[int]:
    return frozenset(ReadyReplicas(cluster, {v: v for v in cluster.bound}).only_replicas)


def _blocking_pods(
    cluster: Cluster, state: State, i: int, nodes: Bools, costs: StepCosts | None = None
) -> list[int]:
    """Return the pods on some nodes whose removal frees enough capacity for pod i, smallest first.

    A workload's only replica comes later, and a Job's pod last. With `costs`, assume that its steps also
    lower the requests and force-delete terminating pods.
    """
    request = np.array(cluster.pods[i].request)[:, None]
    # By resource and node, the amount by which the request exceeds the free capacity.
    shortage = np.where(request > 0, request - (cluster.allocatable - state.requested), 0)
    lacks_capacity = nodes & (shortage > 0).any(axis=0)
    running = [cluster.pods[v] for v in cluster.bound]
    if costs and costs.of(step_costs.REQUEST):
        for r, name in enumerate(cluster.resources):
            if name in ("cpu", "memory", "ephemeral-storage"):
                shortage[r] -= int(int(request[r, 0]) * (1 - costs.request))
    if costs and costs.of(step_costs.TERMINATING):
        for info in running:
            if info.terminating:
                shortage[:, info.initial_node] -= cluster.usage[info.index]
    sufficient = (
        info
        for info in running
        if lacks_capacity[info.initial_node]
        and not info.terminating
        and (np.asarray(cluster.usage[info.index]) >= shortage[:, info.initial_node]).all()
    )
    ranked = sorted(
        sufficient,
        key=lambda info: (
            _loses_work(cluster, info.index),
            info.index in _only_replicas(cluster),
            *info.request,
        ),
    )
    return [info.index for info in ranked[:_MAX_EXAMINED]]


def _has_capacity_elsewhere(cluster: Cluster, state: State, v: int) -> bool:
    """Whether another node that matches pod v's nodeSelector has capacity for it."""
    info = cluster.pods[v]
    request, selector = np.array(info.request)[:, None], info.pod.spec.node_selector.items()
    has_capacity = ((request == 0) | (cluster.allocatable - state.requested >= request)).all(axis=0)
    others = (cluster.nodes[n] for n in np.flatnonzero(has_capacity).tolist() if n != info.initial_node)
    return any(selector <= node.metadata.labels.items() for node in others)


def _evictable(cluster: Cluster, pods: list[int]) -> Iterator[int]:
    """Yield the pods that can move now, then those that can be evicted but need another step to fit."""
    if not pods:
        return
    keys = {cluster.pods[v].key for v in pods}
    move_cluster = move_cluster_from(cluster, MoveOptions(), lambda pod, node: pod in keys)
    rules, state = move_cluster.rules, State.initial(move_cluster.cluster)
    coupled = rules.coupled_pods()
    without_node = []
    for v in pods:
        if v in rules.replacement_by_pod and v not in coupled and rules.allowances.may_evict(state, v):
            _, steps = move_all(rules, state.copy(), [v], move_cluster.nodes_except(()), first_node)
            if steps:
                yield v
            else:
                without_node.append(v)
    yield from without_node
