"""Label selectors as text, as kubectl's `-l` takes them: `app=web,tier!=db,env in (a,b),!canary`.

Source: apimachinery pkg/labels/selector.go (Parse).
"""

import re
from collections.abc import Iterator
from typing import Final

from .kubernetes.label_selectors import (
    CompiledSelector,
    NodeOperator,
    Requirement,
    compile_requirements,
    int64,
    requirement,
)
from .validation.creation.names import label_value_error, qualified_name_error

_TOKEN: Final = re.compile(r"[ \t\r\n]*(==|!=|[=!(),<>]|[^ \t\r\n=!(),<>]+)")
_SIGNS: Final = frozenset({"==", "!=", "=", "!", "(", ")", ",", "<", ">"})
_END: Final = ""

_SINGLE_VALUE_OPERATORS: Final[dict[str, NodeOperator]] = {
    "=": "In",
    "==": "In",
    "!=": "NotIn",
    ">": "Gt",
    "<": "Lt",
}
_SET_OPERATORS: Final[dict[str, NodeOperator]] = {"in": "In", "notin": "NotIn"}


def parse_selector(text: str) -> CompiledSelector:
    """Parse a selector; an empty string selects everything.

    Raises
    ------
    ValueError
        If it is invalid; the message gives the text found and the expected form.
    """
    return compile_requirements(tuple(_Parser(text).requirements()))


class _Parser:
    def __init__(self, text: str) -> None:
        self._tokens: list[str] = [*_TOKEN.findall(text), _END]
        self._next = 0

    def requirements(self) -> Iterator[Requirement]:
        if self._peek() == _END:
            return
        while True:
            yield self._requirement()
            if self._peek() == _END:
                return
            self._expect(",", "',' or the end")

    def _peek(self) -> str:
        return self._tokens[self._next]

    def _take(self) -> str:
        self._next += 1
        return self._tokens[self._next - 1]

    def _expect(self, token: str, expected: str) -> None:
        if self._peek() != token:
            raise self._unexpected(expected)
        self._take()

    def _unexpected(self, expected: str) -> ValueError:
        token = self._peek()
        found = "the end" if token == _END else repr(token)
        return ValueError(f"found {found} but expected {expected}")

    def _requirement(self) -> Requirement:
        absent = self._peek() == "!"
        if absent:
            self._take()
        key = self._key()
        if absent or self._peek() in (",", _END):
            return requirement(key, "DoesNotExist" if absent else "Exists")
        sign = self._peek()
        if sign in _SINGLE_VALUE_OPERATORS:
            self._take()
            return self._single_value_requirement(key, _SINGLE_VALUE_OPERATORS[sign])
        if sign in _SET_OPERATORS:
            self._take()
            return requirement(key, _SET_OPERATORS[sign], tuple(self._values()))
        raise self._unexpected("one of =, ==, !=, in, notin, <, >")

    def _key(self) -> str:
        if self._peek() in _SIGNS or self._peek() == _END:
            raise self._unexpected("a label key")
        key = self._take()
        if problem := qualified_name_error(key):
            raise ValueError(f"a label key {problem}")
        return key

    def _single_value_requirement(self, key: str, operator: NodeOperator) -> Requirement:
        value = "" if self._peek() in (",", _END) else self._value()
        if operator in ("Gt", "Lt") and int64(value) is None:
            raise ValueError(f"{key} must be compared with an integer, not {value!r}")
        return requirement(key, operator, (value,))

    def _value(self) -> str:
        if self._peek() in _SIGNS or self._peek() == _END:
            raise self._unexpected("a value")
        value = self._take()
        if problem := label_value_error(value):
            raise ValueError(f"a label value {problem}")
        return value

    def _values(self) -> Iterator[str]:
        """Parse a parenthesised list; two adjacent commas enclose the empty value."""
        self._expect("(", "'('")
        while True:
            yield "" if self._peek() in (",", ")") else self._value()
            if self._peek() == ")":
                self._take()
                return
            self._expect(",", "',' or ')'")
