"""Gzip decompression with a size limit, so that a small file cannot exhaust memory."""

import zlib
from typing import Final

from ...models.errors import InputError

GZIP: Final = b"\x1f\x8b"
_WITH_HEADER: Final = 31  # zlib's `wbits` for data with a gzip header
_MIB: Final = 1 << 20
_CHUNK: Final = 1 << 16
_ALWAYS_ALLOWED: Final = 64 * _MIB
_MAX_RATIO: Final = 200
MAX_UNPACKED: Final = 2048 * _MIB


def unpacked_limit(packed: int) -> int:
    """Return how far data may expand. Manifests compress 10 to 50 times; gzip can reach 1000."""
    return max(_ALWAYS_ALLOWED, _MAX_RATIO * packed)


def unpack(name: str, content: bytes) -> bytes:
    """Decompress gzip data, including concatenated members; other data is returned unchanged."""
    if not content.startswith(GZIP):
        return content
    parts: list[bytes] = []
    size = 0
    member = zlib.decompressobj(_WITH_HEADER)
    for start in range(0, len(content), _CHUNK):
        chunk = content[start : start + _CHUNK]
        while chunk:
            if member.eof:
                chunk = chunk.lstrip(b"\0")  # padding between members, or after the last
                if not chunk:
                    break
                member = zlib.decompressobj(_WITH_HEADER)
            try:
                parts.append(member.decompress(chunk))
            except zlib.error:
                raise InputError(name, "", "", "is truncated or damaged gzip data") from None
            chunk = member.unused_data
            size += len(parts[-1])
            if size > min(MAX_UNPACKED, unpacked_limit(start + _CHUNK)):
                message = f"gzip data is too large: it unpacks to at least {size // _MIB} MiB"
                raise InputError(name, "", "", message)
    if not member.eof:
        raise InputError(name, "", "", "is truncated or damaged gzip data")
    return b"".join(parts)
