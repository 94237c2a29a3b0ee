"""The attributes that a selector reads. Devices that differ only in others need one evaluation."""

import re
from typing import Final

from .rewriting import FIELDS, tokens_of

# `.key` unless it is a method, or `["key"]` without escapes; either may be optional.
_KEY: Final = r"""(?:\. (?:\? )?(\w+) (?!\()|\[ (?:\? )?["']([\w.-]+)["'] \] )"""
_LOOKUP: Final = re.compile(rf"device \. attributes {_KEY}{_KEY}", re.ASCII)
_MAX_LOOKUP_TOKENS: Final = 12


def attributes_read(expression: str) -> tuple[str, ...] | None:
    """Return the full names of the attributes that can affect an expression; None if any of them can."""
    tokens = tokens_of(expression)
    other_fields = [[".", field] for field in FIELDS if field != "attributes"]
    names: dict[str, None] = {}
    for k, token in enumerate(tokens):
        if token == "device" and tokens[k + 1 : k + 3] not in other_fields:
            lookup = _LOOKUP.match(" ".join(tokens[k : k + _MAX_LOOKUP_TOKENS]) + " ")
            if lookup is None or tokens[k - 1] == ".":  # `rewrite` leaves the domains of `.device` alone
                return None
            names["/".join(filter(None, lookup.groups()))] = None
    return tuple(names)
