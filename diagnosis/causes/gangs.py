"""Find the rule that a pod group cannot meet, and the member at which it stops fitting.

The members are placed one by one, once in each likely domain. That shows an obstacle, and proves nothing.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...framework.cycle.runtime import framework_for
from ...framework.plugins.node_resources_fit import resource_demand
from ...framework.rules.composites import ancestors_of, job_of
from ...framework.rules.groups import group_of
from ...models.pending import MAX_NAMES, PartialGang
from ...outcomes.measures.group_preferences import fitting_copies
from .claims import shared_claims
from .facts import RootCause, fact
from .missing import missing_topology_label, unlabelled_nodes

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.index.cluster import Cluster
    from ...framework.rules.groups import Group
    from ...framework.state.state import State

_MAX_PLACEMENTS: Final = 128


class StuckMember(NamedTuple):
    """A member that fits on none of a domain's `nodes` in a `state` that has the members `beside` it."""

    pod: int
    state: State
    nodes: Bools
    beside: PartialGang


def member_copies(state: State, i: int, group: Group, nodes: Bools) -> Ints:
    """Return by node how many members like pod i fit in the free capacity of some nodes."""
    return np.minimum(fitting_copies(state, resource_demand(state.cluster, i)), len(group.members)) * nodes


def group_cause(state: State, i: int, group: Group, eligible: Bools) -> RootCause:
    """Return the cause of a member that fits alone. A rule is named if the nodes have capacity without it."""
    cluster = state.cluster
    name = (job_of(cluster, i) or group).key
    keys = [key for each in (group, *ancestors_of(cluster, group)) for key in each.topology_keys]
    copies = member_copies(state, i, group, eligible)
    constraints = dict.fromkeys(keys, f"topology constraint of pod group {name}")
    if label := missing_topology_label(cluster, constraints, eligible):
        return RootCause("nodes", label)
    as_large = sum(cluster.pods[j].request == cluster.pods[i].request for j in group.pending)
    if copies.sum() >= min(group.quorum - len(group.running), as_large):
        if keys:
            also = [unlabelled_nodes(cluster, key, copies > 0) for key in keys]
            return RootCause("gang", fact("gang-topology", name, also=also, key=" and one ".join(keys)))
        if claims := shared_claims(cluster, i, group.members):
            return RootCause("gang", fact("gang-devices", name, claim=claims))
    return RootCause("gang", fact("gang", name))


def domain_cause(cluster: Cluster, i: int, eligible: Bools) -> RootCause | None:
    """Return the cause of a member whose group would fit on the `eligible` nodes, but in no empty domain."""
    group, demand = group_of(cluster, i), resource_demand(cluster, i)
    if group is None or demand is None or group.running:
        return None
    copies = cluster.allowed_pods * eligible
    for r in np.flatnonzero(demand).tolist():
        copies = np.minimum(copies, cluster.allocatable[r] // demand[r])
    n_others = sum(cluster.pods[j].request != cluster.pods[i].request for j in group.pending)
    for key in group.topology_keys:
        ids = cluster.domains(key).ids
        by_domain = np.bincount(ids[ids >= 0], copies[ids >= 0])
        if by_domain.max(initial=0) < group.quorum - n_others <= by_domain.sum():
            return RootCause("gang", fact("gang-topology", (job_of(cluster, i) or group).key, key=key))
    return None


def may_start(state: State, i: int, fitting: Bools) -> bool:
    """Whether an attempt to place the group of pod i reaches its quorum, and adds a member."""
    group = group_of(state.cluster, i)
    if group is None or len(group.pending) > _MAX_PLACEMENTS:
        return False
    stuck, n_placed = stuck_member(state, i, fitting, None), sum(state.node_of[list(group.members)] >= 0)
    return stuck is None or stuck.beside.members >= max(group.quorum, n_placed + 1)


def stuck_member(state: State, i: int, fitting: Bools, among: Bools | None) -> StuckMember | None:
    """Return where the group of pod i gets furthest, given the nodes `fitting` that pod alone."""
    cluster, group = state.cluster, group_of(state.cluster, i)
    if group is None or not 0 < len(group.pending) <= _MAX_PLACEMENTS:
        return None
    domains = defaultdict(list)
    for n, node in enumerate(cluster.nodes):
        labels = node.metadata.labels
        if all(key in labels for key in group.topology_keys):
            domains[",".join(f"{key}={labels[key]}" for key in group.topology_keys)].append(n)
    running = [j for j in group.members if state.node_of[j] >= 0]
    hosts = set(state.node_of[running].tolist())
    copies = member_copies(state, i, group, fitting)
    allowed = (name for name, numbers in domains.items() if hosts.issubset(numbers))
    likeliest = sorted(allowed, key=lambda name: (-copies[domains[name]].sum(), -len(domains[name])))
    attempts = []
    for name in likeliest[: _MAX_PLACEMENTS // len(group.pending)]:
        nodes = np.isin(np.arange(cluster.n_nodes), domains[name]) & (True if among is None else among)
        if (attempt := _attempt(state.copy(), group, running, name, nodes)) is None:
            return None
        attempts.append(attempt)
    return max(attempts, key=lambda each: (each.beside.members, each.nodes.sum()), default=None)


def _attempt(
    state: State, group: Group, running: Sequence[int], domain: str, nodes: Bools
) -> StuckMember | None:
    """Place the members on some nodes, largest first, and return the first that fails."""
    cluster = state.cluster
    pending = (j for j in group.pending if state.node_of[j] < 0)
    for k, j in enumerate(sorted(pending, key=lambda j: cluster.pods[j].request, reverse=True)):
        framework = framework_for(cluster, j)
        feasible = framework.bindable(state, j)
        if not len(feasible := feasible[nodes[feasible]]):
            names = tuple(cluster.pods[v].key for v in running[:MAX_NAMES])
            named = group if domain else job_of(cluster, j) or group
            beside = PartialGang(group=named.key, members=len(running) + k, domain=domain, running=names)
            return StuckMember(j, state, nodes, beside)
        state.place(j, int(feasible[0]), framework.reserve(state, j, int(feasible[0])))
    return None
