"""The report of `kubestow trace`."""

from collections import Counter
from collections.abc import Mapping
from typing import Any

from rich.console import Group, RenderableType
from rich.text import Text

from ..terminal.output import section
from ..terminal.section import RowGroup
from ..terminal.text import count, listed, without_node_counts
from ..terminal.view import EVERYTHING, View
from .group_cycles import GROUP_COLUMNS, group_rows

_STYLES = {"bound": "green", "nominated": "yellow", "unschedulable": "red"}


def trace_report(instance: str, document: Mapping[str, Any], view: View = EVERYTHING) -> RenderableType:
    """Return the report of a trace document (`kubestow trace`), a row for each cycle of a pod or group."""
    cycles = document["cycles"]
    results = Counter(cycle["result"] for cycle in cycles)
    headline = "".join(f", {results[result]} {result}" for result in _STYLES if results[result])
    shown = [cycle for cycle in cycles if view.shows(cycle["pod"])]
    rows = [
        (
            cycle["pod"],
            *view.pod_cells(cycle["pod"]),
            Text(cycle["result"], style=_STYLES[cycle["result"]]),
            cycle["node"] or "",
            *view.node_cells(cycle["node"]),
            _score(cycle),
            _outcome(cycle),
        )
        for cycle in shown
    ]
    columns = ("pod", *view.pod_columns, "result", "node", *view.node_columns, "score", "because")
    before, between = ("",) * len(view.pod_columns), ("",) * len(("node", *view.node_columns, "score"))
    kinds = [RowGroup([c["pod"]], (*before, c["result"], *between, _kind(c))) for c in shown]
    return Group(
        Text.assemble((instance, "bold"), f": {count(len(cycles), 'cycle')}{headline}"),
        *view.filter_note,
        *section(
            "Cycles, in queue order",
            columns,
            rows,
            (*view.numbers, columns.index("score")),
            "cycles",
            row_groups=kinds,
        ),
        *section("Pod group cycles", GROUP_COLUMNS, list(group_rows(document, view)), (1,), "groups"),
    )


def _score(cycle: Mapping[str, Any]) -> str:
    total = cycle.get("totals", {}).get(cycle["node"])
    return "" if total is None else str(total)


def _kind(cycle: Mapping[str, Any]) -> str:
    """Return a cycle's reason in a form that similar cycles share."""
    if cycle["result"] == "unschedulable":
        return without_node_counts(_outcome(cycle))
    return "evicts pods" if cycle.get("victims") else ""


def _outcome(cycle: Mapping[str, Any]) -> str:
    """Return a cycle's message, victims, or rejected node counts by plugin."""
    if cycle["result"] == "unschedulable":
        return str(cycle.get("message", ""))
    victims = cycle.get("victims") or []
    if victims:
        return f"evicts {listed(victims)}"
    plugins = Counter(status["plugin"] for status in cycle["filter"].values())
    rejections = [f"{plugin} rejects {number}" for plugin, number in sorted(plugins.items())]
    return ", ".join([count(len(cycle["feasible"]), "feasible node"), *rejections])
