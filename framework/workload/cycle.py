"""The workload cycle: attempt a group as a unit, with its profile's variant.

Hierarchies always use the 1.37 variant. The cycle does not change the state; its outcome has each pod's
result and can apply it.

Sources: KEP-5732, KEP-6012; kube-scheduler schedule_one_podgroup.go (1.36 and later).
"""

from collections.abc import Collection
from typing import TYPE_CHECKING

from ..rules.composites import Composite
from ..rules.groups import Group
from .outcome import GroupCycle
from .placement import current_group_info
from .placement_cycle import place_group
from .v1_36.cycle import try_group
from .v1_36.variant import V1_36
from .variant_selection import variant_for, variant_of_trees

if TYPE_CHECKING:
    from ..cycle.pdb_tracker import PdbTracker
    from ..index.cluster import Cluster
    from ..state.state import State


def schedule_group(
    cluster: Cluster, state: State, group: Group, pdb_tracker: PdbTracker, evicted: Collection[int] = ()
) -> GroupCycle | None:
    """Try to place a group or a tree; changes nothing.

    Parameters
    ----------
    cluster : Cluster
    state : State
        The state, including the nominated pods to account for.
    group : Group
        A group in the active queue, or the root of a tree.
    pdb_tracker : PdbTracker
        The current state of the PDBs.
    evicted : collection of int
        Pods that were evicted in this round; they are not scheduled again.

    Returns
    -------
    GroupCycle or None
        None if no member is left to be placed, or if evictions left too few members for PreEnqueue.
    """
    info = current_group_info(cluster, state, group, evicted)
    is_tree = isinstance(group, Composite)
    if not info.pods or not (is_tree or info.enough_known):
        return None
    variant = variant_of_trees(cluster, info.pods[0]) if is_tree else variant_for(cluster, info.pods[0])
    if isinstance(variant, V1_36) and group.waiting_reason is None:
        return try_group(variant, state, info, pdb_tracker)
    return place_group(variant, state, info, pdb_tracker, evicted)
