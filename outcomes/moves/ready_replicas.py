"""Detect and avoid outages: moments at which moves leave a workload without any ready replica.

This applies whether or not the workload has a PodDisruptionBudget.

A moved pod is evicted, and `replacement` maps it to the new pod that takes its place. While
`with_fewest_outages` searches for an order, some workloads are *protected*: the search asks `refuses` before
each eviction, and so cannot evict their last ready replica.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Final

from ...framework.rules.eviction_budgets import budgets_covering
from ...framework.state.moves import Bind, Mark
from ...models.kubernetes.budgets import is_healthy
from ...models.lifecycle.owners import Owners, once_per_workload

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from ...framework.index.cluster import Cluster
    from ...framework.state.state import State
    from ...models.kubernetes.pod import Pod


# Workloads that are tried one by one if no order keeps all of them ready.
_MAX_RETRIES: Final = 8


def _protected_by_budget(
    cluster: Cluster, workload_of: Callable[[Pod], str], ready: Mapping[str, list[int]]
) -> list[str]:
    """Return the workloads whose ready pods have a budget that requires a healthy pod.

    Budgets that also cover other workloads do not count.
    """
    covered: dict[int, set[str]] = defaultdict(set)
    if ready:
        for i in cluster.bound:
            for budget in budgets_covering(cluster, i):
                covered[budget.index].add(workload_of(cluster.pods[i].pod))

    def has_own_budget(i: int) -> bool:
        return any(
            b.source.status.desired_healthy and len(covered[b.index]) == 1
            for b in budgets_covering(cluster, i)
        )

    return [workload for workload, pods in ready.items() if all(map(has_own_budget, pods))]


class ReadyReplicas:
    """The workloads whose ready pods are all movable. A ready pod's replacement is ready once it is bound.

    An unready pod may never become ready, and nor may its replacement, so they do not count as replicas. The
    exception is a workload with its own PodDisruptionBudget: that blocks the eviction of the last ready pod
    until an unready one has become ready, so the workload cannot have an outage.

    Attributes
    ----------
    unready : list of int
        The unready pods of workloads that have a movable pod.
    protected : frozenset of str
        The workloads whose last ready replica may not be evicted; empty outside `with_fewest_outages`.
    """

    def __init__(self, cluster: Cluster, replacement: Mapping[int, int]) -> None:
        ready: dict[str, list[int]] = defaultdict(list)
        unready: dict[str, list[int]] = defaultdict(list)
        workload_of = once_per_workload(Owners(cluster.snapshot).workload_name)
        running = cluster.bound if replacement else ()
        for i in running:
            info = cluster.pods[i]
            workload = workload_of(info.pod)
            if workload and not info.terminating:
                # No budget is involved here, so no pod counts as already granted an eviction (`disrupted`).
                healthy = is_healthy(info.pod, disrupted={}, now=cluster.snapshot.now)
                (ready if healthy else unready)[workload].append(info.index)
        self.unready: list[int] = []
        for workload, pods in unready.items():
            if any(i in replacement for i in (*pods, *ready.get(workload, ()))):
                self.unready += pods
        partly_ready = {workload: ready[workload] for workload in unready if workload in ready}
        for workload in _protected_by_budget(cluster, workload_of, partly_ready):
            del ready[workload]  # the exception above: its budget prevents an outage
        # Only a workload whose ready pods are all movable can have an outage. Its *members* are these pods
        # and their replacements.
        self._ready = {key: pods for key, pods in ready.items() if all(i in replacement for i in pods)}
        self._members = {key: [*pods, *(replacement[i] for i in pods)] for key, pods in self._ready.items()}
        self._workload = {i: key for key, pods in self._members.items() for i in pods}
        self.protected: frozenset[str] = frozenset()

    @property
    def only_replicas(self) -> list[int]:
        """The movable pods that are the only ready replica of their workload, so that any move stops it."""
        return [pods[0] for pods in self._ready.values() if len(pods) == 1]

    def covers(self, pod: int) -> bool:
        """Whether a pod is a ready replica of a protected workload."""
        return self._workload.get(pod) in self.protected

    def refuses(self, state: State, pod: int) -> bool:
        """Whether a pod is the last ready replica of a protected workload."""
        return self.covers(pod) and self.is_last(state, pod)

    def is_last(self, state: State, pod: int) -> bool:
        """Whether a pod is the last ready replica of a workload that has several in the input."""
        workload = self._workload.get(pod)
        if workload is None or len(self._ready[workload]) == 1:
            return False
        return not any(
            i != pod and state.node_of[i] >= 0 and not state.terminating[i] for i in self._members[workload]
        )

    def outages(self, changes: Iterable[object]) -> frozenset[str]:
        """Return the workloads that have no ready replica at some step; a `Mark` step is an eviction."""
        counts = {key: len(pods) for key, pods in self._ready.items()}
        outages = set()
        for change in changes:
            if isinstance(change, Mark | Bind) and (workload := self._workload.get(change.pod)):
                counts[workload] += 1 if isinstance(change, Bind) else -1
                if not counts[workload]:
                    outages.add(workload)
        return frozenset(outages)

    def with_fewest_outages[T](
        self, order: Sequence[T], reorder: Callable[[], Sequence[T] | None]
    ) -> Sequence[T]:
        """Improve an order so that workloads with several ready replicas keep one.

        `reorder` searches again, obeying `refuses`, and returns None if it finds no order. All workloads are
        protected if possible, and otherwise as many as can be added one by one.
        """
        replicated = frozenset(key for key, pods in self._ready.items() if len(pods) > 1)

        def attempt(protected: frozenset[str]) -> Sequence[T] | None:
            self.protected = protected  # `reorder` sees it through `refuses`
            try:
                result = reorder()
            finally:
                self.protected = frozenset()
            return None if result is None or protected & self.outages(result) else result

        with_outage = self.outages(order) & replicated
        if not with_outage:
            return order
        if (better := attempt(replicated)) is not None:
            return better
        # Exempting a single workload is the common case, however many others there are.
        if len(with_outage) > 1:  # with one outage, the given order already does that
            for workload in sorted(with_outage)[:_MAX_RETRIES]:
                if (better := attempt(replicated - {workload})) is not None:
                    return better
        # Otherwise protect the workloads that have no outage, and try to add one more at a time.
        if len(with_outage) > 2:  # with two, the loop above has tried both cases
            to_try = sorted(with_outage)[:_MAX_RETRIES]
            for workload in to_try:
                if workload not in with_outage:  # an order found in an earlier iteration has fixed it too
                    continue
                if (better := attempt((replicated - with_outage) | {workload})) is not None:
                    order = better
                    with_outage = self.outages(better) & replicated
        return order
