"""Find the Kueue jobs that may start in part, and so place more pods than any plan of whole jobs.

Kueue admits a job as a whole, but kube-scheduler binds its pods one by one. Some stay pending if Kueue has
not checked each node's capacity, or if they have a rule that Kueue does not read, such as anti-affinity.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from functools import cached_property
from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.cycle.runtime import framework_for
from ...framework.index.quota_charges import charges_by_nodes, is_charged
from ...framework.rules.composites import ancestors_of
from ...framework.rules.groups import group_of
from ...framework.rules.queue_preemption import pods_with_queue_class
from ...framework.state.state import State
from .jobs import Footprint, FreeCapacity, allowed_nodes, pod_sets, pods_by_job

if TYPE_CHECKING:
    from collections.abc import Hashable, Mapping

    from ...framework.definitions.arrays import Bools
    from ...framework.index.cluster import Cluster
    from ...framework.index.quota_charges import Amounts
    from ...models.managed_jobs import ManagedJob

_MAX_COMPARISONS: Final = 100_000
"""After this many pairs of pod sets, the remaining ones are assumed to compete for nodes."""


def partly_starting_pods(cluster: Cluster, placed: Mapping[int, int]) -> list[int]:
    """Return the pods of such jobs, at the priorities at which a plan leaves a pod pending."""
    jobs = pods_by_job(cluster, cluster.pending)
    translated = {group.key for group in cluster.snapshot.pod_groups if group.spec.translated_from == "Kueue"}
    gangs = {
        job: pods
        for job, pods in jobs.items()
        if len(pods) > 1 and (group := group_of(cluster, pods[0])) and group.key in translated
        if group.quorum > 1 or ancestors_of(cluster, group)
    }
    if not gangs:
        return []
    round_ = _Round(cluster, jobs)
    open_levels = {cluster.pods[i].priority for i in round_.eligible if i not in placed}
    return [
        i
        for job, pods in gangs.items()
        if cluster.pods[pods[0]].priority in open_levels and round_.may_start_in_part(job, pods)
        for i in pods
    ]


class _Round:
    """The capacity before and after all evictions by queues. `eligible` has the pods that may get quota."""

    def __init__(self, cluster: Cluster, jobs: Mapping[ManagedJob, list[int]]) -> None:
        self._cluster = cluster
        self._now, self._at_best = FreeCapacity(cluster), FreeCapacity(cluster)
        nodes = {v: cluster.pods[v].initial_node for v in pods_with_queue_class(cluster)}
        if victims := {v: node for v, node in nodes.items() if node >= 0}:
            self._at_best.take(Footprint(cluster, victims), -1)
        self._state = State.initial(cluster)
        self.eligible = set(cluster.pending).difference(*(p for p in jobs.values() if self._lacks_quota(p)))
        self._runs_out: dict[Hashable, bool] = {}

    def _lacks_quota(self, pods: list[int]) -> bool:
        group = group_of(self._cluster, pods[0])
        n_optional = len(group.members) - group.quorum if group and not group.parent else len(pods) - 1
        return any(
            not self._at_best.nodes_with_quota(i, count - n_optional).any()
            for i, count in pod_sets(self._cluster, pods).items()
            if count > n_optional and allowed_nodes(self._cluster, i).any()
        )

    def may_start_in_part(self, job: ManagedJob, pods: list[int]) -> bool:
        """Whether one of a job's pods may be bound while another finds no node."""
        counts = pod_sets(self._cluster, pods)
        if pods[0] not in self.eligible or not any(self._may_fit(i) for i in counts):
            return False
        if job.checks == "domains" or any(map(self._has_unchecked_rule, counts)):
            return True
        if job.checks == "hosts":  # Kueue keeps other Workloads off the hosts that it has assigned
            return job.is_admitted and any(self._now.places(i).sum() < n for i, n in counts.items())
        return any(self._may_run_out(i, nodes) for i in counts for nodes, _ in self._flavors(i))

    def _may_fit(self, i: int) -> bool:
        info = self._cluster.pods[i]
        may_preempt = info.pod.spec.queueing and info.pod.spec.queueing.evicts_below > self._lowest_priority
        return bool(may_preempt or self._at_best.places(i).any())

    @cached_property
    def _lowest_priority(self) -> float:
        return min((self._cluster.pods[v].priority for v in self._cluster.bound), default=np.inf)

    def _has_unchecked_rule(self, i: int) -> bool:
        """Whether a filter that Kueue lacks rejects a node now, or may do so once other members run."""
        info = self._cluster.pods[i]
        spec = info.pod.spec
        has_spread = any(item.is_hard for item in spec.topology_spread_constraints)
        if (
            has_spread
            or info.ports
            or spec.resource_claims
            or info.terms.required_affinity
            or info.terms.required_anti_affinity
        ):
            return True
        feasible = framework_for(self._cluster, i).bindable(self._state, i)
        return bool(len(feasible) < np.count_nonzero(self._now.places(i) * self._now.nodes_with_quota(i, 1)))

    def _flavors(self, i: int) -> list[tuple[Bools, Amounts]]:
        allowed = allowed_nodes(self._cluster, i)
        if not is_charged(self._cluster, i):
            return [(allowed, ())]
        return [(nodes & allowed, amounts) for nodes, amounts in charges_by_nodes(self._cluster, i)]

    @cached_property
    def _competitors(self) -> Counter[tuple[tuple[int, ...], int, Amounts]]:
        """Count the eligible pods by requests, and by the nodes (a bit set) and charge of each flavor."""
        pods, counts = self._cluster.pods, Counter[tuple[tuple[int, ...], int, "Amounts"]]()
        first: dict[int, int] = {}
        for i, count in Counter(first.setdefault(pods[i].cls, i) for i in self.eligible).items():
            for nodes, amounts in self._flavors(i):
                counts[pods[i].usage, _bits(nodes), amounts] += count
        return counts

    def _may_run_out(self, i: int, nodes: Bools) -> bool:
        """Whether the pods that quotas admit may take more than all of a pod's places on some nodes."""
        key = self._cluster.pods[i].usage, _bits(nodes)
        if key not in self._runs_out:
            is_too_costly = len(self._runs_out) * len(self._competitors) > _MAX_COMPARISONS
            places = int(self._now.places(i)[nodes].sum())
            self._runs_out[key] = is_too_costly or not nodes.any() or self._most_taken(*key) > places
        return self._runs_out[key]

    def _most_taken(self, request: tuple[int, ...], nodes: int) -> int:
        """Bound the places for a request that new pods take; one twice as large takes at most two."""
        by_quotas: dict[tuple[str, ...], list[tuple[int, int, dict[str, int]]]] = defaultdict(list)
        for (usage, its_nodes, amounts), count in self._competitors.items():
            if nodes & its_nodes:
                size = max([1, *(-(-used // own) for used, own in zip(usage, request, strict=True) if own)])
                by_quotas[tuple(name for name, _ in amounts)].append((size, count, dict(amounts)))
        total = 0
        for names, members in by_quotas.items():
            limits = [sum(size * count for size, count, _ in members)]
            for name in names:
                if (available := self._at_best.usage.available(name)) is not None:
                    limits.append(max(available * size // charge[name] for size, _, charge in members))
            total += min(limits)
        return total


def _bits(mask: Bools) -> int:
    return int.from_bytes(np.packbits(mask).tobytes())
