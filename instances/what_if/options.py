"""Parse changes from the options of `kubestow what-if`.

They are applied in a fixed order, regardless of the command line: profile, fields, replicas, cordons, removed
pods and nodes, added nodes. A file's changes are applied in its own order.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ...models.errors import KubestowError
from ...models.inputs.changes import (
    OPTIONS_SCENARIO,
    AddNodes,
    Change,
    ChangeSet,
    CordonNode,
    DeletePod,
    Outage,
    RemoveNode,
    ScaleWorkload,
    SetField,
    UseProfile,
    ZoneDown,
)
from ...models.kubernetes.node import ZONE
from ..node_groups.templates import load_templates
from ..parsing.documents import read_documents
from ..parsing.raw_objects import to_json_value
from .file import load_profile

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence


def changes_of(options: Mapping[str, Sequence[str]], name: str = OPTIONS_SCENARIO) -> ChangeSet | None:
    """Return the changes of a command line; None if there are none.

    Parameters
    ----------
    options : mapping
        The values of each option, by its name without dashes in front.
    name : str

    Raises
    ------
    KubestowError
        If an option is malformed, naming the option.
    """
    changes: list[Change] = [
        *(UseProfile(load_profile(path)) for path in options["profile"]),
        *(_set(text) for text in options["set"]),
        *(ScaleWorkload(*_name_and_count("--scale", text, "deploy/web=20")) for text in options["scale"]),
        *(CordonNode(_node_name("--cordon", text)) for text in options["cordon"]),
        *(CordonNode(_node_name("--uncordon", text), on=False) for text in options["uncordon"]),
        *(DeletePod(text if "/" in text else f"pod/{text}") for text in options["delete"]),
        *(Outage(*_zone("--outage", text)) for text in options.get("outage", ())),
        *(ZoneDown(*_zone("--zone-down", text)) for text in options["zone-down"]),
        *(RemoveNode(_node_name("--remove", text)) for text in options["remove"]),
        *(
            AddNodes(*_name_and_count("--add-nodes", text, "GROUP=3 or like:NODE=3"))
            for text in options["add-nodes"]
        ),
    ]
    groups = tuple(item for path in options["node-groups"] for item in load_templates(path))
    if not changes:
        if groups:
            raise KubestowError("--node-groups requires --add-nodes GROUP=3")
        return None
    return ChangeSet(name=name, node_groups=groups, changes=tuple(changes))


def _node_name(option: str, text: str) -> str:
    """Return the name of a node, also if it is spelled `node/NAME`."""
    name = text.removeprefix("node/")
    if not name:
        raise KubestowError(f"{option}: expected the name of a node")
    return name


def _name_and_count(option: str, text: str, example: str) -> tuple[str, int]:
    name, equals, number = text.rpartition("=")
    if not equals or not name or not (number.isascii() and number.isdecimal()):
        raise KubestowError(f"{option}: {text!r} is not of the form {example}")
    return name, int(number)


def _zone(option: str, text: str) -> tuple[str, str]:
    key, equals, value = text.rpartition("=")
    if not value or (equals and not key):
        raise KubestowError(f"{option}: {text!r} is not a zone (ZONE, or LABEL=VALUE for another label)")
    return value, key or ZONE


def _set(text: str) -> Change:
    target, colon, rest = text.partition(":")
    path, equals, value = _split(rest)
    if not colon or not equals or not path:
        raise KubestowError(f"--set: {text!r} is not of the form KIND/NAMESPACE/NAME:PATH=VALUE")
    return SetField(target, path, _value(value))


def _split(text: str) -> tuple[str, str, str]:
    r"""Split at the first unescaped equals sign."""
    position = text.find("=")
    while position > 0 and text[position - 1] == "\\":
        position = text.find("=", position + 1)
    return (text[:position], "=", text[position + 1 :]) if position >= 0 else (text, "", "")


def _value(text: str) -> Any:
    """Parse a value as in a file: `20` is a number, `'20'` a string, and `null` deletes the field."""
    if not text.strip():
        return text
    try:
        [value] = read_documents("value", text.encode())
    except ValueError, KubestowError:
        raise KubestowError(f"--set: {text!r} is not valid YAML; quote it to make it a string") from None
    return to_json_value(value)
