"""The data types of the workload cycle: a group's pods, placements and assignments.

Source: KEP-5732, "Data Structures".
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from typing import TYPE_CHECKING, Final

import numpy as np

from ..cycle.cycle import Cycle
from ..definitions.arrays import Bools, Ints
from ..dra.allocation import Allocation
from ..rules.groups import Group
from ..state.state import NO_ALLOCATIONS

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State

Assignment = Mapping[int, int]
"""The node of each member that fits in a placement (upstream's PodGroupAssignment)."""


@dataclass(frozen=True, eq=False)
class Placement:
    """A part of the cluster where a group may be placed, for one cycle.

    Attributes
    ----------
    name : str
        The name of its topology domain, or several joined by `/`; empty for the whole cluster.
    nodes : bool[N]
        The nodes of the placement, which represent both the proposal's node selector and kube-scheduler's
        node list.
    allocations : mapping
        Claim to the devices that go with the placement (the proposal's draAllocations).
    """

    name: str
    nodes: Bools
    allocations: Mapping[str, Allocation] = field(default_factory=lambda: NO_ALLOCATIONS)

    @cached_property
    def indices(self) -> Ints:
        """The indices of its nodes."""
        return np.flatnonzero(self.nodes)


@dataclass(frozen=True, slots=True, eq=False)
class PodGroupInfo:
    """A group as one cycle sees it.

    Attributes
    ----------
    group : Group
    pods : tuple of int
        The members to be placed, in the order in which they are tried.
    scheduled : tuple of int
        The members that are on nodes.
    pod_sets : tuple of tuple of int
        `pods` grouped by class and labels, in order. Every filter and score treats the pods of a set alike.
    enough_known : bool
        Whether enough members remain after evictions for PreEnqueue to admit the group.
    """

    group: Group
    pods: tuple[int, ...]
    scheduled: tuple[int, ...]
    pod_sets: tuple[tuple[int, ...], ...]
    enough_known: bool = True


NOWHERE: Final = Placement("", np.zeros(0, dtype=np.bool_))
"""The placement of a group for which none was generated."""


def whole_cluster(cluster: Cluster) -> Placement:
    """Return the placement of all nodes."""
    return Placement("", np.ones(cluster.n_nodes, dtype=np.bool_))


@dataclass(slots=True, eq=False)  # a cycle creates thousands, for which a frozen class is too slow
class PlacementAttempt:
    """The outcome of a PodGroup or CompositePodGroup in a placement. Do not modify it.

    Attributes
    ----------
    info : PodGroupInfo
    placement : Placement
    cycles : tuple of Cycle
        The members that were tried, in order. A CompositePodGroup has those of its feasible children.
    rejection_reason : str
        Why the placement is not feasible; empty if it is.
    error : bool
        Whether a member's cycle ended in an error, which ends the cycle of the group or tree.
    hopeless : bool
        Whether no eviction could make it feasible: members, groups or placements are missing.
    children : tuple of PlacementAttempt
        Of a CompositePodGroup: the children that were tried, in order.
    """

    info: PodGroupInfo
    placement: Placement = NOWHERE
    cycles: tuple[Cycle, ...] = ()
    rejection_reason: str = ""
    error: bool = False
    hopeless: bool = False
    children: tuple[PlacementAttempt, ...] = ()

    @property
    def assignment(self) -> dict[int, int]:
        """The node of each member that fits in the placement."""
        return {cycle.pod: cycle.node for cycle in self.cycles if cycle.outcome != "unschedulable"}

    @property
    def feasible(self) -> bool:
        """Whether the group fits in the placement, now or once its members' victims have left."""
        return not self.rejection_reason

    @property
    def status(self) -> str:
        """The outcome in upstream's spelling."""
        if not self.feasible:
            return "Error" if self.error else "Unschedulable"
        return "Waiting" if any(cycle.outcome == "nominated" for cycle in self.cycles) else "Success"


def current_group_info(
    cluster: Cluster, state: State, group: Group, evicted: Collection[int] = ()
) -> PodGroupInfo:
    """Return a group's current state: unplaced queued members, except `evicted`, are to be placed."""
    pods = tuple(i for i in group.pending if state.node_of[i] < 0 and i not in evicted)
    sets: dict[tuple[int, frozenset[tuple[str, str]]], list[int]] = {}
    for i in pods:
        info = cluster.pods[i]
        sets.setdefault((info.cls, frozenset(info.labels.items())), []).append(i)
    n_remaining = len(group.counted_members) - len(frozenset(group.counted_members).intersection(evicted))
    return PodGroupInfo(
        group=group,
        pods=pods,
        scheduled=tuple(i for i in group.members if state.node_of[i] >= 0),
        pod_sets=tuple(map(tuple, sets.values())),
        enough_known=not group.cycle.counts_only_schedulable_members or n_remaining >= group.quorum,
    )
