"""Find causes of a rejection that kube-scheduler's own messages do not mention.

These are *guards*, which let only high priorities violate a pod's PodDisruptionBudgets (KEP-4664), pods that
are still terminating, and exhausted counters of partitionable DRA devices. `explain` writes a JSON *row* for
each node (`explain._nodes` defines the keys), and this module collects the causes from these rows.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from ..cycle.node_filter import NodeFilter

if TYPE_CHECKING:
    from ..cycle.filter_result import FilterResult
    from ..index.cluster import Cluster
    from ..state.nominations import Nominees
    from ..state.state import State


def terminating_in_the_way(
    cluster: Cluster, state: State, result: FilterResult, n: int, nominated: Nominees
) -> list[int]:
    """Return the pods that are being deleted on node n if the pod of `result` fits once they are gone."""
    terminating = [j for j in state.pods_on(n) if state.terminating[j]]
    if not terminating or result.cycle_state.rejected is not None:
        return []
    node = NodeFilter(cluster, state, result.cycle_state, n)
    for j in terminating:
        node.remove(j)
    if not node.passes(nominated):
        return []
    # Those that can be put back are not in the way.
    needed: list[int] = []
    for j in terminating:
        node.add(j)
        if not node.passes(nominated):
            node.remove(j)
            needed.append(j)
    return needed


def causes(rows: Sequence[Mapping[str, Any]]) -> Iterator[dict[str, Any]]:
    """Yield the causes that exclude a pod from an explanation's nodes: kind, nodes, names, message.

    Parameters
    ----------
    rows : sequence of mapping
        The document's `nodes`, the nearest miss first.
    """
    rejected = [row for row in rows if not row["fits"]]
    yield from _guards(rejected)
    for row in rejected:
        if row["terminating"]:
            pods = ", ".join(row["terminating"])
            be = "is" if len(row["terminating"]) == 1 else "are"
            yield {
                "kind": "terminating",
                "nodes": [row["node"]],
                "pods": row["terminating"],
                "text": f"{row['node']} fits it once {pods}, which {be} being deleted, {be} gone",
            }
    yield from _counters(rejected)


def _guards(rejected: Sequence[Mapping[str, Any]]) -> Iterator[dict[str, Any]]:
    """Yield one cause for each guard priority that prevents preemption on some of the rejected nodes."""
    nodes: dict[int, list[str]] = {}
    for row in rejected:
        if (guard := (row["preemption"] or {}).get("guard")) is not None:
            nodes.setdefault(guard, []).append(row["node"])
    for guard, node_names in nodes.items():
        where = node_names[0] if len(node_names) == 1 else f"{len(node_names)} nodes"
        yield {
            "kind": "guard",
            "nodes": node_names,
            "guard": guard,
            "text": (
                f"lower-priority pods on {where} are guarded: only priority {guard} or higher may evict "
                "them in violation of their budgets"
            ),
        }


def _counters(rejected: Sequence[Mapping[str, Any]]) -> Iterator[dict[str, Any]]:
    """Yield one cause for each exhausted counter, whether it is a node's first or a further rejection."""
    nodes: dict[str, list[str]] = {}
    for row in rejected:
        for rejection in (row, *row["also"]):
            for item in rejection["missing"]:
                if item["what"] == "counter":
                    nodes.setdefault(item["text"], []).append(row["node"])
    for text, node_names in nodes.items():
        yield {"kind": "counter", "nodes": node_names, "text": text}
