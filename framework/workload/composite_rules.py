"""Constraints of composite pod groups on the final state of a round.

If a CompositePodGroup gains a member, enough of its children must be scheduled, and all its members,
including running ones, must be in one domain of each required key. A PodGroup is scheduled with `minCount`
members, and a CompositePodGroup with `minGroupCount` scheduled children; without a gang policy, one suffices.

A group has its *quorum* if it is scheduled in this sense. `node_of` maps the members that are on nodes to
their nodes, and `NO_DOMAIN` is the domain of a node that lacks a topology label.

Sources: KEP-6012; docs/reference/groups.md.
"""

from collections.abc import Collection, Iterator, Mapping
from typing import TYPE_CHECKING

import numpy as np

from ..definitions.arrays import Bools, Ints
from ..rules.composites import Composite, ancestors_of
from ..rules.groups import NO_DOMAIN, Group, pinned_domains

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State


def final_nodes(
    cluster: Cluster, group: Group, placed: Mapping[int, int], evicted: Collection[int]
) -> dict[int, int]:
    """Return the members that are on a node in the end, with their nodes.

    Parameters
    ----------
    cluster, group : Cluster, Group
    placed : mapping
        The final node of each newly scheduled pod.
    evicted : collection of int
        Running pods that have left.
    """
    node_of = {i: cluster.pods[i].initial_node for i in group.running if i not in evicted}
    node_of.update((i, placed[i]) for i in group.members if i in placed)
    return node_of


def title(group: Group) -> str:
    """Return a group's kind and key, for messages."""
    return f"{'composite ' if isinstance(group, Composite) else ''}pod group {group.key}"


def has_quorum(group: Group, node_of: Mapping[int, int]) -> bool:
    """Whether a group has its quorum, given the members on nodes."""
    if isinstance(group, Composite):
        return children_with_quorum(group, node_of) >= group.needed_groups
    return sum(i in node_of for i in group.members) >= group.quorum


def children_with_quorum(composite: Composite, node_of: Mapping[int, int]) -> int:
    """Count the children that have their quorum, given the members on nodes."""
    return sum(has_quorum(child, node_of) for child in composite.children)


def gaining_groups_have_quorum(group: Group, node_of: Mapping[int, int], new: Collection[int]) -> bool:
    """Whether a group has its quorum, and so has each group below it that contains one of the `new` pods."""
    if not any(i in group.members for i in new):
        return has_quorum(group, node_of)
    below = group.children if isinstance(group, Composite) else ()
    gaining = [child for child in below if any(i in child.members for i in new)]
    return has_quorum(group, node_of) and all(
        gaining_groups_have_quorum(child, node_of, new) for child in gaining
    )


def faults_of_composite(
    cluster: Cluster, composite: Composite, placed: Mapping[int, int], evicted: Collection[int]
) -> Iterator[str]:
    """Report the rules that a CompositePodGroup with a new member breaks; parameters as for `final_nodes`."""
    node_of = final_nodes(cluster, composite, placed, evicted)
    children = children_with_quorum(composite, node_of)
    if children < composite.needed_groups:
        yield f"composite pod group {composite.key} has only {children} of {composite.needed_groups} groups"
    yield from faults_of_domains(cluster, composite, node_of)


def faults_of_domains(cluster: Cluster, group: Group, node_of: Mapping[int, int]) -> Iterator[str]:
    """Report each required key for which a group's members are not in one domain."""
    for key in group.topology_keys:
        ids = cluster.group_domains(key).ids
        on_unlabelled_node = next((i for i, n in node_of.items() if ids[n] == NO_DOMAIN), None)
        if on_unlabelled_node is not None:
            pod = cluster.pods[on_unlabelled_node].key
            node = cluster.node_names[node_of[on_unlabelled_node]]
            yield f"{title(group)}: {pod} is on {node}, which lacks the label {key}"
        values = cluster.group_domains(key).values
        occupied = sorted({values[ids[n]] for n in node_of.values() if ids[n] != NO_DOMAIN})
        if len(occupied) > 1:
            yield f"{title(group)} is in more than one domain of {key}: {', '.join(occupied)}"


def joint_domains(cluster: Cluster, *groups: Group) -> Ints:
    """Number the domains of all the groups' topology keys together; `NO_DOMAIN` for a node that lacks one."""
    joint_ids = np.zeros(cluster.n_nodes, dtype=np.int64)
    keys = [key for group in groups for key in group.topology_keys]
    for key in keys:
        ids = cluster.group_domains(key).ids
        has_all_keys = (joint_ids != NO_DOMAIN) & (ids != NO_DOMAIN)
        # Combine each node's number so far with its domain of this key, and renumber the pairs from 0.
        joint_ids[has_all_keys] = np.unique(
            (joint_ids * cluster.n_nodes + ids)[has_all_keys], return_inverse=True
        )[1]
        joint_ids[~has_all_keys] = NO_DOMAIN
    return joint_ids


def nodes_in_domains(cluster: Cluster, state: State, group: Group) -> Bools:
    """Return the nodes in the members' current domains, for every required key; bool[N]."""
    mask = np.ones(cluster.n_nodes, dtype=np.bool_)
    for key in group.topology_keys:
        ids = cluster.group_domains(key).ids
        mask &= ids != NO_DOMAIN
        for domain in pinned_domains(cluster, state, group, key):
            mask &= ids == domain
    return mask


def nodes_allowed_by_ancestors(cluster: Cluster, state: State, group: Group) -> Bools:
    """Return the nodes on which one more member can join a PodGroup under its ancestors' rules; bool[N].

    The group itself is assumed to have its quorum with that member. No node qualifies if a group above it
    would have too few children.
    """
    mask = np.ones(cluster.n_nodes, dtype=np.bool_)
    joined = {group.index}
    for composite in ancestors_of(cluster, group):
        node_of = {i: int(state.node_of[i]) for i in composite.members if state.node_of[i] >= 0}
        children = sum(child.index in joined or has_quorum(child, node_of) for child in composite.children)
        if children < composite.needed_groups:
            return np.zeros(cluster.n_nodes, dtype=np.bool_)
        joined.add(composite.index)
        mask &= nodes_in_domains(cluster, state, composite)
    return mask
