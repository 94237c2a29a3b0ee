"""The volume bindings assumed during a round, and the volumes that remain free.

As in kube-scheduler, a binding is *assumed* when the scheduler has decided on it, before it is written to the
API. Volumes are divided into *groups* with equal node affinity (see `unbound_volumes`).
"""

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

import numpy as np

from .unbound_volumes import UnboundVolumes, VolumeRequirements, unbound_volumes_of

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from ..index.cluster import Cluster


class FreeVolumes:
    """The free volumes that match some requirements.

    Attributes
    ----------
    groups : dict
        The free volumes of each group, in order of preference; empty groups are omitted.
    n_accessible_groups : int32[N]
        The number of groups with a free volume that each node can access.
    """

    __slots__ = ("_group_of", "_unbound", "groups", "n_accessible_groups")

    def __init__(
        self, unbound: UnboundVolumes, requirements: VolumeRequirements, used: Mapping[int, Any]
    ) -> None:
        self._unbound = unbound
        self._group_of: dict[int, int] = {}
        self.groups: dict[int, list[int]] = {}
        self.n_accessible_groups: NDArray[np.int32] = np.zeros(unbound.n_nodes, dtype=np.int32)
        for g, members in unbound.matching_volumes_by_group(requirements).items():
            self._group_of.update(dict.fromkeys(members, g))
            free = [v for v in members if v not in used]
            if free:
                self.groups[g] = free
                self.n_accessible_groups += unbound.nodes_of_group[g]

    def take(self, v: int) -> None:
        """Remove a volume from the free ones, if it matches."""
        g = self._group_of.get(v, -1)
        if g >= 0:
            self.groups[g].remove(v)
            if not self.groups[g]:
                del self.groups[g]
                self.n_accessible_groups -= self._unbound.nodes_of_group[g]

    def restore(self, v: int) -> None:
        """Put a volume back, if it belongs here."""
        g = self._group_of.get(v, -1)
        if g >= 0:
            if g not in self.groups:
                self.groups[g] = []
                self.n_accessible_groups += self._unbound.nodes_of_group[g]
            self.groups[g].append(v)
            self.groups[g].sort(key=self._unbound.rank.__getitem__)


class AssumedBindings:
    """The bindings made in a round; they persist when pods leave.

    Attributes
    ----------
    volume_by_claim : dict
        Claim's key to the volume that it takes.
    claim_by_volume : dict
        Volume to the claim that takes it.
    provisioning_node_by_claim : dict
        Claim's key to the node for which its volume is provisioned.
    """

    __slots__ = (
        "_cluster",
        "_free_volumes",
        "claim_by_volume",
        "provisioning_node_by_claim",
        "volume_by_claim",
    )

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._free_volumes: dict[VolumeRequirements, FreeVolumes] = {}
        self.volume_by_claim: dict[str, int] = {}
        self.claim_by_volume: dict[int, str] = {}
        self.provisioning_node_by_claim: dict[str, int] = {}

    def free_volumes(self, requirements: VolumeRequirements) -> FreeVolumes:
        """Return the free volumes that match some requirements; a live, read-only view."""
        free = self._free_volumes.get(requirements)
        if free is None:
            free = self._free_volumes[requirements] = FreeVolumes(
                unbound_volumes_of(self._cluster), requirements, self.claim_by_volume
            )
        return free

    def take(self, key: str, v: int) -> None:
        """Assume a free volume for a claim.

        A pod that lists one unbound claim twice takes a volume for each mention. Both volumes are then in
        use, and the claim is bound to the first.
        """
        self.volume_by_claim.setdefault(key, v)
        self.claim_by_volume[v] = key
        for free in self._free_volumes.values():
            free.take(v)

    def release(self, key: str, v: int) -> None:
        """Undo `take`. A pod's bindings are released together, so a claim never keeps a second volume."""
        self.volume_by_claim.pop(key, None)
        del self.claim_by_volume[v]
        for free in self._free_volumes.values():
            free.restore(v)

    def copy(self, cluster: Cluster | None = None) -> AssumedBindings:
        """Return an independent copy, optionally for another cluster with the same volumes."""
        other = type(self)(cluster or self._cluster)
        other.volume_by_claim = dict(self.volume_by_claim)
        other.claim_by_volume = dict(self.claim_by_volume)
        other.provisioning_node_by_claim = dict(self.provisioning_node_by_claim)
        return other
