"""Decide whether an input is a whole cluster, from its own evidence (docs/input.md, "Partial input").

Each finding is an `InputGap`, which makes the answers that it could change conditional. Manifests that no API
server has stored describe a cluster in full, unless they contradict themselves.

Sources: kubectl pkg/cmd/clusterinfo/clusterinfo_dump.go; kubernetes pkg/controller/podgc (quarantineTime).
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from ..models.input_gaps import PARTIAL_DUMP, GapKind, InputGap, gap_of_unlisted, unlisted_cause
from ..models.kubernetes.custom import UnmodelledKind
from ..models.kubernetes.kinds import KINDS
from ..models.kubernetes.node import Node
from ..models.kubernetes.pod import Pod
from ..models.kubernetes.policy import PodDisruptionBudget
from ..models.kubernetes.scheduling import PriorityClass
from ..models.kubernetes.snapshot_info import SnapshotInfo
from ..models.lifecycle.daemons import belongs_to_node
from ..models.lifecycle.owners import Owners, is_active
from ..models.notes import first_few
from .parsing.objects import Objects

_FULL_DUMP: Final = "`kubestow snapshot -o cluster.json` makes a full dump"
# default, kube-node-lease, kube-public and kube-system.
_INITIAL_NAMESPACES: Final = 4
# A dump is not atomic, so a busy cluster's controllers report a few pods that have gone or are yet to come.
_CHURN: Final = 0.01

SAVED_GAPS: Final[dict[GapKind, str]] = {
    "pods": f"the snapshot has only some of the cluster's namespaces or pods; {_FULL_DUMP}",
    "budgets": f"the snapshot omits PodDisruptionBudgets; {_FULL_DUMP}",
    "objects": "the snapshot omits objects that could not be read, such as those of a misspelt kind",
    "future-pods": "the snapshot omits objects that will create more pods, such as CronJobs",
}
"""The gaps whose evidence a snapshot drops, so that its SnapshotInfo lists them, and their causes there."""


def input_gaps(
    objects: Objects, pods: Sequence[Pod], owners: Owners, *, expand: bool | None
) -> Iterator[InputGap]:
    """Yield what an input lacks. `pods` are its own, without those that `expand` creates."""
    running = [pod for pod in pods if pod.spec.node_name and is_active(pod)]
    # Expanded workloads without any running pod describe a new cluster, whatever their status says.
    is_new_cluster = expand and not running
    evidence: dict[GapKind, str] = {
        "nodes": _missing_nodes(objects, pods, running),
        "pods": ""
        if _is_live(objects)
        else _missing_namespaces(objects, pods)
        or ("" if is_new_cluster else _missing_pods(objects, pods, owners)),
        "storage": _missing_storage(objects, running),
        "budgets": _missing_budgets(objects),
    }
    for spec in (item.spec for item in objects.of(UnmodelledKind) if item.spec.unlisted):
        if unlisted := gap_of_unlisted(spec.kind, spec.group):
            evidence.pop(unlisted, None)
            name = PARTIAL_DUMP if unlisted in ("budgets", "storage") else spec.kind
            yield InputGap(unlisted, unlisted_cause(spec.kind), name)
    for kind, text in evidence.items():
        if text:
            yield InputGap(kind, f"{text}; {_FULL_DUMP}")
    for (written, version), intended in objects.unread.misspelt.items():
        model = KINDS[intended]
        remedy = f"did you mean {intended} of {model.model_fields['api_version'].default}?"
        yield InputGap("objects", f"the kind {written} of {version} is not read; {remedy}", written)
    yield from _set_aside(objects)
    for replicated, keys in objects.unread.replicated.items():
        if is_new_cluster or (expand is not False and replicated in objects.unread.pod_creators):
            cause = f"not modelled: the pods of {replicated} {first_few(keys, 2)}; add a WorkloadKind"
            yield InputGap("objects", cause, replicated)
    for creator, keys in objects.unread.pod_creators.items():
        names = f"{creator} {first_few(keys, 2)}"
        if expand is not False and not (pods or owners.workloads or creator in objects.unread.replicated):
            yield InputGap("objects", f"not modelled: the pods that {names} may create", creator)
        else:
            yield InputGap("future-pods", f"{names} may create more pods", creator)
    saved = {kind for info in objects.of(SnapshotInfo) for kind in info.gaps}
    yield from (InputGap(kind, cause) for kind, cause in SAVED_GAPS.items() if kind in saved)


def _set_aside(objects: Objects) -> Iterator[InputGap]:
    """Yield a gap for each kind of which some stored objects break the rules that kubestow knows."""
    counts = Counter(kind for kind, _ in objects.rejected)
    for kind, error in objects.rejected:
        if count := counts.pop(kind, 0):
            subject = error.object + (f" and {count - 1} more" if count > 1 else "")
            fault = ": ".join(part for part in (error.field, error.message) if part)
            yield InputGap("objects", f"set aside {subject}, which a newer release may allow: {fault}", kind)


def _missing_nodes(objects: Objects, pods: Iterable[Pod], running: Sequence[Pod]) -> str:
    names = {node.name for node in objects.of(Node)}
    if not names:
        # A full dump, which has Namespaces, may be of a cluster that is scaled to zero.
        was_tried = any(pod.metadata.uid and pod.status.conditions for pod in pods)
        is_dump = running or (was_tried and not _stored_namespaces(objects))
        return "the input has no Nodes" if is_dump else ""
    names.update(name for info in objects.of(SnapshotInfo) for name in info.departed_nodes)
    orphans = [pod for pod in running if pod.spec.node_name not in names]
    absent = sorted({pod.spec.node_name or "" for pod in orphans})
    # A node's own pods are the first to come and the last to go: they outlive it by a minute or more.
    is_churn = all(map(belongs_to_node, orphans)) or len(absent) <= _CHURN * len(names)
    if not absent or (is_churn and (_is_live(objects) or _stored_namespaces(objects))):
        return ""
    return f"the input lacks nodes on which pods run: {first_few(absent, 2)}"


def was_listed(objects: Objects, kind: str) -> bool:
    """Whether a live listing has all objects of a kind. Those without `podCount` record no failed list."""
    has_failed = any(item.spec.unlisted and item.spec.kind == kind for item in objects.of(UnmodelledKind))
    return any(info.pod_count for info in objects.of(SnapshotInfo)) and not has_failed


def _is_live(objects: Objects) -> bool:
    """Whether the input is an uncut live listing, whose lists disagree only because the cluster moved."""
    return any(
        info.server_version and info.pod_count <= objects.count(Pod) for info in objects.of(SnapshotInfo)
    )


def _missing_namespaces(objects: Objects, pods: Iterable[Pod]) -> str:
    evidence, listed = objects.evidence, _stored_namespaces(objects)
    with_pods = {pod.namespace for pod in pods if pod.spec.node_name or pod.metadata.uid}
    with_objects = with_pods | evidence.namespaces
    if evidence.collector:
        return f"the input is {evidence.collector}, which omits the pods of most users' namespaces"
    # A collector that lists pods namespace by namespace also saves the empty lists, such as kube-public's.
    n_lists, n_empty = evidence.lists["PodList"], evidence.empty_pod_lists
    is_by_namespace = n_lists > 0 and len(with_pods) <= n_lists - n_empty
    if _is_cluster_info_dump(objects) and (n_lists < _INITIAL_NAMESPACES or not n_empty):
        return f"`kubectl cluster-info dump` without -A lists only some namespaces, here {n_lists}"
    if is_by_namespace and n_empty and n_lists < max(len(listed), _INITIAL_NAMESPACES):
        return f"the input lists the pods of only {n_lists} of the cluster's namespaces"
    omitted = _claim_namespaces(objects) - with_objects
    if evidence.has_namespace_defaults and with_pods:
        omitted |= listed - with_objects
    if omitted:
        return f"the input lacks the objects of some namespaces: {first_few(sorted(omitted), 2)}"
    if _has_real_nodes(objects) and listed and "kube-system" not in listed:
        return f"the input has only some namespaces: {first_few(sorted(listed), 2)}"
    if not _has_real_nodes(objects) or (n_empty and n_lists >= _INITIAL_NAMESPACES):
        return ""
    if not any(pod.spec.node_name for pod in pods):
        return "the input has a cluster's nodes, but none of the pods that run on them"
    has_system_pods = any(name == "kube-system" or name.startswith("openshift-") for name in with_pods)
    if len(with_objects) == 1 or not (has_system_pods or listed):
        return f"the input has the pods of only some namespaces: {first_few(sorted(with_pods), 2)}"
    return ""


def _has_real_nodes(objects: Objects) -> bool:
    """Whether the input is a real cluster's. A snapshot is exempt, because it lists its own gaps."""
    return objects.evidence.has_kubelets and objects.count(Node) > 0 and not objects.count(SnapshotInfo)


def _stored_namespaces(objects: Objects) -> set[str]:
    """Return the names of the Namespaces that exist in the cluster and are not being deleted."""
    return {
        item.name
        for item in objects.of_kind("Namespace")
        if item.metadata.uid and not item.metadata.deletion_timestamp
    }


def _claim_namespaces(objects: Objects) -> set[str]:
    """Return the namespaces of bound volumes' claims that the input lacks, although it has other claims."""
    if not objects.of_kind("PersistentVolumeClaim"):
        return set()
    bound = (
        item.spec.claim_ref for item in objects.of_kind("PersistentVolume") if item.status.phase == "Bound"
    )
    return {
        claim.namespace
        for claim in bound
        if claim and claim.uid and not objects.has("PersistentVolumeClaim", f"{claim.namespace}/{claim.name}")
    }


def _missing_pods(objects: Objects, pods: Sequence[Pod], owners: Owners) -> str:
    """Compare the pods that the topmost workloads report with those in the input."""
    reported = {
        key: count
        for key, count in objects.evidence.reported_pods.items()
        if key in owners.workloads and owners.of(owners.workloads[key]) is None
    }
    if not any(reported.values()):
        return ""
    replicas = Counter(pod.metadata.replica_key for pod in pods)
    present: Counter[tuple[str, str]] = Counter()
    for replica_key, pod in {pod.metadata.replica_key: pod for pod in pods}.items():
        if top := owners.top(pod):
            present[top.kind, top.key] += replicas[replica_key]
    missing = Counter(reported) - present
    if missing.total() <= _CHURN * sum(reported.values()):
        return ""
    [(key, _)] = missing.most_common(1)
    others = f", and {len(missing) - 1} more lack pods" if len(missing) > 1 else ""
    return f"the input has {present[key]} of the {reported[key]} pods that {' '.join(key)} reports{others}"


def _missing_storage(objects: Objects, running: Iterable[Pod]) -> str:
    if objects.of_kind("PersistentVolumeClaim"):
        is_bound = any(claim.status.phase == "Bound" for claim in objects.of_kind("PersistentVolumeClaim"))
        lacks_volumes = is_bound and not objects.of_kind("PersistentVolume")
        return "the input lacks the PersistentVolumes of bound claims" if lacks_volumes else ""
    if any(volume.persistent_volume_claim for pod in running for volume in pod.spec.volumes):
        return "the input lacks the PersistentVolumeClaims of running pods"
    return ""


def _missing_budgets(objects: Objects) -> str:
    if objects.count(PodDisruptionBudget) or objects.evidence.lists["PodDisruptionBudgetList"]:
        return ""
    if _is_cluster_info_dump(objects):
        return "`kubectl cluster-info dump` omits PodDisruptionBudgets"
    # Every cluster has Namespaces and PriorityClasses, so a dump without either is of selected kinds.
    if _has_real_nodes(objects) and not (_stored_namespaces(objects) or objects.count(PriorityClass)):
        return "the input has only some kinds, and no PodDisruptionBudgets"
    return ""


def _is_cluster_info_dump(objects: Objects) -> bool:
    """Whether the input has that command's lists: one of nodes, and these for each namespace."""
    lists = objects.evidence.lists
    return 0 < lists["PodList"] == lists["ReplicationControllerList"] and not objects.of_kind("Namespace")
