"""Find the other pending pods that a plan may have to place in order to place a given pod.

To decide whether a pod can be placed, most other pending pods can be left out of the round: leaving a pod
unscheduled breaks no rule. The exceptions are the pods that it depends on. Pod A depends on pod B if

- B matches a required affinity term of A, or can raise the minimum of a spread constraint of A;
- B may share a ResourceClaim or a PersistentVolumeClaim with A; or
- B may preempt a running pod that blocks A, and that A may not preempt itself.

A custom filter that reads other pods may make A depend on any of them.

The *enabling pods* of A are the transitive closure of this relation, with whole pod groups.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...framework.definitions.names import BUILT_IN
from ...framework.dra.extended import device_backed_resources
from ...framework.plugins import FACTORIES
from ...framework.plugins.base import StaticFilter
from ...framework.rules.groups import group_of
from ...framework.rules.preemptor_priority import min_preemptor_priority
from ...framework.rules.spread import hard_constraints, spread_matches

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ...framework.index.cluster import Cluster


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
        for i in {cluster.pods[j].cls: j for j in frontier}.values():  # one pod of each class
            dependencies |= graph.of(i)
        frontier = set(with_group_members(cluster, dependencies)) - needed
        needed |= frontier
    return [i for i in cluster.pending if i in needed and i not in target_pods]


def pods_selected_by_rules(cluster: Cluster, pods: Iterable[int], others: Iterable[int]) -> list[int]:
    """Return those of `others` that an affinity term or a spread constraint of one of `pods` selects."""
    graph = _PodDependencies(cluster)
    one_of_each_class = {cluster.pods[i].cls: i for i in pods}.values()
    selected = {j for i in one_of_each_class for j in graph.selected_by_rules(i)}
    return [j for j in others if j in selected]


class _PodDependencies:
    """Computes the pending pods on which a pod directly depends."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._pods = cluster.pods
        self._preemptors = [i for i in cluster.pending if self._pods[i].preempts]
        # Pods of one label class have the same namespace, and labels that no selector distinguishes.
        self._by_label_class: dict[int, list[int]] = {}
        for i in cluster.pending:
            self._by_label_class.setdefault(self._pods[i].label_class, []).append(i)

    def of(self, i: int) -> frozenset[int]:
        """Return the pending pods on which pod i may depend."""
        custom_filters = (name for name in self._cluster.profile(i).rejectors if name not in BUILT_IN)
        if any(not issubclass(FACTORIES[name], StaticFilter) for name in custom_filters):
            return frozenset(self._cluster.pending)
        return frozenset((*self.selected_by_rules(i), *self._sharing(i), *self._evicting(i)))

    def selected_by_rules(self, i: int) -> list[int]:
        """Return the pending pods that pod i's required affinity or hard spread constraints select."""
        constraints, terms = hard_constraints(self._cluster, i), self._pods[i].terms.required_affinity
        if not constraints and not terms:
            return []

        def is_selected(j: int) -> bool:
            namespace, labels = self._pods[j].namespace, self._pods[j].labels
            is_counted = any(spread_matches(self._cluster, item, i, j) for item in constraints)
            return is_counted or any(term.matches_existing_pod(namespace, labels) for term in terms)

        return [j for members in self._by_label_class.values() if is_selected(members[0]) for j in members]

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

        Pod i may lack the priority to preempt that pod, or to violate its PodDisruptionBudget. Or that pod
        may block it from another node, whereas a pod preempts only on the node where it is placed.
        """
        pods = self._pods
        info = pods[i]
        max_priority = max((pods[j].priority for j in self._preemptors), default=None)
        if max_priority is None:
            return []
        evictable = [v for v in self._cluster.bound if v not in self._cluster.protected_pods]
        # Each threshold is a priority with which another pod could evict a pod that pod i cannot evict.
        thresholds = []
        for v in evictable:
            priority_to_preempt = min_preemptor_priority(self._cluster, v)
            some_pod_can_preempt = priority_to_preempt <= max_priority
            i_can_preempt = info.preempts and priority_to_preempt <= info.priority
            if some_pod_can_preempt and (not i_can_preempt or self._blocks_other_nodes(i, v)):
                thresholds.append(priority_to_preempt)
            # Another pod may have the priority to violate v's PDB, which pod i lacks. If pod i never
            # preempts, any pod that can preempt v helps, and the threshold above covers that.
            priority_to_violate = pods[v].min_priority_to_violate_pdb
            if info.preempts and priority_to_violate is not None and priority_to_violate > info.priority:
                thresholds.append(priority_to_violate)
        if not thresholds:
            return []
        lowest = min(thresholds)
        return [j for j in self._preemptors if pods[j].priority >= lowest]

    def _blocks_other_nodes(self, i: int, v: int) -> bool:
        """Whether running pod v may exclude pod i from nodes other than its own."""
        cluster, pending, running = self._cluster, self._pods[i], self._pods[v]
        # Anti-affinity, in either direction, and topology spread apply to a whole domain.
        for term in running.terms.required_anti_affinity:
            if term.matches_incoming_pod(pending.namespace, pending.labels, cluster.namespaces):
                return True
        for term in pending.terms.required_anti_affinity:
            if term.matches_existing_pod(running.namespace, running.labels):
                return True
        if any(spread_matches(cluster, constraint, i, v) for constraint in hard_constraints(cluster, i)):
            return True
        # The remaining tests err on the side of True.
        may_hold_volume_or_device = _has_claims(cluster, i) and _has_claims(cluster, v)
        may_block_other_member = group_of(cluster, i) is not None
        may_use_same_quota = bool(pending.pod.spec.queueing or running.pod.spec.queueing)
        return may_hold_volume_or_device or may_block_other_member or may_use_same_quota


def _has_claims(cluster: Cluster, i: int) -> bool:
    """Whether a pod has volumes, ResourceClaims, or extended resources that DRA devices may provide."""
    spec = cluster.pods[i].pod.spec
    return bool(spec.volumes or spec.resource_claims or device_backed_resources(cluster, i))
