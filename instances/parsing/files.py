"""Read the files, folders and archives that a user names, and yield each file's bytes.

Folders are read recursively: hidden entries are skipped, links are followed, and an unreadable entry is an
error, because a missing object changes the answer. An archive is read like a folder.
"""

import io
import os
import stat
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import IO, Final, NoReturn

from ...models.errors import InputError, KubestowError
from ...models.protected_inputs import record_input
from ...runtime.progress import ProgressListener, ignore_progress
from .archives import is_archive, is_manifest_name, read_archive
from .compression import unpack

STANDARD_INPUT = "-"
_BROKEN_LINK: Final = "is a link to a file or folder that does not exist"
_CHUNK: Final = 4 << 20


class MemberName(str):
    """The name of a file found in a folder or archive. Unlike a file the user named, it may be skipped."""

    __slots__ = ()


class BufferedPipe(str):
    """The name of standard input or a pipe, with its files in memory, so that it can be read repeatedly."""

    __slots__ = ("files",)
    files: list[tuple[str, bytes]]

    def __new__(cls, name: str) -> BufferedPipe:
        """Read the pipe to its end."""
        pipe = super().__new__(cls, name)
        pipe.files = list(read_files([name]))
        return pipe


def read_files(
    paths: Sequence[str | Path], listener: ProgressListener = ignore_progress
) -> Iterator[tuple[str, bytes]]:
    """Yield name and content of every file, unpacked: files as given, folders in sorted order, `-` for stdin.

    `listener` receives progress in bytes for each file.

    Raises
    ------
    InputError
        If a path is empty, does not exist or cannot be read, or a folder holds no manifest.
    """
    for path in paths:
        if isinstance(path, BufferedPipe):
            yield from path.files
            continue
        if not str(path):
            raise KubestowError("an empty argument names no file or folder; the current folder is '.'")
        if str(path) == STANDARD_INPUT:
            record_input("/dev/stdin")
            yield from _contents(STANDARD_INPUT, sys.stdin.buffer, 0, listener)
            continue
        for file in _expand(Path(path)):
            name = str(file) if file == Path(path) else MemberName(file)
            record_input(file)
            try:
                with file.open("rb") as stream:
                    yield from _contents(name, stream, os.fstat(stream.fileno()).st_size, listener)
            except OSError as error:
                raise InputError(name, "", "", f"cannot be read: {_reason(error)}") from None


def _contents(
    name: str, stream: IO[bytes], size: int, listener: ProgressListener
) -> Iterator[tuple[str, bytes]]:
    """Yield the file itself, or the members of an archive. `size` is 0 for standard input and pipes."""
    is_regular_file = size > 0
    if is_regular_file and stream.seekable() and is_archive(stream):  # read in place, member by member
        yield from _members(name, stream)
        return
    content = _read(stream, name, size, listener)
    if is_regular_file:  # close it now, because it would stay open if the caller raises at a `yield`
        stream.close()
    # An archive from a pipe can only be recognised now, because that needs seeking.
    in_memory = io.BytesIO(content)
    if is_archive(in_memory):
        yield from _members(name, in_memory)
    else:
        yield name, unpack(name, content)


def _members(name: str, archive: IO[bytes]) -> Iterator[tuple[str, bytes]]:
    for member, content in read_archive(name, archive):
        yield MemberName(member), content


def _read(stream: IO[bytes], name: str, size: int, listener: ProgressListener) -> bytes:
    """Read a stream to its end in chunks; `size` is 0 if it is not known."""
    content = io.BytesIO()  # whose value is not copied at the end
    while chunk := stream.read(_CHUNK):
        content.write(chunk)
        listener(reading_phase(name), content.tell(), size)
    return content.getvalue()


def reading_phase(name: str) -> str:
    """Return the name of the progress phase for reading a file."""
    return f"reading {'standard input' if name == STANDARD_INPUT else name}: bytes"


def read_file(path: str | Path, expected: str) -> tuple[str, bytes]:
    """Return the name and content of the single file at a path; otherwise as `read_files`.

    Raises
    ------
    InputError
        Also if the path is a folder of several files.
    """
    files = list(read_files([path]))
    if len(files) > 1:
        raise InputError(str(path), "", "", f"is a folder of {len(files)} files; expected {expected}")
    return files[0]


def _reason(error: OSError) -> str:
    return (error.strerror or type(error).__name__).lower()


def _expand(path: Path) -> list[Path]:
    if not path.exists():
        raise InputError(str(path), "", "", _BROKEN_LINK if path.is_symlink() else "no such file or folder")
    if not path.is_dir():
        return [path]
    files = sorted(_manifests(path))
    if not files:
        raise InputError(
            str(path), "", "", "the folder holds no .yaml, .yml or .json file (nor one with .gz)"
        )
    return files


def _manifests(folder: Path) -> Iterator[Path]:
    """Yield the manifests in and below a folder, in any order; each folder is visited once despite links."""

    def raise_unreadable(error: OSError) -> NoReturn:
        raise InputError(str(error.filename), "", "", f"cannot be read: {_reason(error)}") from None

    seen: set[tuple[int, int]] = set()
    for parent, folders, files in os.walk(folder, onerror=raise_unreadable, followlinks=True):
        status = os.stat(parent)
        if (status.st_dev, status.st_ino) in seen:
            folders.clear()
            continue
        seen.add((status.st_dev, status.st_ino))
        folders[:] = [name for name in folders if not name.startswith(".")]
        for name in files:
            # Any other broken link is an error, as it may have led to a folder. One to a log is harmless.
            if name.startswith(".") or name.endswith(".log"):
                continue
            path = Path(parent, name)
            try:
                status = path.stat()
            except FileNotFoundError:
                raise InputError(str(path), "", "", _BROKEN_LINK) from None
            except OSError as error:
                raise_unreadable(error)
            if is_manifest_name(path.name) and stat.S_ISREG(status.st_mode):
                yield path
