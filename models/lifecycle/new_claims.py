"""The claims that controllers create for a new pod or pod group.

Sources: kubernetes pkg/controller/{resourceclaim,volume/ephemeral,statefulset}; KEP-5729.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping

from ..kubernetes import controllers, resource_api, storage
from ..kubernetes.meta import KubeObject, ObjectMeta
from ..kubernetes.pod import Pod, PodResourceClaim, PodResourceClaimStatus, PodTemplateSpec
from ..kubernetes.scheduling import PodGroup
from ..kubernetes.volumes import PersistentVolumeClaimVolumeSource, Volume
from .owners import owned_by, stable_uid, with_spec, with_status


def device_claim(
    owner: KubeObject, entry: str, spec: resource_api.ResourceClaimSpec, meta: ObjectMeta
) -> resource_api.ResourceClaim:
    """Create the claim for one entry in the `resourceClaims` of a pod or group."""
    return resource_api.ResourceClaim(metadata=_metadata(owner, "ResourceClaim", entry, meta), spec=spec)


def with_resource_claims(
    pod: Pod,
    group: PodGroup | None,
    templates: Mapping[str, resource_api.ResourceClaimTemplate],
    earlier: Mapping[str, resource_api.ResourceClaim | None],
) -> list[KubeObject]:
    """Return a pod and its group, each with its missing claims in its status and followed by them.

    An entry that the group lists too gets one claim for the whole group. `earlier` has the claims of the
    pod's predecessor by entry, which stand in for missing templates; None means that it needed no claim.
    """
    shared = group.spec.resource_claims if group else ()
    own = [entry for entry in pod.spec.resource_claims if entry not in shared]
    objects = _with_claims_for(pod, own, templates, earlier) if own else [pod]
    return [*objects, *(_with_claims_for(group, shared, templates, {}) if group else ())]


def _with_claims_for(
    owner: Pod | PodGroup,
    entries: Iterable[PodResourceClaim],
    templates: Mapping[str, resource_api.ResourceClaimTemplate],
    earlier: Mapping[str, resource_api.ResourceClaim | None],
) -> list[KubeObject]:
    statuses = {item.name: item for item in owner.status.resource_claim_statuses}
    claims = []
    for entry in entries:
        if entry.resource_claim_template_name is None or entry.name in statuses:
            continue
        template = templates.get(f"{owner.namespace}/{entry.resource_claim_template_name}")
        if entry.name in earlier and earlier[entry.name] is None:
            statuses[entry.name] = PodResourceClaimStatus(name=entry.name)
        elif source := template.spec if template else earlier.get(entry.name):
            claims.append(device_claim(owner, entry.name, source.spec, source.metadata))
            statuses[entry.name] = PodResourceClaimStatus(
                name=entry.name, resource_claim_name=claims[-1].name
            )
    return [with_status(owner, resource_claim_statuses=tuple(statuses.values())), *claims]


def ephemeral_claims(pod: Pod) -> Iterator[storage.PersistentVolumeClaim]:
    """Create the claims of a pod's generic ephemeral volumes."""
    for volume in pod.spec.volumes:
        if volume.ephemeral and (template := volume.ephemeral.volume_claim_template):
            meta = _metadata(pod, "PersistentVolumeClaim", volume.name, template.metadata)
            yield storage.PersistentVolumeClaim(metadata=meta, spec=template.spec)


def with_volume_claims(pod: Pod, owner: KubeObject | None) -> tuple[Pod, list[storage.PersistentVolumeClaim]]:
    """Mount a StatefulSet's claims; return the pod and all claims to create unless they exist."""
    claims = []
    if isinstance(owner, controllers.StatefulSet):
        for template in owner.spec.volume_claim_templates:
            claims.append(claim_from(template, pod))
            pod = with_volumes(pod, [claim_volume(template.name, claims[-1].name)])
    return pod, [*claims, *ephemeral_claims(pod)]


def _metadata(owner: KubeObject, kind: str, suffix: str, template: ObjectMeta) -> ObjectMeta:
    meta = owned_by(owner, f"{owner.name}-{suffix}", template.labels, kind)
    return meta.model_copy(update={"annotations": template.annotations})


def claim_from(template: storage.PersistentVolumeClaim, user: KubeObject) -> storage.PersistentVolumeClaim:
    """Return the claim that a controller creates from a template for an object, and that outlives it."""
    name = f"{template.name}-{user.name}"
    uid = stable_uid("PersistentVolumeClaim", user.namespace, name)
    meta = template.metadata.model_copy(update={"name": name, "namespace": user.namespace, "uid": uid})
    return storage.PersistentVolumeClaim(metadata=meta, spec=template.spec)


def claim_volume(name: str, claim: str) -> Volume:
    """Return a pod's volume that mounts a claim."""
    return Volume(name=name, persistent_volume_claim=PersistentVolumeClaimVolumeSource(claim_name=claim))


def with_volumes[WithPodSpec: (Pod, PodTemplateSpec)](
    item: WithPodSpec, volumes: list[Volume]
) -> WithPodSpec:
    """Add volumes, which replace those of the same name."""
    by_name = {volume.name: volume for volume in (*item.spec.volumes, *volumes)}
    return with_spec(item, volumes=tuple(by_name.values())) if volumes else item
