"""Read a document's maps field by field, reporting errors with their path; unread fields are errors."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final

from ...models.errors import InputError
from ...models.inputs.scenario import SECOND
from ...models.kubernetes.base import parse_duration
from ...models.plan_model import supported_version


class Required:
    """The marker for a field without a default."""


REQUIRED: Final = Required()


def non_negative_integer(value: Any) -> int:
    """Return a non-negative 32-bit integer unchanged; raise ValueError for any other value."""
    if isinstance(value, bool) or not isinstance(value, int) or not 0 <= value < 2**31:
        raise ValueError(f"must be a non-negative integer, not {value!r}")
    return value


class Section:
    """A map within a document.

    Parameters
    ----------
    file : str
    path : str
        Its location; empty for the whole document.
    raw : object
        The parsed value at that location.

    Attributes
    ----------
    file : str
        The file name, for errors.

    Raises
    ------
    InputError
        If the value is not a map.
    """

    def __init__(self, file: str, path: str, raw: Any) -> None:
        self.file = file
        self._path = path
        if not isinstance(raw, dict):
            raise self.error("", "must be a map")
        self._raw: dict[Any, Any] = raw
        self._read: set[str] = set()
        if not path and "formatVersion" in self._raw:
            self.parsed("formatVersion", supported_version, 1)

    def error(self, field: str, message: str) -> InputError:
        """Return an error in a field."""
        return InputError(self.file, "", self._field_path(field), message)

    def _field_path(self, field: str) -> str:
        return f"{self._path}.{field}" if self._path and field else self._path or field

    def close(self) -> None:
        """Reject fields that were not read: a misspelt one would be ignored silently."""
        for name in self._raw:
            if name not in self._read:
                choices = ", ".join(sorted(self._read))
                raise self.error(str(name), f"unknown field; choose from {choices}")

    def has(self, field: str) -> bool:
        """Whether a field is present."""
        return self._raw.get(field) is not None

    def parsed[T](self, field: str, parse: Callable[[Any], T], default: T | Required | None) -> Any:
        """Return a field's value, as read by a function that raises `ValueError`, or a default."""
        self._read.add(field)
        value = self._raw.get(field)
        if value is None:
            if isinstance(default, Required):
                raise self.error(field, "required")
            return default
        try:
            return parse(value)
        except ValueError as error:
            raise self.error(field, str(error)) from None

    def text(self, field: str, default: str | Required = REQUIRED) -> str:
        """Return a string."""
        return self._typed(field, str, "a string", default)

    def choice(self, field: str, choices: Sequence[str]) -> str:
        """Return one of some strings. The first is the default, and may be empty."""
        value = self.text(field, choices[0])
        if value not in choices:
            raise self.error(
                field, f"must be one of {', '.join(map(repr, filter(None, choices)))}, not {value!r}"
            )
        return value

    def integer(self, field: str, default: int | Required = REQUIRED) -> int:
        """Return a non-negative integer."""
        result: int = self.parsed(field, non_negative_integer, default)
        return result

    def number(self, field: str, default: float | Required = REQUIRED) -> float:
        """Return a non-negative number."""

        def parse(value: Any) -> float:
            if isinstance(value, bool) or not isinstance(value, (int, float)) or not value >= 0:
                raise ValueError(f"must be a non-negative number, not {value!r}")
            if value >= 1e12:
                raise ValueError(f"must be less than 1e12, not {value!r}")
            return float(value)

        result: float = self.parsed(field, parse, default)
        return result

    def duration(self, field: str, default: int | Required = REQUIRED) -> int:
        """Return a non-negative duration, in nanoseconds."""

        def parse(value: Any) -> int:
            seconds = parse_duration(value)
            if not seconds >= 0:
                raise ValueError("must be a non-negative duration")
            if seconds >= 1e9:
                raise ValueError("must be shorter than 30 years")
            return round(seconds * SECOND)

        result: int = self.parsed(field, parse, default)
        return result

    def flag(self, field: str, *, default: bool = False) -> bool:
        """Return true or false; `default` if the field is absent."""
        return self._typed(field, bool, "true or false", default)

    def mapping(self, field: str) -> Mapping[str, Any]:
        """Return a map as it is; empty if the field is absent."""
        return self._typed(field, dict, "a map", {})

    def strings(self, field: str) -> dict[str, str]:
        """Return a map of strings."""
        result = self.mapping(field)
        for name, value in result.items():
            if not isinstance(name, str) or not isinstance(value, str):
                raise self.error(f"{field}.{name}", f"must be a string, not {value!r}")
        return dict(result)

    def list_of(self, field: str) -> list[Any]:
        """Return a list as it is; empty if the field is absent."""
        return self._typed(field, list, "a list", [])

    def texts(self, field: str) -> list[str]:
        """Return a list of strings."""
        result = self.list_of(field)
        for index, value in enumerate(result):
            if not isinstance(value, str):
                raise self.error(f"{field}[{index}]", f"must be a string, not {value!r}")
        return result

    def manifests(self, field: str) -> list[dict[str, Any]]:
        """Return a list of raw Kubernetes objects."""
        objects = self.list_of(field)
        for index, item in enumerate(objects):
            if not isinstance(item, dict):
                raise self.error(f"{field}[{index}]", "is not a Kubernetes object (a map)")
        return objects

    def section(self, field: str, *, required: bool = False) -> Section:
        """Return a nested section; an empty one if the field is absent and not required."""
        self._read.add(field)
        value = self._raw.get(field)
        if value is None:
            if required:
                raise self.error(field, "required")
            value = {}
        return Section(self.file, self._field_path(field), value)

    def sections(self, field: str) -> Sequence[Section]:
        """Return a list of nested sections."""
        return [
            Section(self.file, self._field_path(f"{field}[{index}]"), raw)
            for index, raw in enumerate(self.list_of(field))
        ]

    def _typed[T](self, field: str, kind: type[T], expected: str, default: T | Required) -> T:
        def parse(value: Any) -> T:
            if not isinstance(value, kind):
                raise ValueError(f"must be {expected}, not {value!r}")
            return value

        result: T = self.parsed(field, parse, default)
        return result
