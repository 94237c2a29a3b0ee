"""Load the rounds of a suite as snapshots, each with a hash of its input."""

from __future__ import annotations

import hashlib
from dataclasses import replace
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from ...models.errors import KubestowError
from ...models.inputs.suite import InputParts, SuiteRound, rules_of
from ...models.kubernetes.features import FeatureGates
from ...models.snapshot import Documents
from ...runtime.progress import ProgressListener, ignore_progress
from ..manifests import parse_snapshot
from ..parsing.documents import read_documents
from ..parsing.files import read_files

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from ...models.inputs.suite import KnownInstance, Suite, SuiteInstance

_PART_DIGITS: Final = 16


def load_round(
    suite: Suite,
    instance: SuiteInstance,
    listener: ProgressListener = ignore_progress,
    recorded: KnownInstance | None = None,
) -> SuiteRound:
    """Read a round of a suite; an unreadable input gives a round that carries the error."""
    rules = rules_of(suite, instance)
    sources = (instance.source, *instance.more_sources)
    try:
        files = [list(read_files([source], listener)) for source in sources]
        contents = list(chain(*files))
        snapshot = parse_snapshot(
            contents,
            name=instance.name,
            expand=None,
            feature_gates=FeatureGates.parse(instance.gates),
            listener=listener,
            documents=Documents(paths=tuple(str(Path(source).absolute()) for source in sources)),
        )
    except KubestowError as error:
        missing = not all(Path(source).exists() for source in sources)
        return SuiteRound(name=instance.name, rules=rules, error=str(error), missing=missing)
    if instance.detect_release:
        instance = replace(instance, kube_version=snapshot.kube_version)
    else:
        snapshot = replace(snapshot, kube_version=instance.kube_version, release_note="")
    # With created pods or claims, it is another round than the files alone.
    mark = b"expanded" if snapshot.is_expanded else b""
    digest = hash_of(dict(zip(sources, files, strict=True)), mark)
    parts = recorded.parts if recorded and recorded.input == digest else _parts_of(contents, mark)
    return SuiteRound(
        name=instance.name,
        rules=rules_of(suite, instance),
        input=digest,
        parts=None if suite.prefer == "scores" else parts,  # two profiles' scores cannot be compared
        snapshot=snapshot,
    )


def hash_of(files: Mapping[str, Iterable[tuple[str, bytes]]], mark: bytes = b"") -> str:
    """Return a hash of each source's uncompressed files, and of their names relative to a folder."""
    digest = hashlib.sha256(mark)
    for source, contents in files.items():
        folder = Path(source).is_dir()
        for file, content in contents:
            name = Path(file).relative_to(source).as_posix() if folder else ""
            for part in (name.encode(), content):
                digest.update(len(part).to_bytes(8, "big") + part)
    return f"sha256:{digest.hexdigest()}"


def _parts_of(contents: Iterable[tuple[str, bytes]], mark: bytes) -> InputParts:
    profile, objects = hashlib.sha256(), hashlib.sha256(mark)
    for item in _objects(document for file in contents for document in read_documents(*file)):
        is_profile = isinstance(item, dict) and item.get("kind") == "KubeSchedulerConfiguration"
        (profile if is_profile else objects).update(ascii(item).encode())
    return InputParts(profile.hexdigest()[:_PART_DIGITS], objects.hexdigest()[:_PART_DIGITS])


def _objects(documents: Iterable[Any]) -> Iterator[Any]:
    for document in filter(None, documents):
        is_list = isinstance(document, dict) and document.get("kind") == "List"
        yield from _objects(document.get("items") or ()) if is_list else [document]
