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

from collections.abc import Callable, Container, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

import numpy as np

from ..cycle.cycle import find_node
from ..cycle.dry_runs import NO_VICTIMS
from ..cycle.group_victims import VictimUnit, units_of
from ..cycle.preemption import (
    EVICTION_LIMIT_MESSAGE,
    NO_EVICTIONS,
    NOT_HELPFUL,
    POLICY_NEVER_MESSAGE,
    QUEUEING_SYSTEM_MESSAGE,
    Guarded,
    protected_victims_status,
)
from ..cycle.reprieve_order import violating
from ..cycle.runtime import framework_for
from ..definitions.names import BUILT_IN
from ..index.affinity import PodTerms
from ..plugins.base import Scope
from ..rules.composites import Composite
from ..rules.groups import Group
from ..rules.queue_preemption import preempts_by_priority
from ..rules.spread import hard_constraints
from ..state.nominations import pod_priorities
from .evictable import Evictable, shared_by_preemptors
from .placement import Assignment, PodGroupInfo
from .variants import WorkloadCycleVariant

if TYPE_CHECKING:
    from ..cycle.pdb_tracker import PdbTracker
    from ..definitions.arrays import Bools
    from ..definitions.status import Status
    from ..index.cluster import Cluster
    from ..state.state import State

NO_PLUGIN: Final = "default preemption plugin is not registered, workload aware preemption is disabled"

_FIRST_REMOVALS: Final = 16
"""The units that `remove_until` removes before its first test, which takes about as long as they do."""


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


class GuardedMessage(str):
    """The message of a group's preemption that a guard stopped (KEP-4664)."""

    __slots__ = ()


def find_victims(
    variant: WorkloadCycleVariant,
    state: State,
    info: PodGroupInfo,
    pdb_tracker: PdbTracker,
    place: Callable[[State], Assignment],
) -> GroupPreemption | str:
    """Search for victims; return upstream's message if preemption cannot help.

    Parameters
    ----------
    variant, state, info, pdb_tracker
        As for `placement_cycle.place_group`.
    place : callable
        Given a state without the potential victims, returns the node of each member that fits.
    """
    cluster, pods = variant.cluster, variant.cluster.pods
    if not cluster.profile(info.pods[0]).preempts_for_groups:
        return NO_PLUGIN
    if not all(pods[i].preempts for i in info.pods):
        return f"pod group preemption: {POLICY_NEVER_MESSAGE}"
    if ineligible := why_evictions_are_ruled_out(cluster, state, info):
        return f"pod group preemption: {ineligible}"

    priority = min(pods[i].priority for i in info.pods)
    lower, violating_pods, violating_units = shared_by_preemptors(
        _potential_victims, state, priority, pdb_tracker
    )
    if not lower.lower_priority_pods.size:
        return f"pod group preemption: {NO_VICTIMS.message}"
    run = ClusterDryRun(state, state.copy(), lower)
    run.remove_all()
    assignment = place(run.trial)
    if not assignment:
        status = run.why_protected(lambda: place(run.trial)) or NOT_HELPFUL
        message = f"pod group preemption: {status.message}"
        return GuardedMessage(message) if isinstance(status, Guarded) else message
    are_members_local = all(is_local(cluster, i) for i in assignment)
    matters = _pods_that_matter(state, info, assignment)
    # A member holds its nomination until it first passes, so a check can change the next one's result.
    is_nominated = any(i in run.trial.nominated for i in assignment)
    all_have_passed = matters is not None and not is_nominated and _all_pass(variant, run.trial, assignment)
    if matters is not None and all_have_passed:
        run.spare_unless(matters)

    def may_stay(unit: VictimUnit) -> bool:
        nonlocal all_have_passed
        if any(_is_in_other_domain(cluster, state, info.group, j, assignment) for j in unit.pods):
            return False
        if matters is not None and all_have_passed and not any(map(matters.item, unit.pods)):
            return True
        # If all filters are node-local, only the members on the unit's nodes need another check.
        nodes = {int(state.node_of[j]) for j in unit.pods}
        has_no_terms = all(pods[j].terms == PodTerms() for j in unit.pods)
        only_same_node = are_members_local and has_no_terms
        members = {i: n for i, n in assignment.items() if n in nodes or not only_same_node}
        passes = _all_pass(variant, run.trial, members)
        all_have_passed |= passes and len(members) == len(assignment)
        return passes

    victims = run.reprieve(violating_units, may_stay)
    if not pdb_tracker.within_limits(victims):
        return f"pod group preemption: {EVICTION_LIMIT_MESSAGE}"
    victims_of = _victims_by_member(state, assignment, victims)
    return GroupPreemption(assignment, victims, violating_pods.intersection(victims), victims_of)


def _potential_victims(
    state: State, priority: int, pdb_tracker: PdbTracker
) -> tuple[Evictable, frozenset[int], frozenset[int]]:
    """Return the units below a priority, their pods that violate a budget, and those units' positions."""
    cluster = state.cluster
    running = np.flatnonzero((state.node_of >= 0) & (pod_priorities(cluster) < priority)).tolist()
    units = [unit for unit in units_of(cluster, state, running) if unit.priority < priority]
    lower = Evictable(state, units, priority, pdb_tracker)
    violating_pods = violating(cluster, state, lower.pods.tolist(), priority, pdb_tracker)
    positions = lower.positions[np.isin(lower.pods, list(violating_pods))]
    return lower, violating_pods, frozenset(positions.tolist())


def _pods_that_matter(state: State, info: PodGroupInfo, assignment: Assignment) -> Bools | None:
    """Return the pods that can keep the members from their nodes (bool[P]); None if any may.

    They are on these nodes, or a filter that reads other nodes counts them. A dry run frees no device, so
    other pods do not matter to the members' claims.
    """
    cluster = state.cluster
    points = cluster.profile(next(iter(assignment))).points
    if state.quotas is not None or not all(map(BUILT_IN.issuperset, points.values())):
        return None
    matters: Bools = np.isin(state.node_of, list(assignment.values()))
    matters[list(info.scheduled)] = True
    for i in {cluster.pods[i].cls: i for i in assignment}.values():
        framework = framework_for(cluster, i)
        if (cycle := framework.pre_filter(state, i)).rejected is not None:
            return None
        for plugin, data in cycle.active_filters:
            if plugin.scope is Scope.CLUSTER and (relevant := framework.relevant_pods(plugin, data, i)):
                matters[relevant.pods] = True
    return matters


def why_evictions_are_ruled_out(cluster: Cluster, state: State, info: PodGroupInfo) -> str:
    """Return why a queueing system or the eviction limit keeps a group from preempting; empty if neither.

    These conditions are kubestow's own, and so are the same for every release.
    """
    if not all(preempts_by_priority(cluster, i) for i in info.pods):
        return QUEUEING_SYSTEM_MESSAGE
    if cluster.snapshot.limits.evictions == 0 and not state.terminating.any():
        return NO_EVICTIONS
    return ""


class ClusterDryRun:
    """The state `trial`, a copy of `state` from which the evictable units can be removed.

    If the preemptor depends only on the pods of some `nodes` (bool[N]), the other units never leave.
    """

    def __init__(self, state: State, trial: State, lower: Evictable, nodes: Bools | None = None) -> None:
        self._state, self.trial = state, trial
        self._lower, self.protected_pods, self.units = lower, lower.protected_pods, lower.units
        self._matters = state.node_of >= 0 if nodes is None else nodes[state.node_of]  # by pod
        self._candidates = self._positions_of(self._matters)  # the units that may become victims

    def _positions_of(self, pods: Bools) -> list[int]:
        """Return the positions of the units that have one of some pods (bool[P]), in order."""
        has_pod = np.zeros(len(self.units), dtype=np.bool_)
        has_pod[self._lower.positions[pods[self._lower.pods]]] = True
        positions: list[int] = np.flatnonzero(has_pod).tolist()
        return positions

    def remove_all(self) -> None:
        """Remove all evictable units."""
        self._remove([j for k in self._candidates for j in self.units[k].pods])

    def remove_until(self, first: Container[int], is_enough: Callable[[], bool]) -> bool:
        """Remove units in the reverse order of `reprieve` until that is enough; False if it never is.

        `is_enough` must imply that the preemptor also fits without any further units. Those would then all be
        reprieved, so they need not leave.
        """
        order = self._reprieve_order(first)[::-1]
        start, end = 0, _FIRST_REMOVALS
        while start < len(order):
            self._remove([j for k in order[start:end] for j in self.units[k].pods])
            if is_enough():
                self._candidates = sorted(order[:end])
                return True
            start, end = end, 2 * end
        return False

    def spare_unless(self, matters: Bools) -> None:
        """Reprieve the units without a pod that matters (bool[P]), without putting them back."""
        self._candidates = sorted(set(self._positions_of(matters)).intersection(self._candidates))

    def _reprieve_order(self, first: Container[int]) -> list[int]:
        return sorted(self._candidates, key=first.__contains__, reverse=True)

    def _remove(self, pods: Sequence[int]) -> None:
        self.trial.remove_in_dry_run(pods)

    def why_protected(self, fits: Callable[[], object]) -> Status | None:
        """Remove the protected pods, too. Return the status that blames them if the group then fits."""
        if not self.protected_pods:
            return None
        pods = self._lower.lower_priority_pods
        self._remove(pods[self._matters[pods] & (self.trial.node_of[pods] >= 0)].tolist())
        return protected_victims_status(self.trial.cluster, self.protected_pods) if fits() else None

    def reprieve(self, first: Container[int], may_stay: Callable[[VictimUnit], bool]) -> tuple[int, ...]:
        """Put back the units, starting with the positions `first`; return the pods that may not stay."""
        for unit in (self.units[k] for k in self._reprieve_order(first)):
            for j in unit.pods:
                self.trial.place(j, int(self._state.node_of[j]))
                if self._state.terminating[j]:
                    self.trial.mark_terminating(j)
            if not may_stay(unit):
                self._remove(unit.pods)
        return tuple(j for k in self._candidates for j in self.units[k].pods if self.trial.node_of[j] < 0)


def is_local(cluster: Cluster, i: int) -> bool:
    """Whether the filters for pod i depend only on the pods of its own node."""
    spec = cluster.pods[i].pod.spec
    has_affinity = cluster.pods[i].terms != PodTerms()
    return not (hard_constraints(cluster, i) or spec.volumes or spec.resource_claims or has_affinity)


def _all_pass(variant: WorkloadCycleVariant, trial: State, members: Assignment) -> bool:
    """Whether the members pass on their assigned nodes if placed in order; the trial is restored."""
    placed: list[int] = []
    for i, n in members.items():
        cycle = find_node(framework_for(trial.cluster, i), trial, i, np.arange(trial.cluster.n_nodes) == n)
        if cycle.outcome != "bound":
            break
        variant.assume(trial, cycle)
        placed.append(i)
    for i in reversed(placed):
        trial.take_back(i)  # this also frees the devices that it was given
    return len(placed) == len(members)


def _is_in_other_domain(cluster: Cluster, state: State, root: Group, j: int, assignment: Assignment) -> bool:
    """Whether a tree's member runs in another domain than the new members of a group that it is below."""
    for group in (*root.leaves(), *root.composites_in_subtree()) if isinstance(root, Composite) else ():
        if j in group.members:
            for key in group.topology_keys:
                ids = cluster.group_domains(key).ids
                domain = ids[state.node_of[j]]
                if any(ids[n] != domain for i, n in assignment.items() if i in group.members):
                    return True
    return False


def _victims_by_member(
    state: State, assignment: Mapping[int, int], victims: tuple[int, ...]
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
