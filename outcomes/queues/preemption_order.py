"""Look for an order of a plan's jobs in which their queueing system would make the plan's evictions.

The model lets any placed preemptor justify a victim. Kueue and KAI seek victims only for a job that fits
nowhere, and keep every victim that it does not need. Kueue also reclaims only from a queue that borrows at
that moment. Two orders are tried, so an eviction may be reported although another order explains it.

Sources: kueue pkg/scheduler/preemption; KAI-Scheduler pkg/scheduler/actions/preempt.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from functools import cached_property
from itertools import chain, filterfalse
from typing import TYPE_CHECKING

import numpy as np

from ...framework.cycle.runtime import framework_for
from ...framework.rules.composites import ancestors_of
from ...framework.rules.groups import group_of
from ...framework.rules.queue_preemption import may_evict, queue_class_of
from ...framework.state.state import State
from ...models.kubernetes.queueing import UNQUEUED
from .jobs import Footprint, FreeCapacity, pod_sets, pods_by_job

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from ...framework.definitions.arrays import Ints
    from ...framework.index.cluster import Cluster
    from ...models.managed_jobs import ManagedJob
    from ...models.quota_tree import QuotaUsage


def unexplained_victims(
    cluster: Cluster, placed: Mapping[int, int], victims: Collection[int]
) -> dict[ManagedJob, list[int]]:
    """Return the evicted pods of each job for whose eviction no order is found."""
    evicted = pods_by_job(cluster, (v for v in victims if queue_class_of(cluster, v)))
    if not evicted:
        return {}
    footprints = {
        Footprint(cluster, {v: cluster.pods[v].initial_node for v in pods}): job
        for job, pods in evicted.items()
    }
    jobs = [
        _NewJob(cluster, job, Footprint(cluster, {i: placed[i] for i in pods}))
        for job, pods in pods_by_job(cluster, sorted(placed, key=lambda i: -cluster.pods[i].priority)).items()
    ]
    unmanaged = [
        Footprint(cluster, {i: node})
        for i, node in placed.items()
        if cluster.pods[i].key not in cluster.snapshot.managed_jobs
    ]
    for preemptors_first in (True, False):
        free = FreeCapacity(cluster)
        for footprint in () if preemptors_first else filter(free.holds, unmanaged):
            free.take(footprint)
        if not (left := _admit_all(free, jobs, list(footprints), preemptors_first=preemptors_first)):
            break
    return {footprints[victim]: victim.pods for victim in left}


def _admit_all(
    free: FreeCapacity, jobs: list[_NewJob], victims: list[Footprint], *, preemptors_first: bool
) -> list[Footprint]:
    """Admit jobs for as long as one can start, and return the victims that none of them needed."""
    waiting = list(jobs)
    while victims:
        n_waiting = len(waiting)
        for preempting in (preemptors_first, not preemptors_first):
            for job in sorted(waiting, key=lambda job: job.n_victim_classes):
                fits = job.fits_as_planned(free)
                needed = job.preempt(free, victims) if preempting and not fits else []
                if needed or (fits and not preempting):
                    victims = [victim for victim in victims if victim not in needed]
                    free.take(job.footprint)
                    waiting.remove(job)
        if len(waiting) == n_waiting:
            break
    # Resources do not show which devices a victim frees.
    for job in (job for job in jobs if victims and job.lacks_devices):
        victims = [victim for victim in victims if not (job.may_evict(victim) and job.shares_a_node(victim))]
    return victims


class _NewJob:
    """A job with the pods that the plan places."""

    def __init__(self, cluster: Cluster, job: ManagedJob, footprint: Footprint) -> None:
        self._cluster, self._job, self.footprint = cluster, job, footprint
        self._nodes = set(footprint.nodes.tolist())
        self.n_victim_classes = len((cluster.pods[footprint.pods[0]].pod.spec.queueing or UNQUEUED).preempts)

    def may_evict(self, victim: Footprint) -> bool:
        return may_evict(self._cluster, self.footprint.pods[0], victim.pods[0])

    def shares_a_node(self, victim: Footprint) -> bool:
        return not self._nodes.isdisjoint(victim.nodes.tolist())

    @cached_property
    def lacks_devices(self) -> bool:
        """Whether its system allocates devices, and a pod that claims some fits no node of the input."""
        cluster = self._cluster
        return self._job.checks == "filters" and any(
            not len(framework_for(cluster, i).bindable(State.initial(cluster), i))
            for i in pod_sets(cluster, self.footprint.pods)
            if cluster.pods[i].pod.spec.resource_claims
        )

    def fits_as_planned(self, free: FreeCapacity) -> bool:
        if free.usage.exceeded(self.footprint.quota.items()):
            return False
        return self._job.checks == "quota" or free.holds(self.footprint)

    def preempt(self, free: FreeCapacity, victims: list[Footprint]) -> list[Footprint]:
        """Remove and return the victims that the job needs; none if its system would not evict them."""
        short = [name for name, n in self.footprint.quota.items() if free.usage.exceeded([(name, n)])]
        elsewhere = filterfalse(self.shares_a_node, victims if short else ())
        removed, needed, suffice = [], [], False
        for victim in filter(self.may_evict, chain(filter(self.shares_a_node, victims), elsewhere)):
            free.take(victim, -1)
            removed.append(victim)
            if suffice := self.fits_as_planned(free):
                break
        for victim in reversed(removed):
            free.take(victim)
            if suffice and not self.fits_as_planned(free):
                free.take(victim, -1)
                needed.append(victim)
        if all(self._needs(free, victim) for victim in needed) and self._may_reclaim(
            free.usage, needed, short
        ):
            return needed
        for victim in needed:
            free.take(victim)
        return []

    def _needs(self, free: FreeCapacity, victim: Footprint) -> bool:
        free.take(victim)
        is_needed = self._fits_nowhere(free)
        free.take(victim, -1)
        return is_needed

    def _may_reclaim(self, usage: QuotaUsage, victims: list[Footprint], short: list[str]) -> bool:
        """Whether each other queue and cohort borrowed a contested quota until its last victim left."""
        own = self.footprint.quota
        if self._job.system != "Kueue" or not own:
            return True
        contested = short if short and self._job.checks == "quota" else list(own)
        ancestors = usage.owners(next(iter(own)))
        before = usage.copy()
        by_owner: dict[str, list[Counter[str]]] = defaultdict(list)
        for victim in victims:
            before.charge(victim.quota.items())
            for owner in set(usage.owners(next(iter(victim.quota), ""))).difference(ancestors):
                by_owner[owner].append(victim.quota)
        borrows = any(usage.borrowed(name) + n > 0 for name, n in own.items())
        return not (by_owner and borrows and self._job.reclaims_within_nominal) and all(
            before.n_reclaimable(before.counterparts(owner, contested), jobs) == len(jobs)
            for owner, jobs in by_owner.items()
        )

    def _fits_nowhere(self, free: FreeCapacity) -> bool:
        """Whether the job certainly lacks quota, or nodes in one domain, under every flavor."""
        if self._has_one_flavor and free.usage.exceeded(self.footprint.quota.items()):
            return True
        for domain_of, counts in self._demands:
            possible = np.ones(domain_of.max() + 1, dtype=np.bool_)
            for i, count in counts.items():
                places = count if self._job.checks == "quota" else free.places(i)
                possible &= np.bincount(domain_of, free.nodes_with_quota(i, count) * places) >= count
            if not possible.any():
                return True
        return False

    @cached_property
    def _has_one_flavor(self) -> bool:
        queueings = (self._cluster.pods[i].pod.spec.queueing or UNQUEUED for i in self.footprint.pods)
        return all(len(choice) == 1 for queueing in queueings for choice in queueing.charges)

    @cached_property
    def _demands(self) -> list[tuple[Ints, Counter[int]]]:
        """For the job and each of its groups, the domain of each node and the pod sets that share one."""
        cluster = self._cluster
        members: dict[tuple[int, tuple[str, ...]], list[int]] = defaultdict(list)
        members[-1, ()] = self.footprint.pods
        for i in self.footprint.pods:
            if group := group_of(cluster, i):
                for each in (group, *ancestors_of(cluster, group)):
                    members[each.index, each.topology_keys].append(i)
        demands = []
        for (_, keys), pods in members.items():
            domain_of = np.zeros(cluster.n_nodes, dtype=np.int64)
            for key in keys:
                combined = domain_of * (cluster.n_nodes + 1) + cluster.group_domains(key).ids
                domain_of = np.unique(combined, return_inverse=True)[1]
            demands.append((domain_of, pod_sets(cluster, pods)))
        return demands
