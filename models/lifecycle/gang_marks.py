"""Recognise pods and workloads that request gangs or GPU shares from another system."""

from typing import Final

from ..kubernetes import coscheduling, gpu_sharing, kai_keys
from ..kubernetes.annotations import GANG_COUNTS, GANG_LEVELS, GANG_NAMES
from ..kubernetes.controllers import Deployment, Job, ReplicaSet, StatefulSet
from ..kubernetes.pod import Pod
from ..snapshot import Snapshot

# A mark is the key of a label or annotation that Kueue, Volcano, KAI or Coscheduling reads.
_MARKS: Final = frozenset((*GANG_NAMES, *GANG_LEVELS, *GANG_COUNTS, kai_keys.QUEUE, coscheduling.GROUP_LABEL))


def has_gang_marks(item: Pod | Job | Deployment | ReplicaSet | StatefulSet) -> bool:
    """Whether an object or its template has a gang system's label or annotation, or `spec.scheduling`."""
    if isinstance(item, Job) and item.spec.scheduling:
        return True
    parts = [item.metadata] if isinstance(item, Pod) else [item.metadata, item.spec.template.metadata]
    return any(not _MARKS.isdisjoint((*meta.labels, *meta.annotations)) for meta in parts)


def has_gpu_fraction(item: Pod | Job | Deployment | ReplicaSet | StatefulSet) -> bool:
    """Whether an object's pods request a fraction of a GPU from KAI."""
    keys = (item if isinstance(item, Pod) else item.spec.template).metadata.annotations
    return any(
        key in gpu_sharing.KAI_MARKS or gpu_sharing.KAI_CONTAINER_MEMORY.fullmatch(key) for key in keys
    )


def needs_cards(item: Pod | Job | Deployment | ReplicaSet | StatefulSet, snapshot: Snapshot) -> bool:
    """Whether an object's pods request GPUs in a cluster whose cards KAI, HAMi or Volcano shares."""
    if not any(each.name.endswith(gpu_sharing.DRIVER_SUFFIX) for each in snapshot.device_classes):
        return False
    spec = (item if isinstance(item, Pod) else item.spec.template).spec
    return has_gpu_fraction(item) or any(
        name in container.resources.limits or name in container.resources.requests
        for container in (*spec.init_containers, *spec.containers)
        for plugin in gpu_sharing.PLUGINS
        for name in (plugin.card_count, plugin.memory, plugin.percentage, plugin.cores)
    )
