"""Parse YAML as kubectl does, reporting an error and its position in one line.

The C parser's events are converted directly to values, without a node tree. `scalars` defines the meaning of
scalars. A duplicate key in a map is an error. An aliased value is built once and shared. Because readers
still visit every repetition, a document that would expand excessively is rejected, by the same measure as in
kubectl's library.

Source: sigs.k8s.io/yaml, goyaml.v2/decode.go (`allowedAliasRatio`).
"""

from collections.abc import Callable, Iterator
from typing import Any, Final

import yaml

from ...models.errors import InputError
from ...runtime.progress import ProgressListener, ignore_progress
from .files import reading_phase
from .scalars import key, plain, tagged

# The number of parser events between two progress reports.
_PROGRESS_INTERVAL: Final = 1 << 14
# The allowed share of values that come from aliases falls linearly between these document sizes, in values.
_SMALL_DOCUMENT: Final = 400_000
_LARGE_DOCUMENT: Final = 4_000_000
_SMALL_ALIAS_RATIO: Final = 0.99
_LARGE_ALIAS_RATIO: Final = 0.10


def read_yaml(file: str, content: bytes, listener: ProgressListener = ignore_progress) -> Iterator[Any]:
    """Yield the documents of a UTF-8 file, None for an empty one; `listener` receives progress in bytes.

    Raises
    ------
    InputError
        If it is not YAML, a map holds a key twice, or aliases repeat too much.
    """
    parser = yaml.CSafeLoader(content)
    phase, total = reading_phase(file), len(content)
    try:
        while True:
            event = parser.get_event()
            if isinstance(event, yaml.StreamEndEvent):
                return
            if isinstance(event, yaml.DocumentStartEvent):
                yield _DocumentBuilder(parser, lambda place: listener(phase, place, total)).value()
    except yaml.YAMLError as error:
        raise InputError(file, "", "", _error_message(error)) from None
    except RecursionError:
        raise InputError(file, "", "", "is nested too deeply") from None
    finally:
        parser.dispose()


class _RejectedYaml(yaml.MarkedYAMLError):
    """Syntactically valid YAML that is rejected, such as a duplicate key."""


def _error_message(error: yaml.YAMLError) -> str:
    mark = getattr(error, "problem_mark", None)
    problem = getattr(error, "problem", None) or getattr(error, "reason", None) or str(error)
    where = f"line {mark.line + 1}: " if mark is not None else ""
    return f"{where}{'' if isinstance(error, _RejectedYaml) else 'is not YAML: '}{problem}"


class _UnfinishedAnchor:
    """Placeholder for an anchored value that is still being read."""


_UNFINISHED: Final = _UnfinishedAnchor()


class _DocumentBuilder:
    """Builds one document; the event that starts it has been read."""

    def __init__(self, parser: yaml.CSafeLoader, report_position: Callable[[int], None]) -> None:
        self._event: Callable[[], Any] = parser.get_event
        self._report_position = report_position
        self._anchors: dict[str, Any] = {}
        self._sizes: dict[str, int] = {}  # the number of values under each anchor
        self._read = 0  # the values that are written in the file
        self._repeated = 0  # the values that aliases stand for

    def value(self) -> Any:
        """Read the whole document."""
        return self._value(self._event())

    def _value(self, event: Any) -> Any:
        self._read += 1
        if self._read % _PROGRESS_INTERVAL == 0:
            self._report_position(event.start_mark.index)
        kind = type(event)
        if kind is yaml.ScalarEvent:
            value = self._scalar(event)
            if event.anchor is not None:
                self._anchors[event.anchor], self._sizes[event.anchor] = value, 1
            return value
        if kind is yaml.AliasEvent:
            return self._alias(event)
        read = self._mapping if kind is yaml.MappingStartEvent else self._sequence
        anchor = event.anchor
        if anchor is None:
            return read()
        self._anchors[anchor] = _UNFINISHED
        before = self._read + self._repeated
        value = read()
        self._anchors[anchor], self._sizes[anchor] = value, self._read + self._repeated - before + 1
        return value

    def _scalar(self, event: Any) -> Any:
        text: str = event.value
        try:
            if event.tag is not None:
                return tagged(event.tag, text)
            return plain(text) if event.implicit[0] else text
        except ValueError as error:
            raise yaml.MarkedYAMLError(problem=str(error), problem_mark=event.start_mark) from None

    def _alias(self, event: Any) -> Any:
        if event.anchor not in self._anchors:
            problem = f"the alias *{event.anchor} refers to an undefined anchor"
            raise yaml.MarkedYAMLError(problem=problem, problem_mark=event.start_mark)
        value = self._anchors[event.anchor]
        if value is _UNFINISHED:
            raise yaml.MarkedYAMLError(problem="a recursive alias", problem_mark=event.start_mark)
        self._repeated += self._sizes[event.anchor]
        if not _alias_ratio_allowed(self._repeated, self._read + self._repeated):
            problem = f"excessive alias expansion: {self._repeated} values from {self._read} in the file"
            raise _RejectedYaml(problem=problem, problem_mark=event.start_mark)
        return value

    def _sequence(self) -> list[Any]:
        values: list[Any] = []
        while True:
            event = self._event()
            if type(event) is yaml.SequenceEndEvent:
                return values
            values.append(self._value(event))

    def _mapping(self) -> dict[str, Any]:
        merged: dict[str, Any] = {}
        explicit: dict[str, Any] = {}
        while True:
            event = self._event()
            if type(event) is yaml.MappingEndEvent:
                return {**merged, **explicit} if merged else explicit
            if _is_merge(event):
                for part in self._parts():
                    merged = {**part, **merged}
                continue
            name = self._key(event)
            if name in explicit:
                starts_object = name in ("apiVersion", "kind") and event.start_mark.column == 0
                remedy = (
                    "; if another object starts here, put a line `---` before it" if starts_object else ""
                )
                problem = f"key {name!r} appears twice in its map{remedy}"
                raise _RejectedYaml(problem=problem, problem_mark=event.start_mark)
            explicit[name] = self._value(self._event())

    def _key(self, event: Any) -> str:
        mark = event.start_mark
        if type(event) is yaml.ScalarEvent and event.tag is None and event.implicit[0] and not event.anchor:
            try:
                return key(event.value)
            except ValueError as error:
                raise yaml.MarkedYAMLError(problem=str(error), problem_mark=mark) from None
        value = self._value(event)
        if not isinstance(value, str):
            raise yaml.MarkedYAMLError(problem="a key must be a string", problem_mark=mark)
        return value

    def _parts(self) -> list[dict[str, Any]]:
        """Read the value of a merge key: a map, or a list of maps in which earlier ones take precedence."""
        event = self._event()
        value = self._value(event)
        parts = value if isinstance(value, list) else [value]
        if not all(isinstance(part, dict) for part in parts):
            raise yaml.MarkedYAMLError(problem="<< needs a map", problem_mark=event.start_mark)
        return parts


def _is_merge(event: Any) -> bool:
    return type(event) is yaml.ScalarEvent and event.value == "<<" and event.tag is None and event.implicit[0]


def _alias_ratio_allowed(repeated: int, total: int) -> bool:
    """Whether the share of a document that comes from aliases is allowed; less for long documents."""
    if repeated <= 100 or total <= 1000:
        return True
    fraction = min(1.0, max(0.0, (total - _SMALL_DOCUMENT) / (_LARGE_DOCUMENT - _SMALL_DOCUMENT)))
    return repeated <= total * (_SMALL_ALIAS_RATIO - (_SMALL_ALIAS_RATIO - _LARGE_ALIAS_RATIO) * fraction)
