"""Create the missing pods of controllers, as the controller manager would (`--expand`).

Each of the `SCALABLE_KINDS` gets the pods that are missing, and a DaemonSet one for each eligible node that
has none. A pod's name is the controller's name and a counter or node, so that runs are repeatable. All
missing pods are pending at once, also those of a StatefulSet that would start them one by one.

Sources: kubernetes pkg/controller/{deployment,replicaset,statefulset,job}.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from itertools import count, islice
from typing import NamedTuple

from ..models.errors import InputError
from ..models.kubernetes.annotations import COMPLETION_INDEX
from ..models.kubernetes.controllers import (
    DaemonSet,
    Deployment,
    Job,
    ReplicaSet,
    ReplicaSetSpec,
    ReplicationController,
    StatefulSet,
)
from ..models.kubernetes.features import FeatureGates
from ..models.kubernetes.label_index import LabelIndex
from ..models.kubernetes.label_selectors import LabelSelector
from ..models.kubernetes.meta import KubeObject
from ..models.kubernetes.node import Node
from ..models.kubernetes.pod import Pod
from ..models.kubernetes.workload_kinds import BUILT_IN_KINDS, SCALABLE_KINDS
from ..models.lifecycle.daemon_sets import daemons_on, eligibility
from ..models.lifecycle.daemons import target_node
from ..models.lifecycle.jobs import desired_pods, index_marks, job_labels, starts_pods
from ..models.lifecycle.missing_claims import pods_lacking_claims
from ..models.lifecycle.owners import OWNER_MODELS, Owners, PodOwner, owned_by, owner_key
from ..models.lifecycle.pod_factory import from_template
from ..models.lifecycle.revisions import revision_number
from ..models.lifecycle.surplus import ordinal_labels, ordinals_of
from ..models.snapshot import Snapshot
from ..models.validation import object_errors
from .parsing.objects import Objects, first_few
from .size_limits import MAX_PODS

EXPAND_HINT = "use --expand (expand=True in Python) to create their pods"


def expand_controllers(objects: Objects, gates: FeatureGates | None = None) -> None:
    """Add to an input the pods that its controllers lack; StatefulSets, with fixed names, go first.

    Raises
    ------
    InputError
        If they would be more than a cluster can hold.
    """
    expander = _Expander(objects)
    workloads = sorted(_workloads(objects), key=lambda entry: not isinstance(entry[1], StatefulSet))
    expansions = [(file, item, expander.expansion(item)) for file, item in workloads]
    for file, daemon_set in objects.with_files(DaemonSet):
        expansions.append((file, daemon_set, expander.of_daemon_set(daemon_set, gates or FeatureGates())))
    total = 0
    for file, item, expansion in expansions:
        total += max(0, expansion.missing)
        if total > MAX_PODS:
            field = BUILT_IN_KINDS[item.kind].pod_sets[0].count[0] if item.kind in SCALABLE_KINDS else "spec"
            message = f"would bring --expand to {total} pods; the limit is {MAX_PODS}"
            raise InputError(file, f"{item.kind} {item.key}", field, message)
    for file, item, expansion in expansions:
        # The pods of an invalid template would be rejected.
        if expansion.missing > 0 and not any(object_errors(item)):
            expansion.add_to(objects, file)


def expand_workload(objects: Objects, item: PodOwner) -> None:
    """Add the pods that one workload of an input lacks. The caller limits their number."""
    expansion = _Expander(objects).expansion(item)
    if expansion.missing > 0:
        expansion.add_to(objects, "")


def owners_among(objects: Objects) -> Owners:
    """Return the look-up of an input's workloads."""
    return Owners(item for model in OWNER_MODELS.values() for item in objects.of(model))


def _workloads(objects: Objects) -> list[tuple[str, PodOwner]]:
    """Return the workloads that can be expanded, each with its file."""
    return [entry for kind in SCALABLE_KINDS for entry in objects.with_files(OWNER_MODELS[kind])]


def unexpanded_notes(objects: Objects, existing: Iterable[Pod]) -> list[str]:
    """Return a note if workloads should have pods but own none of the existing ones."""
    without_pods = {(item.kind, item.key): item for _, item in _workloads(objects)}
    owners = owners_among(objects)
    for pod in {pod.metadata.replica_key: pod for pod in existing}.values() if without_pods else ():
        if (owner := owners.of(pod)) and without_pods.pop((owner.kind, owner.key), None):
            without_pods.pop(owner_key(owner), None)
    if not without_pods:
        return []
    expander = _Expander(objects)
    names = [" ".join(name) for name, item in without_pods.items() if expander.expansion(item).missing > 0]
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


class _Expansion(NamedTuple):
    """How many pods a controller lacks (negative for a surplus), and its next pods, built lazily."""

    missing: int
    pods: Iterable[Pod] = ()
    new_replica_set: ReplicaSet | None = None

    def add_to(self, objects: Objects, file: str) -> None:
        """Add the missing pods to an input."""
        if self.new_replica_set and not objects.has("ReplicaSet", self.new_replica_set.key):
            objects.include(file, self.new_replica_set)
        for pod in islice(self.pods, self.missing):
            objects.include(file, pod)


class _Expander:
    """Counts the pods of an input as its controllers do."""

    def __init__(self, objects: Objects) -> None:
        self._objects = objects
        self._owners = owners_among(objects)
        self._replica_sets: dict[str, list[ReplicaSet]] = defaultdict(list)
        for item in objects.of(ReplicaSet):
            if isinstance(owner := self._owners.of(item), Deployment):
                self._replica_sets[owner.key].append(item)
        self._pods: dict[tuple[str, str], list[Pod]] = defaultdict(list)
        orphans = []
        for pod in objects.of(Pod):
            if owner := self._owners.of(pod):
                self._pods[owner.kind, owner.key].append(pod)
            elif pod.metadata.controller is None and _is_active(pod):
                orphans.append((pod.namespace, pod.metadata.labels))
        self._orphans = LabelIndex(orphans)

    def expansion(self, item: PodOwner) -> _Expansion:
        """Return the pods that a workload lacks."""
        match item:
            case StatefulSet():
                return self._of_stateful_set(item)
            case Deployment():
                return self._of_deployment(item)
            case Job():
                return self._of_job(item)
            case ReplicaSet() | ReplicationController():
                return self._of_replica_set(item)
        return _Expansion(0)

    def of_daemon_set(self, item: DaemonSet, gates: FeatureGates) -> _Expansion:
        """Count the eligible nodes that have no pod of a DaemonSet."""
        if item.metadata.deletion_timestamp:
            return _Expansion(0)
        served = {target_node(pod) for pod in self._pods[item.kind, item.key] if not pod.is_terminal}
        nodes = [
            node
            for node in self._objects.of(Node)
            if node.name not in served
            and self._is_unused(item, node.name)
            and eligibility(item, node, gates).should_schedule
        ]
        return _Expansion(len(nodes), (pod for node in nodes for pod in daemons_on(node, [item], gates)))

    def _active(self, owner: KubeObject, selector: LabelSelector | None = None) -> int:
        """Return how many pods count for a controller: its own, and those without one that it would adopt."""
        adopted = self._orphans.select((owner.namespace,), selector.compiled) if selector else ()
        return sum(map(_is_active, self._pods[owner.kind, owner.key])) + len(adopted)

    def _is_unused(self, owner: KubeObject, number: int | str) -> bool:
        return not self._objects.has("Pod", f"{owner.key}-{number}")

    def _new_names(self, owner: KubeObject) -> Iterator[str]:
        return (f"{owner.name}-{number}" for number in count() if self._is_unused(owner, number))

    def _of_replica_set(self, item: ReplicaSet | ReplicationController) -> _Expansion:
        """Count the missing replicas; none if the set's controller is in the input and counts them itself."""
        template, selector = item.spec.template, item.spec.selector
        if template is None or self._owners.of(item):
            return _Expansion(0)
        if isinstance(selector, Mapping):
            selector = LabelSelector(match_labels=selector or template.metadata.labels)
        pods = (from_template(item, template, name) for name in self._new_names(item))
        return _Expansion(item.spec.replicas - self._active(item, selector), pods)

    def _of_deployment(self, item: Deployment) -> _Expansion:
        """Give the missing pods to a Deployment's newest ReplicaSet, which is created if there is none."""
        owned = self._replica_sets[item.key]
        newest = max(owned, key=revision_number) if owned else _first_replica_set(item)
        missing = item.spec.replicas - self._active(item, item.spec.selector) - sum(map(self._active, owned))
        in_rollout = sum(each.spec.replicas > 0 for each in owned) > 1
        if in_rollout:  # the newest ReplicaSet gets all its replicas, even beyond the Deployment's count
            missing = max(missing, newest.spec.replicas - self._active(newest))
        # A paused Deployment does not roll out its template, so its ReplicaSet keeps using the earlier one.
        template = (newest if item.spec.paused else item).spec.template
        # Only the ReplicaSet's template has pod-template-hash, which its selector requires.
        labels = newest.spec.template.metadata.labels | template.metadata.labels
        pods = (from_template(newest, template, name, labels) for name in self._new_names(item))
        return _Expansion(missing, pods, None if owned else newest)

    def _of_stateful_set(self, item: StatefulSet) -> _Expansion:
        """Count the ordinals of a StatefulSet that have no pod."""
        replicas = item.spec.replicas
        if replicas > MAX_PODS and replicas - len(self._objects.of(Pod)) > MAX_PODS:
            return _Expansion(replicas)  # over the limit anyway, and the ordinals could take too long to test
        free = [ordinal for ordinal in ordinals_of(item) if self._is_unused(item, ordinal)]
        pods = (
            from_template(item, item.spec.template, f"{item.name}-{ordinal}", ordinal_labels(item, ordinal))
            for ordinal in free
        )
        return _Expansion(len(free), pods)

    def _of_job(self, job: Job) -> _Expansion:
        """Count the pods that a Job would start now."""
        if not starts_pods(job):
            return _Expansion(0)
        owned = self._pods[job.kind, job.key]
        succeeded = [pod for pod in owned if pod.status.phase == "Succeeded"]
        active = [pod for pod in owned if self._owners.holds_place(pod)]
        desired = desired_pods(job, max(job.status.succeeded, len(succeeded)), len(active))
        used = {pod.metadata.annotations.get(COMPLETION_INDEX, "") for pod in (*succeeded, *active)}
        return _Expansion(desired - len(active), self._job_pods(job, used))

    def _job_pods(self, job: Job, used_indexes: set[str]) -> Iterator[Pod]:
        names = self._new_names(job)
        for marks in index_marks(job, used_indexes):
            index = marks.get(COMPLETION_INDEX)
            name = f"{job.name}-{index}" if index and self._is_unused(job, index) else next(names)
            yield from_template(job, job.spec.template, name, job_labels(job) | marks, marks)


def _is_active(pod: Pod) -> bool:
    return not (pod.is_terminal or pod.is_terminating)


def _first_replica_set(deployment: Deployment) -> ReplicaSet:
    spec = deployment.spec
    meta = owned_by(deployment, deployment.name, spec.template.metadata.labels, "ReplicaSet")
    return ReplicaSet(
        metadata=meta.model_copy(update={"creation_timestamp": deployment.metadata.creation_timestamp}),
        spec=ReplicaSetSpec(replicas=spec.replicas, selector=spec.selector, template=spec.template),
    )
