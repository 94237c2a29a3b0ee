"""Repair the manifests of Rancher's support-bundle-kit, which writes "null" for null and for "".

The kit, which makes Harvester's bundles, replaces them in the API server's JSON. The type of a field shows
which one was meant. Source: rancher/support-bundle-kit, pkg/manager/collectors/common.go.
"""

import re
from functools import cache, lru_cache
from types import UnionType
from typing import Annotated, Any, Final, Union, get_args, get_origin

from pydantic import BaseModel

from .unknown_fields import field_aliases, shape_of

_NULL: Final = "null"
# The second form is a bundle that is read from inside its `yamls` folder.
_BUNDLE_FILE: Final = re.compile(
    r"(?:^|/)yamls/(?:cluster|namespaced)/|^(?:cluster|namespaced/[^/]+)/(?:[^/]+/)?v\d\w*/\w+\.yaml$"
)
# Names and keys are never empty, so in these fields "null" is the literal word. Class names can be empty.
_NEVER_EMPTY: Final = re.compile(r"key|name|namespace|\w+(?<!Class)Name")


@lru_cache(maxsize=1)
@lru_cache(maxsize=1)
def is_bundle_file(file: str) -> bool:
    """Whether a file's path is one that the kit writes."""
    return _BUNDLE_FILE.search(file.replace("\\", "/")) is not None


def restore_nulls(model: type[BaseModel], raw: Any, *, in_string_fields: bool) -> Any:
    """Return a copy of a raw object with None for "null" in the fields that cannot hold a string.

    With `in_string_fields`, "null" also becomes "" in string fields, label values and lists of strings. Set
    it only for a file that `is_bundle_file`: in any other, "null" may be the literal word.
    """
    if isinstance(raw, list):
        return [restore_nulls(model, item, in_string_fields=in_string_fields) for item in raw]
    if not isinstance(raw, dict):
        return raw
    nested_fields, string_fields = shape_of(model).nested_fields, _string_fields(model)
    restored: dict[str, Any] = {}
    for field, value in raw.items():
        part = nested_fields.get(field)
        if value == _NULL and field not in string_fields:
            restored[field] = None
        elif part and part.is_map and isinstance(value, dict):
            restored[field] = {
                key: restore_nulls(part.shape.model, item, in_string_fields=in_string_fields)
                for key, item in value.items()
            }
        elif part:
            restored[field] = restore_nulls(part.shape.model, value, in_string_fields=in_string_fields)
        elif in_string_fields and not _NEVER_EMPTY.fullmatch(str(field)):
            restored[field] = _restore_empty_strings(value)
        else:
            restored[field] = value
    return restored


def _restore_empty_strings(value: Any) -> Any:
    if isinstance(value, dict):
        return {key: "" if item == _NULL else item for key, item in value.items()}
    if isinstance(value, list):
        return ["" if item == _NULL else item for item in value]
    return "" if value == _NULL else value


@cache
def _string_fields(model: type[BaseModel]) -> frozenset[str]:
    return frozenset(
        alias
        for name, field in model.model_fields.items()
        if _accepts_any_string(field.annotation)
        for alias in field_aliases(name, field)
    )


def _accepts_any_string(annotation: Any) -> bool:
    if get_origin(annotation) in (Annotated, Union, UnionType):
        return any(map(_accepts_any_string, get_args(annotation)))
    return annotation is str
