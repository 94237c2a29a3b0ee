"""Decide whether a snapshot needs translating, so that other rounds need not import the adapters."""

from itertools import chain
from typing import TYPE_CHECKING, Final

from ...models.kubernetes import coscheduling, gpu_sharing, kai_keys, kueue_keys, volcano_keys
from ...models.kubernetes.annotations import EXCLUSIVE_LEVELS, GANG_COUNTS, GANG_LEVELS, GANG_NAMES
from ...models.kubernetes.workload_units import workload_units
from ...models.snapshot import Snapshot

if TYPE_CHECKING:
    from ...models.kubernetes.controllers import Deployment, Job, StatefulSet

# The labels and annotations on which an adapter acts even without any custom resource.
_MARKS: Final = frozenset(
    (
        *GANG_NAMES,
        *GANG_LEVELS,
        *GANG_COUNTS,
        *EXCLUSIVE_LEVELS,
        kueue_keys.SLICE_LAYERS,
        kai_keys.QUEUE,
        coscheduling.GROUP_LABEL,
        *gpu_sharing.KAI_MARKS,
        *(plugin.cards_annotation for plugin in gpu_sharing.PLUGINS),
    )
)


def has_other_systems(snapshot: Snapshot) -> bool:
    """Whether `translate.translated` may change a snapshot that was just read."""
    workloads: list[Job | Deployment | StatefulSet]
    workloads = [*snapshot.jobs, *snapshot.deployments, *snapshot.stateful_sets]
    templates = (item.spec.template for item in workloads)
    keys: set[str] = set()
    for item in chain(snapshot.pods, snapshot.nodes, workloads, templates):
        keys.update(item.metadata.labels, item.metadata.annotations)
    return bool(
        snapshot.custom_resources
        or not keys.isdisjoint(_MARKS)
        or any(map(gpu_sharing.KAI_CONTAINER_MEMORY.fullmatch, keys))
        or any(item.name.endswith(gpu_sharing.DRIVER_SUFFIX) for item in snapshot.device_classes)
        or any(job.spec.scheduling for job in snapshot.jobs)
        or any(group.spec.translated_from for group in snapshot.pod_groups)
        or any(
            pod.spec.queueing or pod.spec.scheduler_name == volcano_keys.SCHEDULER for pod in snapshot.pods
        )
        or workload_units(snapshot.pods, ())
    )
