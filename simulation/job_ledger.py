"""Follow the jobs of a run, whichever pods carry them out.

A *job* is a random arrival or a row of a job table, with all its pods, or else any single pod. A job is
*placed* while all its pods are bound, and *waits* at all other times until it ends. If it loses a pod to an
eviction, a node failure or the restart of its group, it is *interrupted*. The replacement continues it.
"""

from __future__ import annotations

from collections import defaultdict, deque
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from ..framework.events.changes import identity
from ..models.kubernetes.annotations import RUNS_FOR
from ..models.kubernetes.gpu_sharing import COUNTED_CLAIM
from ..models.kubernetes.pod import Pod
from ..models.lifecycle.daemons import belongs_to_node
from ..models.lifecycle.owners import owner_key

if TYPE_CHECKING:
    from collections.abc import Callable, Container, Mapping

    from ..framework.queue.clock import VirtualClock
    from ..models.kubernetes.meta import KubeObject
    from .usage import Amounts, Usage


@dataclass(slots=True, eq=False)
class JobRecord:
    """The history of a job. Times are in nanoseconds.

    Attributes
    ----------
    name : str
        `namespace/name` of its first pod or gang.
    requests : Amounts
        Those of each of its `size` pods.
    duration, remaining : int or None
        Its run time, and how much of that the current or next attempt needs; None if it runs for ever.
    resumes : bool
        Whether it keeps its progress when it is interrupted.
    is_initial : bool
        Whether it came already bound, so that no scheduler placed it.
    since : int
        When it was last placed or began to wait. `wait` and `useful` cover the time before that.
    useful : int
        The time after the warm-up for which it was placed, without attempts whose progress was lost.
    interruptions, lost : int
        How often it was interrupted after the warm-up, and the run time that its pods lost by that.
    first_placed, running_since, ended : int or None
        When it was first placed, when all its current pods had started, and when it completed or was deleted.
    pods : dict
        Its pending and running pods, by uid.
    on_stop : callable or None
        Called with the job and its other pods, if it loses a pod before it completes.
    needs_devices : bool
        Whether it claims devices, so that its requests do not tell whether it would fit.
    first_task : JobRecord or None
        If its job is no gang, each pod is a *task* with a record of its own, and this is the first of them.
    """

    name: str
    arrival: int
    priority: int
    labels: Mapping[str, str]
    requests: Amounts
    size: int
    duration: int | None
    remaining: int | None
    resumes: bool
    since: int
    is_initial: bool = False
    is_placed: bool = False
    is_completed: bool = False
    n_bound: int = 0
    n_started: int = 0
    interruptions: int = 0
    wait: int = 0
    wait_after_warm_up: int = 0
    n_retries: int = 0
    useful: int = 0
    lost: int = 0
    first_placed: int | None = None
    running_since: int | None = None
    ended: int | None = None
    pods: dict[str, Pod] = field(default_factory=dict)
    on_stop: Callable[[JobRecord, list[Pod]], None] | None = None
    needs_devices: bool = False
    first_task: JobRecord | None = field(default=None, repr=False)


class JobLedger:
    """Derives the history of each job from the changes of pods.

    Attributes
    ----------
    records : list of JobRecord
        In the order of arrival.
    n_placed : int
        The placed jobs that will end by themselves.
    last_change : int
        When a pod was last created, bound or stopped, or when a policy's timer expires.
    """

    def __init__(self, clock: VirtualClock, usage: Usage, nodes: Container[str], warm_up: int) -> None:
        self._clock = clock
        self._usage = usage
        self._nodes = nodes
        self._warm_up = warm_up
        self.records: list[JobRecord] = []
        self.n_placed = 0
        self.last_change = 0
        self._expected_change = 0
        self._queued: set[JobRecord] = set()
        self._job_of: dict[str, JobRecord] = {}  # by the uid of a pending or running pod
        self._expected: dict[str, JobRecord] = {}  # by the key of a pod that is about to be created
        self._vacancies: dict[tuple[str, str], deque[JobRecord]] = defaultdict(deque)  # by controller
        self._restarting: set[str] = set()

    @property
    def n_queued(self) -> int:
        """The number of jobs that have a pending pod."""
        return len(self._queued)

    @property
    def busy_until(self) -> int:
        """The time of the last change, or of a later one that is expected."""
        return max(self.last_change, self._expected_change)

    def expect_change(self, delay: int) -> None:
        """Record that pending jobs may be able to start after a delay."""
        self._expected_change = max(self._expected_change, self._clock.now + delay)

    def arrive(
        self, name: str, pod: Pod, size: int, duration: int | None, *, resumes: bool = False
    ) -> JobRecord:
        """Record a new job of `size` pods like `pod`."""
        now, requests = self._clock.now, self._usage.requests(pod)
        labels = pod.metadata.labels
        job = JobRecord(name, now, pod.priority, labels, requests, size, duration, duration, resumes, now)
        job.needs_devices = any(entry.name != COUNTED_CLAIM for entry in pod.spec.resource_claims)
        self._usage.start()
        self.records.append(job)
        return job

    def detached_records(self) -> list[JobRecord]:
        """Return the records of a finished run, without the callbacks that would keep all of it in memory."""
        for job in self.records:
            job.on_stop = None
        return self.records

    def expect(self, key: str, job: JobRecord) -> None:
        """Assign the next pod with this key to a job."""
        self._expected[key] = job

    def enqueue(self, job: JobRecord) -> None:
        """Record that a job has a pending pod, or will soon have one."""
        if job not in self._queued:
            self._queued.add(job)
            if not job.needs_devices:
                self._usage.change_demand(job.requests, job.size, 1)

    def expect_restart(self, pod: Pod) -> None:
        """Record that a pod is about to be deleted because another pod of its workload was."""
        self._restarting.add(identity(pod))

    def start(self, pod: Pod) -> list[Pod]:
        """Record that a pod has started. Return the pods whose run time begins: a gang's, with its last."""
        job = self._job_of.get(identity(pod))
        if job is None:
            return [pod]
        job.n_started += 1
        if job.n_started < job.size:
            return []
        job.running_since = self._clock.now
        return [pod] if job.size == 1 else list(job.pods.values())

    def pod_changed(self, old: KubeObject | None, new: KubeObject | None) -> None:
        """Handle any change of a pod."""
        if isinstance(old, Pod) and (job := self._job_of.get(identity(old))) is not None:
            if not isinstance(new, Pod) or new.is_terminating or new.is_terminal:
                self._stop(job, new if isinstance(new, Pod) else old)
            elif new.spec.node_name and not old.spec.node_name:
                self._bind(job)
        elif old is None and isinstance(new, Pod) and not (new.is_terminal or new.is_terminating):
            self._add(new)

    def _add(self, pod: Pod) -> None:
        job = self._expected.pop(pod.key, None)
        if job is None and pod.metadata.owner_references and (vacant := self._vacancies.get(owner_key(pod))):
            job = vacant.popleft()
        if job is None:
            run_time = pod.metadata.annotations.get(RUNS_FOR)
            job = self.arrive(pod.key, pod, 1, None if run_time is None else int(run_time))
        if not job.n_retries:
            job.priority = pod.priority  # admission has resolved it by now
            job.is_initial = bool(pod.spec.node_name)
        self.last_change = self._clock.now
        self._job_of[identity(pod)] = job
        job.pods[identity(pod)] = pod
        self.enqueue(job)
        if pod.spec.node_name:
            self._bind(job)

    def _bind(self, job: JobRecord) -> None:
        self.last_change = now = self._clock.now
        job.n_bound += 1
        if job.n_bound == job.size:
            self._dequeue(job)
            self._end_wait(job)
            job.since, job.is_placed = now, True
            if job.first_placed is None:
                job.first_placed = now
            self.n_placed += job.duration is not None

    def _end_wait(self, job: JobRecord) -> None:
        job.wait += self._clock.now - job.since
        job.wait_after_warm_up += max(0, self._clock.now - max(job.since, self._warm_up))

    def _dequeue(self, job: JobRecord) -> None:
        if job in self._queued:
            self._queued.remove(job)
            if not job.needs_devices:
                self._usage.change_demand(job.requests, job.size, -1)

    def _stop(self, job: JobRecord, pod: Pod) -> None:
        """End the current attempt of a job, given the last version of the first pod that stops."""
        self.last_change = now = self._clock.now
        is_interrupted = self._is_interrupted(pod)
        # A bound pod that is deleted terminates first, so one that just disappears has succeeded.
        is_on_node = pod.spec.node_name in self._nodes
        job.is_completed = is_on_node and not (pod.is_terminating or pod.status.phase == "Failed")
        progress = 0 if job.running_since is None else now - job.running_since
        keeps_progress = not is_interrupted or job.resumes or job.duration is None
        self._dequeue(job)
        if not job.is_placed:
            self._end_wait(job)
        elif keeps_progress:
            job.useful += max(0, now - max(job.since, self._warm_up))
        if not keeps_progress:
            job.lost += progress * job.size if now >= self._warm_up else 0
        elif job.remaining is not None:
            job.remaining = max(0, job.remaining - progress)
        self.n_placed -= job.is_placed and job.duration is not None
        others = [other for uid, other in job.pods.items() if uid != identity(pod)]
        for uid in job.pods:
            del self._job_of[uid]
        job.pods, job.n_bound, job.n_started, job.running_since, job.since = {}, 0, 0, None, now
        if is_interrupted:
            job.is_placed = False
            job.n_retries += 1
            job.interruptions += now >= self._warm_up
            if pod.metadata.controller is not None:
                self._vacancies[owner_key(pod)].extend([job] * job.size)
        else:
            job.ended = now
        if job.on_stop is not None and not job.is_completed:
            job.on_stop(job, others)

    def _is_interrupted(self, pod: Pod) -> bool:
        """Whether a pod stops against the will of its owner."""
        if identity(pod) in self._restarting:
            self._restarting.remove(identity(pod))
            return True
        if pod.spec.node_name and pod.spec.node_name not in self._nodes:
            return not belongs_to_node(pod)
        return pod.is_terminating and pod.condition("DisruptionTarget") is not None
