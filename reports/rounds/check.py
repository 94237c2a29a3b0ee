"""The terminal report of `kubestow check`, which verifies each claim that a stored result makes."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from rich.console import Group, RenderableType
from rich.text import Text

from ..terminal.output import section
from ..terminal.text import count

if TYPE_CHECKING:
    from collections.abc import Mapping

_LABELS = {True: ("holds", "green"), False: ("does not hold", "red"), None: ("not checked", "yellow")}


def check_report(document: Mapping[str, Any]) -> RenderableType:
    """Return the report of a check."""
    claims = document["claims"]
    failed = sum(item["holds"] is False for item in claims)
    unchecked = sum(item["holds"] is None for item in claims)
    verified = len(claims) - failed - unchecked
    parts = [f"{count(verified, 'claim')} of {len(claims)} checked and true"]
    if failed:
        parts.insert(0, f"{count(failed, 'claim')} false")
    if unchecked:
        parts.append(f"{unchecked} not checked")
    title = Text.assemble(
        (f"{document['instance']}: ", "bold"), (", ".join(parts), "red" if failed else "green")
    )
    rows = [(item["claim"], Text(*_LABELS[item["holds"]]), item["how"]) for item in claims]
    return Group(title, *section("Claims", ("claim", "", "how"), rows, plural_noun="claims"))
