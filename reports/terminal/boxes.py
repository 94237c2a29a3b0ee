"""Boxes side by side, each at least as wide as its contents."""

from collections.abc import Sequence
from typing import Final

from rich.columns import Columns
from rich.console import Console, ConsoleOptions, RenderableType, RenderResult
from rich.measure import Measurement
from rich.padding import Padding

from .rows import ANY_WIDTH

_INDENT: Final = 2


class Boxes:
    """Rows of boxes. If one is wider than the page, all use their narrow form.

    The terminal wraps any remaining overflow, so names are never split.

    Parameters
    ----------
    wide, narrow : sequence
        The same boxes in both forms.
    """

    def __init__(self, wide: Sequence[RenderableType], narrow: Sequence[RenderableType]) -> None:
        self._wide = wide
        self._narrow = narrow

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> RenderResult:
        """Render the boxes, as wide as they must be."""
        available = options.max_width - _INDENT
        boxes = self._wide if _widest(console, self._wide) <= available else self._narrow
        width = max(available, _widest(console, boxes))
        full_width = options.update(width=width + _INDENT)
        yield from console.render(Padding(Columns(boxes, padding=(0, 1)), (0, 0, 0, _INDENT)), full_width)


def _widest(console: Console, boxes: Sequence[RenderableType]) -> int:
    wide = console.options.update(width=ANY_WIDTH)
    return max((Measurement.get(console, wide, box).maximum for box in boxes), default=0)
