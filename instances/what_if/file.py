"""Read the changes of `kubestow what-if` from a file (docs/what-if.md has the format)."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from ...models.inputs import changes
from ...models.inputs.changes import Change, ChangeSet
from ...models.kubernetes.node import ZONE
from ..parsing.documents import load_document, single_document
from ..parsing.field_reader import Section
from ..parsing.files import read_file
from ..parsing.raw_objects import to_json_value

if TYPE_CHECKING:
    from collections.abc import Callable

_KIND: Final = "WhatIf"


def load_changes(path: str | Path) -> ChangeSet:
    """Read a file of changes.

    Raises
    ------
    InputError
        If the file is invalid.
    """
    file, document = load_document(path, "changes", "one file of changes")
    return read_changes(file, document)


def read_changes(file: str, raw: Any) -> ChangeSet:
    """Read a document of changes."""
    top = Section(file, "", to_json_value(raw))
    kind = top.text("kind", _KIND)
    if kind != _KIND:
        raise top.error("kind", f"must be {_KIND}, not {kind!r}")
    top.text("apiVersion", "")
    change_set = ChangeSet(
        name=top.text("name", "") or Path(file).name.split(".")[0],
        title=top.text("title", ""),
        node_groups=tuple(top.manifests("nodeGroups")),
        changes=tuple(_change(each) for each in top.sections("changes")),
    )
    top.close()
    if not change_set.changes:
        raise top.error("changes", "required")
    return change_set


def load_profile(path: str) -> dict[str, Any]:
    """Read a KubeSchedulerConfiguration from a file, as written.

    Raises
    ------
    InputError
        If the file is not a KubeSchedulerConfiguration.
    """
    return parse_profile(*read_file(path, "one KubeSchedulerConfiguration"))


def parse_profile(file: str, content: bytes) -> dict[str, Any]:
    """Parse the content of a file as `load_profile` does."""
    raw = to_json_value(single_document(file, content, "a KubeSchedulerConfiguration"))
    section = Section(file, "", raw)
    if section.text("kind", "") != "KubeSchedulerConfiguration":
        raise section.error("kind", "must be KubeSchedulerConfiguration")
    return dict(raw)


def _change(section: Section) -> Change:
    actions = [name for name in _ACTIONS if section.has(name)]
    if len(actions) != 1:
        choices = ", ".join(_ACTIONS)
        raise section.error("", f"must specify exactly one change of {choices}; found {len(actions)}")
    change = _ACTIONS[actions[0]](section)
    section.close()
    return change


def _set(section: Section) -> Change:
    return changes.SetField(
        section.text("set"), section.text("field"), section.parsed("value", lambda value: value, None)
    )


_ACTIONS: Final[dict[str, Callable[[Section], Change]]] = {
    "addNodes": lambda section: changes.AddNodes(section.text("addNodes"), section.integer("count", 1)),
    "remove": lambda section: changes.RemoveNode(section.text("remove")),
    "cordon": lambda section: changes.CordonNode(section.text("cordon")),
    "uncordon": lambda section: changes.CordonNode(section.text("uncordon"), on=False),
    "delete": lambda section: changes.DeletePod(section.text("delete"), section.flag("evict")),
    "zoneDown": lambda section: changes.ZoneDown(section.text("zoneDown"), section.text("key", ZONE)),
    "outage": lambda section: changes.Outage(section.text("outage"), section.text("key", ZONE)),
    "scale": lambda section: changes.ScaleWorkload(section.text("scale"), section.integer("replicas")),
    "set": _set,
    "patch": lambda section: changes.Patch(section.text("patch"), section.mapping("with")),
    "profile": lambda section: changes.UseProfile(section.mapping("profile")),
}
