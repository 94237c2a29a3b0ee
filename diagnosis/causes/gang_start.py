"""Try to start a pod group while some rules are lifted.

The members are placed first fit, the largest first, in a few likely domains. Success is a proof, and failure
is not.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.cycle.equivalent_pods import equivalence_key
from ...framework.cycle.node_rules import node_rules_key
from ...framework.cycle.runtime import framework_for
from ...framework.definitions import names
from ...framework.plugins.node_resources_fit import resource_demand
from ...framework.rules.composites import Composite, leaves_of, tree_of
from ...outcomes.measures.group_preferences import fitting_copies
from .claims import shared_claims
from .pod_filters import filters_of

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.rules.groups import Group
    from ...framework.state.state import State
    from .lift import Lift
    from .retry_budget import RetryBudget

_MAX_DOMAINS: Final = 8
_PLACEMENT_WORK: Final = 5
_COUNTABLE: Final = (names.NODE_RESOURCES_FIT, names.QUEUE_QUOTA)
"""With no other transient filter, equal members are placed by counting. A gang's quota is tested before."""


def likeliest_domains(state: State, group: Group, keys: Sequence[str], merit: Ints) -> Iterator[Bools]:
    """Yield the nodes of each domain of some keys that a group may use, by descending total `merit`."""
    cluster, hosts = state.cluster, state.node_of[list(group.members)]
    ids = np.zeros(cluster.n_nodes, dtype=np.int64)
    for domains in map(cluster.group_domains, keys):
        ids = np.where((ids < 0) | (domains.ids < 0), -1, ids * domains.size + domains.ids)
        ids[ids >= 0] = np.unique(ids[ids >= 0], return_inverse=True)[1]
    occupied = set(ids[hosts[hosts >= 0]].tolist())
    totals = np.bincount(ids[ids >= 0], merit[ids >= 0])
    for number in np.argsort(-totals, kind="stable").tolist():
        if occupied <= {number}:
            yield ids == number


def missing_members(state: State, group: Group) -> int:
    """Return how many more members a PodGroup needs to reach its quorum."""
    return max(group.quorum - int((state.node_of[list(group.members)] >= 0).sum()), 0)


def shape_of(state: State, group: Group) -> Hashable:
    """Return a key that is equal for groups that start under the same conditions."""
    cluster, members = state.cluster, Counter["Hashable"]()
    if tree_of(cluster, group) or (state.node_of[list(group.members)] >= 0).any():
        return group.index
    for j in {cluster.pods[j].cls_ignoring_claims: j for j in group.pending}.values():
        if (
            (filters := filters_of(state, j)) is None
            or filters.rules
            or shared_claims(cluster, j, group.members)
        ):
            return group.index
    for j in group.pending:
        info, key = cluster.pods[j], equivalence_key(cluster, state, j)
        devices = key[1] if isinstance(key, tuple) else info.pod.spec.resource_claims and info.cls
        members[info.scheduler, node_rules_key(cluster, j), info.request, devices] += 1
    return group.quorum, group.topology_keys, frozenset(members.items())


class GangStart:
    """One attempt to reach a PodGroup's quorum with a further member, and the quorums of its ancestors."""

    def __init__(self, state: State, group: Group, lift: Lift, budget: RetryBudget) -> None:
        budget.spend_on_copy()
        self._state, self._group, self._lift, self._budget = state.copy(), group, lift, budget
        self._placed: list[int] = []

    def succeeds(self, among: Bools | None) -> bool:
        """Make the attempt on some nodes, or on all."""
        cluster = self._state.cluster
        nodes = np.ones(cluster.n_nodes, dtype=np.bool_) if among is None else among
        return self._start(tree_of(cluster, self._group) or self._group, nodes)

    def _start(self, group: Group, nodes: Bools) -> bool:
        """Place enough of a group in one of its domains, or else nothing."""
        n_placed = len(self._placed)
        for domain in self._domains(group, nodes):
            if (
                self._children(group, domain)
                if isinstance(group, Composite)
                else self._members(group, domain)
            ):
                return True
            while len(self._placed) > n_placed:
                self._state.take_back(self._placed.pop())
        return False

    def _domains(self, group: Group, nodes: Bools) -> Iterator[Bools]:
        keys = [key for key in group.topology_keys if key not in self._lift.topology_keys]
        if not keys or not (unplaced := self._unplaced(group)):
            yield nodes
            return
        copies = self._copies(unplaced[-1], nodes)[0]
        domains = likeliest_domains(self._state, group, keys, copies * len(nodes) + nodes)
        yield from (domain & nodes for domain, _ in zip(domains, range(_MAX_DOMAINS), strict=False))

    def _children(self, group: Composite, nodes: Bools) -> bool:
        own = [child for child in group.children if any(leaf is self._group for leaf in leaves_of(child))]
        if not all(self._start(child, nodes) for child in own):
            return False
        needed = group.needed_groups - len(own)
        for child in (child for child in group.children if not own or child is not own[0]):
            needed -= needed > 0 and self._start(child, nodes)
        return needed <= 0

    def _members(self, group: Group, nodes: Bools) -> bool:
        state = self._state
        goal = len(self._placed) + max(missing_members(state, group), group is self._group)
        unplaced, needed = self._unplaced(group), goal - len(self._placed)
        equivalent: dict[Hashable, list[int]] = defaultdict(list)
        for j in (*reversed(unplaced[:needed]), *unplaced[needed:]):  # the smallest that suffice go first
            equivalent[equivalence_key(state.cluster, state, j)].append(j)
        # A second pass serves the members that have an affinity to others.
        for pods in (*equivalent.values(),) * min(len(equivalent), 2):
            while pods and (needed := goal - len(self._placed)) and self._place(pods, needed, nodes):
                pass
        return len(self._placed) == goal

    def _place(self, pods: list[int], limit: int, nodes: Bools) -> bool:
        """Place and remove the last of some equivalent pods, or up to `limit`; false if none fits."""
        state = self._state
        copies, is_countable = self._copies(pods[-1], nodes)
        count = min(limit, len(pods)) if is_countable else 1
        hosts = np.flatnonzero(copies)[:count]
        for n in np.repeat(hosts, np.minimum(copies[hosts], count))[:count].tolist():
            self._budget.spend(_PLACEMENT_WORK)
            j = pods.pop()
            has_devices = not is_countable and names.DYNAMIC_RESOURCES not in self._lift.filters
            state.place(j, n, framework_for(state.cluster, j).reserve(state, j, n) if has_devices else {})
            self._placed.append(j)
        return bool(len(hosts))

    def _copies(self, j: int, nodes: Bools) -> tuple[Ints, bool]:
        """Return by node how many pods like j the free capacity holds, and whether nothing else limits it."""
        self._budget.spend_on_filters()
        state = self._state
        if (filters := filters_of(state, j, nodes, self._lift)) is None:
            return np.zeros(len(nodes), dtype=np.int64), False
        copies = np.clip(fitting_copies(state, resource_demand(state.cluster, j)), 1, len(state.node_of))
        return copies * filters.feasible(), all(each.name in _COUNTABLE for each in filters.transient)

    def _unplaced(self, group: Group) -> list[int]:
        """Return a group's pending members that have no node, the smallest first."""
        state = self._state
        self._budget.spend(len(group.members))
        pending = (j for leaf in leaves_of(group) for j in leaf.pending if state.node_of[j] < 0)
        return sorted(pending, key=lambda j: state.cluster.pods[j].request)
