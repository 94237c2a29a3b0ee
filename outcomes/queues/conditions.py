"""The conditions that follow from a best plan's placements and victims (docs/gangs.md, "Quotas")."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Final

from ...framework.rules.queue_preemption import queue_class_of
from ...models.plan_model import VerdictCondition
from .jobs import allowed_nodes, pods_by_job
from .partial_starts import partly_starting_pods
from .preemption_order import unexplained_victims

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping

    from ...framework.index.cluster import Cluster

STARTS_IN_PART: Final = "not modelled: Kueue may admit a job of which only some pods find a node"


def with_queue_conditions(
    conditions: tuple[VerdictCondition, ...],
    cluster: Cluster,
    placed: Mapping[int, int],
    victims: Collection[int],
) -> tuple[VerdictCondition, ...]:
    """Add the ways in which another system may beat a plan, or refuse its evictions."""
    if not cluster.snapshot.managed_jobs:
        return conditions
    pods_by_cause: dict[str, list[int]] = defaultdict(list)
    for job, pods in unexplained_victims(cluster, placed, victims).items():
        pods_by_cause[f"not modelled: {job.system} evicts only for a job that does not fit otherwise"] += pods
    if victims or any(i not in placed for i in cluster.pending):
        for job, pods in pods_by_job(cluster, cluster.pending).items():
            if job.more_victims:
                pods_by_cause[job.more_victims] += pods
        if pods := partly_starting_pods(cluster, placed):
            pods_by_cause[STARTS_IN_PART] = pods
        for cause, pods in _own_evictions(cluster, placed, victims):
            pods_by_cause[cause] += pods
    keys = {item.cause: item.pods for item in conditions}
    for cause, pods in pods_by_cause.items():
        keys[cause] = tuple(dict.fromkeys((*keys.get(cause, ()), *(cluster.pods[i].key for i in pods))))
    return tuple(VerdictCondition(cause=cause, pods=each) for cause, each in keys.items())


def _own_evictions(
    cluster: Cluster, placed: Mapping[int, int], victims: Collection[int]
) -> Iterator[tuple[str, list[int]]]:
    """Yield the cause and pods of each job whose eviction without a preemptor could beat a plan."""
    jobs = pods_by_job(cluster, range(len(cluster.pods)))
    jobs = {job: pods for job, pods in jobs.items() if job.own_eviction}
    if not jobs:
        return
    members = {i for pods in jobs.values() for i in pods}  # once requeued, they may get other nodes
    may_place_more = any(
        i in members or allowed_nodes(cluster, i).any() for i in cluster.pending if i not in placed
    )
    queueings = (cluster.pods[i].pod.spec.queueing for i in placed)
    preemptible = {name for each in queueings if each for name in each.preempts}
    for job, pods in jobs.items():
        # If only the victims could improve, the bounds cover each job that a placed pod may preempt.
        is_covered = not job.reserved and all(queue_class_of(cluster, i) in preemptible for i in pods)
        if may_place_more or (victims and not is_covered):
            yield job.own_eviction, pods
