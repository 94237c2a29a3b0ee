"""Constraints of pod groups on the final state, which no per-pod filter checks.

A gang that gains a member must end with at least `minCount`, excluding evicted members; one that gains none
may have fewer. If a group gains a member, all its members, including running ones, must be in one domain of
each required key. A *blocked* group, one with a `waiting_reason`, gains no member. A group or subtree with
disruptionMode `all` is evicted as a whole or not at all, and gains no member if evicted. See also
`composite_rules`.

Sources: docs/reference/groups.md; KEP-4671, KEP-5732, KEP-5710, KEP-6012.
"""

from collections.abc import Collection, Iterator, Mapping
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from ...framework.definitions.arrays import Bools
from ...framework.rules.composites import Composite, composites
from ...framework.rules.eviction_units import eviction_unit_of, eviction_units
from ...framework.rules.groups import Group, group_of, groups
from ...framework.workload.composite_rules import (
    faults_of_composite,
    faults_of_domains,
    final_nodes,
    nodes_allowed_by_ancestors,
    nodes_in_domains,
    title,
)

if TYPE_CHECKING:
    from ...framework.index.cluster import Cluster
    from ...framework.state.state import State


class DomainOfGroup(NamedTuple):
    """The domain assigned for a required key of a group; `scheduled` counts new members."""

    group: Group
    key: str
    domain: str
    scheduled: int


def group_violation_messages(
    cluster: Cluster, placed: Mapping[int, int], victims: Collection[int]
) -> Iterator[str]:
    """Yield a message for each rule of a pod group that the final state violates.

    Parameters
    ----------
    cluster : Cluster
    placed : mapping
        The final node of each newly scheduled pod.
    victims : collection of int
        Running pods that have left.
    """
    evicted = frozenset(victims)
    for group, new in _gaining(cluster, placed):
        yield from _faults(cluster, group, new, placed, evicted)
    for group in partly_evicted(cluster, evicted):
        evicted_pod = next(cluster.pods[i].key for i in group.evicted_together if i in evicted)
        remaining_pod = next(cluster.pods[i].key for i in group.evicted_together if i not in evicted)
        yield (
            f"{title(group)} must be evicted as a whole: {evicted_pod} is evicted but {remaining_pod} is not"
        )


def broken_groups(cluster: Cluster, placed: Mapping[int, int], victims: Collection[int]) -> list[Group]:
    """Return the groups that gain members but violate a rule; arguments as for `group_violation_messages`."""
    evicted = frozenset(victims)
    gaining = _gaining(cluster, placed)
    return [g for g, new in gaining if any(_faults(cluster, g, new, placed, evicted))]


def _gaining(cluster: Cluster, placed: Mapping[int, int]) -> Iterator[tuple[Group, list[int]]]:
    """Yield each group that gains members, with its new members; composite groups come last."""
    # Each subtree includes its root.
    all_composites = (item for root in composites(cluster) for item in root.composites_in_subtree())
    for group in (*groups(cluster), *all_composites):
        new = [i for i in group.members if i in placed]
        if new:
            yield group, new


def partly_evicted(cluster: Cluster, victims: Collection[int]) -> list[Group]:
    """Return the groups that must be evicted as a whole but lose only some members."""
    evicted = frozenset(victims)
    return [
        group
        for group in eviction_units(cluster)
        if not evicted.isdisjoint(group.evicted_together) and not evicted.issuperset(group.evicted_together)
    ]


def nodes_for_member(cluster: Cluster, state: State, i: int) -> Bools:
    """Return the nodes on which pod i alone can be placed without violating a group rule; bool[N].

    These are all nodes if the pod has no group. There are none if the group is blocked, would still be below
    its quorum, or was evicted as a whole.
    """
    group = group_of(cluster, i)
    if group is None:
        return np.ones(cluster.n_nodes, dtype=np.bool_)
    n_placed = sum(state.node_of[j] >= 0 for j in group.members)
    atomic_group = eviction_unit_of(cluster, group)
    is_evicted = atomic_group is not None and any(
        state.node_of[j] < 0 or state.terminating[j] for j in atomic_group.evicted_together
    )
    if group.waiting_reason is not None or n_placed + 1 < group.quorum or is_evicted:
        return np.zeros(cluster.n_nodes, dtype=np.bool_)
    return nodes_in_domains(cluster, state, group) & nodes_allowed_by_ancestors(cluster, state, group)


def _faults(
    cluster: Cluster, group: Group, new: list[int], placed: Mapping[int, int], evicted: frozenset[int]
) -> Iterator[str]:
    """Yield a message for each rule that one group with the `new` members violates."""
    if isinstance(group, Composite):
        yield from faults_of_composite(cluster, group, placed, evicted)
        return
    if group.waiting_reason is not None:
        member = cluster.pods[new[0]].key
        yield f"{member} is placed, but pod group {group.key} is blocked: {group.waiting_reason}"
    atomic_group = eviction_unit_of(cluster, group)
    if atomic_group is not None and not evicted.isdisjoint(atomic_group.evicted_together):
        yield f"{cluster.pods[new[0]].key} is placed, and its {title(atomic_group)} is evicted"
    member_nodes = final_nodes(cluster, group, placed, evicted)
    if len(member_nodes) < group.quorum:
        yield f"gang {group.key} has only {len(member_nodes)} of {group.quorum} members"
    yield from faults_of_domains(cluster, group, member_nodes)


def placements_of(
    cluster: Cluster, placed: Mapping[int, int], victims: Collection[int] = ()
) -> tuple[DomainOfGroup, ...]:
    """Return the domain of each required key of each group that gained members and breaks no rule.

    Parameters
    ----------
    cluster : Cluster
    placed : mapping
        The final node of each newly scheduled pod.
    victims : collection of int
        Running pods that have left.
    """
    evicted = frozenset(victims)
    placements: list[DomainOfGroup] = []
    for group, new in _gaining(cluster, placed):
        if not group.topology_keys or any(_faults(cluster, group, new, placed, evicted)):
            continue
        for key in group.topology_keys:
            domains = cluster.group_domains(key)
            domain = domains.values[domains.ids[placed[new[0]]]]
            placements.append(DomainOfGroup(group, key, domain, len(new)))
    return tuple(placements)
