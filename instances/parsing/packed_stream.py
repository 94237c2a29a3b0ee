"""Read a MessagePack file, such as a SimKube trace, one value at a time."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Protocol, cast

from ...models.errors import InputError, KubestowError

if TYPE_CHECKING:
    from collections.abc import Callable


class Readable(Protocol):
    """A source of bytes."""

    def read(self, size: int, /) -> bytes:
        """Return at most this many further bytes; none at the end."""


class PackedStream:
    """The values in a file, read in sequence.

    Parameters
    ----------
    name : str
        The file's name, for messages.
    file : Readable

    Raises
    ------
    KubestowError
        Without the extra `traces`.
    InputError
        From all methods, if the file ends or has another structure.
    """

    def __init__(self, name: str, file: Readable) -> None:
        try:
            import msgpack
        except ModuleNotFoundError:
            raise KubestowError(
                f"{name}: reading it needs the extra: pip install 'kubestow[traces]'"
            ) from None
        self._name = name
        self._truncation_error = msgpack.OutOfData
        # TypeError: a map has a map or a list as a key
        self._format_errors = (ValueError, TypeError, msgpack.UnpackException)
        # A buffer size of 0 lifts the default limit of 100 MB per value.
        self._unpacker = msgpack.Unpacker(file, strict_map_key=False, max_buffer_size=0)

    def value(self) -> Any:
        """Read a whole value."""
        return self._read(self._unpacker.unpack)

    def map_length(self) -> int:
        """Read the header of a map; return its number of pairs."""
        return cast("int", self._read(self._unpacker.read_map_header))

    def list_length(self) -> int:
        """Read the header of a list; return its number of values."""
        return cast("int", self._read(self._unpacker.read_array_header))

    def end(self) -> None:
        """Reject any data after the last value read."""
        if self._unpacker.read_bytes(1):
            raise InputError(self._name, "", "", "is not a SimKube trace: it has trailing data")

    def _read(self, read: Callable[[], Any]) -> Any:
        try:
            return read()
        except self._truncation_error:
            raise InputError(self._name, "", "", "is not a SimKube trace: it ends too early") from None
        except self._format_errors:
            message = "is not a SimKube trace: it is not MessagePack as SimKube writes it"
            raise InputError(self._name, "", "", message) from None
