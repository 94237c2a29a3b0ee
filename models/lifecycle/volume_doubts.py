"""Find the volumes that may keep a pod from starting, although kube-scheduler accepts its node.

Sources: kubernetes pkg/controller/volume/attachdetach/reconciler (Multi-Attach) and pkg/volume/csi.
"""

from __future__ import annotations

from collections import Counter
from functools import cached_property
from typing import TYPE_CHECKING, Final

from ..kubernetes.csi_migration import PLUGINS
from ..kubernetes.storage import class_of_claim, default_storage_class
from .new_volumes import NewVolumes
from .overdue_claims import OverdueClaims

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ..kubernetes.pod import Pod
    from ..kubernetes.storage import PersistentVolumeClaim
    from ..snapshot import Snapshot

_HOSTNAME: Final = "kubernetes.io/hostname"
# Drivers that attach their volumes, for inputs without CSIDriver objects.
_DISK_DRIVERS: Final = frozenset(
    ("ebs.csi.eks.amazonaws.com", *(plugin.driver for plugin in PLUGINS.values() if plugin.zone_key))
)


class VolumeDoubts:
    """The doubts about the volumes of one snapshot's pods. Each becomes a condition if its pod is placed."""

    def __init__(self, snapshot: Snapshot) -> None:
        self._snapshot = snapshot
        self._new_volumes = NewVolumes(snapshot)

    def of(self, pod: Pod) -> Iterator[str]:
        """Yield the doubts about a pending pod, or about the new volumes of a running pod's replacement."""
        yield from self._new_volumes.doubts(pod)
        if pod.spec.node_name or not self._snapshot.persistent_volume_claims:
            return
        for overdue in self._overdue.blocking(pod):
            yield (
                f"the provisioner {overdue.provisioner} has not created the volume of claim "
                f"{overdue.claims[0]}; pods that need a new volume from it wait until it answers"
            )
        for key in _claim_keys(pod):
            if not (driver := self._drivers.get(key)):
                continue
            if self._installed is not None and driver not in self._installed:
                yield f"no node runs the CSI driver {driver}; its volumes wait until it is installed"
            if key in self._single_node_claims and not _stays_on_one_node(pod):
                yield (
                    f"pods share the ReadWriteOnce claim {key}, and start only on the node that attaches it "
                    "(Multi-Attach); keep them on one node, give each its own claim, or use ReadWriteMany"
                )

    @cached_property
    def _overdue(self) -> OverdueClaims:
        return OverdueClaims(self._snapshot)

    @cached_property
    def _drivers(self) -> dict[str, str]:
        """The CSI driver of each claim that is known to have one."""
        snapshot = self._snapshot
        volumes = {volume.name: volume.spec for volume in snapshot.persistent_volumes}
        provisioners = {item.name: item.provisioner for item in snapshot.storage_classes}
        default_class = default_storage_class(snapshot.storage_classes)
        declared = {driver.name for driver in snapshot.csi_drivers}

        def driver_of(claim: PersistentVolumeClaim) -> str:
            if claim.spec.volume_name:
                volume = volumes.get(claim.spec.volume_name)
                return volume.csi.driver if volume and volume.csi else ""
            name = provisioners.get(class_of_claim(claim, default_class), "")
            if name in PLUGINS:
                return PLUGINS[name].driver
            return name if name in declared or "csi" in name.split(".") else ""

        return {claim.key: driver_of(claim) for claim in snapshot.persistent_volume_claims}

    @cached_property
    def _installed(self) -> set[str] | None:
        """The drivers that some node runs or that the input installs; None without stored CSINodes."""
        csi_nodes = self._snapshot.csi_nodes
        if not any(item.metadata.uid for item in csi_nodes):
            return None
        new = {driver.name for driver in self._snapshot.csi_drivers if not driver.metadata.uid}
        return new | {driver.name for item in csi_nodes for driver in item.spec.drivers}

    @cached_property
    def _single_node_claims(self) -> set[str]:
        """The claims that several pods use, although only one of several nodes can attach their volume."""
        snapshot = self._snapshot
        if len(snapshot.nodes) < 2:
            return set()
        attaches = dict.fromkeys(_DISK_DRIVERS, True)
        attaches |= {driver.name: bool(driver.spec.attach_required) for driver in snapshot.csi_drivers}
        modes = {volume.name: volume.spec.access_modes for volume in snapshot.persistent_volumes}
        users = Counter(
            key
            for pod in snapshot.pods
            if pod.spec.volumes and not (pod.is_terminal or pod.metadata.deletion_timestamp)
            for key in _claim_keys(pod)
        )
        return {
            claim.key
            for claim in snapshot.persistent_volume_claims
            if users[claim.key] > 1
            and attaches.get(self._drivers[claim.key])
            and set(modes.get(claim.spec.volume_name or "") or claim.spec.access_modes) == {"ReadWriteOnce"}
        }


def _claim_keys(pod: Pod) -> list[str]:
    sources = (volume.persistent_volume_claim for volume in pod.spec.volumes)
    return sorted({f"{pod.namespace}/{source.claim_name}" for source in sources if source})


def _stays_on_one_node(pod: Pod) -> bool:
    """Whether a pod selects one node, or the node of other pods."""
    affinity = pod.spec.affinity.pod_affinity if pod.spec.affinity else None
    terms = affinity.required if affinity else ()
    return _HOSTNAME in pod.spec.node_selector or any(term.topology_key == _HOSTNAME for term in terms)
