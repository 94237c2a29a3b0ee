"""The other pending pods that could help to place a pod.

A plan that places the pod remains valid without the pods that none of its pods needs: leaving pods
unscheduled is admissible, and only affects filters that look for them. One pod needs another if the other

- is counted by a term of its affinity or by the minimum of its spread constraint;
- shares a ResourceClaim or PersistentVolumeClaim with it;
- may evict a blocking pod that the pod may not evict itself.

The set of helpers is closed: it includes every pod that a helper needs, and whole groups.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ....framework.dra.extended import requested
from ....framework.rules.groups import group_of
from ....framework.rules.preemptor_priority import min_preemptor_priority
from ....framework.rules.spread import hard_constraints, spread_matches

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from ....framework.index.cluster import Cluster


def co_scheduled(cluster: Cluster, targets: Iterable[int]) -> list[int]:
    """Return the asked pods and all that start with them: their groups, and the trees of these."""
    targets = frozenset(targets)
    groups = {group.index: group for i in targets if (group := group_of(cluster, i)) is not None}
    if any(group.parent for group in groups.values()):
        # Any grouped pod may belong to the tree; ungrouped pods cannot.
        return [i for i in cluster.pending if i in targets or group_of(cluster, i) is not None]
    members = {i for group in groups.values() for i in group.pending}
    return [i for i in cluster.pending if i in targets or i in members]


def helpers(cluster: Cluster, targets: Iterable[int]) -> list[int]:
    """Return the other pending pods that the pods in question may need, in queue order."""
    needs = _PodDependencies(cluster)
    unit = frozenset(co_scheduled(cluster, targets))
    needed, frontier = set(unit), set(unit)
    while frontier and len(needed) < len(cluster.pending):
        dependencies: set[int] = set()
        for i in {needs.class_of[j]: j for j in frontier}.values():
            dependencies |= needs.of(i)
        frontier = set(co_scheduled(cluster, dependencies)) - needed
        needed |= frontier
    return [i for i in cluster.pending if i in needed and i not in unit]


def counted_by(cluster: Cluster, pods: Iterable[int], others: Iterable[int]) -> list[int]:
    """Return the other pods that some pods depend on, by affinity or for their spread minimum."""
    needs = _PodDependencies(cluster)
    needed = {j for i in {needs.class_of[i]: i for i in pods}.values() for j in needs.counted_by(i)}
    return [j for j in others if j in needed]


class _PodDependencies:
    """The other pending pods that a pod may need, cached by class."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._pods = cluster.pods
        self.class_of = {i: self._pods[i].cls for i in cluster.pending}
        self._by_class: dict[int, frozenset[int]] = {}
        self._preemptors = [i for i in cluster.pending if self._pods[i].preempts]
        self._labels: dict[int, list[int]] = {}
        for i in cluster.pending:
            self._labels.setdefault(self._pods[i].label_cls, []).append(i)

    def of(self, i: int) -> frozenset[int]:
        """Return the pending pods that pod i's class may need."""
        cls = self.class_of[i]
        if cls not in self._by_class:
            self._by_class[cls] = frozenset((*self.counted_by(i), *self._sharing(i), *self._evicting(i)))
        return self._by_class[cls]

    def counted_by(self, i: int) -> list[int]:
        """Return the pods that a pod's affinity or the minimum of its spread constraints counts."""
        constraints, terms = hard_constraints(self._cluster, i), self._pods[i].terms.required_affinity
        if not constraints and not terms:
            return []
        return self._matching(
            lambda j: (
                any(spread_matches(self._cluster, item, i, j) for item in constraints)
                or any(term.matches(self._pods[j].namespace, self._pods[j].labels) for term in terms)
            )
        )

    def _matching(self, predicate: Callable[[int], bool]) -> list[int]:
        """Return the pods that satisfy a predicate on namespace and labels."""
        return [j for members in self._labels.values() if predicate(members[0]) for j in members]

    def _sharing(self, i: int) -> list[int]:
        """Return the pods that may share a claim with a pod: those of its namespace that have any."""
        if not _has_claims(self._cluster, i):
            return []
        namespace = self._pods[i].namespace
        return [
            j
            for j in self._cluster.pending
            if self._pods[j].namespace == namespace and _has_claims(self._cluster, j)
        ]

    def _evicting(self, i: int) -> list[int]:
        """Return the pods that may evict blocking pods that the given pod may not evict itself."""
        pods = self._pods
        priority = pods[i].priority if pods[i].preempts else None
        max_priority = max((pods[j].priority for j in self._preemptors), default=None)
        if max_priority is None:
            return []
        running = [v for v in self._cluster.bound if v not in self._cluster.kept]
        min_priority = min(
            (
                needed
                for v in running
                if (needed := min_preemptor_priority(self._cluster, v)) <= max_priority
                and (priority is None or needed > priority or self._blocks_other_nodes(i, v))
            ),
            default=None,
        )
        guard = min(
            (
                guard
                for v in running
                if (guard := pods[v].guard) is not None and priority is not None and guard > priority
            ),
            default=None,
        )
        return [
            j
            for j in self._preemptors
            if (min_priority is not None and pods[j].priority >= min_priority)
            or (guard is not None and pods[j].priority >= guard)
        ]

    def _blocks_other_nodes(self, i: int, v: int) -> bool:
        """Whether running pod v may exclude pod i from nodes other than its own."""
        info, other = self._pods[i], self._pods[v]
        return (
            any(
                term.accepts(info.namespace, info.labels, self._cluster.namespaces)
                for term in other.terms.required_anti_affinity
            )
            or any(term.matches(other.namespace, other.labels) for term in info.terms.required_anti_affinity)
            or any(spread_matches(self._cluster, item, i, v) for item in hard_constraints(self._cluster, i))
            or (_has_claims(self._cluster, i) and _has_claims(self._cluster, v))
            or group_of(self._cluster, i) is not None
            or bool(info.pod.spec.queueing or other.pod.spec.queueing)
        )


def _has_claims(cluster: Cluster, i: int) -> bool:
    spec = cluster.pods[i].pod.spec
    return bool(spec.volumes or spec.resource_claims or requested(cluster, i))
