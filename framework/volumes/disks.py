"""Conflicts between disks that pods mount directly, without a claim.

Two pods on one node may not use the same GCE, EBS, iSCSI or RBD disk. Except for EBS, they may share it if
both mount it read-only.

Source: kube-scheduler 1.34.1 plugins/volumerestrictions/volume_restrictions.go.
"""

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from ...models.kubernetes.volumes import Volume


class Disk(NamedTuple):
    """A disk that needs exclusive access on a node.

    Attributes
    ----------
    kind : str
        `gce`, `ebs`, `iscsi` or `rbd`: disks of different kinds are different disks.
    identity : tuple of str
        Equal for the same disk; without the monitors.
    monitors : frozenset of str
        The monitors of a Ceph block device. Two devices are the same only if they share a monitor.
    shareable : bool
        Whether it is read-only, and so compatible with other read-only users.
    """

    kind: str
    identity: tuple[str, ...]
    monitors: frozenset[str]
    shareable: bool

    def conflicts(self, other: Disk) -> bool:
        """Whether the two disks cannot be on one node."""
        return (
            self.kind == other.kind
            and self.identity == other.identity
            and not (self.shareable and other.shareable)
            and (self.kind != "rbd" or bool(self.monitors & other.monitors))
        )


def disks(volumes: Iterable[Volume]) -> tuple[Disk, ...]:
    """Return the disks among a pod's volumes."""
    return tuple([disk for volume in volumes for disk in _of(volume)])


def conflict(first: Iterable[Disk], second: Iterable[Disk]) -> bool:
    """Whether two pods cannot share a node because of a disk."""
    others = tuple(second)
    return any(disk.conflicts(other) for disk in first for other in others)


def _of(volume: Volume) -> Iterator[Disk]:
    no_monitors: frozenset[str] = frozenset()
    if volume.gce_persistent_disk is not None:
        gce = volume.gce_persistent_disk
        yield Disk("gce", (gce.pd_name,), no_monitors, gce.read_only)
    if volume.aws_elastic_block_store is not None:
        yield Disk("ebs", (volume.aws_elastic_block_store.volume_id,), no_monitors, shareable=False)
    if volume.iscsi is not None:
        yield Disk("iscsi", (volume.iscsi.iqn,), no_monitors, volume.iscsi.read_only)
    if volume.rbd is not None:
        rbd = volume.rbd
        yield Disk("rbd", (rbd.pool, rbd.image), frozenset(rbd.monitors), rbd.read_only)
