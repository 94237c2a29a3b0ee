"""Write a snapshot as a JSON List, gzipped if its name ends in .gz."""

from __future__ import annotations

import zlib
from contextlib import contextmanager
from functools import partial
from tempfile import SpooledTemporaryFile
from typing import TYPE_CHECKING, Final

import orjson

from ...runtime.output_file import STANDARD_OUTPUT, OutputFile, output_file

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping

_HEAD: Final = b'{"apiVersion":"v1","kind":"List","items":[\n'
_TAIL: Final = b"\n]}\n"
_GZIP_WBITS: Final = 31  # zlib's code for the largest window with a gzip header
_COMPRESSION_LEVEL: Final = 6
_MAX_MEMORY_BYTES: Final = 16 << 20
_CHUNK_BYTES: Final = 1 << 20


class SnapshotFile:
    """A streaming writer of a List.

    Parameters
    ----------
    write : callable
        Takes the next bytes of the list.

    Attributes
    ----------
    number : int
        The number of objects written so far.
    """

    def __init__(self, write: Callable[[bytes], object]) -> None:
        self.number = 0
        self._write = write

    def add(self, item: Mapping[str, object]) -> None:
        """Add an object on its own line."""
        self._write(_HEAD if self.number == 0 else b",\n")
        self._write(orjson.dumps(item))
        self.number += 1

    def close(self) -> None:
        """End the list."""
        self._write(_TAIL if self.number else _HEAD + _TAIL)


@contextmanager
def snapshot_file(path: str, *, force: bool = False) -> Iterator[SnapshotFile]:
    """Open a List that is kept only if the block succeeds; `-` is standard output.

    Standard output receives nothing until the List is complete. `force` lets it replace an input.

    Raises
    ------
    KubestowError
        If the file cannot be written.
    OSError
        If standard output cannot be written.
    """
    open_writer = _buffered_writer if path == STANDARD_OUTPUT else partial(compressing_writer, path)
    with output_file(path, force=force) as file, open_writer(file) as write:
        items = SnapshotFile(write)
        yield items
        items.close()


@contextmanager
def _buffered_writer(file: OutputFile) -> Iterator[Callable[[bytes], object]]:
    """Buffer all output until the end, in a temporary file if it is large."""
    with SpooledTemporaryFile(_MAX_MEMORY_BYTES) as buffer:
        yield buffer.write
        buffer.seek(0)
        for chunk in iter(partial(buffer.read, _CHUNK_BYTES), b""):
            file.write_bytes(chunk)


@contextmanager
def compressing_writer(path: str, file: OutputFile) -> Iterator[Callable[[bytes], object]]:
    """Yield a write function that compresses if the name ends in .gz."""
    if not path.endswith(".gz"):
        yield file.write_bytes
        return
    # Not `gzip.open`: that would write the time, and two snapshots of one state would differ.
    compressor = zlib.compressobj(_COMPRESSION_LEVEL, zlib.DEFLATED, _GZIP_WBITS)
    yield lambda content: file.write_bytes(compressor.compress(content))
    file.write_bytes(compressor.flush())
