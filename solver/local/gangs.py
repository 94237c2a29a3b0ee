"""Turn pod groups, trees of groups and groups that are evicted whole into gangs of items."""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ...framework.measures.composite_rules import joint_domains, nodes_in_domains
from ...framework.rules.composites import above, leaves_of, tree_of
from ...framework.rules.groups import groups
from .items import Gang
from .ties import Colocation

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ...encoders.problem import Problem
    from ...framework.rules.groups import Group
    from ...framework.vocabulary.arrays import Bools
    from .items import Item, Region


def add_gangs(problem: Problem, items: Mapping[int, Item], region: Callable[[Bools], Region]) -> None:
    """Give the items their gangs. A tree is one gang that is placed completely or not at all."""
    cluster, gangs = problem.cluster, []
    for victims in problem.units.values():
        members = [items[pod] for v in victims for pod in v.pods]
        gangs.append(Gang(len(members), [], members))
    roots = [
        tree_of(cluster, g) or g for g in groups(cluster) if g.constrained or g.parent or g.waits or g.unit
    ]
    for root in {root.index: root for root in roots}.values():
        if any(pod in items for pod in root.pending):
            gangs.append(_gang(problem, root, items, region))
            for pod in items.keys() & root.running:
                items[pod].pinned = True
    for gang in gangs:
        gang.members.sort(key=lambda item: -item.size)
        pinned = any(item.pinned for item in gang.members)
        for item in gang.members:
            item.gang, item.pinned = gang, pinned


def _gang(
    problem: Problem, root: Group, items: Mapping[int, Item], region: Callable[[Bools], Region]
) -> Gang:
    cluster, gang = problem.cluster, Gang(root.quorum - len(root.running), [])
    usable = np.zeros(cluster.n_nodes, dtype=np.bool_)
    inner: dict[int, Colocation] = {}
    for leaf in leaves_of(root):
        members, levels = [items[pod] for pod in leaf.pending if pod in items], (leaf, *above(cluster, leaf))
        allowed = np.logical_and.reduce([nodes_in_domains(cluster, problem.state, level) for level in levels])
        for item in members:
            mask = np.frombuffer(item.region.has, dtype=np.bool_) & allowed
            item.region = region(mask)
            item.pinned |= bool(root.waits) or not item.region.nodes
            usable |= mask
        gang.members += members
        if leaf is not root and members:
            gang.quorum = len(gang.members)
            gang.leaves.append((members, joint_domains(cluster, *levels).tolist()))
            for level in (level for level in levels if level.topology_keys and level.index != root.index):
                tie = inner.setdefault(level.index, Colocation(joint_domains(cluster, level).tolist()))
                for item in members:
                    item.join(tie)
    labels = joint_domains(cluster, root)
    gang.regions = [region(usable & (labels == label)) for label in np.unique(labels[usable])]
    gang.region_of = {n: each for each in gang.regions for n in each.nodes}
    return gang
