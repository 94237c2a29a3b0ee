"""Atomic output files. Every file that kubestow writes goes through this module."""

from __future__ import annotations

import os
import sys
from contextlib import contextmanager, suppress
from pathlib import Path
from shutil import copymode
from typing import IO, TYPE_CHECKING, Final

from ..models.errors import KubestowError
from ..models.protected_inputs import record_output

if TYPE_CHECKING:
    from collections.abc import Iterator

STANDARD_OUTPUT = "-"
_STDOUT_PATHS: Final = (STANDARD_OUTPUT, "/dev/stdout", "/dev/fd/1", "/proc/self/fd/1")
_DRAFT: Final = ".draft"


class OutputFile:
    """A temporary file that replaces its target when it is complete and on disk.

    Terminals, pipes, devices and standard output (`-` or one of its paths) are written directly.

    Parameters
    ----------
    path : str
        As the user named it.
    force : bool
        Whether it may replace a file that the current operation reads.

    Raises
    ------
    KubestowError
        From any method, if the file cannot be written.
    OSError
        If standard output cannot be written; `BrokenPipeError` for a closed pipe.
    """

    def __init__(self, path: str, *, force: bool = False) -> None:
        self._path = STANDARD_OUTPUT if path in _STDOUT_PATHS else path
        named = Path(path)
        self._target = Path(os.path.realpath(named))
        self._draft: Path | None = None
        if not force and self._path != STANDARD_OUTPUT:
            record_output(path)
        with self._write_errors():
            if self._path == STANDARD_OUTPUT:
                sys.stdout.flush()
                self._file: IO[bytes] = sys.stdout.buffer
            elif named.exists() and not named.is_file():
                # Use the given name: the target of /dev/fd/N may have none.
                self._file = named.open("wb")
            else:
                # A random suffix, since in containers a killed writer and the next have the same process id.
                draft = self._target.with_name(f".{self._target.name[:50]}.{os.urandom(6).hex()}{_DRAFT}")
                self._file = draft.open("xb")
                self._draft = draft
                try:
                    if self._target.exists():
                        copymode(self._target, draft)
                except BaseException:
                    self.discard()  # the caller gets no object to discard
                    raise

    def write(self, text: str) -> None:
        """Add text."""
        self.write_bytes(text.encode())

    def write_bytes(self, content: bytes) -> None:
        """Add bytes."""
        with self._write_errors():
            self._file.write(content)

    def commit(self) -> None:
        """Move the complete file into place."""
        with self._write_errors():
            self._file.flush()
            if self._draft is not None:
                os.fsync(self._file.fileno())
            if self._path != STANDARD_OUTPUT:
                self._file.close()
            if self._draft is not None:
                self._draft.replace(self._target)
                _sync_folder(self._target.parent)

    def discard(self) -> None:
        """Remove the temporary file."""
        if self._path != STANDARD_OUTPUT:
            with suppress(OSError):
                self._file.close()
        if self._draft is not None:
            self._draft.unlink(missing_ok=True)

    @contextmanager
    def _write_errors(self) -> Iterator[None]:
        try:
            yield
        except OSError as error:
            if self._path == STANDARD_OUTPUT or isinstance(error, BrokenPipeError):
                raise
            raise KubestowError(f"{self._path}: cannot be written: {error.strerror}") from None


def require_writable(path: str) -> None:
    """Check that a file can be written before computing its contents.

    Raises
    ------
    KubestowError
        If it cannot.
    """
    # A pipe or device must be opened only once, by its writer.
    named = Path(path)
    if path not in _STDOUT_PATHS and (named.is_file() or named.is_dir() or not named.exists()):
        OutputFile(path).discard()


@contextmanager
def output_file(path: str, *, force: bool = False) -> Iterator[OutputFile]:
    """Open a file that is kept only if the block succeeds."""
    file = OutputFile(path, force=force)
    try:
        yield file
        file.commit()
    except BaseException:
        file.discard()
        raise


def write_file(path: str | Path, content: str | bytes, *, force: bool = False) -> None:
    """Replace a file with new content; after a failure or a crash, it has either the old or the new one.

    Raises
    ------
    KubestowError
        If it cannot be written.
    """
    with output_file(str(path), force=force) as file:
        file.write_bytes(content.encode() if isinstance(content, str) else content)


def remove_drafts(folder: Path) -> None:
    """Remove the temporary files of killed writers from a folder in which no writer is active."""
    for draft in folder.glob(f".*{_DRAFT}"):
        draft.unlink(missing_ok=True)


def _sync_folder(folder: Path) -> None:
    """Make a rename durable, if the file system and the folder's permissions allow it."""
    with suppress(OSError):
        descriptor = os.open(folder, os.O_RDONLY)
        try:
            os.fsync(descriptor)
        finally:
            os.close(descriptor)
