"""Reading manifests from tar and zip archives, without extracting anything to disk."""

import io
import stat
import zlib
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import PurePosixPath
from typing import IO, Final, cast

from ...models.errors import InputError
from .compression import MAX_UNPACKED, DamagedDataError, Unpacker, uncompressed_name, unpack

_ZIP: Final = (b"PK\x03\x04", b"PK\x05\x06")
_TAR_MAGIC: Final = slice(257, 263)
_TAR_BLOCK: Final = 512
_CHUNK: Final = 1 << 16

_Members = Iterator[tuple[str, int, Callable[[], IO[bytes] | None]]]
"""The files of an archive: each one's name, its size, and a function that opens it."""


class _TooLargeError(OverflowError):
    """An archive unpacks to more data than is allowed."""


def is_manifest_name(name: str) -> bool:
    """Whether a file in a folder or archive is read."""
    return uncompressed_name(name).endswith((".yaml", ".yml", ".json"))


def is_archive(stream: IO[bytes]) -> bool:
    """Whether a seekable stream holds a zip, tar or compressed tar archive."""
    if _head(stream).startswith(_ZIP):
        return True
    try:
        head = Unpacker("", stream).read(_TAR_BLOCK)
    except InputError:  # `unpack` reports it
        return False
    finally:
        stream.seek(0)
    # A text file could have "ustar " at that offset by chance, but not the NULs that pad a tar header.
    is_binary = b"\0" in head[: _TAR_MAGIC.start]
    return is_binary and head[_TAR_MAGIC] in (b"ustar\0", b"ustar ")


def read_archive(name: str, stream: IO[bytes]) -> Iterator[tuple[str, bytes]]:
    """Yield the manifests of an archive in the order of the extracted folder; only they are held in memory.

    Raises
    ------
    InputError
        If the archive is damaged, encrypted, too large or without manifests.
    """
    from tarfile import TarError
    from zipfile import BadZipFile

    packed_size = stream.seek(0, io.SEEK_END)
    source = Unpacker(name, stream)
    limit = source.limit(packed_size)
    remaining = min(limit, MAX_UNPACKED)
    contents: dict[PurePosixPath, bytes] = {}
    members = _zip_members(stream) if _head(stream).startswith(_ZIP) else _tar_members(source, limit)
    try:
        for member, size, open_member in members:
            path = PurePosixPath(member.replace("\\", "/"))
            if not is_manifest_name(member) or any(p.startswith(".") and p != ".." for p in path.parts):
                continue
            if size > remaining:
                raise _TooLargeError
            with open_member() or io.BytesIO() as file:
                contents[path] = unpack(f"{name}/{path}", file.read(size))
            remaining -= len(contents[path])
    except OverflowError:  # `_TooLargeError`, or a size in a header that is too large for Python
        raise InputError(name, "", "", "unpacks to too much data; extract it and name the folder") from None
    except RuntimeError, NotImplementedError:  # as zipfile reports encryption and unknown methods
        message = "is encrypted or uses an unsupported compression; extract it and name the folder"
        raise InputError(name, "", "", message) from None
    except TarError, BadZipFile, zlib.error, EOFError, OSError, ValueError:
        raise InputError(name, "", "", "is a damaged or truncated archive; copy or create it again") from None
    if not contents:
        raise InputError(name, "", "", "the archive holds no .yaml, .yml or .json file")
    for path in sorted(contents):
        yield f"{name}/{path}", contents.pop(path)


def _head(stream: IO[bytes]) -> bytes:
    stream.seek(0)
    head = stream.read(_CHUNK)
    stream.seek(0)
    return head


def _zip_members(stream: IO[bytes]) -> _Members:
    import zipfile

    with zipfile.ZipFile(stream) as archive:
        for info in archive.infolist():
            if info.compress_type not in (zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED):
                raise NotImplementedError  # zipfile cannot bound the output of the other methods
            unix_mode = info.external_attr >> 16  # zip keeps it in the upper two bytes
            if not stat.S_ISLNK(unix_mode):
                yield info.filename, info.file_size, partial(archive.open, info)


def _tar_members(source: Unpacker, limit: int) -> _Members:
    import tarfile

    limited = cast("IO[bytes]", _LimitedReader(source.read, limit))
    with tarfile.open(fileobj=limited, mode="r|") as archive:
        for info in archive:
            if info.size > limit:
                raise _TooLargeError
            if info.isfile():
                yield info.name, info.size, partial(archive.extractfile, info)
        # tarfile takes a bad header for the end. A complete archive ends in zeros; reading them also
        # verifies the checksum of the compression.
        rest = iter(partial(archive.fileobj.read, _CHUNK), b"")
        has_data = [any(chunk) for chunk in rest]
        if not has_data or any(has_data):
            raise tarfile.ReadError


class _LimitedReader:
    """Raises _TooLargeError once more than `limit` bytes have been read."""

    def __init__(self, read: Callable[[int], bytes], limit: int) -> None:
        self._read, self._remaining = read, limit

    def read(self, size: int) -> bytes:
        """Return the next bytes."""
        try:
            data = self._read(size)
        except DamagedDataError:
            from tarfile import ReadError

            raise ReadError from None
        self._remaining -= len(data)
        if self._remaining < 0:
            raise _TooLargeError
        return data
