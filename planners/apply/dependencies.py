"""Find the pods that must be gone before each recreated pod can be bound to its target node.

A drain, rebalance or consolidation moves pods in *batches*: all pods of a batch terminate before the first
replacement is bound. Most bindings depend on only a few of those pods, so the script can run them earlier.
"""

from __future__ import annotations

from collections import defaultdict
from itertools import groupby
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from ...framework.rules.affinity_groups import matching_term_groups, term_matcher
from ...framework.rules.spread import constraints_of, count_matcher
from ...framework.state.moves import Bind, Leave
from ...framework.state.state import State
from ...models.results.execution import BlockedBinding

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from ...framework.index.affinity import AffinityTerm
    from ...framework.index.cluster import Cluster
    from ...outcomes.moves.moving import MoveCluster

_SHARED_MODES = frozenset(("ReadWriteMany", "ReadOnlyMany"))


class _AffinityLink(NamedTuple):
    """Equivalent departing pods that block a binding through pod affinity or anti-affinity.

    Attributes
    ----------
    departing : list of tuple
        Each pod and the node that it leaves.
    topology_keys : set of str or None
        They block the binding within their domains of these keys; None means on every node.
    """

    departing: list[tuple[int, int]]
    topology_keys: set[str] | None


def matched_classes(cluster: Cluster, terms: Iterable[AffinityTerm]) -> set[int]:
    """Return the count classes that match any of some terms of an incoming pod."""
    matchers = (term_matcher(cluster, term) for term in terms)
    return {each for matcher in matchers if matcher for each in matcher.weight_by_count_class}


def counted_classes(cluster: Cluster, i: int) -> set[int]:
    """Return the count classes that count for a hard spread constraint or the required affinity of pod i."""
    matchers = (count_matcher(cluster, c) for c in constraints_of(cluster, i) if c.when == "DoNotSchedule")
    by_spread = {each for matcher in matchers if matcher for each in matcher.weight_by_count_class}
    return by_spread | matched_classes(cluster, cluster.pods[i].terms.required_affinity)


def has_ordering_rules(cluster: Cluster, i: int) -> bool:
    """Whether a pod has a hard spread constraint or required affinity."""
    spread = any(item.when == "DoNotSchedule" for item in constraints_of(cluster, i))
    return spread or bool(cluster.pods[i].terms.required_affinity)


def related_workloads(cluster: Cluster, workloads: Mapping[int, str]) -> dict[str, tuple[str, ...]]:
    """Map each workload to its *related* workloads, with which it must keep the planned order of bindings.

    Two workloads are related if a pod of one counts for the hard spread or required affinity of a pod of the
    other. A workload can be related to itself. `workloads` has the workload of each pod that the plan binds.
    """
    # One pod stands for all pods of its workload that differ only in their claims.
    samples = {
        (workload, cluster.pods[i].cls_ignoring_claims): i for i, workload in workloads.items()
    }.values()
    by_count_class: dict[int, set[str]] = defaultdict(set)
    for i in samples:
        by_count_class[cluster.pods[i].count_class].add(workloads[i])
    related: dict[str, set[str]] = defaultdict(set)
    for i in samples:
        for count_class in counted_classes(cluster, i):
            for other in by_count_class.get(count_class, ()):
                related[workloads[i]].add(other)
                related[other].add(workloads[i])
    return {workload: tuple(sorted(others)) for workload, others in sorted(related.items())}


def blocked_bindings(move_cluster: MoveCluster, changes: Iterable[object]) -> Iterator[BlockedBinding]:
    """Yield the bindings that need pods of their batch to be gone."""
    cluster, conflicts = move_cluster.cluster, _Conflicts(move_cluster)
    state = State.initial(cluster)
    location = state.node_of.copy()
    requested = state.requested.copy()
    pod_count = state.pod_count.copy()
    leaving: list[tuple[int, int]] = []
    # The changes alternate between a run of departures and a run of bindings; each pair is one batch.
    for binding, run in groupby(changes, key=lambda change: isinstance(change, Bind)):
        if not binding:
            leaving = [(change.pod, int(location[change.pod])) for change in run if isinstance(change, Leave)]
            continue
        pods, nodes = map(list, zip(*((c.pod, c.node) for c in run if isinstance(c, Bind)), strict=True))
        conflicts.begin_batch(leaving)
        # Add the new pods while the leaving ones still count, as they do until they have terminated.
        location[pods] = nodes
        np.add.at(requested.T, nodes, cluster.usage[pods])
        np.add.at(pod_count, nodes, 1)
        exceeded = (requested[:, nodes] > cluster.allocatable[:, nodes]).T & (cluster.usage[pods] > 0)
        is_full = exceeded.any(axis=1) | (pod_count[nodes] > cluster.allowed_pods[nodes])
        for pod, node, full in zip(pods, nodes, is_full.tolist(), strict=True):
            if blockers := conflicts.blockers(pod, node, full=full):
                keys = tuple(cluster.pods[i].key for i in blockers)
                yield BlockedBinding(pod=cluster.pods[pod].key, node=cluster.node_names[node], by=keys)
        for pod, node in leaving:
            requested[:, node] -= cluster.usage[pod]
            pod_count[node] -= 1


class _Conflicts:
    """Finds the terminating pods of a batch that keep a new pod off its node."""

    def __init__(self, move_cluster: MoveCluster) -> None:
        self._cluster = cluster = move_cluster.cluster
        self._cohort = move_cluster.rules.cohort  # pod -> its set of pods that move together, such as a gang
        claims, slices = cluster.snapshot.persistent_volume_claims, cluster.snapshot.resource_slices
        self._shareable = {claim.key for claim in claims if _SHARED_MODES & set(claim.spec.access_modes)}
        self._remote_devices = any(not item.spec.node_name for item in slices)
        # The leaving pods by node, by shared resource, and (with their nodes) by class. A class
        # (`PodInfo.count_class`) has the pods that affinity terms and host ports cannot tell apart.
        self._on_node: dict[int, list[int]] = {}
        self._holders: dict[object, list[int]] = {}
        self._by_class: dict[int, list[tuple[int, int]]] = {}
        self._linked: dict[int, list[_AffinityLink]] = {}  # the cache of `_linked_by_affinity`, for one batch

    def begin_batch(self, leaving: Iterable[tuple[int, int]]) -> None:
        """Index the pods that leave, each given with its node."""
        self._on_node, self._holders, self._by_class = defaultdict(list), defaultdict(list), defaultdict(list)
        for pod, node in leaving:
            self._on_node[node].append(pod)
            self._by_class[self._cluster.pods[pod].count_class].append((pod, node))
            for item in self._shared_resources(pod):
                self._holders[item].append(pod)
        self._linked.clear()

    def blockers(self, pod: int, node: int, *, full: bool) -> list[int]:
        """Return the leaving pods that block the binding of `pod` to `node`.

        `full` means that the node lacks capacity while its leaving pods still run, so all of those block it.
        """
        local, domains = self._uses_node_local_resources(pod), self._cluster.domains
        blockers = {
            other
            for other in self._on_node[node]
            if full or (local and self._uses_node_local_resources(other))
        }
        blockers.update(other for item in self._shared_resources(pod) for other in self._holders[item])
        for others, keys in self._linked_by_affinity(pod):
            blockers.update(
                other
                for other, source in others
                if keys is None or any(domains(key).ids[node] == domains(key).ids[source] for key in keys)
            )
        return sorted(blockers)

    def _uses_node_local_resources(self, i: int) -> bool:
        """Whether a pod may use host ports, devices or volume attachments."""
        info = self._cluster.pods[i]
        spec = info.pod.spec
        volumes = any(volume.persistent_volume_claim or volume.ephemeral for volume in spec.volumes)
        return bool(info.ports or spec.resource_claims or volumes)

    def _shared_resources(self, i: int) -> set[object]:
        """Return the claims, remote devices and gang that link a pod to pods on other nodes."""
        info = self._cluster.pods[i]
        spec = info.pod.spec
        sources = filter(None, (volume.persistent_volume_claim for volume in spec.volumes))
        resources = set[object]({f"{info.namespace}/{item.claim_name}" for item in sources} - self._shareable)
        names = filter(None, (item.resource_claim_name for item in spec.resource_claims))
        resources.update((info.namespace, name) for name in names)
        if spec.resource_claims and self._remote_devices:
            resources.add("devices")
        if i in self._cohort:
            resources.add(self._cohort[i])
        return resources

    def _linked_by_affinity(self, pod: int) -> list[_AffinityLink]:
        """Return the leaving pods that a pod's affinity or anti-affinity involves, cached by class."""
        cluster, info = self._cluster, self._cluster.pods[pod]
        if info.count_class not in self._linked:
            keys: dict[int, set[str]] = defaultdict(set)
            for term in info.terms.required_anti_affinity:
                for count_class in matched_classes(cluster, [term]):
                    keys[count_class].add(term.topology_key)
            for group in matching_term_groups(cluster, "required_anti_affinity", pod):
                for count_class in group.carriers.weight_by_count_class:
                    keys[count_class].add(group.term.topology_key)
            attracting = matched_classes(cluster, info.terms.required_affinity)
            self._linked[info.count_class] = [
                _AffinityLink(self._by_class[each], None if each in attracting else keys[each])
                for each in attracting.union(keys)
                if each in self._by_class
            ]
        return self._linked[info.count_class]
