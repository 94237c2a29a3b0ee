"""Track the progress of Jobs in a simulation.

Source: kubernetes pkg/controller/job.
"""

from collections import defaultdict
from dataclasses import dataclass, field

from ..models.kubernetes.annotations import COMPLETION_INDEX, NEEDS_ADMISSION
from ..models.kubernetes.controllers import Job
from ..models.kubernetes.pod import Pod, PodSchedulingGroup
from ..models.lifecycle.jobs import has_ended
from ..models.lifecycle.owners import with_spec, with_status
from .pod_groups import PodGroups


@dataclass
class _Progress:
    """The progress of one Job. It is `admitted` if it is suspended, but Kueue has resumed it."""

    succeeded: int = 0
    ended: bool = False
    admitted: bool = False
    succeeded_in_input: int = 0
    done_indexes: set[str] = field(default_factory=set)


class Jobs:
    """Counts the successes of Jobs. `progress` has each Job's, by key."""

    def __init__(self, groups: PodGroups) -> None:
        self._groups = groups
        self.progress: dict[str, _Progress] = defaultdict(_Progress)

    def begin(self, job: Job) -> None:
        """Take a new Job's progress from its status, and forget any earlier Job of the same name."""
        self.progress[job.key] = _Progress(job.status.succeeded, has_ended(job))

    def pod_changed(self, job: Job, old: Pod | None, new: Pod | None) -> None:
        """Count a pod's success."""
        progress = self.progress[job.key]
        if new is not None and new.status.phase == "Succeeded":
            if old is None:  # the Job's status may count this pod already
                progress.succeeded_in_input += 1
                progress.succeeded = max(progress.succeeded, progress.succeeded_in_input)
            elif not old.is_terminal:
                progress.succeeded += 1
            progress.done_indexes.add(new.metadata.annotations.get(COMPLETION_INDEX, ""))

    def effective(self, job: Job, pods: list[Pod]) -> Job:
        """Return a Job as its controller acts on it: with its progress and group, and empty if stopped."""
        progress = self.progress[job.key]
        active = (pod for pod in pods if not (pod.is_terminal or pod.is_terminating))
        if job.spec.suspend and any(NEEDS_ADMISSION in pod.metadata.annotations for pod in active):
            progress.admitted = True
        if (group := self._groups.of_job(job)) is not None:
            template = with_spec(job.spec.template, scheduling_group=PodSchedulingGroup(pod_group_name=group))
            job = with_spec(job, template=template)
        if progress.ended or (job.spec.suspend and not progress.admitted):
            return with_spec(job, parallelism=0)
        return with_spec(self.with_status(job), suspend=False)

    def with_status(self, job: Job) -> Job:
        """Return a Job with the number of its pods that have succeeded so far."""
        if not (done := self.progress[job.key].succeeded):
            return job
        return with_status(job, succeeded=done)
