"""DRATestPlugin: generates placements from the possible allocations of the claims that a group shares.

On each node of the parent placement, the allocator runs once for all shared claims that are not allocated.
Each distinct result becomes a placement, whose nodes are those that can access its devices. Assuming the
placement allocates the claims, so that the pods find them allocated. The KEP intends this plugin only for
tests, so it is off unless a profile names it.

A group's pods are its *members*. A *placement* is a candidate set of nodes for the group, such as one rack.

Source: KEP-5732, "Scheduler Plugins" (DRATestPlugin).
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING, ClassVar

import numpy as np

from ..definitions import names
from ..definitions.status import SUCCESS, Code, Status
from ..dra.allocation import Allocation, allocation_from_picks
from ..dra.index import DeviceIndex, device_index
from ..dra.pod_claims import UnusableClaimError
from ..dra.search import InvalidPoolsError, SearchError, SearchTimeout, allocate
from .interfaces import PlacementGenerator, PlacementState
from .placement import Placement, PodGroupInfo

if TYPE_CHECKING:
    from ..state.state import State


class DRATestPlugin(PlacementGenerator, PlacementState):
    """Generates placements from the allocations of a group's shared claims."""

    name: ClassVar[str] = names.DRA_TEST

    def generate_placements(
        self, state: State, info: PodGroupInfo, parents: Sequence[Placement]
    ) -> Sequence[Placement] | Status:
        """Divide the parents by devices; they stay whole if there is nothing to allocate."""
        index = device_index(self.cluster)
        if index is None or state.claims is None or not all(map(index.needs_devices, info.pods)):
            return parents
        try:
            keys = [key for key in _shared(index, info) if key not in state.claims.allocations]
        except UnusableClaimError as problem:
            return Status(Code.UNRESOLVABLE, self.name, (str(problem),))
        if not keys:
            return parents
        placements = [part for parent in parents for part in self._divide(state, index, parent, keys)]
        return placements or Status(Code.UNSCHEDULABLE, self.name, ("cannot allocate all claims",))

    def _divide(
        self, state: State, index: DeviceIndex, parent: Placement, keys: Sequence[str]
    ) -> list[Placement]:
        """Return a placement for each set of devices, in the order of the nodes that give it first."""
        assert state.claims is not None
        specs = [index.spec(key) for key in keys]
        distinct: dict[tuple[Allocation, ...], None] = {}
        for n in np.flatnonzero(parent.nodes).tolist():
            try:
                picks = allocate(index.inventory.view(n), specs, state.claims, index.inventory.counters)
            except InvalidPoolsError, SearchError, SearchTimeout:
                continue  # upstream logs it and goes on with the next node
            if picks is not None:
                node = self.cluster.node_names[n]
                allocations = tuple(
                    allocation_from_picks(key, claim_picks, node)
                    for key, claim_picks in zip(keys, picks, strict=True)
                )
                distinct[allocations] = None
        placements: list[Placement] = []
        for allocations in distinct:
            nodes = parent.nodes
            for allocation in allocations:
                accessible = index.accessible_nodes(allocation)
                nodes = nodes if accessible is None else nodes & accessible
            if nodes.any():
                devices = (str(result.id) for allocation in allocations for result in allocation.results)
                name = "/".join(part for part in (parent.name, ",".join(devices)) if part)
                placements.append(Placement(name, nodes, dict(zip(keys, allocations, strict=True))))
        return placements

    def assume_placement(self, state: State, info: PodGroupInfo, placement: Placement) -> Status:
        """Allocate the placement's claims."""
        for key, allocation in placement.allocations.items():
            state.allocate(key, allocation)
        return SUCCESS

    def revert_placement(self, state: State, info: PodGroupInfo, placement: Placement) -> Status:
        """Deallocate the placement's claims."""
        for key in placement.allocations:
            state.deallocate(key)
        return SUCCESS


def _shared(index: DeviceIndex, info: PodGroupInfo) -> list[str]:
    """Return the claims that every pod of the group has, in the order of the first pod."""
    keys = [[claim.key for claim in index.claims_of(i)] for i in info.pods]
    return [key for key in keys[0] if all(key in others for others in keys)]
