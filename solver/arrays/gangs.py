"""The gangs of the array model: sets of pods that are placed or evicted together.

A gang comes from a pending pod group, a tree of pod groups, or a running group that is evicted whole. A `key`
is the number of a partition of the nodes into topology domains (`counters.TopologyKeys`).
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

import numpy as np

from ...framework.rules.composites import ancestors_of, leaves_of, tree_of
from ...framework.rules.groups import groups
from ...framework.workload.composite_rules import joint_domains, nodes_in_domains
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


def build_gangs(problem: Problem, keys: TopologyKeys) -> Gangs:
    """Return the gangs of a round. Classes are numbered as in the array model."""
    cluster = problem.cluster
    offset = len(problem.classes)  # the number of the first victim class
    result = Gangs()
    for victims in problem.eviction_units.values():  # the running groups that are evicted whole
        result.gangs.append(Gang(sum(v.size for v in victims), [Leaf([offset + v.index for v in victims])]))
    # Take the root of each group that has a rule to enforce: a quorum or topology, a parent, a reason to
    # wait, or eviction as a whole.
    trees = (
        tree_of(cluster, g) or g
        for g in groups(cluster)
        if g.is_constrained or g.parent or g.waiting_reason or g.evicted_together
    )
    roots = {root.index: root for root in trees if root.pending}
    if not roots:
        return result
    class_of = {pod: cls.index for cls in problem.classes for pod in cls.pods}
    victim_of = {pod: offset + v.index for v in problem.victims for pod in v.pods}
    joint_keys: dict[tuple[str, ...], int] = {(): CLUSTER_KEY}

    def key_of(*levels: Group) -> int:
        """Return the topology key whose domains intersect those of all these groups."""
        labels = tuple(key for level in levels for key in level.topology_keys)
        if labels not in joint_keys:
            joint_keys[labels] = keys.number(joint_domains(cluster, *levels))
        return joint_keys[labels]

    for root in roots.values():
        leaves = []
        colocated: dict[int, tuple[int, list[int]]] = {}  # group -> its key, and the classes below it
        for group in leaves_of(root):
            if classes := list(dict.fromkeys(class_of[pod] for pod in group.pending if pod in class_of)):
                # The group and those of its ancestors that require one topology domain.
                levels = [level for level in (group, *ancestors_of(cluster, group)) if level.topology_keys]
                masks = [nodes_in_domains(cluster, problem.state, level) for level in levels]
                leaves.append(Leaf(classes, key_of(*levels), np.logical_and.reduce(masks) if masks else None))
                for level in levels:
                    _, classes_below = colocated.setdefault(level.index, (key_of(level), []))
                    classes_below.extend(classes)
        if not leaves:
            continue
        size = sum(problem.classes[c].size for leaf in leaves for c in leaf.classes)
        is_tree = next(leaves_of(root)) is not root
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
                    necessary=False,
                )
            )
    return result
