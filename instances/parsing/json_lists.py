"""Parse long JSON lists, such as the output of `kubectl get -o json`, one slice at a time.

The parsed tree of a large dump takes many times the memory of its text, and most of the reading time. Item
boundaries are guessed from how the first item begins. A slice that is valid JSON is a run of whole items, so
a wrong guess is detected and the slice is extended. Invalid JSON and duplicate keys are left to the
whole-document reader, which reports their position.
"""

import re
from collections.abc import Iterator
from typing import Any, Final

import orjson

from .json_keys import may_have_lost_a_key, repeated_key

MIN_SLICED_BYTES: Final = 1 << 20
"""Lists of at least this many bytes are read in slices."""

_SLICE: Final = 1 << 14  # the minimum length of a slice, in bytes
_VALUE: Final = rb'(?:"[^"\\]*"|\{(?:[^{}"]|"[^"\\]*")*\})'
# The prefix before a list's items: only scalar and flat members, so that the items belong to the list itself.
_HEAD: Final = re.compile(rb'\s*\{\s*(?:"[^"\\]*"\s*:\s*' + _VALUE + rb'\s*,\s*)*"items"\s*:\s*\[')
# The start of the first item: its indentation, that of its first key, and the key.
_OPENING: Final = re.compile(rb'(\s*)\{(\s*)("[^"\\]*")')


class LazyItems:
    """The items of a long list, parsed from their text on each iteration.

    Parameters
    ----------
    content : bytes
        The file.
    slices : list of (int, int)
        The start and end offsets of runs of whole items, including the commas between them.
    number : int
        How many items there are.
    """

    def __init__(self, content: bytes, slices: list[tuple[int, int]], number: int) -> None:
        self._content = content
        self._slices = slices
        self._number = number

    def __len__(self) -> int:
        """Return how many items there are."""
        return self._number

    @property
    def slices(self) -> int:
        """How many slices there are."""
        return len(self._slices)

    def __iter__(self) -> Iterator[Any]:
        """Yield the items in their order."""
        for start, end in self._slices:
            yield from orjson.loads(b"[%b]" % self._content[start:end])


def read_long_list(content: bytes, start: int, end: int) -> dict[str, Any] | None:
    """Read the list between two offsets, with `LazyItems` as its items.

    Returns
    -------
    dict or None
        None if the text is not such a list, or is invalid.
    """
    head = _HEAD.match(content, start, end)
    last = content.rfind(b"]", start, end)
    if head is None or last < head.end():
        return None
    without_items = _parsed(content[start : head.end()] + content[last:end])
    items = _sliced(content, head.end(), last)
    if not isinstance(without_items, dict) or items is None:
        return None
    return {**without_items, "items": items}


def _sliced(content: bytes, start: int, end: int) -> LazyItems | None:
    """Split a list's items into slices that are each valid JSON; None if that fails."""
    opening = _OPENING.match(content, start, end)
    if opening is None:
        return None
    indent, inner_indent, key = opening.groups()
    item_start = b"{" + inner_indent + key
    # Python's json.dumps puts a space before every item but the first.
    separators = (b"}," + indent,) if indent else (b"},", b"}, ")
    slices = []
    number = 0
    length = _SLICE
    while True:
        position = content.find(item_start, start + length, end)
        while position >= 0 and not content.endswith(separators, start + length, position):
            position = content.find(item_start, position + 1, end)
        stop = end if position < 0 else content.rfind(b",", start, position)
        # Parse at the same depth as in the file, because nesting is limited.
        parsed = _parsed(b"[[%b]]" % content[start:stop])
        if parsed is not None:
            slices.append((start, stop))
            number += len(parsed[0])
            start = stop + 1
            length = _SLICE
            if stop == end:
                return LazyItems(content, slices, number)
        elif stop == end:
            return None
        else:
            length *= 2


def _parsed(text: bytes) -> Any:
    """Return the parsed value; None if the text is not JSON or cannot be used as it is."""
    try:
        value = orjson.loads(text)
    except orjson.JSONDecodeError:
        return None
    if may_have_lost_a_key(text, value) and repeated_key(text.decode()) is not None:
        return None
    return value
