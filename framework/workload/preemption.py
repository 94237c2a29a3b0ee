"""Preemption for a pod group in 1.37, which considers victims in the whole cluster at once.

If the group fits once all lower-priority pods are removed, its assignment is fixed and as many pods as
possible are reprieved: first those whose eviction would violate a budget, then the others, each by descending
importance. The rest are victims. A *unit* is a pod, or a group that is evicted as a whole. As upstream,
violations are not minimised.

To *reprieve* a pod is to put it back, so that it is not evicted. A *budget* is a PodDisruptionBudget, and a
*protected* pod may not be evicted at all (`reprieve_order`). The *assignment* maps the group's pods (its
*members*) to nodes.

Source: KEP-5710; kube-scheduler plugins/defaultpreemption (PodGroupPostFilter).
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

import numpy as np

from ..cycle.cycle import apply, find_node
from ..cycle.group_victims import units_of
from ..cycle.preemption import (
    EVICTION_LIMIT_MESSAGE,
    NO_EVICTIONS,
    NO_VICTIMS,
    NOT_HELPFUL,
    POLICY_NEVER_MESSAGE,
    QUEUEING_SYSTEM_MESSAGE,
    protected_victims_status,
)
from ..cycle.reprieve_order import protected, violating
from ..cycle.runtime import framework_for
from ..index.affinity import PodTerms
from ..rules.queue_preemption import preempts_by_priority
from ..rules.spread import hard_constraints
from .placement import Assignment, PodGroupInfo
from .variants import WorkloadCycleVariant

if TYPE_CHECKING:
    from ..cycle.pdb_tracker import PdbTracker
    from ..index.cluster import Cluster
    from ..state.state import State

NO_PLUGIN: Final = "default preemption plugin is not registered, workload aware preemption is disabled"


@dataclass(frozen=True, slots=True, eq=False)
class GroupPreemption:
    """The result of a group's preemption.

    Attributes
    ----------
    assignment : mapping
        The nominated node of each member.
    victims : tuple of int
        The most important first.
    violations : frozenset of int
        The victims that break a budget, by upstream's count.
    victims_of : mapping
        Member -> its victims. The first member on a node gets that node's victims, and the group's first
        member gets those on other nodes.
    """

    assignment: Mapping[int, int]
    victims: tuple[int, ...]
    violations: frozenset[int]
    victims_of: Mapping[int, tuple[int, ...]]


def has_plugin(variant: WorkloadCycleVariant, info: PodGroupInfo) -> bool:
    """Whether preemption is enabled in the profile of a group's pods."""
    return variant.cluster.profile(info.pods[0]).preempts_for_groups


def _never_in_other_domain(j: int, assignment: Assignment) -> bool:
    return False


def find_victims(
    variant: WorkloadCycleVariant,
    state: "State",
    info: PodGroupInfo,
    pdb_tracker: "PdbTracker",
    place: Callable[["State"], Assignment],
    in_other_domain: Callable[[int, Assignment], bool] = _never_in_other_domain,
) -> GroupPreemption | str:
    """Search for victims; return upstream's message if preemption cannot help.

    Parameters
    ----------
    variant, state, info, pdb_tracker
        As for `placement_cycle.place_group`.
    place : callable
        Given a state without the potential victims, returns the node of each member that fits.
    in_other_domain : callable
        Whether a running pod must leave because it is in another domain than its group's new members.
    """
    cluster, pods = variant.cluster, variant.cluster.pods
    if not has_plugin(variant, info):
        return NO_PLUGIN
    if ineligible := _why_ineligible(cluster, state, info):
        return f"pod group preemption: {ineligible}"

    priority = min(pods[i].priority for i in info.pods)
    running = np.flatnonzero(state.node_of >= 0).tolist()
    lower_priority_units = [unit for unit in units_of(cluster, state, running) if unit.priority < priority]
    if not lower_priority_units:
        return f"pod group preemption: {NO_VICTIMS.message}"
    protected_pods = protected(
        cluster, state, [j for unit in lower_priority_units for j in unit.pods], priority, pdb_tracker
    )
    evictable = [unit for unit in lower_priority_units if protected_pods.isdisjoint(unit.pods)]
    trial = state.copy()
    removed = [j for unit in evictable for j in unit.pods]
    remove_for_trial(trial, removed)
    assignment = place(trial)
    if not assignment:
        # To choose the message, test whether the group would fit without the protected pods, too.
        for unit in lower_priority_units:
            if not protected_pods.isdisjoint(unit.pods):
                remove_for_trial(trial, unit.pods)
        helpful = bool(protected_pods) and bool(place(trial))
        why = protected_victims_status(cluster, protected_pods) if helpful else NOT_HELPFUL
        return f"pod group preemption: {why.message}"
    violating_pods = violating(cluster, state, removed, priority, pdb_tracker)
    reprieve = _Reprieve(variant, state, trial, assignment, pdb_tracker)
    evicted: set[int] = set()
    # `units_of` returns the most important first, and both lists keep that order.
    violating_units = [unit for unit in evictable if not violating_pods.isdisjoint(unit.pods)]
    other_units = [unit for unit in evictable if violating_pods.isdisjoint(unit.pods)]
    for unit in (*violating_units, *other_units):
        if any(in_other_domain(j, assignment) for j in unit.pods) or not reprieve.try_reprieve(unit.pods):
            evicted.update(unit.pods)
    victims = tuple(j for j in removed if j in evicted)
    if not pdb_tracker.within_limits(victims):
        return f"pod group preemption: {EVICTION_LIMIT_MESSAGE}"
    victims_of = _victims_by_member(state, assignment, victims)
    return GroupPreemption(assignment, victims, violating_pods & evicted, victims_of)


def _why_ineligible(cluster: "Cluster", state: "State", info: PodGroupInfo) -> str:
    """Return why a group may not preempt; empty if it may."""
    if not all(cluster.pods[i].preempts for i in info.pods):
        return POLICY_NEVER_MESSAGE
    return why_evictions_are_ruled_out(cluster, state, info)


def why_evictions_are_ruled_out(cluster: "Cluster", state: "State", info: PodGroupInfo) -> str:
    """Return why a queueing system or the eviction limit keeps a group from preempting; empty if neither.

    These conditions are kubestow's own, and so are the same for every release.
    """
    if not all(preempts_by_priority(cluster, i) for i in info.pods):
        return QUEUEING_SYSTEM_MESSAGE
    if cluster.snapshot.limits.evictions == 0 and not state.terminating.any():
        return NO_EVICTIONS
    return ""


def remove_for_trial(trial: "State", pods: Iterable[int]) -> None:
    """Remove potential victims. Their devices stay allocated, because upstream's dry runs free none."""
    for j in pods:
        trial.remove(j, devices=False)


class _Reprieve:
    """Puts pods and whole groups back one by one, as long as every member still passes on its node."""

    def __init__(
        self,
        variant: WorkloadCycleVariant,
        state: "State",
        trial: "State",
        assignment: Mapping[int, int],
        pdb_tracker: "PdbTracker",
    ) -> None:
        self._cluster = variant.cluster
        self._pdb_tracker = pdb_tracker
        self._state = state
        self._trial = trial
        self._members = assignment
        self._all_members_are_local = all(self._is_local(i) for i in assignment)

    def _is_local(self, i: int) -> bool:
        """Whether the filters for pod i depend only on the pods of its own node."""
        spec = self._cluster.pods[i].pod.spec
        has_affinity = self._cluster.pods[i].terms != PodTerms()
        return not (
            hard_constraints(self._cluster, i) or spec.volumes or spec.resource_claims or has_affinity
        )

    def try_reprieve(self, pods: Sequence[int]) -> bool:
        """Reprieve pods that stay or leave together, if all members still fit."""
        nodes = {int(self._state.node_of[j]) for j in pods}
        # If all filters are node-local, only the members on the reprieved pods' nodes need another check.
        only_same_node = self._all_members_are_local and all(
            self._cluster.pods[j].terms == PodTerms() for j in pods
        )
        concerned = [i for i, n in self._members.items() if n in nodes or not only_same_node]
        for j in pods:
            self._trial.place(j, int(self._state.node_of[j]))
            if self._state.terminating[j]:
                self._trial.mark_terminating(j)
        if self._all_pass(concerned):
            return True
        remove_for_trial(self._trial, pods)
        return False

    def _all_pass(self, members: list[int]) -> bool:
        """Whether the members pass on their assigned nodes if placed in order; the trial is restored."""
        trial = self._trial
        placed: list[int] = []
        for i in members:
            only = np.zeros(self._cluster.n_nodes, dtype=np.bool_)
            only[self._members[i]] = True
            cycle = find_node(framework_for(self._cluster, i), trial, i, only)
            if cycle.outcome != "bound":
                break
            apply(trial, cycle, self._pdb_tracker)
            placed.append(i)
        for i in reversed(placed):
            trial.take_back(i)  # unlike `remove_for_trial`, this also frees the devices that it was given
        return len(placed) == len(members)


def _victims_by_member(
    state: "State", assignment: Mapping[int, int], victims: tuple[int, ...]
) -> dict[int, tuple[int, ...]]:
    first = next(iter(assignment))
    first_member_on: dict[int, int] = {}
    for i, n in assignment.items():
        first_member_on.setdefault(n, i)
    victims_of: dict[int, tuple[int, ...]] = {i: () for i in assignment}
    for j in victims:
        i = first_member_on.get(int(state.node_of[j]), first)
        victims_of[i] = (*victims_of[i], j)
    return victims_of
