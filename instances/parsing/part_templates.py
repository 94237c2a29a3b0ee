"""Parse the parts that many objects share only once.

Such parts are equal apart from a few *individual* fields, such as a name. The first valid one becomes the
*template* of the others.
"""

from collections.abc import Callable, Hashable, Mapping
from datetime import datetime
from hashlib import blake2b
from typing import Any, Final

import orjson

from ...models.kubernetes.base import KubeModel, ParseCache, compact, copy_with, parse_timestamp
from ...models.kubernetes.meta import ObjectMeta
from ...models.validation.creation.metadata import new_metadata_errors
from ...models.validation.creation.names import object_name_error
from .timestamps import NewestTimestamp
from .unknown_fields import shape_of

_MAX_KEY_BYTES: Final = 512  # longer texts are hashed


class Templates[M: KubeModel]:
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
        self.attributes = {item.alias: name for name, item in model.model_fields.items()}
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


class TemplateReader:
    """The base of the readers that use templates. It reports the timestamps of the parts that it reads."""

    def __init__(self, parse_cache: ParseCache, timestamps: NewestTimestamp) -> None:
        self._parse_cache = parse_cache
        self._timestamps = timestamps
        self._times: dict[str, datetime] = {}
        unread = dict.fromkeys(("resourceVersion", "managedFields"), self._unread)
        self._metadata = Templates(
            ObjectMeta,
            "metadata",
            {"name": ascii_text, "uid": ascii_text, "creationTimestamp": self._time, **unread},
        )
        self._valid_as_new: set[int] = set()  # the ids of metadata templates

    def _is_valid_as_new(self, template: ObjectMeta, name: str) -> bool:
        if id(template) not in self._valid_as_new and not any(new_metadata_errors(template, "Pod")):
            self._valid_as_new.add(id(template))
        return id(template) in self._valid_as_new and not object_name_error(name)

    def _template[M: KubeModel](self, templates: Templates[M], raw: Any, own: dict[str, Any]) -> M:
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

    def _part[M: KubeModel](self, templates: Templates[M], raw: Any) -> M:
        """Return a part: its template, with its individual fields."""
        own: dict[str, Any] = {}
        template, names = self._template(templates, raw, own), templates.attributes
        return copy_with(template, **{names[name]: value for name, value in own.items()}) if own else template

    def _parts[M: KubeModel](self, templates: Templates[M], raw: Any) -> tuple[M, ...]:
        return tuple([self._part(templates, item) for item in raw])

    def _time(self, text: Any) -> datetime:
        moment = self._times.get(text)
        if moment is None:
            moment = self._times[text] = parse_timestamp(ascii_text(text))
            self._timestamps.newest = max(self._timestamps.newest, moment)
        return moment

    def _unread(self, value: Any) -> None:
        self._timestamps.scan([value])


def ascii_text(value: Any) -> str:
    """Return an ASCII string, and raise TypeError for any other value."""
    if type(value) is not str or not value.isascii():
        raise TypeError
    return value
