"""The volume attachment limits of nodes by CSI driver, and the volumes that each pod needs attached.

A volume is identified by its driver and handle. An unbound claim counts for its class's provisioner, under
its own name. Volumes of migrated in-tree plugins count for the CSI driver that replaced them.

A driver whose CSIDriver says `preventPodSchedulingIfMissing` must be on the node (KEP-5030).

Source: kube-scheduler plugins/nodevolumelimits/csi.go.
"""

from __future__ import annotations

from collections import Counter
from copy import copy
from functools import cached_property
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...models.kubernetes.csi_migration import PLUGINS
from ..index.caches import Dependency, cached
from .migration import counts_on, handle_of, plugin_of
from .pod_volumes import belongs_to, uses_of
from .storage import storage_of

if TYPE_CHECKING:
    from ...models.kubernetes.storage import CSINode, PersistentVolumeClaim
    from ..definitions.arrays import Bools, Ints
    from ..index.cluster import Cluster

UNLIMITED: Final = np.iinfo(np.int64).max


class Attached(NamedTuple):
    """A volume that a driver attaches.

    Attributes
    ----------
    driver : str
    handle : str
    plugin : str
        Its in-tree plugin, or empty. Such a volume counts only on nodes that have migrated to the driver.
    """

    driver: str
    handle: str
    plugin: str = ""

    @property
    def identity(self) -> tuple[str, str]:
        """Equal for the same volume."""
        return self.driver, self.handle


_NOT_ATTACHED: Final = Attached(driver="", handle="")


class PodAttachments(NamedTuple):
    """The volumes that a pod needs attached; equal within its class.

    Attributes
    ----------
    exclusive : tuple of (str, str, int)
        Driver, in-tree plugin and number of the volumes that are this pod's alone.
    shared : tuple of Attached
        Those that other pods use too, or that a VolumeAttachment names.
    """

    exclusive: tuple[tuple[str, str, int], ...]
    shared: tuple[Attached, ...]


class VolumeKinds(NamedTuple):
    """Which kinds of volumes each of the P pods has.

    Attributes
    ----------
    exclusive : dict
        By driver, each pod's number of exclusive CSI volumes; int64[P]. Only these always add to a node's
        count when the pod arrives, and subtract from it when the pod leaves.
    has_irregular : bool[P]
        Whether the pod has any other volume: a shared one, or one of an in-tree plugin.
    """

    exclusive: dict[str, Ints]
    has_irregular: Bools


class Attachments:
    """Limits of every node and volumes of every pod.

    Attributes
    ----------
    limits : dict
        For each driver, int64[N]: how many volumes a node may attach, `UNLIMITED` if unspecified. Required
        drivers are included.
    absent : dict
        Driver that must be there (`preventPodSchedulingIfMissing`) to bool[N]: the nodes that lack it.
    held : dict
        Driver to node to the handles that VolumeAttachment objects name.
    """

    def __init__(self, cluster: Cluster) -> None:
        snapshot = cluster.snapshot
        self._cluster = cluster
        self._storage = storage_of(cluster)
        by_name = {item.name: item for item in snapshot.csi_nodes}
        self._nodes: list[CSINode | None] = [by_name.get(name) for name in cluster.node_names]
        self.limits = self._read_limits()
        self.absent = self._nodes_without_required_drivers()
        for driver in self.absent:
            self.limits.setdefault(driver, np.full(cluster.n_nodes, UNLIMITED, dtype=np.int64))
        self.held = self._read_volume_attachments()
        self._attached_identities = {
            (driver, handle)
            for driver, nodes in self.held.items()
            for handles in nodes.values()
            for handle in handles
        }
        self._counting_nodes: dict[str, Bools] = {}
        self._n_users: Counter[tuple[str, str]] | None = None
        self._limited_by_pod: dict[int, tuple[Attached, ...]] = {}
        self._split_by_pod: dict[int, PodAttachments] = {}

    def extended(self, cluster: Cluster) -> Attachments:
        """Return a copy for a cluster with the same nodes and storage, to which pods are appended."""
        other = copy(self)
        vars(other).pop("volume_kinds", None)
        vars(other).update(_cluster=cluster, _limited_by_pod=self._limited_by_pod.copy(), _split_by_pod={})
        if self._n_users is not None:
            added = range(len(self._cluster.pods), len(cluster.pods))
            other._n_users = n_users = self._n_users.copy()  # noqa: SLF001
            n_users.update(volume.identity for i in added for volume in other.limited_volumes(i))
        return other

    def _read_limits(self) -> dict[str, Ints]:
        """Return the limits of each driver for which some CSINode states one."""
        limits: dict[str, Ints] = {}
        for n, node in enumerate(self._nodes):
            for driver in node.spec.drivers if node else ():
                if driver.allocatable is not None and driver.allocatable.count is not None:
                    if driver.name not in limits:
                        limits[driver.name] = np.full(self._cluster.n_nodes, UNLIMITED, dtype=np.int64)
                    limits[driver.name][n] = driver.allocatable.count
        return limits

    def _nodes_without_required_drivers(self) -> dict[str, Bools]:
        cluster = self._cluster
        absent: dict[str, Bools] = {}
        if cluster.gates.enabled("VolumeLimitScaling"):
            for driver in cluster.snapshot.csi_drivers:
                if driver.spec.prevent_pod_scheduling_if_missing or cluster.release.requires_csi_drivers:
                    installed = [node is not None and _has_driver(node, driver.name) for node in self._nodes]
                    absent[driver.name] = ~np.array(installed, dtype=np.bool_)
        return absent

    def _read_volume_attachments(self) -> dict[str, dict[int, set[str]]]:
        """Return the handles of the CSI volumes that VolumeAttachments name, by driver and node."""
        held: dict[str, dict[int, set[str]]] = {}
        for attachment in self._cluster.snapshot.volume_attachments:
            n = self._cluster.node_index.get(attachment.spec.node_name, -1)
            v = self._storage.volume_number.get(attachment.spec.source.persistent_volume_name or "", -1)
            source = self._storage.volumes[v].spec.csi if v >= 0 else None
            attacher = attachment.spec.attacher
            if n >= 0 and attacher and source is not None:
                held.setdefault(attacher, {}).setdefault(n, set()).add(source.volume_handle)
        return held

    def limited_volumes(self, i: int) -> tuple[Attached, ...]:
        """Return the volumes of limited drivers that pod i uses, each once.

        Claims that do not exist, and those of ephemeral volumes that are another pod's, do not count.
        """
        limited = self._limited_by_pod.get(i)
        if limited is None:
            volumes: dict[tuple[str, str], Attached] = {}
            info, uses = self._cluster.pods[i], uses_of(self._cluster).of(i)
            for use in uses.claims:
                claim = self._storage.claims.get(use.key)
                if claim is not None and not (use.ephemeral and not belongs_to(claim, info.pod)):
                    attached = self.limited_volume_of_claim(claim)
                    if attached is not None:
                        volumes.setdefault(attached.identity, attached)
            for inline in uses.inline:
                attached = Attached(PLUGINS[inline.plugin].driver, inline.handle, inline.plugin)
                volumes.setdefault(attached.identity, attached)
            limited = self._limited_by_pod[i] = tuple(
                [item for item in volumes.values() if item.driver in self.limits]
            )
        return limited

    @cached_property
    def volume_kinds(self) -> VolumeKinds:
        """The exclusive CSI volumes of every pod, and which pods have other volumes."""
        size = len(self._cluster.pods)
        exclusive = {driver: np.zeros(size, dtype=np.int64) for driver in self.limits}
        has_irregular = np.zeros(size, dtype=np.bool_)
        for i in uses_of(self._cluster).pods:
            pod_volumes = self.exclusive_and_shared(i)
            has_irregular[i] = bool(pod_volumes.shared)
            for driver, plugin, count in pod_volumes.exclusive:
                if plugin:
                    has_irregular[i] = True
                else:
                    exclusive[driver][i] += count
        return VolumeKinds(exclusive, has_irregular)

    def already_held(self, driver: str) -> Ints:
        """Return, by node, how many of a driver's volumes have a VolumeAttachment; a new int64[N]."""
        counts = np.zeros(self._cluster.n_nodes, dtype=np.int64)
        for n, handles in self.held.get(driver, {}).items():
            counts[n] = len(handles)
        return counts

    def has_attachment_on(self, volume: Attached, n: int) -> bool:
        """Whether a VolumeAttachment names a volume on node n."""
        return volume.handle in self.held.get(volume.driver, {}).get(n, ())

    def has_any_attachment(self, volume: Attached) -> bool:
        """Whether a VolumeAttachment on any node names a volume."""
        return volume.identity in self._attached_identities

    def counts_on(self, plugin: str, n: int) -> bool:
        """Whether the volumes of an in-tree plugin use up node n's limit; always true for CSI (no plugin)."""
        return not plugin or bool(self.nodes_that_count(plugin)[n])

    def nodes_that_count(self, plugin: str) -> Bools:
        """Return `counts_on` for all nodes; bool[N], shared."""
        mask = self._counting_nodes.get(plugin)
        if mask is None:
            counted = [not plugin or counts_on(node, plugin) for node in self._nodes]
            mask = self._counting_nodes[plugin] = np.array(counted, dtype=np.bool_)
        return mask

    def is_exclusive(self, volume: Attached) -> bool:
        """Whether only one pod uses a volume, and no VolumeAttachment names it."""
        if self._n_users is None:
            self._n_users = Counter(
                [v.identity for i in uses_of(self._cluster).pods for v in self.limited_volumes(i)]
            )
        return self._n_users[volume.identity] <= 1 and volume.identity not in self._attached_identities

    def exclusive_and_shared(self, i: int) -> PodAttachments:
        """Return `limited_volumes`, split into the pod's exclusive volumes and its shared ones."""
        if (split := self._split_by_pod.get(i)) is None:
            counts: dict[tuple[str, str], int] = {}
            shared = []
            for volume in self.limited_volumes(i):
                if self.is_exclusive(volume):
                    counts[volume.driver, volume.plugin] = counts.get((volume.driver, volume.plugin), 0) + 1
                else:
                    shared.append(volume)
            exclusive = tuple([(driver, plugin, count) for (driver, plugin), count in counts.items()])
            split = self._split_by_pod[i] = PodAttachments(exclusive, tuple(shared))
        return split

    def missing_drivers(self, pod_volumes: PodAttachments, n: int) -> list[str]:
        """Return the sorted drivers that these volumes require but that node n lacks."""
        if not self.absent:
            return []
        plugins = {(driver, plugin) for driver, plugin, _ in pod_volumes.exclusive}
        plugins |= {(volume.driver, volume.plugin) for volume in pod_volumes.shared}
        missing = {d for d, p in plugins if d in self.absent and self.absent[d][n] and self.counts_on(p, n)}
        return sorted(missing)

    def node(self, n: int) -> CSINode | None:
        """Return node n's CSINode object; None if it has none."""
        return self._nodes[n]

    def limited_volume_of_claim(self, claim: PersistentVolumeClaim) -> Attached | None:
        """Return the volume of a claim; None if it has none that a driver with a limit attaches."""
        attached = self._volume_behind(claim)
        return attached if attached.handle and attached.driver in self.limits else None

    def _volume_behind(self, claim: PersistentVolumeClaim) -> Attached:
        v = self._storage.volume_number.get(claim.spec.volume_name or "", -1)
        if v < 0:
            return self._future_volume(claim)
        volume = self._storage.volumes[v]
        if (source := volume.spec.csi) is not None:
            return Attached(source.driver, source.volume_handle)
        plugin = plugin_of(volume.spec)
        if not plugin or not PLUGINS[plugin].counted:
            return _NOT_ATTACHED
        return Attached(PLUGINS[plugin].driver, handle_of(volume.spec, volume.metadata.labels), plugin)

    def _future_volume(self, claim: PersistentVolumeClaim) -> Attached:
        """Return the volume that a claim without an existing volume will get from its storage class."""
        storage_class = self._storage.classes.get(self._storage.class_of(claim))
        if storage_class is None:
            return _NOT_ATTACHED
        # A made-up handle that matches no real one. If the claim is bound later, it counts as another volume.
        handle = f"claim {claim.key}"
        if storage_class.provisioner in PLUGINS:
            return Attached(PLUGINS[storage_class.provisioner].driver, handle, storage_class.provisioner)
        return Attached(storage_class.provisioner, handle)


def _has_driver(node: CSINode, driver: str) -> bool:
    return any(item.name == driver for item in node.spec.drivers)


@cached(Dependency.STRUCTURE, any_queue=True)
def attachments_of(cluster: Cluster) -> Attachments:
    """Return the volume limits of a cluster's nodes and the volumes of its pods."""
    return Attachments(cluster)
