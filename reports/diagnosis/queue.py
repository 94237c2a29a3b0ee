"""The terminal report of `kubestow queue`, rendered from its JSON documents.

A *script* is a sequence of operations on kube-scheduler's queue. Its document has a `trace` with the contents
of each sub-queue after every step.
"""

from collections.abc import Mapping, Sequence
from typing import Any

from rich.console import Group, RenderableType
from rich.text import Text

from ..terminal.output import section
from ..terminal.text import count
from ..terminal.view import EVERYTHING, View


def queue_report(documents: Sequence[Mapping[str, Any]], view: View = EVERYTHING) -> RenderableType:
    """Return the report of `kubestow queue`: a table for each script, a row for each step.

    Steps of pods that the view does not show have no row, and other rows do not name them.
    """
    parts: list[RenderableType] = [Text(count(len(documents), "script")), *view.filter_note]
    columns = ("at", "step", "active", "backoff", "unschedulable", "in flight")
    for document in documents:
        title = document["name"] + (f": {document['what']}" if document.get("what") else "")
        steps = [step for step in document["trace"] if not _pod_key_of(step) or view.shows(_pod_key_of(step))]
        rows = [
            (
                f"{step['at']:g}",
                _step_text(step),
                view.listed(_shown_names(step["active"], view)),
                view.listed(_backing_off(step, view)),
                view.listed(_unschedulable(step, view)),
                view.listed(_shown_names(step["inFlight"], view)),
            )
            for step in steps
        ]
        parts.extend(section(title, columns, rows, right_aligned=(0,), plural_noun="steps"))
    return Group(*parts)


def left_in_queue(document: Mapping[str, Any]) -> list[str]:
    """Return the pods that are still in the queue or in flight when a script ends."""
    if not document["trace"]:
        return []
    last = document["trace"][-1]
    return [key for place in ("active", "backoff", "unschedulable", "inFlight") for key in last[place]]


def _short_name(key: str) -> str:
    return key.removeprefix("default/")


def _pod_key_of(step: Mapping[str, Any]) -> str:
    """Return the key of the pod that a step is about, or an empty string if there is none."""
    if step["op"] == "event":
        item = step.get("new") or step["old"]
        return _object_key(item) if item["kind"] == "Pod" else ""
    name = step.get("popped") or step.get("pod") or ""
    return name if "/" in name or not name else f"default/{name}"


def _object_key(item: Mapping[str, Any]) -> str:
    meta = item.get("metadata") or {}
    return f"{meta.get('namespace') or 'default'}/{meta.get('name', '')}"


def _shown_names(keys: Sequence[str], view: View) -> list[str]:
    return [_short_name(key) for key in view.shown(keys)]


def _step_text(step: Mapping[str, Any]) -> Text:
    """Describe a step; automatic steps are dimmed."""
    operation = step["op"]
    pod = _short_name(step.get("pod", ""))
    if operation == "event":
        item = step.get("new") or step["old"]
        events = ", ".join(step["events"]) or "no event"
        return Text(f"{item['kind']} {_short_name(_object_key(item))}: {events}")
    if operation == "pop":
        if step["poppedFrom"] == "nothing":
            return Text("pop: no pod is ready", style="dim")
        early = step["poppedFrom"] == "backoff"
        return Text(f"pop {_short_name(step['popped'])}" + (", before its backoff expires" if early else ""))
    if operation == "fail":
        return Text(f"{pod} fails: {_rejectors(step)}", style="red")
    if operation == "bound":
        return Text(f"{pod} is bound", style="green")
    if operation == "activate":
        return Text(f"activate {pod}")
    return Text(operation, style="dim")


def _rejectors(step: Mapping[str, Any]) -> str:
    plugins = [*step.get("plugins", ()), *(f"{name} (pending)" for name in step.get("pending", ()))]
    return ", ".join(plugins) or "an internal error"


def _backing_off(step: Mapping[str, Any], view: View) -> list[str]:
    expirations = step["backoffExpiration"]
    return [f"{_short_name(key)} until {expirations[key]:g}" for key in view.shown(step["backoff"])]


def _unschedulable(step: Mapping[str, Any], view: View) -> list[str]:
    gates = dict(entry.rsplit(":", 1) for entry in step["gated"])  # each entry is `pod:plugin`
    return [
        f"{_short_name(key)} (gated by {gates[key]})" if key in gates else _short_name(key)
        for key in view.shown(step["unschedulable"])
    ]
