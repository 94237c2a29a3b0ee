"""The settings with which kube-scheduler 1.36.2 schedules pod groups. The algorithm is in `cycle`.

A group's pods are its *members*. A *placement* is a candidate set of nodes for the group, such as one rack.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING, ClassVar, Final

from ...cycle.cycle import Cycle, run_post_filter
from ...cycle.runtime import framework_for
from ...definitions import rights, workload_cycles
from ..interfaces import PlacementScorer
from ..placement import PodGroupInfo
from ..topology_placement import TopologyPlacementGenerator
from ..variants import WorkloadCycleVariant
from .attempt import nominees_displaced_by
from .messages import UNSCHEDULABLE

if TYPE_CHECKING:
    from ...cycle.pdb_tracker import PdbTracker
    from ...index.cluster import Cluster
    from ...state.state import State

NO_PLACEMENT: Final = "no feasible placements found"
BY_PLACEMENT: Final = "not eligible due to placement-based pod group scheduling limitation"
BY_GROUP: Final = "not eligible due to workload aware preemption enabled"


class _Generator(TopologyPlacementGenerator):
    """Reports the lack of a placement with 1.36's message."""

    def no_placement_message(self, info: PodGroupInfo) -> str:
        """Return the message, which has no details in 1.36."""
        return NO_PLACEMENT


class V1_36(WorkloadCycleVariant):
    """kube-scheduler 1.36.2.

    A placement is feasible if it fits `minCount` members, or one member if the group is no gang. All
    placements are tried. The highest total score wins, and ties go to the smallest name.
    """

    cycle: ClassVar[workload_cycles.WorkloadCycle] = workload_cycles.V1_36
    tries_all_members: ClassVar[bool] = True

    def __init__(self, cluster: Cluster, scorers: Sequence[PlacementScorer]) -> None:
        super().__init__(cluster, (_Generator(cluster), *scorers))
        # Whether placements are generated from topology keys, and whether the group preempts as a whole.
        self.generates_placements = cluster.gates.enabled("TopologyAwareWorkloadScheduling")
        self.preempts_as_one = cluster.gates.enabled("WorkloadAwarePreemption")

    def why_infeasible(self, info: PodGroupInfo, scheduled: int, remaining: int) -> str:
        """Return why a placement is not feasible, which has no details in 1.36; empty if it is."""
        return UNSCHEDULABLE if super().why_infeasible(info, scheduled, remaining) else ""

    def post_filter(self, trial: State, info: PodGroupInfo, cycle: Cycle, pdb_tracker: PdbTracker) -> None:
        """Let a member free a claim or look for its own victims."""
        framework = framework_for(self.cluster, cycle.pod)
        is_unrestricted = cycle.considered_nodes is None or cycle.considered_nodes.all()
        ineligible = self.why_members_cannot_preempt(info) if is_unrestricted else BY_PLACEMENT
        run_post_filter(framework, trial, cycle, pdb_tracker, ineligible=ineligible)
        if cycle.outcome == "nominated":
            cycle.allocations = framework.reserve(trial, cycle.pod, cycle.node)
            pdb_tracker.count_evictions(cycle.victims)

    def assume(self, trial: State, cycle: Cycle) -> None:
        """Place a member beside its victims. It keeps its own nomination."""
        for j in nominees_displaced_by(trial, cycle):
            trial.withdraw_nomination(j)
        trial.place(cycle.pod, cycle.node, cycle.allocations)

    def why_members_cannot_preempt(self, info: PodGroupInfo) -> str:
        """Return why members may not look for victims one by one; empty if they may."""
        if info.group.topology_keys and self.cycle in rights.FOR_TOPOLOGY_GROUP.lacked_by:
            return BY_PLACEMENT
        return BY_GROUP if self.preempts_as_one else ""
