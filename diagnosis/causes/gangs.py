"""Find the rule that a pod group cannot meet, and the member at which it stops fitting.

For that member, the group is placed one by one in each likely domain. That shows an obstacle, and proves
nothing.
"""

from __future__ import annotations

from contextlib import suppress
from itertools import islice
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...framework.cycle.runtime import framework_for
from ...framework.definitions import names
from ...framework.plugins.node_resources_fit import resource_demand
from ...framework.rules.composites import ancestors_of, job_of
from ...framework.rules.groups import group_of
from ...models.pending import MAX_NAMES, PartialGang
from ...outcomes.measures.group_preferences import fitting_copies
from .claims import shared_claims
from .facts import RootCause, fact
from .gang_start import likeliest_domains
from .lift import Lift
from .missing import missing_topology_label, unlabelled_nodes
from .retry_budget import BudgetSpentError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.rules.groups import Group
    from ...framework.state.state import State
    from .retry import Retry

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


def group_cause(retry: Retry, i: int, group: Group, eligible: Bools) -> RootCause:
    """Return the cause of a member that fits alone."""
    name = (job_of(retry.cluster, i) or group).key
    constraints = dict.fromkeys(_topology_keys(retry, group), f"topology constraint of pod group {name}")
    if label := missing_topology_label(retry.cluster, constraints, eligible):
        return RootCause("nodes", label)
    return group_rule(retry, i, group, eligible) or RootCause("gang", fact("gang", name))


def group_rule(retry: Retry, i: int, group: Group, eligible: Bools) -> RootCause | None:
    """Return the topology constraint or the shared claim without which the group of pod i would start."""
    cluster, keys = retry.cluster, _topology_keys(retry, group)
    name = (job_of(cluster, i) or group).key
    with suppress(BudgetSpentError):
        for lifted in dict.fromkeys([*((key,) for key in keys), keys] if keys else ()):
            if retry.helps(i, Lift(topology_keys=frozenset(lifted))):
                usable = member_copies(retry.state, i, group, eligible) > 0
                also = [unlabelled_nodes(cluster, key, usable) for key in lifted]
                return RootCause("gang", fact("gang-topology", name, also=also, key=" and one ".join(lifted)))
        claims = shared_claims(cluster, i, group.members)
        without_claims = Lift(filters=frozenset({names.DYNAMIC_RESOURCES}))
        if claims and retry.nodes_alone(i, Lift()).any() and retry.helps(i, without_claims):
            return RootCause("gang", fact("gang-devices", name, claim=claims))
    return None


def _topology_keys(retry: Retry, group: Group) -> tuple[str, ...]:
    groups = (group, *ancestors_of(retry.cluster, group))
    return tuple(dict.fromkeys(key for each in groups for key in each.topology_keys))


def stuck_member(state: State, i: int, fitting: Bools, among: Bools | None) -> StuckMember | None:
    """Return where the group of pod i gets furthest, given the nodes `fitting` that pod alone.

    A domain is named only if the group fits without its topology constraint.
    """
    cluster, group = state.cluster, group_of(state.cluster, i)
    if group is None or not 0 < len(group.pending) <= _MAX_PLACEMENTS:
        return None
    running = [j for j in group.members if state.node_of[j] >= 0]
    everywhere = np.ones(cluster.n_nodes, dtype=np.bool_) if among is None else among
    if (stuck := _attempt(state.copy(), group, running, "", everywhere)) or not group.topology_keys:
        return stuck
    merit = member_copies(state, i, group, fitting) * cluster.n_nodes + 1  # among equals, the largest
    domains = likeliest_domains(state, group, group.topology_keys, merit)
    attempts = []
    for domain in islice(domains, _MAX_PLACEMENTS // len(group.pending)):
        labels = cluster.nodes[int(domain.argmax())].metadata.labels
        name = ",".join(f"{key}={labels[key]}" for key in group.topology_keys)
        if (attempt := _attempt(state.copy(), group, running, name, domain & everywhere)) is None:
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
            keys = tuple(cluster.pods[v].key for v in running[:MAX_NAMES])
            named = group if domain else job_of(cluster, j) or group
            beside = PartialGang(group=named.key, members=len(running) + k, domain=domain, running=keys)
            return StuckMember(j, state, nodes, beside)
        state.place(j, int(feasible[0]), framework.reserve(state, j, int(feasible[0])))
    return None
