"""Text helpers: truncated lists, plurals and escaping."""

import re
from collections.abc import Iterable, Sequence
from typing import Final, TypeVar

T = TypeVar("T")

_COUNTED: Final = re.compile(r"(?<=: |, )\d+ ")
"""Matches the node counts in kube-scheduler's messages."""


def count(number: int, noun: str) -> str:
    """Return `1 pod` or `3 pods`."""
    return f"{number} {noun}" if number == 1 else f"{number} {noun}s"


def listed(items: Iterable[str], limit: int = 6) -> str:
    """Join names with commas, and count those beyond `limit`."""
    names = list(items)
    if len(names) <= limit:
        return ", ".join(names)
    return ", ".join(names[: limit - 1]) + f" and {len(names) - limit + 1} more"


def cut(rows: Sequence[T], limit: int) -> tuple[Sequence[T], int]:
    """Return the first rows and the number omitted, which is never 1."""
    if len(rows) <= limit + 1:
        return rows, 0
    return rows[:limit], len(rows) - limit


def reason(message: str) -> str:
    """Remove the node counts from kube-scheduler's message, so that equal reasons compare equal."""
    return _COUNTED.sub("", message)


def shown(text: str) -> str:
    """Escape all unprintable characters except newlines."""
    return "".join(c if c.isprintable() or c == "\n" else repr(c)[1:-1] for c in text)
