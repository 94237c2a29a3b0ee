"""Patches as an API server applies them: JSON Patch (RFC 6902) and strategic merge, as far as tests need."""

from copy import deepcopy

JSON_PATCH = "application/json-patch+json"
MERGE_KEYS = {"reservedFor": "uid", "conditions": "type"}
"""The merge key of each list; lists of strings are merged as sets."""


class TestFailed(Exception):
    """A JSON Patch operation failed."""

    __test__ = False


def json_patch(document, operations):
    """Apply JSON Patch operations in order. As in Kubernetes, `test` treats a missing field as null."""
    document = deepcopy(document)
    for operation in operations:
        *names, last = (
            name.replace("~1", "/").replace("~0", "~") for name in operation["path"].split("/")[1:]
        )
        parent = document
        for name in names:
            if name not in parent:
                raise TestFailed(f"{operation['path']}: no such field")
            parent = parent[name]
        if operation["op"] == "test":
            if parent.get(last) != operation["value"]:
                raise TestFailed(f"{operation['path']} is {parent.get(last)}, not {operation['value']}")
        elif operation["op"] == "add":
            parent[last] = deepcopy(operation["value"])
        elif operation["op"] == "remove":
            if last not in parent:
                raise TestFailed(f"{operation['path']}: no such field")
            del parent[last]
        else:
            raise TestFailed(f"unknown operation {operation['op']}")
    return document


def strategic_merge(document, patch):
    """Apply a strategic merge patch.

    Maps are merged field by field, finalizers as a set, and the lists in `MERGE_KEYS` by their merge key.
    """
    merged = dict(deepcopy(document))
    for name, value in patch.items():
        old = merged.get(name)
        if value is None:
            merged.pop(name, None)
        elif isinstance(value, dict):
            merged[name] = strategic_merge(old or {}, value)
        elif name in MERGE_KEYS:
            key = MERGE_KEYS[name]
            entries = {entry[key]: entry for entry in (*(old or ()), *value)}
            merged[name] = list(entries.values())
        elif name == "finalizers":
            merged[name] = list(dict.fromkeys((*(old or ()), *value)))
        else:
            merged[name] = deepcopy(value)
    return merged
