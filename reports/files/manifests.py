"""Write manifests as a YAML stream or a JSON List."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import orjson

from ...models.errors import KubestowError
from ...runtime.output_file import output_file
from ...runtime.progress import ProgressListener, ignore_progress
from .snapshot_file import compressing_writer, snapshot_file
from .yaml_text import yaml_text

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence
    from pathlib import Path

_PROGRESS_EVERY = 1000


def write_manifests(
    objects: Iterable[Mapping[str, Any]],
    path: str,
    file_format: str,
    watch: ProgressListener = ignore_progress,
) -> None:
    """Write objects to a file atomically; `-` is standard output.

    Parameters
    ----------
    path : str
        Compressed if it ends in .gz.
    file_format : str
        `yaml` or `json`.

    Raises
    ------
    KubestowError
        If the file cannot be written.
    OSError
        If standard output cannot be written.
    """
    tracked = _with_progress(objects, watch)
    if file_format == "json":
        with snapshot_file(path) as items:
            for item in tracked:
                items.add(item)
        return
    with output_file(path) as file, compressing_writer(path, file) as write:
        for item in tracked:
            write(_document(item))


def format_of(path: str) -> str:
    """Return the format implied by a file name; YAML by default."""
    return "json" if path.removesuffix(".gz").endswith(".json") else "yaml"


def prepare_folder(folder: Path, names: Sequence[str], force: bool) -> None:
    """Create a folder for these files, or check that an existing one can take them.

    Raises
    ------
    KubestowError
        If it cannot be created, or contains unrelated files or, unless forced, these files.
    """
    try:
        folder.mkdir(parents=True, exist_ok=True)
        existing = {entry.name for entry in folder.iterdir()}
    except OSError as error:
        raise KubestowError(f"{folder}: cannot be used as a folder: {error.strerror}") from None
    if unrelated := sorted(existing - set(names)):
        raise KubestowError(f"{folder}: contains the unrelated file {unrelated[0]}; choose another folder")
    if existing and not force:
        raise KubestowError(f"{folder}: already contains {min(existing)}; --force overwrites it")


def _with_progress(
    objects: Iterable[Mapping[str, Any]], watch: ProgressListener
) -> Iterable[Mapping[str, Any]]:
    for number, item in enumerate(objects):
        if number % _PROGRESS_EVERY == 0:
            watch("writing: objects", number)
        yield item


def _document(item: Mapping[str, Any]) -> bytes:
    return yaml_text(orjson.loads(orjson.dumps(item)), allow_unicode=True, explicit_start=True).encode()
