"""Find the other pending pods that a plan may have to place in order to place a given pod.

To decide whether a pod can be placed, most other pending pods can be left out of the round: leaving a pod
unscheduled is always admissible. The exceptions are the pods that it depends on. Pod A depends on pod B if

- B matches a required affinity term of A, or can raise the minimum of a spread constraint of A;
- B may share a ResourceClaim or a PersistentVolumeClaim with A; or
- B may preempt a running pod that blocks A, and that A may not preempt itself.

The *enabling pods* of A are the transitive closure of this relation, with whole pod groups.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ....framework.dra.extended import device_backed_resources
from ....framework.rules.groups import group_of
from ....framework.rules.preemptor_priority import min_preemptor_priority
from ....framework.rules.spread import hard_constraints, spread_matches

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from ....framework.index.cluster import Cluster


def with_group_members(cluster: Cluster, targets: Iterable[int]) -> list[int]:
    """Return the pending `targets` and all pods that must be scheduled together with them.

    These are the members of their pod groups, and of the trees of groups that contain those.
    """
    targets = frozenset(targets)
    groups = {group.index: group for i in targets if (group := group_of(cluster, i)) is not None}
    if any(group.parent for group in groups.values()):
        # Any grouped pod may belong to the tree; ungrouped pods cannot.
        return [i for i in cluster.pending if i in targets or group_of(cluster, i) is not None]
    members = {i for group in groups.values() for i in group.pending}
    return [i for i in cluster.pending if i in targets or i in members]


def enabling_pods(cluster: Cluster, targets: Iterable[int]) -> list[int]:
    """Return the enabling pods of `targets` in queue order, without the targets and their groups."""
    graph = _PodDependencies(cluster)
    target_pods = frozenset(with_group_members(cluster, targets))
    needed, frontier = set(target_pods), set(target_pods)
    while frontier and len(needed) < len(cluster.pending):
        dependencies: set[int] = set()
        for i in {graph.class_of[j]: j for j in frontier}.values():  # one pod of each class
            dependencies |= graph.of(i)
        frontier = set(with_group_members(cluster, dependencies)) - needed
        needed |= frontier
    return [i for i in cluster.pending if i in needed and i not in target_pods]


def pods_selected_by_rules(cluster: Cluster, pods: Iterable[int], others: Iterable[int]) -> list[int]:
    """Return those of `others` that an affinity term or a spread constraint of one of `pods` selects."""
    graph = _PodDependencies(cluster)
    needed = {j for i in {graph.class_of[i]: i for i in pods}.values() for j in graph.counted_by(i)}
    return [j for j in others if j in needed]


class _PodDependencies:
    """Computes the pending pods on which a pod directly depends, once for each class of pods."""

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
        """Return the pending pods on which pod i may depend."""
        cls = self.class_of[i]
        if cls not in self._by_class:
            self._by_class[cls] = frozenset((*self.counted_by(i), *self._sharing(i), *self._evicting(i)))
        return self._by_class[cls]

    def counted_by(self, i: int) -> list[int]:
        """Return the pending pods that pod i's required affinity or hard spread constraints select."""
        constraints, terms = hard_constraints(self._cluster, i), self._pods[i].terms.required_affinity
        if not constraints and not terms:
            return []
        return self._matching(
            lambda j: (
                any(spread_matches(self._cluster, item, i, j) for item in constraints)
                or any(
                    term.matches_existing_pod(self._pods[j].namespace, self._pods[j].labels) for term in terms
                )
            )
        )

    def _matching(self, predicate: Callable[[int], bool]) -> list[int]:
        """Return the pods that satisfy a predicate on namespace and labels."""
        return [j for members in self._labels.values() if predicate(members[0]) for j in members]

    def _sharing(self, i: int) -> list[int]:
        """Return the pods that may share a claim with pod i: all pods with claims in its namespace."""
        if not _has_claims(self._cluster, i):
            return []
        namespace = self._pods[i].namespace
        return [
            j
            for j in self._cluster.pending
            if self._pods[j].namespace == namespace and _has_claims(self._cluster, j)
        ]

    def _evicting(self, i: int) -> list[int]:
        """Return the pending pods that may preempt a blocking pod that pod i cannot preempt itself.

        Pod i may lack the priority to preempt that pod or to override its guard
        (`allowDisruptionByPriorityGreaterThanOrEqual`), or that pod may block it from another node.
        """
        pods = self._pods
        priority = pods[i].priority if pods[i].preempts else None
        max_priority = max((pods[j].priority for j in self._preemptors), default=None)
        if max_priority is None:
            return []
        running = [v for v in self._cluster.bound if v not in self._cluster.protected_pods]
        # The priorities from which another pod can do something that pod i cannot.
        thresholds = []
        for v in running:
            required = min_preemptor_priority(self._cluster, v)
            if required <= max_priority and (
                priority is None or required > priority or self._blocks_other_nodes(i, v)
            ):
                thresholds.append(required)
            guard = pods[v].min_priority_to_violate_pdb
            if guard is not None and priority is not None and guard > priority:
                thresholds.append(guard)
        if not thresholds:
            return []
        lowest = min(thresholds)
        return [j for j in self._preemptors if pods[j].priority >= lowest]

    def _blocks_other_nodes(self, i: int, v: int) -> bool:
        """Whether running pod v may exclude pod i from nodes other than its own."""
        info, other = self._pods[i], self._pods[v]
        return (
            any(
                term.matches_incoming_pod(info.namespace, info.labels, self._cluster.namespaces)
                for term in other.terms.required_anti_affinity
            )
            or any(
                term.matches_existing_pod(other.namespace, other.labels)
                for term in info.terms.required_anti_affinity
            )
            or any(spread_matches(self._cluster, item, i, v) for item in hard_constraints(self._cluster, i))
            or (_has_claims(self._cluster, i) and _has_claims(self._cluster, v))
            or group_of(self._cluster, i) is not None
            or bool(info.pod.spec.queueing or other.pod.spec.queueing)
        )


def _has_claims(cluster: Cluster, i: int) -> bool:
    spec = cluster.pods[i].pod.spec
    return bool(spec.volumes or spec.resource_claims or device_backed_resources(cluster, i))
