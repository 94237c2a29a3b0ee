"""Find the objects that govern a pod: its controllers, groups, queues and claims, and theirs in turn."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Final

from ..kubernetes import coscheduling, kai, kai_keys, kueue, kueue_keys, volcano, volcano_keys
from ..kubernetes.admission_policies import RuntimeClass
from ..kubernetes.kueue_queues import ClusterQueue, Cohort, LocalQueue, WorkloadPriorityClass
from ..kubernetes.meta import KubeObject
from ..kubernetes.pod import Pod
from ..kubernetes.resource_api import ResourceClaim, ResourceClaimTemplate
from ..kubernetes.scheduling import CompositePodGroup, PodGroup, PriorityClass, Workload
from ..kubernetes.storage import CSIDriver, PersistentVolume, PersistentVolumeClaim, StorageClass
from ..kubernetes.workload_kinds import KindTable
from ..lifecycle.owners import Owners, owner_key
from ..snapshot import Snapshot

_Reference = tuple[type[KubeObject], str | None]

# The labels and annotations whose value names an object.
_NAMING_KEYS: Final[dict[str, type[KubeObject]]] = {
    kueue_keys.QUEUE: LocalQueue,
    kueue_keys.PRIORITY_CLASS: WorkloadPriorityClass,
    **dict.fromkeys((kueue_keys.WORKLOAD, kueue_keys.PREBUILT, kueue_keys.GROUP_NAME), kueue.KueueWorkload),
    **dict.fromkeys(volcano_keys.GROUP_NAMES, volcano.VolcanoPodGroup),
    volcano_keys.QUEUE: volcano.VolcanoQueue,
    kai_keys.GROUP_NAME: kai.KaiPodGroup,
    kai_keys.QUEUE: kai.KaiQueue,
    kai_keys.TOPOLOGY: kai.KaiTopology,
    coscheduling.GROUP_LABEL: coscheduling.CoschedulingPodGroup,
}


class References:
    """The references among some objects of a snapshot."""

    def __init__(self, snapshot: Snapshot, objects: Sequence[KubeObject]) -> None:
        self._owners = Owners(snapshot)
        self._kinds = KindTable(snapshot.custom_resources)
        self._by_model = {(type(item), item.key): item for item in objects}
        self._by_kind = {(item.kind, item.key): item for item in objects}
        self._workloads_by_owner: dict[tuple[str, str], list[KubeObject]] = defaultdict(list)
        for item in objects:
            if isinstance(item, kueue.KueueWorkload):
                for owner in item.metadata.owner_references:
                    self._workloads_by_owner[owner.kind, f"{item.namespace}/{owner.name}"].append(item)

    def direct(self, item: KubeObject) -> list[KubeObject]:
        """Return the objects that govern an object directly."""
        targets = [
            self._owners.of(item) or self._by_kind.get(owner_key(item)),
            *self._workloads_by_owner.get((item.kind, item.key), ()),
            *self._workloads_by_owner.get(owner_key(item), ()),
        ]
        if isinstance(item, kueue.KueueWorkload):  # the other Workloads of its owner do not govern it
            del targets[1:]
        if isinstance(item, Pod) and (unit := self._kinds.workload_unit_of(item)):
            targets.append(self._by_kind.get((unit[0].kind, unit[1])))
        for model, name in _named_by(item):
            key = f"{item.namespace}/{name}" if model.namespaced else name or ""
            targets.append(self._by_model.get((model, key)))
        return [target for target in targets if target is not None]

    def reachable(self, start: KubeObject) -> list[KubeObject]:
        """Return an object and all objects that govern it."""
        objects, seen = [start], {id(start)}
        for item in objects:
            for target in self.direct(item):
                if id(target) not in seen:
                    seen.add(id(target))
                    objects.append(target)
        return objects


def _named_by(item: KubeObject) -> Iterator[_Reference]:
    """Yield the model and name of each object that an object's metadata or spec names."""
    for entries in (item.metadata.labels, item.metadata.annotations):
        yield from ((_NAMING_KEYS[key], name) for key, name in entries.items() if key in _NAMING_KEYS)
    match item:
        case Pod():
            yield from _named_by_pod(item)
        case PodGroup() | CompositePodGroup():
            yield CompositePodGroup, item.spec.parent_composite_pod_group_name
            yield PriorityClass, item.spec.priority_class_name
        case PersistentVolumeClaim():
            yield PersistentVolume, item.spec.volume_name
            if not item.spec.volume_name:
                yield StorageClass, item.spec.storage_class_name
        case PersistentVolume() if item.spec.csi:
            yield CSIDriver, item.spec.csi.driver
        case StorageClass():
            yield CSIDriver, item.provisioner
        case kueue.KueueWorkload():
            yield LocalQueue, item.spec.queue_name
            yield ClusterQueue, item.status.admission.cluster_queue if item.status.admission else None
        case LocalQueue():
            yield ClusterQueue, item.spec.cluster_queue
        case ClusterQueue():
            yield Cohort, item.spec.cohort_name
            for group in item.spec.resource_groups:
                yield from ((kueue.ResourceFlavor, flavor.name) for flavor in group.flavors)
        case Cohort():
            yield Cohort, item.spec.parent_name
        case kueue.ResourceFlavor():
            yield kueue.KueueTopology, item.spec.topology_name
        case volcano.VolcanoJob() | volcano.VolcanoPodGroup():
            yield volcano.VolcanoQueue, item.spec.queue or volcano_keys.DEFAULT_QUEUE
        case volcano.VolcanoQueue():
            yield volcano.VolcanoQueue, item.spec.parent
        case kai.KaiPodGroup():
            yield kai.KaiQueue, item.spec.queue
            for part in (item.spec, *item.spec.sub_groups):
                yield kai.KaiTopology, part.topology_constraint.topology
        case kai.KaiQueue():
            yield kai.KaiQueue, item.spec.parent_queue


def _named_by_pod(pod: Pod) -> Iterator[_Reference]:
    spec, keys = pod.spec, {*pod.metadata.labels, *pod.metadata.annotations}
    if spec.scheduler_name == volcano_keys.SCHEDULER and keys.isdisjoint(
        (volcano_keys.QUEUE, *volcano_keys.GROUP_NAMES)
    ):
        yield volcano.VolcanoQueue, volcano_keys.DEFAULT_QUEUE
    yield PriorityClass, spec.priority_class_name
    yield RuntimeClass, spec.runtime_class_name
    if spec.scheduling_group:
        yield PodGroup, spec.scheduling_group.pod_group_name
    if spec.workload_ref:
        yield Workload, spec.workload_ref.name
    for entry in spec.resource_claims:
        yield ResourceClaim, entry.resource_claim_name
        yield ResourceClaimTemplate, entry.resource_claim_template_name
    yield from ((ResourceClaim, status.resource_claim_name) for status in pod.status.resource_claim_statuses)
    for volume in spec.volumes:
        if volume.persistent_volume_claim:
            yield PersistentVolumeClaim, volume.persistent_volume_claim.claim_name
        elif volume.ephemeral:
            yield PersistentVolumeClaim, f"{pod.name}-{volume.name}"
        elif volume.csi:
            yield CSIDriver, volume.csi.driver
