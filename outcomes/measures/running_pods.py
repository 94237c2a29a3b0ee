"""Count the pods that run after the compared plans, which placements and evictions decide together."""

from collections import Counter
from collections.abc import Iterable

from ...framework.index.cluster import Cluster
from ...models.plan import Plan, RunningPods


def running_pods(
    cluster: Cluster, optimal: Plan, greedy: Plan, equal_rights: Plan | None = None, *, by_job: bool = True
) -> tuple[RunningPods, ...]:
    """Return the counts of each priority, highest first. Terminating pods do not count.

    With `by_job`, a running pod of a queued job counts under the job's priority, as its pending pods do.
    """
    priorities = {info.key: info.priority for info in cluster.pods if not info.terminating}
    bound = {cluster.pods[i].key for i in cluster.bound}
    for key, job in cluster.snapshot.managed_jobs.items():
        if by_job and job.priority is not None and key in bound and key in priorities:
            priorities[key] = job.priority

    def counts(keys: Iterable[str]) -> Counter[int]:
        return Counter(priorities[key] for key in keys if key in priorities)

    before = counts(bound)
    best, baseline, equal = (
        counts(bound.union(plan.placed()) - {item.pod for item in plan.evictions})
        for plan in (optimal, greedy, equal_rights or greedy)
    )
    return tuple(
        RunningPods(
            priority=p,
            before=before[p],
            optimal=best[p],
            greedy=baseline[p],
            equal_rights=equal[p] if equal_rights else None,
        )
        for p in sorted(set(priorities.values()), reverse=True)
    )
