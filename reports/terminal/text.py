"""Text helpers: truncated lists, plurals and escaping."""

import re
from collections.abc import Iterable, Sequence
from typing import Final, Protocol

_MAX_ITEMS: Final = 8

_NODE_COUNTS: Final = re.compile(r"(?<=: |, )\d+ ")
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


def truncate[T](rows: Sequence[T], limit: int) -> tuple[Sequence[T], int]:
    """Return the first rows and the number omitted.

    A single excess row is kept, since the line that counts it would take as much space.
    """
    if len(rows) <= limit + 1:
        return rows, 0
    return rows[:limit], len(rows) - limit


def without_node_counts(message: str) -> str:
    """Remove the node counts from kube-scheduler's message, so that equal reasons compare equal."""
    return _NODE_COUNTS.sub("", message)


def escape_unprintable(text: str) -> str:
    """Escape all unprintable characters except newlines."""
    return "".join(c if c.isprintable() or c == "\n" else repr(c)[1:-1] for c in text)


class Loss(str):
    """A table cell that, unless empty, marks its row as a loss. A shortened table puts such rows first."""

    __slots__ = ()


class LongText(str):
    """A table cell that may list many names, which a page shortens unless it shows every row."""

    __slots__ = ()

    def shortened(self) -> str:
        """Return the text with only the first and last of many comma-separated items."""
        items = self.split(", ")
        if len(items) <= _MAX_ITEMS:
            return str(self)
        return ", ".join([*items[:2], f"({len(items) - 4} more)", *items[-2:]])


class Proved(Protocol):
    """A tier of any answer."""

    @property
    def proof(self) -> str | None:
        """Its kind of proof, if the document records one."""

    @property
    def checked(self) -> bool | None:
        """False if the check of its proof did not finish."""


def evidence_text(tier: Proved) -> str:
    """Name a proven tier's kind of proof."""
    return f"{tier.proof}, unchecked" if tier.checked is False else tier.proof or ""


def proven_text(tier: Proved) -> str:
    """Label a proven tier with its kind of proof."""
    return f"proven ({evidence})" if (evidence := evidence_text(tier)) else "proven"


def unchecked_remark(tiers: Iterable[Proved]) -> str:
    """Return the words that follow a claim of optimality if a check did not finish."""
    return " (unchecked)" if any(tier.checked is False for tier in tiers) else ""
