"""List the potential victims of a group in 1.36, in the order in which they are reprieved.

A *unit* is a running pod, or a group that can only be evicted as a whole.

Source: kube-scheduler 1.36.2 framework/preemption.
"""

from bisect import insort
from collections.abc import Sequence
from functools import cached_property
from math import inf
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from ...cycle.group_victims import VictimUnit
from ...index.caches import Dependency, cached
from ...rules.groups import Group, group_of, groups
from ...state.nominations import NominatedUsage, pod_priorities
from ..evictable import Evictable

if TYPE_CHECKING:
    from ...cycle.pdb_tracker import PdbTracker
    from ...definitions.arrays import Ints
    from ...index.cluster import Cluster
    from ...state.state import State


class UnitArrays(NamedTuple):
    """The evictable units in the order of their reprieves, after an empty one, and their sums by node.

    `positions` are those in `Evictable.units`, and `ends` says where each unit ends in `pods` and `nodes`.
    """

    positions: Ints
    ends: Ints
    pods: Ints
    nodes: Ints
    totals: NominatedUsage
    nonzero: Ints


class ReprieveOrder:
    """The units below a priority, and the positions of those that are reprieved first (`violating`)."""

    def __init__(self, state: State, priority: int, pdb_tracker: PdbTracker) -> None:
        self._cluster, self._node_of = state.cluster, state.node_of.copy()
        self.lower = Evictable(state, units_of(state.cluster, state, priority), priority, pdb_tracker)
        self.violating = breaking(self.lower.units, pdb_tracker)

    @cached_property
    def arrays(self) -> UnitArrays:
        """The order as `loops.group_reprieve` reads it."""
        cluster, units = self._cluster, self.lower.units
        positions = sorted(range(len(units)), key=self.violating.__contains__, reverse=True)
        pods = np.array([j for k in positions for j in units[k].pods], dtype=np.int64)
        nodes = self._node_of[pods].astype(np.int64)
        usage, nonzero = np.zeros_like(cluster.allocatable), np.zeros((2, cluster.n_nodes), dtype=np.int64)
        np.add.at(usage.T, nodes, cluster.usage[pods])
        np.add.at(nonzero.T, nodes, cluster.nonzero[pods])
        totals = NominatedUsage(usage, np.bincount(nodes, minlength=cluster.n_nodes))
        ends = np.cumsum([0, *(len(units[k].pods) for k in positions)], dtype=np.int64)
        return UnitArrays(np.array([-1, *positions]), ends, pods, nodes, totals, nonzero)


def units_of(cluster: Cluster, state: State, below: float = inf) -> list[VictimUnit]:
    """Return the units on nodes that are below a priority: the most important first, then in input order.

    A whole group has its own priority, 0 if it states none, and starts when its first pod does; its pods are
    in the order in which they are found: by node, then by arrival.
    """
    single_units, single_pods = _single_units(cluster)
    is_listed = (state.node_of >= 0) & (pod_priorities(cluster) < below)
    units = [single_units[k] for k in np.flatnonzero(is_listed[single_pods]).tolist()]
    for group in (
        group for group in groups(cluster) if group.evicted_whole and (group.priority or 0) < below
    ):
        nodes = np.unique(state.node_of[list(group.members)])
        members = set(group.members)
        if pods := [j for n in nodes[nodes >= 0].tolist() for j in state.pods_on(n) if j in members]:
            insort(
                units,
                _unit(cluster, pods, group.priority or 0, group),
                key=lambda unit: (unit.rank, min(unit.pods)),
            )
    return units


@cached(Dependency.STRUCTURE | Dependency.START_TIMES, any_queue=True)
def _single_units(cluster: Cluster) -> tuple[list[VictimUnit], Ints]:
    """Return the units of the pods that are evicted by themselves, most important first, and these pods."""
    pods = ((info, group_of(cluster, info.index)) for info in cluster.pods)
    units = [
        _unit(cluster, [info.index], info.priority, group)
        for info, group in pods
        if not (group and group.evicted_whole)
    ]
    units.sort(key=lambda unit: unit.rank)
    return units, np.array([unit.pods[0] for unit in units], dtype=np.int64)


def _unit(cluster: Cluster, pods: Sequence[int], priority: int, group: Group | None) -> VictimUnit:
    return VictimUnit(tuple(pods), priority, grouped=group is not None, start=cluster.pods[pods[0]].start)


def breaking(units: Sequence[VictimUnit], pdb_tracker: PdbTracker) -> frozenset[int]:
    """Return the indices of the units whose eviction would violate a PDB if all were evicted in order.

    As upstream, charging stops at a pod's first exhausted PDB, and a unit's later pods are then not charged.
    """
    remaining = list(pdb_tracker.allowed)
    violating = set()
    for position, unit in enumerate(units if remaining else ()):
        for j in unit.pods:
            if _breaks(pdb_tracker, remaining, j):
                violating.add(position)
                break
    return frozenset(violating)


def _breaks(pdb_tracker: PdbTracker, remaining: list[int], j: int) -> bool:
    """Charge pod j to its budgets (`remaining`, modified); return whether one of them is exhausted."""
    for b in pdb_tracker.budgets_to_charge(j):
        if remaining[b] <= 0:
            return True
        remaining[b] -= 1
    return False
