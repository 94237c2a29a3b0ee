"""Fields of an object that the Kubernetes API does not define: mostly misspellings.

They are ignored, as by an API server without strict validation, but reported, because no scheduler enforces a
misspelt constraint. Only the nested objects (*parts*) that models read are checked.
"""

import re
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from difflib import get_close_matches
from typing import Any, Final, Literal, NamedTuple, get_args, get_origin

from pydantic import AliasChoices, BaseModel
from pydantic.fields import FieldInfo

from ...models.ecosystem.platform_tables import KUBERNETES, has_no_effect
from ...models.errors import InputError
from ...models.kubernetes import custom_workloads
from ...models.kubernetes.custom import CustomPart
from ...models.kubernetes.upstream_fields import ENUMERATIONS, UNREAD_FIELDS
from ...models.notes import Note

_MAX_NOTES: Final = 5
_MISSPELT: Final = 0.85  # similarity from which an unread field of a custom resource is reported
# By model, the part in which earlier versions nest its fields.
_EARLIER_WRAPPERS: Final = {"Device": "basic"}
# The content of these has a different kind for each plugin.
_UNCHECKED_PARTS: Final = frozenset((("PluginConfig", "args"),))
_MOUNTS: Final = "volumeMounts"  # numerous and almost unread, so not checked
_INDEX: Final = re.compile(r"\[[^]]*\]")


class UnknownField(NamedTuple):
    """An unknown field: its path in the object, and the most similar known field, if any."""

    path: str
    nearest: str

    @property
    def is_unmodelled(self) -> bool:
        """Whether Kubernetes does define the field, and it affects placement."""
        return self.path.rpartition(".")[2] in KUBERNETES.support


class UnknownFields:
    """The unknown fields of an input, by kind and by path without indices, with how often each was seen."""

    def __init__(self) -> None:
        self._count: Counter[tuple[str, str]] = Counter()
        self._first: dict[tuple[str, str], tuple[str, str, UnknownField]] = {}

    def scan(
        self, model: type[BaseModel], raw: Mapping[str, Any], file: str, title: Callable[[], str]
    ) -> bool:
        """Check an object that a model reads, and return whether it has unknown fields; `title` names it."""
        unknown = list(unknown_fields(model, raw))
        for unknown_field in unknown:
            if unknown_field.is_unmodelled:
                continue
            kind = (model.__name__, _INDEX.sub("", unknown_field.path))
            self._count[kind] += 1
            if self._count[kind] == 1:
                self._first[kind] = (
                    file,
                    title(),
                    unknown_field._replace(path=custom_workloads.upstream_path(raw, unknown_field.path)),
                )
        return bool(unknown)

    def notes(self) -> list[str]:
        """Return a line for each unknown field, the most frequent first, and how many more there are."""
        lines: list[str] = []
        for kind, number in self._count.most_common(_MAX_NOTES):
            file, title, unknown_field = self._first[kind]
            repeats = "" if number == 1 else f" (and {number - 1} more like it)"
            hint = f"; did you mean {unknown_field.nearest}?" if unknown_field.nearest else ""
            note = Note(f"{title}: {unknown_field.path}: unknown field ignored{repeats}{hint}")
            lines.append(note.with_source(file))
        if len(self._count) > _MAX_NOTES:
            lines.append(f"{len(self._count) - _MAX_NOTES} other unknown fields are ignored, too")
        return lines


def unknown_fields(model: type[BaseModel], raw: Mapping[str, Any]) -> Iterator[UnknownField]:
    """Yield the unknown fields of a raw object that a model reads."""
    return _unknown(shape_of(model), raw, "")


def with_misspelling_hint(error: InputError, model: type[BaseModel], raw: Mapping[str, Any]) -> InputError:
    """Return a "required" error with the misspelt field that was probably meant, if there is one."""
    if error.message != "required":
        return error
    parent, _, required_name = error.field.rpartition(".")
    for unknown_field in unknown_fields(model, raw):
        unknown_parent, _, unknown_name = unknown_field.path.rpartition(".")
        if unknown_parent == parent and unknown_field.nearest == required_name:
            message = f"required; found the unknown field {unknown_name}"
            return InputError(error.file, error.object, error.field, message)
    return error


def _unknown(shape: Shape, raw: Mapping[str, Any], path: str) -> Iterator[UnknownField]:
    """Yield the unknown fields of one part and of the parts nested in it; `path` is their prefix."""
    for name in raw:
        if isinstance(name, str) and name not in shape.known:
            near = shape.likely_intended_field(name)
            if (near or not shape.partial) and not has_no_effect(name, raw[name]):
                yield UnknownField(f"{path}{name}", near)
    for name, value in raw.items():
        part = shape.nested_fields.get(name)
        if part is None or name == _MOUNTS:
            continue
        if type(value) is dict:
            if part.is_map:
                for key, item in value.items():
                    if type(item) is dict:
                        yield from _unknown(part.shape, item, f"{path}{name}[{key}].")
            else:
                yield from _unknown(part.shape, value, f"{path}{name}.")
        elif type(value) is list:
            for index, item in enumerate(value):
                if type(item) is dict:
                    yield from _unknown(part.shape, item, f"{path}{name}[{index}].")


class Shape:
    """The fields allowed in a part of an object.

    Attributes
    ----------
    model : type
        The model that reads the part.
    known : frozenset of str
        The names of all valid fields, except the unmodelled ones that would affect scheduling.
    partial : bool
        Whether the model has only some of the fields, as for a custom resource. Only likely misspellings are
        then reported.
    nested_fields : dict
        The fields that hold nested parts, by name.
    enumerations : dict
        The modelled values of each field that is an enumeration, or a list of them.
    """

    def __init__(self, model: type[BaseModel]) -> None:
        self.known = UNREAD_FIELDS.get(model.__name__, frozenset()).difference(KUBERNETES.support)
        self.partial = issubclass(model, CustomPart)
        self._nearest: dict[str, str] = {}
        self.nested_fields: dict[str, Part] = {}
        self.enumerations: dict[str, tuple[str, ...]] = {}
        self.model = model

    def knows_all(self, raw: Mapping[str, Any]) -> bool:
        """Whether all fields and values of a raw part are known, at any depth. This is a fast check."""
        if not self.known.issuperset(raw):
            return False
        for name in self.enumerations:
            if name in raw and self.unknown_values(name, raw[name]):
                return False
        nested = self.nested_fields
        for name in raw if nested else ():
            if name in nested and name != _MOUNTS:
                (shape, is_map), items = nested[name], raw[name]
                if type(items) is dict:
                    items = items.values() if is_map else (items,)
                elif type(items) is not list:
                    continue
                for item in items:
                    if type(item) is dict and not shape.knows_all(item):
                        return False
        return True

    def unknown_values(self, name: str, value: object) -> list[str]:
        """Return the strings in an enumeration's field that are not among its values."""
        items = value if type(value) is list else (value,)
        return [item for item in items if type(item) is str and item and item not in self.enumerations[name]]

    def requires(self, name: str) -> bool:
        """Whether a field has no default."""
        return any(item.alias == name and item.is_required() for item in self.model.model_fields.values())

    def likely_intended_field(self, name: str) -> str:
        """Return the known field that an unknown one may be a misspelling of, or an empty string."""
        if name not in self._nearest:
            self._nearest[name] = "".join(
                get_close_matches(name, self.known, 1, _MISSPELT if self.partial else 0.6)
            )
        return self._nearest[name]

    def fill(self) -> None:
        """Collect the model's fields and nested shapes. It is a separate step, as models may be recursive."""
        fields = self.model.model_fields
        annotations = {
            alias: field.annotation for name, field in fields.items() for alias in field_aliases(name, field)
        }
        self.known |= frozenset(annotations)
        self.enumerations = {
            name: values for name, item in annotations.items() if (values := _literals(item))
        }
        if early_modes := getattr(self.model, "early_modes", None):  # values that the model translates
            self.enumerations["disruptionMode"] += tuple(early_modes)
        for name, text in ENUMERATIONS.get(self.model.__name__, {}).items():
            self.enumerations[name] = tuple(text.split())
        if wrapper := _EARLIER_WRAPPERS.get(self.model.__name__):
            annotations[wrapper] = self.model
        for name, annotation in annotations.items():
            part_model = next(_models(annotation), None)
            if part_model is not None and (self.model.__name__, name) not in _UNCHECKED_PARTS:
                self.nested_fields[name] = Part(shape_of(part_model), _is_map(annotation))


class Part(NamedTuple):
    """A field that holds a part of an object, a list of them, or a map of them by name."""

    shape: Shape
    is_map: bool


_SHAPES: Final[dict[type[BaseModel], Shape]] = {}


def shape_of(model: type[BaseModel]) -> Shape:
    """Return the fields allowed in the part of an object that a model reads."""
    shape = _SHAPES.get(model)
    if shape is None:
        shape = _SHAPES[model] = Shape(model)
        shape.fill()
    return shape


def field_aliases(name: str, field: FieldInfo) -> Iterator[str]:
    """Yield the names that a field of a model has in documents, the current one first."""
    yield field.alias or name
    if isinstance(field.validation_alias, AliasChoices):
        yield from (choice for choice in field.validation_alias.choices if isinstance(choice, str))


def _models(annotation: Any) -> Iterator[type[BaseModel]]:
    if isinstance(annotation, type) and issubclass(annotation, BaseModel):
        yield annotation
    for argument in get_args(annotation):
        yield from _models(argument)


def _literals(annotation: Any) -> tuple[str, ...]:
    if get_origin(annotation) is Literal:
        return get_args(annotation)
    return (
        ()
        if _is_map(annotation)
        else tuple(item for part in get_args(annotation) for item in _literals(part))
    )


def _is_map(annotation: Any) -> bool:
    origin = getattr(annotation, "__origin__", None)
    return origin is dict or any(_is_map(argument) for argument in get_args(annotation))
