"""The pods that go with deleted ones, whether those are evicted, preempted or lost with their node.

Sources: kubernetes pkg/controller/job; kubernetes-sigs/jobset pkg/controllers/failure_policy.go;
kubernetes-sigs/lws pkg/controllers/pod_controller.go; volcano pkg/controllers/job/state.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Container, Iterable
from functools import partial
from itertools import chain
from typing import NamedTuple

from ..kubernetes import controllers
from ..kubernetes.custom import CustomResource
from ..kubernetes.pod import Pod
from ..kubernetes.workload_units import workload_units
from ..snapshot import Snapshot
from . import jobs
from .owners import Owners, is_built_in, once_per_workload, owner_key, with_spec, with_status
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
    blocked : dict
        Restarted pods that are not recreated until at most this many pods of their group are stuck.
    resources : list
        The operators' objects that have used a restart, as they are afterwards.
    """

    restarted: set[str]
    ended: set[str]
    failed_indexes: set[str]
    blocked: dict[str, int]
    resources: list[CustomResource]


class Deletions:
    """Follows the deletions in a cluster, and records them in the status of the Jobs in `owners`.

    `update_job` replaces a Job there; a caller that stores Jobs elsewhere too supplies its own.
    """

    def __init__(
        self,
        owners: Owners,
        resources: Collection[CustomResource],
        pods: Iterable[Pod] = (),
        update_job: Callable[[controllers.Job, controllers.Job], None] | None = None,
    ) -> None:
        self._owners = owners
        self._resources = resources
        self._update_job = update_job or owners.record_change
        self.index_failures: dict[str, Counter[str]] = defaultdict(Counter)  # by Job key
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
        will_stick: Callable[[Pod], bool] = lambda _pod: False,
    ) -> DeletionEffects:
        """Count the deletion of some pods, and return its effects.

        `disruption` is as in `after_deletion`. `stuck` are the keys of pods that stay Terminating and so
        keep their places: they have not failed yet, and block the restart of their groups. The workers of a
        stuck leader keep running, because the garbage collector deletes them only once it is gone.
        `will_stick` tells whether another pod would be stuck too once its group deletes it.
        """
        owners = self._owners
        deleted = list(filter(owners.holds_place, deleted))
        effects, failed_jobs = DeletionEffects(set(), set(), set(), {}, []), set()
        for pod in deleted:
            if (job := owners.of(pod)) and isinstance(job, controllers.Job) and pod.key not in stuck:
                if preemption and (job.spec.suspend or pod.spec.queueing):
                    continue  # a queue preempts a Job by suspending it
                if pod.is_terminating and jobs.has_ended(job):
                    continue  # the Job itself has deleted it
                updated = jobs.after_deletion(job, pod, self.index_failures[job.key], disruption=disruption)
                self._update_job(job, updated)
                if jobs.has_ended(updated):
                    failed_jobs.add(owner_key(pod))
                elif updated.status.failed_indexes != job.status.failed_indexes:
                    effects.failed_indexes.add(pod.key)
        if not failed_jobs and not any(map(self._may_restart_others, deleted)):
            return effects  # without a pass over the other pods of a large Job
        pods = self._related(deleted)
        restarts = restarts_among(pods, owners, self._resources)
        failed_jobs.update(owner_key(pod) for pod in deleted if pod.key in restarts.ends_job)
        lost = {pod.key for pod in deleted if not owners.is_replaced(pod)}  # the pods that they own end too
        effects.ended.update(
            pod.key for pod in pods if owner_key(pod) in failed_jobs or owners.leader_of(pod) in lost
        )
        # A failed Job restarts its unit, such as a JobSet, with new Jobs; without restarts, the unit fails.
        for unit in workload_units(pods, self._resources) if failed_jobs else ():
            keys = {pod.key for pod in unit.pods}
            if not unit.kind_spec.restarts_together or keys.isdisjoint(effects.ended):
                continue
            if unit.restarts_together:
                effects.ended.difference_update(keys)
                effects.restarted.update(keys)
                effects.failed_indexes.difference_update(keys)
                if unit.workload and (left := unit.workload.spec.restarts_left):
                    effects.resources.append(
                        with_spec(unit.workload, restarts_left=left - 1, restarts_together=left > 1)
                    )
            else:
                effects.ended.update(keys)
            for job in {
                each.key: each for each in map(owners.of, unit.pods) if isinstance(each, controllers.Job)
            }.values():
                restarted = job.model_copy(update={"status": controllers.JobStatus()})
                self._update_job(job, restarted if unit.restarts_together else jobs.as_failed(job))
                self.index_failures.pop(job.key, None)
        stuck_leaders = {key for key in map(owners.leader_of, pods) if key in stuck}
        keys = {pod.key for pod in deleted} - stuck_leaders - lost
        for retried in {each.key: each for each in map(restarts.retried.get, sorted(keys)) if each}.values():
            effects.resources.append(with_status(retried, retry_count=retried.status.retry_count + 1))
        unending = {pod.key for pod in pods if pod.key in stuck or will_stick(pod)}
        for group, key in {restarts.restarted_with.get(key, ()): key for key in keys}.items():
            tolerated = restarts.retried[key].spec.spare_pods if key in restarts.retried else 0
            if len(unending.intersection(group)) > tolerated:
                effects.blocked.update(dict.fromkeys(group, tolerated))
        while keys:  # a pod that restarts may own others
            groups = {restarts.restarted_with.get(key, ()) for key in keys}
            keys = {key for group in groups for key in group} - effects.restarted - effects.ended
            effects.restarted.update(keys)
        return effects


def deleted_with_victims(snapshot: Snapshot, victims: Collection[str]) -> list[str]:
    """Return the other pods that controllers delete after the preemption of some pods, by key."""
    if not victims:
        return []
    deleted = snapshot.pods_named(victims)
    owners = Owners(snapshot)
    # Without a scope of its own, a victim takes others with it only as their leader.
    if not any(map(once_per_workload(partial(restart_scope, owners)), deleted)) and not any(
        owner.kind == "Pod"
        for item in chain(owners.workloads.values(), snapshot.pods)
        for owner in item.metadata.owner_references
    ):
        return []
    namespaces = {pod.metadata.namespace for pod in deleted}
    pods = (pod for pod in snapshot.pods if pod.metadata.namespace in namespaces)
    effects = Deletions(owners, snapshot.custom_resources, pods).record(deleted, preemption=True)
    return sorted((effects.restarted | effects.ended).difference(victims))
