"""Write result documents in JSON and YAML, and validate those that were read."""

from collections.abc import Mapping, Sequence
from typing import Any

import orjson
from pydantic import BaseModel, ValidationError

from ...models.errors import InputError
from .yaml_text import yaml_text


def as_json(document: Mapping[str, Any] | Sequence[Any], *, compact: bool = False) -> str:
    """Return a document as JSON, indented or on one line."""
    option = orjson.OPT_APPEND_NEWLINE | orjson.OPT_SERIALIZE_NUMPY
    if not compact:
        option |= orjson.OPT_INDENT_2
    # `default` converts the input's `SpelledFloat`s, since orjson rejects subclasses of float.
    return orjson.dumps(document, default=float, option=option).decode()


def as_yaml(document: Mapping[str, Any] | Sequence[Any]) -> str:
    """Return a document as one YAML document of a stream."""
    json_value = orjson.loads(as_json(document, compact=True))
    return "---\n" + yaml_text(json_value, allow_unicode=True, width=110)


def validated[Model: BaseModel](name: str, command: str, model: type[Model], document: object) -> Model:
    """Return a command's output as its model, or raise an InputError that names the first bad field."""
    try:
        return model.model_validate(document)
    except ValidationError as error:
        first_error = error.errors()[0]
        message = f"not valid output of `kubestow {command} -o json`: {first_error['msg']}"
        raise InputError(name, "", ".".join(map(str, first_error["loc"])), message) from None
