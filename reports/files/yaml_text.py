"""Write YAML that kubectl, kubestow and PyYAML all read back unchanged."""

import re
from typing import Any

import yaml


class _Dumper(yaml.CSafeDumper):
    """Also quotes strings that only kubectl reads as numbers or Booleans, such as `08`, `1e3` and `y`."""


# PyYAML quotes a string if a resolver would give it another type. The list has the possible first characters.
_Dumper.add_implicit_resolver(
    "!ambiguous",
    re.compile(r"(?:[yn]|[-+]?(?:0[box][\da-f_]+|(?:\d[\d_]*\.?|\.\d)[\d_]*(?:e[-+]?\d+)?))$", re.IGNORECASE),
    list("yYnN+-.0123456789"),
)


def yaml_text(*documents: Any, **style: Any) -> str:
    """Return documents as a YAML stream, without sorting their keys. `style` goes to PyYAML."""
    text: str = yaml.dump_all(documents, Dumper=_Dumper, sort_keys=False, **style)
    return text
