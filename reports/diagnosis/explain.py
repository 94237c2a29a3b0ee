"""The terminal report of `kubestow explain POD`, rendered from its JSON document.

It shows one scheduling cycle of the pod: the result, the scores of the feasible nodes, and for the other
nodes the reasons for rejection and whether preemption would help. The fields of the document are listed in
`models.results.documents.Explanation`.
"""

from collections.abc import Mapping, Sequence
from typing import Any

from rich.console import Group, RenderableType
from rich.text import Text

from ...models.pending import Observation
from ..terminal.output import section
from ..terminal.section import RowGroup
from ..terminal.text import count, listed, truncate
from ..terminal.view import EVERYTHING, View
from .evidence import evidence_section
from .pending import root_cause_lines

_MAX_CAUSES = 5
_STYLES = {"bound": "green", "nominated": "yellow"}


def explain_report(document: Mapping[str, Any], view: View = EVERYTHING) -> RenderableType:
    """Return the report of an explanation (`kubestow explain`)."""
    nodes = document["nodes"]
    feasible = [node for node in nodes if node["fits"]]
    rejected = [node for node in nodes if not node["fits"]]
    return Group(
        *_headline(document, len(feasible), len(nodes)),
        *root_cause_lines(document, document["pod"], view),
        *evidence_section(list(map(Observation.model_validate, document.get("observations", ()))), view),
        *_feasible_nodes(feasible, view),
        *_rejected_nodes(rejected, view),
    )


def _headline(document: Mapping[str, Any], feasible_count: int, node_count: int) -> list[RenderableType]:
    result = document["result"]
    position = document["place"]
    queue = (
        "before all others"
        if position is None
        else f"position {position} of {document['queue']} in the queue"
    )
    details = f"priority {document['priority']}"
    if result not in ("gated", "untried"):
        details += f", {queue}"
    lines: list[RenderableType] = [
        Text.assemble(
            (f"{document['instance']}: {document['pod']}", "bold"),
            (f" {_verdict(document)}", _STYLES.get(result, "red")),
            f" ({details})",
        )
    ]
    scope = f" of {document['placement']}" if "placement" in document else ""
    if feasible_count:
        lines.append(Text(f"It fits on {feasible_count} of {count(node_count, 'node')}{scope}."))
    if document["message"] and not (_is_held(document) and "rootCause" in document):
        lines.append(Text(document["message"]))
    if "queueStatus" in document:
        lines.append(Text(document["queueStatus"]))
    causes, hidden = truncate([cause["text"] for cause in document["causes"]], _MAX_CAUSES)
    lines += [Text(f"-> {text}", "bold") for text in causes]
    if hidden:
        lines.append(Text(f"   and {hidden} more like these (-o json has all of them)", "dim"))
    return lines


def _is_held(document: Mapping[str, Any]) -> bool:
    """Whether the pod's only gate is kubestow's own, which stands for another system's rule."""
    return document.get("gates") == ["kubestow/gang-not-ready"]


def _verdict(document: Mapping[str, Any]) -> str:
    match document["result"]:
        case "bound":
            return f"goes to {document['node']}"
        case "nominated":
            return f"can go to {document['node']} after evictions{_chosen_victims(document)}"
        case "gated" if _is_held(document):
            return "is held back by its queue or gang scheduler"
        case "gated":
            return "is blocked by scheduling gates"
        case "untried":
            return "is not attempted"
        case _ if "podGroup" in document:
            return f"is not placed with its group {document['podGroup']}"
        case _:
            return "fits nowhere"


def _chosen_victims(document: Mapping[str, Any]) -> str:
    """Describe the victims on the chosen node, which may be unknown for a group member."""
    preemption = next(
        (row["preemption"] for row in document["nodes"] if row["node"] == document["node"]), None
    )
    return f": {_victims_text(preemption)}" if preemption is not None and preemption["helps"] else ""


def _feasible_nodes(nodes: Sequence[Mapping[str, Any]], view: View) -> list[RenderableType]:
    scored = any(node["scores"] for node in nodes)
    rows = [
        (
            Text(node["node"], style="green" if node["chosen"] else ""),
            *view.node_cells(node["node"]),
            *((str(node["total"]), _score_breakdown(node["scores"])) if scored else ()),
            "<- goes here" if node["chosen"] else "",
        )
        for node in nodes
    ]
    columns = ("node", *view.node_columns, *(("score", "score breakdown") if scored else ()), "")
    numeric_columns = (columns.index("score"),) if scored else ()
    return section(
        "Feasible nodes, best first", columns, rows, right_aligned=numeric_columns, plural_noun="nodes"
    )


def _score_breakdown(scores: Mapping[str, int]) -> str:
    return ", ".join(f"{plugin} {score}" for plugin, score in scores.items() if score)


def _rejected_nodes(nodes: Sequence[Mapping[str, Any]], view: View) -> list[RenderableType]:
    """List the rejected nodes. Those with equal reasons share a row, except in wide tables."""
    nodes_by_row: dict[tuple[str, str, str], list[Mapping[str, Any]]] = {}
    for node in nodes:
        name_if_wide = node["node"] if view.wide else ""
        key = (name_if_wide, _rejection_text(node), _preemption_text(node["preemption"]))
        nodes_by_row.setdefault(key, []).append(node)
    has_preemption = any(preemption for _, _, preemption in nodes_by_row)
    rows, row_groups = [], []
    for (_, reasons, preemption), group in nodes_by_row.items():
        names = [node["node"] for node in group]
        preemption_cell = [preemption] if has_preemption else []
        rows.append((view.listed(names, 4), *view.node_cells(names[0]), reasons, *preemption_cell))
        # A table that is too long merges the rows whose first rejection is the same.
        blanks = ("",) * len(view.node_columns)
        row_groups.append(
            RowGroup(names, (*blanks, _plugin_reasons(group[0]), *("" for _ in preemption_cell)))
        )
    columns = ("nodes", *view.node_columns, "why not", *(["preemption"] if has_preemption else []))
    title = "Rejected nodes, nearest miss first"
    return section(title, columns, rows, plural_noun="kinds of nodes", row_groups=row_groups, noun="node")


def _plugin_reasons(rejection: Mapping[str, Any]) -> str:
    return f"{rejection['plugin']}: {', '.join(rejection['reasons'])}"


def _rejection_text(node: Mapping[str, Any]) -> str:
    """Describe the first filter that rejects a node, and then the other filters that would reject it too."""
    lines: list[str] = []
    for rejection in (node, *node["also"]):  # the node's own entry has the fields of its first rejection
        lines.append(_plugin_reasons(rejection))
        lines += [f"  {item['text']}" for item in rejection["missing"]]
    if node["nominated"]:
        lines.append(f"  (counting {listed(node['nominated'], 3)}, nominated there)")
    return "\n".join(lines)


def _preemption_text(preemption: Mapping[str, Any] | None) -> str:
    if preemption is None:
        return ""
    if not preemption["helps"]:
        return "no: " + ", ".join(preemption["reasons"])
    return f"{_victims_text(preemption)}{' <- chosen' if preemption['chosen'] else ''}"


def _victims_text(preemption: Mapping[str, Any]) -> str:
    names = listed((victim["pod"] for victim in preemption["victims"]), 4)
    violations = preemption["violations"]
    budgets = f": {listed(preemption['violates'], 3)}" if "violates" in preemption else ""
    suffix = f" ({count(violations, 'PDB violation')}{budgets})" if violations else ""
    return f"{names} would be evicted{suffix}"
