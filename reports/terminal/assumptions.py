"""The list of assumptions at the end of a planner's report."""

from __future__ import annotations

from typing import TYPE_CHECKING

from rich.text import Text

if TYPE_CHECKING:
    from collections.abc import Sequence

    from rich.console import RenderableType


def assumptions_section(assumptions: Sequence[str]) -> list[RenderableType]:
    """Return a heading and one line for each assumption; nothing if there are none."""
    lines = [Text(f"  - {line}") for line in assumptions]
    return [Text(""), Text("Assumptions", style="bold"), *lines] if lines else []
