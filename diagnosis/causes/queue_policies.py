"""Find the preemption policy of a Kueue ClusterQueue with which a pending Workload would start."""

from __future__ import annotations

from collections import Counter
from functools import cached_property
from itertools import product
from typing import TYPE_CHECKING, Final

from ...framework.definitions import names
from ...framework.index.quota_charges import charges_on
from ...framework.rules.reclaiming import owners_of
from ...framework.runs.quota_causes import demands, pods_starting_together
from ...instances.other_schedulers.kueue_preemption import KueueJob, PreemptionCandidates
from ...instances.other_schedulers.kueue_quotas import queue_title
from ...models.kubernetes.kueue_queues import BorrowWithinCohort, ClusterQueue
from .facts import fact
from .lift import Lift

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Sequence

    from ...models.kubernetes.kueue_queues import QueuePreemption
    from ...models.pending import Fact
    from .retry import Retry

_WORK_PER_JOB: Final = 10


def _wider_policies(policy: QueuePreemption) -> Iterator[tuple[list[str], QueuePreemption]]:
    """Yield each valid policy that allows at least as much, with its changed settings; the widest last."""
    within = ["", "LowerPriority"] if policy.within_cluster_queue == "Never" else [""]
    reclaim = {"Never": ["", "LowerPriority", "Any"], "LowerPriority": ["", "Any"], "Any": [""]}
    borrowing, unlimited = policy.borrow_within_cohort, BorrowWithinCohort(policy="LowerPriority")
    borrow = {"": borrowing}
    if borrowing.policy == "Never":
        borrow["borrowWithinCohort.policy: LowerPriority"] = borrowing.model_copy(
            update={"policy": "LowerPriority"}
        )
    if borrowing.max_priority_threshold is not None:
        borrow[" and ".join([*list(borrow)[1:], "no borrowWithinCohort.maxPriorityThreshold"])] = unlimited
    for borrows, others, own in product(borrow, reclaim[policy.reclaim_within_cohort], within):
        update = {
            "within_cluster_queue": own or policy.within_cluster_queue,
            "reclaim_within_cohort": others or policy.reclaim_within_cohort,
            "borrow_within_cohort": borrow[borrows],
        }
        if not borrows or update["reclaim_within_cohort"] != "Never":
            settings = own and f"withinClusterQueue: {own}", others and f"reclaimWithinCohort: {others}"
            yield list(filter(None, (*settings, borrows))), policy.model_copy(update=update)


class QueuePolicies:
    """Retries Workloads with the victims that wider policies allow."""

    def __init__(self, retry: Retry) -> None:
        self._retry, self._cluster = retry, retry.cluster
        resources = retry.cluster.snapshot.custom_resources
        self._policies = {
            queue_title(each.name): each.spec.preemption
            for each in resources
            if isinstance(each, ClusterQueue)
        }
        self._victims: dict[Hashable, frozenset[int] | None] = {}

    def against(self, i: int) -> Fact | None:
        """Return the fewest changes of its queue's policy that let pod i's Workload start, if it cannot."""
        cluster = self._cluster
        managed = cluster.snapshot.managed_jobs.get(cluster.pods[i].key)
        if managed is None or managed.is_admitted or not self._policies or not self._admitted:
            return None
        self._retry.budget.spend_on_filters()
        members = pods_starting_together(cluster, i)
        job = self._job(members)
        if (policy := self._policies.get(job.queue)) is None:
            return None
        job.alternative_requests, job.uses_topology = demands(cluster, members), managed.checks != "quota"
        wider = list(_wider_policies(policy))
        if not self._admits(i, job, wider[-1][1]) or self._admits(i, job, policy):
            return None
        wider.sort(key=lambda each: len(each[0]))
        settings = next(settings for settings, each in wider if self._admits(i, job, each))
        return fact("queue-policy", subject=job.queue, constraint=" and ".join(settings))

    def _admits(self, i: int, job: KueueJob, policy: QueuePreemption) -> bool:
        requests = tuple(tuple(request.items()) for request in job.alternative_requests)
        age = job.queued_at if policy.within_cluster_queue.startswith("LowerOr") else None
        key = job.queue, job.priority, requests, job.uses_topology, age, policy
        if key not in self._victims:
            self._victims[key] = self._victims_for_quota(job, policy)
        gone = self._victims[key]
        return gone is not None and self._retry.fits(i, Lift(gone, frozenset({names.QUEUE_QUOTA})))

    def _victims_for_quota(self, job: KueueJob, policy: QueuePreemption) -> frozenset[int] | None:
        """Return the pods that a policy lets a Workload preempt; None if they free too little quota."""
        self._retry.budget.spend(_WORK_PER_JOB * len(self._admitted))
        usage, gone = self._candidates.usage.copy(), list[int]()
        for victim, roots in self._candidates.of(job, policy).items():
            if victim.queue == job.queue or any(
                map(usage.is_borrowed, usage.counterparts(victim.queue, roots))
            ):
                usage.charge(victim.usage.items(), -1)
                gone += self._admitted[victim]
        fits = any(not usage.exceeded(request.items()) for request in job.alternative_requests)
        return frozenset(gone) if fits else None

    @cached_property
    def _candidates(self) -> PreemptionCandidates:
        assert self._retry.state.quotas is not None
        return PreemptionCandidates(list(self._admitted), self._retry.state.quotas.usage)

    @cached_property
    def _admitted(self) -> dict[KueueJob, list[int]]:
        """The Workloads that still run and use quota, with their pods."""
        cluster, state, members = self._cluster, self._retry.state, dict[str, list[int]]()
        for j in cluster.bound if state.quotas else ():
            managed = cluster.snapshot.managed_jobs.get(cluster.pods[j].key)
            if managed and managed.is_admitted and state.node_of[j] >= 0 and not state.terminating[j]:
                members.setdefault(managed.key, []).append(j)
        jobs = {self._job(pods): pods for pods in members.values()}
        for job, pods in jobs.items():
            for j in pods:
                job.usage += Counter(dict(charges_on(cluster, j, int(state.node_of[j]))))
        return {job: pods for job, pods in jobs.items() if job.usage}

    def _job(self, pods: Sequence[int]) -> KueueJob:
        cluster, info = self._cluster, self._cluster.pods[pods[0]]
        priority = cluster.snapshot.managed_jobs[info.key].priority
        created = info.pod.metadata.creation_timestamp or cluster.snapshot.now
        queue = next(iter(owners_of(cluster, info.index)), "")
        priority = info.priority if priority is None else priority
        return KueueJob(queue, priority, [], queued_at=created, reserved_at=created)
