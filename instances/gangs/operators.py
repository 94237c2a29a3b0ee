"""Translate operators' workloads, such as JobSets: create their missing pods, and group them as gangs.

A *unit* is one copy of a workload's pods. It becomes a gang if its kind needs all pods to start together.

A `kind_spec` is an entry in the table of known workload kinds, which says where their pods are described.
"""

from collections.abc import Iterator
from itertools import chain
from typing import Final

from ...models.kubernetes import kai, kueue, volcano
from ...models.kubernetes.custom_workloads import CustomWorkload
from ...models.kubernetes.workload_kinds import KindTable
from ...models.kubernetes.workload_units import workload_units
from ...models.lifecycle.owners import owner_key
from ..size_limits import MAX_PODS
from .gang import Gang
from .translation import PodDemand, Translation, annotation_or_label

# The labels that pods take over from their workload.
_INHERITED: Final = (kueue.QUEUE, kueue.PRIORITY_CLASS, kai.QUEUE, kai.PRIORITY_CLASS, volcano.QUEUE)


def create_pods(translation: Translation) -> None:
    """Create the pods of workloads that are not submitted yet, or wait in a Kueue queue."""
    snapshot = translation.snapshot
    workloads = [item for item in snapshot.custom_resources if isinstance(item, CustomWorkload)]
    if not workloads:
        return
    table = KindTable(snapshot.custom_resources)
    # A workload has started if it has pods, or owns a Job, a StatefulSet or a custom resource.
    started = {
        (unit.kind_spec.kind, unit.key) for unit in workload_units(snapshot.pods, snapshot.custom_resources)
    }
    started.update(map(owner_key, chain(snapshot.custom_resources, snapshot.jobs, snapshot.stateful_sets)))
    translation.create(
        demand
        for item in workloads
        if (item.kind, item.key) not in started and _is_waiting(item)
        for demand in _demands(translation, item, table)
    )


def translate(translation: Translation) -> None:
    """Add a gang for each unit that starts together, has pending pods and is in no other gang."""
    for unit in workload_units(translation.pods, translation.snapshot.custom_resources):
        pods = list(map(translation.current, unit.pods))
        ungrouped = not any(map(translation.is_grouped, pods))
        waiting = [pod for pod in pods if not pod.spec.node_name]
        if unit.kind_spec.starts_together and ungrouped and waiting and len(pods) > 1:
            # "Job" stands for any workload that is a gang without a gang scheduler. Being an operator's pod
            # says nothing about whether the pod's scheduler is modelled.
            translation.add("Job", Gang(unit.name, len(pods), pods), record_scheduler=False)
            translation.note(
                f"the pods of a {unit.kind_spec.kind} are placed together or not at all", waiting
            )


def _is_waiting(item: CustomWorkload) -> bool:
    """Whether a workload is suspended in a Kueue queue, or is a manifest that was never submitted."""
    if item.spec.dormant:  # it has finished, or runs in another cluster
        return False
    if item.metadata.deletion_timestamp or item.metadata.controller:
        return False
    if item.spec.suspend:
        return bool(annotation_or_label(item, kueue.QUEUE))
    return not item.metadata.uid  # the API server assigns the uid on submission


def _demands(translation: Translation, item: CustomWorkload, table: KindTable) -> Iterator[PodDemand]:
    """Yield the pods to create for a workload, one demand for each unit and set of equal pods."""
    kind_spec = table.row(item.kind, item.api_version)
    # `reduced_pod_sets` are the pod sets of one unit, in the form that is common to all kinds.
    pod_sets = [pod_set for pod_set in item.spec.reduced_pod_sets if pod_set.count]
    if kind_spec is None or not pod_sets:
        return
    total = item.spec.units * sum(pod_set.count for pod_set in pod_sets)
    if total > MAX_PODS:
        raise translation.error(item, "spec", f"has {total} pods; the limit is {MAX_PODS}")
    inherited = {key: value for key in _INHERITED if (value := annotation_or_label(item, key))}
    kind_has_several_units = bool(kind_spec.units)  # the path of the field with their number
    for number in range(item.spec.units):
        unit = f"{item.name}-{number}" if kind_has_several_units else item.name
        for pod_set in pod_sets:
            labels = inherited | {kind_spec.name_label: item.name, kind_spec.unit_label: str(number)}
            labels.pop("", None)  # the key is empty if the kind has no such label
            annotations = {}
            if kueue.QUEUE in inherited:
                labels |= {kueue.GROUP_NAME: unit, kueue.POD_SET: pod_set.name}
                if annotation_or_label(pod_set.template, kueue.SLICE_LEVEL):
                    size = annotation_or_label(pod_set.template, kueue.SLICE_SIZE) or str(pod_set.slice_size)
                    annotations[kueue.SLICE_SIZE] = size
            yield PodDemand(
                item, f"{unit}-{pod_set.name}", pod_set.template, pod_set.count, labels, annotations
            )
