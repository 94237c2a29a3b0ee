"""Resolve an unquoted YAML scalar to a string, number, Boolean or null, as kubectl does.

kubectl prints a string unquoted if its YAML library (a fork of go-yaml v2, from before YAML 1.2) would not
read it as another type: `123e4567` is unquoted, because its value is out of range. So types are resolved as
in that library: by keywords, Go's spellings of integers up to 64 bits, and decimal floats that fit a double.
Everything else, including a timestamp, is a string.

Source: sigs.k8s.io/yaml, goyaml.v2/resolve.go; yaml.go for keys.
"""

import base64
import binascii
import re
import struct
from collections.abc import Mapping
from functools import lru_cache
from math import inf, isfinite, isnan
from typing import Any, Final

from ...models.kubernetes.quantity import SpelledFloat

# That library reads a lone y or n as a Boolean, but they are strings here: most other libraries write such
# strings unquoted, and kubectl never does.
_KEYWORDS: Final[Mapping[str, Any]] = {
    **dict.fromkeys(("yes", "Yes", "YES", "true", "True", "TRUE", "on", "On", "ON"), True),
    **dict.fromkeys(("no", "No", "NO", "false", "False", "FALSE", "off", "Off", "OFF"), False),
    **dict.fromkeys(("", "~", "null", "Null", "NULL"), None),
    **dict.fromkeys((".inf", ".Inf", ".INF", "+.inf", "+.Inf", "+.INF"), inf),
    **dict.fromkeys(("-.inf", "-.Inf", "-.INF"), -inf),
    **dict.fromkeys((".nan", ".NaN", ".NAN"), float("nan")),
}
# The first characters of all scalars that may be something other than a string.
_NON_STRING_STARTS: Final = frozenset("yYnNtTfFoO~.+-0123456789")
# The library has a second pass for binary numbers, which also accepts a sign after `0b`.
_INTEGER: Final = re.compile(
    r"(?P<sign>[-+]?)(?:0[bB](?P<binary>[01]+)|0(?P<octal>[0-7]+)|0[oO](?P<octal_o>[0-7]+)"
    r"|0[xX](?P<hexadecimal>[0-9a-fA-F]+)|(?P<decimal>0|[1-9][0-9]*))"
    r"|0b(?P<inner_sign>[-+])(?P<signed_binary>[01]+)"
)
_BASES: Final = {"decimal": 10, "binary": 2, "signed_binary": 2, "octal": 8, "octal_o": 8, "hexadecimal": 16}
_FLOAT: Final = re.compile(r"[-+]?(?:\.[0-9]+|[0-9]+(?:\.[0-9]*)?)(?:[eE][-+]?[0-9]+)?")
_POINT_FIRST: Final = re.compile(r"\.[0-9]+(?:_[0-9]+)*(?:[eE][-+]?[0-9]+(?:_[0-9]+)*)?")
_MAX_BY_SIGN: Final = {"": 2**64 - 1, "+": 2**63 - 1, "-": 2**63}
# Longer integers are out of range in every base, and Python refuses to parse very long ones.
_MAX_INTEGER_LENGTH: Final = 2048
_EXACT_FLOAT: Final = 2**53  # a double represents every integer below this
_LARGEST_SINGLE: Final = (2 - 2**-23) * 2.0**127  # the largest float32
_MIN_EXPONENT: Final = 6  # from this power of ten on, a float key is written with an exponent
_SHOWN: Final = 40  # the most characters of a scalar that an error quotes
_TAG: Final = "tag:yaml.org,2002:"
_TYPES: Final[Mapping[str, tuple[str, tuple[type, ...]]]] = {
    "int": ("an integer", (int,)),
    "float": ("a number", (int, float)),
    "bool": ("true or false", (bool,)),
    "null": ("null", (type(None),)),
    "timestamp": ("a time", (str,)),
}


def plain(text: str) -> Any:
    """Return the JSON value of an unquoted scalar; a string if it has no other type."""
    return _json_value(text) if not text or text[0] in _NON_STRING_STARTS else text


def tagged(tag: str, text: str) -> Any:
    """Return the value of an explicitly tagged scalar; a tag that YAML does not define is ignored.

    Raises
    ------
    ValueError
        If the text is not a value of that kind.
    """
    kind = tag.removeprefix(_TAG) if tag.startswith(_TAG) else ""
    if kind == "binary":
        try:
            return base64.b64decode("".join(text.split()), validate=True).decode()
        except binascii.Error, UnicodeError, ValueError:
            raise ValueError("is not base64 text, which !!binary requires") from None
    if kind not in _TYPES:
        return text
    expected, types = _TYPES[kind]
    value = plain(text)
    if not isinstance(value, types) or (isinstance(value, bool) and kind != "bool"):
        raise ValueError(f"{text[:_SHOWN]!r} is not {expected}, which !!{kind} requires")
    return value


def key(text: str) -> str:
    """Return an unquoted scalar as a map key; numbers and Booleans become strings.

    Raises
    ------
    ValueError
        If it is not a valid key.
    """
    value = _resolve(text)
    if isinstance(value, str):
        return value
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, float):
        return _format_float32(value)
    if isinstance(value, int) and value < 2**63:
        return str(value)
    raise ValueError(f"a key must be a string, not {text[:_SHOWN] or 'nothing'}")


@lru_cache(maxsize=1 << 16)
def _json_value(text: str) -> Any:
    value = _resolve(text)
    if not isinstance(value, float):
        return value
    if not isfinite(value):
        raise ValueError(f"{text} is not a JSON number; quote it to make it a string")
    return int(value) if value.is_integer() and abs(value) < _EXACT_FLOAT else value


def _resolve(text: str) -> Any:
    """Resolve a scalar as the library does: None, a bool, an int, a float, or the string itself."""
    if text in _KEYWORDS:
        return _KEYWORDS[text]
    if text[0] not in ".+-0123456789":
        return text
    digits = text if text[0] == "." else text.replace("_", "")
    integer = _parse_integer(digits)
    if integer is not None:
        return integer
    if not (_POINT_FIRST if text[0] == "." else _FLOAT).fullmatch(digits):
        return text
    number = SpelledFloat(digits.replace("_", "").lower())
    return number if isfinite(number) else text


def _parse_integer(text: str) -> int | None:
    """Parse a 64-bit integer in Go's spellings; None if the text is not one."""
    match = _INTEGER.fullmatch(text)
    if match is None or len(text) > _MAX_INTEGER_LENGTH:
        return None
    sign = match["sign"] or match["inner_sign"] or ""
    base, digits = next((base, match[name]) for name, base in _BASES.items() if match[name])
    number = int(digits, base)
    if number > _MAX_BY_SIGN[sign]:
        return None
    return -number if sign == "-" else number


def _format_float32(value: float) -> str:
    """Format a float as Go's `FormatFloat(value, 'g', -1, 32)` does."""
    if isnan(value):
        return ".nan"
    if abs(value) > _LARGEST_SINGLE:
        return ".inf" if value > 0 else "-.inf"
    single = _to_float32(value)
    # Find the fewest digits that read back as the same float32; nine always suffice.
    candidates = (f"{single:.{digits}e}" for digits in range(9))
    mantissa, exponent = next(text for text in candidates if _to_float32(float(text)) == single).split("e")
    if not -4 <= int(exponent) < _MIN_EXPONENT:
        return f"{mantissa}e{exponent}"
    decimals = len(mantissa.lstrip("-").replace(".", "")) - 1 - int(exponent)
    return f"{float(f'{mantissa}e{exponent}'):.{max(0, decimals)}f}"


def _to_float32(value: float) -> float:
    rounded: float = struct.unpack("f", struct.pack("f", value))[0]
    return rounded
