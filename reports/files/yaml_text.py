"""Write YAML that kubectl, kubestow and PyYAML all read back unchanged."""

import re
from functools import lru_cache
from io import StringIO
from typing import Any, Final

import yaml


class _Dumper(yaml.CSafeDumper):
    """Also quotes strings that only kubectl reads as numbers or Booleans, such as `08`, `1e3` and `y`."""


# PyYAML quotes a string if a resolver would give it another type. The list has the possible first characters.
_Dumper.add_implicit_resolver(
    "!ambiguous",
    re.compile(r"(?:[yn]|[-+]?(?:0[box][\da-f_]+|(?:\d[\d_]*\.?|\.\d)[\d_]*(?:e[-+]?\d+)?))$", re.IGNORECASE),
    list("yYnN+-.0123456789"),
)

_RESOLVER: Final[Any] = _Dumper(StringIO())
_COLLECTIONS: Final = (dict, list, tuple)
# The events of block style, and of flow style.
_MAPPING_STARTS: Final = [yaml.MappingStartEvent(None, None, True, flow_style=f) for f in (False, True)]
_SEQUENCE_STARTS: Final = [yaml.SequenceStartEvent(None, None, True, flow_style=f) for f in (False, True)]
_MAPPING_END: Final = yaml.MappingEndEvent()
_SEQUENCE_END: Final = yaml.SequenceEndEvent()


def yaml_text(*documents: Any, explicit_start: bool = False, flow: bool = False, **style: Any) -> str:
    """Return documents as a YAML stream, without aliases and without sorting their keys.

    With `flow`, a collection of scalars is written inline. `style` goes to PyYAML. Its emitter gets events
    directly, because building a graph of nodes first takes several times as long.
    """
    stream = StringIO()
    dumper: Any = _Dumper(stream, **style)
    emit = dumper.emit

    def write(value: Any) -> None:
        if isinstance(value, dict):
            emit(_MAPPING_STARTS[flow and not any(isinstance(each, _COLLECTIONS) for each in value.values())])
            for key, item in value.items():
                emit(_scalar(key))
                write(item)
            emit(_MAPPING_END)
        elif isinstance(value, _COLLECTIONS):
            emit(_SEQUENCE_STARTS[flow and not any(isinstance(each, _COLLECTIONS) for each in value)])
            for item in value:
                write(item)
            emit(_SEQUENCE_END)
        else:
            emit(_scalar(value))

    emit(yaml.StreamStartEvent())
    for document in documents:
        emit(yaml.DocumentStartEvent(explicit=explicit_start))
        write(document)
        emit(yaml.DocumentEndEvent(explicit=False))
    emit(yaml.StreamEndEvent())
    return stream.getvalue()


@lru_cache(maxsize=1 << 14, typed=True)
def _scalar(value: object) -> yaml.ScalarEvent:
    """Return a scalar's event, which says whether it has its type without quotes, and with them."""
    node = _RESOLVER.represent_data(value)
    plain, quoted = (_RESOLVER.resolve(yaml.ScalarNode, node.value, (p, not p)) for p in (True, False))
    return yaml.ScalarEvent(
        None, node.tag, (plain == node.tag, quoted == node.tag), node.value, style=node.style
    )
