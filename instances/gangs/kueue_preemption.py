"""Find the Workloads that a pending Kueue Workload may preempt, without fair sharing.

Quotas form trees (`models.quota_tree`): the leaves belong to queues, and the inner nodes to *cohorts*, which
are groups of queues. A quota is identified by its name, and its `owner` is the queue or cohort. Usage above
the *nominal* quota is *borrowed*. A *request* maps quota names to amounts.

Victims in the Workload's own queue depend only on the queue's policy. In other queues, Kueue takes candidates
in a fixed order until their queue no longer borrows. Only those are returned, so that every subset of them is
a legal set of victims. Kueue judges borrowing again after each admission; see `LaterVictims`.

Source: kueue pkg/scheduler/preemption/classical.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from functools import cached_property, reduce
from operator import or_
from typing import TYPE_CHECKING

from .queued_jobs import QueuedJob

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence
    from datetime import datetime

    from ...models.kubernetes.kueue_queues import QueuePreemption
    from ...models.quota_tree import QuotaUsage


@dataclass(eq=False, kw_only=True)
class KueueJob(QueuedJob):
    """A Workload, as the preemption rules see it.

    Attributes
    ----------
    created, reserved_at : datetime
        When it was created, and when it got its quota.
    alternative_requests : list of Counter
        If it is pending, its total request for each choice of flavors (kinds of node) and pod count.
    uses_topology : bool
        Whether topology-aware scheduling applies, in which Kueue also checks the capacity of nodes.
    """

    created: datetime
    reserved_at: datetime
    alternative_requests: list[Counter[str]] = field(default_factory=list)
    uses_topology: bool = False

    @cached_property
    def largest_request(self) -> Counter[str]:
        """The most that any alternative requests of each quota."""
        return reduce(or_, self.alternative_requests, Counter())


class PreemptionCandidates:
    """Finds victims among the admitted Workloads, indexed by the root of each quota they use.

    `peak` is the usage if all `pending` Workloads were admitted.
    """

    def __init__(
        self, admitted: Sequence[KueueJob], usage: QuotaUsage, pending: Sequence[KueueJob] = ()
    ) -> None:
        self.usage, self.pending, self.peak = usage, pending, usage.copy()
        for job in pending:
            self.peak.charge(job.largest_request.items())
        self._users: dict[str, list[KueueJob]] = {}
        # Kueue preempts the lowest priority first, and then the most recently admitted.
        in_victim_order = sorted(admitted, key=lambda job: (job.priority, -job.reserved_at.timestamp()))
        self._order = {job: rank for rank, job in enumerate(in_victim_order)}
        for job in admitted:
            for name in job.usage:
                self._users.setdefault(self.root(name), []).append(job)

    def root(self, name: str) -> str:
        """Return the root of a quota's tree; an unknown quota is its own root."""
        return [name, *self.usage.path(name)][-1]

    def of(self, job: KueueJob, policy: QueuePreemption) -> list[KueueJob]:
        """Return the possible victims of a pending Workload."""
        victims = (
            victim
            for request in job.alternative_requests
            for victim in self._victims_for_request(job, policy, request)
        )
        return list(dict.fromkeys(victims))

    def _victims_for_request(
        self, job: KueueJob, policy: QueuePreemption, request: Counter[str]
    ) -> list[KueueJob]:
        """Return the possible victims if the Workload makes one of its alternative requests."""
        if not all(self._may_preempt_for(name, amount, policy) for name, amount in request.items()):
            return []
        candidates = self.users(self.contested_roots(job, request, at_peak=True))
        same_queue = [
            victim
            for victim in candidates
            if victim.queue == job.queue and _allows(policy.within_cluster_queue, job, victim)
        ]
        reclaimable = [
            victim
            for victim in candidates
            if victim.queue != job.queue and _allows(policy.reclaim_within_cohort, job, victim)
        ]
        within_nominal = self._fits_nominal_without(same_queue, request)
        other_queues = self._borrowing_victims(
            job, policy, request, reclaimable, within_nominal=within_nominal
        )
        return [*same_queue, *other_queues]

    def users(self, roots: Collection[str]) -> list[KueueJob]:
        """Return the admitted Workloads in some quota trees, in the order in which Kueue preempts them."""
        users = {user for root in roots for user in self._users.get(root, ())}
        return sorted(users, key=self._order.__getitem__)

    def contested_roots(self, job: KueueJob, request: Counter[str], *, at_peak: bool = False) -> set[str]:
        """Return the roots of the quota trees in which a Workload needs to preempt now, or may need to."""
        exceeded = [name for name, amount in request.items() if self.usage.exceeded([(name, amount)])]
        if job.uses_topology and not exceeded:  # it has enough quota, but may need to free nodes
            return set(map(self.root, request))
        if at_peak:  # which includes its own largest request
            largest = job.largest_request
            exceeded += [
                name for name, n in request.items() if self.peak.exceeded([(name, n - largest[name])])
            ]
        return set(map(self.root, exceeded))

    def _fits_nominal_without(self, victims: list[KueueJob], request: Counter[str]) -> bool:
        """Whether a request fits its queue's nominal quota once some victims in that queue are gone."""
        used, quotas = self.usage.usage, self.usage.quotas
        freed = sum((victim.usage for victim in victims), Counter[str]())
        return all(used[name] - freed[name] + n <= quotas[name].nominal for name, n in request.items())

    def _borrowing_victims(
        self,
        job: KueueJob,
        policy: QueuePreemption,
        request: Counter[str],
        candidates: list[KueueJob],
        *,
        within_nominal: bool,
    ) -> list[KueueJob]:
        """Take candidates of other queues in order, for as long as their queue borrows.

        The Workload may reclaim borrowed quota in three cases: it needs no more than its queue's nominal
        quota (`within_nominal`), it has hierarchical advantage, or `borrowWithinCohort` allows it.
        """
        usage = self.usage
        contested_roots = self.contested_roots(job, request) or self.contested_roots(
            job, request, at_peak=True
        )
        advantaged = self.cohorts_with_advantage(request)
        job_ancestors = {usage.quotas[step].owner for name in request for step in usage.path(name)}
        without_victims = usage.copy()
        victims = []
        for victim in candidates:
            contested_quotas = [name for name in victim.usage if self.root(name) in contested_roots]
            cohort = _cohort_borrowed_from(without_victims, contested_quotas, job_ancestors)
            if cohort is None:
                continue
            if within_nominal or cohort in advantaged or _preempts_while_borrowing(policy, job, victim):
                victims.append(victim)
                without_victims.charge(victim.usage.items(), times=-1)
        return victims

    def _may_preempt_for(self, name: str, amount: int, policy: QueuePreemption) -> bool:
        """Whether the amount requested of one quota still allows the Workload to preempt.

        It does if it fits now, if the queue may preempt while it borrows, or if it is within the queue's
        nominal quota. It also does if it fits the free nominal quota of a cohort other than the root.
        """
        usage = self.usage
        if not usage.exceeded([(name, amount)]) or policy.borrow_within_cohort.policy != "Never":
            return True
        if amount <= usage.quotas[name].nominal:
            return True
        fits_below_root = self._fits_by_level(Counter({name: amount}))[:-1]
        return any(fits_below_root)

    def _fits_by_level(self, request: Counter[str]) -> list[bool]:
        """Return, from the queue up, whether a request fits the nominal quota at each level."""
        usage = self.usage
        levels = []
        for name, amount in request.items():
            fits = []
            remaining = amount
            for step in usage.path(name):
                quota = usage.quotas[step]
                fits.append(usage.usage[step] + remaining <= quota.nominal)
                # Free quota that this level never lends covers part of the request; the parent sees the rest.
                free_unlendable = max(quota.retained - usage.usage[step], 0)
                remaining = max(remaining - free_unlendable, 0)
            levels.append(fits)
        return list(map(all, zip(*levels, strict=True)))

    def cohorts_with_advantage(self, request: Counter[str]) -> set[str]:
        """Return the cohorts in which a request has Kueue's *hierarchical advantage*.

        These are the cohorts above the lowest level at which it fits the nominal quota. The request may
        reclaim quota that others borrow from them, even if its own queue has to borrow.
        """
        fits = self._fits_by_level(request)
        path = [self.usage.quotas[step].owner for step in self.usage.path(next(iter(request)))]
        return set(path[fits.index(True) + 1 :]) if any(fits) else set()


class LaterVictims:
    """Finds a superset of the Workloads of other queues that Kueue reclaims in any order of the round's jobs.

    A victim's queue may first admit more, and so begin to borrow. The preemptor's queue may first lose the
    `evictable` Workloads, and so stop borrowing.
    """

    def __init__(self, candidates: PreemptionCandidates, evictable: Collection[KueueJob]) -> None:
        self._candidates = candidates
        lowest = candidates.usage.copy()
        for job in evictable:
            lowest.charge(job.usage.items(), times=-1)
        self._at_lowest = PreemptionCandidates((), lowest)
        self._demands: dict[str, Counter[int]] = {}  # by quota and priority
        self._n_pending = Counter[str]()  # by root
        for job in candidates.pending:
            self._n_pending.update(set(map(candidates.root, job.largest_request)))
            for name, amount in job.largest_request.items():
                self._demands.setdefault(name, Counter())[job.priority] += amount

    def by_policy(self, job: KueueJob, policy: QueuePreemption) -> list[KueueJob]:
        """Return the Workloads that the policies allow as victims, whoever borrows."""
        if policy.reclaim_within_cohort == policy.within_cluster_queue == "Never":
            return []
        roots = self._candidates.contested_roots(job, job.largest_request, at_peak=True)
        rules = {True: policy.within_cluster_queue, False: policy.reclaim_within_cohort}
        return [v for v in self._candidates.users(roots) if _allows(rules[v.queue == job.queue], job, v)]

    def of(self, job: KueueJob, policy: QueuePreemption) -> list[KueueJob]:
        """Return the victims of a pending Workload; none if no other can change the usage before it."""
        candidates, quotas = self._candidates, self._candidates.usage.quotas
        roots = candidates.contested_roots(job, job.largest_request, at_peak=True)
        if policy.reclaim_within_cohort == "Never" or all(self._n_pending[root] < 2 for root in roots):
            return []
        ancestors = {
            quotas[step].owner for name in job.largest_request for step in candidates.usage.path(name)
        }
        advantaged = set[str]().union(*map(self._at_lowest.cohorts_with_advantage, job.alternative_requests))
        remaining = Counter(candidates.usage.usage)
        victims = []
        for victim in (each for each in self.by_policy(job, policy) if each.queue != job.queue):
            names = [name for name in victim.usage if candidates.root(name) in roots]
            if any(remaining[name] + self._outranking(name, victim) > quotas[name].nominal for name in names):
                cohort = _cohort_borrowed_from(candidates.peak, names, ancestors)
                if cohort and (cohort in advantaged or _preempts_while_borrowing(policy, job, victim)):
                    victims.append(victim)
            remaining.subtract(victim.usage)
        return victims

    def _outranking(self, name: str, victim: KueueJob) -> int:
        """Return the pending demand for a quota that Kueue would not preempt before a victim."""
        return sum(
            n for priority, n in self._demands.get(name, Counter()).items() if priority > victim.priority
        )


def _cohort_borrowed_from(usage: QuotaUsage, victim_quotas: list[str], job_ancestors: set[str]) -> str | None:
    """Return the lowest cohort that a victim shares with the preemptor, if the victim borrows from it.

    It does if its queue, and each cohort below the shared one, is above nominal for one of `victim_quotas`.
    """
    # All quotas of one queue pass through the same cohorts, so their paths to the root run in parallel.
    for quotas_of_level in zip(*map(usage.path, victim_quotas), strict=True):
        owner = usage.quotas[quotas_of_level[0]].owner
        if owner in job_ancestors:
            return owner
        if not any(usage.usage[name] > usage.quotas[name].nominal for name in quotas_of_level):
            break
    return None


def _allows(policy: str, job: KueueJob, victim: KueueJob) -> bool:
    """Whether one of Kueue's preemption policies lets a job preempt a victim."""
    if policy == "LowerOrNewerEqualPriority" and victim.priority == job.priority:
        return job.created < victim.created
    return policy == "Any" or (policy != "Never" and victim.priority < job.priority)


def _preempts_while_borrowing(policy: QueuePreemption, job: KueueJob, victim: KueueJob) -> bool:
    """Whether `borrowWithinCohort` lets a job that must itself borrow preempt a victim."""
    threshold = policy.borrow_within_cohort.max_priority_threshold
    return _allows(policy.borrow_within_cohort.policy, job, victim) and (
        threshold is None or victim.priority <= threshold
    )
