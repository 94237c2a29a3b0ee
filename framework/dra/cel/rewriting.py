"""Rewrite CEL selectors so that an attribute domain that a device lacks evaluates to an empty map.

Upstream passes CEL a custom map type with that default, but the runtime used here accepts only plain maps.
Each lookup of a domain, on the left, is therefore replaced by the form on the right before compiling:

    device.attributes["d"]    device.attributes[?"d"].orValue({})
    device.attributes.d       device.attributes[?"d"].orValue({})
    device.attributes[?"d"]   optional.of(device.attributes[?"d"].orValue({}))

As upstream, `in`, `size` and loops over all domains see only the domains that exist. `has()` of a
field of `device`, or of a domain written as a field, is always true.
"""

import re
from collections.abc import Sequence
from typing import Final

FIELDS: Final = ("driver", "attributes", "capacity", "allowMultipleAllocations")
_MAPS: Final = ("attributes", "capacity")

_TOKEN = re.compile(
    r"""
    (?P<space> (?: \s+ | //[^\n]* )+ )
  | (?P<text> [bB]?[rR] (?: '{3}.*?'{3} | "{3}.*?"{3} | '[^'\n]*' | "[^"\n]*" )
            | [bB]? (?: '{3}(?:\\.|[^\\])*?'{3} | "{3}(?:\\.|[^\\])*?"{3}
                      | '(?:\\.|[^\\'\n])*' | "(?:\\.|[^\\"\n])*" ) )
  | (?P<word> [A-Za-z_][A-Za-z0-9_]* )
  | (?P<number> (?: [0-9]*\.[0-9]+ | [0-9]+ ) (?: [eE][+-][0-9]+ )? [0-9A-Za-z_]* )
  | (?P<mark> [=!<>]= | && | \|\| | . )
    """,
    re.VERBOSE | re.DOTALL,
)
_OPENING: Final = {"(": ")", "[": "]", "{": "}"}


def rewrite(expression: str) -> str:
    """Return the expression with every look-up of a domain made safe."""
    return " ".join(_rewrite(tokens_of(expression)))


def tokens_of(expression: str) -> list[str]:
    """Split an expression into its tokens, without spaces and comments."""
    return [match.group() for match in _TOKEN.finditer(expression) if match.lastgroup != "space"]


def _rewrite(tokens: Sequence[str]) -> list[str]:
    out: list[str] = []
    k = 0
    while k < len(tokens):
        n_consumed, replaced = _rewrite_at(tokens, k)
        out += replaced
        k += n_consumed
    return out


def _rewrite_at(tokens: Sequence[str], k: int) -> tuple[int, list[str]]:
    """Rewrite the expression at token k; return the number of tokens consumed and their replacement."""
    # has(device.<field>) or has(device.<map>.<domain>)
    if tokens[k] == "has" and _is_presence_test(tokens[k + 1 : k + 8]):
        return tokens.index(")", k) + 1 - k, ["true"]
    if not (_device_field(tokens, k) in _MAPS and (k == 0 or tokens[k - 1] != ".")):
        return 1, [tokens[k]]
    base = list(tokens[k : k + 3])  # device.<map>
    rest = tokens[k + 3 : k + 7]
    if rest[:1] == ["["]:  # [domain] or [?domain]
        end = _closing(tokens, k + 3)
        inner = tokens[k + 4 : end]
        optional = inner[:1] == ["?"]
        domain = _rewrite(inner[1:] if optional else inner)
        return end + 1 - k, _safe(base, domain, optional=optional)
    if rest[:2] == [".", "?"] and len(rest) > 2:  # .?domain
        return 6, _safe(base, [f'"{rest[2]}"'], optional=True)
    if rest[:1] == ["."] and len(rest) > 1 and rest[2:3] != ["("]:  # .domain, but not a method call
        return 5, _safe(base, [f'"{rest[1]}"'], optional=False)
    return 3, base


def _safe(base: list[str], domain: list[str], *, optional: bool) -> list[str]:
    lookup = [*base, "[", "?", *domain, "]", ".", "orValue", "(", "{", "}", ")"]
    return ["optional", ".", "of", "(", *lookup, ")"] if optional else lookup


def _device_field(tokens: Sequence[str], k: int) -> str:
    """Return the field if `device.<field>` starts at token k, else an empty string."""
    field = tokens[k + 2] if tokens[k : k + 2] == ["device", "."] and len(tokens) > k + 2 else ""
    return field if field in FIELDS else ""


def _is_presence_test(tokens: Sequence[str]) -> bool:
    """Whether these are the arguments of `has(device.<field>)` or `has(device.<map>.<domain>)`."""
    if tokens[:1] != ["("]:
        return False
    field = _device_field(tokens, 1)
    if field and tokens[4:5] == [")"]:
        return True
    return field in _MAPS and tokens[4:5] == ["."] and tokens[6:7] == [")"]


def _closing(tokens: Sequence[str], k: int) -> int:
    """Return the place of the bracket that closes the one at k; the end if none does."""
    open_brackets: list[str] = []
    for position in range(k, len(tokens)):
        if tokens[position] in _OPENING:
            open_brackets.append(_OPENING[tokens[position]])
        elif open_brackets and tokens[position] == open_brackets[-1]:
            open_brackets.pop()
            if not open_brackets:
                return position
    return len(tokens)
