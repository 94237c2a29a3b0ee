"""PlacementBinPacking: prefers the placement that is fullest with the group in it.

    score = mean, over the resources that the group requests, of 100 * requested / allocatable

Both amounts are sums over the nodes of the placement, and `requested` includes the group. The KEP specifies
neither a scale nor weights.

A group's pods are its *members*. A *placement* is a candidate set of nodes for the group, such as one rack,
and an *assignment* maps members to nodes in it.

Source: KEP-5732, "Scheduler Plugins".
"""

from typing import TYPE_CHECKING, ClassVar

from ..definitions import names
from .interfaces import PlacementScorer
from .placement import Assignment, Placement, PodGroupInfo

if TYPE_CHECKING:
    from ..state.state import State


class PlacementBinPacking(PlacementScorer):
    """Scores 0 to 100."""

    name: ClassVar[str] = names.PLACEMENT_BIN_PACKING

    def score_placement(
        self, state: State, info: PodGroupInfo, placement: Placement, assignment: Assignment
    ) -> float:
        """Return the placement's mean utilisation in percent."""
        cluster, nodes = self.cluster, placement.nodes
        shares: list[float] = []
        for r in range(len(cluster.resources)):
            if not any(cluster.pods[i].request[r] for i in info.pods):
                continue
            allocatable = int(cluster.allocatable[r, nodes].sum())
            requested = int(state.requested[r, nodes].sum()) + sum(
                cluster.pods[i].request[r] for i in assignment
            )
            shares.append(100 * min(1.0, requested / allocatable) if allocatable > 0 else 0.0)
        return sum(shares) / len(shares) if shares else 0.0

    def highest_score(self, state: State, info: PodGroupInfo, placement: Placement) -> float:
        """Return the score with all members placed, which does not depend on their nodes."""
        return self.score_placement(state, info, placement, dict.fromkeys(info.pods, -1))
