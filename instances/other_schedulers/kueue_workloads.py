"""Find Kueue's Workloads and their pods, and derive Workloads for Jobs and plain pods that have none.

A *Workload* is Kueue's record of a job, and consists of *pod sets* of equal pods. An *elastic* job can be
resized, and gets a new Workload (a *workload slice*) for each size. The `kueue.SLICE_…` annotations are about
something else: *topology slices*, subsets of a pod set that must share a rack or other domain.

`workloads_with_pods` is the entry point; `Translation` explains `create`, `keep_pending` and `caveat`.
"""

from collections.abc import Iterator, Mapping
from datetime import UTC, datetime

import orjson
from pydantic import ValidationError

from ...models.kubernetes import kueue_keys
from ...models.kubernetes.controllers import Job
from ...models.kubernetes.kueue import KueueWorkload, KueueWorkloadSpec, PodSet, TopologyRequest
from ...models.kubernetes.label_selectors import int64
from ...models.kubernetes.meta import KubeObject
from ...models.kubernetes.pod import Pod, PodTemplateSpec
from ...models.kubernetes.requests import pod_requests
from ...models.lifecycle.jobs import job_labels
from ...models.lifecycle.owners import Owners, owner_key
from ...models.validation.reading import first_error
from .translation import PodDemand, Translation, annotation_or_label, group_pods_by

Members = Mapping[str, list[Pod]]
"""Pods by the name of their pod set."""
_EPOCH = datetime.fromtimestamp(0, UTC)
# The labels and annotations that show that Kueue manages a pod template, or a pod.
_MARKS = (
    kueue_keys.QUEUE,
    kueue_keys.REQUIRED,
    kueue_keys.PREFERRED,
    kueue_keys.SLICE_LEVEL,
    kueue_keys.SLICE_LAYERS,
)
_POD_MARKS = frozenset((*_MARKS, kueue_keys.GROUP_NAME, kueue_keys.WORKLOAD))


def workloads_with_pods(translation: Translation) -> Iterator[tuple[KueueWorkload, Members]]:
    """Yield each active Workload with its pods, creating those of queued jobs."""
    index = _WorkloadIndex(translation)
    if not index.workloads:
        yield from _workloads_of_plain_pods(translation, translation.pods)
        return
    active = {key: item for key, item in index.workloads.items() if is_active(item)}
    pods = group_pods_by(translation.pods, index.workload_of)
    translation.create(
        demand for key, item in active.items() for demand in index.demands(key, item, pods[key])
    )
    pods = group_pods_by(translation.pods, index.workload_of)  # again, with the new pods; "" has all others
    for key, item in active.items():
        members = _pods_by_set(item, pods[key])
        translation.caveat(
            "not modelled: the gang of pods that match no pod set of their Kueue Workload", members[""]
        )
        yield item, members
    yield from _workloads_of_plain_pods(translation, pods[""])


def desired_pod_count(workload: KueueWorkload, pod_set: PodSet) -> int:
    """Return how many pods a pod set still runs at once."""
    status = workload.status
    admitted = status.admission.pod_set_assignments if status.admission else ()
    total = next((item.count for item in admitted if item.name == pod_set.name and item.count), pod_set.count)
    is_elastic = annotation_or_label(workload, kueue_keys.WORKLOAD_SLICE_NAME)
    if is_elastic:  # it may grow beyond its admission
        total = pod_set.count
    finished = sum(item.count or 0 for item in status.reclaimable_pods if item.name == pod_set.name)
    return max(min(total, pod_set.count - finished), 0)


def annotated_topology_request(
    translation: Translation, source: KubeObject, template: PodTemplateSpec | Pod
) -> TopologyRequest:
    """Read the topology annotations of a pod or template."""
    get = template.metadata.annotations.get
    size_text = get(kueue_keys.SLICE_SIZE)
    size = int64(size_text or "")
    try:
        return TopologyRequest.model_validate(
            {
                "required": get(kueue_keys.REQUIRED),
                "preferred": get(kueue_keys.PREFERRED),
                "unconstrained": {"true": True, "false": False}.get(get(kueue_keys.UNCONSTRAINED, "")),
                "podSetGroupName": get(kueue_keys.SET_GROUP),
                "podSetSliceRequiredTopology": get(kueue_keys.SLICE_LEVEL),
                "podSetSliceSize": size_text if size is None else size,  # validation reports bad text
                "podsetSliceRequiredTopologyConstraints": orjson.loads(get(kueue_keys.SLICE_LAYERS, "[]")),
            }
        )
    except orjson.JSONDecodeError:
        raise translation.error(
            source, f"annotations[{kueue_keys.SLICE_LAYERS}]", "must be a JSON list"
        ) from None
    except ValidationError as invalid:
        field, message = first_error(invalid)
        # Only two annotations can be invalid: the layers and the size.
        key = kueue_keys.SLICE_LAYERS if "TopologyConstraints" in field else kueue_keys.SLICE_SIZE
        raise translation.error(source, f"annotations[{key}]", message) from None


def _is_finished(item: KueueWorkload | Job) -> bool:
    return any(
        c.type in ("Finished", "Complete", "Failed") and c.status == "True" for c in item.status.conditions
    )


def _is_queued(job: Job, pods: list[Pod]) -> bool:
    """Whether a Job is suspended, or is a manifest that Kueue's webhook suspends on creation."""
    created = job.metadata.uid or job.metadata.creation_timestamp or job.status.active or pods
    return bool(job.spec.suspend or (annotation_or_label(job, kueue_keys.QUEUE) and not created))


def is_active(item: KueueWorkload) -> bool:
    """Whether a Workload is unfinished, not being deleted, and not sent to another cluster.

    A deactivated one counts: it waits until it is activated again.
    """
    return not (_is_finished(item) or item.status.cluster_name or item.metadata.deletion_timestamp)


def _merged_slices(workloads: list[KueueWorkload]) -> tuple[dict[str, KueueWorkload], dict[str, str]]:
    """Merge the successive Workloads (slices) of each elastic job into one.

    The result has the newest size and the current admission. Also return a map from old keys to merged ones.
    """
    merged: dict[str, KueueWorkload] = {}
    aliases: dict[str, str] = {}
    slices: dict[str, list[KueueWorkload]] = {}
    for item in workloads:
        first_slice_name = annotation_or_label(item, kueue_keys.WORKLOAD_SLICE_NAME) or item.name
        slices.setdefault(f"{item.namespace}/{first_slice_name}", []).append(item)
    for first_slice_key, items in slices.items():
        active = list(filter(is_active, items)) or items
        newest = max(  # a slice that awaits admission is newer than the admitted one
            active, key=lambda item: (not item.status.admission, item.metadata.creation_timestamp or _EPOCH)
        )
        admitted = next((item for item in (newest, *active) if item.status.admission), newest)
        merged[newest.key] = newest.model_copy(update={"status": admitted.status})
        aliases |= dict.fromkeys((first_slice_key, *(item.key for item in items)), newest.key)
    return merged, aliases


class _WorkloadIndex:
    """The Workloads by key, with a lookup of the Workload to which a pod or Job belongs.

    The key is `namespace/name` for a Workload of the input, and `Job namespace/name` for one that is derived
    from a Job.
    """

    def __init__(self, translation: Translation) -> None:
        self._translation = translation
        # MultiKueue runs these Jobs in other clusters.
        remote_jobs = {
            ("Job", job.key)
            for job in translation.snapshot.jobs
            if job.spec.managed_by == kueue_keys.MULTI_KUEUE
        }
        local_workloads = [
            item for item in translation.objects(KueueWorkload).values() if owner_key(item) not in remote_jobs
        ]
        self.workloads, self._merged_keys = _merged_slices(local_workloads)
        # Active Workloads are sorted last, so that they win if an owner has several.
        self._workload_by_owner = {
            (owner.kind, f"{item.namespace}/{owner.name}"): item.key
            for item in sorted(self.workloads.values(), key=is_active)
            for owner in item.metadata.owner_references
        }
        self._jobs: dict[str, Job] = {}  # by Workload key, the Job that directly owns the Workload's pods
        for job in translation.snapshot.jobs:
            if ("Job", job.key) not in remote_jobs:
                self._add_job(job)

    def _add_job(self, job: Job) -> None:
        """Link a Job to its Workload. If Kueue manages the Job but the input has no Workload, derive one."""
        key = self.workload_of(job)
        if not key:
            is_managed = annotation_or_label(job, kueue_keys.QUEUE) or annotation_or_label(
                job.spec.template, *_MARKS
            )
            if not is_managed or _is_finished(job):
                return
            key = f"Job {job.key}"
            self.workloads[key] = self._derive_workload(job)
        self._workload_by_owner["Job", job.key] = key
        is_child_job = owner_key(job) in self._workload_by_owner  # such as one Job of a JobSet
        if not is_child_job:
            self._jobs[key] = job

    def workload_of(self, item: Pod | Job) -> str:
        """Return the key of the Workload that an object names or belongs to; empty if there is none."""
        name = annotation_or_label(item, kueue_keys.WORKLOAD, kueue_keys.PREBUILT, kueue_keys.GROUP_NAME)
        key = f"{item.namespace}/{name}"
        key = self._merged_keys.get(key, key)
        if key in self.workloads:
            return key
        return self._workload_by_owner.get((item.kind, item.key)) or self._workload_by_owner.get(
            owner_key(item), ""
        )

    def _derive_workload(self, job: Job) -> KueueWorkload:
        """Return the Workload that Kueue would create for a Job."""
        count = 1 if job.spec.parallelism is None else job.spec.parallelism
        if job.spec.completions is not None:
            count = max(min(count, job.spec.completions - job.status.succeeded), 0)
        pod_set = PodSet(
            template=job.spec.template,
            count=count,
            min_count=min(self._translation.read_count(job, kueue_keys.MIN_PARALLELISM) or count, count),
            topology_request=annotated_topology_request(self._translation, job, job.spec.template),
        )
        spec = KueueWorkloadSpec(pod_sets=(pod_set,), queue_name=annotation_or_label(job, kueue_keys.QUEUE))
        return KueueWorkload(metadata=job.metadata, spec=spec)

    def demands(self, key: str, workload: KueueWorkload, pods: list[Pod]) -> Iterator[PodDemand]:
        """Yield the pods to create for a Workload whose job has not started."""
        job = self._jobs.get(key)
        is_derived = key != workload.key
        if workload.status.admission and pods:
            return  # it is admitted, and its controller is creating the pods
        if is_derived and job and not _is_queued(job, pods):
            return  # no Workload records an admission, but the Job has started
        if any(owner.kind == "Pod" for owner in workload.metadata.owner_references) and pods:
            return  # it consists of plain pods, which no controller adds to
        members = _pods_by_set(workload, pods)
        owner = job or workload
        for item in workload.spec.pod_sets:
            prefix = owner.name if len(workload.spec.pod_sets) == 1 else f"{owner.name}-{item.name}"
            labels = {kueue_keys.POD_SET: item.name} | (job_labels(job) if job else {})
            missing = desired_pod_count(workload, item) - len(members[item.name])
            yield PodDemand(
                owner=owner,
                prefix=prefix,
                template=item.template,
                replicas=missing,
                labels=labels,
                annotations={} if is_derived else {kueue_keys.WORKLOAD: workload.name},
            )


def _pods_by_set(workload: KueueWorkload, pods: list[Pod]) -> Members:
    """Group a Workload's pods by pod set; those that match none are under the empty name."""
    names = [item.name for item in workload.spec.pod_sets]

    def pod_set(pod: Pod) -> str:
        labels = (annotation_or_label(pod, key) for key in (*kueue_keys.POD_SET_LABELS, kueue_keys.ROLE_HASH))
        return names[0] if len(names) == 1 else next((name for name in labels if name in names), "")

    return group_pods_by(pods, pod_set)


def _workloads_of_plain_pods(
    translation: Translation, pods: list[Pod]
) -> Iterator[tuple[KueueWorkload, Members]]:
    """Derive Workloads for pods that have none, from their labels and annotations."""
    snapshot = translation.snapshot
    any_owner_has_queue_label = any(
        annotation_or_label(item, kueue_keys.QUEUE)
        for item in (*snapshot.deployments, *snapshot.stateful_sets)
    )
    if not any_owner_has_queue_label and _POD_MARKS.isdisjoint(translation.metadata_keys):
        return
    owners = Owners(snapshot) if any_owner_has_queue_label else None
    managed = (pod for pod in pods if _is_managed(pod, owners))
    for (_, name), members in group_pods_by(managed, _workload_name).items():
        started = any(pod.spec.node_name for pod in members)
        total = translation.read_count(members[0], kueue_keys.GROUP_TOTAL) or 0
        if len(members) < total and not started:
            translation.keep_pending(f"the gang has fewer pods than {kueue_keys.GROUP_TOTAL}", members)
        else:
            yield _workload_of_pods(translation, name, members, owners)


def _is_managed(pod: Pod, owners: Owners | None) -> bool:
    """Whether Kueue manages a pod, by the pod's own labels and annotations or by its owner's queue label."""
    if _POD_MARKS.intersection(pod.metadata.labels) or _POD_MARKS.intersection(pod.metadata.annotations):
        return True
    return owners is not None and bool(_inherited_label(pod, kueue_keys.QUEUE, owners))


def _inherited_label(pod: Pod, key: str, owners: Owners | None) -> str:
    """Return a pod's label or, given `owners`, the one that Kueue's webhook copies from its top owner."""
    own_value = annotation_or_label(pod, key)
    if own_value or owners is None:
        return own_value
    owner = owners.top(pod)
    return annotation_or_label(owner, key) if owner else ""  # for a ReplicaSet, its Deployment


def _workload_name(pod: Pod) -> tuple[str, str]:
    """Return the namespace and name of the Workload that a pod belongs in."""
    owner = pod.metadata.controller
    # Kueue admits each pod of a Deployment on its own.
    default = owner.name if owner and owner.kind != "ReplicaSet" else pod.name
    return pod.namespace, annotation_or_label(pod, kueue_keys.GROUP_NAME, kueue_keys.WORKLOAD) or default


def _workload_of_pods(
    translation: Translation, name: str, pods: list[Pod], owners: Owners | None
) -> tuple[KueueWorkload, Members]:
    """Return a Workload with one pod set for each group of equal pods, and those groups."""

    def pod_set_key(pod: Pod) -> tuple[object, ...]:
        label = annotation_or_label(pod, *kueue_keys.POD_SET_LABELS, kueue_keys.ROLE_HASH)
        label_or_requests = label or frozenset(pod_requests(pod).items())
        return label_or_requests, annotated_topology_request(translation, pod, pod)

    members = {str(k): group for k, group in enumerate(group_pods_by(pods, pod_set_key).values())}
    pod_sets = tuple(
        PodSet(name=set_name, count=len(group), template=PodTemplateSpec(metadata=group[0].metadata))
        for set_name, group in members.items()
    )
    first = pods[0]
    spec = KueueWorkloadSpec(pod_sets=pod_sets, queue_name=_inherited_label(first, kueue_keys.QUEUE, owners))
    priority_class = _inherited_label(first, kueue_keys.PRIORITY_CLASS, owners)
    labels = first.metadata.labels | {kueue_keys.PRIORITY_CLASS: priority_class}
    gates = max(_inherited_label(pod, kueue_keys.GATED_BY, owners) for pod in pods)
    annotations = first.metadata.annotations | {kueue_keys.GATED_BY: gates}
    metadata = first.metadata.model_copy(update={"name": name, "labels": labels, "annotations": annotations})
    return KueueWorkload(metadata=metadata, spec=spec), members
