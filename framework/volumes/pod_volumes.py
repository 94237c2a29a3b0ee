"""Which pod uses which claims, disks and in-tree volumes.

Source: component-helpers storage/ephemeral/ephemeral.go for the claims of ephemeral volumes.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...models.kubernetes.csi_migration import PLUGINS
from ..index.caches import Dependency, cached
from .disks import Disk, disks
from .migration import handle_of, plugin_of

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ...models.kubernetes.pod import Pod
    from ...models.kubernetes.storage import PersistentVolumeClaim
    from ..definitions.arrays import Bools, Ints
    from ..index.cluster import Cluster
    from ..index.podinfo import PodInfo


class ClaimUse(NamedTuple):
    """A claim that a pod uses; the claim of an ephemeral volume must be the pod's own."""

    key: str
    name: str
    ephemeral: bool


class InlineVolume(NamedTuple):
    """An in-tree volume defined in the pod's spec, which counts towards the limit of its CSI driver."""

    plugin: str
    handle: str


class PodVolumes(NamedTuple):
    """The volumes of a pod that affect scheduling, in the pod's order; a claim may be used twice."""

    claims: tuple[ClaimUse, ...] = ()
    disks: tuple[Disk, ...] = ()
    inline: tuple[InlineVolume, ...] = ()

    @property
    def named_claims(self) -> tuple[ClaimUse, ...]:
        """The claims that the pod names, without those of ephemeral volumes."""
        for use in self.claims:
            if use.ephemeral:
                return tuple(use for use in self.claims if not use.ephemeral)
        return self.claims


NOTHING: Final = PodVolumes()


class VolumeUses:
    """The volumes of every pod that has any: of `infos`, and of those in `earlier`.

    Attributes
    ----------
    pods : dict
        Pod to its volumes.
    users : dict
        Claim's key to the pods that use it, each once.
    """

    def __init__(self, infos: Iterable[PodInfo], earlier: VolumeUses | None = None) -> None:
        self.pods: dict[int, PodVolumes] = dict(earlier.pods) if earlier else {}
        self.users: dict[str, tuple[int, ...]] = dict(earlier.users) if earlier else {}
        users: dict[str, list[int]] = {}
        for info in infos:
            if not info.pod.spec.volumes:
                continue
            volumes = volumes_of_pod(info.pod)
            if volumes is not NOTHING:
                self.pods[info.index] = volumes
                for use in volumes.claims:
                    if info.index not in (pods := users.setdefault(use.key, []))[-1:]:
                        pods.append(info.index)
        self.users.update((key, (*self.users.get(key, ()), *pods)) for key, pods in users.items())

    def of(self, i: int) -> PodVolumes:
        """Return the volumes of pod i."""
        return self.pods.get(i, NOTHING)


@cached(Dependency.PODS, any_queue=True)
def with_volumes(cluster: Cluster) -> Bools:
    """Return which pods have volumes that affect scheduling; bool[P], shared."""
    mask = np.zeros(len(cluster.pods), dtype=np.bool_)
    mask[list(uses_of(cluster).pods)] = True
    return mask


@cached(Dependency.PODS, any_queue=True)
def volume_counts(cluster: Cluster) -> Ints:
    """Return the number of claims and in-tree volumes of each pod; int64[P], shared."""
    counts: Ints = np.zeros(len(cluster.pods), dtype=np.int64)
    for i, volumes in uses_of(cluster).pods.items():
        counts[i] = len(volumes.claims) + len(volumes.inline)
    return counts


@cached(Dependency.PODS, any_queue=True)
def uses_of(cluster: Cluster) -> VolumeUses:
    """Return the volumes that each pod of a cluster uses."""
    return VolumeUses(cluster.pods)


def volumes_of_pod(pod: Pod) -> PodVolumes:
    """Return the volumes of a pod that affect scheduling; `NOTHING` if it has none."""
    namespace = pod.metadata.namespace
    claims: list[ClaimUse] = []
    inline: list[InlineVolume] = []
    for volume in pod.spec.volumes:
        if volume.persistent_volume_claim is not None:
            name = volume.persistent_volume_claim.claim_name
            claims.append(ClaimUse(f"{namespace}/{name}", name, ephemeral=False))
        elif volume.ephemeral is not None:
            name = f"{pod.name}-{volume.name}"
            claims.append(ClaimUse(f"{namespace}/{name}", name, ephemeral=True))
        elif (plugin := plugin_of(volume)) and PLUGINS[plugin].counted:
            handle = handle_of(volume, None)
            if handle:
                inline.append(InlineVolume(plugin, handle))
    own_disks = disks(pod.spec.volumes)
    return PodVolumes(tuple(claims), own_disks, tuple(inline)) if claims or own_disks or inline else NOTHING


def belongs_to(claim: PersistentVolumeClaim, pod: Pod) -> bool:
    """Whether a claim was made for an ephemeral volume of this pod: the pod is its controller."""
    owner = claim.metadata.controller
    return owner is not None and owner.uid == pod.metadata.uid
