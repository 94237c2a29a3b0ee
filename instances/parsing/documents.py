"""Parse a file's bytes into documents: JSON (`json_text`), or YAML as kubectl reads it (`yaml_text`)."""

import codecs
import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from ...models.errors import InputError
from ...runtime.progress import ProgressListener, ignore_progress
from .compression import uncompressed_name
from .files import read_file
from .json_text import read_json_documents
from .yaml_text import read_yaml


def read_documents(
    file: str, content: bytes, listener: ProgressListener = ignore_progress, *, in_slices: bool = False
) -> Iterator[Any]:
    """Yield the documents of a file, None for an empty one; `listener` receives progress in YAML bytes.

    Parameters
    ----------
    in_slices : bool
        Whether a long list may come with `json_lists.LazyItems` as its items, which are parsed on demand.

    Raises
    ------
    InputError
        If the content is neither JSON nor YAML.
    """
    content = as_utf8(file, content)
    preamble = _PREAMBLE.match(content)
    offset = preamble.end() if preamble else 0
    start = content[offset : offset + _START].lstrip()
    if start[:1] not in (b"{", b"["):
        yield from read_yaml(file, content, listener)
        return
    try:
        documents = _read_json(file, content, in_slices=in_slices)
    except InputError as json_error:
        if uncompressed_name(file).endswith(".json") and not _SEPARATOR.search(content):
            raise
        try:
            documents = list(read_yaml(file, content, listener))
        except InputError:
            # YAML's flow style also starts with a bracket, but rarely with a quoted key after it.
            if _JSON.match(start):
                raise json_error from None
            raise
    yield from documents


def _read_json(file: str, content: bytes, *, in_slices: bool) -> list[Any]:
    """Read JSON documents, skipping comment lines. No JSON string spans lines, so none is damaged."""
    try:
        return read_json_documents(file, content, in_slices=in_slices)
    except InputError:  # few files have comments, so the others are not searched or copied
        content, n_comments = _COMMENT_LINE.subn(b"", content)
        if not n_comments:
            raise
        return read_json_documents(file, content, in_slices=in_slices)


def load_document(path: str | Path, expected: str, single: str = "") -> tuple[str, Any]:
    """Return a file's name and its only document.

    `expected` describes the document in error messages, and `single` does so if the path is a folder.
    """
    file, content = read_file(path, single or expected)
    return file, single_document(file, content, expected)


def single_document(file: str, content: bytes, expected: str) -> Any:
    """Return the one document that a file holds.

    Raises
    ------
    InputError
        Also if there is no document, or several.
    """
    documents = [item for item in read_documents(file, content) if item is not None]
    if not documents:
        raise InputError(file, "", "", f"is empty; expected {expected}")
    if len(documents) > 1:
        raise InputError(file, "", "", f"must hold one document, {expected}, not {len(documents)}")
    return documents[0]


_START = 4096  # the bytes that are examined to tell JSON from YAML
_CHUNK = 1 << 20
_COMMENT_LINE = re.compile(rb"^[ \t]*(?:#|//).*", re.MULTILINE)
_PREAMBLE = re.compile(rb"(?:\s*+(?:#|//).*)*+\s*")
_SEPARATOR = re.compile(rb"^---[ \t]*\r?$", re.MULTILINE)
_LOG_START = re.compile(rb"\n==== START logs for ([^\r\n]+ ====)")
_JSON = re.compile(rb'[\[{]\s*["{\[]')


def as_utf8(file: str, content: bytes) -> bytes:
    """Return UTF-8, UTF-16 or UTF-32 text as UTF-8, without byte order marks and embedded container logs."""
    encoding = json.detect_encoding(content).removesuffix("-sig")
    try:
        if encoding != "utf-8":
            content = content.decode(encoding).encode()
        # Remove logs before the UTF-8 check, because they can hold any bytes.
        content = _without_logs(file, content.removeprefix(codecs.BOM_UTF8))
        content = content.replace(b"\n" + codecs.BOM_UTF8, b"\n")  # those of concatenated files
        return content if _is_utf8(content) else content.decode().encode()  # raises, with the position
    except UnicodeDecodeError as error:
        problem = f"is not valid {encoding[:6].upper()}: byte {error.start} cannot be decoded"
        raise InputError(file, "", "", f"{problem}; save it as UTF-8") from None


def _without_logs(file: str, content: bytes) -> bytes:
    """Blank the logs in the output of `kubectl cluster-info dump`, keeping line numbers."""
    parts: list[bytes] = []
    position = 0
    while start := _LOG_START.search(content, position):
        marker = b"==== END logs for " + start[1]
        end = content.find(marker, start.end())
        if end < 0:
            raise InputError(file, "", "", "is cut off inside a container log; dump the cluster again")
        parts += content[position : start.start()], b"\n" * content.count(b"\n", start.start(), end)
        position = end + len(marker)
    parts.append(content[position:].partition(b"\nCluster info dumped to ")[0])
    return b"".join(parts)


def _is_utf8(content: bytes) -> bool:
    """Whether content is UTF-8; it is decoded in chunks, because text takes up to four times the memory."""
    if content.isascii():
        return True
    decoder = codecs.getincrementaldecoder("utf-8")()
    try:
        for start in range(0, len(content), _CHUNK):
            decoder.decode(content[start : start + _CHUNK])
        decoder.decode(b"", final=True)
    except UnicodeDecodeError:
        return False
    return True
