"""Decompress gzip, xz, bzip2 and Zstandard with a size limit, so that a small file cannot exhaust memory."""

import importlib
import io
import re
from typing import IO, Final, NamedTuple

from ...models.errors import InputError

_MIB: Final = 1 << 20
_ALWAYS_ALLOWED: Final = 64 * _MIB
MAX_UNPACKED: Final = 2048 * _MIB


class _Format(NamedTuple):
    name: str
    magic: bytes  # a pattern for the first bytes
    module: str | None  # imported on demand, because Python can be built without it
    max_ratio: int = 200


_FORMATS: Final = (
    _Format("gzip", rb"\x1f\x8b", "gzip"),
    _Format("xz", rb"\xfd7zXZ\0", "lzma", 1000),
    _Format("bzip2", rb"BZh[1-9](1AY&SY|\x17rE8P)", "bz2", 1000),
    _Format("Zstandard", rb"\(\xb5/\xfd", "compression.zstd", 1000),
    _Format("LZ4", rb'\x04"M\x18', None),
    _Format("7-Zip", rb"7z\xbc\xaf", None),
    _Format("RAR", rb"Rar!\x1a", None),
)
_MAGIC_LENGTH: Final = 10


class DamagedDataError(InputError):
    """Compressed data cannot be decoded."""


def uncompressed_name(name: str) -> str:
    """Return a file name in lower case, without the suffix of its compression."""
    return re.sub(r"\.(gz|xz|bz2|zst)$", "", name.lower())


class Unpacker:
    """Reads a seekable stream from its start, decompressed if necessary; raises InputError."""

    def __init__(self, name: str, stream: IO[bytes]) -> None:
        stream.seek(0)
        head = stream.read(_MAGIC_LENGTH)
        stream.seek(0)
        self.format = next((item for item in _FORMATS if re.match(item.magic, head)), _Format("", b"", None))
        self._name, self._source = name, stream
        if self.format.name:
            try:
                self._source = importlib.import_module(self.format.module or "").open(stream)
            except ImportError, ValueError:
                message = f"is {self.format.name} data, which cannot be read here; unpack it first"
                raise InputError(name, "", "", message) from None

    def limit(self, packed: int) -> int:
        """Return how far this many bytes may expand."""
        return max(_ALWAYS_ALLOWED, self.format.max_ratio * packed)

    def read(self, size: int) -> bytes:
        """Return the next bytes."""
        try:
            return self._source.read(size)
        except Exception:  # each module has its own errors
            if not self.format.name:
                raise
            message = f"is truncated or damaged {self.format.name} data"
            raise DamagedDataError(self._name, "", "", message) from None


def unpack(name: str, content: bytes) -> bytes:
    """Decompress data, including concatenated members; other data is returned unchanged."""
    packed, unpacked = io.BytesIO(content), io.BytesIO()
    source = Unpacker(name, packed)
    if not source.format.name:
        return content
    while unpacked.write(source.read(_MIB)):
        if (size := unpacked.tell()) > min(MAX_UNPACKED, source.limit(packed.tell())):
            message = f"{source.format.name} data is too large: it unpacks to at least {size // _MIB} MiB"
            raise InputError(name, "", "", f"{message}; unpack it first")
    return unpacked.getvalue()
