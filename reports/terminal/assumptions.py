"""The list of assumptions at the end of a planner's report."""

from __future__ import annotations

from typing import TYPE_CHECKING

from rich.text import Text

from .entries import Indented

if TYPE_CHECKING:
    from collections.abc import Sequence

    from rich.console import RenderableType


def assumptions_section(assumptions: Sequence[str]) -> list[RenderableType]:
    """Return a heading and one line for each assumption; nothing if there are none."""
    lines = [Indented(Text(f"- {line}"), 2) for line in assumptions]
    return [Text(""), Text("Assumptions", style="bold"), *lines] if lines else []
