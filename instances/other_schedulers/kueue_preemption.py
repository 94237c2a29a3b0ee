"""Find the Workloads that a pending Kueue Workload may preempt, without fair sharing.

Quotas form trees (`models.quota_tree`): the leaves belong to queues, and the inner nodes to *cohorts*, which
are groups of queues. A quota is identified by its name, and its `owner` is the queue or cohort. Usage above
the *nominal* quota is *borrowed*. A *request* maps quota names to amounts.

Every Workload that the queue's policies allow is returned, not only those that Kueue tries first. The solver
keeps other queues from losing more than they borrow (`framework.rules.reclaiming`). Kueue judges borrowing
again after each admission; see `LaterVictims`.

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
    from collections.abc import Collection, Iterator, Sequence
    from datetime import datetime

    from ...models.kubernetes.kueue_queues import QueuePreemption
    from ...models.quota_tree import QuotaUsage


@dataclass(eq=False, kw_only=True)
class KueueJob(QueuedJob):
    """A Workload, as the preemption rules see it.

    Attributes
    ----------
    queued_at, reserved_at : datetime
        When it joined the queue, and when it got its quota.
    alternative_requests : list of Counter
        If it is pending, its total request for each choice of flavors (kinds of node) and pod count.
    uses_topology : bool
        Whether topology-aware scheduling applies, in which Kueue also checks the capacity of nodes.
    node_flavors : set of str
        If it is admitted, the flavors to which its nodes belong.
    """

    queued_at: datetime
    reserved_at: datetime
    alternative_requests: list[Counter[str]] = field(default_factory=list)
    uses_topology: bool = False
    node_flavors: set[str] = field(default_factory=set)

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
        self._on_flavor: dict[str, list[KueueJob]] = {}
        for job in admitted:
            for name in job.usage:
                self._users.setdefault(usage.root(name), []).append(job)
            for flavor in job.node_flavors:
                self._on_flavor.setdefault(flavor, []).append(job)

    def of(self, job: KueueJob, policy: QueuePreemption) -> dict[KueueJob, set[str]]:
        """Return a pending Workload's possible victims, with the contested roots of those in other queues."""
        victims: dict[KueueJob, set[str]] = {}
        if policy.reclaim_within_cohort == policy.within_cluster_queue == "Never":
            return victims
        for request in job.alternative_requests:
            for victim, roots in self._victims_for_request(job, policy, request):
                victims.setdefault(victim, set()).update(roots)
        return victims

    def _victims_for_request(
        self, job: KueueJob, policy: QueuePreemption, request: Counter[str]
    ) -> Iterator[tuple[KueueJob, set[str]]]:
        """Yield the possible victims if the Workload makes one of its alternative requests.

        It may reclaim borrowed quota in three cases: it needs no more than its queue's nominal quota, it has
        hierarchical advantage, or `borrowWithinCohort` allows it.
        """
        if not all(self._may_preempt_for(name, amount, policy) for name, amount in request.items()):
            return
        at_peak = self.contested_roots(job, request, at_peak=True)
        candidates = self.allowed(job, policy, at_peak)
        same_queue = [victim for victim in candidates if victim.queue == job.queue]
        yield from ((victim, set()) for victim in same_queue)
        within_nominal = self._fits_nominal_without(same_queue, request)
        roots = self.contested_roots(job, request) or at_peak
        advantaged = self.cohorts_with_advantage(request)
        ancestors = set(self.usage.owners(next(iter(request))))
        for victim in candidates if roots == at_peak else self.allowed(job, policy, roots):
            cohort = victim.queue != job.queue and _cohort_borrowed_from(self.usage, victim, roots, ancestors)
            if cohort and (
                within_nominal or cohort in advantaged or _preempts_while_borrowing(policy, job, victim)
            ):
                yield victim, roots

    def allowed(self, job: KueueJob, policy: QueuePreemption, roots: Collection[str]) -> list[KueueJob]:
        """Return the Workloads that the policies allow as victims, whoever borrows, in Kueue's order.

        They use one of the contested quotas or, with a topology, a node of its flavor.
        """
        users = {user for root in roots for user in self._users.get(root, ())}
        for root in roots if job.uses_topology else ():
            users.update(self._on_flavor.get(self.usage.quotas[root].flavor, ()))
        rules = {True: policy.within_cluster_queue, False: policy.reclaim_within_cohort}
        victims = (user for user in users if _allows(rules[user.queue == job.queue], job, user))
        return sorted(victims, key=self._order.__getitem__)

    def contested_roots(self, job: KueueJob, request: Counter[str], *, at_peak: bool = False) -> set[str]:
        """Return the roots of the quota trees in which a Workload needs to preempt now, or may need to."""
        if job.uses_topology:  # whichever quota it lacks, it may need to free nodes
            return set(map(self.usage.root, request))
        exceeded = [name for name, amount in request.items() if self.usage.exceeded([(name, amount)])]
        if at_peak:  # which includes its own largest request
            largest = job.largest_request
            exceeded += [
                name for name, n in request.items() if self.peak.exceeded([(name, n - largest[name])])
            ]
        return set(map(self.usage.root, exceeded))

    def _fits_nominal_without(self, victims: list[KueueJob], request: Counter[str]) -> bool:
        """Whether a request fits its queue's nominal quota once some victims in that queue are gone."""
        used, quotas = self.usage.usage, self.usage.quotas
        freed = sum((victim.usage for victim in victims), Counter[str]())
        return all(used[name] - freed[name] + n <= quotas[name].nominal for name, n in request.items())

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
        path = self.usage.owners(next(iter(request)))
        return set(path[fits.index(True) + 1 :]) if any(fits) else set()


class LaterVictims:
    """Finds a superset of the Workloads of other queues that Kueue reclaims in any order of the round's jobs.

    A victim's queue may first admit more, and so begin to borrow. The preemptor's queue may first lose the
    `evictable` Workloads, and so stop borrowing.
    """

    def __init__(self, candidates: PreemptionCandidates, evictable: Collection[KueueJob]) -> None:
        self._candidates = candidates
        self._at_lowest = PreemptionCandidates((), candidates.usage.without(job.usage for job in evictable))
        self._demands: dict[str, Counter[int]] = {}  # by quota and priority
        self._n_pending = Counter[str]()  # by root
        for job in candidates.pending:
            self._n_pending.update(set(map(candidates.usage.root, job.largest_request)))
            for name, amount in job.largest_request.items():
                self._demands.setdefault(name, Counter())[job.priority] += amount

    def by_policy(self, job: KueueJob, policy: QueuePreemption) -> list[KueueJob]:
        """Return the Workloads that the policies allow as victims, whoever borrows."""
        if policy.reclaim_within_cohort == policy.within_cluster_queue == "Never":
            return []
        candidates = self._candidates
        roots = candidates.contested_roots(job, job.largest_request, at_peak=True)
        trees = {candidates.usage.quotas[root].owner for root in roots}
        return [
            victim
            for victim in candidates.allowed(job, policy, roots)
            if not trees.isdisjoint(_owners(candidates.usage, victim))
        ]

    def of(self, job: KueueJob, policy: QueuePreemption) -> list[KueueJob]:
        """Return the victims of a pending Workload; none if no other can change the usage before it."""
        candidates, quotas = self._candidates, self._candidates.usage.quotas
        roots = candidates.contested_roots(job, job.largest_request, at_peak=True)
        if policy.reclaim_within_cohort == "Never" or all(self._n_pending[root] < 2 for root in roots):
            return []
        ancestors = set(candidates.usage.owners(next(iter(job.largest_request))))
        advantaged = set[str]().union(*map(self._at_lowest.cohorts_with_advantage, job.alternative_requests))
        remaining = Counter(candidates.usage.usage)
        victims = []
        for victim in (each for each in self.by_policy(job, policy) if each.queue != job.queue):
            if not any(candidates.usage.root(name) in roots for name in victim.usage):
                continue  # Kueue never tries it
            names = candidates.usage.counterparts(victim.queue, roots)
            if any(remaining[name] + self._outranking(name, victim) > quotas[name].nominal for name in names):
                cohort = _cohort_borrowed_from(candidates.peak, victim, roots, ancestors)
                if cohort and (cohort in advantaged or _preempts_while_borrowing(policy, job, victim)):
                    victims.append(victim)
            remaining.subtract(victim.usage)
        return victims

    def exceed_borrowing(self, job: KueueJob, victims: Sequence[KueueJob]) -> bool:
        """Whether some victims of a Workload are more than a queue or cohort borrows in the input."""
        usage = self._candidates.usage
        ancestors = {owner for name in job.largest_request for owner in usage.owners(name)}
        by_owner: dict[str, list[Counter[str]]] = {}
        for victim in victims:
            for owner in set(_owners(usage, victim)) - ancestors:
                by_owner.setdefault(owner, []).append(victim.usage)
        for request in job.alternative_requests:
            roots = self._candidates.contested_roots(job, request)
            roots = roots or self._candidates.contested_roots(job, request, at_peak=True)
            for owner, jobs in by_owner.items():
                users = [each for each in jobs if not roots.isdisjoint(map(usage.root, each))]
                if usage.n_reclaimable(usage.counterparts(owner, roots), users) < len(users):
                    return True
        return False

    def _outranking(self, name: str, victim: KueueJob) -> int:
        """Return the pending demand for a quota that Kueue would not preempt before a victim."""
        return sum(
            n for priority, n in self._demands.get(name, Counter()).items() if priority > victim.priority
        )


def _owners(usage: QuotaUsage, job: KueueJob) -> list[str]:
    """Return an admitted Workload's queue and the cohorts above it; empty if it uses no quota."""
    return usage.owners(next(iter(job.usage), ""))


def _cohort_borrowed_from(
    usage: QuotaUsage, victim: KueueJob, roots: Collection[str], job_ancestors: set[str]
) -> str | None:
    """Return the lowest cohort that a victim shares with the preemptor, if the victim borrows from it.

    It does if its queue, and each cohort below the shared one, is above nominal in one of some quota trees.
    """
    for owner in _owners(usage, victim):
        if owner in job_ancestors:
            return owner
        if not any(map(usage.is_borrowed, usage.counterparts(owner, roots))):
            break
    return None


def _allows(policy: str, job: KueueJob, victim: KueueJob) -> bool:
    """Whether one of Kueue's preemption policies lets a job preempt a victim."""
    if policy == "LowerOrNewerEqualPriority" and victim.priority == job.priority:
        return job.queued_at < victim.queued_at
    return policy == "Any" or (policy != "Never" and victim.priority < job.priority)


def _preempts_while_borrowing(policy: QueuePreemption, job: KueueJob, victim: KueueJob) -> bool:
    """Whether `borrowWithinCohort` lets a job that must itself borrow preempt a victim."""
    threshold = policy.borrow_within_cohort.max_priority_threshold
    return _allows(policy.borrow_within_cohort.policy, job, victim) and (
        threshold is None or victim.priority <= threshold
    )
