"""Predict what kube-scheduler does with recreated pods if nothing forces them onto their planned nodes.

`describe_deviation` decides whether a drain or rebalance can be applied by evictions alone.
"""

from __future__ import annotations

from itertools import groupby
from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.cycle.cycle import find_node
from ...framework.cycle.runtime import framework_for
from ...framework.state.moves import Bind, Cordon, Leave, Mark, Uncordon
from ...framework.state.state import State
from ...models.lifecycle.owners import Owners
from ...runtime.checkpoints import checkpoint

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Sequence

    from ...framework.state.moves import Change, Deallocate
    from ...outcomes.moves.moving import MoveCluster

_CYCLE_WORK: Final = 16  # the units that one scheduling cycle reports to `checkpoint`


def describe_deviation(
    move_cluster: MoveCluster,
    changes: Sequence[Change | Deallocate],
    cordoned: Collection[str],
    *,
    exact: bool,
) -> str:
    """Describe the first difference from the plan if the pods are only evicted; empty if there is none.

    The evictions follow the plan, and kube-scheduler tries a pending pod at these moments:

    1. A replacement as soon as it is created, which is while the evicted pod still terminates.
    2. All pending pods after a run of evictions, which is where the plan has its next run of bindings.
    3. A pod that is still pending once more at its planned binding, since a pod that was bound after its last
       attempt may satisfy its affinity or spread.

    Parameters
    ----------
    cordoned : collection of str
        Nodes that are cordoned from the start.
    exact : bool
        Whether pods have to land on their planned nodes; otherwise any node will do.
    """
    cluster = move_cluster.cluster
    owners = Owners(cluster.snapshot)
    state = State.initial(cluster)
    schedulable = np.array([name not in cordoned for name in cluster.node_names], dtype=np.bool_)
    # The pods to schedule, as an ordered set: at first those that are pending already.
    queue = {
        c.pod: None
        for c in changes
        if isinstance(c, Bind) and c.pod not in move_cluster.original_by_replacement
    }

    def schedule(pods: Iterable[int]) -> None:
        for pod in sorted(pods, key=lambda i: -cluster.pods[i].priority):
            checkpoint(_CYCLE_WORK)
            cycle = find_node(framework_for(cluster, pod), state, pod, schedulable)
            if cycle.outcome == "bound":
                state.withdraw_nomination(pod)
                state.place(pod, cycle.node, cycle.allocations)
                del queue[pod]

    for is_binding, run in groupby(changes, key=lambda change: isinstance(change, Bind)):
        if is_binding:
            schedule(queue)  # moment 2
        for change in run:
            match change:
                case Cordon(node) | Uncordon(node):
                    schedulable[node] = isinstance(change, Uncordon)
                case Mark(pod):
                    state.mark_terminating(pod)
                    replacement = move_cluster.replacement_of(pod)
                    queue[replacement] = None
                    # If a replacement moves again, the next replacement reuses its index, and so can be
                    # scheduled only after the `Leave`.
                    reuses_index = replacement == pod
                    if not reuses_index and not owners.replaces_after_termination(cluster.pods[pod].pod):
                        schedule([replacement])  # moment 1
                case Leave(pod):
                    state.remove(pod)
                case Bind(pod, node):
                    if pod in queue:
                        schedule([pod])  # moment 3
                    key = cluster.pods[move_cluster.original_by_replacement.get(pod, pod)].key
                    actual_node = int(state.node_of[pod])
                    if actual_node < 0:
                        return f"finds no free node for {key}"
                    if exact and actual_node != node:
                        return (
                            f"puts {key} on {cluster.node_names[actual_node]}, not {cluster.node_names[node]}"
                        )
    return ""
