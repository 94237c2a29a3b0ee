"""Building blocks of the generated scripts. Every text from a plan is quoted, so none can be a command."""

from __future__ import annotations

from importlib.resources import files
from shlex import quote
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from ...models.node_precondition import NodePrecondition


def library(*names: str) -> str:
    """Return the text of shell files of this package."""
    return "\n".join(files(__package__).joinpath(f"{name}.sh").read_text(encoding="utf-8") for name in names)


def assignment(name: str, *lines: str) -> str:
    """Return the assignment of lines to a shell variable."""
    return name + "=" + quote("\n".join(lines))


def node_facts(nodes: Iterable[NodePrecondition]) -> Iterator[tuple[str, ...]]:
    """Yield the records that `check_nodes` in guard.sh compares with the cluster."""
    for node in nodes:
        flags = {"target": node.target, "new": node.new, "cordoned": node.cordoned}
        yield from ((flag, node.node) for flag, value in flags.items() if value)
        yield from (("pod", node.node, uid) for uid in node.pods)
        yield from (("taint", node.node, taint) for taint in node.taints)
        yield from (("label", node.node, key, value) for key, value in node.labels.items())
        yield from (("offers", node.node, name, f"{amount:.3f}") for name, amount in node.allocatable.items())
