"""A list of findings about pods. Unlike a table, it stays readable with long names on a narrow terminal."""

from collections.abc import Sequence
from typing import NamedTuple

from rich.console import Console, ConsoleOptions, RenderableType, RenderResult
from rich.text import Text

from ...models.lazy_dataclass import dataclass
from .rows import wraps_rows
from .text import count, listed, truncate
from .view import View
from .workloads import by_workload

_HANGING = 2


class Entry(NamedTuple):
    """A finding's pods, if any, and sentence, its further `lines`, and `commands`, which never wrap."""

    pods: Sequence[str]
    text: str
    lines: Sequence[str] = ()
    commands: Sequence[str] = ()


@dataclass(frozen=True)
class Indented:
    """A line that wraps at word boundaries with a hanging indent, except in a pipe."""

    text: Text
    indent: int

    def __rich_console__(self, target: Console, options: ConsoleOptions) -> RenderResult:
        """Render its rows."""
        width = max(options.max_width - self.indent - _HANGING, 1)
        rows = self.text.wrap(target, width, overflow="fold") if wraps_rows(target) else [self.text]
        for k, row in enumerate(rows):
            row.rstrip()
            margin = " " * (self.indent + (_HANGING if k else 0))
            yield Text.assemble(margin, row, no_wrap=True, overflow="ignore")


def entry_lines(entry: Entry, indent: int) -> list[RenderableType]:
    """Return the lines and commands below an entry's sentence."""
    return [
        *(Indented(Text(line), indent) for line in entry.lines),
        *(Text(" " * indent + command, no_wrap=True, overflow="ignore") for command in entry.commands),
    ]


def entries_section(title: str, entries: Sequence[Entry], view: View, limit: int) -> list[RenderableType]:
    """Return a blank line, a title and the first entries; nothing if there are none."""
    if not entries:
        return []
    shown = entries if view.show_all else truncate(entries, limit)[0]
    lines: list[RenderableType] = [Text(""), Text(title, "bold")]
    for entry in shown:
        label = f"{count(len(entry.pods), 'pod')}: " if entry.pods else ""
        lines.append(Indented(Text.assemble(label, (entry.text, "yellow")), 2))
        if entry.pods:
            names = ", ".join(entry.pods) if view.show_all else listed(by_workload(entry.pods), 4)
            lines.append(Indented(Text(names, "dim"), 4))
        lines += entry_lines(entry, 4)
    if hidden := entries[len(shown) :]:
        n_pods = sum(len(entry.pods) for entry in hidden)
        others = (
            f"{count(n_pods, 'pod')} with {count(len(hidden), 'other cause')}"
            if n_pods
            else f"{len(hidden)} more"
        )
        lines.append(Text(f"  and {others} (--all shows them)", "dim"))
    return lines
