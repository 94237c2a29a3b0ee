"""Parse raw objects into models, reporting pydantic errors as one line with API field paths."""

import re
from collections.abc import Mapping
from typing import Any, cast

from pydantic import ValidationError
from pydantic_core import ErrorDetails

from ..errors import InputError
from ..kubernetes.base import ParseCache
from ..kubernetes.config import KubeSchedulerConfiguration
from ..kubernetes.meta import KubeObject
from .faults import child_path, one_of

AnyObject = KubeObject | KubeSchedulerConfiguration

# The message for each of pydantic's error types.
_EXPECTED = {
    "int_type": "must be an integer",
    "int_parsing": "must be an integer",
    "int_from_float": "must be an integer",
    "float_type": "must be a number",
    "float_parsing": "must be a number",
    "bool_type": "must be true or false",
    "string_type": "must be a string (in quotes)",
    "tuple_type": "must be a list",
    "dict_type": "must be a map",
    "model_type": "must be a map",
    "model_attributes_type": "must be a map",
}


def describe(raw: Mapping[str, Any], namespaced: bool = True) -> str:
    """Return the kind and key of a raw object, for error messages."""
    kind = str(raw.get("kind", ""))
    meta = raw.get("metadata")
    if not isinstance(meta, Mapping):
        return kind
    name = str(meta.get("name") or "")
    return f"{kind} {meta.get('namespace') or 'default'}/{name}" if namespaced else f"{kind} {name}"


def _path(location: tuple[int | str, ...]) -> str:
    path = ""
    for part in location:
        path = f"{path}[{part}]" if isinstance(part, int) else child_path(path, part)
    return path


def _short(value: object) -> str:
    text = repr(value)
    return text if len(text) <= 60 else f"{text[:57]}..."


def _message(error: ErrorDetails) -> str:
    kind, value, context = error["type"], error["input"], error.get("ctx", {})
    if kind == "missing":
        return "required"
    if kind == "literal_error":
        options = re.findall(r"'([^']+)'", str(context["expected"]).replace("''", ""))
        return f"must be {one_of(options)}, not {_short(value)}"
    if kind == "value_error":
        return str(context["error"])
    if kind in ("too_short", "string_too_short") and context["min_length"] == 1:
        return "must not be empty"
    if kind == "greater_than":
        return f"must be more than {context['gt']:g}, not {_short(value)}"
    if kind in ("greater_than_equal", "less_than_equal"):
        return f"{_short(value)} is out of range"
    if kind in _EXPECTED:
        return f"{_EXPECTED[kind]}, not {_short(value)}"
    return error["msg"]


def first_error(invalid: ValidationError) -> tuple[str, str]:
    """Return the path of the first invalid field, and its problem."""
    error = invalid.errors(include_url=False)[0]
    return _path(error["loc"]), _message(error)


# In early versions of the resource API, a request has no `exactly`, and a device's fields are under `basic`.
_EXACTLY = re.compile(r"(\.requests\[\d+\])\.exactly\b")
_DEVICE = re.compile(r"(\.devices\[\d+\])\.(?!name\b)")


def versioned_path(item: AnyObject, field: str) -> str:
    """Return a field's path as the object's own version spells it.

    Objects are stored in one shape for all versions, but an error must name the field in the file.
    """
    version = item.api_version.rpartition("/")[2]
    return _versioned_path(item.kind, version, field)


def _versioned_path(kind: str, version: str, field: str) -> str:
    if version in ("v1beta1", "v1alpha3") and kind in ("ResourceClaim", "ResourceClaimTemplate"):
        return _EXACTLY.sub(r"\1", field)
    if version in ("v1beta1", "v1alpha3") and kind == "ResourceSlice":
        return _DEVICE.sub(r"\1.basic.", field)
    if version == "v1alpha1" and kind == "Workload":
        return field.replace("podGroupTemplates", "podGroups").replace("schedulingPolicy", "policy")
    return field


def read[T: AnyObject](
    model: type[T], raw: Mapping[str, Any], file: str, kept: ParseCache | None = None
) -> T:
    """Parse a raw object into its model.

    Parameters
    ----------
    kept : ParseCache, optional
        Values parsed from other objects, which are reused for equal values in this one.

    Raises
    ------
    InputError
        If a field has the wrong type, an unknown value or is missing.
    """
    try:
        return cast("T", model.model_validate(raw, context=kept))
    except ValidationError as invalid:
        place, message = first_error(invalid)
        namespaced = issubclass(model, KubeObject) and model.namespaced
        version = str(raw.get("apiVersion", "")).rpartition("/")[2]
        field = _versioned_path(str(raw.get("kind", "")), version, place)
        raise InputError(file, describe(raw, namespaced), field, message) from None
