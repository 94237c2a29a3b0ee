"""Titled lists with a row for each pod, for a round that is small enough or with all rows."""

from collections.abc import Callable, Iterable, Iterator
from itertools import islice
from typing import Final, NamedTuple

from rich.text import Text

from ...models.lazy_dataclass import dataclass
from .page import Page
from .rows import wrapped

_MAX_NAME_WIDTH: Final = 36
"""Longer names do not widen the column of names."""


class Item(NamedTuple):
    """A row of a list. A row without a name is a detail of the one above."""

    name: str
    text: str
    is_loss: bool = False


@dataclass(frozen=True)
class Listing:
    """A title with `totals`, and a function that yields its rows. One that `is_minor` may lose its rows."""

    title: str
    totals: str
    items: Callable[[], Iterable[Item]]
    is_minor: bool = False

    def lines(
        self, page: Page, max_rows: int | None = None, *, details: bool = True, minor_rows: bool = True
    ) -> Iterator[Text]:
        """Yield the title and the first rows; nothing if there are no rows."""
        items = list(islice((item for item in self.items() if item.name or details), max_rows))
        if items and page.layout.headers:
            yield from wrapped(page, Text.assemble((self.title, "bold"), f" ({self.totals})"), 2)
        if self.is_minor and not minor_rows:
            return
        limit = min(_MAX_NAME_WIDTH, page.width // 2)
        width = max((len(item.name) for item in items if len(item.name) <= limit), default=0)
        for item in items:
            if item.name:
                row = Text.assemble(f"  {item.name:{width}}   ", (item.text, "red" if item.is_loss else ""))
                yield from wrapped(page, row, width + 5)
            else:
                yield from wrapped(page, Text(f"    {item.text}", "dim"), 6)
