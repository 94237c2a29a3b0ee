"""How many more evictions PodDisruptionBudgets, Jobs and quotas allow, derived from a state alone.

A pod moves by being evicted and then replaced by a new pod; `replacement` maps each movable pod to that new
pod. To *mark* a pod is to set it terminating in the state. A *budget* is a PodDisruptionBudget.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from ...framework.rules.eviction_budgets import EvictionBudget, budgets_covering, eviction_budgets
from ...models.kubernetes.controllers import Job
from ...models.lifecycle.jobs import retries_left
from ...models.lifecycle.owners import Owners, once_per_workload
from .ready_replicas import ReadyReplicas

if TYPE_CHECKING:
    from collections.abc import Container, Iterable, Mapping, Sequence

    from ...framework.definitions.arrays import Ints
    from ...framework.index.cluster import Cluster
    from ...framework.state.state import State
    from ...models.lifecycle.quotas import QuotaLimit


@dataclass(frozen=True)
class RetryLimit:
    """A Job's movable pods, and how many evictions it survives."""

    job: str
    pods: list[int]
    retries: int


class Allowances:
    """The budgets and Job retries of the pods in `replacement`. A bound replacement counts as healthy.

    Parameters
    ----------
    quotas : sequence of QuotaLimit
        The ResourceQuotas that larger replacements could exceed.
    restarting : iterable of tuple of int
        Groups of pods that all restart if one of them is evicted.
    migrating : container of int
        Pods that keep running until they are replaced, and so cause no outage.

    Attributes
    ----------
    jobs, job_of : dict
        The retry limits of Jobs, by the Job's key and by each of its movable pods and their replacements.
    unhealthy : set of int
        The movable pods that a budget covers but does not count as healthy.
    restarted_with : dict
        For a pod or replacement whose group restarts as a unit, all pods and replacements of that group.
    replicas : ReadyReplicas
        The ready and unready replicas of the workloads that have movable pods.
    """

    def __init__(
        self,
        cluster: Cluster,
        replacement: Mapping[int, int],
        quotas: Sequence[QuotaLimit] = (),
        restarting: Iterable[tuple[int, ...]] = (),
        migrating: Container[int] = (),
    ) -> None:
        groups = ((*pods, *(replacement[i] for i in pods)) for pods in restarting)
        self.restarted_with = {i: pods for pods in groups for i in pods}
        self.quotas = quotas
        self.replicas = ReadyReplicas(
            cluster, {i: new for i, new in replacement.items() if i not in migrating}
        )
        self._cluster = cluster
        self.jobs: dict[str, RetryLimit] = {}
        self.job_of: dict[int, RetryLimit] = {}
        self.unhealthy: set[int] = set()
        # By budget index: the number of movable pods that are healthy in the input, and the pods and
        # replacements that count as healthy while they are running.
        self._healthy_before: Counter[int] = Counter()
        self._healthy_if_running = self._classify_health(replacement)
        self._find_retry_limits(replacement)

    def _classify_health(self, replacement: Mapping[int, int]) -> list[Ints]:
        """Fill `unhealthy` and `_healthy_before`; return each budget's pods that are healthy if running."""
        cluster = self._cluster
        healthy: dict[int, list[int]] = defaultdict(list)
        for old, new in replacement.items():
            for budget in budgets_covering(cluster, old):
                if budget.is_healthy(cluster, old):
                    healthy[budget.index].append(old)
                    self._healthy_before[budget.index] += 1
                else:
                    self.unhealthy.add(old)
            for budget in budgets_covering(cluster, new):
                healthy[budget.index].append(new)
        return [np.array(healthy[budget.index], dtype=np.int64) for budget in eviction_budgets(cluster)]

    def _find_retry_limits(self, replacement: Mapping[int, int]) -> None:
        """Fill `jobs` and `job_of` for the Jobs that survive only a limited number of evictions."""
        owner_of = once_per_workload(Owners(self._cluster.snapshot).of)
        for old, new in replacement.items():
            pod = self._cluster.pods[old].pod
            job = owner_of(pod)
            if not isinstance(job, Job):
                continue
            retries = retries_left(job, pod)
            if retries is not None:
                limit = self.jobs.setdefault(job.key, RetryLimit(job.key, [], retries))
                limit.pods.append(old)
                self.job_of[old] = self.job_of[new] = limit

    def refusing_budget(self, state: State, pod: int) -> EvictionBudget | None:
        """Return the budget that refuses a pod's eviction now."""
        for budget in budgets_covering(self._cluster, pod):
            healthy_now = _count_running(state, self._healthy_if_running[budget.index])
            gained = healthy_now - self._healthy_before[budget.index]
            if budget.refuses(self._cluster, pod, gained):
                return budget
        return None

    def refusing_quota(self, state: State, pod: int) -> str | None:
        """Return the quota that has no capacity left for a pod's larger replacement."""
        for quota, growth, free in self.quotas:
            if pod in growth:
                evicted = (i for i in growth if i == pod or state.node_of[i] < 0 or state.terminating[i])
                if sum(growth[i] for i in evicted) > free:
                    return quota
        return None

    def may_evict(self, state: State, pod: int) -> bool:
        """Whether a pod may be evicted now.

        A Job is charged only for its original pods here. The replay also counts evictions of replacements.
        """
        limit = self.job_of.get(pod)
        if limit is not None and pod in limit.pods:
            n_evicted = len(limit.pods) - _count_running(state, limit.pods)
            if n_evicted >= limit.retries:
                return False
        if self.replicas.refuses(state, pod):
            return False
        return self.refusing_budget(state, pod) is None and self.refusing_quota(state, pod) is None

    def evicted_with(self, state: State, pod: int) -> list[int]:
        """Return a pod and the running pods that its eviction restarts."""
        others = (i for i in self.restarted_with.get(pod, ()) if i != pod)
        return [pod, *(i for i in others if state.node_of[i] >= 0 and not state.terminating[i])]

    def evictable_together(self, state: State, pods: Iterable[int]) -> list[int]:
        """Return the pods that may be evicted together now, preferring the first, with those they restart."""
        batch: list[int] = []
        marked: list[int] = []
        for pod in pods:
            is_limited = (
                self.quotas
                or pod in self.job_of
                or pod in self.restarted_with
                or self.replicas.covers(pod)
                or budgets_covering(self._cluster, pod)
            )
            if not is_limited:
                batch.append(pod)
            elif not state.terminating[pod]:
                # Marking them for now makes these evictions count against those of the later pods.
                together = self.evicted_with(state, pod)
                if self._mark_all(state, together):
                    batch += together
                    marked += together
        for pod in marked:
            state.unmark_terminating(pod)
        return batch

    def _mark_all(self, state: State, pods: Sequence[int]) -> bool:
        """Mark all pods if their evictions are permitted, and otherwise none."""
        for count, pod in enumerate(pods):
            if not self.may_evict(state, pod):
                for earlier in pods[:count]:
                    state.unmark_terminating(earlier)
                return False
            state.mark_terminating(pod)
        return True


def _count_running(state: State, pods: Ints | list[int]) -> int:
    return int(np.count_nonzero((state.node_of[pods] >= 0) & ~state.terminating[pods]))
