"""Choose the objects that a control plane gets for a round.

A document is sent as it was written, without what a server assigns. `manifests` rebuilds the objects that
have no document, such as generated ones, and those whose document the server refuses, such as trimmed ones.
"""

from __future__ import annotations

from collections import defaultdict
from copy import deepcopy
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Final, NamedTuple

from ...instances.other_schedulers.translate import without_translation
from ...instances.written import identity_of, objects_of, written_documents
from ...models.kubernetes import kueue, kueue_keys
from ...models.kubernetes.config import KubeSchedulerConfiguration
from ...models.kubernetes.custom import CustomResource
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.scheduling import CompositePodGroup, PodGroup
from ...models.lifecycle.owners import is_made_up, with_spec
from ...models.other_systems import deciding_systems
from .gated_fields import without_gated_fields, without_gated_objects
from .manifests import Skipped, manifest_of, without_assigned_fields

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...instances.written import Identity
    from ...models.kubernetes.meta import KubeObject
    from ...models.snapshot import Snapshot
    from .client import Manifest

DEFINITION: Final = "CustomResourceDefinition"

_EARLIEST: Final = datetime.min.replace(tzinfo=UTC)
_CALLING_GROUPS: Final = ("admissionregistration.k8s.io", "apiregistration.k8s.io")
"""Their objects would make the server call other servers, or admit the other objects a second time."""
_TRANSIENT_KINDS: Final = ("Event", "Lease", "Binding")
_SYSTEM_GROUPS: Final = ("kubestow", "kubescheduler.config.k8s.io", "flowcontrol.apiserver.k8s.io")
_CLAIM_KINDS: Final = ("PersistentVolumeClaim", "PersistentVolume", "ResourceClaim")
"""Their objects refer to pods, or to each other, by uid."""
_GANG_SCHEDULERS: Final = ("Coscheduling", "Volcano", "KAI")
"""They read their own kinds. Other gangs become native pod groups, in place of their controllers."""
_UNREAD_KINDS: Final = frozenset(
    ("Deployment", "Job", "DaemonSet", "ResourceClaimTemplate", "LimitRange", "ResourceQuota", "RuntimeClass")
)
"""kubestow's models of these kinds hold too little to rebuild them, and kube-scheduler reads none."""


class Entry(NamedTuple):
    """An object for the server.

    Attributes
    ----------
    manifest : dict
    rebuilt : dict or None
        The fields that affect scheduling. It is sent if the server refuses `manifest`.
    is_required : bool
        Whether the round is skipped if the server does not have its kind.
    """

    manifest: Manifest
    rebuilt: Manifest | None = None
    is_required: bool = False


@dataclass
class RoundObjects:
    """The objects of a round, in their order of creation. `pending` are the pods in `queue`.

    If `needs_admission`, the scheduler must admit Kueue's jobs, and `workloads` has their Workloads.
    """

    queue: list[Pod]
    definitions: list[Manifest] = field(default_factory=list)
    namespaces: list[Manifest] = field(default_factory=list)
    cluster: list[Entry] = field(default_factory=list)
    claims: list[Entry] = field(default_factory=list)
    pending: list[Entry] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    workloads: list[Entry] = field(default_factory=list)
    needs_admission: bool = False


def queued_pods(snapshot: Snapshot) -> list[Pod]:
    """Return the pods of the round, oldest first."""
    profiles = (snapshot.configuration or KubeSchedulerConfiguration()).profiles
    names = {profile.scheduler_name for profile in profiles}
    pods = [
        pod
        for pod in snapshot.pods
        if not (pod.spec.node_name or pod.spec.scheduling_gates or pod.is_terminal or pod.is_terminating)
        if pod.spec.scheduler_name in names
    ]
    return sorted(pods, key=lambda pod: pod.metadata.creation_timestamp or _EARLIEST)


def round_objects(
    snapshot: Snapshot, renamed: Mapping[str, str], *, for_program: bool = False
) -> RoundObjects:
    """Return a round's objects, whose pending pods have their `schedulerName` `renamed`.

    Raises
    ------
    Skipped
        If a controller decides about a pod, unless it is Kueue and the round is `for_program`.
    """
    documents = written_documents(snapshot)
    result = RoundObjects(queued_pods(snapshot))
    if documents is None and snapshot.documents is not None:
        result.notes.append("the input cannot be read again, so the server gets only kubestow's fields")
    result.needs_admission = for_program and "Kueue" in deciding_systems(snapshot)
    if not result.needs_admission:
        _require_no_controller(snapshot, result.queue)
    entries = _entries(snapshot, documents or {}, result.notes)
    if result.needs_admission:
        _leave_to_kueue(snapshot, documents or {}, entries)
        result.queue = [pod for pod in result.queue if ("", "Pod", pod.namespace, pod.name) in entries]
        result.workloads = [entries.pop(key) for key in list(entries) if key[:2] == (kueue.GROUP, "Workload")]
    result.pending = [entries.pop(("", "Pod", pod.namespace, pod.name)) for pod in result.queue]
    for manifest in (each for entry in result.pending for each in (entry.manifest, entry.rebuilt) if each):
        name = manifest["spec"].get("schedulerName") or "default-scheduler"
        manifest["spec"]["schedulerName"] = renamed.get(name, name)
    namespaces = {pod.namespace: _namespace(pod.namespace) for pod in snapshot.pods}
    for (_, kind, _, name), entry in entries.items():
        if kind == DEFINITION:
            result.definitions.append(_without_conversion(entry.manifest, result.notes))
        elif (entry.manifest["apiVersion"], kind) == ("v1", "Namespace"):
            namespaces[name] = entry.manifest
        else:
            (result.claims if kind in _CLAIM_KINDS else result.cluster).append(entry)
    result.namespaces = list(namespaces.values())
    # An object needs the uid of its owner, and a volume that of its claim.
    result.cluster.sort(
        key=lambda e: (e.manifest["kind"] == "Pod", "ownerReferences" in e.manifest["metadata"])
    )
    result.claims.sort(key=lambda entry: _CLAIM_KINDS.index(entry.manifest["kind"]))
    return result


def _is_for_scheduler(item: KubeObject) -> bool:
    """Whether an object is a gang or queue of Coscheduling, Volcano or KAI."""
    return isinstance(item, CustomResource) and item.api_version.startswith("scheduling.")


def _require_no_controller(snapshot: Snapshot, queue: list[Pod]) -> None:
    resources = snapshot.custom_resources
    has_kueue = any(item.api_version.startswith("kueue.") for item in resources)
    queued = next((pod for pod in queue if pod.spec.queueing), None)
    if queued and (has_kueue or not any(map(_is_for_scheduler, resources))):
        raise Skipped(f"Pod {queued.key} waits in a job queue, whose controller does not run")


def _leave_to_kueue(
    snapshot: Snapshot, documents: Mapping[Identity, Manifest], entries: dict[Identity, Entry]
) -> None:
    """Remove the pods and groups that kubestow made up for Kueue's jobs, and require Kueue's own objects."""
    for identity, item in objects_of(snapshot).items():
        job = snapshot.managed_jobs.get(item.key) if isinstance(item, Pod) else None
        if isinstance(item, PodGroup | CompositePodGroup) and item.spec.translated_from == "Kueue":
            entries.pop(identity, None)
        elif isinstance(item, Pod) and job and job.system == "Kueue":
            if is_made_up(item) and not item.spec.node_name:
                entries.pop(identity, None)
            else:
                pod = with_spec(without_translation(item), scheduling_group=None)
                entry = entries[identity] = _entry(pod, _document_of(identity, documents), snapshot)
                if entry.rebuilt and (gates := entry.manifest["spec"].get("schedulingGates")):
                    entry.rebuilt["spec"]["schedulingGates"] = gates  # the translation has lifted them
        elif identity[0] == kueue.GROUP or (item.kind == "Job" and kueue_keys.QUEUE in item.metadata.labels):
            manifest = without_assigned_fields(deepcopy(_document_of(identity, documents)))
            entries[identity] = Entry(manifest, is_required=True)


def _document_of(identity: Identity, documents: Mapping[Identity, Manifest]) -> Manifest:
    if identity not in documents:
        _, kind, _, name = identity
        raise Skipped(f"a job queue's controller needs {kind} {name} as written; pass the instance as a file")
    return documents[identity]


def _entries(
    snapshot: Snapshot, documents: Mapping[Identity, Manifest], notes: list[str]
) -> dict[Identity, Entry]:
    """Pair the objects of a snapshot with their documents, and add the other documents."""
    known, snapshot = objects_of(snapshot), without_gated_objects(snapshot)
    all_groups: list[PodGroup | CompositePodGroup] = [*snapshot.pod_groups, *snapshot.composite_pod_groups]
    foreign = {(g.kind, g.key) for g in all_groups if g.spec.translated_from in _GANG_SCHEDULERS}
    needs_gangs = bool(foreign) or any(pod.spec.queueing for pod in snapshot.pods if not pod.spec.node_name)
    entries: dict[Identity, Entry] = {}
    for identity, item in objects_of(snapshot).items():
        document = documents.get(identity)
        if isinstance(item, CustomResource) or item.kind in _UNREAD_KINDS:
            if _is_for_scheduler(item):
                manifest = without_assigned_fields(deepcopy(document or item.to_manifest()))
                entries[identity] = Entry(manifest, is_required=needs_gangs)
            else:
                del known[identity]
        elif isinstance(item, Pod):
            if item.spec.node_name or not (item.is_terminating or _is_held(item)):
                entries[identity] = _entry(_untranslated(item, foreign), document, snapshot)
        elif (item.kind, item.key) not in foreign:
            entries[identity] = _entry(item, document, snapshot)
    left_out: dict[str, list[str]] = defaultdict(list)
    for identity, document in documents.items():
        group, kind, _, name = identity
        if group in _CALLING_GROUPS:
            left_out[kind].append(name)
        elif identity not in known and group not in _SYSTEM_GROUPS and kind not in _TRANSIENT_KINDS:
            entries[identity] = Entry(without_assigned_fields(deepcopy(document)))
    if left_out:
        kinds = ", ".join(sorted(left_out))
        notes.append(f"left out, because the server would call out or admit objects again: {kinds}")
    return entries


def _is_held(pod: Pod) -> bool:
    """Whether kubestow keeps a pod out of the round for its gang or queue."""
    return without_translation(pod).spec.scheduling_gates != pod.spec.scheduling_gates


def _untranslated(pod: Pod, foreign_groups: set[tuple[str, str]]) -> Pod:
    pod, group = without_translation(pod), pod.spec.scheduling_group
    is_foreign = group and ("PodGroup", f"{pod.namespace}/{group.pod_group_name}") in foreign_groups
    return with_spec(pod, scheduling_group=None) if is_foreign else pod


def _entry(item: KubeObject, document: Manifest | None, snapshot: Snapshot) -> Entry:
    rebuilt = without_gated_fields(manifest_of(item), snapshot.feature_gates)
    if document is None:
        return Entry(rebuilt, is_required=True)
    manifest = without_gated_fields(without_assigned_fields(deepcopy(document)), snapshot.feature_gates)
    if annotations := manifest["metadata"].get("annotations"):
        rebuilt["metadata"]["annotations"] = rebuilt["metadata"].get("annotations", {}) | annotations
    # Admission and controllers would have set these.
    if item.kind == "PodDisruptionBudget":
        manifest["status"] = rebuilt["status"]
    elif item.kind in ("Pod", "PodGroup", "CompositePodGroup"):
        admitted = {"priority", "preemptionPolicy", "schedulingGroup"} & rebuilt["spec"].keys()
        spec = manifest.get("spec") or {}
        manifest["spec"] = spec | {key: rebuilt["spec"][key] for key in admitted if spec.get(key) is None}
    return Entry(manifest, rebuilt, is_required=True)


def _namespace(name: str) -> Manifest:
    return {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}


def _without_conversion(definition: Manifest, notes: list[str]) -> Manifest:
    spec = definition.get("spec")
    if isinstance(spec, dict) and spec.pop("conversion", None) not in (None, {}, {"strategy": "None"}):
        notes.append(
            f"left out, because the server would call it: the webhook of {identity_of(definition)[3]}"
        )
    definition.pop("status", None)
    return definition
