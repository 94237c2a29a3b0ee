"""Read the objects of files as plain dictionaries, after validating them."""

from pathlib import Path
from typing import Any

import orjson

from ...models.errors import InputError
from ...models.kubernetes.kinds import qualified_kind
from ...models.kubernetes.quantity import SpelledFloat
from ...models.kubernetes.snapshot_info import SnapshotInfo
from ...models.memory import bulk_allocation
from ...models.progress import ProgressListener, ignore_progress
from ...models.validation import title
from .field_pruning import pruned
from .files import read_files
from .objects import AnyObject, Objects
from .timestamps import EPOCH


def raw_objects(path: str | Path, listener: ProgressListener = ignore_progress) -> list[dict[str, Any]]:
    """Return the objects in a file or folder without the fields that no model reads, each once.

    A SnapshotInfo with the time of the round is appended, because a dropped field may hold the newest
    timestamp.

    Raises
    ------
    InputError
        If `manifests.load_snapshot` would reject a single object.
    """
    by_key: dict[tuple[str, str], dict[str, Any]] = {}

    def store(item: AnyObject, raw: dict[str, Any]) -> None:
        by_key[qualified_kind(item), item.key] = reduced = to_json_value(pruned(type(item), raw))
        try:
            orjson.dumps(reduced)
        except orjson.JSONEncodeError:
            message = "is nested too deeply or has a number too large for JSON; remove that field"
            raise InputError(str(path), title(item), "", message) from None

    objects = Objects(listener, store)
    with bulk_allocation():
        for file, content in read_files([path], listener):
            objects.add_file(file, content)
    if objects.skipped and not by_key:
        raise InputError(str(path), "", "", "holds no manifest; name a dump of Kubernetes objects")
    manifests = list(by_key.values())
    if objects.timestamps.newest > EPOCH and not objects.of(SnapshotInfo):
        manifests.append(SnapshotInfo.raw(objects.timestamps.newest))
    return manifests


def to_json_value(value: Any) -> Any:
    """Return a JSON value; a YAML number that is a quantity keeps its original spelling, as a string."""
    if isinstance(value, dict):
        return {key: to_json_value(item) for key, item in value.items()}
    if isinstance(value, list):
        return [to_json_value(item) for item in value]
    return value.spelling if isinstance(value, SpelledFloat) else value
