"""Workload-aware preemption: a group preempts, with the whole cluster as one domain.

If the group fits without all lower-priority units, they are reprieved one at a time, rerunning the group
algorithm for each: first those that would violate a budget, then the others, each by descending importance.
The rest are victims. The trial's assignment is discarded.

Source: kube-scheduler 1.36.2 framework/preemption, schedule_one_podgroup.go; KEP-5710.

A *unit* is a running pod, or a group that can only be evicted as a whole. To *reprieve* it is to put it back.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from ...cycle.group_victims import VictimUnit
from ...cycle.preemption import LIMITED, NEVER, NO_EVICTIONS, QUEUED, guarded_by
from ...cycle.reprieve_order import protected
from ...definitions import names
from ...definitions.default_plugins import POST_FILTER
from ...definitions.status import Code
from ...rules.groups import Group, group_of
from ...rules.queue_preemption import preempts_by_priority
from ..placement import Placement, PodGroupInfo
from .attempt import attempt, group_fits, is_error_free, with_members_in_flight
from .equivalent_members import EquivalentMembers
from .messages import NO_VICTIMS, NOT_REGISTERED, NOT_WITH_CONSTRAINTS, unavailable

if TYPE_CHECKING:
    from ...cycle.pdb_tracker import PdbTracker
    from ...index.cluster import Cluster
    from ...state.state import State
    from .variant import V1_36


def units_of(cluster: "Cluster", state: "State") -> Iterator[VictimUnit]:
    """Return the units of all pods on nodes, in the order in which their first pods are in the input.

    A whole group has its own priority, 0 if it states none, and starts when its first pod does; its pods are
    in the order in which they are found: by node, then by arrival.
    """
    atomic: dict[int, list[int]] = {}
    units: list[VictimUnit] = []
    for n in range(cluster.n_nodes):
        for j in state.pods_on(n):
            group = group_of(cluster, j)
            if group is not None and group.evicted_whole:
                atomic.setdefault(group.index, []).append(j)
            else:
                units.append(_unit(cluster, [j], cluster.pods[j].priority, group))
    for pods in atomic.values():
        group = group_of(cluster, pods[0])
        assert group is not None
        units.append(_unit(cluster, pods, group.priority or 0, group))
    yield from sorted(units, key=lambda unit: min(unit.pods))


def _unit(cluster: "Cluster", pods: Sequence[int], priority: int, group: Group | None) -> VictimUnit:
    return VictimUnit(tuple(pods), priority, grouped=group is not None, start=cluster.pods[pods[0]].start)


def breaking(units: Sequence[VictimUnit], pdb_tracker: "PdbTracker") -> frozenset[int]:
    """Return the indices of the units whose eviction would violate a PDB if all were evicted in order.

    As upstream, charging stops at a pod's first exhausted PDB, and a unit's later pods are then not charged.
    """
    remaining = list(pdb_tracker.allowed)
    return frozenset(
        position
        for position, unit in enumerate(units)
        if any(_breaks(pdb_tracker, remaining, j) for j in unit.pods)
    )


def _breaks(pdb_tracker: "PdbTracker", remaining: list[int], j: int) -> bool:
    """Charge pod j to its budgets (`remaining`, modified); return whether one of them is exhausted."""
    for b in pdb_tracker.charges(j):
        if remaining[b] <= 0:
            return True
        remaining[b] -= 1
    return False


@dataclass(frozen=True, slots=True, eq=False)
class PreemptionResult:
    """The result of group preemption.

    Attributes
    ----------
    code : Code
        Success if preemption helps.
    message : str
        Why it does not help; empty if it does.
    tries : int
        How often the group algorithm ran.
    victims : tuple of int
        The most important first; a whole group's pods in the order in which they are found.
    """

    code: Code
    message: str
    tries: int = 0
    victims: tuple[int, ...] = ()


def find_victims(
    variant: "V1_36", state: "State", info: PodGroupInfo, pdb_tracker: "PdbTracker"
) -> PreemptionResult:
    """Search for victims whose eviction lets the group fit, without changing the state."""
    cluster, pods = variant.cluster, variant.cluster.pods
    if names.DEFAULT_PREEMPTION not in cluster.profile(info.pods[0]).points[POST_FILTER]:
        return PreemptionResult(Code.UNSCHEDULABLE, NOT_REGISTERED)
    if info.group.topology_keys:
        return PreemptionResult(Code.UNSCHEDULABLE, NOT_WITH_CONSTRAINTS)
    if any(pods[i].pod.spec.preemption_policy == "Never" for i in info.pods):
        return PreemptionResult(Code.UNSCHEDULABLE, NEVER)
    if not all(preempts_by_priority(cluster, i) for i in info.pods):
        return PreemptionResult(Code.UNSCHEDULABLE, QUEUED)
    if cluster.snapshot.limits.evictions == 0 and not state.terminating.any():
        return PreemptionResult(Code.UNSCHEDULABLE, NO_EVICTIONS)
    priority = info.group.priority or 0
    all_units = sorted(
        (u for u in units_of(cluster, state) if u.priority < priority), key=lambda unit: unit.rank
    )
    if not all_units:
        return PreemptionResult(Code.UNRESOLVABLE, NO_VICTIMS)
    protected_pods = protected(
        cluster, state, [j for unit in all_units for j in unit.pods], priority, pdb_tracker
    )
    lower = [unit for unit in all_units if protected_pods.isdisjoint(unit.pods)]
    trial = with_members_in_flight(state, info)
    everywhere = Placement("", np.ones(cluster.n_nodes, dtype=np.bool_))
    for unit in lower:
        for j in unit.pods:
            trial.remove(j, devices=False)
    first = attempt(variant, trial, info, everywhere, pdb_tracker, post_filter=False)
    if not first.feasible:
        if first.error:
            return PreemptionResult(Code.ERROR, first.error, 1)
        # To choose the message, test whether the group would fit without the protected pods, too.
        for unit in all_units:
            if not protected_pods.isdisjoint(unit.pods):
                for j in unit.pods:
                    trial.remove(j, devices=False)
        if (
            protected_pods
            and attempt(variant, trial, info, everywhere, pdb_tracker, post_filter=False).feasible
        ):
            return PreemptionResult(Code.UNSCHEDULABLE, guarded_by(cluster, protected_pods).message, 2)
        return PreemptionResult(Code.UNSCHEDULABLE, unavailable(variant, 1), 1)
    violating_positions = breaking(lower, pdb_tracker)
    error_free = is_error_free(variant, trial, info)
    equivalent = EquivalentMembers.of(variant, trial, info)
    evicted: set[int] = set()
    for position in sorted(range(len(lower)), key=lambda k: (k not in violating_positions, k)):
        _reprieve(state, trial, lower[position])
        fits = None if equivalent is None else equivalent.fit(trial)
        if fits is None:
            fits = group_fits(variant, trial, info, everywhere, pdb_tracker, error_free=error_free)
        if not fits:
            for j in lower[position].pods:
                trial.remove(j, devices=False)
            evicted.add(position)
    victims = tuple(j for position in sorted(evicted) for j in lower[position].pods)
    if not pdb_tracker.within_limits(victims):
        return PreemptionResult(Code.UNSCHEDULABLE, LIMITED, 1 + len(lower))
    return PreemptionResult(Code.SUCCESS, "", 1 + len(lower), victims)


def _reprieve(state: "State", trial: "State", unit: VictimUnit) -> None:
    for j in unit.pods:
        trial.place(j, int(state.node_of[j]))
        if state.terminating[j]:
            trial.mark(j)
