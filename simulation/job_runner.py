"""Act as the controller of arriving jobs: create their pods and gangs, and resubmit them after an eviction.

A gang runs only while all its pods do, so the loss of one pod stops the others.
"""

from collections import Counter
from functools import partial

from ..models.inputs.scenario import OnEviction, TimedJob
from ..models.kubernetes.annotations import RUNS_FOR
from ..models.kubernetes.meta import KubeObject, ObjectMeta
from ..models.kubernetes.pod import Pod, PodSchedulingGroup
from ..models.kubernetes.scheduling import (
    GangPolicy,
    PodGroup,
    PodGroupSpec,
    SchedulingConstraints,
    SchedulingPolicy,
    TopologyConstraint,
)
from ..models.lifecycle.owners import with_spec
from .agenda import LATE, NORMAL
from .disruptions import Disruptions
from .job_ledger import JobRecord
from .listeners import GONE
from .world import World


class JobRunner:
    """Submits jobs. A pod template that names a controller leaves replacements to that controller."""

    def __init__(self, world: World, disruptions: Disruptions) -> None:
        self._world = world
        self._disruptions = disruptions
        self._next_number: Counter[str] = Counter()
        self._group_sizes: dict[str, int] = {}  # the remaining pods of each gang, by the key of its PodGroup
        self._subscription = world.listeners.add(self._pod_removed, "Pod", only=GONE, asleep=True)

    def submit(self, job: TimedJob, on_eviction: OnEviction) -> None:
        """Create the pods of a job that arrives now."""
        job = job._replace(name=job.name or self._numbered(job.pod.metadata.name))
        key = f"{job.pod.namespace}/{job.name}"
        if job.is_gang:
            self._submit(key, job, on_eviction)
            return
        tasks = [
            self._submit(key, job._replace(name=name, size=1), on_eviction)
            for name in _pod_names(job, job.name)
        ]
        for task in tasks:
            task.first_task = tasks[0]

    def _submit(self, key: str, job: TimedJob, on_eviction: OnEviction) -> JobRecord:
        record = self._world.jobs.arrive(
            key, job.pod, job.size, job.runs_for, resumes=on_eviction == "resume"
        )
        if job.pod.metadata.controller is None:
            record.on_stop = partial(self._stopped, job, on_eviction)
        self._create(job, record, job.name)
        return record

    def _numbered(self, prefix: str) -> str:
        self._next_number[prefix] += 1
        return f"{prefix}-{self._next_number[prefix] - 1}"

    def _create(self, job: TimedJob, record: JobRecord, name: str) -> None:
        world, template = self._world, job.pod
        while self._is_in_use(job, name):
            name = self._numbered(job.name)
        annotations = template.metadata.annotations
        if job.runs_for is not None:
            annotations = {**annotations, RUNS_FOR: str(record.remaining)}
        if job.size > 1:
            self._create_group(job, name)
            template = with_spec(template, scheduling_group=PodSchedulingGroup(pod_group_name=name))
        for pod_name in _pod_names(job, name):
            world.jobs.expect(f"{template.namespace}/{pod_name}", record)
            world.create(template, pod_name, annotations)

    def _is_in_use(self, job: TimedJob, name: str) -> bool:
        world, namespace = self._world, job.pod.namespace
        if job.size > 1 and world.objects.get(PodGroup, f"{namespace}/{name}") is not None:
            return True
        return any(world.pod(f"{namespace}/{pod_name}") for pod_name in _pod_names(job, name))

    def _create_group(self, job: TimedJob, name: str) -> None:
        topology = (TopologyConstraint(key=job.topology_key),) if job.topology_key else ()
        spec = PodGroupSpec(
            scheduling_policy=SchedulingPolicy(gang=GangPolicy(min_count=job.size)),
            scheduling_constraints=SchedulingConstraints(topology=topology),
            disruption_mode="all",
            priority=job.pod.spec.priority,
            priority_class_name=job.pod.spec.priority_class_name,
            preemption_policy=job.pod.spec.preemption_policy,
        )
        group = PodGroup(metadata=ObjectMeta(name=name, namespace=job.pod.namespace), spec=spec)
        self._world.listeners.wake(self._subscription)
        self._group_sizes[group.key] = job.size
        self._world.put(group)

    def _stopped(self, job: TimedJob, on_eviction: OnEviction, record: JobRecord, others: list[Pod]) -> None:
        """Delete the `others` of a job that has lost a pod, and resubmit it if it was evicted."""
        agenda = self._world.agenda
        for pod in others:
            agenda.after(0, self._disruptions.delete, NORMAL, pod)
        if record.ended is None and on_eviction != "drop":
            self._world.jobs.enqueue(record)
            self._world.jobs.expect_change(self._world.delays.resubmit)
            agenda.after(
                self._world.delays.resubmit,
                self._create,
                LATE,
                job,
                record,
                f"{job.name}-retry{record.n_retries}",
            )

    def _pod_removed(self, old: KubeObject | None, new: KubeObject | None) -> None:
        """Delete a gang's PodGroup with its last pod."""
        if not isinstance(old, Pod) or old.spec.scheduling_group is None:
            return
        key = f"{old.namespace}/{old.spec.scheduling_group.pod_group_name}"
        if key in self._group_sizes:
            self._group_sizes[key] -= 1
            if not self._group_sizes[key]:
                del self._group_sizes[key]
                self._world.change(self._world.objects.get(PodGroup, key), None)


def _pod_names(job: TimedJob, name: str) -> list[str]:
    return [name] if job.size == 1 else [f"{name}-{k}" for k in range(job.size)]
