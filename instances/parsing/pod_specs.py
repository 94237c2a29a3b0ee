"""Speed up loading by validating what a workload's pods share only once.

Replicas have equal metadata, specs and statuses, apart from a few *individual* fields such as their name and
node. The first valid part becomes the *template* of the others, which need only those fields parsed. Anything
doubtful is left to the full validation, which reports the errors.
"""

from collections.abc import Callable, Hashable, Mapping
from datetime import datetime
from hashlib import blake2b
from sys import intern
from typing import Any, Final, Generic, TypeVar

import orjson

from ...models.kubernetes.base import KubeModel, ParseCache, assemble, compact, parse_timestamp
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
_FIELDS_SET: Final = set(Pod.model_fields)
_FIELDS_SET_WITHOUT_STATUS: Final = _FIELDS_SET - {"status"}
_NO_STATUS: Final = Pod.model_fields["status"].get_default(call_default_factory=True)
_MAX_KEY_BYTES: Final = 512  # longer texts are hashed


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
        attributes = {info.alias: name for name, info in model.model_fields.items()}
        self.model, self.field = model, field
        self._individual = [(name, attributes.get(name), parse) for name, parse in parsers.items()]
        self.by_key: dict[Hashable, M] = {}

    def find(self, raw: Any, context: Hashable = None, labels: Any = None) -> tuple[Hashable, M | None]:
        """Return the key of a raw part, and the parsed part if it has a template.

        `context` and `labels` are the values outside the part on which its defaults and checks depend.
        """
        common, own = dict.copy(raw), {}
        for name, attribute, parse in self._individual:
            if value := common.get(name):
                common[name] = True
                value = parse(value)
                if attribute:
                    own[attribute] = value
        text = orjson.dumps(common, option=orjson.OPT_PASSTHROUGH_DATETIME).decode()
        if "null" in text and orjson.loads(text) != common:
            raise ValueError  # orjson also writes NaN and infinity as null
        if labels and "atchLabelKeys" in text:  # (mis)matchLabelKeys merge labels into selectors
            text += repr(labels)
        key = (
            context,
            text if len(text) <= _MAX_KEY_BYTES else blake2b(text.encode(), digest_size=16).digest(),
        )
        template = self.by_key.get(key)
        if template is None:
            return key, None
        values = template.__dict__
        if own.items() <= values.items():
            return key, template
        return key, assemble(self.model, values | own, template.__pydantic_fields_set__)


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
        self._missing: tuple[_Templates[PodSpec], Hashable] | None = None

    def accept(self, pod: Pod) -> None:
        """Record the pod that `read` last declined, once it has its defaults and has passed all checks."""
        if self._missing is not None:
            templates, key = self._missing
            templates.by_key[key] = compact(pod.spec)

    def read(self, raw: dict[str, Any], *, stored: bool) -> Pod | None:
        """Return a pod whose spec is known and whose other fields are known and valid; otherwise None."""
        self._missing = None
        try:
            return self._read(raw, stored) if _RAW_FIELDS.issuperset(raw) else None
        except (ValueError, TypeError):  # which include the errors of pydantic and orjson
            return None

    def _read(self, raw: dict[str, Any], stored: bool) -> Pod | None:
        metadata = self._part(self._metadata, raw.get("metadata"))
        has_status = raw.get("status") is not None
        status = self._part(self._statuses, raw["status"]) if has_status else _NO_STATUS
        specs = self._stored_specs if stored else self._new_specs
        # A UID or a phase shows that the API server has already merged the label keys into the selectors.
        # `default_pod` looks at the UID, and the checks for new pods look at both.
        context = not metadata.uid, status.phase is None
        key, spec = specs.find(_without_mounts(raw.get("spec")), context, metadata.labels)
        if spec is None:
            self._missing = specs, key
            return None
        if not metadata.namespace:
            metadata = metadata.model_copy(update={"namespace": "default"})
        if not metadata.name or (not stored and any(new_metadata_errors(metadata, "Pod"))):
            return None
        metadata.__dict__["key"] = f"{metadata.namespace}/{metadata.name}"  # replaces the template's
        version = intern(raw["apiVersion"])
        values = {"api_version": version, "kind": "Pod", "metadata": metadata, "spec": spec, "status": status}
        return assemble(Pod, values, _FIELDS_SET if has_status else _FIELDS_SET_WITHOUT_STATUS)

    def _part(self, templates: _Templates[M], raw: Any) -> M:
        """Return a part from its template, or else validate it and make it one."""
        key, part = templates.find(raw)
        if part is None:
            if not shape_of(templates.model).knows_all(raw):
                raise ValueError
            part = compact(templates.model.model_validate(raw, context=self._parse_cache))
            self._timestamps.scan({templates.field: raw})
            templates.by_key[key] = part
        return part

    def _read_volumes(self, raw: Any) -> tuple[Volume, ...]:
        volumes = tuple([self._part(self._volumes, item) for item in raw])
        if any(volume_errors(volumes, "")):
            raise ValueError
        return volumes

    def _time(self, text: Any) -> datetime:
        moment = self._times.get(text)
        if moment is None:
            moment = self._times[text] = parse_timestamp(_text(text))
            self._timestamps.scan({"time": text})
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
