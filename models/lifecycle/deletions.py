"""The pods that go with deleted ones, whether those are evicted, preempted or lost with their node.

Sources: kubernetes pkg/controller/job; kubernetes-sigs/jobset pkg/controllers/failure_policy.go.
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Container, Iterable
from typing import NamedTuple

from ..kubernetes.controllers import Job
from ..kubernetes.custom import CustomResource
from ..kubernetes.pod import Pod
from ..kubernetes.workload_units import workload_units
from ..plan import Plan
from ..snapshot import Snapshot
from .jobs import fails_index, job_retries_left
from .owners import Owners, is_built_in, owner_key
from .restarts import restart_scope, restarts_among


class DeletionEffects(NamedTuple):
    """The effects of some deletions, as pod keys. Each set may include the deleted pods themselves.

    Attributes
    ----------
    restarted : set
        Pods that are deleted and recreated.
    ended : set
        The pods of jobs that fail, which are deleted and not replaced.
    failed_indexes : set
        Pods that are not replaced, although the other indexes of their Job continue.
    """

    restarted: set[str]
    ended: set[str]
    failed_indexes: set[str]


class Deletions:
    """Follows the deletions in a cluster. `failures` counts the retries that they use, by Job key."""

    def __init__(
        self, owners: Owners, resources: Collection[CustomResource], pods: Iterable[Pod] = ()
    ) -> None:
        self._owners = owners
        self._resources = resources
        self.failures: Counter[str] = Counter()
        self._pods_by_scope: dict[str, dict[str, Pod]] = defaultdict(dict)
        scopes: dict[object, str] = {}  # replicas share theirs
        for pod in pods:
            if (replica_key := pod.metadata.replica_key) not in scopes:
                scopes[replica_key] = restart_scope(owners, pod)
            if scope := scopes[replica_key]:
                self._pods_by_scope[scope][pod.key] = pod

    def pod_changed(self, old: Pod | None, new: Pod | None) -> None:
        """Follow the addition, update or removal of a pod."""
        if old is not None:
            self._pods_by_scope.get(restart_scope(self._owners, old), {}).pop(old.key, None)
        if new is not None and (scope := restart_scope(self._owners, new)):
            self._pods_by_scope[scope][new.key] = new

    def _may_restart_others(self, pod: Pod) -> bool:
        owner = pod.metadata.controller
        is_in_job = owner is not None and owner.kind == "Job" and is_built_in(owner)
        return pod.key in self._pods_by_scope or (not is_in_job and bool(restart_scope(self._owners, pod)))

    def _related(self, pods: Collection[Pod]) -> list[Pod]:
        """Return some pods, with those that they own or share a group with."""
        related = {pod.key: pod for pod in pods}
        scopes = [*related, *dict.fromkeys(restart_scope(self._owners, pod) for pod in pods)]
        while scopes:
            for key, pod in self._pods_by_scope.get(scopes.pop(), {}).items():
                if key not in related and self._owners.holds_place(pod):
                    related[key] = pod
                    scopes.append(key)
        return list(related.values())

    def record(
        self,
        deleted: Iterable[Pod],
        *,
        disruption: bool = True,
        preemption: bool = False,
        stuck: Container[str] = (),
    ) -> DeletionEffects:
        """Count the deletion of some pods, and return its effects.

        `disruption` is as in `retries_left`. `stuck` are the keys of pods that stay Terminating and so keep
        their places: they restart their groups, but have not failed yet.
        """
        owners = self._owners
        deleted = list(filter(owners.holds_place, deleted))
        effects, failed_jobs = DeletionEffects(set(), set(), set()), set()
        for pod in deleted:
            if isinstance(job := owners.of(pod), Job) and pod.key not in stuck:
                if preemption and (job.spec.suspend or pod.spec.queueing):
                    continue  # a queue preempts a Job by suspending it
                retries = job_retries_left(job, disruption=disruption)
                self.failures[job.key] += retries is not None
                if retries is not None and self.failures[job.key] > retries:
                    failed_jobs.add(owner_key(pod))
                elif fails_index(job, pod, disruption=disruption):
                    effects.failed_indexes.add(pod.key)
        if not failed_jobs and not any(map(self._may_restart_others, deleted)):
            return effects  # without a pass over the other pods of a large Job
        pods = self._related(deleted)
        restarts = restarts_among(pods, owners, self._resources)
        failed_jobs.update(owner_key(pod) for pod in deleted if pod.key in restarts.ends_job)
        effects.ended.update(pod.key for pod in pods if owner_key(pod) in failed_jobs)
        # A failed Job restarts its unit, such as a JobSet, with new Jobs; without restarts, the unit fails.
        for unit in workload_units(pods, self._resources) if failed_jobs else ():
            keys = {pod.key for pod in unit.pods}
            if not unit.kind_spec.restarts_together or keys.isdisjoint(effects.ended):
                continue
            if unit.restarts_together:
                effects.ended.difference_update(keys)
                effects.restarted.update(keys)
                for pod in unit.pods:
                    self.failures.pop(owner_key(pod)[1], None)
            else:
                effects.ended.update(keys)
        keys = {pod.key for pod in deleted}
        while keys:  # a pod that restarts may own others
            groups = {restarts.restarted_with.get(key, ()) for key in keys}
            keys = {key for group in groups for key in group} - effects.restarted - effects.ended
            effects.restarted.update(keys)
        return effects


def deleted_with_victims(snapshot: Snapshot, plan: Plan) -> list[str]:
    """Return the other pods that controllers delete after a plan has preempted its victims."""
    victims = {item.pod for item in plan.evictions}
    if not victims:
        return []
    deleted = [pod for pod in snapshot.pods if pod.key in victims]
    namespaces = {pod.namespace for pod in deleted}
    pods = (pod for pod in snapshot.pods if pod.namespace in namespaces)
    effects = Deletions(Owners(snapshot), snapshot.custom_resources, pods).record(deleted, preemption=True)
    return sorted((effects.restarted | effects.ended).difference(victims))
