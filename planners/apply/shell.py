"""Building blocks of the generated shell scripts.

Every string from a plan is quoted, so that none can run as a command.
"""

from __future__ import annotations

from importlib.resources import files
from shlex import quote
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from ...models.node_precondition import NodePrecondition


def library(*names: str) -> str:
    """Return the text of shell files of this package."""
    return "\n".join(_read(f"{name}.sh") for name in names)


def guarded_library(name: str, *programs: str) -> str:
    """Return the library of a script that checks the cluster: the common shell files, and `name`.sh.

    The common awk programs and `programs` follow as shell variables: advance.awk becomes `ADVANCE_AWK`.
    """
    awk = map(awk_program, ("records", "stale", *programs))
    return "\n".join((library("common", "guard", "gates", name), *awk))


def awk_program(name: str) -> str:
    """Return the assignment of an awk file of this package to its shell variable."""
    return assignment(f"{name.upper()}_AWK", _read(f"{name}.awk"))


def _read(name: str) -> str:
    return files(__package__).joinpath(name).read_text(encoding="utf-8")


def header(instance: str, sections: Mapping[str, Sequence[str]]) -> str:
    """Return the first lines of a script: its effects, for a reviewer, and its usage."""
    lines = [f"Applies the kubestow plan of {instance} with kubectl.", ""]
    for title, items in sections.items():
        lines += [title, *(f"  {item}" for item in items), ""] if items else []
    return "\n".join(("#!/bin/sh", *map(comment, lines), library("usage")))


def comment(text: str) -> str:
    """Return a text as a one-line comment of a script or a YAML file."""
    return ("# " + "".join(c if c.isprintable() else " " for c in text)).rstrip()


def slot_record(slot: int, **fields: str) -> str:
    """Return a slot's first line in the script's journal (records.awk), such as `3|pod=ns/a|role=pending`.

    A *slot* is the number under which the script tracks a pod and its replacements. Empty fields are omitted.
    """
    return "|".join((str(slot), *(f"{name}={value}" for name, value in fields.items() if value)))


def assignment(name: str, *lines: str) -> str:
    """Return the assignment of lines to a shell variable."""
    return name + "=" + quote("\n".join(lines))


def node_facts(nodes: Iterable[NodePrecondition]) -> Iterator[tuple[str, ...]]:
    """Yield the records that stale.awk compares with the cluster."""
    for node in nodes:
        flags = {"target": node.target, "new": node.new, "cordoned": node.cordoned}
        yield from ((flag, node.node) for flag, value in flags.items() if value)
        yield from (("pod", node.node, uid) for uid in node.pods)
        yield from (("taint", node.node, taint) for taint in node.taints)
        yield from (("label", node.node, key, value) for key, value in node.labels.items())
        yield from (("offers", node.node, name, f"{amount:.3f}") for name, amount in node.allocatable.items())
