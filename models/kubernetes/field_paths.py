"""Paths into raw objects: dotted lists of fields, with `|` between alternatives."""

from functools import lru_cache
from typing import Any


class PathError(ValueError):
    """A field has the wrong type; the arguments are its path and the message."""


@lru_cache(maxsize=1024)
def _split(paths: str) -> tuple[tuple[str, ...], ...]:
    return tuple(tuple(filter(None, path.split("."))) for path in paths.split("|"))


def value_at(raw: Any, paths: str) -> Any:
    """Return the value at the first path that has one, or None."""
    for names in _split(paths):
        value = raw
        for name in names:
            value = value.get(name) if isinstance(value, dict) else None
        if value is not None:
            return value
    return None


def map_at(raw: Any, path: str) -> dict[str, Any]:
    """Return the map at a path, empty if there is none; raise PathError."""
    value = value_at(raw, path)
    if not isinstance(value, dict | None):
        raise PathError(path, "must be a map")
    return value or {}


def entries_at(raw: Any, path: str) -> list[tuple[str, str, Any]]:
    """Return the path prefix, key and value of each entry of a list or map; raise PathError."""
    value = value_at(raw, path)
    if not isinstance(value, list | dict | None):
        raise PathError(path, "must be a list or a map")
    items = value.items() if isinstance(value, dict) else enumerate(value or ())
    return [(f"{path}[{key}].", str(key), item) for key, item in items]
