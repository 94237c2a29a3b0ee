"""The pod group table of a trace report."""

from collections.abc import Iterator, Mapping
from typing import Any, Final

from rich.text import Text

from ..terminal.view import View

GROUP_COLUMNS: Final = ("group", "pods", "result", "placement", "because")

_STYLES = {
    "scheduled": "green",
    "Success": "green",
    "waitingOnPreemption": "yellow",
    "unschedulable": "red",
    "Unschedulable": "red",
    "error": "red",
    "Error": "red",
}


def group_rows(document: Mapping[str, Any], view: View) -> Iterator[tuple[str, str, Text, str, str]]:
    """Yield a row per group cycle, followed by indented rows for its descendants.

    Parameters
    ----------
    document : mapping
        A trace.
    view : View
        Selects the namespace to show.
    """
    for entry in document.get("groups", ()):
        if not view.shows_namespace(_name(entry)):
            continue
        victims = entry["victims"]
        evicted = f"evicts {view.listed(victims)}" if victims else ""
        reason = ": ".join(part for part in (entry.get("message", ""), evicted) if part)
        yield (*_cells(entry, "", str(len(entry["pods"])), entry["result"]), reason)
        for node in entry.get("groups", ()):
            if _name(node) != _name(entry):
                yield (*_cells(node, "  ", "", node["status"]), node.get("message", ""))


def _cells(entry: Mapping[str, Any], indent: str, pods: str, result: str) -> tuple[str, str, Text, str]:
    placement = entry["placement"]
    domain = "" if placement is None else placement or "everywhere"
    return f"{indent}{_name(entry)}", pods, Text(result, style=_STYLES[result]), domain


def _name(entry: Mapping[str, Any]) -> str:
    return str(entry.get("podGroup") or entry["compositePodGroup"])
