"""The claims that controllers create for a new pod or pod group.

Sources: kubernetes pkg/controller/{resourceclaim,volume/ephemeral,statefulset}; KEP-5729.
"""

from __future__ import annotations

from collections.abc import Iterator

from ..kubernetes.controllers import StatefulSet
from ..kubernetes.meta import KubeObject, ObjectMeta
from ..kubernetes.pod import Pod
from ..kubernetes.resource_api import ResourceClaim, ResourceClaimSpec
from ..kubernetes.storage import PersistentVolumeClaim
from ..kubernetes.volumes import PersistentVolumeClaimVolumeSource, Volume
from .owners import owned_by, stable_uid, with_spec


def device_claim(owner: KubeObject, entry: str, spec: ResourceClaimSpec, meta: ObjectMeta) -> ResourceClaim:
    """Create the claim for one entry in the `resourceClaims` of a pod or group."""
    return ResourceClaim(metadata=_metadata(owner, "ResourceClaim", entry, meta), spec=spec)


def ephemeral_claims(pod: Pod) -> Iterator[PersistentVolumeClaim]:
    """Create the claims of a pod's generic ephemeral volumes."""
    for volume in pod.spec.volumes:
        if volume.ephemeral and (template := volume.ephemeral.volume_claim_template):
            meta = _metadata(pod, "PersistentVolumeClaim", volume.name, template.metadata)
            yield PersistentVolumeClaim(metadata=meta, spec=template.spec)


def with_volume_claims(pod: Pod, owner: KubeObject | None) -> tuple[Pod, list[PersistentVolumeClaim]]:
    """Mount a StatefulSet's claims; return the pod and all claims to create unless they exist."""
    claims = []
    if isinstance(owner, StatefulSet):
        for template in owner.spec.volume_claim_templates:
            name = f"{template.name}-{pod.name}"
            uid = stable_uid("PersistentVolumeClaim", pod.namespace, name)
            meta = template.metadata.model_copy(update={"name": name, "namespace": pod.namespace, "uid": uid})
            claims.append(PersistentVolumeClaim(metadata=meta, spec=template.spec))
            volume = Volume(
                name=template.name, persistent_volume_claim=PersistentVolumeClaimVolumeSource(claim_name=name)
            )
            volumes = {item.name: item for item in pod.spec.volumes}
            volumes[volume.name] = volume  # replaces a volume of the same name
            pod = with_spec(pod, volumes=tuple(volumes.values()))
    return pod, [*claims, *ephemeral_claims(pod)]


def _metadata(owner: KubeObject, kind: str, suffix: str, template: ObjectMeta) -> ObjectMeta:
    meta = owned_by(owner, f"{owner.name}-{suffix}", template.labels, kind)
    return meta.model_copy(update={"annotations": template.annotations})
