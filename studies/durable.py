"""Crash-safe files, and a folder lock that a crash releases."""

from __future__ import annotations

import os
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Final

from ..models.errors import KubestowError

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

_DRAFT: Final = ".draft"
LOCK: Final = ".lock"


def write(path: Path, content: bytes) -> None:
    """Write a file atomically and durably.

    The data goes to a temporary file, which is synced and renamed; then the folder is synced.

    Raises
    ------
    KubestowError
        If it cannot be written.
    """
    draft = path.with_name(f".{path.name}{_DRAFT}")
    try:
        with draft.open("wb") as file:
            file.write(content)
            file.flush()
            os.fsync(file.fileno())
        draft.replace(path)
        _settle(path.parent)
    except OSError as error:
        with suppress(OSError):
            draft.unlink()
        raise KubestowError(f"{path}: cannot be written: {error.strerror}") from None


def sweep(folder: Path) -> None:
    """Remove temporary files left by killed writers."""
    for draft in folder.glob(f".*{_DRAFT}"):
        draft.unlink(missing_ok=True)


def _settle(folder: Path) -> None:
    """Sync a folder, if the system supports it."""
    if os.name == "nt":
        return
    entry = os.open(folder, os.O_RDONLY)
    try:
        os.fsync(entry)
    finally:
        os.close(entry)


@contextmanager
def locked(folder: Path) -> Iterator[None]:
    """Lock a folder until the block or the process ends.

    Child processes do not inherit the lock, so an orphaned worker does not keep it.

    Raises
    ------
    KubestowError
        If another process holds the lock, or the system has no POSIX locks.
    """
    try:
        import fcntl
    except ImportError:
        raise KubestowError("--into requires POSIX file locks") from None
    with (folder / LOCK).open("a") as file:
        try:
            fcntl.lockf(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise KubestowError(f"{folder}: another process is writing this study") from None
        except OSError as error:
            raise KubestowError(f"{folder}: cannot be locked: {error.strerror}") from None
        yield
