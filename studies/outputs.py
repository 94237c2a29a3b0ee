"""Tell the files that a scheduler writes from those that define it (docs/reference/study-format.md).

A data file is an *output* if a run creates it, or if it has changed since the study started and changes
again during a run. One change alone may be the user's edit.
"""

from __future__ import annotations

import os
from contextlib import suppress
from dataclasses import replace
from fnmatch import fnmatchcase
from pathlib import Path
from typing import TYPE_CHECKING, Final

from pydantic import BaseModel, ValidationError

from ..models.errors import InputError, KubestowError
from ..runtime.output_file import write_file
from ..solver.engines.source_files import differing
from .code_files import data_paths

if TYPE_CHECKING:
    from collections.abc import Callable, Collection

    from .external import ExternalScheduler

_FILE: Final = "outputs.json"


def without_outputs(scheduler: ExternalScheduler, patterns: Collection[str]) -> ExternalScheduler:
    """Drop the files that match, or lie below, any pattern relative to the scheduler's folder."""
    names = [_relative(scheduler, os.path.join(scheduler.folder, each)) for each in patterns]

    def is_output(path: str) -> bool:
        return any(
            path == name or fnmatchcase(path, name) or fnmatchcase(path, f"{name}/*") for name in names
        )

    kept = (
        file for file in scheduler.sources if file.module or not is_output(_relative(scheduler, file.path))
    )
    return replace(scheduler, sources=tuple(kept))


def watching_outputs[T](
    scheduler: ExternalScheduler, run: Callable[[ExternalScheduler], T]
) -> tuple[T, tuple[str, ...]]:
    """Run the code that the study has hashed; return the result, and the outputs that this reveals."""
    before = _stamps(scheduler)
    changed = {file.path for file in differing(file for file in scheduler.sources if file.path in before)}
    hashed = tuple(file for file in scheduler.sources if file.path not in changed)
    with suppress(*([KubestowError] if changed else [])):
        result = run(replace(scheduler, sources=hashed).on_this_machine())
        written = {path for path, stamp in _stamps(scheduler).items() if stamp != before.get(path)}
        if changed <= written:
            outputs = sorted(written - {file.path for file in hashed})
            return result, tuple(_relative(scheduler, path) for path in outputs)
    return run(scheduler.on_this_machine()), ()  # a file was edited: use its earlier bytes, or fail


def _relative(scheduler: ExternalScheduler, path: str) -> str:
    return os.path.relpath(path, scheduler.folder)


def _stamps(scheduler: ExternalScheduler) -> dict[str, tuple[int, int]]:
    stamps = {}
    for path in data_paths(scheduler.command, scheduler.folder, scheduler.sources):
        with suppress(OSError):
            status = os.stat(path)
            stamps[path] = status.st_mtime_ns, status.st_size
    return stamps


class KnownOutputs(BaseModel):
    """What the runs in a study's folder have revealed.

    Attributes
    ----------
    paths : dict
        The outputs of each scheduler, by its name.
    digests : dict
        By the hash of a scheduler's code without them, the hash that the ids of its runs have.
    """

    paths: dict[str, list[str]] = {}
    digests: dict[str, str] = {}

    @classmethod
    def read(cls, folder: str | Path | None) -> KnownOutputs:
        """Read a folder's record, which may be missing; raise InputError if it is damaged."""
        if folder is None or not (file := Path(folder, _FILE)).is_file():
            return cls()
        try:
            return cls.model_validate_json(file.read_bytes())
        except OSError, ValidationError:
            raise InputError(str(file), "", "", "cannot be read; delete it") from None

    def code_of(self, scheduler: ExternalScheduler) -> tuple[ExternalScheduler, str]:
        """Return a scheduler without its outputs, and the hash for its runs."""
        scheduler = without_outputs(scheduler, self.paths.get(scheduler.name, ()))
        return scheduler, self.digests.get(scheduler.digest(), scheduler.digest())


def record_outputs(folder: Path, scheduler: ExternalScheduler, outputs: Collection[str]) -> None:
    """Store outputs in a study's folder, so that they do not make it repeat the scheduler's runs."""
    record = KnownOutputs.read(folder)
    known = record.paths.get(scheduler.name, [])
    if not set(outputs) <= set(known):
        digest = record.code_of(scheduler)[1]
        paths = record.paths[scheduler.name] = sorted({*known, *outputs})
        record.digests[without_outputs(scheduler, paths).digest()] = digest
        write_file(folder / _FILE, record.model_dump_json(indent=2).encode())
