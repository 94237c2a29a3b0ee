"""Read the objects of files as plain dictionaries, after validating them, for a snapshot."""

from itertools import chain
from pathlib import Path
from typing import Any

import orjson

from ..models.errors import InputError
from ..models.kubernetes.kinds import qualified_kind
from ..models.kubernetes.pod import Pod
from ..models.kubernetes.snapshot_info import SnapshotInfo
from ..models.validation import title
from ..runtime.memory import bulk_allocation
from ..runtime.progress import ProgressListener, ignore_progress
from .completeness import SAVED_GAPS, input_gaps
from .expand import owners_among
from .parsing.field_pruning import pruned
from .parsing.files import read_files
from .parsing.objects import AnyObject, Objects
from .parsing.raw_objects import to_json_value
from .parsing.timestamps import EPOCH


def raw_objects(*paths: str | Path, listener: ProgressListener = ignore_progress) -> list[dict[str, Any]]:
    """Return the objects in files or folders without the fields that no model reads, each once.

    A SnapshotInfo with the time of the round and the input's gaps is appended, because dropped fields may
    hold the newest timestamp and the evidence of gaps.

    Raises
    ------
    InputError
        If `manifests.load_snapshot` would reject a single object.
    """
    name = " ".join(map(str, paths))
    by_key: dict[tuple[str, str], dict[str, Any]] = {}

    def store(item: AnyObject, raw: dict[str, Any]) -> None:
        by_key[qualified_kind(item), item.key] = reduced = to_json_value(pruned(type(item), raw))
        try:
            orjson.dumps(reduced)
        except orjson.JSONEncodeError:
            message = "is nested too deeply or has a number too large for JSON; remove that field"
            raise InputError(name, title(item), "", message) from None

    objects = Objects(listener, store, defers_stored_errors=True)
    with bulk_allocation():
        for file, content in read_files(paths, listener):
            objects.add_file(file, content)
    objects.set_aside()
    if objects.skipped and not by_key:
        raise InputError(name, "", "", "holds no manifest; name a dump of Kubernetes objects")
    creators = objects.unread.saved
    manifests = [*by_key.values(), *chain.from_iterable(creators.values())]
    if not objects.of(SnapshotInfo):
        all_gaps = input_gaps(objects, objects.of(Pod), owners_among(objects), expand=False)
        gaps = {gap.kind for gap in all_gaps if gap.name not in creators}
        saved_gaps = [kind for kind in SAVED_GAPS if kind in gaps]
        if saved_gaps or objects.timestamps.newest > EPOCH:
            manifests.append(SnapshotInfo.raw(objects.timestamps.newest, gaps=saved_gaps))
    return manifests
