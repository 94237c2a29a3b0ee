"""Simulate the Job controller.

Source: kubernetes pkg/controller/job.
"""

from collections import defaultdict
from dataclasses import dataclass, field
from itertools import islice

from ..models.kubernetes.annotations import COMPLETION_INDEX, NEEDS_ADMISSION
from ..models.kubernetes.controllers import Job
from ..models.kubernetes.pod import Pod, PodSchedulingGroup
from ..models.lifecycle.jobs import desired_pods, has_ended, index_marks, job_labels, retries_left
from ..models.lifecycle.owners import with_status
from ..models.lifecycle.surplus import surplus_pods
from .disruptions import Disruptions, is_deletion
from .owned_pods import OwnedPods
from .pod_groups import PodGroups
from .world import World


@dataclass
class _Progress:
    """The progress of one Job. It is `admitted` if it is suspended, but Kueue has resumed it."""

    succeeded: int = 0
    ended: bool = False
    admitted: bool = False
    failed: int = 0
    succeeded_in_input: int = 0
    done_indexes: set[str] = field(default_factory=set)


class Jobs:
    """Counts the successes and failures of Jobs, and reconciles them."""

    def __init__(self, world: World, disruptions: Disruptions, owned: OwnedPods, groups: PodGroups) -> None:
        self._world = world
        self._disruptions = disruptions
        self._owned = owned
        self._groups = groups
        self._progress: dict[str, _Progress] = defaultdict(_Progress)
        self._is_scaling_down = False

    def begin(self, job: Job) -> None:
        """Take a new Job's progress from its status, and forget any earlier Job of the same name."""
        self._progress[job.key] = _Progress(job.status.succeeded, has_ended(job))

    def pod_changed(self, job: Job, old: Pod | None, new: Pod | None) -> None:
        """Count a pod's success, or its deletion by anything but its Job or queue, which is a failure."""
        progress = self._progress[job.key]
        if new is not None and new.status.phase == "Succeeded":
            if old is None:  # the Job's status may count this pod already
                progress.succeeded_in_input += 1
                progress.succeeded = max(progress.succeeded, progress.succeeded_in_input)
            elif not old.is_terminal:
                progress.succeeded += 1
            progress.done_indexes.add(new.metadata.annotations.get(COMPLETION_INDEX, ""))
        elif old is not None and is_deletion(old, new) and not self._is_scaling_down:
            target = new.condition("DisruptionTarget") if new else None
            if (
                target
                and target.reason == "PreemptionByScheduler"
                and (job.spec.suspend or old.spec.queueing)
            ):
                return  # a queue preempts a Job by suspending it
            lost_node = new is None and bool(old.spec.node_name)
            retries = retries_left(job, old, disruption=lost_node or target is not None)
            if retries is not None:
                progress.failed += 1
                if progress.failed > retries:
                    progress.ended = True
                    self._world.record.note(f"Job {job.key} fails: evictions have used up its retries")

    def reconcile(self, job: Job) -> bool:
        """Create or delete pods to match a Job's parallelism; return whether admission accepts them."""
        progress, active = self._progress[job.key], self._owned.active(job)
        if job.spec.suspend and any(NEEDS_ADMISSION in pod.metadata.annotations for pod in active):
            progress.admitted = True
        is_stopped = progress.ended or (job.spec.suspend and not progress.admitted)
        desired = 0 if is_stopped else desired_pods(job, progress.succeeded, len(active))
        self._is_scaling_down = True
        for pod in surplus_pods(job, active[::-1], desired):
            self._disruptions.delete(pod)
        self._is_scaling_down = False
        counted = list(filter(self._world.owners.holds_place, self._owned.pods(job)))
        used = progress.done_indexes | {pod.metadata.annotations.get(COMPLETION_INDEX, "") for pod in counted}
        group = self._groups.of_job(job)
        spec = None if group is None else {"scheduling_group": PodSchedulingGroup(pod_group_name=group)}
        return all(
            self._owned.create(
                job, job.spec.template, self._owned.next_name(job), job_labels(job) | marks, marks, spec
            )
            for marks in islice(index_marks(job, used), max(desired - len(counted), 0))
        )

    def with_status(self, job: Job) -> Job:
        """Return a Job with the number of its pods that have succeeded so far."""
        if not (done := self._progress[job.key].succeeded):
            return job
        return with_status(job, succeeded=done)
