"""Create the missing pods of controllers, as the controller manager would (`--expand`).

Deployments, ReplicaSets, StatefulSets and Jobs get the pods that are missing; a DaemonSet's pods depend on
the nodes and are left to the input. A pod's name is the controller's name and a counter, so that runs are
repeatable. All missing pods are pending at once, also those of a StatefulSet that would start them one by
one.

Sources: kubernetes pkg/controller/{deployment,replicaset,statefulset,job}.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from itertools import chain, count, islice

from ..models.errors import InputError
from ..models.kubernetes.annotations import COMPLETION_INDEX, REVISION
from ..models.kubernetes.controllers import Deployment, Job, ReplicaSet, ReplicaSetSpec, StatefulSet
from ..models.kubernetes.label_index import LabelIndex
from ..models.kubernetes.label_selectors import LabelSelector, int64
from ..models.kubernetes.meta import KubeObject
from ..models.kubernetes.pod import Pod
from ..models.lifecycle.jobs import job_labels, starts_pods, waits_for_termination
from ..models.lifecycle.missing_claims import pods_lacking_claims
from ..models.lifecycle.owners import owned_by
from ..models.lifecycle.pod_factory import from_template
from ..models.snapshot import Snapshot
from ..models.validation import object_errors
from .parsing.objects import Objects, first_few
from .size_limits import MAX_PODS

EXPAND_HINT = "use --expand (expand=True in Python) to create their pods"


def expand_controllers(objects: Objects) -> None:
    """Add to an input the pods that its controllers lack; StatefulSets, with fixed names, go first.

    Raises
    ------
    InputError
        If they would be more than a cluster can hold.
    """
    pods = _PodCounts(objects)
    expansions: list[_Expansion] = []
    total = 0
    for expansion in chain(
        (_of_stateful_set(objects, file, item) for file, item in objects.with_files(StatefulSet)),
        (_of_deployment(objects, pods, file, item) for file, item in objects.with_files(Deployment)),
        (_of_replica_set(objects, pods, file, item) for file, item in objects.with_files(ReplicaSet)),
        (_of_job(objects, pods, file, item) for file, item in objects.with_files(Job)),
    ):
        total += max(0, expansion.missing)
        if total > MAX_PODS:
            message = f"would bring --expand to {total} pods; the limit is {MAX_PODS}"
            raise InputError(
                expansion.file, f"{expansion.owner.kind} {expansion.owner.key}", expansion.field, message
            )
        expansions.append(expansion)
    for expansion in expansions:
        # The pods of an invalid template would be rejected.
        if expansion.missing > 0 and not any(object_errors(expansion.owner)):
            expansion.create(expansion.missing)


def expand_workload(objects: Objects, item: KubeObject) -> None:
    """Add the pods that one workload of an input lacks. The caller limits their number."""
    expansion = _expansion(objects, _PodCounts(objects), item)
    if expansion.missing > 0:
        expansion.create(expansion.missing)


def unexpanded_notes(objects: Objects, existing: Iterable[Pod]) -> list[str]:
    """Return a note if workloads should have pods but own none of the existing ones."""
    workloads = (*objects.of(Deployment), *objects.of(StatefulSet), *objects.of(ReplicaSet), *objects.of(Job))
    if not workloads:
        return []
    # The controllers that have pods. Pods come first, so that a ReplicaSet with pods adds its Deployment.
    owners: set[tuple[str, str, str]] = set()
    for item in (*existing, *objects.of(ReplicaSet)):
        owner = item.metadata.controller
        if owner and (isinstance(item, Pod) or (item.namespace, item.kind, item.name) in owners):
            owners.add((item.namespace, owner.kind, owner.name))
    pods = _PodCounts(objects)
    names = [
        f"{workload.kind} {workload.key}"
        for workload in workloads
        if (workload.namespace, workload.kind, workload.name) not in owners
        and _expansion(objects, pods, workload).missing > 0
    ]
    return (
        [f"the input lacks the pods of these workloads: {first_few(names)}; {EXPAND_HINT}"] if names else []
    )


def missing_claim_notes(snapshot: Snapshot) -> list[str]:
    """Return a note if pending pods wait for claims that a controller would create."""
    names = [pod.key for pod in pods_lacking_claims(snapshot)]
    hint = "use --expand (expand=True in Python) to create them"
    return (
        [f"the input lacks the generated claims of these pods: {first_few(names)}; {hint}"] if names else []
    )


def _expansion(objects: Objects, pods: "_PodCounts", item: KubeObject) -> "_Expansion":
    if isinstance(item, StatefulSet):
        return _of_stateful_set(objects, "", item)
    if isinstance(item, Deployment):
        return _of_deployment(objects, pods, "", item)
    if isinstance(item, ReplicaSet):
        return _of_replica_set(objects, pods, "", item)
    if isinstance(item, Job):
        return _of_job(objects, pods, "", item)
    raise TypeError(item.kind)


@dataclass(frozen=True)
class _Expansion:
    """How many pods a controller lacks, and the function that adds that number of pods to the input.

    `missing` is negative if there is a surplus. `file` and `field` locate the replica count, for errors.
    """

    file: str
    owner: KubeObject
    field: str
    missing: int
    create: Callable[[int], None]


class _PodCounts:
    """The pods of an input by controller, as its controllers count them."""

    def __init__(self, objects: Objects) -> None:
        self._objects = objects
        # Controllers are identified by (namespace, kind, name). An orphan is a pod without one.
        self._active: Counter[tuple[str, str, str]] = Counter()
        self._succeeded: Counter[tuple[str, str, str]] = Counter()
        self._terminating: Counter[tuple[str, str, str]] = Counter()
        orphans: list[tuple[str, Mapping[str, str]]] = []
        self._indexes: dict[tuple[str, str, str], set[str]] = {}
        self.replica_sets: dict[str, list[ReplicaSet]] = {}
        for item in objects.of(ReplicaSet):
            if (owner := item.metadata.controller) and owner.kind == "Deployment":
                self.replica_sets.setdefault(f"{item.namespace}/{owner.name}", []).append(item)
        for pod in objects.of(Pod):
            owner = pod.metadata.controller
            key = (pod.namespace, owner.kind, owner.name) if owner else (pod.namespace, "", "")
            is_live = not (pod.is_terminal or pod.is_terminating)
            has_succeeded = pod.status.phase == "Succeeded"
            if has_succeeded:
                self._succeeded[key] += 1
            elif is_live and owner is None:
                orphans.append((pod.namespace, pod.metadata.labels))
            elif is_live:
                self._active[key] += 1
            elif not pod.is_terminal:
                self._terminating[key] += 1
            if is_live or has_succeeded:  # the index of a failed or terminating pod is free again
                self._indexes.setdefault(key, set()).add(pod.metadata.annotations.get(COMPLETION_INDEX, ""))
        self._orphans = LabelIndex(orphans)
        self._of_lost_replica_sets: Counter[str] = Counter()  # by the key of their Deployment
        for (namespace, kind, name), number in self._active.items():
            if kind == "ReplicaSet" and not objects.has(kind, f"{namespace}/{name}"):
                deployment, _, _ = name.rpartition("-")  # it is named <deployment>-<hash>
                self._of_lost_replica_sets[f"{namespace}/{deployment}"] += number

    def active(self, owner: KubeObject, selector: LabelSelector | None) -> int:
        """Return how many pods count for a controller: its own, and those without one that it would adopt."""
        controlled = self._active[owner.namespace, owner.kind, owner.name]
        if selector is None:
            return controlled
        return controlled + len(self._orphans.select((owner.namespace,), selector.compiled))

    def of_lost_replica_sets(self, deployment: Deployment) -> int:
        """Count the pods of a Deployment's ReplicaSets that are missing from the input."""
        return self._of_lost_replica_sets[deployment.key]

    def succeeded(self, owner: KubeObject) -> int:
        """Return how many pods of a controller have succeeded."""
        return self._succeeded[owner.namespace, owner.kind, owner.name]

    def terminating(self, owner: KubeObject) -> int:
        """Return how many pods of a controller are being deleted and have not ended."""
        return self._terminating[owner.namespace, owner.kind, owner.name]

    def indexes(self, owner: KubeObject) -> set[str]:
        """Return the completion indexes that pods of a Job have taken."""
        return self._indexes.get((owner.namespace, owner.kind, owner.name), set())

    def new_names(self, owner: KubeObject, number: int) -> Iterator[str]:
        """Yield unused names for new pods."""
        for index in count():
            if number <= 0:
                return
            name = f"{owner.name}-{index}"
            if not self._objects.has("Pod", f"{owner.namespace}/{name}"):
                number -= 1
                yield name


def _of_replica_set(objects: Objects, pods: _PodCounts, file: str, item: ReplicaSet) -> _Expansion:
    """Count a ReplicaSet's missing pods; none if its controller is in the input and counts them itself."""
    owner = item.metadata.controller
    owned = owner is not None and objects.has(owner.kind, f"{item.namespace}/{owner.name}")
    missing = 0 if owned else item.spec.replicas - pods.active(item, item.spec.selector)

    def create(number: int) -> None:
        for name in pods.new_names(item, number):
            objects.include(file, from_template(item, item.spec.template, name))

    return _Expansion(file, item, "spec.replicas", missing, create)


def _of_deployment(objects: Objects, pods: _PodCounts, file: str, deployment: Deployment) -> _Expansion:
    """Give the missing pods to a Deployment's newest ReplicaSet, which is created if there is none."""
    owned = pods.replica_sets.get(deployment.key, [])
    missing = deployment.spec.replicas - pods.of_lost_replica_sets(deployment)
    missing -= sum(pods.active(item, None) for item in owned)
    missing -= pods.active(deployment, deployment.spec.selector)
    in_rollout = sum(item.spec.replicas > 0 for item in owned) > 1
    if in_rollout:  # the newest ReplicaSet gets all its replicas, even beyond the Deployment's count
        current = max(owned, key=_revision)
        missing = max(missing, current.spec.replicas - pods.active(current, None))

    def create(number: int) -> None:
        newest = max(owned, key=_revision) if owned else _first_replica_set(deployment)
        if not owned and not objects.has("ReplicaSet", newest.key):
            objects.include(file, newest)
        # A paused Deployment does not roll out its template, so its ReplicaSet keeps using the earlier one.
        template = (newest if deployment.spec.paused else deployment).spec.template
        # Only the ReplicaSet's template has pod-template-hash, which its selector requires.
        labels = newest.spec.template.metadata.labels | template.metadata.labels
        for name in pods.new_names(deployment, number):
            objects.include(file, from_template(newest, template, name, labels))

    return _Expansion(file, deployment, "spec.replicas", missing, create)


def _first_replica_set(deployment: Deployment) -> ReplicaSet:
    spec = deployment.spec
    meta = owned_by(deployment, deployment.name, spec.template.metadata.labels, "ReplicaSet")
    return ReplicaSet(
        metadata=meta.model_copy(update={"creation_timestamp": deployment.metadata.creation_timestamp}),
        spec=ReplicaSetSpec(replicas=spec.replicas, selector=spec.selector, template=spec.template),
    )


def _revision(item: ReplicaSet) -> int:
    text = item.metadata.annotations.get(REVISION, "")
    return int64(text) or 0


def _of_stateful_set(objects: Objects, file: str, stateful_set: StatefulSet) -> _Expansion:
    """Count the ordinals of a StatefulSet that have no pod."""
    spec, prefix = stateful_set.spec, f"{stateful_set.key}-"
    start = spec.ordinals.start if spec.ordinals is not None else 0
    ordinals = range(start, start + spec.replicas)
    existing = 0
    if not _exceeds_limit(objects, spec.replicas):  # otherwise the ordinals could take too long to test
        existing = sum(objects.has("Pod", f"{prefix}{ordinal}") for ordinal in ordinals)

    def create(number: int) -> None:
        for ordinal in ordinals:
            if not objects.has("Pod", f"{prefix}{ordinal}"):
                _include_ordinal(objects, file, stateful_set, ordinal)

    return _Expansion(file, stateful_set, "spec.replicas", spec.replicas - existing, create)


def _exceeds_limit(objects: Objects, replicas: int) -> bool:
    """Whether a workload lacks more than `MAX_PODS` pods, even if it owns every pod of the input."""
    if replicas <= MAX_PODS:  # the usual case, which need not list the pods
        return False
    return replicas - len(objects.of(Pod)) > MAX_PODS


def _include_ordinal(objects: Objects, file: str, stateful_set: StatefulSet, ordinal: int) -> None:
    """Add one pod of a StatefulSet; the pod factory adds its claims."""
    name = f"{stateful_set.name}-{ordinal}"
    labels = {
        "apps.kubernetes.io/pod-index": str(ordinal),
        "statefulset.kubernetes.io/pod-name": name,
    }
    objects.include(file, from_template(stateful_set, stateful_set.spec.template, name, labels=labels))


def _of_job(objects: Objects, pods: _PodCounts, file: str, job: Job) -> _Expansion:
    """Count the pods that a Job would start; an Indexed Job's get the free completion indexes."""
    labels = job_labels(job)

    def create(number: int) -> None:
        for name in pods.new_names(job, number):
            objects.include(file, from_template(job, job.spec.template, name, labels=labels))

    def create_indexed(number: int) -> None:
        used = pods.indexes(job)
        free = (index for index in map(str, range(job.spec.completions or 0)) if index not in used)
        for index in islice(free, number):
            name = f"{job.name}-{index}"
            if objects.has("Pod", f"{job.namespace}/{name}"):
                name = next(pods.new_names(job, 1))
            pod = from_template(
                job,
                job.spec.template,
                name,
                labels={**labels, COMPLETION_INDEX: index},
                annotations={COMPLETION_INDEX: index},
            )
            objects.include(file, pod)

    indexed = job.spec.completion_mode == "Indexed"
    return _Expansion(
        file, job, "spec.parallelism", _missing_job_pods(pods, job), create_indexed if indexed else create
    )


def _missing_job_pods(pods: _PodCounts, job: Job) -> int:
    """Return how many pods a Job would start now."""
    spec = job.spec
    if not starts_pods(job):
        return 0
    parallelism = 1 if spec.parallelism is None else spec.parallelism
    succeeded = max(job.status.succeeded, pods.succeeded(job))
    active = pods.active(job, None) + (pods.terminating(job) if waits_for_termination(job) else 0)
    if spec.completions is None and spec.parallelism is not None:
        # A work queue: once a pod has succeeded, no other is started.
        return 0 if succeeded else parallelism - active
    completions = 1 if spec.completions is None else spec.completions
    return min(parallelism, completions - succeeded) - active
