"""Parse generated or hand-edited JSON, reporting an error and its position in one line.

A duplicate key in a map is an error, as it is in YAML.
"""

import json
import re
from collections.abc import Iterator
from contextlib import suppress
from itertools import pairwise
from typing import Any, Final

import orjson

from ...models.errors import InputError
from .json_keys import may_have_lost_a_key, repeated_key
from .json_lists import MIN_SLICED_BYTES, read_long_list

_NON_FINITE: Final = re.compile(r"-?(?:NaN|Infinity|nan|inf)\b")
_NUMBER: Final = re.compile(r"-?[0-9][0-9.eE+-]*")
_SHOWN: Final = 24  # the most characters of a number that an error quotes
_BLANKS: Final = " \t\r\n\ufeff"  # each of several concatenated files may start with a byte order mark
_SPACE: Final = re.compile(f"[{_BLANKS}]*")
# Finds the end of a document without keeping its content: `len` is just a cheap way to discard each value.
_SCANNER: Final = json.JSONDecoder(
    object_pairs_hook=len, parse_int=len, parse_float=len, parse_constant=len, strict=False
)


def read_json_documents(file: str, content: bytes, *, in_slices: bool = False) -> list[Any]:
    """Read the JSON documents of a file in UTF-8: one, or several that follow each other.

    Parameters
    ----------
    in_slices : bool
        Whether a long list may come with `json_lists.LazyItems` as its items.

    Raises
    ------
    InputError
        If one is not JSON, or a map in it holds a key twice.
    """
    with suppress(InputError):  # the common layout needs no scan, but gives no positions in the whole file
        return [_read_part(file, content, start, end, in_slices) for start, end in _document_spans(content)]
    # Each complete document that is followed by more text marks the start of another, valid or not.
    text = content.decode()
    end_of_text = len(text.rstrip(_BLANKS))
    starts = [0, *(_after_space(text, end) for end in _document_ends(text) if end < end_of_text)]
    return [
        _read(file, "", text, start, text[start:end].rstrip("\ufeff").encode())
        for start, end in pairwise([*starts, len(text)])
    ]


def _document_spans(content: bytes) -> Iterator[tuple[int, int]]:
    """Yield the start and end offsets of documents that each begin on a new line.

    In JSON a comma separates a closing brace from an opening one, and no string contains a line break.
    """
    start = 0
    for match in re.finditer(rb"\}[\r\n]+\{", content):
        yield start, match.start() + 1
        start = match.end() - 1
    yield start, len(content)


def _read_part(file: str, content: bytes, start: int, end: int, in_slices: bool) -> Any:
    if in_slices and end - start >= MIN_SLICED_BYTES:
        document = read_long_list(content, start, end)
        if document is not None:
            return document
    return read_json(file, content[start:end])


def _document_ends(text: str) -> Iterator[int]:
    """Yield where each document ends, as long as there is one."""
    start = _after_space(text, 0)
    while start < len(text):
        try:
            _, end = _SCANNER.raw_decode(text, start)
        except ValueError, RecursionError:
            return
        yield end
        start = _after_space(text, end)


def _after_space(text: str, start: int) -> int:
    match = _SPACE.match(text, start)
    return match.end() if match else start


def read_json(file: str, content: bytes, place: str = "") -> Any:
    """Read one JSON document in UTF-8.

    Parameters
    ----------
    file : str
        The name of the source file.
    content : bytes
        The whole document.
    place : str
        Its location within the file; empty if it is the whole file.

    Raises
    ------
    InputError
        If it is not JSON, or a map holds a key twice.
    """
    return _read(file, place, None, 0, content)


def _read(file: str, place: str, full_text: str | None, start: int, content: bytes) -> Any:
    """Parse one document, `content`, and reject duplicate keys.

    If it is one of several, `full_text` is the whole file and `start` its offset there, so that errors give
    positions in the file. Otherwise they are None and 0.
    """
    try:
        value = orjson.loads(content)
    except orjson.JSONDecodeError as error:
        text = error.doc if full_text is None else full_text
        raise _error_at(file, place, text, start + error.pos, f"is not JSON: {_reason(error)}") from None
    if may_have_lost_a_key(content, value):
        text = content.decode()
        repeated = repeated_key(text)
        if repeated is not None:
            key, where = repeated
            message = f"key {key!r} appears twice in its map"
            raise _error_at(file, place, text if full_text is None else full_text, start + where, message)
    return value


def _error_at(file: str, place: str, text: str, position: int, message: str) -> InputError:
    line = text.count("\n", 0, position) + 1
    column = position - text.rfind("\n", 0, position)
    where = f"column {column}" if place else f"line {line}, column {column}"
    return InputError(file, place, "", f"{where}: {message}")


def _reason(error: orjson.JSONDecodeError) -> str:
    """Describe the problem and its remedy, if the parser's own message is insufficient."""
    text, position = error.doc, error.pos
    is_signed = text[position - 1 : position] == "-"  # the parser is already past the sign
    word = _NON_FINITE.match(text, position - 1 if is_signed else position)
    if word:
        return f"{word[0]} is not a JSON number; write null or a finite number"
    number = _NUMBER.match(text, position)
    if number and len(number[0]) > _SHOWN:
        return f"the number {number[0][:_SHOWN]}… has {len(number[0])} digits and is out of range"
    if number and "infinity" in error.msg:
        return f"the number {number[0]} is out of range"
    if position >= len(text.rstrip(_BLANKS)):
        return "it ends too early"
    if "depth" in error.msg or "ecursion" in error.msg:
        return "it is nested too deeply; the limit is 1024 levels"
    if "after document" in error.msg or "trailing content" in error.msg:
        return "unexpected data follows the document"
    return error.msg
