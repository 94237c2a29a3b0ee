"""`Objects`: turn parsed documents into validated, typed objects.

It flattens lists, recognises kinds, reports errors with their location, and rejects conflicting duplicates.

A *raw* object is a parsed dictionary, and its *place* is its position in a file, such as "document 2". An
object is *stored* if it has fields that only an API server sets; the rules for creating objects do not apply
to it. A *row* is a kind's entry in the table of operators' workload kinds, which the input can extend with
WorkloadKind objects. A CronJob or workflow is replaced by the objects that it would *submit* first.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from functools import cached_property
from typing import TYPE_CHECKING, Any, Final, cast

from ...models.errors import InputError
from ...models.kubernetes import custom_workloads
from ...models.kubernetes.admission import PriorityClasses, admit_pods, was_admitted
from ...models.kubernetes.base import ParseCache, share_fields_sets
from ...models.kubernetes.config import KubeSchedulerConfiguration
from ...models.kubernetes.custom import CustomResource
from ...models.kubernetes.defaulting import default_pod
from ...models.kubernetes.field_paths import PathError, value_at
from ...models.kubernetes.kinds import CUSTOM_KINDS, KINDS, find_kind, qualified_kind
from ...models.kubernetes.kube_version import is_beyond_known_api
from ...models.kubernetes.meta import KubeObject, generated_name, generated_name_expression
from ...models.kubernetes.node import Node
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.snapshot_info import SnapshotInfo
from ...models.kubernetes.workload_kinds import BUILT_IN_KINDS, KindTable, WorkloadKind, WorkloadKindSpec
from ...models.name_patterns import NamePattern
from ...models.notes import Note, first_few
from ...models.validation import ExceedsLimitError, check, check_new, title
from ...models.validation.reading import read
from ...runtime.progress import ProgressListener, ignore_progress
from . import device_objects
from .documents import read_documents
from .evidence import Evidence
from .files import MemberName
from .old_formats import (
    EXTENSIONS,
    INTERNAL_FORMAT,
    REMOVED_VERSIONS,
    from_extensions,
    is_internal_list,
    with_default_selector,
)
from .pod_specs import Replica, ReplicaReader, build_pods
from .pod_warnings import EVENT_VERSIONS, PodWarnings
from .recognition import (
    SEQUENCES,
    is_collector_pod,
    is_manifest,
    is_stored,
    resembles_manifest,
    resource_version,
    untyped_items,
    with_inferred_kind,
)
from .simulator_export import unwrap_export
from .submitted import JOB_TEMPLATE, identity, submitted_by
from .support_bundle_kit import is_bundle_file, restore_nulls
from .timestamps import NewestTimestamp
from .unknown_fields import UnknownFields, shape_of, unknown_fields, with_misspelling_hint
from .unmodelled_names import kind_record, with_known_values, with_kubernetes_fields, with_project_fields
from .unread_kinds import UnreadKinds, intended_kind

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

AnyObject = KubeObject | KubeSchedulerConfiguration

# The number of objects between two progress reports.
PROGRESS_INTERVAL: Final = 256
# The resourceVersion of an object that has none, or that is in a file which the user named.
_NO_VERSION: Final = 0
_DEVICE_KINDS: Final = ("ResourceSlice", "ResourceClaim")


class Objects:
    """The objects of an input by kind, in input order, each with the file it came from.

    Parameters
    ----------
    listener : ProgressListener
        Receives progress in objects validated.
    on_object : callable, optional
        Takes each object that is read and its raw form; a newer copy of an object is passed again.
    as_new_submission : bool
        Whether CronJobs and workflows submit their objects even if they are stored or suspended.
    defers_stored_errors : bool
        Whether a stored object that is invalid goes to `rejected`. The caller must then call `set_aside`.

    Attributes
    ----------
    ignored : Counter
        Kinds that are not read, with how many objects of each.
    unread : UnreadKinds
        The objects of those kinds that stand for pods.
    evidence : Evidence
        Signs of how the input was made.
    unknown : UnknownFields
        Fields that the API does not define at their location.
    skipped : list of str
        Files in folders and archives that hold no Kubernetes objects.
    stored_workloads : set of tuple of (str, str)
        The kind and key of each workload that an API server has stored.
    timestamps : NewestTimestamp
        The newest timestamp of the objects that are read.
    rejected : list of tuple of (str, InputError)
        The kind and the error of each deferred object.
    """

    def __init__(
        self,
        listener: ProgressListener = ignore_progress,
        on_object: Callable[[AnyObject, dict[str, Any]], object] | None = None,
        *,
        as_new_submission: bool = False,
        defers_stored_errors: bool = False,
    ) -> None:
        self._defers_stored_errors = defers_stored_errors
        self.rejected: list[tuple[str, InputError]] = []
        self._kubelets_of_rejected: set[str] = set()
        self._as_new_submission = as_new_submission
        self._job_templates: dict[str, dict[str, Any]] = {}
        self._flows: list[tuple[str, str, dict[str, Any]]] = []  # Volcano JobFlows that await a template
        self._submitters: list[str] = []  # the CronJobs and workflows that were replaced
        self._outdated: list[str] = []  # the new workloads in a removed API version
        self._listener = listener
        self._on_object = on_object
        self.ignored: Counter[str] = Counter()
        self.unread = UnreadKinds()
        self.evidence = Evidence()
        self.pod_warnings = PodWarnings()
        self.unmodelled_settings: list[str] = []
        self.unknown = UnknownFields()
        self.timestamps = NewestTimestamp()
        self._parse_cache = ParseCache()
        self._replicas = ReplicaReader(self._parse_cache, self.timestamps)
        self._items: dict[type, dict[tuple[str, str], tuple[str, str, Any]]] = defaultdict(dict)
        self._models: dict[str, type[Any]] = {}  # by qualified kind, for those that the input has
        self._versions: dict[tuple[str, str], int] = {}  # (kind, key) -> highest resourceVersion
        self._changed: set[tuple[str, str]] = set()  # the objects that occur in several versions
        self.skipped: list[str] = []
        self.stored_workloads: set[tuple[str, str]] = set()
        self._by_key: dict[tuple[str, str], tuple[str, str, Any]] = {}  # (kind, key) -> file, place, object
        self._generated: Counter[tuple[str, str]] = Counter()  # (kind, generateName) -> names so far
        self.name_patterns: dict[tuple[str, str], NamePattern] = {}
        self._admitted: tuple[Pod, ...] = ()
        self._table = KindTable()
        # Objects of unknown kinds that have containers, by kind and version, in case a WorkloadKind follows.
        self._undeclared: dict[tuple[str, str], list[tuple[str, str, dict[str, Any]]]] = {}

    @cached_property
    def _device_readers(self) -> dict[bool, device_objects.DeviceReader]:
        return {
            stored: device_objects.DeviceReader(self._parse_cache, self.timestamps, stored=stored)
            for stored in (False, True)
        }

    def add_file(self, file: str, content: bytes) -> bool:
        """Add the documents of a file, and return whether it has any manifest.

        A member of a folder or archive is skipped if nothing in it looks like a Kubernetes object.

        Raises
        ------
        InputError
            If a manifest is damaged; see `add`.
        """
        member = isinstance(file, MemberName)
        has_manifests = False
        foreign: tuple[Any, str] | None = None  # the first document that is no manifest, and its place
        try:
            for number, document in enumerate(
                read_documents(file, content, self._listener, in_slices=True), 1
            ):
                is_empty_list = untyped_items(document) == []  # `[]`, or `items: []` without a kind
                if document is None or (member and (is_empty_list or is_collector_pod(file, document))):
                    continue
                # `unwrap_export` turns a simulator's export into a List, and leaves other documents alone.
                if member and not is_manifest(unwrap_export(file, document)):
                    foreign = foreign or (document, f"document {number}")
                else:
                    has_manifests = True
                    self.add(file, document, f"document {number}")
        except InputError:
            if has_manifests or not member or resembles_manifest(file, content):
                raise
            self.skipped.append(file)
            return False
        if foreign and has_manifests:
            self.add(file, *foreign)  # among real objects it is an error, which `add` reports
        elif foreign:
            self.skipped.append(file)
        return has_manifests

    def notes(self) -> list[str]:
        """Describe the ignored input: files, outdated copies of objects, unknown fields."""
        notes: list[str] = []
        if self.skipped:
            text = "skipped files that are not readable Kubernetes objects: "
            names = first_few([file.rpartition("/")[2] for file in self.skipped])
            notes.append(Note(text + first_few(self.skipped), brief=text + names))
        if self._submitters:
            notes.append(f"only the next run or first steps are read of {first_few(self._submitters)}")
        if self._outdated:
            names = first_few(self._outdated)
            notes.append(f"Kubernetes 1.16 and later need apps/v1 and a selector to create {names}")
        if self._changed:
            names = first_few(sorted(map(" ".join, self._changed)))
            notes.append(f"using the newest copy of objects that changed during the dump: {names}")
        return [*notes, *self.unknown.notes()]

    def add(self, file: str, document: Any, place: str) -> None:
        """Add a document: an object, a list of objects, or nothing.

        A duplicate object is skipped if both copies agree in all fields that are read, as when two dumps
        overlap.

        Parameters
        ----------
        file : str
            The name of the source file.
        document : object
            The parsed document.
        place : str
            Its position in the file, used for objects without a name.

        Raises
        ------
        InputError
            If it is not a Kubernetes object, the API server would reject it, or it conflicts with an earlier
            object of the same kind and name.
        """
        document = unwrap_export(file, document)
        self.evidence.add_document(document)
        where = place
        try:
            for number, (where, kind, version, raw) in enumerate(unroll(file, document, place), 1):
                if kind == "Pod":
                    self.evidence.add_pod(raw)
                else:
                    self.evidence.add_object(file, kind, raw)
                self._add(file, where, kind, version, raw)
                if number % PROGRESS_INTERVAL == 0:
                    self._listener(
                        "validating: objects", number, len(untyped_items(document) or document["items"])
                    )
        except RecursionError:
            raise InputError(file, where, "", "is nested too deeply") from None

    def _add(self, file: str, place: str, kind: str, version: str, raw: dict[str, Any]) -> None:
        """Add one raw object, or count it as ignored if its kind is not read."""
        if version == EXTENSIONS and (converted := from_extensions(kind, raw)):
            raw, version = converted, converted["apiVersion"]
        model = find_kind(kind, version)
        if model is None and (row := self._table.row(kind, version)):
            is_submitter = bool(row.submits)  # a CronJob or a workflow
            if is_submitter and self._submit(file, place, row, {**raw, "apiVersion": version, "kind": kind}):
                return
            has_pods = row.pod_sets or row.wraps  # in its own templates, or in workloads that it embeds
            if has_pods:
                model = custom_workloads.CustomWorkload
        if (kind, version) == JOB_TEMPLATE:
            self._add_job_template(raw)
            return
        if kind == "Event" and version in EVENT_VERSIONS:
            self.pod_warnings.add(raw)
        if model is None:
            self._ignore(file, place, kind, version, raw)
            return
        raw = self._named(kind, raw)
        if version in REMOVED_VERSIONS and not is_stored(raw):
            raw = with_default_selector(raw)
            self._outdated.append(f"{kind} {value_at(raw, 'metadata.name')}")
        is_custom = model is not Pod and issubclass(model, CustomResource)
        if is_custom:
            raw = with_project_fields(raw)
        is_operator_kind = is_custom and model is custom_workloads.CustomWorkload
        if is_operator_kind:
            try:
                raw = custom_workloads.to_custom_workload(raw, self._table)
            except PathError as error:
                raise InputError(file, f"{kind} in {place}", *error.args) from None
        if is_bundle_file(file) and is_stored(raw):  # Rancher's support bundles write "null" for empty values
            raw = restore_nulls(model, raw, in_string_fields=True)
        try:
            item = self._validate(file, place, kind, version, model, raw)
        except InputError as error:
            field = custom_workloads.upstream_path(raw, error.field) if is_operator_kind else error.field
            located = type(error)(error.file, error.object, field, error.message)
            if not (self._defers_stored_errors and is_stored(raw)):
                raise located from None
            self.rejected.append((kind, located))
            if kind == "Node":
                self._kubelets_of_rejected.add(str(value_at(raw, "status.nodeInfo.kubeletVersion")))
            return
        if item is not None:
            self._store(file, place, *item)
            if (is_operator_kind or (kind in BUILT_IN_KINDS and not is_custom)) and is_stored(raw):
                self.stored_workloads.add((kind, item[0].key))
            if model is WorkloadKind:
                self._read_declared()

    def reported_versions(self) -> tuple[set[str], set[str]]:
        """Return the versions of the API server and of the kubelets, as far as the input has them."""
        infos = (node.status.node_info for node in self.of(Node))
        servers = {info.server_version for info in self.of(SnapshotInfo)}
        return servers, {info.kubelet_version for info in infos if info} | self._kubelets_of_rejected

    def set_aside(self) -> None:
        """Once all objects are added, accept that the `rejected` ones stay unread, or raise an error.

        An API server has accepted them, so its release may differ from those that kubestow knows. That is
        assumed if an object only exceeds a limit, since a dump need not name its server's version, and
        for any error if the cluster is newer than the last release whose final API kubestow knows.
        """
        servers, kubelets = self.reported_versions() if self.rejected else ((), ())
        if not is_beyond_known_api((*servers, *kubelets)):
            for _, error in self.rejected:
                if not isinstance(error, ExceedsLimitError):
                    raise error

    def _ignore(self, file: str, place: str, kind: str, version: str, raw: dict[str, Any]) -> None:
        """Count an object as ignored, for now: a later WorkloadKind or JobTemplate may make it readable."""
        self.ignored[_ignored_name(kind, version)] += 1
        if not intended_kind(kind, version) and (record := kind_record(kind, version, raw)):
            self.add(file, record, place)
        else:
            self.unread.add(kind, version, raw)
        if _has_containers(raw.get("spec")):
            self._undeclared.setdefault((kind, version), []).append((file, place, raw))

    def _validate(
        self, file: str, place: str, kind: str, version: str, model: type[AnyObject], raw: dict[str, Any]
    ) -> tuple[AnyObject | Replica, dict[str, Any]] | None:
        """Parse a raw object with its model, and apply the API server's defaults and checks.

        Return it with the raw form to keep, or None if a repaired copy has been added instead.
        """
        stored = is_stored(raw)
        if model is Pod and (replica := self._replicas.read(raw, stored=stored)) is not None:
            return replica, raw
        if kind in _DEVICE_KINDS and (slice_or_claim := self._device_readers[stored].read(model, raw)):
            return slice_or_claim, raw
        is_known = shape_of(model).knows_all(raw)
        if not is_known and issubclass(model, KubeObject) and model is not WorkloadKind:
            raw = with_known_values(model, raw)
        try:
            item = read(model, raw, file, self._parse_cache)
        except InputError as error:
            # A file that was copied out of a bundle is recognised only by "null" in a field of another type.
            if stored and (restored := restore_nulls(model, raw, in_string_fields=False)) != raw:
                self._add(file, place, kind, version, restored)
                return None
            raise with_misspelling_hint(error, model, raw) from None
        if not stored:
            check_new(item, file)
        if type(item) is Pod:
            item = default_pod(item)
        check(item, file, stored=stored)
        self.timestamps.scan(raw)
        has_unknown_fields = not is_known and self.unknown.scan(model, raw, file, lambda: title(item))
        if has_unknown_fields and isinstance(item, KubeObject):
            raw = with_kubernetes_fields(model, raw)
            item = item.model_copy(update={"metadata": read(type(item), raw, file).metadata})
        elif has_unknown_fields:  # the scheduler's configuration, which has no annotations to record them in
            self.unmodelled_settings = [f.path for f in unknown_fields(model, raw) if f.is_unmodelled]
        elif type(item) is Pod and is_known:  # the fast path would not record a spec's unknown values
            self._replicas.accept(item)
        share_fields_sets(item)
        return item, raw

    def _submit(self, file: str, place: str, row: WorkloadKindSpec, raw: dict[str, Any]) -> bool:
        """Add the objects that a new CronJob or workflow submits; return whether there are any."""
        if not self._as_new_submission and (is_stored(raw) or value_at(raw, "spec.suspend") is True):
            return False
        raw = self._named(row.kind, raw)
        try:
            children = submitted_by(raw, row, self._job_templates, self.name_patterns.get(identity(raw)))
        except PathError as error:
            raise InputError(file, f"{row.kind} in {place}", *error.args) from None
        for child, pattern in children:
            self.name_patterns[identity(child)] = pattern
            self.add(file, child, place)
        if children:
            self._submitters.append(f"{row.kind} {value_at(raw, 'metadata.name')}")
        elif row.submits == "volcano-flows":  # its templates may follow
            self._flows.append((file, place, raw))
        return bool(children)

    def _add_job_template(self, raw: dict[str, Any]) -> None:
        """Record a Volcano JobTemplate, and retry the JobFlows that lacked a template."""
        key = f"{value_at(raw, 'metadata.namespace') or 'default'}/{value_at(raw, 'metadata.name')}"
        self._job_templates[key] = raw
        flows, self._flows = self._flows, []
        for file, place, flow in flows:
            self.ignored -= Counter([flow["kind"]])  # undoes `_ignore`
            self._add(file, place, flow["kind"], flow["apiVersion"], flow)

    def _read_declared(self) -> None:
        """Extend the table of kinds, and read the earlier objects that it now covers."""
        self._table = KindTable(self.of(WorkloadKind))
        for kind, version in [key for key in self._undeclared if self._table.row(*key)]:
            for file, place, raw in self._undeclared.pop((kind, version)):
                self.ignored -= Counter([_ignored_name(kind, version)])
                self.unread.forget(kind)
                self._add(file, place, kind, version, raw)

    def _store(self, file: str, place: str, item: AnyObject | Replica, raw: dict[str, Any]) -> None:
        kind, model = ("Pod", Pod) if isinstance(item, Replica) else (qualified_kind(item), type(item))
        key = (kind, item.key)
        is_new = key not in self._by_key and not isinstance(file, MemberName)  # with no version to record
        if is_new or self._resolve_duplicate(file, place, key, item, raw):
            self._models[kind] = model
            self._by_key[key] = self._items[model][key] = (file, place, item)
            if self._on_object is not None:
                self._on_object(_built(item), raw)

    def _resolve_duplicate(
        self, file: str, place: str, key: tuple[str, str], item: AnyObject | Replica, raw: dict[str, Any]
    ) -> bool:
        """Record an object's version, and return whether it is new or replaces an older copy.

        Collectors such as must-gather save some objects twice, at different times. So in folders and
        archives the higher resourceVersion wins. Any other two copies that differ are an InputError.
        """
        version = resource_version(raw) if isinstance(file, MemberName) else _NO_VERSION
        newest_so_far = self._versions.get(key, _NO_VERSION)
        if version > newest_so_far:
            self._versions[key] = version
        previous = self._by_key.get(key)
        if previous is None:
            return True
        previous_file, previous_place, previous_item = previous
        item = _built(item)
        if _built(previous_item) == item:
            return False
        if _NO_VERSION in (version, newest_so_far) or version == newest_so_far:
            earlier = " ".join(part for part in (previous_file, previous_place) if part)
            raise InputError(
                file, title(item), "", f"conflicting definitions at {place} and in {earlier}; remove one"
            )
        self._changed.add(key)
        return version > newest_so_far

    def _named(self, kind: str, raw: dict[str, Any]) -> dict[str, Any]:
        """Return an object with a generated name, if its manifest has only `generateName`."""
        meta = raw.get("metadata")
        if not isinstance(meta, dict) or meta.get("name"):
            return raw
        base = meta.get("generateName")
        if not isinstance(base, str) or not base:
            return raw
        number = self._generated[kind, base]
        self._generated[kind, base] += 1
        raw = {**raw, "metadata": {**meta, "name": generated_name(base, number)}}
        _, key = identity(raw)
        self.name_patterns[kind, key] = NamePattern(kind, key, generated_name_expression(base))
        return raw

    def include(self, file: str, item: AnyObject, place: str = "") -> None:
        """Add an object without validation or duplicate checks."""
        key = (qualified_kind(item), item.key)
        self._models[key[0]] = type(item)
        self._by_key[key] = self._items[type(item)][key] = (file, place, item)

    def admit_pods(self, classes: PriorityClasses) -> list[str]:
        """Admit the pods, once all are added. Replicas are built from their admitted first pod.

        If no stored pod has a guard (KEP-4664), their cluster is taken to lack the feature, and they get
        that of their class. Return the names of the classes for which this happens.
        """
        originals: dict[int, tuple[str, Pod]] = {}
        for file, _, item in self._items[Pod].values():
            pod = item.first if type(item) is Replica else item
            originals.setdefault(id(pod), (file, pod))
        stored = [pod for _, pod in originals.values() if was_admitted(pod)]
        has_feature = any(
            pod.spec.allow_disruption_by_priority_greater_than_or_equal is not None for pod in stored
        )
        admitted = dict(
            zip(originals, admit_pods(originals.values(), classes, keeps_guard=has_feature), strict=True)
        )
        self._admitted = self._built_pods(lambda pod: admitted[id(pod)])
        specs = (admitted[id(pod)].spec for pod in (() if has_feature else stored))
        guarded = (
            spec for spec in specs if spec.allow_disruption_by_priority_greater_than_or_equal is not None
        )
        return sorted({spec.priority_class_name or "" for spec in guarded})

    def _built_pods(self, convert: Callable[[Pod], Pod]) -> tuple[Pod, ...]:
        items = [item for _, _, item in self._items[Pod].values()]
        replicas = [item for item in items if type(item) is Replica]
        built = iter(build_pods(replicas, [convert(replica.first) for replica in replicas]))
        return tuple([next(built) if type(item) is Replica else convert(item) for item in items])

    def count(self, model: type[AnyObject]) -> int:
        """Return the number of objects of a kind."""
        return len(self._items[model])

    def has(self, kind: str, key: str) -> bool:
        """Whether there is an object of this kind and key."""
        return (kind, key) in self._by_key

    def of[T: AnyObject](self, model: type[T]) -> tuple[T, ...]:
        """Return the objects of a kind. Before `admit_pods`, each call builds the replicas again."""
        if model is Pod:
            return cast("tuple[T, ...]", self._admitted or self._built_pods(lambda pod: pod))
        return tuple([item for _, _, item in self._items[model].values()])

    def of_kind(self, kind: str) -> tuple[Any, ...]:
        """Return the objects of a `qualified_kind`. Unlike `of`, it needs no import of their model."""
        return self.of(self._models[kind]) if kind in self._models else ()

    def custom_resources(self) -> tuple[CustomResource, ...]:
        """Return the custom resources, kind by kind."""
        if all(kind in KINDS for kind in self._models):
            return ()
        resources = (item for kind in CUSTOM_KINDS for item in self.of_kind(".".join(kind)))
        return (*resources, *self.of(custom_workloads.CustomWorkload))

    def with_files[T: AnyObject](self, model: type[T]) -> list[tuple[str, T]]:
        """Return a (file, object) pair for each object of a kind."""
        files = [file for file, _, _ in self._items[model].values()]
        return list(zip(files, self.of(model), strict=True))


def _built(item: AnyObject | Replica) -> AnyObject:
    return build_pods([item], [item.first])[0] if isinstance(item, Replica) else item


def _ignored_name(kind: str, version: str) -> str:
    """Distinguish a known kind in another API group by that group."""
    return f"{kind}.{version.rpartition('/')[0]}" if kind in KINDS else kind


def _has_containers(value: Any, depth: int = 10) -> bool:
    if isinstance(value, dict) and "containers" in value:
        return True
    if not isinstance(value, (dict, list)):
        return False
    children = value.values() if isinstance(value, dict) else value
    return depth > 0 and any(_has_containers(child, depth - 1) for child in children)


def _looks_dumped(file: str, raw: dict[str, Any]) -> bool:
    """Whether an object is stored, or is in a folder or archive and has no apiVersion."""
    return is_stored(raw) or (isinstance(file, MemberName) and "apiVersion" not in raw)


def unroll(file: str, document: Any, place: str) -> Iterator[tuple[str, str, str, dict[str, Any]]]:
    """Yield the location, kind, apiVersion and content of each object in a document, flattening lists.

    The items of a typed list, such as a PodList, inherit a missing kind and apiVersion from it.
    """
    if document is None:
        return
    if (untyped := untyped_items(document)) is not None:
        document = {"apiVersion": "v1", "kind": "List", "items": untyped}
    if not isinstance(document, dict):
        raise InputError(
            file, place, "", "is not a Kubernetes object (a map with apiVersion, kind and metadata)"
        )
    if "instance" in document and "kind" not in document:
        raise InputError(file, place, "", "is a kubestow result; expected Kubernetes objects")
    if is_internal_list(document):
        raise InputError(file, place, "", INTERNAL_FORMAT)
    # Dumps may omit the kind, so it is guessed from the fields. Any other manifest must state it.
    if not document.get("kind") and _looks_dumped(file, document):
        document = with_inferred_kind(document)
    if isinstance(file, MemberName) and document.get("kind") and not is_manifest(document):
        document = {"apiVersion": "unknown/v1", **document}  # discovery data; counted as an ignored kind
    for field in ("kind", "apiVersion"):
        value = document.get(field)
        if value in (None, ""):
            raise InputError(file, place, field, "required")
        if not isinstance(value, str):
            raise InputError(file, place, field, f"must be a string, not {value!r}")
    kind, version = document["kind"], document["apiVersion"]
    items = document.get("items", ())
    if not kind.endswith("List") or not (kind == "List" or "items" in document):
        yield place, kind, version, document
        return
    if items is not None and not isinstance(items, SEQUENCES):
        raise InputError(file, place, "items", "must be a list")
    inherited = {} if kind == "List" else {"kind": kind.removesuffix("List"), "apiVersion": version}
    for index, item in enumerate(items if items is not None else ()):
        if inherited and isinstance(item, dict):
            typed_item = item | {field: item.get(field) or value for field, value in inherited.items()}
        else:
            typed_item = with_inferred_kind(item)
        where = f"{place} items[{index}]"
        if (
            type(typed_item) is dict
            and typed_item.get("kind") == "Pod"
            and typed_item.get("apiVersion") == "v1"
        ):
            yield where, "Pod", "v1", typed_item  # most items; they would pass all the checks above
        else:
            yield from unroll(file, typed_item, where)
