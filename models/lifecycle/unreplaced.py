"""Running pods that their controller would not recreate after an eviction.

Sources: kubernetes pkg/controller/job (manageJob), pkg/controller/statefulset (processReplica).
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING

from ..kubernetes.budgets import is_healthy
from ..kubernetes.controllers import Job, StatefulSet
from .owners import once_per_workload, owner_key
from .surplus import ordinal_of

if TYPE_CHECKING:
    from collections.abc import Container

    from ..kubernetes.pod import Pod
    from ..snapshot import Snapshot
    from .owners import Owners


def finished_queue_workers(snapshot: Snapshot, owners: Owners) -> set[str]:
    """Return the pods of work-queue Jobs that have a success, and therefore start no more pods."""
    if not snapshot.jobs:
        return set()
    succeeded = {owner_key(pod) for pod in snapshot.pods if pod.status.phase == "Succeeded"}
    workers, owner_of = set(), once_per_workload(owners.of)
    for pod in snapshot.pods:
        job = owner_of(pod)
        if not isinstance(job, Job):
            continue
        is_work_queue = job.spec.completions is None and job.spec.parallelism is not None
        if is_work_queue and (job.status.succeeded or owner_key(pod) in succeeded):
            workers.add(pod.key)
    return workers


def unready_predecessors(snapshot: Snapshot, owners: Owners, starting: Container[str] = ()) -> dict[str, str]:
    """Return, for the pods of OrderedReady StatefulSets, a pod with a lower ordinal that is not ready.

    The `starting` pods (keys) count as ready.
    """
    members: dict[str, list[Pod]] = defaultdict(list)
    if any(isinstance(item, StatefulSet) for item in owners.workloads.values()):
        is_ordered = once_per_workload(lambda pod: owners.of(pod) is not None and owners.starts_in_order(pod))
        for pod in snapshot.pods:
            if is_ordered(pod) and ordinal_of(pod) >= 0 and not (pod.is_terminal or pod.is_terminating):
                members[owner_key(pod)[1]].append(pod)
    predecessors: dict[str, str] = {}
    for pods in members.values():
        unready = [pod for pod in pods if pod.key not in starting and not is_healthy(pod, {}, snapshot.now)]
        if unready:
            first = min(unready, key=ordinal_of)
            predecessors.update((pod.key, first.key) for pod in pods if ordinal_of(pod) > ordinal_of(first))
    return predecessors
