"""The encoding of Kubernetes' CEL types as plain CEL values (*packing*).

Quantities, IP addresses, CIDR ranges and URLs are encoded as maps, and versions as lists. The runtime chooses
an overload only by the kind of its argument (map, list, string, ...). Types that share a function name must
therefore have different encodings: `compareTo` has one overload for maps and another for lists.

Every function raises `ValueError` in the cases where upstream returns an error.
"""

from fractions import Fraction
from functools import lru_cache
from typing import Final

from ....models.kubernetes.quantity import parse_quantity
from ....models.kubernetes.semver import Version, parse_version

Packed = dict[str, str]
PackedVersion = list[str]

_QUANTITY: Final = "quantity"


@lru_cache(maxsize=1 << 14)
def _exact(text: str) -> Fraction:
    return Fraction(text)


def pack_quantity(value: Fraction) -> Packed:
    """Encode a quantity as a CEL map; equal quantities give equal maps."""
    return {_QUANTITY: f"{value.numerator}/{value.denominator}"}


def unpack_quantity(value: Packed) -> Fraction:
    """Decode a quantity from a CEL map."""
    text = value.get(_QUANTITY) if isinstance(value, dict) else None
    if text is None:
        raise ValueError("no such overload")
    return _exact(text)


def read_quantity(text: str) -> Packed:
    """Parse a string into an encoded quantity."""
    return pack_quantity(parse_quantity(text))


def is_quantity(text: str) -> bool:
    """Whether a string is a quantity."""
    try:
        parse_quantity(text)
    except ValueError:
        return False
    return True


def pack_version(value: Version) -> PackedVersion:
    """Encode a version as a CEL list; equal versions give equal lists."""
    return [str(value)]


def unpack_version(value: PackedVersion) -> Version:
    """Decode a version from a CEL list."""
    if len(value) != 1 or not isinstance(value[0], str):
        raise ValueError("no such overload")
    return parse_version(value[0])


def read_version(text: str, normalize: bool = False) -> PackedVersion:
    """Parse a string into an encoded version."""
    return pack_version(parse_version(text, normalize=normalize))


def is_version(text: str, normalize: bool = False) -> bool:
    """Whether a string is a version."""
    try:
        parse_version(text, normalize=normalize)
    except ValueError:
        return False
    return True


def tagged(value: Packed, tag: str) -> str:
    """Return the payload of a map of this kind (`ip`, `cidr`, `url`)."""
    if not isinstance(value, dict) or tag not in value:
        raise ValueError("no such overload")
    return value[tag]
