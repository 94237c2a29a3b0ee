"""Predict whether the victims of a plan would preempt other pods in turn."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Final

from ...framework.build import build_cluster, with_added_pods
from ...framework.cycle.cycle import apply, schedule_one
from ...framework.cycle.pdb_tracker import PdbTracker
from ...framework.cycle.runtime import framework_for
from ...framework.state.state import State
from ...models.eviction_limits import EvictionLimits
from ...models.kubernetes.queueing import UNQUEUED
from ...models.lifecycle.owners import Owners
from ...models.pending import first_names
from ...outcomes.apply import apply_moves
from ...outcomes.device_allocations import read_allocations
from ...runtime.deadline import NEVER, Deadline, OutOfTime

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...models.kubernetes.pod import Pod
    from ...models.snapshot import Snapshot
    from ...runtime.progress import ProgressListener
    from .preemptions import Preemptions

_MIN_CASCADE_SECONDS: Final = 1.0
_CASCADE_SECONDS_PER_POD: Final = 3e-5  # for indexing the cluster again, before the first cycle
_MIN_FIRST_VICTIMS: Final = 256
_PODS_PER_FIRST_VICTIM: Final = 100  # recreating a victim costs as much as this many pods add to each search


def describe_cascade(preemptions: Preemptions, evicted: Sequence[Pod], deadline: Deadline = NEVER) -> str:
    """Say which `evicted` pod, once its controller recreates it, would preempt others; empty if none.

    If that is still unknown a little after the deadline, say that some may.
    """
    snapshot, victims = preemptions.snapshot, set(preemptions.victims)
    # Only a victim that is recreated, and that outranks some remaining pod, can preempt.
    lowest = None
    for pod in snapshot.pods:
        if (lowest is None or pod.priority < lowest) and not pod.is_terminal and pod.key not in victims:
            lowest = pod.priority if pod.spec.node_name or pod.key in preemptions.placed else lowest
            if preemptions.index and lowest == preemptions.index.lowest_priority:
                break
    outranking = [pod for pod in evicted if _may_preempt(snapshot, pod) and pod.priority > (lowest or 0)]
    if not outranking:
        return ""
    from ...models.lifecycle.pod_removal import fate_of

    owners = Owners(snapshot)
    # The fate "again" means that the pod's controller recreates it.
    outranking.sort(key=lambda pod: -pod.priority)
    keys = [pod.key for pod in outranking if fate_of(pod, owners) == "again"]
    if not keys:
        return ""
    deadline = max(deadline, Deadline.after(_MIN_CASCADE_SECONDS))
    preemption = f"{len(keys)} of the victims outrank running pods, and may preempt them in turn"
    if deadline.remaining > _CASCADE_SECONDS_PER_POD * len(snapshot.pods):
        with suppress(OutOfTime), deadline.enforced():
            first = partial(_first_cascade, preemptions, listener=deadline.enforcing())
            # Of many victims, only some are recreated at first, since one of them usually preempts.
            n_first = max(_MIN_FIRST_VICTIMS, len(snapshot.pods) // _PODS_PER_FIRST_VICTIM)
            preemption = (len(keys) > 2 * n_first and first(keys[:n_first])) or first(keys)
    return preemption


def _may_preempt(snapshot: Snapshot, pod: Pod) -> bool:
    """Whether kube-scheduler gets a victim's replacement, and may preempt for it.

    A job that its queue evicts waits there again. Volcano and KAI schedule their pods themselves, and Kueue
    assigns a topology's hosts only where there is free capacity.
    """
    job = snapshot.managed_jobs.get(pod.key)
    is_requeued = bool((pod.spec.queueing or UNQUEUED).victim_class)
    return not is_requeued and (job is None or job.system == "Coscheduling" or job.checks == "quota")


def _own_priority(pod: Pod) -> int:
    own = (pod.spec.queueing or UNQUEUED).pod_priority
    return pod.priority if own is None else own


def _first_cascade(preemptions: Preemptions, keys: Sequence[str], listener: ProgressListener) -> str:
    """Apply a plan, schedule the replacements of some victims, and describe the first that preempts."""
    from ...models.lifecycle.replacements import with_replacements

    recreated = with_replacements(preemptions.snapshot, keys)
    snapshot = replace(recreated.snapshot, limits=EvictionLimits())
    cluster = (
        with_added_pods(preemptions.index, snapshot, listener)
        if preemptions.index
        else build_cluster(snapshot, listener)
    )
    state, pdb_tracker = State.initial(cluster), PdbTracker(cluster)
    leaves, bindings = preemptions.moves_on(cluster)
    apply_moves(cluster, state, [*leaves, *bindings], read_allocations(cluster, preemptions.allocations))
    victim_of = {cluster.pod_index[new]: old for old, new in recreated.replacement.items()}
    for pod in sorted(victim_of, key=lambda i: -cluster.pods[i].priority):
        listener("scheduling replacements")
        if cluster.pods[pod].scheduler not in cluster.profiles:
            continue
        cycle = schedule_one(framework_for(cluster, pod), state, pod, pdb_tracker)
        # A new job of a queue has that job's priority here, but kube-scheduler compares those of the pods.
        priority = cluster.pods[pod].priority
        if cycle.victims and all(_own_priority(cluster.pods[i].pod) < priority for i in cycle.victims):
            others = first_names(sorted(cluster.pods[i].key for i in cycle.victims))
            budget = ", violating a PodDisruptionBudget" if cycle.violations else ""
            return f"victim {victim_of[pod]} would preempt {others} in turn{budget}"
        apply(state, cycle, pdb_tracker)
    return ""
