"""Load snapshots from ordinary Kubernetes manifests: files, folders or standard input.

Objects are processed as the API server would on admission: types and rules are checked, defaults are filled
in, priorities are resolved, and missing budget statuses are computed.
"""

import os
import zlib
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from ..models.errors import InputError
from ..models.kubernetes.admission import PriorityClasses, admit
from ..models.kubernetes.budgets import fill_status
from ..models.kubernetes.config import KubeSchedulerConfiguration
from ..models.kubernetes.features import FeatureGates
from ..models.kubernetes.kube_version import detect_release, newer_release_causes
from ..models.kubernetes.pod import Pod
from ..models.kubernetes.policy import PodDisruptionBudget
from ..models.kubernetes.scheduling import CompositePodGroup, PodGroup, PriorityClass
from ..models.kubernetes.snapshot_info import SnapshotInfo
from ..models.lifecycle import new_volumes, pod_factory
from ..models.lifecycle.adoption import adopted_pods
from ..models.lifecycle.missing_claims import with_missing_claims
from ..models.notes import Unmodelled, first_few
from ..models.snapshot import OBJECT_FIELDS, Documents, Snapshot
from ..runtime.memory import bulk_allocation, reading_input
from ..runtime.progress import ProgressListener, ignore_progress
from .autoscalers import apply_minimums
from .completeness import input_gaps, was_listed
from .expand import expand_controllers, missing_claim_notes, owners_among, unexpanded_gaps
from .other_schedulers import translate
from .other_schedulers.signs import has_other_systems
from .parsing.files import read_files
from .parsing.objects import PROGRESS_INTERVAL, Objects
from .written import can_read_again, with_documents, with_kept_documents

_GUARDS_FROM_CLASSES = (
    "stored pods have no guard (allowDisruptionByPriorityGreaterThanOrEqual), and are given that of their "
    "PriorityClass, although a cluster applies it only to new pods"
)


def load_snapshot(
    paths: str | Path | Sequence[str | Path],
    *,
    now: datetime | None = None,
    expand: bool | None = False,
    feature_gates: FeatureGates | None = None,
    listener: ProgressListener = ignore_progress,
    keep_documents: bool = False,
) -> Snapshot:
    """Read a snapshot from files.

    Parameters
    ----------
    paths : path or sequence of paths
        Files, folders (read with all below them, in sorted order) and `-` for standard input: JSON, YAML,
        either in gzip. A tar or zip archive is read like a folder.
    now : datetime, optional
        The time of the round; the newest timestamp of the input by default. Without a zone it is UTC.
    expand : bool or None
        Whether workloads, such as Deployments and DaemonSets, get the pods that they lack, as pending ones,
        and pending pods the claims that they lack. With None, only hand-written objects do, and of the
        workloads only those without any pod.
    feature_gates : FeatureGates, optional
        Which features are on; all by default.
    listener : ProgressListener
        Receives progress in bytes read and objects validated.
    keep_documents : bool
        Whether to keep the documents of a pipe in memory (`written`).

    Raises
    ------
    InputError
        For anything that cannot be read or that the API server would refuse, and for an input without any
        document. An empty list counts as a document.
    """
    if isinstance(paths, (str, Path)):
        paths = [paths]
    kept = list(read_files(paths, listener)) if keep_documents and not can_read_again(paths) else None
    snapshot = parse_snapshot(
        read_files(paths, listener) if kept is None else kept,
        name=" ".join(str(path) for path in paths),
        now=now,
        expand=expand,
        feature_gates=feature_gates,
        listener=listener,
        documents=Documents(paths=tuple(map(os.path.abspath, paths))),
    )
    return snapshot if kept is None else with_kept_documents(snapshot, kept)


def parse_snapshot(
    contents: Iterable[tuple[str, bytes]],
    *,
    name: str,
    extra_objects: Iterable[Mapping[str, Any]] = (),
    allow_empty: bool = False,
    now: datetime | None = None,
    expand: bool | None = False,
    feature_gates: FeatureGates | None = None,
    listener: ProgressListener = ignore_progress,
    documents: Documents | None = None,
) -> Snapshot:
    """Read a snapshot from (file name, content) pairs; otherwise as `load_snapshot`.

    `extra_objects` are raw objects in addition to those of the files; their errors name `name`. With
    `allow_empty`, files without any manifest are no error. `documents` says where the contents can be read
    again.
    """
    objects = Objects(listener, defers_stored_errors=True)
    with reading_input():
        empty, checksum = True, 0
        for file, content in contents:
            empty &= not objects.add_file(file, content)
            checksum = zlib.crc32(content, checksum)
        content = b""  # free the last file
        for number, raw in enumerate(extra_objects):
            objects.add(name, raw, f"items[{number}]")
        if empty and not allow_empty:
            problem = "holds no manifest" if objects.skipped else "is empty"
            message = f"{problem}; expected Kubernetes objects, such as `kubectl get -o json` prints"
            raise InputError(name, "", "", message)
        snapshot = _assemble(objects, name, now, expand, feature_gates)
    return with_documents(snapshot, documents, checksum) if documents else snapshot


def snapshot_of(
    raw_objects: Iterable[Mapping[str, Any]],
    *,
    name: str = "objects",
    now: datetime | None = None,
    expand: bool | None = False,
    feature_gates: FeatureGates | None = None,
    listener: ProgressListener = ignore_progress,
) -> Snapshot:
    """Make a snapshot of raw objects, as read from JSON; otherwise as `load_snapshot`."""
    objects = Objects(defers_stored_errors=True)
    with bulk_allocation():
        for number, raw in enumerate(raw_objects):
            if number % PROGRESS_INTERVAL == 0:
                listener("validating: objects", number)
            objects.add(name, raw, f"items[{number}]")
        return _assemble(objects, name, now, expand, feature_gates)


def _assemble(
    objects: Objects, name: str, now: datetime | None, expand: bool | None, feature_gates: FeatureGates | None
) -> Snapshot:
    """Build the snapshot: resolve priorities and budgets, create missing pods, and translate gangs."""
    objects.set_aside()
    existing = objects.count(Pod)  # expansion appends its pods after these
    raised = [f"{item.kind} {item.key} to {minimum.replicas}" for minimum, item in apply_minimums(objects)]
    if expand is not False:
        expand_controllers(objects, feature_gates, only_new=expand is None)
    if now is None:
        now = objects.timestamps.newest
    elif now.tzinfo is None:
        now = now.replace(tzinfo=UTC)
    classes = PriorityClasses(objects.of(PriorityClass))
    guarded = objects.admit_pods(classes)
    pods, owners = objects.of(Pod), owners_among(objects)
    # A pending pod stays as kube-scheduler sees it now: an owner would change its default spreading.
    adopted = {key: pod for key, pod in adopted_pods(owners, pods).items() if pod.spec.node_name}
    if adopted:
        pods = tuple(adopted.get(pod.key, pod) for pod in pods)
    servers, kubelets = objects.reported_versions()
    release, release_note = detect_release(servers, kubelets)
    stored: dict[str, Any] = {field: objects.of_kind(kind) for kind, field in OBJECT_FIELDS.items()}
    stored.update(
        pods=pods,
        pod_disruption_budgets=fill_status(objects.of(PodDisruptionBudget), pods, owners, now),
        pod_groups=tuple(admit(group, classes, file) for file, group in objects.with_files(PodGroup)),
        composite_pod_groups=tuple(
            admit(group, classes, file) for file, group in objects.with_files(CompositePodGroup)
        ),
    )
    snapshot = Snapshot(
        kube_version=release,
        release_note=release_note,
        name=name,
        now=now.astimezone(UTC),
        feature_gates=feature_gates or FeatureGates(),
        configuration=next(iter(objects.of(KubeSchedulerConfiguration)), None),
        ignored=dict(objects.ignored),
        name_patterns=objects.name_patterns,
        pod_warnings=objects.pod_warnings.by_pod(),
        autoscalers=objects.unread.autoscalers,
        autoscaler_minimums={" ".join(each.target): each.replicas for each in objects.unread.minimums},
        lists_runtime_classes=was_listed(objects, "RuntimeClass"),
        ignored_pod_owners=frozenset(objects.unread.pod_owners),
        notes=(
            *objects.notes(),
            *([f"autoscalers raise replicas to their minimum: {first_few(raised)}"] if raised else ()),
            *([f"workloads adopt these bare pods: {first_few(list(adopted))}"] if adopted else ()),
            *([f"{_GUARDS_FROM_CLASSES}: {first_few(guarded)}"] if guarded else ()),
            *(note for info in objects.of(SnapshotInfo) for note in info.notes),
        ),
        **stored,
        custom_resources=objects.custom_resources(),
    )
    rejections: list[str] = []
    claims = snapshot.persistent_volume_claims, snapshot.resource_claims
    if expand is not False:
        new_claims = {
            claim.key for claim in snapshot.persistent_volume_claims if new_volumes.is_unsubmitted(claim)
        }
        snapshot = replace(snapshot, pods=pods[:existing])
        if new_claims:
            snapshot = new_volumes.with_new_volumes(snapshot, new_claims)
        snapshot, rejections = with_missing_claims(snapshot, only_new=expand is None)
    has_new_claims = claims != (snapshot.persistent_volume_claims, snapshot.resource_claims)
    if len(pods) > existing:
        snapshot, rejected_pods = pod_factory.with_new_pods(snapshot, pods[existing:])
        rejections += rejected_pods
    if has_other_systems(snapshot):
        snapshot = translate.translated(snapshot)
    unexpanded = [] if expand else unexpanded_gaps(objects, (*snapshot.pods, *pods[existing:]))
    return replace(
        snapshot,
        unmodelled=tuple(
            Unmodelled.of("the KubeSchedulerConfiguration field", field)
            for field in objects.unmodelled_settings
        )
        + newer_release_causes(servers | kubelets),
        gaps=(*input_gaps(objects, pods[:existing], owners, expand=expand), *unexpanded),
        expanded=frozenset(pod.key for pod in pods[existing:]),
        is_expanded=has_new_claims or len(pods) > existing,
        notes=(
            *dict.fromkeys(snapshot.notes),
            *(gap.cause for gap in unexpanded),
            *(() if expand else missing_claim_notes(snapshot)),
            *rejections,
        ),
    )
