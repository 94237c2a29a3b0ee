"""Predict what kube-scheduler does with recreated pods if nothing forces them onto their planned nodes.

`describe_deviation` decides whether a drain or rebalance can be applied by evictions alone. `cascade_notes`
warns if the victims of a plan would preempt other pods in turn.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from itertools import groupby
from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.build import build_cluster
from ...framework.cycle.cycle import apply, find_node, schedule_one
from ...framework.cycle.pdb_tracker import PdbTracker
from ...framework.cycle.runtime import framework_for
from ...framework.state.moves import Bind, Cordon, Leave, Mark, Uncordon
from ...framework.state.state import State
from ...models.checkpoints import checkpoint
from ...models.eviction_limits import EvictionLimits
from ...models.lifecycle.owners import Owners
from ...models.lifecycle.pod_removal import fate_of
from ...models.lifecycle.replacements import with_replacements
from ...solver.deadline import NEVER, Deadline, OutOfTime
from ...solver.plans.apply import apply_moves
from ...solver.plans.device_allocations import chosen_devices
from ...solver.plans.replay import moves_of
from ..diagnosis.why.reasons.base import listed

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Sequence

    from ...framework.planning.moves.moving import MoveCluster
    from ...framework.state.moves import Change, Deallocate
    from ...models.progress import ProgressListener
    from ...solver.plans.outcome import SolvedRound

_MIN_CASCADE_SECONDS: Final = 1.0
_CASCADE_SECONDS_PER_POD: Final = 3e-5  # for indexing the cluster again, before the first cycle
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


def cascade_notes(solved: SolvedRound, deadline: Deadline = NEVER) -> tuple[str, ...]:
    """Warn if a victim of the plan, once its controller recreates it, would preempt other pods.

    If that is still unknown a little after the deadline, warn that it may.
    """
    before, plan = solved.cluster, solved.plan
    if not plan.evictions:
        return ()
    # Only a victim that is recreated, and that outranks some remaining pod, can preempt.
    lowest = min((before.pods[i].priority for i in np.flatnonzero(solved.end.node_of >= 0)), default=0)
    victims = (before.pods[before.pod_index[eviction.pod]] for eviction in plan.evictions)
    owners = Owners(before.snapshot)
    # The fate "again" means that the pod's controller recreates it.
    keys = [info.key for info in victims if info.priority > lowest and fate_of(info.pod, owners) == "again"]
    if not keys:
        return ()
    deadline = max(deadline, Deadline.after(_MIN_CASCADE_SECONDS))
    preemption = f"{len(keys)} of the victims outrank running pods, and may preempt them in turn"
    if deadline.remaining > _CASCADE_SECONDS_PER_POD * len(before.pods):
        with suppress(OutOfTime), deadline.enforced():
            preemption = _first_cascade(solved, keys, deadline.enforcing())
    return (f"once recreated, {preemption}; the plan does not count such evictions",) if preemption else ()


def _first_cascade(solved: SolvedRound, keys: Sequence[str], listener: ProgressListener) -> str:
    """Apply a plan, schedule the replacements of some victims, and describe the first that preempts."""
    before, plan = solved.cluster, solved.plan
    recreated = with_replacements(replace(before.snapshot, limits=EvictionLimits()), keys)
    cluster = build_cluster(recreated.snapshot, listener, like=before)
    state, pdb_tracker = State.initial(cluster), PdbTracker(cluster)
    apply_moves(cluster, state, moves_of(cluster, plan), chosen_devices(cluster, plan))
    victim_of = {cluster.pod_index[new]: old for old, new in recreated.replacement.items()}
    for pod in sorted(victim_of, key=lambda i: -cluster.pods[i].priority):
        listener("scheduling replacements")
        if cluster.pods[pod].scheduler not in cluster.profiles:
            continue
        cycle = schedule_one(framework_for(cluster, pod), state, pod, pdb_tracker)
        if cycle.victims:
            others = listed(sorted(cluster.pods[i].key for i in cycle.victims))
            budget = ", violating a PodDisruptionBudget" if cycle.violations else ""
            return f"victim {victim_of[pod]} would preempt {others} in turn{budget}"
        apply(state, cycle, pdb_tracker)
    return ""
