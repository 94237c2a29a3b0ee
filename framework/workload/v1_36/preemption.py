"""Workload-aware preemption: a group preempts, with the whole cluster as one domain.

A *unit* is a running pod, or a group that can only be evicted as a whole. To *reprieve* it is to put it back.
The *group algorithm* tries the group's pods one by one (`try_placement`). A *budget* is a
PodDisruptionBudget, and a *protected* pod may not be evicted at all (`cycle.reprieve_order`).

All lower-priority units are removed from a copy of the state, the *trial*. If the group then fits, they are
reprieved one at a time, rerunning the group algorithm for each: first those that would violate a budget, then
the others, each by descending importance. The rest are victims. The trial's assignment is discarded.

Where counting the members gives the same answer, units stay and the group algorithm does not run.

Source: kube-scheduler 1.36.2 framework/preemption, schedule_one_podgroup.go; KEP-5710.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial, reduce
from typing import TYPE_CHECKING

import numpy as np

from ....models.extensions import ACTIVE
from ...cycle.preemption import (
    EVICTION_LIMIT_MESSAGE,
    POLICY_NEVER_MESSAGE,
    Guarded,
)
from ...cycle.runtime import framework_for
from ...definitions import names, rights
from ...definitions.default_plugins import POST_FILTER
from ...definitions.status import Code, Status
from ...rules.affinity_groups import matching_carriers
from ...rules.groups import groups
from ..attempt import assume_on_plugins, try_placement
from ..evictable import shared_by_preemptors
from ..member_counts import surely_fit
from ..member_kinds import Kind, kinds_of
from ..placement import PodGroupInfo, whole_cluster
from ..preemption import NO_PLUGIN, ClusterDryRun, is_local, why_evictions_are_ruled_out
from .attempt import group_cannot_end_in_error, group_fits, with_members_in_flight
from .compiled_reprieve import reprieve_by_loop
from .equivalent_members import EquivalentMembers
from .messages import NO_VICTIMS, NOT_WITH_CONSTRAINTS, UNSCHEDULABLE
from .reprieve_order import ReprieveOrder

if TYPE_CHECKING:
    from ...cycle.pdb_tracker import PdbTracker
    from ...definitions.arrays import Bools
    from ...state.state import State
    from .variant import V1_36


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
        How often kube-scheduler runs the group algorithm.
    victims : tuple of int
        The most important first; a whole group's pods in the order in which they are found.
    is_guarded : bool
        Whether a guard stopped it (KEP-4664).
    """

    code: Code
    message: str
    tries: int = 0
    victims: tuple[int, ...] = ()
    is_guarded: bool = False


def find_victims(
    variant: V1_36, state: State, info: PodGroupInfo, pdb_tracker: PdbTracker
) -> PreemptionResult:
    """Search for victims whose eviction lets the group fit, without changing the state."""
    cluster = variant.cluster
    if ineligible := _why_ineligible(variant, state, info):
        return PreemptionResult(Code.UNSCHEDULABLE, ineligible)

    priority = info.group.priority or 0
    if priority <= cluster.lowest_priority and not groups(cluster):  # listing the units is slow
        return PreemptionResult(Code.UNRESOLVABLE, NO_VICTIMS)
    order = shared_by_preemptors(ReprieveOrder, state, priority, pdb_tracker)
    if not order.lower.lower_priority_pods.size:
        return PreemptionResult(Code.UNRESOLVABLE, NO_VICTIMS)
    # The members have left the queue (they are *in flight*), so their nominations reserve no resources.
    trial = with_members_in_flight(state, info)
    kinds = kinds_of(variant, trial, info)
    compiled = reprieve_by_loop(variant, trial, info, kinds, order) if kinds else None
    if compiled and compiled.fits:
        return _evicting(compiled.victims, order, pdb_tracker)
    if compiled and not order.lower.protected_pods:
        return PreemptionResult(Code.UNSCHEDULABLE, variant.no_placement_message(info, 1, UNSCHEDULABLE), 1)
    nodes = None if variant.states else _nodes_that_matter(variant, trial, info, kinds or ())
    run, violating = ClusterDryRun(state, trial, order.lower, nodes), order.violating
    everywhere = whole_cluster(cluster)
    attempt = partial(try_placement, variant, trial, info, everywhere, pdb_tracker, post_filter=False)
    if kinds:
        is_sure = run.remove_until(violating, partial(surely_fit, variant, trial, info, kinds))
    else:
        is_sure = False
        run.remove_all()
    first = None if is_sure else attempt()
    if first and first.error:
        return PreemptionResult(Code.ERROR, first.rejection_reason, tries=1)
    if first and not first.feasible:
        status = run.why_protected(lambda: attempt().feasible)
        message = (
            status.message if status is not None else variant.no_placement_message(info, 1, UNSCHEDULABLE)
        )
        tries = 2 if run.protected_pods else 1
        return PreemptionResult(Code.UNSCHEDULABLE, message, tries, is_guarded=isinstance(status, Guarded))
    error_free = group_cannot_end_in_error(variant, trial, info)

    def fits() -> bool:
        with assume_on_plugins(variant, trial, info, everywhere) as rejection:
            return not rejection and group_fits(
                variant, trial, info, everywhere, pdb_tracker, error_free=error_free
            )

    members = EquivalentMembers(variant, trial, info, kinds, pdb_tracker, fits) if kinds else None
    victims = run.reprieve(violating, lambda unit: members.fit_beside(unit.pods) if members else fits())
    return _evicting(victims, order, pdb_tracker)


def _evicting(victims: tuple[int, ...], order: ReprieveOrder, pdb_tracker: PdbTracker) -> PreemptionResult:
    """Return the result for a group that fits without its victims."""
    tries = 1 + len(order.lower.units)  # once without all units, then once for each
    if not pdb_tracker.within_limits(victims):
        return PreemptionResult(Code.UNSCHEDULABLE, EVICTION_LIMIT_MESSAGE, tries)
    return PreemptionResult(Code.SUCCESS, "", tries, victims)


def _nodes_that_matter(
    variant: V1_36, trial: State, info: PodGroupInfo, kinds: Sequence[Kind]
) -> Bools | None:
    """Return the members' possible nodes, if a running pod affects the group only there; otherwise None."""
    cluster, members = variant.cluster, [pods[0] for pods in info.pod_sets]
    points = (plugins for i in members for plugins in cluster.profile(i).points.values())
    if ACTIVE or trial.quotas is not None or not all(map(names.BUILT_IN.issuperset, points)):
        return None
    # Scores decide whether members fit only if they differ.
    are_equivalent = len(kinds) == 1 and not cluster.pods[members[0]].terms.required_anti_affinity
    for i in members:
        if matching_carriers(cluster, "required_anti_affinity", i):
            return None
        if not are_equivalent and (
            not is_local(cluster, i) or framework_for(cluster, i).scores_by_other_nodes(i)
        ):
            return None
    return reduce(np.logical_or, (framework_for(cluster, i).statically_passing(i) for i in members))


def _why_ineligible(variant: V1_36, state: State, info: PodGroupInfo) -> str:
    """Return why a group may not preempt; empty if it may."""
    cluster = variant.cluster
    if names.DEFAULT_PREEMPTION not in cluster.profile(info.pods[0]).points[POST_FILTER]:
        return NO_PLUGIN
    if info.group.topology_keys and variant.cycle in rights.FOR_TOPOLOGY_GROUP.lacked_by:
        return NOT_WITH_CONSTRAINTS
    placements = variant.generate(state, info, np.ones(cluster.n_nodes, dtype=np.bool_))
    if isinstance(placements, Status) or not any(each.nodes.all() for each in placements):
        return NOT_WITH_CONSTRAINTS  # those of a custom generator
    if any(cluster.pods[i].pod.spec.preemption_policy == "Never" for i in info.pods):
        return POLICY_NEVER_MESSAGE
    return why_evictions_are_ruled_out(cluster, state, info)
