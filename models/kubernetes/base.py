"""Base classes and field types of Kubernetes objects.

Objects are immutable, read in camelCase and used in snake_case (`maxSkew` is `max_skew`, `hostIP` is
`host_ip`). As in the API server, unknown fields are ignored, null means absent, and a null list item is an
empty entry. Lists become tuples and maps dictionaries. An optional field has the API server's default, or
else None. Types are strict: `"3"` is not a number, and 3 is not a string.
"""

import re
from collections.abc import Callable, Mapping
from datetime import UTC, datetime
from functools import cache, lru_cache
from typing import Annotated, Any, ClassVar, Self

import orjson
from pydantic import (
    BaseModel,
    BeforeValidator,
    ConfigDict,
    Field,
    PlainValidator,
    Strict,
    ValidationInfo,
    ValidatorFunctionWrapHandler,
    WrapValidator,
    model_validator,
)

# Words that Kubernetes writes in capitals inside a field name.
_ACRONYMS = {"ip": "IP", "ips": "IPs", "id": "ID", "uri": "URI"}


def to_kube_case(name: str) -> str:
    """Return Kubernetes' spelling of a snake_case attribute: `cluster_ip` becomes `clusterIP`."""
    first, *rest = name.split("_")
    return first + "".join(_ACRONYMS.get(word) or word.capitalize() for word in rest)


Bool = Annotated[bool, Strict()]
Int32 = Annotated[int, Strict(), Field(ge=-(2**31), le=2**31 - 1)]
Int64 = Annotated[int, Strict(), Field(ge=-(2**63), le=2**63 - 1)]

_RFC3339 = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)", re.ASCII)


def parse_timestamp(value: object) -> datetime:
    """Read an RFC 3339 time, the only spelling that the API knows, into UTC.

    Raises
    ------
    ValueError
        If the value is not such a time.
    """
    if isinstance(value, datetime):
        return value.replace(tzinfo=UTC) if value.tzinfo is None else value.astimezone(UTC)
    if isinstance(value, str) and _RFC3339.fullmatch(value):
        try:
            moment = datetime.fromisoformat(value)
            return moment if moment.tzinfo is UTC else moment.astimezone(UTC)
        except ValueError, OverflowError:
            raise ValueError(f"{value!r} is not a valid date and time") from None
    raise ValueError(f"{value!r} is not a time (such as 2026-03-01T08:00:00Z)")


Timestamp = Annotated[datetime, BeforeValidator(parse_timestamp)]

_DURATION = re.compile(r"([+-]?)((?:(?:\d+(?:\.\d*)?|\.\d+)(?:ns|us|µs|μs|ms|s|m|h))+|0)", re.ASCII)
_DURATION_PART = re.compile(r"([\d.]+)([a-zµμ]+)")
_SECONDS = {"ns": 1e-9, "us": 1e-6, "µs": 1e-6, "μs": 1e-6, "ms": 1e-3, "s": 1.0, "m": 60.0, "h": 3600.0}


def parse_duration(value: object) -> float:
    """Read Go's spelling of a duration (`1h30m`, `10s`, `250ms`) into seconds; a number is seconds already.

    Raises
    ------
    ValueError
        If the value is not such a duration.
    """
    if isinstance(value, (int, float)) and not isinstance(value, bool):
        return float(value)
    match = _DURATION.fullmatch(value) if isinstance(value, str) else None
    if match is None:
        raise ValueError(f"{value!r} is not a duration (such as 10s, 5m or 1h30m)")
    seconds = sum(float(number) * _SECONDS[unit] for number, unit in _DURATION_PART.findall(match[2]))
    return -seconds if match[1] == "-" else seconds


Duration = Annotated[float, PlainValidator(parse_duration)]


def _null_is_empty(value: Any) -> Any:
    if isinstance(value, dict) and None in value.values():
        return {key: "" if item is None else item for key, item in value.items()}
    return value


StringMap = Annotated[dict[str, str], BeforeValidator(_null_is_empty)]
"""A map of strings; a null value is the empty string, as in the API server."""


def _null_items_are_empty(value: Any) -> Any:
    if isinstance(value, list) and None in value:
        return ["" if item is None else item for item in value]
    return value


Texts = Annotated[tuple[str, ...], BeforeValidator(_null_items_are_empty)]
"""A list of strings; a null item is the empty string, as in the API server."""


class ParseCache(dict[object, dict[str, Any]]):
    """A cache of parsed values by field and text, passed as pydantic's `context`."""


def interned(trim: Callable[[Any], Any] = lambda value: value) -> WrapValidator:
    """Return a validator that parses equal values of a field only once, if the context is a `ParseCache`.

    Parameters
    ----------
    trim : callable
        Returns the part of a raw value that its parser reads.
    """

    def read(value: Any, handler: ValidatorFunctionWrapHandler, info: ValidationInfo) -> Any:
        if info.context is None or not value:
            return handler(value)
        try:
            text = orjson.dumps(trim(value)).decode()  # the bytes keep a far larger buffer
        except orjson.JSONEncodeError:
            return handler(value)
        by_text: dict[str, Any] = info.context.setdefault(read, {})
        parsed = by_text.get(text)
        if parsed is None:
            parsed = handler(value)
            for item in parsed if type(parsed) is tuple else ():
                share_fields_sets(item)
            if "null" not in text:  # orjson also writes NaN and infinity as null
                by_text[text] = parsed
        return parsed

    return WrapValidator(read)


def shared[T](model: Callable[[], T]) -> T:
    """Return a default that all objects share, made on first use. pydantic would copy it for each of them."""
    default = cache(model)
    return Field(default_factory=lambda: default())


class KubeModel(BaseModel):
    """A part of an object: frozen, camelCase in, unknown fields ignored, null as absent.

    `empty_is_absent` lists the fields, in the API's spelling, for which an empty text counts as absent, since
    the API server then fills in the default.
    """

    model_config = ConfigDict(
        frozen=True,
        alias_generator=to_kube_case,
        populate_by_name=True,
        extra="ignore",
        strict=False,
        defer_build=True,
    )

    empty_is_absent: ClassVar[frozenset[str]] = frozenset()

    def to_manifest(self) -> dict[str, Any]:
        """Return the fields as they appear in a JSON manifest."""
        return self.model_dump(mode="json", by_alias=True, exclude_none=True)

    @model_validator(mode="before")
    @classmethod
    def _drop_absent(cls, data: Any) -> Any:
        if not isinstance(data, dict):
            # A null in a list or as the value of a map is an object without fields.
            return {} if data is None else data
        values = data.values()
        if None in values:
            data = {name: value for name, value in data.items() if value is not None}
        if cls.empty_is_absent and "" in values:
            data = {name: value for name, value in data.items() if value or name not in cls.empty_is_absent}
        return data

    def model_copy(self, *, update: Mapping[str, Any] | None = None, deep: bool = False) -> Self:
        """Copy with unvalidated changes, dropping values derived from the old fields."""
        if deep:
            copy = super().model_copy(update=update, deep=deep)
            for name in copy.__dict__.keys() - type(self).model_fields.keys():
                del copy.__dict__[name]
            return copy
        # Copied by hand: this is the hottest path of simulations, and there is nothing private or extra to
        # copy.
        cls = self.__class__
        fields = cls.__pydantic_fields__
        values = self.__dict__
        fields_set = self.__pydantic_fields_set__
        if len(values) > len(fields):
            values = {name: value for name, value in values.items() if name in fields}
        values = values.copy()
        if update:
            values.update(update)
            if not fields_set.issuperset(update):
                fields_set = _shared_set(frozenset((*fields_set, *update)))
        return assemble(cls, values, fields_set)


def assemble[M: BaseModel](model: type[M], values: dict[str, Any], fields_set: set[str]) -> M:
    """Return an object with these values for all its fields. Nothing is validated or copied."""
    result = object.__new__(model)
    _set_values(result, values)
    _set_fields_set(result, fields_set)
    _set_extra(result, None)
    _set_private(result, None)
    return result


def copy_with[M: BaseModel](item: M, /, **changes: Any) -> M:
    """Return a copy with other values for fields that are set already. Cached properties are copied too."""
    return assemble(type(item), item.__dict__ | changes, item.__pydantic_fields_set__)


def compact[M: BaseModel](item: M) -> M:
    """Let an object and its copies share their field names with others (PEP 412), and return it."""
    holder = _plain_class(type(item))()
    for name, value in item.__dict__.items():
        setattr(holder, name, value)
    _set_values(item, holder.__dict__)
    share_fields_sets(item)
    return item


def share_fields_sets(item: BaseModel) -> None:
    """Let an object and its single parts share `model_fields_set`, which is half their size, with others."""
    fields_set, values = item.__pydantic_fields_set__, item.__dict__
    common = _shared_set(frozenset(fields_set))
    if common is fields_set:  # an interned part that another object has too
        return
    _set_fields_set(item, common)
    for name in fields_set:
        if type(type(values[name])) is type(BaseModel):
            share_fields_sets(values[name])


@cache
def _plain_class(model: type) -> type:
    return type(model.__name__, (), {})


@lru_cache(maxsize=4096)
def _shared_set(names: frozenset[str]) -> set[str]:
    return set(names)


# A frozen model rejects assignments, and `object.__setattr__` repeats the lookup for each name.
_set_values = BaseModel.__dict__["__dict__"].__set__
_set_fields_set = BaseModel.__dict__["__pydantic_fields_set__"].__set__
_set_extra = BaseModel.__dict__["__pydantic_extra__"].__set__
_set_private = BaseModel.__dict__["__pydantic_private__"].__set__
