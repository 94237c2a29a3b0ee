"""Make a scheduler's command run the files that a study has hashed, also on another machine."""

from __future__ import annotations

import os
import re
import shutil
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Final

from ..models.errors import KubestowError
from ..solver.engines.source_files import copy_of, differing, file_digest
from .control_plane.servers import find_program

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..solver.engines.source_files import Sources

_SYSTEM_FOLDERS: Final = ("/bin", "/usr/bin")
_CHANGED: Final = "has changed since the study started, or differs on this worker"


def _located(name: str, folder: str, *, is_binary: bool) -> str:
    with suppress(KubestowError):
        return find_program(name, folder) if is_binary else shutil.which(name) or ""
    return ""


def program_digest(command: Sequence[str], folder: str, sources: Sources, *, is_binary: bool) -> bytes:
    """Hash a program on PATH, unless it only interprets the scheduler; empty in that case."""
    path = "" if os.sep in command[0] else _located(command[0], folder, is_binary=is_binary)
    is_interpreter = (
        os.path.dirname(path) in _SYSTEM_FOLDERS
        or command[0].startswith("python")
        or any(
            os.path.basename(each) == os.path.basename(file.path) for file in sources for each in command[1:2]
        )
    )
    return b"" if is_interpreter and not is_binary else file_digest(path) or b""


def require_program(name: str, folder: str, digest: bytes, *, is_binary: bool) -> None:
    """Raise KubestowError if this machine has another version of a program."""
    if file_digest(_located(name, folder, is_binary=is_binary)) not in (digest, None):
        raise KubestowError(f"{name} {_CHANGED}; install the same program, and use --retry-errors")


def command_on_this_machine(
    command: tuple[str, ...], folder: str, sources: Sources
) -> tuple[tuple[str, ...], str]:
    """Return the command and its folder: a copy of its files if this machine lacks the folder.

    Raises
    ------
    KubestowError
        If a file differs, and a copy cannot take its place.
    """
    has_folder = os.path.isdir(folder)
    if len(sources) > 1 and not Path(sources[0].path).is_relative_to(folder):
        sources = tuple(file for file in sources if file.path != command[0])  # a worker's own interpreter
    different = differing(sources)
    for file in different:
        is_named = any(os.path.basename(file.path) in argument for argument in command)
        if has_folder or not (is_named or Path(file.path).is_relative_to(folder)):
            remedy = "start the study again with the same files, or list it in the scheduler's outputs"
            raise KubestowError(f"{file.path} {_CHANGED}; {remedy}")
    if not different:
        return command, folder
    root = copy_of(sources)
    os.makedirs(root + folder, exist_ok=True)
    paths = re.compile("|".join(rf"(?<![^\s='\"]){re.escape(file.path)}" for file in different))
    return tuple(paths.sub(lambda match: root + match[0], each) for each in command), root + folder
