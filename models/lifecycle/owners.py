"""Controller references: finding a pod's workload, and the metadata of objects that controllers create."""

from __future__ import annotations

from collections.abc import Mapping
from uuid import NAMESPACE_URL, uuid5

from ..kubernetes.controllers import (
    DaemonSet,
    Deployment,
    Job,
    ReplicaSet,
    ReplicationController,
    StatefulSet,
)
from ..kubernetes.meta import KubeObject, ObjectMeta, OwnerReference
from ..kubernetes.pod import Pod, PodTemplateSpec
from ..snapshot import Snapshot
from .surplus import ordinal_of

PodOwner = ReplicaSet | StatefulSet | ReplicationController | Job | DaemonSet | Deployment


def stable_uid(kind: str, namespace: str, name: str) -> str:
    """Return a uid that is the same in every run."""
    return str(uuid5(NAMESPACE_URL, f"kubestow:{kind}/{namespace}/{name}"))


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


def renamed_pod(pod: Pod, name: str) -> Pod:
    """Return a pod with another name and uid."""
    meta = pod.metadata.model_copy(update={"name": name, "uid": stable_uid("Pod", pod.namespace, name)})
    return pod.model_copy(update={"metadata": meta})


def with_spec(pod: Pod, **fields: object) -> Pod:
    """Return a pod with some fields of its spec replaced."""
    return pod.model_copy(update={"spec": pod.spec.model_copy(update=fields)})


def owner_key(item: KubeObject) -> tuple[str, str]:
    """Return the kind and key of an object's controller; both are empty if it has none."""
    owner = item.metadata.controller
    return ("", "") if owner is None else (owner.kind, f"{item.namespace}/{owner.name}")


def keeps_revision(item: StatefulSet, ordinal: int) -> bool:
    """Whether a pod is below its StatefulSet's partition, which counts from the first ordinal."""
    start = item.spec.ordinals.start if item.spec.ordinals else 0
    return start <= ordinal < start + item.spec.update_strategy.rolling_update.partition


class Owners:
    """The workloads of a snapshot."""

    def __init__(self, snapshot: Snapshot) -> None:
        workloads: tuple[PodOwner, ...] = (
            *snapshot.replica_sets,
            *snapshot.stateful_sets,
            *snapshot.replication_controllers,
            *snapshot.jobs,
            *snapshot.daemon_sets,
            *snapshot.deployments,
        )
        self._by_key = {(item.kind, item.key): item for item in workloads}

    def of(self, item: KubeObject) -> PodOwner | None:
        """Return an object's controller, if known; a Deployment substitutes for a missing ReplicaSet."""
        reference = item.metadata.controller
        owner = self._by_key.get(owner_key(item))
        if reference and owner is None and reference.kind == "ReplicaSet":  # named DEPLOYMENT-HASH
            suffix = "-" + item.metadata.labels.get("pod-template-hash", "")
            if reference.name.endswith(suffix):
                return self._by_key.get(
                    ("Deployment", f"{item.namespace}/{reference.name.removesuffix(suffix)}")
                )
        if reference is None or owner is None:
            return None
        same_group = reference.api_version.partition("/")[0] in ("", owner.api_version.partition("/")[0])
        # Hand-written input may lack either uid.
        uids_conflict = reference.uid and owner.metadata.uid and reference.uid != owner.metadata.uid
        return owner if same_group and not uids_conflict else None

    def is_below_partition(self, pod: Pod) -> bool:
        """Whether a StatefulSet recreates a pod from its old revision."""
        owner = self.of(pod)
        return isinstance(owner, StatefulSet) and keeps_revision(owner, ordinal_of(pod))

    def template(self, pod: Pod) -> PodTemplateSpec | None:
        """Return the template from which a pod's controller recreates it, if it is known."""
        if self.is_below_partition(pod):
            return None
        owner = self.of(pod)
        template = None if owner is None else owner.spec.template
        return template if template is not None and template.spec.containers else None
