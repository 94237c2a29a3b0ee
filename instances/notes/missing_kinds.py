"""Notes about kinds that pods refer to but that are entirely missing from the input.

A dump that omits a kind looks like a cluster without it: a claim that was not dumped does not exist, and the
pods that use it stay pending. A single missing object may really be missing from the cluster; if all are
missing, an incomplete dump is more likely.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING, Final

from ...models.ecosystem.rules import selects_namespaces
from ...models.kubernetes.gpu_sharing import SHARE_CLAIM
from ...models.kubernetes.workload_kinds import BUILT_IN_KINDS
from ...models.lifecycle.owners import workloads_in
from .. import dump

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Iterator

    from ...models.kubernetes.pod import Pod
    from ...models.kubernetes.resource_api import ResourceClaimSpec
    from ...models.kubernetes.storage import PersistentVolumeClaim
    from ...models.snapshot import Snapshot

_NOT_FOUND: Final = "each is treated as missing"
_STORAGE_KINDS: Final = ("PersistentVolumeClaim", "PersistentVolume", "StorageClass", "CSINode")
_DEVICE_KINDS: Final = ("ResourceClaim", "ResourceClaimTemplate", "DeviceClass", "ResourceSlice")
_GROUP_KINDS: Final = ("PodGroup", "CompositePodGroup", "Workload")

OWNERS: Final = tuple(kind for kind, row in BUILT_IN_KINDS.items() if not row.revision_label)
"""Kinds of workloads that pods belong to."""


def missing_kinds(snapshot: Snapshot, exempt: Collection[str] = ()) -> list[str]:
    """Return a line for each referenced kind that the snapshot lacks, with its pod count and effect.

    Parameters
    ----------
    snapshot : Snapshot
    exempt : collection of str
        Kinds that are not missing although the snapshot has none of them.
    """
    spread = [pod for pod in snapshot.pending_pods if not pod.spec.topology_spread_constraints]
    # The owners by which default topology spreading groups pods.
    kinds = [kind for kind in OWNERS if BUILT_IN_KINDS[kind].has_replicas]
    consequence = "default topology spreading cannot group the pods"
    return [*_objects(snapshot, exempt), *_owners(snapshot, spread, kinds, exempt, consequence)]


def missing_kinds_for_pod(snapshot: Snapshot, key: str) -> list[str]:
    """Return a line for each kind that one pod names and the snapshot lacks, so that it cannot be placed."""
    single_pod = replace(snapshot, pods=tuple(pod for pod in snapshot.pods if pod.key == key))
    return list(_objects(single_pod, ("CSINode", "Namespace")))


def _objects(snapshot: Snapshot, exempt: Collection[str]) -> Iterator[str]:
    references = _PodReferences(snapshot)
    # Each kind, its objects in the input, whether a pod depends on it, and the effect of its absence.
    rows: tuple[tuple[str, Iterable[object], Callable[[Pod], bool], str], ...] = (
        ("PersistentVolumeClaim", snapshot.persistent_volume_claims, references.claims, _NOT_FOUND),
        ("PersistentVolume", snapshot.persistent_volumes, references.volumes, _NOT_FOUND),
        ("StorageClass", snapshot.storage_classes, references.storage_classes, _NOT_FOUND),
        ("CSINode", snapshot.csi_nodes, references.csi_drivers, "volume attachment limits are unknown"),
        ("ResourceClaim", snapshot.resource_claims, references.device_claims, _NOT_FOUND),
        ("ResourceClaimTemplate", snapshot.resource_claim_templates, references.templates, _NOT_FOUND),
        ("DeviceClass", snapshot.device_classes, references.devices, _NOT_FOUND),
        ("ResourceSlice", snapshot.resource_slices, references.devices, "no node offers a device"),
        ("PodGroup", snapshot.pod_groups, _in_group, _NOT_FOUND),
        ("CompositePodGroup", snapshot.composite_pod_groups, references.parents, _NOT_FOUND),
        ("Workload", snapshot.workloads, _in_workload, _NOT_FOUND),
        ("Namespace", snapshot.namespaces, selects_namespaces, "no namespaceSelector matches"),
    )
    for kind, objects, concerns, consequence in rows:
        if not objects and kind not in exempt and (n_pods := sum(map(concerns, references.candidates[kind]))):
            yield _line(kind, n_pods, consequence)


def missing_owners(snapshot: Snapshot, exempt: Collection[str] = ()) -> list[str]:
    """Return a line for each kind of workload that pods belong to and the snapshot lacks."""
    pods = [pod for pod in snapshot.pods if not pod.is_terminal]
    return list(_owners(snapshot, pods, OWNERS, exempt, "their templates and counts are unknown"))


def _owners(
    snapshot: Snapshot,
    pods: Iterable[Pod],
    kinds: Collection[str],
    exempt: Collection[str],
    consequence: str,
) -> Iterator[str]:
    owners = Counter(owner.kind for pod in pods if (owner := pod.metadata.controller) is not None)
    for kind in kinds:
        if owners[kind] and not workloads_in(snapshot, [kind]) and kind not in exempt:
            yield _line(kind, owners[kind], consequence)


def _line(kind: str, pods: int, consequence: str) -> str:
    subject = "1 pod depends" if pods == 1 else f"{pods} pods depend"
    plural = f"{kind}es" if kind.endswith("s") else f"{kind}s"
    add = f"add {dump.kubectl_resource_name(kind)} to `kubectl get`"
    return (
        f"{subject} on {plural}, of which the input has none, so {consequence}; "
        f"if the cluster has some, {add}"
    )


class _PodReferences:
    """Predicates on pods: whether each depends on a certain kind of object.

    Attributes
    ----------
    candidates : dict
        For each kind, the snapshot's unfinished pods that may depend on it.
    """

    def __init__(self, snapshot: Snapshot) -> None:
        self._snapshot = snapshot
        with_volumes, with_claims, in_groups, with_affinity = [], [], [], []
        for pod in snapshot.pods:
            spec = pod.spec
            if spec.volumes and _has_storage(pod) and not pod.is_terminal:
                with_volumes.append(pod)
            if (spec.resource_claims or pod.status.resource_claim_statuses) and not pod.is_terminal:
                with_claims.append(pod)
            if (spec.scheduling_group or spec.workload_ref) and not pod.is_terminal:
                in_groups.append(pod)
            if spec.affinity and not pod.is_terminal:
                with_affinity.append(pod)
        self.candidates: dict[str, list[Pod]] = {
            **dict.fromkeys(_STORAGE_KINDS, with_volumes),
            **dict.fromkeys(_DEVICE_KINDS, with_claims),
            **dict.fromkeys(_GROUP_KINDS, in_groups),
            "Namespace": with_affinity,
        }
        self._device_claims = {item.key: item for item in snapshot.resource_claims}
        self._templates = {item.key: item.spec.spec for item in snapshot.resource_claim_templates}
        # A release without composite groups ignores parent references.
        served = snapshot.feature_gates.known_to(snapshot.kube_version).enabled("CompositePodGroup")
        self._child_groups = {
            item.key for item in snapshot.pod_groups if served and item.spec.parent_composite_pod_group_name
        }

    @cached_property
    def _csi(self) -> set[str]:
        return {item.name for item in self._snapshot.persistent_volumes if item.spec.csi is not None}

    def claims(self, pod: Pod) -> bool:
        """Whether a pod names a claim."""
        return any(volume.persistent_volume_claim is not None for volume in pod.spec.volumes)

    def volumes(self, pod: Pod) -> bool:
        """Whether a pod has a claim that names its volume."""
        return any(claim.spec.volume_name for claim in self._claims_of(pod))

    def storage_classes(self, pod: Pod) -> bool:
        """Whether a pod has a claim that is not bound and names a class."""
        return any(
            claim.spec.storage_class_name for claim in self._claims_of(pod) if not claim.spec.volume_name
        )

    def csi_drivers(self, pod: Pod) -> bool:
        """Whether a pod waits for a node and has volumes of a CSI driver."""
        return not pod.spec.node_name and (
            any(volume.csi is not None for volume in pod.spec.volumes)
            or any(claim.spec.volume_name in self._csi for claim in self._claims_of(pod))
        )

    def device_claims(self, pod: Pod) -> bool:
        """Whether a pod names a ResourceClaim, or has one that was created for it."""
        generated = (item.resource_claim_name for item in pod.status.resource_claim_statuses)
        return any(generated) or any(item.resource_claim_name for item in pod.spec.resource_claims)

    def templates(self, pod: Pod) -> bool:
        """Whether a pod names a template from which no claim was made yet."""
        generated = {item.name for item in pod.status.resource_claim_statuses}
        return any(
            item.resource_claim_template_name and item.name not in generated
            for item in pod.spec.resource_claims
        )

    def devices(self, pod: Pod) -> bool:
        """Whether a pod has a claim, or a template of one, whose devices are still to be chosen."""
        return any(spec.devices.requests for spec in self._open_claims(pod))

    def parents(self, pod: Pod) -> bool:
        """Whether a pod's group names a parent, and the scheduler knows parents."""
        group = pod.spec.scheduling_group
        return group is not None and f"{pod.namespace}/{group.pod_group_name}" in self._child_groups

    def _claims_of(self, pod: Pod) -> Iterator[PersistentVolumeClaim]:
        for volume in pod.spec.volumes:
            source = volume.persistent_volume_claim
            if source is not None or volume.ephemeral is not None:
                name = source.claim_name if source is not None else f"{pod.name}-{volume.name}"
                if (claim := self._snapshot.volume_claims_by_key.get(f"{pod.namespace}/{name}")) is not None:
                    yield claim

    def _open_claims(self, pod: Pod) -> Iterator[ResourceClaimSpec]:
        generated = {item.name: item.resource_claim_name for item in pod.status.resource_claim_statuses}
        for item in pod.spec.resource_claims:
            if item.name == SHARE_CLAIM:  # its devices come from the nodes
                continue
            claim = item.resource_claim_name or generated.get(item.name)
            stored = self._device_claims.get(f"{pod.namespace}/{claim}")
            if stored is not None and stored.status.allocation is None:
                yield stored.spec
            template = self._templates.get(f"{pod.namespace}/{item.resource_claim_template_name}")
            if claim is None and template is not None:
                yield template


def _has_storage(pod: Pod) -> bool:
    return any(v.persistent_volume_claim or v.ephemeral or v.csi for v in pod.spec.volumes)


def _in_group(pod: Pod) -> bool:
    group = pod.spec.scheduling_group
    return group is not None and bool(group.pod_group_name)


def _in_workload(pod: Pod) -> bool:
    return pod.spec.workload_ref is not None
