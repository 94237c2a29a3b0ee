"""Which other systems decide on a snapshot's pods, and the nodes that they never use.

Sources: kueue pkg/cache/scheduler/tas_nodes_cache.go; KAI-Scheduler pkg/scheduler/scheduler_util.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from .kubernetes.node import Taint
from .node_matching import first_untolerated, selects
from .notes import STAND_IN

if TYPE_CHECKING:
    from collections.abc import Collection

    from .kubernetes.node import Node
    from .kubernetes.pod import Pod
    from .managed_jobs import ManagedJob, System
    from .snapshot import Snapshot

_CORDON: Final = Taint(key="node.kubernetes.io/unschedulable", effect="NoSchedule")
_PRESSURES: Final = ("MemoryPressure", "DiskPressure", "PIDPressure", "NetworkUnavailable")


def deciding_systems(snapshot: Snapshot) -> tuple[str, ...]:
    """Return the other systems that admit or place a pending pod."""
    jobs = snapshot.managed_jobs
    pending = (pod.key for pod in snapshot.pods if not pod.spec.node_name) if jobs else ()
    return tuple(sorted({jobs[key].system for key in pending if key in jobs}))


def baseline_notes(snapshot: Snapshot) -> list[str]:
    """Return a note if another system, for which greedy only stands in, decides on a pending pod."""
    systems = " or ".join(deciding_systems(snapshot))
    remedy = "score its own result with compare --placements LATER_DUMP"
    return [f"{STAND_IN} {systems}; {remedy}"] if systems else []


def without_reservations(snapshot: Snapshot, job_keys: Collection[str]) -> Snapshot:
    """Return a snapshot in which the quota that is reserved for some admitted jobs is free."""
    if not job_keys:
        return snapshot
    freed = Counter[str]()
    for job in set(snapshot.managed_jobs.values()):
        if job.key in job_keys:
            freed.update(dict(job.reserved))
    quotas = (replace(quota, used=max(quota.used - freed[quota.name], 0)) for quota in snapshot.quotas)
    return replace(snapshot, quotas=tuple(quotas))


class SkippedNodes:
    """Finds the pods that kube-scheduler's filters allow on a node which their own system never uses."""

    def __init__(self, snapshot: Snapshot) -> None:
        self._snapshot = snapshot
        self._skipped: dict[tuple[System, tuple[str, ...]], dict[str, tuple[Node, str]]] = {}

    def cause(self, pod: Pod, node_name: str | None) -> str:
        """Return the condition on placing a pod on a node, or on any node if None; empty if there is none."""
        job = self._snapshot.managed_jobs.get(pod.key)
        if job is None or job.system not in ("Kueue", "KAI") or job.checks == "quota" or job.is_admitted:
            return ""
        if (key := (job.system, job.required_labels)) not in self._skipped:
            states = ((node, _skipped_state(job, node)) for node in self._snapshot.nodes)
            self._skipped[key] = {node.name: (node, state) for node, state in states if state}
        skipped = self._skipped[key]
        if node_name is None:
            node_name = next((name for name, (node, _) in skipped.items() if self._may_use(pod, node)), "")
        if node_name not in skipped:
            return ""
        return f"not modelled: {job.system} uses no node that {skipped[node_name][1]}"

    def _may_use(self, pod: Pod, node: Node) -> bool:
        if not selects(pod, node):
            return False
        taints = (*node.spec.taints, *([_CORDON] if node.spec.unschedulable else ()))
        return not first_untolerated(taints, pod.spec.tolerations, self._snapshot.feature_gates)


def _skipped_state(job: ManagedJob, node: Node) -> str:
    """Say why a job's system skips a node. A manifest without conditions counts as ready."""
    if node.spec.unschedulable:
        return "is cordoned, whatever a pod tolerates"
    for condition in node.status.conditions:
        if condition.type == "Ready" and condition.status != "True":
            return "is not ready, whatever a pod tolerates"
        if job.system == "KAI" and condition.type in _PRESSURES and condition.status != "False":
            return f"has {condition.type}, whatever a pod tolerates"
    missing = (key for key in job.required_labels if key not in node.metadata.labels)
    return next((f"lacks the topology label {key}" for key in missing), "")
