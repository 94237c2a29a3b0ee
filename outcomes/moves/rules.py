"""The rules for a replacement pod beyond the scheduler's filters (docs/model.md, "Moves").

A running pod moves by being evicted. Its *replacement* is a pending pod that is then bound to another node.
"""

from __future__ import annotations

from contextlib import contextmanager
from typing import TYPE_CHECKING

import numpy as np

from ...framework.cycle.runtime import framework_for
from ...framework.rules.composites import ancestors_of
from ...framework.rules.groups import Group, group_of, groups
from ...framework.rules.shared_volumes import merged_sets, volume_sharers
from ...framework.workload.composite_rules import has_quorum, nodes_in_domains
from ...models.lifecycle.exclusive_domains import exclusive_group
from .allowances import Allowances
from .drain_spread import DrainSpread

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.index.cluster import Cluster
    from ...framework.state.state import State
    from ...models.lifecycle.quotas import QuotaLimit


class MoveRules:
    """The rules for one cluster with replacements.

    Attributes
    ----------
    replacement_by_pod : mapping
        Running pod to the pod that replaces it.
    allowances : Allowances
        The limits on evictions. It receives, and describes, the arguments `quotas` and `restarting`.
    spread : DrainSpread
        The hard spread constraints that the filters cannot check during a drain: those that stop counting a
        node once it is cordoned, and those that can fall back to soft.
    volume_sharers : list of tuple
        Sets of running pods that share a volume, and so must move to the same node.
    evicted_together : list of tuple
        Sets of running pods that belong to a group that can only be evicted as a whole.
    cohort : dict
        Pod to an ID that it shares with the other members of its group's tree and the other users of its
        volumes. It covers running pods as well as replacements.
    placed_together : dict
        The same, and an ID for the replacements of each group that has a topology domain to itself.
    migrating : frozenset of int
        Pods that run until they are replaced, and their replacements. They never wait for a node.
    nominees : dict
        Pending pod to the node on which capacity is reserved for it.
    """

    def __init__(
        self,
        cluster: Cluster,
        replacement: Mapping[int, int],
        evicted_together: Iterable[tuple[int, ...]] = (),
        spread: DrainSpread | None = None,
        quotas: Sequence[QuotaLimit] = (),
        restarting: Iterable[tuple[int, ...]] = (),
        migrating: Iterable[int] = (),
    ) -> None:
        self.cluster = cluster
        self.replacement_by_pod = replacement
        self.replacements = frozenset(replacement.values())
        self.migrating = frozenset(i for old in migrating for i in (old, replacement[old]))
        self.allowances = Allowances(cluster, replacement, quotas, restarting, self.migrating)
        self.spread = spread or DrainSpread(cluster)
        self.volume_sharers = [pods for pods in volume_sharers(cluster) if pods[0] in replacement]
        self.evicted_together = [pods for pods in evicted_together if pods[0] in replacement]
        # Each set of sharers with its replacements: they may never be on different nodes.
        shared = [[*pods, *(replacement[i] for i in pods)] for pods in self.volume_sharers]
        self._same_node = {i: pods for pods in shared for i in pods}
        self._must_leave_first = {replacement[i]: list(pods) for pods in self.evicted_together for i in pods}
        trees = []
        for group in groups(cluster):
            ancestors = ancestors_of(cluster, group)  # nearest first
            root = ancestors[-1] if ancestors else group
            trees.append(root.members)
        # Overlapping sets form one cohort, whose ID is its first pod.
        self.cohort = {i: pods[0] for pods in merged_sets((*shared, *trees)) for i in pods}
        self.placed_together = dict(self.cohort)
        exclusive: dict[tuple[str, str], int] = {}
        for new in replacement.values():
            if new not in self.cohort and (names := exclusive_group(pod := cluster.pods[new].pod)):
                key = pod.namespace, pod.metadata.labels[names[1]]
                self.placed_together[new] = exclusive.setdefault(key, new)
        self.nominees = {
            info.index: cluster.node_index[name]
            for info in cluster.pods
            if info.initial_node < 0
            and not info.terminating
            and (name := info.pod.status.nominated_node_name or "") in cluster.node_index
        }
        self._nominated_nodes = frozenset(self.nominees.values())

    def coupled_pods(self) -> set[int]:
        """Return the pods that cannot move alone, because they share a volume or their group moves whole."""
        return {pod for pods in (*self.volume_sharers, *self.evicted_together) for pod in pods}

    def replacement_of(self, pod: int) -> int:
        """Return a pod's replacement. A replacement that moves again keeps its own index."""
        return self.replacement_by_pod.get(pod, pod)

    def groups_of(self, pod: int) -> tuple[Group, ...]:
        """Return a pod's group and the groups above it."""
        group = group_of(self.cluster, pod)
        return () if group is None else (group, *ancestors_of(self.cluster, group))

    def may_return(self, pod: int) -> bool:
        """Whether a replacement may return to its node: for other devices, or because its group restarts."""
        return pod in self.allowances.restarted_with or bool(self.cluster.pods[pod].pod.spec.resource_claims)

    def domains_of(self, pod: int) -> Ints:
        """Return each node's domain for the pod's cohort, which must stay within one domain; int64[N].

        Each node is its own domain for pods that share a volume, and for pods with ResourceClaims but no
        topology key, since a claim's devices are usually on one node. Otherwise the groups' finest topology
        key decides; without one, there is a single domain.
        """
        keys = [key for group in self.groups_of(pod) for key in group.topology_keys]
        if exclusive := exclusive_group(self.cluster.pods[pod].pod):
            keys.append(exclusive[0])
        if pod in self._same_node or (not keys and self.cluster.pods[pod].pod.spec.resource_claims):
            return np.arange(self.cluster.n_nodes)
        if not keys:
            return np.zeros(self.cluster.n_nodes, dtype=np.int64)
        finest = max((self.cluster.domains(key) for key in keys), key=lambda domains: len(domains.values))
        return finest.ids.astype(np.int64)

    def nodes(self, state: State, pod: int, uncordoned: Bools | None = None) -> Bools:
        """Return the nodes that a replacement's group and shared volumes allow; bool[N].

        A drain passes `uncordoned`, the mask of the nodes that are not cordoned now. Only then is the result
        also limited to these nodes, and by the constraints in `spread`.
        """
        mask = np.ones(self.cluster.n_nodes, dtype=np.bool_)
        for _, allowed in self._restrictions(state, pod):
            mask &= allowed
        return mask if uncordoned is None else self.spread.narrow(state, pod, mask, uncordoned)

    def _restrictions(self, state: State, pod: int) -> Iterator[tuple[str, Bools]]:
        """Yield each restriction on a replacement as (the reason for a rejection, the allowed nodes)."""
        for group in self.groups_of(pod):
            # A group that is evicted as a whole gains no replacement until all its old pods have left.
            old_pods_remain = (state.node_of[self._must_leave_first.get(pod, [])] >= 0).any()
            is_blocked = group.waiting_reason is not None
            ready = not is_blocked and not old_pods_remain
            yield (
                "its pod group's constraints reject it",
                nodes_in_domains(self.cluster, state, group) & ready,
            )
        for node in {int(state.node_of[i]) for i in self._same_node.get(pod, ())} - {-1}:
            yield "its ReadWriteOnce volume cannot be attached", np.arange(self.cluster.n_nodes) == node

    def why_binding_refused(self, state: State, pod: int, node: int, uncordoned: Bools | None = None) -> str:
        """Return why a replacement that passes the filters may not be bound to a node; empty if it may.

        `uncordoned` is as in `nodes`: without it, the constraints in `spread` are not checked.
        """
        for reason, allowed in self._restrictions(state, pod):
            if not allowed[node]:
                return reason
        if pod in self.spread.original_pods:  # the pods that have such constraints
            with self.reserving_nominees(state):
                if not self.nodes(state, pod, uncordoned)[node]:
                    return "it breaks a topology spread constraint"
        if node in self._nominated_nodes:
            with self.reserving_nominees(state):
                if node not in framework_for(self.cluster, pod).bindable(state, pod, nominated=True):
                    return "capacity is reserved for a nominated pod"
        return ""

    @contextmanager
    def reserving_nominees(self, state: State) -> Iterator[None]:
        """Within the block, nominate the pending `nominees` so that their capacity is reserved."""
        pending = [i for i in self.nominees if state.node_of[i] < 0 and i not in state.nominated]
        for i in pending:
            state.nominate(i, self.nominees[i])
        try:
            yield
        finally:
            for i in pending:
                state.withdraw_nomination(i)

    def below_quorum(self, state: State, pods: Iterable[int]) -> frozenset[int]:
        """Return the placed replacements whose gang is incomplete.

        A gang is bound in one step, so nothing may be evicted while the result is not empty.
        """
        return frozenset(
            pod
            for pod in pods
            for group in self.groups_of(pod)
            if not has_quorum(group, {i: n for i in group.members if (n := int(state.node_of[i])) >= 0})
        )
