"""Simulate the ReplicaSet, Deployment, StatefulSet and Job controllers.

Each workload is reconciled once for all changes at the same instant. So that a run is repeatable, a pod's
name is its owner's name with a counter that is never reused, or with its ordinal in a StatefulSet.

A `WorkloadKey` is the pair of a workload's kind and its `namespace/name`.

Sources: kubernetes pkg/controller/{replicaset,deployment,statefulset,job}.
"""

from collections import Counter
from typing import Any

from ..models.kubernetes.annotations import COMPLETION_INDEX, NEEDS_ADMISSION
from ..models.kubernetes.controllers import Deployment, Job, ReplicaSet, StatefulSet
from ..models.kubernetes.meta import KubeObject
from ..models.kubernetes.pod import Pod, PodSchedulingGroup, PodTemplateSpec
from ..models.kubernetes.workload_kinds import TEMPLATE_HASH
from ..models.lifecycle.jobs import has_ended, job_labels, retries_left
from ..models.lifecycle.rollouts import new_replica_set, rollout_limits, template_hash
from ..models.lifecycle.surplus import condemned_pods, deletion_rank, ordinals_of
from .agenda import LATE
from .disruptions import Disruptions
from .owned_pods import OwnedPods, WorkloadKey
from .pod_groups import PodGroups
from .world import World

Workload = ReplicaSet | Deployment | StatefulSet | Job
_KINDS: dict[str, type[Workload]] = {
    "ReplicaSet": ReplicaSet,
    "Deployment": Deployment,
    "StatefulSet": StatefulSet,
    "Job": Job,
}


class Controllers:
    """Reconciles ReplicaSets, Deployments, StatefulSets and Jobs.

    Parameters
    ----------
    world : World
    disruptions : Disruptions
        Used to delete surplus pods.
    pod_groups : PodGroups
        The groups of Jobs' pods.
    """

    def __init__(self, world: World, disruptions: Disruptions, pod_groups: PodGroups) -> None:
        self._world = world
        self._pod_groups = pod_groups
        self._disruptions = disruptions
        self._owned_pods = OwnedPods(world, _KINDS)
        # Dictionaries with None values are ordered sets.
        self._replica_sets: dict[str, dict[str, None]] = {}  # by the key of their Deployment
        self._dirty: dict[WorkloadKey, None] = {}  # the workloads to reconcile in the next run
        self._run_is_scheduled = False
        self._rejected: dict[WorkloadKey, None] = {}  # the workloads of which admission rejected a pod
        # The progress of each Job.
        self._succeeded: Counter[WorkloadKey] = Counter()
        self._succeeded_in_input: Counter[WorkloadKey] = Counter()  # pods that were added as Succeeded
        self._done_indexes: dict[WorkloadKey, set[str]] = {}  # completion indexes
        self._evicted: Counter[WorkloadKey] = Counter()
        self._ended: set[WorkloadKey] = set()  # Jobs that have failed, or that had ended in the input
        self._admitted: set[WorkloadKey] = set()  # suspended Jobs that Kueue has resumed
        disruptions.on_eviction = self._count_eviction
        world.listeners.add(self._changed, "Pod", owned=True)
        world.listeners.add(self._changed, *_KINDS)

    # -- work queue ------------------------------------------------------------

    def _changed(self, old: KubeObject | None, new: KubeObject | None) -> None:
        """Queue the workloads that a changed pod or workload affects for reconciliation."""
        item = new if new is not None else old
        if isinstance(item, Pod):
            key = self._owned_pods.parent(item)
            if key is not None:
                self._pod_changed(key, old, new)
                self._enqueue(key)
                kind, owner_key = key
                if kind == "ReplicaSet":
                    self._enqueue_deployment(owner_key)
        elif item is not None and item.kind in _KINDS:
            if new is None:
                self._owned_pods.deleted(item)
            if old is None and isinstance(item, Job):
                self._begin_job(item)
            if isinstance(item, ReplicaSet) and (parent := self._owned_pods.parent(item)) is not None:
                sets = self._replica_sets.setdefault(parent[1], {})
                if new is None:
                    sets.pop(item.key, None)
                else:
                    sets[item.key] = None
                self._enqueue(parent)
            self._enqueue((item.kind, item.key))

    def _enqueue_deployment(self, key: str) -> None:
        """Reconcile the Deployment of a ReplicaSet, if it has one: a rollout waits for pods."""
        item = self._world.objects.get(ReplicaSet, key)
        parent = self._owned_pods.parent(item) if item is not None else None
        if parent is not None:
            self._enqueue(parent)

    def _pod_changed(self, key: WorkloadKey, old: KubeObject | None, new: KubeObject | None) -> None:
        """Record the change of a workload's pod, and count it if it is a Job's pod that has succeeded."""
        self._owned_pods.record_change(key, old, new)
        if key[0] != "Job" or not isinstance(new, Pod) or new.status.phase != "Succeeded":
            return
        if old is None:  # the Job's status may count this pod already
            self._succeeded_in_input[key] += 1
            self._succeeded[key] = max(self._succeeded[key], self._succeeded_in_input[key])
        elif isinstance(old, Pod) and not old.is_terminal:
            self._succeeded[key] += 1
        self._done_indexes.setdefault(key, set()).add(new.metadata.annotations.get(COMPLETION_INDEX, ""))

    def _begin_job(self, job: Job) -> None:
        """Take a new Job's progress from its status, and forget any earlier Job of the same name."""
        key = (job.kind, job.key)
        self._succeeded[key] = job.status.succeeded
        self._succeeded_in_input[key] = self._evicted[key] = 0
        self._done_indexes.pop(key, None)
        self._admitted.discard(key)
        self._ended.discard(key)
        if has_ended(job):
            self._ended.add(key)

    def _count_eviction(self, pod: Pod) -> None:
        """Count an eviction against the pod's Job, and fail the Job if it has run out of retries."""
        key = self._owned_pods.parent(pod)
        if key and key[0] == "Job" and (job := self._world.objects.get(Job, key[1])):
            self._evicted[key] += 1
            if (retries := retries_left(job, pod)) is not None and self._evicted[key] > retries:
                self._ended.add(key)
                self._world.record.note(f"Job {job.key} fails: evictions have used up its retries")

    def _retry_later(self, item: Workload) -> None:
        """Reconcile a workload again after admission rejected one of its pods."""
        if not self._rejected:
            self._world.agenda.after(self._world.delays.retry, self._retry, LATE)
        self._rejected[item.kind, item.key] = None

    def _retry(self) -> None:
        rejected, self._rejected = self._rejected, {}
        for key in rejected:
            self._enqueue(key)

    def _enqueue(self, key: WorkloadKey) -> None:
        self._dirty[key] = None
        if not self._run_is_scheduled:
            self._run_is_scheduled = True
            self._world.agenda.after(0, self._run, LATE)

    def _run(self) -> None:
        """Reconcile the queued workloads, and delete the pods of those that no longer exist."""
        self._run_is_scheduled = False
        dirty, self._dirty = self._dirty, {}
        for kind, key in dirty:
            item = self._world.objects.get(_KINDS[kind], key)
            if item is None:
                for pod in self._owned_pods.orphans((kind, key)):
                    self._disruptions.delete(pod)
            elif isinstance(item, Deployment):
                self._reconcile_deployment(item)
            elif isinstance(item, ReplicaSet):
                self._reconcile_replica_set(item)
            elif isinstance(item, StatefulSet):
                self._reconcile_stateful_set(item)
            else:
                self._reconcile_job(item)

    # -- kinds ------------------------------------------------------------

    def _reconcile_replica_set(self, item: ReplicaSet) -> None:
        active = self._owned_pods.active(item)
        for _ in range(item.spec.replicas - len(active)):
            if not self._owned_pods.create(item, item.spec.template, self._owned_pods.next_name(item)):
                self._retry_later(item)
                return
        surplus = len(active) - item.spec.replicas
        if surplus > 0:
            for pod in sorted(active, key=deletion_rank)[:surplus]:
                self._disruptions.delete(pod)

    def _reconcile_deployment(self, item: Deployment) -> None:
        """Move a Deployment's replicas from its old ReplicaSets to the one for its current template."""
        newest, old_sets = self._replica_sets_of(item)
        if item.spec.paused:
            return
        if item.spec.strategy.type == "Recreate":
            has_old_pods = any(self._owned_pods.pods(replica_set) for replica_set in old_sets)
            for replica_set in old_sets:
                self._resize(replica_set, 0)
            self._resize(newest, newest.spec.replicas if has_old_pods else item.spec.replicas)
        else:
            self._roll_out(item, newest, old_sets)

    def _replica_sets_of(self, item: Deployment) -> tuple[ReplicaSet, list[ReplicaSet]]:
        """Return the ReplicaSet of a Deployment's current template, created if missing, and the others."""
        template = item.spec.template
        revision = template_hash(template)
        keys = self._replica_sets.get(item.key, ())
        sets = [stored for key in keys if (stored := self._world.objects.get(ReplicaSet, key)) is not None]
        by_template = (
            replica_set for replica_set in sets if _same_revision(replica_set.spec.template, template)
        )
        by_name = (replica_set for replica_set in sets if replica_set.name == f"{item.name}-{revision}")
        newest = next(by_template, None) or next(by_name, None)
        if newest is None:
            # The first ReplicaSet starts at full size; a later one grows during the rollout.
            newest = new_replica_set(item, revision, 0 if keys else item.spec.replicas)
            self._world.put(newest)
        return newest, [replica_set for replica_set in sets if replica_set is not newest]

    def _roll_out(self, item: Deployment, newest: ReplicaSet, old_sets: list[ReplicaSet]) -> None:
        """Grow the newest ReplicaSet within maxSurge, and shrink the old ones within maxUnavailable."""
        desired = item.spec.replicas
        max_surge, max_unavailable = rollout_limits(item, desired)
        total = newest.spec.replicas + sum(replica_set.spec.replicas for replica_set in old_sets)
        if newest.spec.replicas > desired:
            self._resize(newest, desired)
        elif newest.spec.replicas < desired:
            allowed_surge = desired + max_surge - total
            if allowed_surge > 0:
                self._resize(newest, min(desired, newest.spec.replicas + allowed_surge))
        # A ReplicaSet that was just shrunk still has its surplus pods, which are about to be deleted.
        available = sum(
            min(self._available(replica_set), replica_set.spec.replicas)
            for replica_set in (newest, *old_sets)
        )
        removable = available - (desired - max_unavailable)
        for replica_set in old_sets:
            # Removing unavailable pods does not reduce availability.
            unready = max(0, replica_set.spec.replicas - self._available(replica_set))
            scale_down = min(replica_set.spec.replicas, unready + max(0, removable))
            removable -= max(0, scale_down - unready)
            if scale_down > 0:
                self._resize(replica_set, replica_set.spec.replicas - scale_down)

    def _available(self, item: ReplicaSet) -> int:
        """Count a ReplicaSet's pods that are running. A bound pod without a phase counts as running."""
        running = (None, "Running")
        return sum(
            bool(pod.spec.node_name) and pod.status.phase in running for pod in self._owned_pods.active(item)
        )

    def _resize(self, item: ReplicaSet, replicas: int) -> None:
        if item.spec.replicas != replicas:
            spec = item.spec.model_copy(update={"replicas": replicas})
            self._world.change(item, item.model_copy(update={"spec": spec}))

    def _reconcile_stateful_set(self, item: StatefulSet) -> None:
        """Create missing pods and delete surplus ones. With OrderedReady, handle one pod at a time."""
        in_order = item.spec.pod_management_policy == "OrderedReady"
        for ordinal in ordinals_of(item):
            name = f"{item.name}-{ordinal}"
            pod = self._world.pod(f"{item.namespace}/{name}")
            if pod is None:
                labels = {
                    "apps.kubernetes.io/pod-index": str(ordinal),
                    "statefulset.kubernetes.io/pod-name": name,
                }
                if not self._owned_pods.create(item, item.spec.template, name, labels):
                    self._retry_later(item)
                    return
            if in_order and (pod is None or pod.is_terminating or pod.status.phase not in (None, "Running")):
                return
        surplus = condemned_pods(item, self._owned_pods.active(item))
        for pod in surplus[:1] if in_order else surplus:
            self._disruptions.delete(pod)

    def _reconcile_job(self, item: Job) -> None:
        """Create or delete pods until as many are active as the Job's parallelism and progress call for."""
        key = (item.kind, item.key)
        spec = item.spec
        active = self._owned_pods.active(item)
        if spec.suspend and any(NEEDS_ADMISSION in pod.metadata.annotations for pod in active):
            self._admitted.add(key)  # Kueue resumes it
        desired = self._desired_pods(item, len(active))
        labels = job_labels(item)
        used_indexes = self._done_indexes.get(key, set()) | {
            p.metadata.annotations.get(COMPLETION_INDEX, "") for p in active
        }
        group = self._pod_groups.of_job(item)
        group_spec = (
            {"scheduling_group": PodSchedulingGroup(pod_group_name=group)} if group is not None else None
        )
        free_indexes = (
            str(index) for index in range(spec.completions or 0) if str(index) not in used_indexes
        )
        for _ in range(desired - len(active)):
            index_labels: dict[str, str] = {}
            if spec.completion_mode == "Indexed":
                index_labels = {COMPLETION_INDEX: next(free_indexes)}
            name = self._owned_pods.next_name(item)
            if not self._owned_pods.create(
                item,
                spec.template,
                name,
                labels={**labels, **index_labels},
                annotations=index_labels,
                spec=group_spec,
            ):
                self._retry_later(item)
                return
        if desired < len(active):
            for pod in active[desired:]:
                self._disruptions.delete(pod)

    def _desired_pods(self, job: Job, n_active: int) -> int:
        """Return how many pods of a Job should be active, given how many are."""
        key, spec = (job.kind, job.key), job.spec
        if (spec.suspend and key not in self._admitted) or key in self._ended:
            return 0
        n_succeeded = self._succeeded[key]
        parallelism = 1 if spec.parallelism is None else spec.parallelism
        if spec.completions is None and spec.parallelism is not None:
            # A work-queue Job starts no further pods once one has succeeded.
            return n_active if n_succeeded else parallelism
        completions = 1 if spec.completions is None else spec.completions
        return min(parallelism, max(completions - n_succeeded, 0))

    # -- calls from other components ------------------------------------------------------------

    def with_status(self, job: Job) -> Job:
        """Return a Job with the number of its pods that have succeeded so far."""
        if not (done := self._succeeded[job.kind, job.key]):
            return job
        return job.model_copy(update={"status": job.status.model_copy(update={"succeeded": done})})

    def scale(self, kind: str, key: str, replicas: int) -> None:
        """Set a workload's replicas, or a Job's parallelism."""
        item = self._world.objects.get(_KINDS[kind], key)
        if item is None:
            self._world.record.write("Skipped", what=f"scale {kind} {key}: not found")
            return
        field = "parallelism" if isinstance(item, Job) else "replicas"
        spec: Any = item.spec
        self._world.change(item, item.model_copy(update={"spec": spec.model_copy(update={field: replicas})}))

    def delete(self, item: KubeObject) -> None:
        """Delete a workload and the objects it owns."""
        if item.kind == "Deployment":
            for key in list(self._replica_sets.get(item.key, ())):
                replica_set = self._world.objects.get(ReplicaSet, key)
                if replica_set is not None:
                    self._world.change(replica_set, None)
        self._world.change(item, None)


def _same_revision(one: PodTemplateSpec, other: PodTemplateSpec) -> bool:
    """Whether two templates are equal apart from the hash label (upstream's EqualIgnoreHash)."""
    return (
        one.spec == other.spec
        and one.metadata.annotations == other.metadata.annotations
        and {**one.metadata.labels, TEMPLATE_HASH: ""} == {**other.metadata.labels, TEMPLATE_HASH: ""}
    )
