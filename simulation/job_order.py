"""Decide when the Jobs of a JobSet start, by `dependsOn` and `startupPolicy`.

Source: kubernetes-sigs/jobset pkg/controllers/{depends_on,startup_policy}.go.
"""

from collections import Counter

from ..models.kubernetes import jobset, kueue_keys
from ..models.kubernetes.custom_workloads import CustomWorkload
from ..models.kubernetes.pod import Pod
from ..models.lifecycle.owners import with_spec


def has_simulated_order(item: CustomWorkload) -> bool:
    """Whether a workload is a new JobSet outside Kueue whose waiting Jobs all have known dependencies."""
    waiting = [each for each in item.spec.reduced_pod_sets if each.waits_for]
    meta = item.metadata
    is_managed = meta.uid or meta.controller or kueue_keys.QUEUE in (*meta.labels, *meta.annotations)
    return item.kind == "JobSet" and not is_managed and bool(waiting) and all(e.depends_on for e in waiting)


class JobOrder:
    """The progress of one JobSet. Its counters are of pods, by replicated Job."""

    def __init__(self, workload: CustomWorkload) -> None:
        self._workload = workload
        self._sizes = {each.name: each.count for each in workload.spec.reduced_pod_sets}
        self._waiting = {e.name: e.depends_on for e in workload.spec.reduced_pod_sets if e.waits_for}
        self._running: Counter[str] = Counter()
        self._succeeded: Counter[str] = Counter()
        self._unbound = 0
        self.pod_count = 0

    def pod_changed(self, old: Pod | None, new: Pod | None) -> bool:
        """Count the change of one of its pods; return whether a Job is due or a pending gang has shrunk."""
        for pod, sign in ((old, -1), (new, 1)):
            if pod is not None:
                self._running[_job_of(pod)] += sign * (pod.status.phase == "Running")
                self._unbound += sign * (not pod.spec.node_name)
                self.pod_count += sign
                self._waiting.pop(_job_of(pod), None)
        if new is not None and new.status.phase == "Succeeded" and not (old and old.is_terminal):
            self._succeeded[_job_of(new)] += 1
            if self._unbound:
                return True
        return bool(self._due())

    def starting(self) -> CustomWorkload | None:
        """Return the JobSet with the Jobs that are due in `spec.starting`; None if there are none."""
        if not (due := self._due()):
            return None
        return with_spec(self._workload, starting=due)

    def _due(self) -> tuple[str, ...]:
        return tuple(
            job
            for job, dependencies in self._waiting.items()
            if self._sizes[job] and all(self._has_reached(*each) for each in dependencies.items())
        )

    def _has_reached(self, job: str, status: str) -> bool:
        running = self._running[job] if status == "Ready" else 0
        return running + self._succeeded[job] >= self._sizes.get(job, 0)


def _job_of(pod: Pod) -> str:
    return pod.metadata.labels.get(f"{jobset.PREFIX}replicatedjob-name", "")
