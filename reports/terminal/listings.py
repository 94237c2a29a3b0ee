"""Titled lists that share the lines which the rest of a report leaves on the screen.

A list takes at least one line, with its totals and first names. If the screen suffices, it is
*packed*: every pod with its node, several on a line. Otherwise it grows by a row for each workload. Either
form finally becomes a row for each pod.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import islice
from typing import Final, NamedTuple

from rich.console import Console, ConsoleOptions, RenderResult
from rich.text import Text

from ...models.lazy_dataclass import dataclass
from .page import Page
from .rows import wraps_rows

_MAX_NAME_WIDTH: Final = 36
"""Longer names do not widen the column of names."""
_MAX_MINOR_ROWS: Final = 3
"""The most rows of a minor list that cannot show them all."""


class Item(NamedTuple):
    """A row about `size` objects. A row without a name continues the one above.

    `place`, such as "on n1", follows the name wherever there is no space for the `text`.
    """

    name: str
    text: str
    size: int = 1
    is_loss: bool = False
    place: str = ""

    @property
    def label(self) -> Text:
        """The name with its place."""
        return Text(f"{self.name} {self.place}".rstrip(), "red" if self.is_loss else "")


@dataclass(frozen=True)
class Listing:
    """A title with `totals`, which must count every loss, and its rows, the most important first.

    `detailed` yields the rows that replace them if there is space. A list gets its `first_rows` before any
    other grows, and one that `is_minor` grows last. If it `has_phrases`, a text reads well after its name.
    Lists whose items have places are packed in order; one that `is_packed_last` only if all others are.
    """

    title: str
    totals: str
    items: Sequence[Item]
    detailed: Callable[[], Iterable[Item]] | None = None
    first_rows: int = 0
    is_minor: bool = False
    has_phrases: bool = False
    is_packed_last: bool = False

    @property
    def _heading(self) -> Text:
        return Text.assemble((self.title, "bold"), f" ({self.totals})")

    def packed(self, page: Page, max_lines: int) -> list[Text] | None:
        """Return every pod, as in "a, b on n1; c on n2"; None if that takes more than `max_lines`."""
        if not self.detailed or sum(item.size for item in self.items) > max_lines * page.width:
            return None
        by_place: dict[str, list[Item]] = defaultdict(list)
        for item in sorted(self.detailed(), key=lambda item: not item.is_loss):
            by_place[item.place].append(item)
        lines = [self._heading.append(":")]
        for *others, last in by_place.values():
            names = [Text(f"{item.name},", "red" if item.is_loss else "") for item in others]
            for part in (*names, last.label.append(";")):
                if lines[-1].cell_len + 1 + part.cell_len > page.width:
                    lines.append(Text(" "))
                lines[-1].append(" ").append(part)
                if len(lines) > max_lines or lines[-1].cell_len > page.width:
                    return None
        lines[-1].remove_suffix(";")
        return lines

    def lines(self, page: Page, shown: Sequence[Item], hidden: Sequence[Item] = ()) -> list[Text]:
        """Return the title, a row for each item that is shown, and a line that names the others."""
        title = self._heading
        if not shown:
            whole = Text.assemble(title, ": ", "; ".join(f"{item.name} {item.text}" for item in hidden[:4]))
            if not hidden[4:] and self.has_phrases and whole.cell_len <= page.width:
                return [whole]
            return list(_wrapped(page, _with_names(title, hidden, page.width), 2))
        limit = min(_MAX_NAME_WIDTH, page.width // 2)
        width = max((len(item.name) for item in shown if len(item.name) <= limit), default=0)
        lines = list(_wrapped(page, title, 2)) if page.layout.headers else []
        for item in shown:
            if item.name:
                row = Text.assemble(f"  {item.name:{width}}   ", (item.text, "red" if item.is_loss else ""))
                lines += _wrapped(page, row, width + 5)
            else:
                lines += _wrapped(page, Text(f"    {item.text}", "dim"), 6)
        if hidden:
            others = Text(f"  and {sum(item.size for item in hidden)} more", "dim")
            lines.append(_with_names(others, hidden, page.width))
        return lines


def _with_names(start: Text, items: Sequence[Item], width: int) -> Text:
    """Append as many names, with their places, as fit on the line."""
    line, separator = start.copy(), "; " if items[0].place else ", "
    for k, item in enumerate(items):
        if line.cell_len + len(f", {item.label}" + (", ..." if k + 1 < len(items) else "")) > width:
            return line.append(f"{separator}..." if k else "")
        line.append(separator if k else ": ").append(item.label)
    return line


def _wrapped(page: Page, line: Text, indent: int) -> Iterator[Text]:
    """Wrap a line between words with a hanging indent, except in a pipe."""
    line.rstrip()
    while wraps_rows(page) and len(line) > page.width:
        end = line.plain.rfind(" ", indent + 1, page.width + 1)
        if end < 0 and (end := line.plain.find(" ", max(page.width, indent + 1))) < 0:
            break
        yield line[:end]
        line = Text(" " * indent) + line[len(line) - len(line.plain[end:].lstrip(" ")) :]
    yield line


@dataclass(frozen=True)
class Listings:
    """Groups of lists, each after a blank line. Empty lists are omitted. `heading` is the first group's."""

    groups: Sequence[Sequence[Listing]]
    heading: str = ""

    def __rich_console__(self, target: Console, options: ConsoleOptions) -> RenderResult:
        """Render each list in the longest form for which the page has spare lines."""
        groups = [[each for each in group if each.items] for group in self.groups]
        page = Page.of(target)
        forms = iter(_fitted([each for group in groups for each in group], page))
        for group in filter(None, groups):
            if group is groups[0] or not page.is_crowded:
                yield Text("")
            if self.heading and group is groups[0]:
                yield Text(f"{self.heading}:", "underline")
            for form in islice(forms, len(group)):
                yield from (Text.assemble(line, no_wrap=True, overflow="ignore") for line in form)


class DetailHint:
    """The line below `Listings` that names the options for more detail."""

    def __rich_console__(self, target: Console, options: ConsoleOptions) -> RenderResult:
        """Render it, as a warning if decisions were omitted."""
        if Page.of(target).is_cut:
            yield Text("Not all pods are listed: --all lists each with its node; -n and -l filter.", "yellow")
        else:
            yield Text("--all shows every pod, and each objective with its bound.", "dim")


def _fitted(listings: Sequence[Listing], page: Page) -> list[list[Text]]:
    """Return the lines of each list. Those that are not packed take turns to grow by a row."""
    if page.layout.show_all:
        return [each.lines(page, list(each.detailed()) if each.detailed else each.items) for each in listings]
    forms = [each.lines(page, (), each.items) for each in listings]
    max_lines = sum(map(len, forms)) + page.spare_lines

    def grow(k: int, form: list[Text]) -> bool:
        if fits := sum(map(len, forms)) - len(forms[k]) + len(form) <= max_lines:
            forms[k] = form
        return fits

    def with_rows(k: int, n_rows: int) -> list[Text]:
        return listings[k].lines(page, listings[k].items[:n_rows], listings[k].items[n_rows:])

    decisions = [k for k, each in enumerate(listings) if each.items[0].place and not each.is_minor]
    for k, each in enumerate(listings):
        if each.first_rows and not each.is_minor:
            grow(k, with_rows(k, 1))
    complete: set[int] = set()
    for k in sorted(decisions, key=lambda k: listings[k].is_packed_last):
        if listings[k].is_packed_last and len(complete) < len(decisions) - 1:
            break
        if (packed := listings[k].packed(page, max_lines)) and grow(k, packed):
            complete.add(k)
    for is_minor in (False, True):
        growing = {k: each for k, each in enumerate(listings) if each.is_minor == is_minor}
        turns = sorted(
            (n_rows - each.first_rows, k not in decisions, each.is_packed_last, k, n_rows)
            for k, each in growing.items()
            for n_rows in range(1, min(len(each.items), max_lines) + 1)
            if k not in complete and not (is_minor and _MAX_MINOR_ROWS < n_rows < len(each.items))
        )
        for *_, k, n_rows in turns:
            if k in growing and not grow(k, with_rows(k, n_rows)):
                del growing[k]
        for k, each in growing.items():
            if each.detailed and grow(k, each.lines(page, list(islice(each.detailed(), max_lines + 1)))):
                complete.add(k)
    page.is_cut = not complete.issuperset(decisions)
    return forms
