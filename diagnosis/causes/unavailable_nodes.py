"""Find the nodes that a pod could use but for an issue, such as a cordon or disk pressure."""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ...framework.definitions.arrays import representatives
from ...framework.index.caches import Dependency, cached
from ...framework.index.shortfalls import format_taint
from ...models.lifecycle.node_states import (
    CORDONED,
    NO_NETWORK,
    NOT_READY,
    STARTING,
    UNINITIALISED,
    NodeIssue,
    is_down,
    issue_of_taint,
    issues_of,
    role_of,
)
from ...models.node_matching import first_untolerated
from ...models.pending import MAX_NAMES
from .facts import fact

if TYPE_CHECKING:
    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.index.cluster import Cluster
    from ...models.fact_rules import FactRule
    from ...models.kubernetes.node import Taint
    from ...models.pending import Fact
    from .pod_filters import PodFilters


@cached(Dependency.NODES | Dependency.TAINTS)
def node_issues(cluster: Cluster) -> dict[int, tuple[NodeIssue, ...]]:
    """Return the issues of each node that has any."""
    return {n: issues for n, node in enumerate(cluster.nodes) if (issues := issues_of(node))}


def reserving_taint(cluster: Cluster, i: int, n: int) -> Taint | None:
    """Return a taint that keeps pod i off node n even once the node has no issue."""
    lasting = tuple(each for each in cluster.nodes[n].spec.taints if not issue_of_taint(each.key, each.value))
    return first_untolerated(lasting, cluster.pods[i].pod.spec.tolerations, cluster.gates)


@cached(Dependency.NODES | Dependency.TAINTS, key=lambda cluster, i: cluster.pods[i].pod.spec.tolerations)
def unreserved_with_issues(cluster: Cluster, i: int) -> Bools:
    """Return the nodes that have an issue, and no other taint against pod i. Do not modify the mask."""
    mask = np.zeros(cluster.n_nodes, dtype=np.bool_)
    mask[[n for n in node_issues(cluster) if reserving_taint(cluster, i, n) is None]] = True
    return mask


def _with_issues(filters: PodFilters) -> Bools:
    nodes = filters.suitable ^ filters.eligible
    cluster = filters.state.cluster
    return nodes & unreserved_with_issues(cluster, filters.pod) if np.count_nonzero(nodes) else nodes


def fitting_but_for_issues(filters: PodFilters) -> Bools:
    """Return the nodes that reject a pod only because of their issues."""
    return filters.feasible(_with_issues(filters))


def lost_capacity(filters: PodFilters) -> tuple[Fact, ...]:
    """Name the nodes `fitting_but_for_issues`, or else those that are down, whose pods cannot end."""
    cluster = filters.state.cluster
    if not np.count_nonzero(nodes := _with_issues(filters)):
        return ()
    if np.count_nonzero(fitting := filters.feasible(nodes)):
        return (_about_issues(cluster, "would-fit", fitting),)
    if not np.count_nonzero(down := nodes & _down(cluster)):
        return ()
    down &= (cluster.allocatable >= np.array(cluster.pods[filters.pod].request)[:, None]).all(axis=0)
    return (_about_issues(cluster, "lost-nodes", down),) if down.any() else ()


@cached(Dependency.STRUCTURE, key=lambda _cluster, rule, nodes: (rule, np.packbits(nodes).tobytes()))
def _about_issues(cluster: Cluster, rule: FactRule, nodes: Bools) -> Fact:
    return fact(rule, also=issue_facts(cluster, nodes))


@cached(Dependency.NODES | Dependency.TAINTS)
def _down(cluster: Cluster) -> Bools:
    return np.array([is_down(node) for node in cluster.nodes], dtype=np.bool_)


def likeliest_host(cluster: Cluster, nodes: Bools) -> int:
    """Return one of `nodes`, a worker if possible: the taints of the other roles are normal."""
    indices = (int(n) for n in np.flatnonzero(nodes))
    return next((n for n in indices if role_of(cluster.nodes[n]) is None), int(nodes.argmax()))


@cached(Dependency.STRUCTURE, key=lambda _cluster, nodes: np.packbits(nodes).tobytes())
def issue_facts(cluster: Cluster, nodes: Bools) -> tuple[Fact, ...]:
    """Return a fact for each state of those `nodes` that have issues.

    A lost zone has thousands of nodes and pending workloads, so only a few nodes of each state are read.
    """
    states, state_of_node = _states(cluster)
    indices = np.flatnonzero(nodes & (state_of_node >= 0))
    numbers = state_of_node[indices]
    facts = []
    for position, count in representatives(numbers):
        named = indices[numbers == numbers[position]][:MAX_NAMES].tolist()
        issues = node_issues(cluster)[named[0]]
        remedies = [issue.remedy for issue in issues] if all(issue.remedy for issue in issues) else []
        facts.append(
            fact(
                "node-issue",
                *(cluster.node_names[n] for n in named),
                count=int(count),
                state=states[numbers[position]],
                repair="; ".join(remedies),
                cordoned=int(issues == (CORDONED,)),
            )
        )
    return tuple(facts)


def bootstrap_facts(cluster: Cluster, i: int, n: int) -> tuple[Fact, ...]:
    """Return a fact if node n may be waiting for pod i, as for a network plugin's operator.

    Such a pod uses the host's network, and tolerates some of the taints of a starting node, but not all.
    """
    spec = cluster.pods[i].pod.spec
    taints = [
        taint
        for taint in cluster.nodes[n].spec.taints
        if taint.effect == "NoSchedule"
        and issue_of_taint(taint.key, taint.value) in (UNINITIALISED, STARTING, NOT_READY, NO_NETWORK)
    ]
    untolerated = [taint for taint in taints if first_untolerated((taint,), spec.tolerations, cluster.gates)]
    if not (spec.host_network and 0 < len(untolerated) < len(taints)):
        return ()
    return (fact("bootstrap", taints=" and ".join(map(format_taint, untolerated))),)


@cached(Dependency.NODES | Dependency.TAINTS)
def _states(cluster: Cluster) -> tuple[list[str], Ints]:
    """Return the distinct descriptions of the nodes with issues, and the position of each node's."""
    positions: dict[str, int] = {}
    state_of_node = np.full(cluster.n_nodes, -1, dtype=np.int64)
    for n, issues in node_issues(cluster).items():
        state = " and ".join(issue.text for issue in issues)
        keys = [
            taint.key
            for taint in cluster.nodes[n].spec.taints
            if issue_of_taint(taint.key, taint.value) is issues[0]
        ]
        if keys and issues != (CORDONED,):
            state += f" ({keys[0]})"
        state_of_node[n] = positions.setdefault(state, len(positions))
    return list(positions), state_of_node
