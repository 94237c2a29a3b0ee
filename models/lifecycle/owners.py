"""Controller references: finding a pod's workload, and the metadata of objects that controllers create."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Mapping
from hashlib import sha1
from typing import Final
from uuid import NAMESPACE_URL

from ..kubernetes import controllers, custom_workloads, spark
from ..kubernetes.base import KubeModel
from ..kubernetes.meta import KubeObject, ObjectMeta, OwnerReference
from ..kubernetes.pod import Pod, PodTemplateSpec
from ..kubernetes.workload_kinds import BUILT_IN_KINDS, KindTable, WorkloadKindSpec
from ..snapshot import OBJECT_FIELDS, Snapshot
from .surplus import ordinal_of, ordinals_of

_Membership = tuple[WorkloadKindSpec, str, str] | None
"""The result of `KindTable.workload_unit_of`."""

_UID_NAMESPACE: Final = NAMESPACE_URL.bytes


def stable_uid(kind: str, namespace: str, name: str) -> str:
    """Return a uid that is the same in every run."""
    # This is `str(uuid5(NAMESPACE_URL, ...))`, in a third of the time.
    text = f"kubestow:{kind}/{namespace}/{name}".encode()
    digits = sha1(_UID_NAMESPACE + text, usedforsecurity=False).hexdigest()
    variant = "89ab"[int(digits[16], 16) % 4]
    return f"{digits[:8]}-{digits[8:12]}-5{digits[13:16]}-{variant}{digits[17:20]}-{digits[20:32]}"


def owned_by(owner: KubeObject, name: str, labels: Mapping[str, str], kind: str = "") -> ObjectMeta:
    """Return the metadata of an object that `owner` controls; given its `kind`, it gets a uid."""
    reference = OwnerReference(
        api_version=owner.api_version,
        kind=owner.kind,
        name=owner.name,
        uid=owner.metadata.uid,
        controller=True,
    )
    uid = stable_uid(kind, owner.namespace, name) if kind else ""
    return ObjectMeta(
        name=name, namespace=owner.namespace, uid=uid, labels=dict(labels), owner_references=(reference,)
    )


def is_made_up(pod: Pod) -> bool:
    """Whether kubestow has created a pod, as for a queued job, so that the cluster has no record of it."""
    return pod.metadata.uid == stable_uid("Pod", pod.namespace, pod.name)


def renamed_pod(pod: Pod, name: str) -> Pod:
    """Return a pod with another name and uid."""
    return with_metadata(pod, name=name, uid=stable_uid("Pod", pod.namespace, name))


def with_spec[Object: KubeModel](item: Object, **fields: object) -> Object:
    """Return an object with some fields of its spec replaced."""
    return item.model_copy(update={"spec": vars(item)["spec"].model_copy(update=fields)})


def with_status[Object: KubeModel](item: Object, **fields: object) -> Object:
    """Return an object with some fields of its status replaced."""
    return item.model_copy(update={"status": vars(item)["status"].model_copy(update=fields)})


def with_metadata[Object: KubeModel](item: Object, **fields: object) -> Object:
    """Return an object with some fields of its metadata replaced."""
    return item.model_copy(update={"metadata": vars(item)["metadata"].model_copy(update=fields)})


def owner_key(item: KubeObject) -> tuple[str, str]:
    """Return the kind and key of an object's controller; both are empty if it has none."""
    owner = item.metadata.controller
    return ("", "") if owner is None else (owner.kind, f"{item.namespace}/{owner.name}")


def once_per_workload[Value](compute: Callable[[Pod], Value]) -> Callable[[Pod], Value]:
    """Cache a function that reads only a pod's namespace, labels and owners, which replicas share."""
    values: dict[Hashable, tuple[Value, Pod]] = {}  # keeping the pod keeps the ids in its key valid

    def cached(pod: Pod) -> Value:
        key = pod.metadata.replica_key
        if (entry := values.get(key)) is None:
            entry = values[key] = compute(pod), pod
        return entry[0]

    return cached


def is_controller(owner: KubeObject, item: KubeObject) -> bool:
    """Whether the workload with an object's `owner_key` also has the API group and uid that it refers to."""
    reference = item.metadata.controller
    if reference is None:
        return False
    group = reference.api_version.partition("/")[0]
    same_group = (
        owner.api_version.partition("/")[0] == ("apps" if group == "extensions" else group) or not group
    )
    # Hand-written input may lack either uid.
    return same_group and not (reference.uid and owner.metadata.uid and reference.uid != owner.metadata.uid)


def keeps_revision(item: controllers.StatefulSet, ordinal: int) -> bool:
    """Whether a pod is below its StatefulSet's partition, which counts from the first ordinal."""
    start = ordinals_of(item).start
    return start <= ordinal < start + item.spec.update_strategy.rolling_update.partition


def workloads_in(snapshot: Snapshot, kinds: Iterable[str] = BUILT_IN_KINDS) -> list[controllers.PodOwner]:
    """Return a snapshot's workloads of some built-in kinds."""
    return [item for kind in kinds for item in getattr(snapshot, OBJECT_FIELDS[kind])]


def is_built_in(item: KubeObject | OwnerReference) -> bool:
    """Whether a workload is of one of the `BUILT_IN_KINDS`, unlike the StatefulSet of apps.kruise.io."""
    return item.kind in BUILT_IN_KINDS and "." not in item.api_version


def as_pod_owner(item: KubeObject, kinds: KindTable) -> controllers.PodOwner | None:
    """Return a workload in the model of the built-in controller that its row describes, if any.

    It keeps its own kind, and every command then scales it and rolls it out by that controller's rules.
    """
    if isinstance(item, controllers.PodOwner):
        return item
    row = kinds.row_of(item)
    if not (
        row.has_replicas and isinstance(item, custom_workloads.CustomWorkload) and item.spec.reduced_pod_sets
    ):
        return None
    pod_set, limits = item.spec.reduced_pod_sets[0], item.spec.rollout_limits
    labels, rolls_out = pod_set.template.metadata.labels, row.template_edit == "rolls-out"
    spec: dict[str, object] = {
        "replicas": 0 if item.spec.suspend or item.spec.dormant else pod_set.count,
        "template": pod_set.template,
        "selector": {"matchLabels": labels} if labels else None,
    }
    fields = {"apiVersion": item.api_version, "kind": item.kind, "metadata": item.metadata, "spec": spec}
    if row.manages == "ordinals":
        strategy = {"rollingUpdate": {"partition": limits.partition}} if rolls_out else {"type": "OnDelete"}
        spec["updateStrategy"] = strategy
        return controllers.StatefulSet.model_validate(fields)
    spec.update(strategy={"rollingUpdate": limits}, paused=not rolls_out)
    return (
        controllers.Deployment if rolls_out or row.revision_label else controllers.ReplicaSet
    ).model_validate(fields)


class Owners:
    """Finds the workloads of pods, in a snapshot or among some objects.

    `workloads` has them by kind and key, and `kinds` has their rules.
    """

    def __init__(self, source: Snapshot | Iterable[KubeObject] = ()) -> None:
        objects = (
            [*source.custom_resources, *workloads_in(source)] if isinstance(source, Snapshot) else [*source]
        )
        self.kinds = KindTable(objects)
        owners = (as_pod_owner(item, self.kinds) for item in objects)
        self.workloads = {(item.kind, item.key): item for item in owners if item}

    def record_change(self, old: KubeObject | None, new: KubeObject | None) -> None:
        """Follow the addition, update or deletion of a workload."""
        if isinstance(new, controllers.PodOwner):
            self.workloads[new.kind, new.key] = new
        elif old is not None:
            self.workloads.pop((old.kind, old.key), None)

    def of(self, item: KubeObject) -> controllers.PodOwner | None:
        """Return an object's controller, if known; a Deployment substitutes for a missing ReplicaSet."""
        if not self.workloads or (reference := item.metadata.controller) is None:
            return None
        key = f"{item.namespace}/{reference.name}"
        owner = self.workloads.get((reference.kind, key))
        if owner is None:
            return self._deployment_of(item, key) if reference.kind == "ReplicaSet" else None
        if type(owner) is controllers.Deployment and self.is_guest(item):
            return None
        return owner if is_controller(owner, item) else None

    def is_guest(self, item: KubeObject) -> bool:
        """Whether a pod's controller is a Deployment that does not select it.

        Another program, such as Flink's JobManager, created the pod and wants it deleted with the Deployment.
        Other controllers release such pods.
        """
        owner = self.workloads.get(owner_key(item))
        selector = (
            owner.spec.selector
            if isinstance(owner, controllers.Deployment) and isinstance(item, Pod)
            else None
        )
        return selector is not None and not selector.matches(item.metadata.labels)

    def _deployment_of(self, pod: KubeObject, replica_set: str) -> controllers.PodOwner | None:
        """Find the Deployment of a missing ReplicaSet. It must select a pod that lacks the hash label."""
        if named := self.kinds.revision_owner(pod):
            return self.workloads.get(named)
        owner = self.workloads.get(("Deployment", replica_set.rpartition("-")[0]))
        selector = owner.spec.selector if isinstance(owner, controllers.Deployment) else None
        return owner if selector is None or selector.matches(pod.metadata.labels) else None

    def lacks_replica_set(self, pod: Pod) -> bool:
        """Whether a pod's controller is a ReplicaSet that is not in the input."""
        key = owner_key(pod)
        return key[0] == "ReplicaSet" and key not in self.workloads

    def chain(self, item: KubeObject) -> list[controllers.PodOwner]:
        """Return the known workloads above an object, nearest first."""
        chain: list[controllers.PodOwner] = []
        owner = self.of(item)
        while owner is not None and not any(owner is seen for seen in chain):
            chain.append(owner)
            owner = self.of(owner)
        return chain

    def top(self, item: KubeObject) -> controllers.PodOwner | None:
        """Return the topmost known workload of an object, such as the Deployment of a pod's ReplicaSet."""
        chain = self.chain(item)
        return chain[-1] if chain else None

    def dependents[Owned: KubeObject](
        self, objects: Iterable[Owned]
    ) -> defaultdict[tuple[str, str], list[Owned]]:
        """Group objects by the kind and key of each workload above them."""
        groups = defaultdict(list)
        for item in objects:
            for owner in self.chain(item):
                groups[owner.kind, owner.key].append(item)
        return groups

    def revision_label(self, item: controllers.PodOwner) -> str:
        """Return the hash label of a workload that runs its pods through ReplicaSets; empty for another."""
        return self.kinds.row_of(item).revision_label if isinstance(item, controllers.Deployment) else ""

    def scale_of(self, pod: Pod) -> tuple[str, int] | None:
        """Return the workload whose replicas a PodDisruptionBudget expects for a pod, and their number."""
        owner = self.top(pod)
        if owner is None or isinstance(owner, controllers.Job | controllers.DaemonSet):
            return None
        return f"{owner.kind} {owner.key}", owner.spec.replicas

    def workload_name(self, pod: Pod) -> str:
        """Name the workload of which a pod is a replica, as `Kind namespace/name`; empty if it is none."""
        if pod.metadata.controller is None or self.kinds.controller_row(pod).manages == "completions":
            return ""
        return self._workload_name(pod, self.top(pod), self.kinds.workload_unit_of(pod))

    def leader_of(self, pod: Pod) -> str:
        """Return the key of the pod that owns this one, directly or through a workload; empty if none."""
        return _leader_of(pod, self.top(pod), self.kinds.workload_unit_of(pod))

    def replicated_workload(self, pod: Pod) -> str:
        """Return the `workload_name` of a pod that is one of several replicas and has no leader, else ""."""
        if not self.kinds.controller_row(pod).has_replicas:
            return ""
        top, membership = self.top(pod), self.kinds.workload_unit_of(pod)
        return "" if _leader_of(pod, top, membership) else self._workload_name(pod, top, membership)

    def _workload_name(self, pod: Pod, top: controllers.PodOwner | None, membership: _Membership) -> str:
        if membership:
            row, key, _unit = membership
            if row.units:  # each replica is a group of pods
                return f"{row.kind} {key}"
        if isinstance(top, controllers.Deployment):
            return f"{top.kind} {top.key}"
        return " ".join(self.kinds.revision_owner(pod) or owner_key(pod))

    def starts_in_order(self, pod: Pod) -> bool:
        """Whether a pod is created only once those with lower ordinals are ready, which is the default."""
        if isinstance(owner := self.of(pod), controllers.StatefulSet):
            return owner.spec.pod_management_policy != "Parallel"
        return self.kinds.controller_row(pod).manages == "ordinals"

    def is_replaced(self, pod: Pod) -> bool:
        """Whether a pod has a controller of a kind that replaces pods."""
        if self.kinds.controller_row(pod).replaces == "never":
            return pod.metadata.labels.get(spark.ROLE) == "executor"
        return pod.metadata.controller is not None

    def replaces_after_termination(self, pod: Pod) -> bool:
        """Whether a pod's controller creates the next pod only once this one has ended."""
        if isinstance(job := self.of(pod), controllers.Job):
            return job.spec.pod_replacement_policy == "Failed" or job.spec.pod_failure_policy is not None
        row = self.kinds.controller_row(pod)
        return row.replaces == "after-termination" or row.manages == "ordinals"  # which reuses the name

    def holds_place(self, pod: Pod) -> bool:
        """Whether a pod keeps its controller from creating another in its place."""
        return not pod.is_terminal and (not pod.is_terminating or self.replaces_after_termination(pod))

    def is_below_partition(self, pod: Pod) -> bool:
        """Whether a StatefulSet recreates a pod from its old revision."""
        owner = self.of(pod)
        return isinstance(owner, controllers.StatefulSet) and keeps_revision(owner, ordinal_of(pod))

    def template(self, pod: Pod) -> PodTemplateSpec | None:
        """Return the template from which a pod's controller recreates it, if it is known."""
        if self.is_below_partition(pod):
            return None
        owner = self.of(pod)
        template = None if owner is None else owner.spec.template
        return template if template is not None and template.spec.containers else None


def _leader_of(pod: Pod, top: controllers.PodOwner | None, membership: _Membership) -> str:
    kind, key = owner_key(top or pod)
    if kind == "Pod":
        return key
    return owner_key(pod)[1] if membership and membership[0].leader_owns_workers else ""


def active_pods(snapshot: Snapshot, item: KubeObject) -> list[Pod]:
    """Return a workload's active pods."""
    pods = (pod for pod in snapshot.pods if pod.namespace == item.namespace and is_active(pod))
    return Owners(snapshot).dependents(pods)[item.kind, item.key]


def is_active(pod: Pod) -> bool:
    """Whether a pod has not finished and is not terminating."""
    return not (pod.is_terminal or pod.is_terminating)


def with_replicas[Object: KubeModel](item: Object, count: int) -> Object:
    """Return a workload of a scalable kind with another number of pods."""
    if isinstance(item, custom_workloads.CustomWorkload):
        pod_sets = (each.model_copy(update={"count": count}) for each in item.spec.reduced_pod_sets)
        return with_spec(item, reduced_pod_sets=tuple(pod_sets))
    return (
        with_spec(item, parallelism=count)
        if isinstance(item, controllers.Job)
        else with_spec(item, replicas=count)
    )
