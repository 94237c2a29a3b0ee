"""Explain why the members of a pod group are unscheduled in a given state."""

from typing import TYPE_CHECKING

from ..cycle.runtime import framework_for
from ..definitions import names
from ..rules.groups import Group
from .cycle import schedule_group
from .outcome import GroupCycle, MemberOutcome

if TYPE_CHECKING:
    from ..cycle.pdb_tracker import PdbTracker
    from ..index.cluster import Cluster
    from ..state.state import State

Reason = tuple[str, tuple[str, ...]]
"""The text of a pod's condition, and the plugins that rejected it."""


def reasons_of_group(
    cluster: Cluster, state: State, group: Group, pdb_tracker: PdbTracker
) -> dict[int, Reason]:
    """Run the group's cycle, and return the reason of each pending member that it does not bind.

    Parameters
    ----------
    cluster, state : Cluster, State
        Nominations in the state count.
    group : Group
        A group that is scheduled as a unit, or that is blocked.
    pdb_tracker : PdbTracker
        The current state of the PDBs.
    """
    if not group.enqueued:
        return {i: (group.waiting_reason or "", (names.GANG_SCHEDULING,)) for i in group.pending}
    cycle = schedule_group(cluster, state, group, pdb_tracker)
    if cycle is None:
        return {}
    return {
        member.cycle.pod: _reason(cluster, cycle, member)
        for member in cycle.members(state, pdb_tracker)
        if member.cycle.outcome != "bound"
    }


def _reason(cluster: Cluster, cycle: GroupCycle, member: MemberOutcome) -> Reason:
    member_cycle, message = member.cycle, member.message
    if member_cycle.error:
        return member_cycle.error, (names.GANG_SCHEDULING,)
    if member.has_group_message:
        variant = cycle.variant
        generators = (
            each for each in variant.generators if cycle.constrained or each in variant.custom_plugins
        )
        return message, (names.GANG_SCHEDULING, *(generator.name for generator in generators))
    result = member_cycle.result
    if result is None:
        return message, ()
    rejectors = result.plugins_in(member_cycle.considered_nodes)
    profile = framework_for(cluster, member_cycle.pod).profile
    return message, tuple(name for name in profile.rejectors if name in rejectors)
