"""The pods that a workload lacks or has too many of, for `--expand`, `what-if` and `simulate`.

A *place* is what a controller keeps one pod for: an ordinal, a node's name or a completion index. It is empty
if the pods are interchangeable.

Sources: kubernetes pkg/controller/{replicaset,statefulset,daemon,job}.
"""

from collections.abc import Collection, Container, Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import islice, repeat

from ..kubernetes.annotations import COMPLETION_INDEX
from ..kubernetes.controllers import DaemonSet, Job, PodOwner, StatefulSet
from ..kubernetes.custom_workloads import CustomWorkload
from ..kubernetes.features import FeatureGates
from ..kubernetes.label_selectors import int64
from ..kubernetes.node import Node
from ..kubernetes.pod import Pod, PodTemplateSpec
from .daemon_sets import daemon_spec, eligibility
from .daemons import target_node
from .jobs import desired_pods, job_labels, starts_pods, unfinished_indexes
from .owners import Owners, is_active, owner_key, with_metadata, with_replicas
from .surplus import deletion_rank, ordinal_of, ordinals_of


def place_of(item: PodOwner, pod: Pod) -> str:
    """Return the place of one of a workload's pods."""
    if isinstance(item, StatefulSet):
        return pod.name.removeprefix(f"{item.name}-")
    if isinstance(item, Job):
        return pod.metadata.annotations.get(COMPLETION_INDEX, "")
    return target_node(pod) if isinstance(item, DaemonSet) else ""


def ordinal_labels(name: str) -> dict[str, str]:
    """Return the labels that a StatefulSet gives the pod of a name."""
    return {
        "apps.kubernetes.io/pod-index": name.rpartition("-")[2],
        "statefulset.kubernetes.io/pod-name": name,
    }


def template_for(item: PodOwner, place: str, template: PodTemplateSpec | None = None) -> PodTemplateSpec:
    """Return a workload's template, or another one, with what its controller adds for a place."""
    template = template or item.spec.template or PodTemplateSpec()
    meta = template.metadata
    if isinstance(item, DaemonSet):
        return template.model_copy(update={"spec": daemon_spec(item, place)})
    if isinstance(item, StatefulSet):
        return with_metadata(template, labels=meta.labels | ordinal_labels(f"{item.name}-{place}"))
    if isinstance(item, Job):
        index = {COMPLETION_INDEX: place} if place else {}
        labels = meta.labels | job_labels(item) | index
        return with_metadata(template, labels=labels, annotations=meta.annotations | index)
    return template


def surplus_pods(item: PodOwner, pods: Sequence[Pod]) -> list[Pod]:
    """Return the pods that a workload deletes to reach its size, in that order; none for a DaemonSet."""
    if isinstance(item, DaemonSet):
        return []
    if isinstance(item, StatefulSet):  # it ignores a pod whose name has no ordinal
        ordinals = ordinals_of(item)
        condemned = (pod for pod in pods if ordinal_of(pod) >= 0 and ordinal_of(pod) not in ordinals)
        return sorted(condemned, key=ordinal_of, reverse=True)
    active = list(filter(is_active, pods))
    size = (
        desired_pods(item, item.status.succeeded, len(active))
        if isinstance(item, Job)
        else item.spec.replicas
    )
    return sorted(active, key=deletion_rank)[: len(active) - size] if len(active) > size else []


def surplus_units(
    owners: Owners, item: CustomWorkload, pods: Iterable[Pod]
) -> tuple[list[Pod], list[StatefulSet]]:
    """Return the pods beyond an operator's number of units, and their StatefulSets, scaled down.

    A StatefulSet that the workload itself owns has one pod of each unit; any other belongs to one unit.
    """
    surplus, sets = [], {}
    for pod in pods:
        row, key, number = owners.kinds.workload_unit_of(pod) or (None, "", "")
        if key == item.key and row is owners.kinds.row_of(item) and (int64(number) or 0) >= item.spec.units:
            surplus.append(pod)
            if isinstance(owner := owners.of(pod), StatefulSet):
                size = item.spec.units if owner_key(owner) == (item.kind, item.key) else 0
                sets[owner.key] = with_replicas(owner, size)
    return surplus, list(sets.values())


@dataclass(frozen=True)
class Vacancies:
    """Finds the places without a pod. `pod_keys` are those of all the cluster's pods."""

    owners: Owners
    pod_keys: Container[str]
    gates: FeatureGates

    def of(self, item: PodOwner, pods: Collection[Pod], nodes: Iterable[Node] = ()) -> Iterator[str]:
        """Yield the place of each pod that a workload with `pods` lacks. A DaemonSet considers `nodes`."""
        if isinstance(item, StatefulSet):
            return (str(k) for k in ordinals_of(item) if f"{item.key}-{k}" not in self.pod_keys)
        counted = list(filter(self.owners.holds_place, pods))
        if isinstance(item, DaemonSet):
            served = set(map(target_node, counted))
            unserved = (
                node for node in nodes if node.name not in served and not item.metadata.deletion_timestamp
            )
            return (node.name for node in unserved if eligibility(item, node, self.gates).should_schedule)
        if not isinstance(item, Job):
            return repeat("", item.spec.replicas - len(counted) if item.spec.template else 0)
        succeeded = [pod for pod in pods if pod.status.phase == "Succeeded"]
        desired = desired_pods(item, max(item.status.succeeded, len(succeeded)), len(counted))
        missing = max(desired - len(counted), 0) if starts_pods(item) else 0
        if item.spec.completion_mode != "Indexed":
            return repeat("", missing)
        used = {place_of(item, pod) for pod in (*succeeded, *counted)}
        indexes = map(str, unfinished_indexes(item))
        return islice((index for index in indexes if index not in used), missing)
