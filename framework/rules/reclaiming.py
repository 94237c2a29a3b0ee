"""Kueue takes quota back from a queue or cohort only while that borrows.

A victim is *reclaimed* from its queue, or from a cohort above it, if no pod that is placed below that *owner*
may preempt it. The jobs reclaimed from one owner must have an order in which, before each eviction, the owner
is above its nominal quota of a contested resource. Usage only falls, so it suffices to test the last job.
Usage is that of the input, less these jobs.

Source: kueue pkg/scheduler/preemption/classical, `candidateIsValid`.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import TYPE_CHECKING, NamedTuple

from ...models.kubernetes.queueing import UNQUEUED
from ...models.lazy_dataclass import dataclass
from ...models.quota_tree import QuotaUsage
from ..index.caches import Dependency, cached
from ..index.quota_charges import charges_on, is_charged
from ..state.state import QuotaState
from .eviction_units import unit_group
from .queue_preemption import pods_with_queue_class, queue_class_of

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator

    from ..index.cluster import Cluster


class RunningJob(NamedTuple):
    """Pods that are evicted together, their victim class, and the amounts that they free, by quota name."""

    pods: tuple[int, ...]
    victim_class: str
    amounts: Counter[str]


@dataclass(frozen=True, eq=False)
class ReclaimLimit:
    """Some jobs of one queue or cohort, which are reclaimed only while one of its `quotas` is borrowed."""

    owner: str
    quotas: tuple[str, ...]
    jobs: tuple[RunningJob, ...]


@cached(Dependency.PODS, any_queue=True)
def initial_usage(cluster: Cluster) -> QuotaUsage:
    """Return the usage of each quota in the input; shared."""
    if not cluster.snapshot.quotas:
        return QuotaUsage(())
    state = QuotaState(cluster)
    state.start(cluster)
    return state.usage


@cached(Dependency.PODS, any_queue=True)
def reclaim_limits(cluster: Cluster) -> tuple[ReclaimLimit, ...]:
    """Return a limit for each owner and set of contested quotas, unless all its jobs may be reclaimed."""
    by_owner: dict[str, list[tuple[frozenset[str], RunningJob]]] = defaultdict(list)
    for contested, job in _reclaimable_jobs(cluster):
        for owner in initial_usage(cluster).owners(next(iter(job.amounts), ""))[:-1]:  # a root never borrows
            by_owner[owner].append((contested, job))
    limits = []
    for owner, entries in by_owner.items():
        usage = initial_usage(cluster)
        for contested in dict.fromkeys(roots for roots, _ in entries):
            jobs = tuple(job for roots, job in entries if roots <= contested)
            quotas = tuple(filter(usage.is_borrowed, usage.counterparts(owner, sorted(contested))))
            remaining = usage.without(job.amounts for job in jobs)
            if not any(map(remaining.is_borrowed, quotas)):
                limits.append(ReclaimLimit(owner, quotas, jobs))
    return tuple(limits)


def _reclaimable_jobs(cluster: Cluster) -> Iterator[tuple[frozenset[str], RunningJob]]:
    """Yield each running job that another queue may preempt, with the roots of its contested quotas."""
    for i in pods_with_queue_class(cluster):
        contested = (cluster.pods[i].pod.spec.queueing or UNQUEUED).contested
        unit = unit_group(cluster, i)
        pods = tuple(unit.evicted_together) if unit else (i,)
        if contested and i == pods[0] and cluster.pods[i].initial_node >= 0:
            amounts = Counter[str]()
            for pod in (pod for pod in pods if is_charged(cluster, pod)):
                amounts.update(dict(charges_on(cluster, pod, cluster.pods[pod].initial_node)))
            yield frozenset(contested), RunningJob(pods, queue_class_of(cluster, i), amounts)


def owners_of(cluster: Cluster, i: int) -> list[str]:
    """Return the queue to which a pod is charged, and the cohorts above it; empty if it uses no quota."""
    charges = (cluster.pods[i].pod.spec.queueing or UNQUEUED).charges
    names = (name for choice in charges for charge in choice for name, _ in charge.amounts)
    return initial_usage(cluster).owners(next(names, ""))


def classes_preempted_within(cluster: Cluster, pods: Iterable[int]) -> dict[str, set[str]]:
    """Return, for each queue and cohort, the victim classes that some of its `pods` may preempt."""
    classes: dict[str, set[str]] = defaultdict(set)
    for i in {cluster.pods[i].cls: i for i in pods}.values():
        if preempts := (cluster.pods[i].pod.spec.queueing or UNQUEUED).preempts:
            for owner in owners_of(cluster, i):
                classes[owner].update(preempts)
    return classes


def excess_victims(cluster: Cluster, placed: Iterable[int], victims: Collection[int]) -> dict[int, str]:
    """Return victims that must stay for a plan to keep every limit, with the owner that no longer borrows.

    The result is empty exactly if the plan keeps the limits. Jobs of lower priority are reclaimed first.
    """
    limits = reclaim_limits(cluster) if victims and cluster.snapshot.quotas else ()
    if not limits:
        return {}
    usage, own_classes = initial_usage(cluster), classes_preempted_within(cluster, placed)
    evicted = set(victims)
    excess: dict[int, str] = {}
    for limit in limits:
        reclaimed = [
            job
            for job in limit.jobs
            if job.pods[0] in evicted and job.victim_class not in own_classes[limit.owner]
        ]
        reclaimed.sort(key=lambda job: cluster.pods[job.pods[0]].priority)
        n_legal = usage.n_reclaimable(limit.quotas, [job.amounts for job in reclaimed])
        excess |= {pod: limit.owner for job in reclaimed[n_legal:] for pod in job.pods}
    return excess
