"""Count how many identical members of a pod group fit, without placing them one by one.

If members interact only through node capacity, the filling order is irrelevant and per-node counts add up.

`EquivalentMembers.of` checks that this holds. The count then replaces the *group algorithm*
(`try_placement`), which runs a scheduling cycle for each member. N is the number of nodes.
"""

from collections.abc import Hashable, Sequence
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from ...cycle.runtime import framework_for
from ...definitions.arrays import Bools, Ints
from ...dra.extended import device_backed_resources
from ...dra.index import device_index
from ...dra.pod_claims import UnusableClaimError
from ...dra.repeated_allocation import UNKNOWN, RepeatedAllocation
from ...index.affinity import PodTerms
from ...index.caches import Dependency, cached
from ...index.signature import signature
from ...plugins.dynamic_resources import DynamicResources
from ...plugins.node_resources_fit import resource_demand
from ...rules.affinity_groups import matching_term_groups
from ...rules.spread import hard_constraints
from ...volumes.pod_volumes import uses_of
from ..placement import Placement, PodGroupInfo
from ..pod_count import copies_fitting
from .attempt import cannot_end_in_error

if TYPE_CHECKING:
    from ...index.cluster import Cluster
    from ...state.state import State
    from .variant import V1_36


class _NodeCapacities(NamedTuple):
    """The number of members that each node can take in a state.

    Attributes
    ----------
    members : int64[N]
        How many members fit on each node if devices are ignored, capped at the number of members.
    devices : RepeatedAllocation or None
        Counts the members that can get devices on a node; None if they need none.
    unsure : bool[N] or None
        Nodes whose count is unknown, because other pods are nominated to them. None without `devices`,
        because the count then allows for nominated pods.
    """

    members: Ints
    devices: RepeatedAllocation | None = None
    unsure: Bools | None = None


class EquivalentMembers:
    """Equivalent members of a group that interact only through node capacity."""

    def __init__(self, variant: "V1_36", info: PodGroupInfo) -> None:
        self._framework = framework_for(variant.cluster, info.pods[0])
        self._info = info
        # At least this many members fit on each node, and on all together, since `fit` was last true.
        self._min_counts: list[int] = []
        self._min_total = 0

    @classmethod
    def of(cls, variant: "V1_36", trial: "State", info: PodGroupInfo) -> "EquivalentMembers | None":
        """Return the members of a group, None if it has to be tried member by member.

        Parameters
        ----------
        variant : V1_36
        trial : State
            The state after the members have left the queue (`with_members_in_flight`).
        info : PodGroupInfo
        """
        cluster, first = variant.cluster, info.pods[0]
        key = _equivalence_key(cluster, first)
        # The nomination of a pod in flight takes a pod slot only from pods of priority 0 or less.
        harmless = trial.nominations.in_flight if cluster.pods[first].priority > 0 else ()
        if key is None or any(i in trial.nominated and i not in harmless for i in info.pods):
            return None
        if any(_equivalence_key(cluster, pods[0]) != key for pods in info.pod_sets[1:]):
            return None
        if hard_constraints(cluster, first) or not _claims_are_free(cluster, trial, info):
            return None
        return cls(variant, info) if cannot_end_in_error(variant, trial, first) else None

    def fit(self, state: "State", changed_nodes: Sequence[int] | None = None) -> bool | None:
        """Whether the group algorithm succeeds in a state; None if it has to be tried.

        `changed_nodes` are the only nodes that have gained pods since the last call that did not return
        False. If the members fit on the other nodes alone, nothing is counted again.
        """
        if changed_nodes is not None and self._min_counts:
            remaining = self._min_total - sum(self._min_counts[n] for n in set(changed_nodes))
            if self.enough(remaining):
                self._min_total = remaining
                for n in changed_nodes:
                    self._min_counts[n] = 0
                return True
        counts = self._counts_by_node(state, enough=len(self._info.pods))
        if counts is None or UNKNOWN in counts:
            self._min_counts = []
            return None
        if (fits := self.enough(total := int(counts.sum()))) and changed_nodes is not None:
            self._min_counts, self._min_total = counts.tolist(), total
        return fits

    def enough(self, n_fitting: int) -> bool:
        """Whether the group algorithm succeeds if this many members find a node."""
        return n_fitting > 0 and len(self._info.scheduled) + n_fitting >= self._info.group.quorum

    def counts(self, state: "State", placements: Sequence[Placement]) -> Sequence[int | None]:
        """Return how many members fit in each placement, or None where they must be tried one by one."""
        if not placements or (counts := self._counts_by_node(state)) is None:
            return [None] * len(placements)
        # All placements are summed in one pass. Each gets a last entry, so that none is empty.
        sizes = np.array([len(placement.indices) for placement in placements])
        ends = sizes.cumsum()
        values = np.insert(counts[np.concatenate([each.indices for each in placements])], ends, 0)
        starts = ends - sizes + np.arange(len(sizes))
        totals = np.minimum(np.add.reduceat(values, starts), len(self._info.pods)).tolist()
        are_known = (np.minimum.reduceat(values, starts) != UNKNOWN).tolist()
        return [total if is_known else None for total, is_known in zip(totals, are_known, strict=True)]

    def _counts_by_node(self, state: "State", enough: int | None = None) -> Ints | None:
        """Return how many members fit on each node, as `RepeatedAllocation.counts` does; None if unknown."""
        capacities = self._evaluate(state)
        if capacities is None or capacities.devices is None or state.claims is None:
            return None if capacities is None else capacities.members
        counts = capacities.devices.counts(state.claims, capacities.members, enough)
        if capacities.unsure is not None:
            counts[capacities.unsure & (capacities.members > 0)] = UNKNOWN
        return counts

    def _evaluate(self, state: "State") -> _NodeCapacities | None:
        """Evaluate every node; None if the filters cannot be evaluated independently."""
        i, framework = self._info.pods[0], self._framework
        members = np.zeros(framework.cluster.n_nodes, dtype=np.int64)
        # The cached filter results of the pod's class, which allow for nominated pods.
        view = framework.class_view(state, i)
        if view is not None:
            nodes = framework.feasible_nodes(view, state, i, None)
            members[nodes] = self._n_fitting_by_node(state, nodes)
            return _NodeCapacities(members)
        pre_filter = framework.pre_filter(state, i)
        if pre_filter.rejected is not None:
            return None
        # There is no view because a filter, such as the device allocator, is too expensive to cache.
        devices: RepeatedAllocation | None = None
        passed = np.ones(len(members), dtype=np.bool_)
        if pre_filter.excluded_nodes is not None:
            passed &= ~pre_filter.excluded_nodes
        for plugin, data in pre_filter.active_filters:
            is_expensive = plugin.skips_rejected_nodes
            if not is_expensive:
                passed &= plugin.filter_all(data, state, i) == 0
                continue
            # Of the expensive filters, only the one for devices can count how often a pod fits.
            devices = plugin.repetition_counter(data) if isinstance(plugin, DynamicResources) else None
            if devices is None:
                return None
        # Unlike the view, the filters above ran without the nominated pods.
        unsure = np.zeros(len(members), dtype=np.bool_)
        unsure[list(state.nominated.values())] = True
        nodes = np.flatnonzero(passed)
        members[nodes] = self._n_fitting_by_node(state, nodes)
        return _NodeCapacities(members, devices, unsure)

    def _n_fitting_by_node(self, state: "State", nodes: Ints) -> Ints:
        """Return how many members, up to all, fit on each of some nodes with its nominated pods."""
        cluster, i = self._framework.cluster, self._info.pods[0]
        n_fitting: Ints = np.full(len(nodes), len(self._info.pods), dtype=np.int64)
        demand = resource_demand(cluster, i)
        if demand is None:
            return n_fitting
        nominated = state.nominations.competing_usage(i) if state.nominated else None
        return np.minimum(n_fitting, copies_fitting(state, demand, nodes, nominated))


@cached(Dependency.STRUCTURE, key=lambda cluster, i: cluster.pods[i].cls)
def _equivalence_key(cluster: "Cluster", i: int) -> Hashable | None:
    """Return a key that is equal for equivalent members; None if members interact in other ways."""
    pod_info = cluster.pods[i]
    index = device_index(cluster)
    if pod_info.ports or pod_info.terms != PodTerms():
        return None
    if pod_info.usage != pod_info.request:  # the count divides the free capacity by a single amount
        return None
    if i in uses_of(cluster).pods or device_backed_resources(cluster, i):
        return None
    specs: tuple[int, ...] = ()
    if index is not None:
        try:
            claims = index.claims_of(i)
        except UnusableClaimError:
            return None
        if any(claim.group for claim in claims):  # the members share a claim of their group
            return None
        specs = tuple(index.spec(claim.key).number for claim in claims)
    # Labels matter only if another pod's anti-affinity can match them.
    is_repelled = bool(matching_term_groups(cluster, "required_anti_affinity", i))
    count_class = pod_info.count_class if is_repelled else None
    return signature(pod_info, volumes=(), claims=()), count_class, specs


def _claims_are_free(cluster: "Cluster", state: "State", info: PodGroupInfo) -> bool:
    """Whether every member has only unshared, unallocated claims."""
    index = device_index(cluster)
    if index is None or state.claims is None:
        return True
    keys = [claim.key for i in info.pods for claim in index.claims_of(i)]
    allocated, reserved = state.claims.allocations, state.claims.reserved
    return len(set(keys)) == len(keys) and not any(key in allocated or key in reserved for key in keys)
