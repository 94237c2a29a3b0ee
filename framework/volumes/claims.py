"""Classify each pod's PersistentVolumeClaims for VolumeBinding.

A claim is already bound, or will be bound when the pod is placed, or makes the pod unschedulable.

Source: kube-scheduler 1.34.1 plugins/volumebinding: podHasPVCs and GetPodVolumeClaims.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import numpy as np

from ...models.kubernetes.annotations import SELECTED_NODE
from ...models.kubernetes.csi_migration import PLUGINS
from ...models.lazy_dataclass import dataclass
from ..index.caches import Dependency, cached
from .attachments import attachments_of
from .migration import announces, plugin_of, translated_affinity
from .pod_volumes import ClaimUse, belongs_to, uses_of
from .storage import is_bound, reachable, storage_of
from .unbound_volumes import VolumeRequirements, requirements_of, unbound_volumes_of

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ...models.kubernetes.storage import PersistentVolumeClaim
    from ..definitions.arrays import Bools
    from ..index.cluster import Cluster
    from ..index.podinfo import PodInfo

MISSING: Final = -1
"""The volume number of a volume that does not exist."""
ANY_NODE: Final = -1
"""The selected node of a claim for which no node was selected."""
NO_NODE: Final = -2
"""The selected node of a claim whose selected node does not exist."""

IMMEDIATE: Final = "pod has unbound immediate PersistentVolumeClaims"


@dataclass(frozen=True, slots=True)
class Unbound:
    """A claim that is bound together with the pod (WaitForFirstConsumer).

    Attributes
    ----------
    key : str
    requirements : VolumeRequirements
    selected : int
        The node for which its volume is being provisioned, `ANY_NODE` or `NO_NODE`.
    reserved : int or None
        The volume that is reserved for it.
    shared : bool
        Whether another pod uses it too.
    """

    key: str
    requirements: VolumeRequirements
    selected: int
    reserved: int | None
    shared: bool


@dataclass(frozen=True, slots=True)
class PodClaims:
    """A pod's claims in its order.

    Attributes
    ----------
    rejection_reason : str
        Why no node can take the pod; empty if there is no such reason.
    bound : tuple of int
        The volumes of bound claims, by number in `Storage.volumes`, or `MISSING`.
    unbound : tuple of Unbound
    """

    rejection_reason: str = ""
    bound: tuple[int, ...] = ()
    unbound: tuple[Unbound, ...] = ()


class Claims:
    """The claims of a cluster's pods, parsed on first use.

    Attributes
    ----------
    storage : Storage
    """

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self.storage = storage_of(cluster)
        self._of_pod: dict[int, PodClaims | None] = {}
        self._accessible: dict[int, Bools] = {}

    def adopt(self, base: Claims, added: Iterable[PodInfo]) -> None:
        """Reuse the results of a cluster with the same storage, unless an `added` pod shares the claims."""
        uses = uses_of(self._cluster)
        sharing = {i for info in added for use in uses.of(info.index).claims for i in uses.users[use.key]}
        self._of_pod = {i: claims for i, claims in base._of_pod.items() if i not in sharing}
        self._accessible = base._accessible

    def of(self, i: int) -> PodClaims | None:
        """Return the claims of pod i, None if it uses none."""
        if i not in self._of_pod:
            uses = uses_of(self._cluster).of(i).claims
            self._of_pod[i] = self._read(self._cluster.pods[i], uses) if uses else None
        return self._of_pod[i]

    def accessible_nodes(self, v: int) -> Bools:
        """Return the nodes that can access the volume of a bound claim; bool[N], shared.

        Nodes that have migrated the volume's in-tree plugin to CSI use the translated node affinity.
        """
        mask = self._accessible.get(v)
        if mask is None:
            mask = self.storage.nodes_of(v)
            volume = self.storage.volumes[v]
            plugin = plugin_of(volume.spec) if volume.spec.csi is None else ""
            if plugin and PLUGINS[plugin].counted:
                attachments = attachments_of(self._cluster)
                migrated = [announces(attachments.node(n), plugin) for n in range(self._cluster.n_nodes)]
                if any(migrated):
                    mask = np.where(migrated, reachable(self._cluster, translated_affinity(volume)), mask)
            self._accessible[v] = mask
        return mask

    def _read(self, info: PodInfo, uses: tuple[ClaimUse, ...]) -> PodClaims:
        """Look up a pod's claims; the first unusable one rejects the pod with kube-scheduler's message."""
        claims: list[PersistentVolumeClaim] = []
        for use in uses:
            claim = self.storage.claims.get(use.key)
            if claim is None:
                if use.ephemeral:
                    what = "waiting for ephemeral volume controller to create the persistentvolumeclaim"
                    return PodClaims(f'{what} "{use.name}"')
                return PodClaims(not_found(use.name))
            quoted = f'persistentvolumeclaim "{use.name}"'
            if claim.status.phase == "Lost":
                lost = claim.spec.volume_name or ""
                return PodClaims(f'{quoted} bound to non-existent persistentvolume "{lost}"')
            if claim.metadata.deletion_timestamp is not None:
                return PodClaims(f"{quoted} is being deleted")
            if use.ephemeral and not belongs_to(claim, info.pod):
                return PodClaims(f"PVC {use.key} was not created for pod {info.key} (pod is not owner)")
            claims.append(claim)
        return self._split_bound_and_unbound(claims)

    def _split_bound_and_unbound(self, claims: list[PersistentVolumeClaim]) -> PodClaims:
        bound: list[int] = []
        unbound: list[Unbound] = []
        for claim in claims:
            if is_bound(claim):
                bound.append(self.storage.volume_number.get(claim.spec.volume_name or "", MISSING))
            elif claim.spec.volume_name or not self.storage.waits_for_consumer(claim):
                return PodClaims(IMMEDIATE)
            else:
                unbound.append(self._unbound(claim))
        return PodClaims("", tuple(bound), tuple(unbound))

    def _unbound(self, claim: PersistentVolumeClaim) -> Unbound:
        requirements = requirements_of(self.storage, claim)
        selected = ANY_NODE
        if SELECTED_NODE in claim.metadata.annotations:
            selected = self._cluster.node_index.get(claim.metadata.annotations[SELECTED_NODE], NO_NODE)
        return Unbound(
            key=claim.key,
            requirements=requirements,
            selected=selected,
            reserved=unbound_volumes_of(self._cluster).reserved_for(claim, requirements),
            shared=len(uses_of(self._cluster).users.get(claim.key, ())) > 1,
        )


@cached(Dependency.STRUCTURE, any_queue=True)
def claims_of(cluster: Cluster) -> Claims:
    """Return the claims of a cluster's pods."""
    return Claims(cluster)


def not_found(name: str) -> str:
    """Return the API's message for a claim that does not exist."""
    return f'persistentvolumeclaim "{name}" not found'
