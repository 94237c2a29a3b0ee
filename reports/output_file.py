"""Atomic output files."""

from __future__ import annotations

import os
import sys
from contextlib import contextmanager, suppress
from pathlib import Path
from shutil import copymode
from typing import IO, TYPE_CHECKING, Final

from ..models.errors import KubestowError

if TYPE_CHECKING:
    from collections.abc import Iterator

STANDARD_OUTPUT = "-"
_STDOUT_PATHS: Final = (STANDARD_OUTPUT, "/dev/stdout", "/dev/fd/1", "/proc/self/fd/1")


class OutputFile:
    """A temporary file that replaces its target when it is complete.

    Terminals, pipes, devices and standard output (`-` or one of its paths) are written directly.

    Parameters
    ----------
    path : str
        As the user named it.

    Raises
    ------
    KubestowError
        From any method, if the file cannot be written.
    OSError
        If standard output cannot be written; `BrokenPipeError` for a closed pipe.
    """

    def __init__(self, path: str) -> None:
        self._path = STANDARD_OUTPUT if path in _STDOUT_PATHS else path
        named = Path(path)
        self._place = named.resolve()
        self._draft: Path | None = None
        with self._write_errors():
            if self._path == STANDARD_OUTPUT:
                sys.stdout.flush()
                self._file: IO[bytes] = sys.stdout.buffer
            elif named.exists() and not named.is_file():
                # Use the given name: the target of /dev/fd/N may have none.
                self._file = named.open("wb")
            else:
                draft = self._place.with_name(f".{self._place.name[:200]}.{os.getpid()}.part")
                self._file = draft.open("xb")
                self._draft = draft
                if self._place.exists():
                    copymode(self._place, draft)

    def write(self, text: str) -> None:
        """Add text."""
        self.write_bytes(text.encode())

    def write_bytes(self, content: bytes) -> None:
        """Add bytes."""
        with self._write_errors():
            self._file.write(content)

    def keep(self) -> None:
        """Move the complete file into place."""
        with self._write_errors():
            self._file.flush()
            if self._path != STANDARD_OUTPUT:
                self._file.close()
            if self._draft is not None:
                self._draft.replace(self._place)

    def drop(self) -> None:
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
    if path not in _STDOUT_PATHS and (Path(path).is_file() or not Path(path).exists()):
        OutputFile(path).drop()


@contextmanager
def output_file(path: str) -> Iterator[OutputFile]:
    """Open a file that is kept only if the block succeeds."""
    file = OutputFile(path)
    try:
        yield file
        file.keep()
    except BaseException:
        file.drop()
        raise
