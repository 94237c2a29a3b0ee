"""Covering rows of the aggregate relaxation: the nodes in use must have enough capacity for the pods.

A pod's *region* is the set of nodes on which it can end. The pod is *confined* to every node set that
contains its region. For each dimension, each node set S and each rounding unit a:

    Σ_{n in S} ⌊supply(n) / a⌋·used(n) >= Σ_{pods confined to S} ⌊demand / a⌋

With a = 1, this compares total capacity with total demand. With the size of a large pod as the unit, it
counts how many such pods fit on each node. The rows need no variable per class and node.

A *dimension* is a resource or another countable capacity (`dimensions`). A *class* is a set of equivalent
pods, and a *victim class* is a set of equivalent running pods on one node.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ....encoders.moves import movable_by_class
from ....framework.rules.node_domains import has_domain_per_node
from ....framework.rules.spread import hard_constraints
from ....runtime.checkpoints import with_checkpoints
from ....solver.arrays.model import MaskTable
from .spread import spread_floors

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ....encoders.problem import Problem
    from ....framework.definitions.arrays import Bools, Ints
    from .dimensions import Dimension
    from .variables import Variables

# For each dimension, the node sets S are the union of all regions, and this many regions with the most pods.
_MAX_SETS: Final = 40
# Rounded rows for each dimension and set, and the request sizes that are considered as their units.
_MAX_UNITS: Final = 3
_CANDIDATE_UNITS: Final = 64


class _RunningPods(NamedTuple):
    """A number of movable pods that end in a region.

    They come from the victim classes `victims`, and each is counted with the smallest usage among those.

    `pods` can be negative, so that no pod counts twice. If 6 pods may end anywhere, but topology spread keeps
    2 of them in zone A, the entries are (anywhere, 6), (zone A, 2) and (anywhere, -2).
    """

    region: Bools
    victims: list[int]
    pods: int


class Coverage:
    """Adds covering rows for groups of pods that share a region.

    The first groups are the classes with pending pods, and the others are running pods that may move.

    Parameters
    ----------
    within_domains : bool
        Whether to assume that pods with topology spread stay in their domains. That is realistic, but the
        rows may then exclude valid plans, so they give no bound.
    """

    def __init__(self, problem: Problem, variables: Variables, *, within_domains: bool = False) -> None:
        self._variables = variables
        regions = MaskTable()
        self._pending_classes = np.flatnonzero(variables.max_placed)
        running = list(_running_groups(problem, variables.existing, within_domains=within_domains))
        masks = [problem.classes[c].mask for c in self._pending_classes.tolist()]
        masks += [group.region for group in running]
        distinct = {id(mask): mask for mask in masks}
        number = {key: regions.index_of(mask) for key, mask in with_checkpoints(distinct.items())}
        self._region_of_group = np.array([number[id(mask)] for mask in masks], dtype=np.int64)
        # The nodes of each region, as a mask and as packed bits.
        self._mask_of_region = np.array(regions.masks, dtype=np.bool_).reshape(-1, problem.cluster.n_nodes)
        self._mask_of_region &= variables.copies > 0
        self._bits_of_region = np.packbits(self._mask_of_region, axis=1)
        # The victim classes of all running groups in one array, and where each group starts in it.
        self._victims = np.array([victim for group in running for victim in group.victims], dtype=np.int64)
        self._first_victim = np.cumsum([0, *(len(group.victims) for group in running)])[:-1]
        running_pods = [group.pods for group in running]
        self._n_pods_of_group = np.append(variables.max_placed[self._pending_classes], running_pods).astype(
            int
        )

    def add_rows(self, dimension: Dimension) -> None:
        """Add a dimension's rows."""
        variables = self._variables
        # The smallest usage among the victim classes of each running group.
        # `dimension.usage` is by victim class, and `dimension.demand` by class.
        usage = np.minimum.reduceat(dimension.usage[self._victims], self._first_victim)
        amounts = np.append(dimension.demand[self._pending_classes], usage)
        groups = np.flatnonzero(amounts)  # those that consume this dimension
        regions, position = np.unique(self._region_of_group[groups], return_inverse=True)
        bits = self._bits_of_region[regions]
        for nodes in with_checkpoints(self._node_sets(groups)):
            confined = groups[np.asarray(~(bits & ~np.packbits(nodes)).any(axis=1))[position]]
            is_pending = confined < len(self._pending_classes)
            supply = dimension.supply * nodes
            for unit in (
                1,
                *_rounding_units(supply[nodes], amounts[confined], self._n_pods_of_group[confined]),
            ):
                demand = amounts[confined] // unit
                # The solver decides how many pending pods are placed, but every running pod needs capacity.
                running_demand = int(demand[~is_pending] @ self._n_pods_of_group[confined[~is_pending]])
                load = variables.placed_terms(self._pending_classes[confined[is_pending]], demand[is_pending])
                load.constant = running_demand
                variables.add_covering_row(load, supply // unit)

    def _node_sets(self, groups: Ints) -> list[Bools]:
        """Return the union of some groups' regions, and the regions with the most pods."""
        pods = np.bincount(
            self._region_of_group[groups], weights=np.maximum(self._n_pods_of_group[groups], 0)
        )
        regions = np.flatnonzero(pods)
        masks = self._mask_of_region[regions[np.argsort(-pods[regions], kind="stable")]]
        sets = np.vstack((masks.any(axis=0), masks[:_MAX_SETS]))
        return list({nodes.tobytes(): nodes for nodes in sets}.values())


def _running_groups(problem: Problem, existing: Bools, *, within_domains: bool) -> Iterator[_RunningPods]:
    """Yield the movable pods by region. Topology spread confines some of a class's pods to each domain."""
    cluster, new_nodes = problem.cluster, np.flatnonzero(~existing)
    floors = {} if within_domains else spread_floors(problem, existing)
    for index, victims in movable_by_class(problem).items():
        cls = problem.classes[index]
        region = cls.mask.copy()
        # A pod may stay, even on a node that now rejects it.
        region[[victim.node for victim in victims]] = True
        keys = [c.topology_key for c in hard_constraints(cluster, cls.pod)]
        keys = [key for key in keys if not has_domain_per_node(cluster, key, new_nodes)]
        # `within_domains` only guides a proposal, so one topology key is enough if there are several.
        domains = cluster.domains(keys[0]).ids if keys and within_domains else None
        by_domain: dict[int, Bools] = {}
        for victim in victims:
            nodes = region
            if domains is not None:
                if (own_domain := int(domains[victim.node])) not in by_domain:
                    by_domain[own_domain] = region & (domains == own_domain)
                nodes = by_domain[own_domain]
            yield _RunningPods(nodes, [victim.index], victim.size)
        # Transfer the pods that a domain must hold from the whole region, counted above, to that domain.
        indices = [victim.index for victim in victims]
        for domain, pods in floors.get(index, ()):
            yield _RunningPods(region & domain, indices, pods)
            yield _RunningPods(region, indices, -pods)


def _rounding_units(supply: Ints, demand: Ints, pods: Ints) -> list[int]:
    """Return the rounding units that tighten a node set's row most: they give the highest demand per supply.

    `supply` is by node. `demand` and `pods` are by group: the demand of one pod, and the number of pods.
    """
    sizes = np.unique(demand[demand > 1])[::-1]
    supplies, nodes = np.unique(supply, return_counts=True)

    def utilisation(unit: int) -> float:
        return float((demand // unit) @ pods) / max(float((supplies // unit) @ nodes), 1)

    candidates = {unit: utilisation(unit) for unit in sizes[:: 1 + len(sizes) // _CANDIDATE_UNITS].tolist()}
    unrounded = utilisation(1)
    ranked = sorted(candidates, key=candidates.__getitem__, reverse=True)[:_MAX_UNITS]
    return [unit for unit in ranked if candidates[unit] > unrounded]
