"""The terminal report of `kubestow trace`, which shows each cycle of the simulated kube-scheduler.

It is rendered from the JSON document, whose fields are listed in `models.results.documents.Trace`.
"""

from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Any, Final

from rich.console import Group, RenderableType
from rich.text import Text

from ..terminal.output import section
from ..terminal.text import count, listed, without_node_counts
from ..terminal.view import EVERYTHING, View

_STYLES = {"bound": "green", "nominated": "yellow", "unschedulable": "red"}

GROUP_COLUMNS: Final = ("group", "pods", "result", "placement", "because")

_GROUP_STYLES = {
    "scheduled": "green",
    "Success": "green",
    "waitingOnPreemption": "yellow",
    "unschedulable": "red",
    "Unschedulable": "red",
    "error": "red",
    "Error": "red",
}


def trace_report(instance: str, document: Mapping[str, Any], view: View = EVERYTHING) -> RenderableType:
    """Return the report of a trace document (`kubestow trace`), a row for each cycle of a pod or group."""
    cycles = document["cycles"]
    results = Counter(cycle["result"] for cycle in cycles)
    headline = "".join(f", {results[result]} {result}" for result in _STYLES if results[result])
    rows = [
        (c["pod"], Text(c["result"], style=_STYLES[c["result"]]), c["node"] or "", _score(c), _reason(c))
        for c in cycles
    ]
    columns = ("pod", "result", "node", "score", "because")
    kinds = [(cycle["result"], "", "", _grouping_reason(cycle)) for cycle in cycles]
    return Group(
        Text.assemble((instance, "bold"), f": {count(len(cycles), 'cycle')}{headline}"),
        *view.filter_note,
        *view.table("Cycles, in queue order", columns, rows, "cycles", nodes=(2,), kinds=kinds),
        *section(
            "Pod group cycles",
            GROUP_COLUMNS,
            list(group_rows(document, view)),
            right_aligned=(1,),
            plural_noun="groups",
        ),
    )


def _score(cycle: Mapping[str, Any]) -> str:
    total = cycle.get("totals", {}).get(cycle["node"])
    return "" if total is None else str(total)


def _grouping_reason(cycle: Mapping[str, Any]) -> str:
    """Return a cycle's reason in a form that similar cycles share."""
    if cycle["result"] == "unschedulable":
        return without_node_counts(_reason(cycle))
    return "evicts pods" if cycle.get("victims") else ""


def _reason(cycle: Mapping[str, Any]) -> str:
    """Return a cycle's message, victims, or rejected node counts by plugin."""
    if cycle["result"] == "unschedulable":
        return str(cycle.get("message", ""))
    victims = cycle.get("victims") or []
    if victims:
        return f"evicts {listed(victims)}"
    plugins = Counter(status["plugin"] for status in cycle["filter"].values())
    rejections = [f"{plugin} rejects {number}" for plugin, number in sorted(plugins.items())]
    return ", ".join([count(len(cycle["feasible"]), "feasible node"), *rejections])


# -- cycles of pod groups --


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
        if not view.shows_namespace(_group_name(entry)):
            continue
        victims = entry["victims"]
        evicted = f"evicts {view.listed(victims)}" if victims else ""
        reason = ": ".join(part for part in (entry.get("message", ""), evicted) if part)
        yield (*_group_cells(entry, "", str(len(entry["pods"])), entry["result"]), reason)
        for descendant in entry.get("groups", ()):
            if _group_name(descendant) != _group_name(entry):
                yield (
                    *_group_cells(descendant, "  ", "", descendant["status"]),
                    descendant.get("message", ""),
                )


def _group_cells(entry: Mapping[str, Any], indent: str, pods: str, result: str) -> tuple[str, str, Text, str]:
    placement = entry["placement"]
    # None means that no placement was chosen; an empty name stands for the whole cluster.
    domain = "" if placement is None else (placement or "everywhere")
    return f"{indent}{_group_name(entry)}", pods, Text(result, style=_GROUP_STYLES[result]), domain


def _group_name(entry: Mapping[str, Any]) -> str:
    return str(entry.get("podGroup") or entry["compositePodGroup"])
