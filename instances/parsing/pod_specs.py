"""Speed up loading by validating what a workload's pods share only once.

Replicas have equal metadata, specs and statuses, apart from a few *individual* fields such as their name and
node. The first valid part becomes the *template* of the others, which need only those fields parsed. Anything
doubtful is left to the full validation, which reports the errors.
"""

from collections.abc import Callable, Hashable, Mapping, Sequence
from datetime import datetime
from hashlib import blake2b
from sys import intern
from typing import Any, Final, Generic, NamedTuple, TypeVar

import orjson

from ...models.kubernetes.base import KubeModel, ParseCache, compact, copy_with, parse_timestamp
from ...models.kubernetes.meta import ObjectMeta
from ...models.kubernetes.pod import Pod, PodSpec, PodStatus, mounts_with_options
from ...models.kubernetes.volumes import Volume
from ...models.validation.creation.metadata import new_metadata_errors
from ...models.validation.creation.names import object_name_error
from ...models.validation.pod import volume_errors
from .timestamps import NewestTimestamp
from .unknown_fields import shape_of

M = TypeVar("M", bound=KubeModel)

_RAW_FIELDS: Final = frozenset(("apiVersion", "kind", "metadata", "spec", "status"))
_NO_STATUS: Final = Pod.model_fields["status"].get_default(call_default_factory=True)
_MAX_KEY_BYTES: Final = 512  # longer texts are hashed


class Replica(NamedTuple):
    """A valid pod that has no objects yet: its templates, and its individual fields.

    `first` is the pod whose spec is the template. `status` is `_NO_STATUS` if the pod has none.
    """

    key: str
    first: Pod
    metadata: ObjectMeta
    status: PodStatus
    name: str
    uid: str
    creation_timestamp: datetime | None
    start_time: datetime | None
    node_name: str | None
    volumes: tuple[Volume, ...] | None


def build_pods(replicas: Sequence[Replica], templates: Sequence[Pod]) -> list[Pod]:
    """Build the pods of replicas, given the `first` pod of each, or its admitted form.

    Each part is built for all pods in turn, so that it is contiguous in memory. Loops over all pods of a
    large cluster otherwise spend most of their time on cache misses.
    """
    metadata = [
        copy_with(r.metadata, name=r.name, uid=r.uid, creation_timestamp=r.creation_timestamp, key=r.key)
        for r in replicas
    ]
    statuses = [copy_with(r.status, start_time=r.start_time) if r.start_time else r.status for r in replicas]
    specs = list(map(_spec_of, replicas, templates))
    return [
        copy_with(template, metadata=meta, spec=spec, status=status)
        for template, meta, spec, status in zip(templates, metadata, specs, statuses, strict=True)
    ]


def _spec_of(replica: Replica, template: Pod) -> PodSpec:
    spec = template.spec
    if replica.volumes and replica.volumes != spec.volumes:
        return copy_with(spec, node_name=replica.node_name or spec.node_name, volumes=replica.volumes)
    return copy_with(spec, node_name=replica.node_name) if replica.node_name else spec


class _Templates(Generic[M]):
    """The templates of one part of a pod. Its methods raise ValueError or TypeError for a doubtful part.

    Parameters
    ----------
    field : str
        The name of the part in its parent.
    parsers : mapping
        The parser of each individual field, by its name in manifests.
    """

    def __init__(self, model: type[M], field: str, parsers: Mapping[str, Callable[[Any], Any]]) -> None:
        self.model, self.field = model, field
        self._individual = list(parsers.items())
        self.by_key: dict[Hashable, M] = {}

    def key_of(self, raw: Any, own: dict[str, Any], labels: Any = None) -> Hashable:
        """Return the key of a raw part's template, and add its parsed individual fields to `own`.

        `labels` are those of the pod, if the part's defaults may depend on them.
        """
        common = dict.copy(raw)
        for name, parse in self._individual:
            if value := common.get(name):
                common[name] = True
                own[name] = parse(value)
        text = orjson.dumps(common, option=orjson.OPT_PASSTHROUGH_DATETIME).decode()
        if "null" in text and orjson.loads(text) != common:
            raise ValueError  # orjson also writes NaN and infinity as null
        if labels and "atchLabelKeys" in text:  # (mis)matchLabelKeys merge labels into selectors
            text += repr(labels)
        return text if len(text) <= _MAX_KEY_BYTES else blake2b(text.encode(), digest_size=16).digest()


class ReplicaReader:
    """Reads the pods whose spec resembles that of an earlier pod, and reports their timestamps."""

    def __init__(self, parse_cache: ParseCache, timestamps: NewestTimestamp) -> None:
        self._parse_cache = parse_cache
        self._timestamps = timestamps
        self._times: dict[str, datetime] = {}
        unread = dict.fromkeys(("resourceVersion", "managedFields"), self._unread)
        self._metadata = _Templates(
            ObjectMeta, "metadata", {"name": _text, "uid": _text, "creationTimestamp": self._time, **unread}
        )
        self._statuses = _Templates(PodStatus, "status", {"startTime": self._time})
        self._volumes = _Templates(Volume, "volumes", {"name": _text})
        self._new_specs = _Templates(PodSpec, "spec", {"nodeName": _node_name})
        self._stored_specs = _Templates(
            PodSpec, "spec", {"nodeName": intern, "hostname": _text, "volumes": self._read_volumes}
        )
        self._first_pods: dict[Hashable, Pod] = {}
        self._valid_as_new: set[int] = set()  # the ids of metadata templates
        self._missing: Hashable = None

    def accept(self, pod: Pod) -> None:
        """Record the pod that `read` last declined, once it has its defaults and has passed all checks."""
        if self._missing is not None:
            compact(pod.spec)
            self._first_pods[self._missing] = compact(pod)

    def read(self, raw: dict[str, Any], *, stored: bool) -> Replica | None:
        """Return a pod whose spec is known and whose other fields are known and valid; otherwise None."""
        self._missing = None
        try:
            return self._read(raw, stored) if _RAW_FIELDS.issuperset(raw) else None
        except (ValueError, TypeError):  # which include the errors of pydantic and orjson
            return None

    def _read(self, raw: dict[str, Any], stored: bool) -> Replica | None:
        own: dict[str, Any] = {}
        metadata = self._template(self._metadata, raw.get("metadata"), own)
        has_status = raw.get("status") is not None
        status = self._template(self._statuses, raw["status"], own) if has_status else _NO_STATUS
        specs = self._stored_specs if stored else self._new_specs
        spec_key = specs.key_of(_without_mounts(raw.get("spec")), own, metadata.labels)
        # A UID or a phase shows that the API server has already merged the label keys into the selectors.
        # `default_pod` looks at the UID, and the checks for new pods look at both.
        key = spec_key, stored, "uid" in own, status.phase is None, has_status, raw["apiVersion"]
        first = self._first_pods.get(key)
        if first is None:
            self._missing = key
            return None
        name = own.get("name")
        if not name or not (stored or self._is_valid_as_new(metadata, name)):
            return None
        return Replica(
            f"{metadata.namespace}/{name}",
            first,
            metadata,
            status,
            name,
            own.get("uid", ""),
            own.get("creationTimestamp"),
            own.get("startTime"),
            own.get("nodeName"),
            own.get("volumes"),
        )

    def _is_valid_as_new(self, template: ObjectMeta, name: str) -> bool:
        if id(template) not in self._valid_as_new and not any(new_metadata_errors(template, "Pod")):
            self._valid_as_new.add(id(template))
        return id(template) in self._valid_as_new and not object_name_error(name)

    def _template(self, templates: _Templates[M], raw: Any, own: dict[str, Any]) -> M:
        """Return a part's template, which is the validated part if it is the first; `own` as in `key_of`."""
        key = templates.key_of(raw, own)
        part = templates.by_key.get(key)
        if part is None:
            if not shape_of(templates.model).knows_all(raw):
                raise ValueError
            part = templates.model.model_validate(raw, context=self._parse_cache)
            if templates.model is ObjectMeta and not raw.get("namespace"):
                part = part.model_copy(update={"namespace": "default"})
            self._timestamps.scan({templates.field: raw})
            templates.by_key[key] = compact(part)
        return part

    def _read_volumes(self, raw: Any) -> tuple[Volume, ...]:
        volumes = []
        for item in raw:
            own: dict[str, Any] = {}
            template = self._template(self._volumes, item, own)
            volumes.append(template if template.name == own.get("name") else copy_with(template, **own))
        if any(volume_errors(volumes, "")):
            raise ValueError
        return tuple(volumes)

    def _time(self, text: Any) -> datetime:
        moment = self._times.get(text)
        if moment is None:
            moment = self._times[text] = parse_timestamp(_text(text))
            self._timestamps.newest = max(self._timestamps.newest, moment)
        return moment

    def _unread(self, value: Any) -> None:
        self._timestamps.scan([value])


def _text(value: Any) -> str:
    if type(value) is not str or not value.isascii():
        raise TypeError
    return value


def _node_name(value: Any) -> str:
    if object_name_error(_text(value)):
        raise ValueError
    return intern(value)


def _without_mounts(spec: Any) -> Any:
    """Drop the mounts that nothing reads from a raw spec: each pod's token has a name of its own."""
    if "volumes" not in spec:
        return spec
    spec = dict.copy(spec)
    for field in spec.keys() & ("containers", "initContainers"):
        if type(spec[field]) is list:
            spec[field] = [
                {**item, "volumeMounts": mounts_with_options(item["volumeMounts"])}
                if "volumeMounts" in item
                else item
                for item in spec[field]
            ]
    return spec
