"""Classify the potential victims of a group, once for all groups that have the same ones.

A *unit* is a running pod, or a group that can only be evicted as a whole. Groups of one priority follow each
other in the queue, and do not change the pods below them.
"""

from collections.abc import Callable, Hashable, Sequence
from typing import TYPE_CHECKING, Any, cast

import numpy as np

from ..cycle.group_victims import VictimUnit
from ..cycle.reprieve_order import depends_on_terminating, protected
from ..index.caches import Dependency, cached, recently_used
from ..rules.eviction_units import eviction_unit_of
from ..rules.groups import groups
from ..state.nominations import pod_priorities

if TYPE_CHECKING:
    from ..cycle.pdb_tracker import PdbTracker
    from ..definitions.arrays import Ints
    from ..index.cluster import Cluster
    from ..state.state import State


class Evictable:
    """The units below a preemptor's priority, given most important first.

    Attributes
    ----------
    protected_pods : frozenset of int
        Those that may not be evicted (`reprieve_order`).
    lower_priority_pods : int64[any]
        The pods of all given units.
    units : sequence of VictimUnit
        The units without a protected pod.
    pods, positions : int64[any]
        The pods of `units`, and the position of the unit of each.
    """

    def __init__(
        self, state: State, lower: Sequence[VictimUnit], priority: int, pdb_tracker: PdbTracker
    ) -> None:
        pods = [j for unit in lower for j in unit.pods]
        self.lower_priority_pods: Ints = np.array(pods, dtype=np.int64)
        self.protected_pods = protected(state.cluster, state, pods, priority, pdb_tracker)
        self.units = [unit for unit in lower if self.protected_pods.isdisjoint(unit.pods)]
        self.pods: Ints = np.array([j for unit in self.units for j in unit.pods], dtype=np.int64)
        self.positions: Ints = np.repeat(np.arange(len(self.units)), [len(unit.pods) for unit in self.units])


def shared_by_preemptors[T](
    make: Callable[[State, int, PdbTracker], T], state: State, priority: int, pdb_tracker: PdbTracker
) -> T:
    """Return `make` of the other arguments; the previous result, if the potential victims are the same."""
    cluster = state.cluster
    member_nodes = state.node_of[_members_of_whole_groups(cluster)]
    key = (
        make,
        priority,
        pdb_tracker.moment,
        tuple(pdb_tracker.allowed),
        np.where(pod_priorities(cluster) < priority, state.node_of, -1).tobytes(),
        member_nodes.tobytes(),
        # A whole group may list its pods by their arrival on each node.
        *map(state.pods_by_node.__getitem__, np.unique(member_nodes[member_nodes >= 0]).tolist()),
        state.terminating.tobytes() if depends_on_terminating(cluster) else None,
    )
    return cast("T", recently_used(_latest(cluster), key, lambda: make(state, priority, pdb_tracker), 1))


@cached(Dependency.STRUCTURE | Dependency.START_TIMES)
def _latest(cluster: Cluster) -> dict[Hashable, Any]:
    return {}


@cached(Dependency.STRUCTURE)
def _members_of_whole_groups(cluster: Cluster) -> Ints:
    """Return the pods that some release evicts with their group; their own priority may be any."""
    whole = (group for group in groups(cluster) if eviction_unit_of(cluster, group))
    return np.array([j for group in whole for j in group.members], dtype=np.int64)
