"""The gangs of the array model: sets of pods that are placed or evicted together.

A gang comes from a pending pod group, a tree of pod groups, or a running group that is evicted whole. A `key`
is the number of a partition of the nodes into topology domains (`counters.TopologyKeys`).
"""

from __future__ import annotations

from dataclasses import field
from typing import TYPE_CHECKING

import numpy as np

from ...framework.rules.composites import Composite, ancestors_of, leaves_of, tree_of
from ...framework.rules.groups import groups
from ...framework.workload.composite_rules import joint_domains, nodes_in_domains
from ...models.lazy_dataclass import dataclass
from .counters import CLUSTER_KEY, DomainCounter, Rule

if TYPE_CHECKING:
    from ...encoders.problem import Problem
    from ...framework.definitions.arrays import Bools
    from ...framework.rules.groups import Group
    from .counters import TopologyKeys


@dataclass(frozen=True)
class Leaf:
    """The classes of one pod group. Its pods share a domain of `key`, and use only `nodes` if given."""

    classes: list[int]
    key: int = CLUSTER_KEY
    nodes: Bools | None = None


@dataclass(frozen=True)
class Gang:
    """A set of pods of which either none or at least `quorum` are on nodes, all in one domain of `key`.

    A pending pod group has one leaf, and so has a running group that is evicted whole. A tree of groups has a
    leaf for each pod group, and is placed completely or not at all. A `blocked` gang cannot be scheduled in
    this round.
    """

    quorum: int
    leaves: list[Leaf]
    key: int = CLUSTER_KEY
    blocked: bool = False
    is_tree: bool = False


@dataclass
class Gangs:
    """The gangs of a round.

    `counters` keep each group in one domain. `running_members` are the victim classes that belong to a
    pending gang; its quorum counts on them, so they must not be evicted.
    """

    gangs: list[Gang] = field(default_factory=list)
    counters: list[DomainCounter] = field(default_factory=list)
    running_members: set[int] = field(default_factory=set)


def _has_rule(group: Group) -> bool:
    """Whether a group's members depend on each other, or on other groups, or may not be placed at all."""
    return bool(group.is_constrained or group.parent or group.waiting_reason or group.evicted_together)


def build_gangs(problem: Problem, keys: TopologyKeys) -> Gangs:
    """Return the gangs of a round. Classes are numbered as in the array model."""
    cluster = problem.cluster
    offset = len(problem.classes)  # the number of the first victim class
    result = Gangs()
    for victims in problem.eviction_units.values():  # the running groups that are evicted whole
        result.gangs.append(Gang(sum(v.size for v in victims), [Leaf([offset + v.index for v in victims])]))
    # The root of each group's tree, or the group itself if it is in none; once each.
    trees = (tree_of(cluster, group) or group for group in groups(cluster) if _has_rule(group))
    roots = {root.index: root for root in trees if root.pending}
    if not roots:
        return result
    class_of = {pod: cls.index for cls in problem.classes for pod in cls.pods}
    victim_of = {pod: offset + v.index for v in problem.victims for pod in v.pods}
    joint_keys: dict[tuple[str, ...], int] = {(): CLUSTER_KEY}

    def key_of(*nested_groups: Group) -> int:
        """Return the topology key whose domains are the intersections of the domains of some groups."""
        labels = tuple(key for group in nested_groups for key in group.topology_keys)
        if labels not in joint_keys:
            joint_keys[labels] = keys.number(joint_domains(cluster, *nested_groups))
        return joint_keys[labels]

    for root in roots.values():
        leaves = []
        # Each group of the tree with a topology constraint gets a counter: its key, and the classes below it.
        colocated: dict[int, tuple[int, list[int]]] = {}
        for group in leaves_of(root):
            if classes := list(dict.fromkeys(class_of[pod] for pod in group.pending if pod in class_of)):
                # The group and those of its ancestors that require one topology domain.
                confining = [each for each in (group, *ancestors_of(cluster, group)) if each.topology_keys]
                masks = [nodes_in_domains(cluster, problem.state, each) for each in confining]
                leaves.append(
                    Leaf(classes, key_of(*confining), np.logical_and.reduce(masks) if masks else None)
                )
                for each in confining:
                    _, classes_below = colocated.setdefault(each.index, (key_of(each), []))
                    classes_below.extend(classes)
        if not leaves:
            continue
        size = sum(problem.classes[c].size for leaf in leaves for c in leaf.classes)
        is_tree = isinstance(root, Composite)
        quorum = size if is_tree else max(root.quorum - len(root.running), 1)
        result.gangs.append(
            Gang(quorum, leaves, key_of(root), blocked=bool(root.waiting_reason), is_tree=is_tree)
        )
        result.running_members.update(victim_of[pod] for pod in root.running if pod in victim_of)
        no_nodes = np.zeros(0, dtype=np.int64)
        for key, classes in colocated.values():
            result.counters.append(
                DomainCounter(
                    Rule.COLOCATION,
                    key,
                    limit=0,
                    carriers=(),
                    matching=classes,
                    nodes_of_fixed_pods=no_nodes,
                    necessary=False,  # bounds take the domains of gangs from `Gang.key` instead
                )
            )
    return result
