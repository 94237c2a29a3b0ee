"""List the reasons that come from a pod's volumes.

These are node affinity, missing or unbound claims, exclusive access and attachment limits.

A *reason* is one rule that may keep the `subject`, the pod or group in question, pending. Its `lift` removes
the rule from a snapshot (see `base`).
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ....framework.definitions import names
from ....framework.volumes.storage import is_bound
from ....framework.volumes.zones import LABELS
from ...causes.volume_locations import location_of
from ...edits import at, dropping, dropping_keys, in_turn, on_specs, set_to
from .base import Lift, Reason, is_filtered_by

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ....framework.index.podinfo import PodInfo
    from ....models.kubernetes.storage import PersistentVolume, PersistentVolumeClaim
    from ....models.kubernetes.volumes import Volume
    from ....models.snapshot import Snapshot
    from .base import Subject

_PLUGINS = (names.VOLUME_RESTRICTIONS, names.NODE_VOLUME_LIMITS, names.VOLUME_BINDING, names.VOLUME_ZONE)
RWOP = "ReadWriteOncePod"


def reasons(subject: Subject) -> Iterator[Reason]:
    """Yield the rules of the pods' volumes."""
    snapshot = subject.cluster.snapshot
    claims, volumes = snapshot.volume_claims_by_key, snapshot.volumes_by_name
    for info in subject.infos:
        if not any(is_filtered_by(subject, info, name) for name in _PLUGINS):
            continue
        for volume in info.pod.spec.volumes:
            if volume.persistent_volume_claim is not None:
                name = volume.persistent_volume_claim.claim_name
            elif volume.ephemeral is not None:
                name = f"{info.pod.name}-{volume.name}"
            else:
                yield from _inline(info, volume)
                continue
            claim = claims.get(f"{info.namespace}/{name}")
            yield from _of_claim(info, volume, name, claim, volumes)
    if any(info.pod.spec.volumes for info in subject.infos):
        yield from _limits(snapshot)


def _inline(info: PodInfo, volume: Volume) -> Iterator[Reason]:
    """Yield a reason for an inline disk, which can serve only one pod or node at a time."""
    for source in ("gce_persistent_disk", "aws_elastic_block_store", "iscsi", "rbd", "azure_disk"):
        if getattr(volume, source, None) is not None:
            yield _volume(info, volume, "volume", f"volume {volume.name} is an inline disk")


def _volume(info: PodInfo, volume: Volume, kind: str, text: str) -> Reason:
    """Return a rule of a pod's volume, which is lifted by leaving the volume out."""
    return Reason(
        kind=kind,
        object=f"Pod {info.key}",
        field=f"spec.volumes[{volume.name}]",
        text=text,
        lift=on_specs({info.key}, "volumes", dropping(name=volume.name)),
        facts={"volume": volume.name},
    )


def _of_claim(
    info: PodInfo,
    volume: Volume,
    name: str,
    claim: PersistentVolumeClaim | None,
    volumes: Mapping[str, PersistentVolume],
) -> Iterator[Reason]:
    """Yield the reasons of a claim: it is missing or unbound, limited to some nodes, or exclusive.

    The pod's `volume` refers to the claim by `name`. `claim` is None if the input lacks it.
    """
    if claim is None or claim.metadata.deletion_timestamp is not None:
        text = f"PersistentVolumeClaim {name} {'is being deleted' if claim else 'is not in the input'}"
        yield replace(_volume(info, volume, "volumeClaim", text), permanent=True)
        return
    persistent_volume = volumes.get(claim.spec.volume_name or "")
    if not is_bound(claim) or persistent_volume is None or claim.status.phase == "Lost":
        kind = f" of class {claim.spec.storage_class_name}" if claim.spec.storage_class_name else ""
        yield _volume(info, volume, "volumeClaim", f"PersistentVolumeClaim {name}{kind} needs a volume")
    elif persistent_volume.spec.node_affinity is not None or any(
        key in persistent_volume.metadata.labels for key in LABELS
    ):
        yield Reason(
            kind="volumeReach",
            object=f"PersistentVolume {persistent_volume.name}",
            field="spec.nodeAffinity",
            text=f"volume {persistent_volume.name} of claim {name} is restricted to specific nodes",
            lift=_without_node_affinity(persistent_volume.name),
            facts={"volume": persistent_volume.name, "claim": claim.key},
            location=location_of(persistent_volume),
        )
    if RWOP in claim.spec.access_modes:
        modes = tuple("ReadWriteOnce" if mode == RWOP else mode for mode in claim.spec.access_modes)
        yield Reason(
            kind="volumeExclusive",
            object=f"PersistentVolumeClaim {claim.key}",
            field="spec.accessModes",
            text=f"claim {name} is for one pod at a time ({RWOP})",
            lift=at("persistent_volume_claims", at("spec.access_modes", set_to(modes), key=claim.key)),
            facts={"claim": claim.key},
        )


def _without_node_affinity(name: str) -> Lift:
    unlabel = at("metadata.labels", dropping_keys(*LABELS), name=name)
    return at("persistent_volumes", in_turn(unlabel, at("spec.node_affinity", set_to(None), name=name)))


def _limits(snapshot: Snapshot) -> Iterator[Reason]:
    drivers = {
        driver.name
        for item in snapshot.csi_nodes
        for driver in item.spec.drivers
        if driver.allocatable is not None and driver.allocatable.count is not None
    }
    for name in sorted(drivers):
        yield Reason(
            kind="volumeLimit",
            object="CSINode",
            field=f"spec.drivers[{name}].allocatable.count",
            text=f"volume attachment limit of driver {name}",
            lift=at("csi_nodes.spec.drivers", at("allocatable", set_to(None), name=name)),
            facts={"driver": name},
        )
