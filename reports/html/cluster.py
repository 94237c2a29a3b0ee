"""Compute the cluster data of a round's HTML page: nodes by zone and rack, and each pod's node.

A columnar layout keeps large pages small: nodes are indices, and shared values are stored once.

A *state* is the placement of all pods before the round, or after one plan. In a `Cluster`, `n` is the index
of a node and `r` that of a resource.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from ...framework.index.shortfalls import format_rounded_amount
from ...framework.rules.groups import group_of
from ...framework.state.state import State
from ...models.kubernetes.node import ZONE
from ...models.kubernetes.requests import pod_requests, running_pod_requests
from ..placement.domains import default_topology_key

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Mapping

    from ...framework.index.cluster import Cluster
    from ...models.plan import Plan
    from ...outcomes.outcome import SolvedRound

BEFORE: Final = "before"
"""The name of the initial state; the others are named after their schedulers."""

NO_INDEX: Final = -1


class LookupTable:
    """Distinct values, each stored once and referenced by index."""

    def __init__(self) -> None:
        self._numbers: dict[Hashable, int] = {}

    def number(self, value: Hashable) -> int:
        """Return the index of a value, adding the value if it is new."""
        return self._numbers.setdefault(value, len(self._numbers))

    @property
    def values(self) -> list[Any]:
        """All values, in the order of their indices."""
        return list(self._numbers)


def states_of(rounds: Mapping[str, SolvedRound]) -> dict[str, State]:
    """Return the initial state and each plan's final state, by name."""
    cluster = next(iter(rounds.values())).cluster
    return {BEFORE: State.initial(cluster), **{name: solved.end for name, solved in rounds.items()}}


def resources_shown(cluster: Cluster) -> list[int]:
    """Return the resources that some node has: cpu and memory first."""
    return [r for r in range(len(cluster.resources)) if cluster.allocatable[r].any()]


def cluster_data(cluster: Cluster, states: Mapping[str, State], key: str | None = None) -> dict[str, Any]:
    """Return nodes and pods in each state.

    Parameters
    ----------
    cluster : Cluster
    states : mapping of State
        By name.
    key : str, optional
        The node label that identifies racks; by default the round's topology key.

    Returns
    -------
    dict
        `keys` (zone and rack), `resources`, `nodes` (with `requested` by state, in the order of `resources`),
        `pods` (columns; nodes are indices, -1 for none), and the lookup tables `groups` and `requests`.
    """
    topology_key = key or default_topology_key(cluster)
    rack = None if topology_key == ZONE else topology_key
    resources = resources_shown(cluster)
    return {
        "keys": {"zone": ZONE, "rack": rack},
        "resources": [cluster.resources[r] for r in resources],
        "nodes": [
            {
                "name": node.name,
                "zone": node.metadata.labels.get(ZONE),
                "rack": node.metadata.labels.get(rack) if rack else None,
                "cordoned": node.spec.unschedulable,
                "taints": [f"{t.key}={t.value or ''}:{t.effect}" for t in node.spec.taints],
                "allocatable": [int(cluster.allocatable[r][n]) for r in resources],
                "requested": {
                    name: [int(state.requested[r][n]) for r in resources] for name, state in states.items()
                },
            }
            for n, node in enumerate(cluster.nodes)
        ],
        **_pods(cluster, states),
    }


def _pods(cluster: Cluster, states: Mapping[str, State]) -> dict[str, Any]:
    groups, requests = LookupTable(), LookupTable()
    columns: dict[str, list[Any]] = {"pod": [], "priority": [], "group": [], "requests": []}
    for info in cluster.pods:
        group = group_of(cluster, info.index)
        is_running = info.initial_node >= 0
        amounts = running_pod_requests(info.pod) if is_running else pod_requests(info.pod)
        text = ", ".join(
            f"{format_rounded_amount(resource, number)} {resource}" for resource, number in amounts.items()
        )
        columns["pod"].append(info.key)
        columns["priority"].append(info.priority)
        columns["group"].append(NO_INDEX if group is None else groups.number(group.key))
        columns["requests"].append(requests.number(text))
    nodes_by_state = {name: state.node_of.tolist() for name, state in states.items()}
    return {
        "pods": {**columns, "where": nodes_by_state},
        "groups": groups.values,
        "requests": requests.values,
    }


def totals(cluster: Cluster, states: Mapping[str, State]) -> list[dict[str, Any]]:
    """Return the total requests of each resource in each state."""
    rows = []
    for r in resources_shown(cluster):
        name = cluster.resources[r]
        allocatable = int(cluster.allocatable[r].sum())
        by_state = {}
        for state_name, state in states.items():
            requested = int(state.requested[r].sum())
            by_state[state_name] = {"text": _total(name, requested), "share": requested / allocatable}
        rows.append({"resource": name, "allocatable": _total(name, allocatable), "requested": by_state})
    return rows


def _total(resource: str, number: int) -> str:
    """Format a cluster total, with CPU in cores."""
    if resource == "cpu":
        return f"{number / 1000:,.3f}".rstrip("0").rstrip(".")
    return format_rounded_amount(resource, number)


def cluster_of_plans(plans: Mapping[str, Plan]) -> dict[str, Any]:
    """Return the pods and nodes like `cluster_data` if the input is not available.

    Only the pods and nodes that the plans name are known, and no resource amounts.
    """
    nodes, pods = LookupTable(), LookupTable()
    for plan in plans.values():
        for pod, node in (*plan.placed().items(), *((e.pod, e.node) for e in plan.evictions)):
            pods.number(pod)
            nodes.number(node)
        for unscheduled in plan.unschedulable:
            pods.number(unscheduled.pod)
    pending = {pod for plan in plans.values() for pod in _pending_pods(plan)}
    initial_nodes = {e.pod: e.node for plan in plans.values() for e in plan.evictions if e.pod not in pending}
    nodes_by_state = {BEFORE: _node_indices(pods.values, initial_nodes, nodes)}
    for name, plan in plans.items():
        evicted = {e.pod for e in plan.evictions}
        remaining = {pod: node for pod, node in initial_nodes.items() if pod not in evicted}
        nodes_by_state[name] = _node_indices(pods.values, {**remaining, **plan.placed()}, nodes)
    pod_count = len(pods.values)
    return {
        "keys": {"zone": ZONE, "rack": None},
        "resources": [],
        "nodes": [{"name": name, "allocatable": [], "requested": {}} for name in nodes.values],
        "pods": {
            "pod": pods.values,
            "priority": [None] * pod_count,
            "group": [NO_INDEX] * pod_count,
            "requests": [NO_INDEX] * pod_count,
            "where": nodes_by_state,
        },
        "groups": [],
        "requests": [],
    }


def _pending_pods(plan: Plan) -> Iterable[str]:
    return (*plan.placed(), *(unscheduled.pod for unscheduled in plan.unschedulable))


def _node_indices(pods: Iterable[str], placements: Mapping[str, str], nodes: LookupTable) -> list[int]:
    return [nodes.number(placements[pod]) if pod in placements else NO_INDEX for pod in pods]
