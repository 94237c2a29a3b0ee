"""Anonymise the CEL selectors of devices.

Strings that are compared as a whole with a driver or an attribute get the corresponding pseudonyms, and
attribute domains get those of drivers. Names of attributes and capacities come from the vendor, and are kept.
A selector that inspects part of a string (`startsWith`, `matches`, `+`) depends on the original spelling and
cannot be rewritten: it is opaque.

Source: the CEL language definition (lexis); KEP-4381 for the values available to a selector.
"""

import re
from collections.abc import Callable
from typing import Final

_TOKEN: Final = re.compile(
    r"""
    (?P<space>\s+|//[^\n]*)
  | (?P<odd>[rRbB]+(?:\"|')|\"\"\"|''')
  | (?P<text>"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*')
  | (?P<word>[A-Za-z_][A-Za-z0-9_]*)
  | (?P<sign>==|!=|<=|>=|&&|\|\||[0-9][0-9A-Za-z.]*|.)
    """,
    re.VERBOSE | re.DOTALL,
)
"""CEL's tokens. `odd` starts a raw, bytes or triple-quoted string, which makes a selector opaque."""
# Functions that do not depend on the spelling of a replaced string.
_SAFE_CALLS: Final = frozenset(
    (
        *("has", "quantity", "isQuantity", "semver", "isSemver", "orValue", "hasValue", "value"),
        *("compareTo", "isGreaterThan", "isLessThan", "sign", "isInteger", "asInteger", "asApproximateFloat"),
        *("add", "sub", "major", "minor", "patch", "exists", "exists_one", "all", "filter", "map"),
    )
)
# Functions that parse their argument, which must therefore be kept.
_PARSED: Final = frozenset(("quantity", "isQuantity", "semver", "isSemver"))
# The fields of `device` that are maps keyed by a driver's domain.
_BY_DOMAIN: Final = ("attributes", "capacity")
# The roles of a string literal; see `_string_role`.
_KEEP, _DOMAIN, _VALUE, _OPAQUE = "keep", "domain", "value", "opaque"


class CelSelector:
    """A parsed expression.

    Attributes
    ----------
    opaque : bool
        Whether its strings cannot be replaced.
    """

    def __init__(self, expression: str) -> None:
        self._tokens = [
            (match.lastgroup or "", match[0])
            for match in _TOKEN.finditer(expression)
            if not match[0].startswith("//")
        ]
        # The indices of all tokens but white space. A `position` is an index into this list.
        self._significant = [
            token_index for token_index, (group, _) in enumerate(self._tokens) if group != "space"
        ]
        self._string_roles = {
            position: self._string_role(position)
            for position, token_index in enumerate(self._significant)
            if self._tokens[token_index][0] in ("text", "odd")
        }
        self.opaque = _OPAQUE in self._string_roles.values() or any(
            self._unsafe_call(position) or self._may_concatenate(position)
            for position in range(len(self._significant))
        )

    def rewritten(self, domain: Callable[[str], str], value: Callable[[str], str]) -> str:
        """Return the expression with its strings replaced and its comments removed.

        Parameters
        ----------
        domain : callable
            The pseudonym of a driver's name when it is the domain of attributes.
        value : callable
            The pseudonym of a string in a comparison.
        """
        parts = [text for _, text in self._tokens]
        if not self.opaque:
            for position, role in self._string_roles.items():
                token_index = self._significant[position]
                text = parts[token_index][1:-1]
                if role != _KEEP:
                    parts[token_index] = f'"{domain(text) if role == _DOMAIN else value(text)}"'
        return "".join(parts)

    def _token(self, position: int) -> str:
        """Return the text of the token at a position; empty beyond either end."""
        return self._tokens[self._significant[position]][1] if 0 <= position < len(self._significant) else ""

    def _unsafe_call(self, position: int) -> bool:
        """Whether the token at a position calls a function that may depend on a string's spelling."""
        name = self._token(position)
        is_word = self._tokens[self._significant[position]][0] == "word"
        return is_word and name != "in" and self._token(position + 1) == "(" and name not in _SAFE_CALLS

    def _may_concatenate(self, position: int) -> bool:
        """Whether the token at a position is a `+` that may join strings. Next to a number, it is a sum."""
        if self._token(position) != "+":
            return False
        neighbours = (self._token(position - 1), self._token(position + 1))
        return not any(token[:1].isdigit() for token in neighbours)

    def _string_role(self, position: int) -> str:
        """Return how a string literal is rewritten: kept, as a domain, as a value, or not at all (opaque)."""
        text, before, after = self._token(position), self._token(position - 1), self._token(position + 1)
        if self._tokens[self._significant[position]][0] == "odd" or "\\" in text:
            return _OPAQUE
        opener = position - 2 if before == "?" else position - 1  # an optional index: device.attributes[?"…"]
        if self._token(opener) == "[" and after == "]" and self._token(opener - 1) != "in":
            return self._index_role(opener - 1)
        if after == "in":
            return self._member_role(position + 2)
        if before in ("==", "!=") or after in ("==", "!="):
            return _VALUE
        if before in ("[", "(", ",") and after in ("]", ")", ","):
            return self._element_role(position)
        return _OPAQUE

    def _index_role(self, owner: int) -> str:
        """Return the role of a string used as an index, given the position of the token before `[`."""
        if self._token(owner) in _BY_DOMAIN:
            return _DOMAIN
        return _KEEP if self._token(owner) == "]" else _OPAQUE

    def _member_role(self, start: int) -> str:
        """Return the role of a string on the left of `in`."""
        if self._token(start) == "[":
            return _VALUE
        is_device_field = self._token(start) == "device" and self._token(start + 1) == "."
        if not is_device_field or self._token(start + 2) not in _BY_DOMAIN:
            return _OPAQUE
        if self._token(start + 3) != "[":
            return _DOMAIN  # "…" in device.attributes
        # In device.attributes["domain"] the string is an attribute's name; in one attribute, it is a value.
        after_domain = self._token(start + 6)  # the token after the six of `device . attributes [ "…" ]`
        return _VALUE if after_domain in (".", "[") else _KEEP

    def _element_role(self, position: int) -> str:
        """Return the role of a string in a list or among arguments."""
        # Walk back to the bracket that encloses the string. The token before it is an operator or a function.
        depth = 0
        while position >= 0:
            position -= 1
            token = self._token(position)
            if token in ("]", ")", "}"):
                depth += 1
            elif token in ("[", "(", "{"):
                if depth == 0:
                    break
                depth -= 1
        opener, before_opener = self._token(position), self._token(position - 1)
        if opener == "[":
            return _VALUE if before_opener in ("in", "==", "!=") else _OPAQUE
        if before_opener in _PARSED:
            return _KEEP
        return _VALUE if before_opener == "orValue" else _OPAQUE
