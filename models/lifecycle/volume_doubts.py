"""Find the volumes that may keep a pod from starting, although kube-scheduler accepts its node.

Sources: kubernetes pkg/controller/volume/attachdetach/reconciler (Multi-Attach) and pkg/volume/csi.
"""

from __future__ import annotations

from collections import Counter
from functools import cached_property
from typing import TYPE_CHECKING, Final

from ..kubernetes import storage
from ..kubernetes.csi_migration import PLUGINS
from . import new_volumes
from .overdue_claims import OverdueClaims

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ..kubernetes.pod import Pod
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

    def of(self, pod: Pod) -> Iterator[str]:
        """Yield the doubts about a pending pod, or about the new volumes of a running pod's replacement."""
        if pod.spec.volumes:
            yield from self._new_volumes.doubts(pod)
        if pod.spec.node_name or not self._snapshot.persistent_volume_claims:
            return
        for overdue in self._overdue.blocking(pod):
            yield (
                f"the provisioner {overdue.provisioner} has not created the volume of claim "
                f"{overdue.claims[0]}; pods that need a new volume from it wait until it answers"
            )
        for key in _claim_keys(pod):
            if not (driver := self._driver_of(key)):
                continue
            if self._installed is not None and driver not in self._installed:
                yield f"no node runs the CSI driver {driver}; its volumes wait until it is installed"
            if self._is_multi_attached(key, driver) and not _stays_on_one_node(pod):
                yield (
                    f"pods share the ReadWriteOnce claim {key}, and start only on the node that attaches it "
                    "(Multi-Attach); keep them on one node, give each its own claim, or use ReadWriteMany"
                )

    @cached_property
    def _new_volumes(self) -> new_volumes.NewVolumes:
        return new_volumes.NewVolumes(self._snapshot)

    @cached_property
    def _overdue(self) -> OverdueClaims:
        return OverdueClaims(self._snapshot)

    def _driver_of(self, key: str) -> str:
        """Return the CSI driver of a claim; empty unless it is known to have one."""
        if (claim := self._snapshot.volume_claims_by_key.get(key)) is None:
            return ""
        if claim.spec.volume_name:
            volume = self._snapshot.volumes_by_name.get(claim.spec.volume_name)
            return volume.spec.csi.driver if volume and volume.spec.csi else ""
        classes = self._snapshot.storage_classes
        class_name = storage.class_of_claim(claim, storage.default_storage_class(classes))
        name = next((item.provisioner for item in classes if item.name == class_name), "")
        if name in PLUGINS:
            return PLUGINS[name].driver
        is_declared = any(driver.name == name for driver in self._snapshot.csi_drivers)
        return name if is_declared or "csi" in name.split(".") else ""

    @cached_property
    def _installed(self) -> set[str] | None:
        """The drivers that some node runs or that the input installs; None without stored CSINodes."""
        csi_nodes = self._snapshot.csi_nodes
        if not any(item.metadata.uid for item in csi_nodes):
            return None
        new = {driver.name for driver in self._snapshot.csi_drivers if not driver.metadata.uid}
        return new | {driver.name for item in csi_nodes for driver in item.spec.drivers}

    @cached_property
    def _n_users(self) -> Counter[tuple[str, str]]:
        """The number of pods that use each claim, by its namespace and name."""
        return Counter(
            (pod.metadata.namespace, name)
            for pod in self._snapshot.pods
            if pod.spec.volumes and not (pod.is_terminal or pod.metadata.deletion_timestamp)
            for name in {
                v.persistent_volume_claim.claim_name for v in pod.spec.volumes if v.persistent_volume_claim
            }
        )

    def _is_multi_attached(self, key: str, driver: str) -> bool:
        """Whether several pods use a claim, although only one of several nodes can attach its volume."""
        snapshot, claim = self._snapshot, self._snapshot.volume_claims_by_key[key]
        declared = (item.spec.attach_required for item in snapshot.csi_drivers if item.name == driver)
        volume = self._snapshot.volumes_by_name.get(claim.spec.volume_name or "")
        return bool(
            len(snapshot.nodes) > 1
            and next(declared, driver in _DISK_DRIVERS)
            and set((volume and volume.spec.access_modes) or claim.spec.access_modes) == {"ReadWriteOnce"}
            and self._n_users[claim.namespace, claim.name] > 1
        )


def _claim_keys(pod: Pod) -> list[str]:
    sources = (volume.persistent_volume_claim for volume in pod.spec.volumes)
    return sorted({f"{pod.namespace}/{source.claim_name}" for source in sources if source})


def _stays_on_one_node(pod: Pod) -> bool:
    """Whether a pod selects one node, or the node of other pods."""
    affinity = pod.spec.affinity.pod_affinity if pod.spec.affinity else None
    terms = affinity.required if affinity else ()
    return _HOSTNAME in pod.spec.node_selector or any(term.topology_key == _HOSTNAME for term in terms)
