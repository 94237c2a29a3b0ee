"""Track the progress of Jobs in a simulation.

Source: kubernetes pkg/controller/job.
"""

from collections import Counter

from ..models.kubernetes.annotations import COMPLETION_INDEX, NEEDS_ADMISSION
from ..models.kubernetes.controllers import Job
from ..models.kubernetes.pod import Pod, PodSchedulingGroup
from ..models.lifecycle.jobs import has_ended, with_index
from ..models.lifecycle.owners import is_active, with_spec, with_status
from .pod_groups import PodGroups
from .world import World


class Jobs:
    """Records the successes of Jobs in their status; `Deletions` records their failures."""

    def __init__(self, world: World, groups: PodGroups) -> None:
        self._world = world
        self._groups = groups
        self._admitted: set[str] = set()  # the Jobs that are suspended, but that Kueue has resumed
        self._succeeded_in_input: Counter[str] = Counter()

    def begin(self, job: Job) -> None:
        """Forget any earlier Job with the name of a new one."""
        self._admitted.discard(job.key)
        del self._succeeded_in_input[job.key]

    def pod_changed(self, job: Job, old: Pod | None, new: Pod | None) -> None:
        """Count a pod's success."""
        if new is None or new.status.phase != "Succeeded" or (old and old.is_terminal):
            return
        succeeded = job.status.succeeded + 1
        if old is None:  # the Job's status may count this pod already
            self._succeeded_in_input[job.key] += 1
            succeeded = max(job.status.succeeded, self._succeeded_in_input[job.key])
        indexes = with_index(job.status.completed_indexes, new.metadata.annotations.get(COMPLETION_INDEX, ""))
        self._world.update_job(job, with_status(job, succeeded=succeeded, completed_indexes=indexes))

    def effective(self, job: Job, pods: list[Pod]) -> Job:
        """Return a Job as its controller acts on it: with its group, and empty if stopped."""
        active = filter(is_active, pods)
        if job.spec.suspend and any(NEEDS_ADMISSION in pod.metadata.annotations for pod in active):
            self._admitted.add(job.key)
        if (group := self._groups.of_job(job)) is not None:
            template = with_spec(job.spec.template, scheduling_group=PodSchedulingGroup(pod_group_name=group))
            job = with_spec(job, template=template)
        if has_ended(job) or (job.spec.suspend and job.key not in self._admitted):
            return with_spec(job, parallelism=0)
        return with_spec(job, suspend=False)
