"""Find out which of a group's pods (its *members*) fit in a set of nodes, without placing them one by one.

The *capacity* of some nodes for a kind of member (`member_kinds`) is how many would fit without the other
kinds. It is a sum over the nodes, and an upper bound. The members of other kinds reduce it by at most the
kind's *loss*, whichever nodes they choose, which gives a lower bound. Only if the two bounds disagree can
scores decide what fits, and the members must be placed. N is the number of nodes.
"""

from collections.abc import Sequence
from functools import cache
from typing import TYPE_CHECKING

import numpy as np

from ..cycle.cycle import Cycle
from ..cycle.runtime import framework_for
from ..definitions.arrays import Ints
from ..dra.repeated_allocation import UNKNOWN
from ..plugins.dynamic_resources import DynamicResources
from ..rules.affinity_groups import matching_carriers
from .member_kinds import Kind, is_excluded_by, kinds_of
from .placement import Placement, PlacementAttempt, PodGroupInfo
from .pod_count import copies_fitting
from .variants import NOT_WHOLE, WorkloadCycleVariant

if TYPE_CHECKING:
    from ..state.state import State


class MemberCounts:
    """The capacities for a group's kinds in one state.

    Attributes
    ----------
    by_node : list of int64[N]
        For each kind, at most the number of members; `UNKNOWN` where they must be tried one by one.
    losses : list of int
        The loss of each kind.
    """

    def __init__(
        self, variant: WorkloadCycleVariant, info: PodGroupInfo, kinds: Sequence[Kind], by_node: list[Ints]
    ) -> None:
        self._variant, self._info, self._kinds = variant, info, kinds
        self.by_node = by_node
        self.needed = max(1, variant.needed(info) - len(info.scheduled))
        self.losses = [self._loss(*each) for each in zip(kinds, by_node, strict=True)]

    @classmethod
    def of(
        cls, variant: WorkloadCycleVariant, state: State, info: PodGroupInfo, kinds: Sequence[Kind]
    ) -> MemberCounts | None:
        """Count in a state; None if a filter does not allow that."""
        by_node = []
        shares_devices = sum(kind.has_claims for kind in kinds) > 1
        for kind in kinds:
            if (counts := _capacities(state, kind, len(info.pods), shares_devices=shares_devices)) is None:
                return None
            by_node.append(counts)
        return cls(variant, info, kinds, by_node)

    def _loss(self, kind: Kind, by_node: Ints) -> int:
        """Return the most capacity that other kinds can take before a kind's last member is tried."""
        cluster, members = self._variant.cluster, self._info.pods
        earlier = set(members[: members.index(kind.pods[-1])])
        loss = 0
        for other in self._kinds:
            if other is kind or not (n_earlier := len(earlier.intersection(other.pods))):
                continue
            shared_nodes = framework_for(cluster, other.pods[0]).statically_passing(other.pods[0])
            displaced = int(by_node.max(initial=0, where=shared_nodes))
            if not is_excluded_by(cluster, kind.pods[0], other.pods[0]):
                amounts = zip(cluster.pods[other.pods[0]].usage, kind.demand, strict=True)
                ratios = [-(-used // amount) for used, amount in amounts if amount > 0]
                displaced = min(displaced, max([1, *ratios]))  # 1 for its pod slot and its claims
            loss += n_earlier * displaced
        return loss

    def bounds(self, capacities: Sequence[int]) -> tuple[int, int]:
        """Return the fewest and the most members that find a node, given the capacity for each kind."""
        fewest = most = 0
        for kind, capacity, loss in zip(self._kinds, capacities, self.losses, strict=True):
            fewest += min(len(kind.pods), max(0, capacity - loss))
            most += min(len(kind.pods), capacity)
        return fewest, most

    def attempts(self, placements: Sequence[Placement]) -> list[PlacementAttempt | None]:
        """Return what `counted_attempts` does."""
        info = self._info
        without_nodes = [Cycle(i, outcome="bound") for i in info.pods]

        @cache
        def outcome(capacities: tuple[int, ...]) -> tuple[tuple[Cycle, ...], str] | None:
            if UNKNOWN in capacities:
                return None
            fewest, most = self.bounds(capacities)
            if most < self.needed:
                return (), NOT_WHOLE
            if fewest < most:
                return None
            fitting = {i for kind, n in zip(self._kinds, capacities, strict=True) for i in kind.pods[:n]}
            return tuple(cycle for cycle in without_nodes if cycle.pod in fitting), ""

        # All placements are summed in one pass. Each gets a last entry, so that none is empty.
        sizes = np.array([len(placement.indices) for placement in placements])
        ends = sizes.cumsum()
        nodes = np.concatenate([placement.indices for placement in placements])
        values = np.insert(np.array(self.by_node).T[nodes], ends, 0, axis=0)
        starts = ends - sizes + np.arange(len(sizes))
        ample = [len(kind.pods) + loss for kind, loss in zip(self._kinds, self.losses, strict=True)]
        totals = np.minimum(np.add.reduceat(values, starts), ample)
        totals[np.minimum.reduceat(values, starts) == UNKNOWN] = UNKNOWN
        return [
            PlacementAttempt(info, placement, *known) if (known := outcome(tuple(capacities))) else None
            for placement, capacities in zip(placements, totals.tolist(), strict=True)
        ]


def counted_attempts(
    variant: WorkloadCycleVariant, state: State, info: PodGroupInfo, placements: Sequence[Placement]
) -> Sequence[PlacementAttempt | None]:
    """Return a stand-in for `try_placement` in each placement; None where the members must be placed.

    A stand-in tells whether the placement is feasible without preemption and, if so, which members fit. It
    lacks their nodes, which kube-scheduler's placement scorers do not read, and the exact rejection message.
    """
    # One placement is tried in any case, and a custom plugin may read the nodes.
    kinds = kinds_of(variant, state, info) if len(placements) > 1 and not variant.custom_plugins else None
    counts = MemberCounts.of(variant, state, info, kinds) if kinds else None
    return [None] * len(placements) if counts is None else counts.attempts(placements)


def surely_fit(
    variant: WorkloadCycleVariant, state: State, info: PodGroupInfo, kinds: Sequence[Kind]
) -> bool:
    """Whether the lower bound shows that enough members fit in the cluster, also if more pods leave."""
    counts = MemberCounts.of(variant, state, info, kinds)
    if (
        counts is None
        or counts.bounds([int(each.clip(0).sum()) for each in counts.by_node])[0] < counts.needed
    ):
        return False
    return not any(
        kind.has_claims and _allocator_may_fail(state, kind.pods[0], len(info.pods)) for kind in kinds
    )


def _allocator_may_fail(state: State, i: int, limit: int) -> bool:
    """Whether allocating pod i's claims up to `limit` times may end in an error, even on a full node."""
    framework = framework_for(state.cluster, i)
    for plugin, data in framework.pre_filter(state, i).active_filters:
        if isinstance(plugin, DynamicResources) and state.claims is not None:
            devices, limits = (
                plugin.repetition_counter(data),
                np.where(framework.statically_passing(i), limit, 0),
            )
            return devices is None or UNKNOWN in devices.counts(state.claims, limits)
    return False


def _capacities(state: State, kind: Kind, limit: int, *, shares_devices: bool) -> Ints | None:
    """Return a kind's capacity on each node, up to a limit; None if the filters cannot be counted."""
    cluster, i = state.cluster, kind.pods[0]
    framework = framework_for(cluster, i)
    pre_filter = framework.pre_filter(state, i)
    if pre_filter.rejected is not None:
        return None
    devices = None
    if pre_filter.filters_sequentially:
        excluded = pre_filter.excluded_nodes
        passed = np.ones(cluster.n_nodes, dtype=np.bool_) if excluded is None else ~excluded
        for plugin, data in pre_filter.active_filters:
            if not plugin.skips_rejected_nodes:
                passed &= plugin.filter_all(data, state, i) == 0
                continue
            # Of the expensive filters, only the one for devices can count how often a pod fits.
            devices = plugin.repetition_counter(data) if isinstance(plugin, DynamicResources) else None
            if devices is None:
                return None
        nodes = np.flatnonzero(passed)
    else:
        nodes = framework.filter_all(state, i, nominated=True).feasible
    counts = np.zeros(cluster.n_nodes, dtype=np.int64)
    reserved = state.nominations.competing_usage(i) if state.nominated else None
    copies = copies_fitting(state, kind.demand, nodes, reserved)
    counts[nodes] = np.minimum(copies, 1 if is_excluded_by(cluster, i, i) else limit)
    if devices is None or state.claims is None:
        return counts
    # Several kinds together may repeat an allocation more often than each alone, and so reach an error.
    limits = np.where(counts > 0, limit, 0) if shares_devices else counts
    counts = np.minimum(counts, devices.counts(state.claims, limits))
    member = cluster.pods[i]
    if (
        member.ports
        or member.terms.required_anti_affinity
        or matching_carriers(cluster, "required_anti_affinity", i)
    ):
        # The filters ran without the nominated pods.
        counts[[n for j, n in state.nominated.items() if counts[n] and is_excluded_by(cluster, i, j)]] = (
            UNKNOWN
        )
    return counts
