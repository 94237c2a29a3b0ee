"""Volume signatures, which let pods with equivalent volumes share a class.

An unshared claim's name is irrelevant: StatefulSet replicas are equivalent if their claims have equal
requests, or are bound to volumes accessible from the same nodes. Shared objects, and those that appear in
messages, keep their names.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...models.kubernetes.annotations import SELECTED_NODE
from .attachments import attachments_of
from .claims import claims_of
from .migration import plugin_of
from .pod_volumes import ClaimUse, uses_of
from .storage import is_bound, storage_of
from .unbound_volumes import requirements_of, unbound_volumes_of
from .zones import zones_of

if TYPE_CHECKING:
    from collections.abc import Hashable

    from ...models.kubernetes.storage import PersistentVolumeClaim
    from ..index.cluster import Cluster


class VolumeSignatures:
    """Keys that are equal for pods with equivalent volumes, whether pending or running."""

    def __init__(self, cluster: Cluster) -> None:
        self._uses = uses_of(cluster)
        self._storage = storage_of(cluster)
        self._parsed_claims = claims_of(cluster)
        self._attachments = attachments_of(cluster)
        self._unbound_volumes = unbound_volumes_of(cluster)

    def of(self, i: int) -> Hashable:
        """Return the key of pod i's volumes."""
        uses = self._uses.pods.get(i)
        if uses is None:
            return ()
        return (
            tuple(self._claim_key(i, use) for use in uses.claims),
            self._attachments.exclusive_and_shared(i).exclusive,  # how many unshared volumes, by CSI driver
            uses.disks,  # disks that can conflict with those of other pods on the node
            uses.inline,  # in-tree volumes in the pod's spec, which count towards a driver's limit
        )

    def _claim_key(self, i: int, use: ClaimUse) -> Hashable:
        """Return the key of one claim: its properties, or `use` with its name if that matters."""
        claim = self._storage.claims.get(use.key)
        pod_claims = self._parsed_claims.of(i)  # all claims of the pod together; None if it has none
        is_rejected = pod_claims is None or pod_claims.rejection_reason  # the message may name a claim
        if claim is None or is_rejected or not self._is_unshared(use, claim):
            return use
        attached = self._attachments.limited_volume_of_claim(claim)
        if attached is not None and not self._attachments.is_exclusive(attached):
            return use
        driver = None if attached is None else (attached.driver, attached.plugin)
        if is_bound(claim):
            v = self._storage.volume_number.get(claim.spec.volume_name or "")
            if v is None:
                return use
            volume = self._storage.volumes[v]
            affinity = volume.spec.node_affinity
            node_selector = affinity.required.compiled if affinity and affinity.required else None
            return "bound", use.ephemeral, node_selector, plugin_of(volume.spec), zones_of(volume), driver
        return "unbound", use.ephemeral, requirements_of(self._storage, claim), driver

    def _is_unshared(self, use: ClaimUse, claim: PersistentVolumeClaim) -> bool:
        """Whether a claim belongs to one pod alone, and nothing else refers to its name."""
        return (
            len(self._uses.users[use.key]) == 1
            and "ReadWriteOncePod" not in claim.spec.access_modes
            and (is_bound(claim) or use.key not in self._unbound_volumes.reserved)
            and SELECTED_NODE not in claim.metadata.annotations
        )
