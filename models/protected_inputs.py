"""Keep an operation from replacing a file that it reads, under whatever name.

Readers and writers both record their files, so the conflict is found whichever comes first.
"""

from __future__ import annotations

import os
import stat
from contextlib import contextmanager
from contextvars import ContextVar
from typing import TYPE_CHECKING, NamedTuple

from .errors import KubestowError

if TYPE_CHECKING:
    from collections.abc import Iterator

_Identity = tuple[int, int, int]
"""A file's device, inode and modification time; the inode of a deleted file may be reused."""


class _Files(NamedTuple):
    """The existing files that an operation reads and that it replaces, by name."""

    inputs: dict[str, _Identity]
    outputs: dict[str, _Identity]


_files: ContextVar[_Files | None] = ContextVar("files", default=None)


@contextmanager
def protecting_inputs() -> Iterator[None]:
    """Refuse to replace any file that is read in this block, or in one around it."""
    token = _files.set(_files.get() or _Files({}, {}))
    try:
        yield
    finally:
        _files.reset(token)


def record_input(path: str | os.PathLike[str]) -> None:
    """Record a file that is read; raise KubestowError if it is also an output."""
    if (files := _files.get()) and (identity := _identity(path)):
        files.inputs[os.fspath(path)] = identity
        for output, replaced in files.outputs.items():
            if replaced == identity:
                raise _conflict(output)


def record_output(path: str) -> None:
    """Record a file that will be replaced; raise KubestowError if it is also an input."""
    if (files := _files.get()) and (identity := _identity(path)):
        files.outputs[path] = identity
        if identity in files.inputs.values():
            raise _conflict(path)


def _identity(path: str | os.PathLike[str]) -> _Identity | None:
    """Identify a regular file; None for a pipe, a device or a missing file."""
    try:
        status = os.stat(path)
    except OSError, ValueError:
        return None
    return (status.st_dev, status.st_ino, status.st_mtime_ns) if stat.S_ISREG(status.st_mode) else None


def _conflict(output: str) -> KubestowError:
    return KubestowError(f"{output}: is also an input, which the output would replace; name another file")
