"""Read the documents of a snapshot again, with all the kinds and fields that its models drop."""

from __future__ import annotations

import json
import os
import zlib
from collections import Counter
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final
from weakref import WeakKeyDictionary

import orjson

from ..models.errors import InputError
from ..models.kubernetes.kinds import find_kind
from ..models.kubernetes.meta import KubeObject, generated_name
from ..models.snapshot import OBJECT_FIELDS, Documents
from .parsing.documents import read_documents
from .parsing.files import STANDARD_INPUT, read_files
from .parsing.objects import unroll
from .parsing.recognition import resource_version
from .parsing.simulator_export import unwrap_export

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from ..models.snapshot import Snapshot

Manifest = dict[str, Any]
Identity = tuple[str, str, str, str]
"""An object's API group, kind, namespace and name."""

_READ: Final[WeakKeyDictionary[Documents, dict[Identity, Manifest] | None]] = WeakKeyDictionary()


def identity_of(manifest: Manifest) -> Identity:
    """Return the identity of a document."""
    metadata, group = manifest["metadata"], manifest["apiVersion"].rpartition("/")[0]
    return group, manifest["kind"], metadata.get("namespace") or "", metadata["name"]


def objects_of(snapshot: Snapshot) -> dict[Identity, KubeObject]:
    """Return all objects of a snapshot."""
    return {
        (item.api_version.rpartition("/")[0], item.kind, item.namespace, item.name): item
        for name in (*OBJECT_FIELDS.values(), "custom_resources")
        for item in getattr(snapshot, name)
    }


def written_documents(snapshot: Snapshot) -> dict[Identity, Manifest] | None:
    """Return the documents of the input, which must not be modified, without Secrets.

    Those of objects that were removed or changed after loading are omitted. The result is None if the
    snapshot has no documents, or those of a pipe were not kept, or their files have changed.
    """
    source = snapshot.documents
    if source is None or source.loaded is None:
        return None
    if source not in _READ:
        _READ[source] = _read_again(source)
    if (documents := _READ[source]) is None:
        return None
    current = objects_of(snapshot)
    pairs = ((key, item, current.get(key)) for key, item in objects_of(source.loaded).items())
    outdated = {key for key, before, now in pairs if now is not before and now != before}
    return {key: document for key, document in documents.items() if key not in outdated}


def with_documents(snapshot: Snapshot, source: Documents, checksum: int) -> Snapshot:
    """Return a snapshot that remembers its source, whose contents have this CRC-32."""
    return replace(snapshot, documents=replace(source, checksum=checksum, loaded=snapshot))


def can_read_again(paths: Iterable[str | os.PathLike[str]]) -> bool:
    """Whether all paths are files or folders, and none is standard input or a pipe."""
    return all(
        str(path) != STANDARD_INPUT and (os.path.isfile(path) or os.path.isdir(path)) for path in paths
    )


def with_kept_documents(snapshot: Snapshot, contents: Iterable[tuple[str, bytes]]) -> Snapshot:
    """Return a snapshot that holds its documents. It may be sent to workers, so it holds no Secrets."""
    items = [document for file, content in contents for document in _documents_in(file, content)]
    text = orjson.dumps({"apiVersion": "v1", "kind": "List", "items": items})
    return with_documents(snapshot, Documents(contents=((snapshot.name, text),)), zlib.crc32(text))


def _read_again(source: Documents) -> dict[Identity, Manifest] | None:
    if not can_read_again(source.paths):
        return None
    documents: dict[Identity, Manifest] = {}
    generated: Counter[tuple[str, str]] = Counter()
    checksum = 0
    with suppress(InputError):  # the checksum then differs
        for file, content in source.contents or read_files(source.paths):
            checksum = zlib.crc32(content, checksum)
            for document in _named(_documents_in(file, content), generated):
                earlier = documents.setdefault(identity_of(document), document)
                if resource_version(document) > resource_version(earlier):
                    documents[identity_of(document)] = document
    return documents if checksum == source.checksum else None


def _documents_in(file: str, content: bytes) -> Iterator[Manifest]:
    """Yield the objects of a file as plain JSON. The loader has reported whatever is not one."""
    with suppress(InputError):
        for document in read_documents(file, content):
            for _, kind, _, raw in unroll(file, unwrap_export(file, document), ""):
                if kind != "Secret" and isinstance(raw.get("metadata"), dict):
                    with suppress(ValueError, TypeError, RecursionError):
                        yield orjson.loads(json.dumps(raw, default=str))


def _named(documents: Iterable[Manifest], generated: Counter[tuple[str, str]]) -> Iterator[Manifest]:
    """Give documents the names and namespaces that the loader gives their objects."""
    for document in documents:
        kind, metadata = document["kind"], document["metadata"]
        if not metadata.get("name") and isinstance(base := metadata.get("generateName"), str):
            metadata["name"] = generated_name(base, generated[kind, base])
            generated[kind, base] += 1
        model = find_kind(kind, document["apiVersion"])
        if model and issubclass(model, KubeObject):
            namespace = metadata.pop("namespace", "") or "default"
            metadata |= {"namespace": namespace} if model.namespaced else {}
        if isinstance(metadata.get("name"), str) and isinstance(metadata.get("namespace") or "", str):
            yield document
