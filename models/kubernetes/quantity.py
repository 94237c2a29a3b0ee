"""Kubernetes quantities as exact fractions.

A quantity is a decimal number and an optional suffix: a decimal one (`n u m k M G T P E`), a binary one (`Ki
Mi Gi Ti Pi Ei`) or a decimal exponent (`e3`, `E-2`). No floats are used: a number is a `fractions.Fraction`
until it is rounded up to the unit in which it is compared. As upstream, fractions finer than a billionth are
rounded up (away from zero), and a binary spelling is capped at 2**63 - 1. Amounts in resource lists are
rounded up to a thousandth, as they are stored.

Sources: k8s.io/apimachinery/pkg/api/resource/quantity.go; kubernetes pkg/apis/core/v1/defaults.go.
"""

import re
from fractions import Fraction
from functools import lru_cache
from typing import Annotated, Any

from pydantic import PlainSerializer, PlainValidator

_SUFFIXES: dict[str, Fraction] = {
    "n": Fraction(1, 10**9),
    "u": Fraction(1, 10**6),
    "m": Fraction(1, 10**3),
    "": Fraction(1),
    "k": Fraction(10**3),
    "M": Fraction(10**6),
    "G": Fraction(10**9),
    "T": Fraction(10**12),
    "P": Fraction(10**15),
    "E": Fraction(10**18),
    "Ki": Fraction(2**10),
    "Mi": Fraction(2**20),
    "Gi": Fraction(2**30),
    "Ti": Fraction(2**40),
    "Pi": Fraction(2**50),
    "Ei": Fraction(2**60),
}
_NANO = 10**9
_MILLI = 1000
_LARGEST_BINARY = 2**63 - 1
_MAX_EXPONENT = 400
_MAX_LENGTH = 1000
_ZERO = Fraction(0)
# The characters that Go's TrimSpace strips from a JSON string, in which tabs and line breaks are always
# escaped.
_SPACES = (
    " \u0085\u00a0\u1680\u2000\u2001\u2002\u2003\u2004\u2005\u2006\u2007\u2008\u2009\u200a"
    "\u2028\u2029\u202f\u205f\u3000"
)
_QUANTITY = re.compile(
    r"(?P<sign>[+-]?)(?P<whole>[0-9]*)(?:\.(?P<part>[0-9]*))?(?:(?P<suffix>[numkMGTPE]|[KMGTPE]i)|[eE](?P<exponent>[+-]?[0-9]+))?"
)

Quantity = Fraction
"""An exact amount in the resource's base unit (cores, bytes, pieces)."""


@lru_cache(maxsize=1 << 16)
def _parse_text(text: str) -> Fraction:
    match = _QUANTITY.fullmatch(text)
    if match is None or not (match["whole"] or match["part"]):
        raise ValueError(f"{text!r} is not a quantity (such as 500m, 1.5, 2Gi or 1e3)")
    if len(text) > _MAX_LENGTH:
        raise ValueError(f"'{text[:40]}…' is not a quantity: it has {len(text)} characters")
    part = match["part"] or ""
    # Count billionths in integers, since arithmetic on fractions is slow.
    nanos = int((match["whole"] or "0") + part) * _NANO
    divisor = 10 ** len(part)
    suffix = match["suffix"] or ""
    factor = _SUFFIXES[suffix]
    if match["exponent"] is not None:
        exponent = int(match["exponent"])
        if abs(exponent) > _MAX_EXPONENT:
            raise ValueError(f"{text!r} is not a quantity: its exponent is out of range")
        factor = Fraction(10) ** exponent
    nanos = -(-nanos * factor.numerator // (divisor * factor.denominator))  # rounded up
    if suffix.endswith("i"):
        nanos = min(nanos, _LARGEST_BINARY * _NANO)
    return Fraction(-nanos if match["sign"] == "-" else nanos, _NANO)


class SpelledFloat(float):
    """A float that remembers how it was spelled, so that a quantity can be read from it exactly."""

    __slots__ = ("spelling",)

    spelling: str

    def __new__(cls, spelling: str) -> SpelledFloat:
        """Read a float from its spelling."""
        number = super().__new__(cls, spelling)
        number.spelling = spelling
        return number

    def __repr__(self) -> str:
        return self.spelling


def parse_quantity(value: object) -> Fraction:
    """Read a quantity exactly from its text or from a bare number.

    A float is read from its spelling in the input if that is known, or else from its shortest decimal form,
    so that 0.1 is one tenth.

    Raises
    ------
    ValueError
        If the value is not a quantity.
    """
    if isinstance(value, str):
        return _parse_text(value.strip(_SPACES))
    if isinstance(value, Fraction):
        return value
    if isinstance(value, bool) or not isinstance(value, (int, float)):
        raise ValueError(f"{value!r} is not a quantity (such as 500m, 1.5, 2Gi or 1e3)")
    return _parse_text(repr(value))


def _read(value: Any) -> Fraction:
    """Read a field; a null in a map of quantities is zero, as the API server reads it."""
    return _ZERO if value is None else parse_quantity(value)


QuantityField = Annotated[
    Fraction,
    PlainValidator(_read),
    PlainSerializer(lambda quantity: format_quantity(quantity), return_type=str, when_used="json"),
]
"""The pydantic type of a field that holds a quantity."""


def _read_amount(value: Any) -> Fraction:
    """Read a field and round it away from zero to a thousandth."""
    quantity = _read(value)
    if _MILLI % quantity.denominator == 0:
        return quantity
    size = -((-abs(quantity.numerator) * _MILLI) // quantity.denominator)
    return Fraction(size if quantity > 0 else -size, _MILLI)


AmountField = Annotated[
    Fraction,
    PlainValidator(_read_amount),
    PlainSerializer(lambda quantity: format_quantity(quantity), return_type=str, when_used="json"),
]
"""The type of an amount in a list of resources (requests, limits, capacity, allocatable, overhead).

The API server stores each of them rounded up to a thousandth, away from zero (SetDefaults_ResourceList);
other quantities, such as those of devices, stay as they are.
"""


def _read_quota(value: Any) -> Fraction:
    amount = _read_amount(value)
    if amount < 0:
        raise ValueError(f"must be 0 or more, not {format_quantity(amount)}")
    return amount


QuotaField = Annotated[
    Fraction,
    PlainValidator(_read_quota),
    PlainSerializer(lambda quantity: format_quantity(quantity), return_type=str, when_used="json"),
]
"""The type of an amount in a queue's quota."""


def unit_ceil(quantity: Fraction) -> int:
    """Return the quantity in whole units, rounded up."""
    numerator, denominator = quantity.as_integer_ratio()
    return -(-numerator // denominator)


def milli_ceil(quantity: Fraction) -> int:
    """Return the quantity in thousandths, rounded up."""
    numerator, denominator = quantity.as_integer_ratio()
    return -(-numerator * 1000 // denominator)


def format_quantity(quantity: Fraction) -> str:
    """Return a short exact spelling that `parse_quantity` reads back to the same number.

    Raises
    ------
    ValueError
        If the number has no finite decimal spelling (no quantity is such a number).
    """
    if quantity.denominator == 1:
        integer = quantity.numerator
        for suffix in ("Ei", "Pi", "Ti", "Gi", "Mi", "Ki"):
            size = _SUFFIXES[suffix].numerator
            if integer and integer % size == 0 and abs(integer) <= _LARGEST_BINARY:
                return f"{integer // size}{suffix}"
        return str(integer)
    for suffix in ("m", "u", "n"):
        scaled = quantity / _SUFFIXES[suffix]
        if scaled.denominator == 1:
            return f"{scaled.numerator}{suffix}"
    power = 0
    while quantity.denominator != 1:
        if quantity.denominator % 2 and quantity.denominator % 5:
            raise ValueError(f"{quantity} has no finite decimal representation")
        quantity *= 10
        power += 1
    return f"{quantity.numerator}e-{power}"
