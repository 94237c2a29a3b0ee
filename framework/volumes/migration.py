"""In-tree volumes that are migrated to a CSI driver.

NodeVolumeLimits counts such a volume for its driver; VolumeBinding translates the zone in the volume's node
affinity to the driver's own label, if the node says that its kubelet has migrated.

Sources: csi-translation-lib plugins (aws_ebs.go, gce_pd.go, azure_disk.go, openstack_cinder.go, portworx.go,
in_tree_volume.go); kube-scheduler 1.34.1 plugins/nodevolumelimits/utils.go, plugins/volumebinding/binder.go.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

from ...models.kubernetes.annotations import MIGRATED_PLUGINS
from ...models.kubernetes.csi_migration import PLUGINS
from ...models.kubernetes.label_selectors import (
    CompiledNodeSelector,
    CompiledTerm,
    Requirement,
    compile_requirements,
    requirement,
)
from ...models.kubernetes.node import ZONE

if TYPE_CHECKING:
    from ...models.kubernetes.storage import CSINode, PersistentVolume
    from ...models.kubernetes.volumes import InTreeSources

REGION: Final = "topology.kubernetes.io/region"
OLD_ZONE: Final = "failure-domain.beta.kubernetes.io/zone"
OLD_REGION: Final = "failure-domain.beta.kubernetes.io/region"
ZONE_SEPARATOR: Final = "__"
"""The separator between the zones of a multi-zone volume."""

_UNKNOWN: Final = "UNSPECIFIED"
_EBS_ID: Final = re.compile(r"vol-[^/]*")


def plugin_of(source: InTreeSources) -> str:
    """Return the name of a volume's in-tree plugin, or an empty string if it has no migrated plugin."""
    sources = (
        (source.aws_elastic_block_store, "kubernetes.io/aws-ebs"),
        (source.gce_persistent_disk, "kubernetes.io/gce-pd"),
        (source.azure_disk, "kubernetes.io/azure-disk"),
        (source.cinder, "kubernetes.io/cinder"),
        (source.portworx_volume, "kubernetes.io/portworx-volume"),
        (source.azure_file, "kubernetes.io/azure-file"),
        (source.vsphere_volume, "kubernetes.io/vsphere-volume"),
    )
    return next((name for part, name in sources if part is not None), "")


def announces(node: CSINode | None, plugin: str) -> bool:
    """Whether a node announces that its kubelet has handed a plugin to its driver."""
    return node is not None and plugin in node.metadata.annotations.get(MIGRATED_PLUGINS, "").split(",")


def counts_on(node: CSINode | None, plugin: str) -> bool:
    """Whether NodeVolumeLimits counts a plugin's volumes on a node."""
    migrated = PLUGINS[plugin]
    return migrated.counted and node is not None and (not migrated.announced or announces(node, plugin))


def handle_of(source: InTreeSources, labels: dict[str, str] | None) -> str:
    """Return the driver's handle of an in-tree volume, empty if it has none.

    Parameters
    ----------
    source : InTreeSources
    labels : dict or None
        The labels of the PersistentVolume; None for an inline volume of a pod.
    """
    if source.aws_elastic_block_store is not None:
        return _ebs_id(source.aws_elastic_block_store.volume_id)
    if source.gce_persistent_disk is not None:
        location = _gce_location(labels or {})
        return (
            f"projects/{_UNKNOWN}/{location}/disks/{source.gce_persistent_disk.pd_name}" if location else ""
        )
    if source.azure_disk is not None:
        return source.azure_disk.disk_uri
    if source.cinder is not None:
        return source.cinder.volume_id
    if source.portworx_volume is not None:
        return source.portworx_volume.volume_id
    return ""


def _ebs_id(name: str) -> str:
    """Return the volume ID of `aws://zone/vol-…`, or a plain ID unchanged; empty if the URL is malformed."""
    if not name.startswith("aws://"):
        return name
    last = name.removeprefix("aws://").partition("/")[2].strip("/")
    return last if _EBS_ID.fullmatch(last) else ""


def _gce_location(labels: dict[str, str]) -> str:
    """Return the `zones/…` or `regions/…` part of a GCE disk's handle; empty if its zones have no region."""
    zones = (labels.get(OLD_ZONE) or labels.get(ZONE, "")).split(ZONE_SEPARATOR)
    if len(zones) == 1:
        return f"zones/{zones[0] or _UNKNOWN}"
    # A zone has the form `us-central1-a`, where the part before the last dash is its region.
    if any(zone.count("-") != 2 for zone in zones):
        return ""
    regions = {zone.rpartition("-")[0] for zone in zones}
    return f"regions/{regions.pop()}" if len(regions) == 1 else ""


def translated_affinity(volume: PersistentVolume) -> CompiledNodeSelector | None:
    """Return a volume's node affinity with the labels of its CSI driver; None matches every node.

    The zone label becomes the driver's; a volume whose affinity names no zone gets that of its labels.
    """
    affinity = volume.spec.node_affinity
    required = affinity.required.compiled if affinity and affinity.required else None
    driver_zone_key = PLUGINS[plugin_of(volume.spec)].zone_key
    if not driver_zone_key:
        return required
    terms = required.terms if required else ()
    zone_key = _zone_label(terms, volume.metadata.labels)
    renamed = {OLD_REGION: REGION} if zone_key == OLD_ZONE else {}
    extra: tuple[Requirement, ...] = ()
    if any(item.key == zone_key and item.values for term in terms for item in term.labels):
        renamed[zone_key] = driver_zone_key
    else:
        listed = (name.strip() for name in volume.metadata.labels.get(zone_key, "").split(ZONE_SEPARATOR))
        zones = tuple(name for name in listed if name)
        if zones:
            extra = (requirement(driver_zone_key, "In", zones),)
            terms = terms or (CompiledTerm(),)
    if not terms:
        return required
    return CompiledNodeSelector(tuple(_translated(term, renamed, extra) for term in terms))


def _zone_label(terms: tuple[CompiledTerm, ...], labels: dict[str, str]) -> str:
    """Return which spelling of the zone label a volume uses: its affinity decides before its own labels."""
    named = {item.key for term in terms for item in term.labels}
    spellings = ((ZONE, named), (OLD_ZONE, named), (ZONE, labels.keys()), (OLD_ZONE, labels.keys()))
    return next((key for key, keys in spellings if key in keys), ZONE)


def _translated(term: CompiledTerm, renamed: dict[str, str], extra: tuple[Requirement, ...]) -> CompiledTerm:
    """Return a term with its label keys `renamed`, and with the `extra` requirements added."""
    renamed_labels = (
        requirement(renamed.get(item.key, item.key), item.operator, item.values) for item in term.labels
    )
    return CompiledTerm(
        labels=compile_requirements((*renamed_labels, *extra)).requirements,
        fields=term.fields,
        unparsable=term.unparsable,
    )
