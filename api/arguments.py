"""Validate the arguments of API functions, and raise a one-line KubestowError for a bad one."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from numbers import Integral

from ..models.errors import KubestowError


def require_integer(name: str, value: object, minimum: int) -> None:
    """Require an integer that is not below a minimum.

    Raises
    ------
    KubestowError
    """
    if isinstance(value, bool) or not isinstance(value, Integral) or value < minimum:
        raise KubestowError(f"{name}: must be an integer, {minimum} or more, not {value!r}")


def require_string(name: str, value: object) -> None:
    """Require a string.

    Raises
    ------
    KubestowError
    """
    if not isinstance(value, str):
        raise KubestowError(f"{name}: must be a string (in quotes), not {value!r}")


def require_list(name: str, value: object) -> None:
    """Require a list, and reject a bare string.

    Raises
    ------
    KubestowError
    """
    if isinstance(value, (str, bytes)) or not isinstance(value, Iterable):
        raise KubestowError(f"{name}: must be a list, not {value!r}")


def require_one_of(name: str, value: object, allowed: Sequence[str]) -> None:
    """Require one of the known values.

    Raises
    ------
    KubestowError
    """
    if value not in allowed:
        raise KubestowError(f"{name}: must be one of {', '.join(allowed)}, not {value!r}")
