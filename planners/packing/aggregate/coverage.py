"""Covering rows: the nodes in use of a set must supply the pods that are confined to that set.

For each dimension, each set S and each unit a:

    Σ_{n in S} ⌊supply(n) / a⌋·used(n) >= Σ_{pods confined to S} ⌊demand / a⌋

A unit above 1 counts the large pods that fit on each node. The rows need no variable per class and node.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import numpy as np

from ....encoders.moves import movable_by_class
from ....framework.rules.spread import hard_constraints
from ....models.checkpoints import checked
from ....models.kubernetes.node import HOSTNAME
from ....solver.arrays.model import Regions
from .spread import spread_floors

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ....encoders.problem import Problem
    from ....framework.definitions.arrays import Bools, Ints
    from .dimensions import Dimension
    from .variables import Variables

# Node sets for each dimension, besides their union: those with the most pods.
_MAX_SETS: Final = 40
# Rounded rows for each dimension and set, and the request sizes that are considered as their units.
_MAX_UNITS: Final = 3
_CANDIDATE_UNITS: Final = 64


class Coverage:
    """The groups of pods that must be placed, each with the nodes on which it can end.

    Parameters
    ----------
    within_domains : bool
        Whether to assume that pods with topology spread stay in their domains. That is realistic, but the
        rows are then no relaxation.
    """

    def __init__(self, problem: Problem, variables: Variables, *, within_domains: bool = False) -> None:
        self._variables, regions = variables, Regions()
        self._pending = np.flatnonzero(variables.max_placed)
        running = list(_running_groups(problem, variables.existing, within_domains=within_domains))
        masks = [*(problem.classes[c].mask for c in self._pending.tolist()), *(group[0] for group in running)]
        self._region = np.array([regions.number(mask) for mask in checked(masks)], dtype=np.int64)
        self._masks = np.array(regions.masks, dtype=np.bool_).reshape(-1, problem.cluster.n_nodes)
        self._masks &= variables.copies > 0
        self._bits = np.packbits(self._masks, axis=1)
        self._victims = np.array([victim for group in running for victim in group[1]], dtype=np.int64)
        self._first_victim = np.cumsum([0, *(len(group[1]) for group in running)])[:-1]
        self._pods = np.append(variables.max_placed[self._pending], [group[2] for group in running]).astype(
            int
        )

    def add_rows(self, dimension: Dimension) -> None:
        """Add a dimension's rows."""
        variables = self._variables
        usage = np.minimum.reduceat(dimension.usage[self._victims], self._first_victim)
        amounts = np.append(dimension.demand[self._pending], usage)
        groups = np.flatnonzero(amounts)
        for nodes in checked(self._node_sets(groups)):
            confined = groups[~(self._bits[self._region[groups]] & ~np.packbits(nodes)).any(axis=1)]
            is_pending, supply = confined < len(self._pending), dimension.supply * nodes
            for unit in 1, *_rounding_units(supply[nodes], amounts[confined], self._pods[confined]):
                demand = amounts[confined] // unit
                running = int(demand[~is_pending] @ self._pods[confined[~is_pending]])
                placed = variables.placed_terms(self._pending[confined[is_pending]], demand[is_pending])
                placed.constant = running
                variables.require(placed, supply // unit)

    def _node_sets(self, groups: Ints) -> list[Bools]:
        """Return the union of some groups' regions, and the regions with the most pods."""
        pods = np.bincount(self._region[groups], np.maximum(self._pods[groups], 0))
        regions = np.flatnonzero(pods)
        masks = self._masks[regions[np.argsort(-pods[regions], kind="stable")]]
        sets = np.vstack((masks.any(axis=0), masks[:_MAX_SETS]))
        return list({nodes.tobytes(): nodes for nodes in sets}.values())


def _running_groups(
    problem: Problem, existing: Bools, *, within_domains: bool
) -> Iterator[tuple[Bools, list[int], int]]:
    """Yield a region, some victims, and a number of pods, each of which consumes as much as one of them."""
    cluster = problem.cluster
    floors = {} if within_domains else spread_floors(problem, existing)
    for index, victims in movable_by_class(problem).items():
        cls = problem.classes[index]
        region = cls.mask.copy()
        region[[victim.node for victim in victims]] = True
        keys = [c.topology_key for c in hard_constraints(cluster, cls.pod) if c.topology_key != HOSTNAME]
        domains = cluster.domains(keys[0]).ids if keys and within_domains else None
        for victim in victims:
            nodes = region if domains is None else region & (domains == domains[victim.node])
            yield nodes, [victim.index], victim.size
        for domain, pods in floors.get(index, ()):
            yield region & domain, [victim.index for victim in victims], pods
            yield region, [victim.index for victim in victims], -pods  # they are counted above


def _rounding_units(supply: Ints, demand: Ints, pods: Ints) -> list[int]:
    """Return the request sizes for which rounding down raises the utilisation of some nodes most."""
    sizes = np.unique(demand[demand > 1])[::-1]
    supplies, nodes = np.unique(supply, return_counts=True)

    def utilisation(unit: int) -> float:
        return float((demand // unit) @ pods) / max(float((supplies // unit) @ nodes), 1)

    candidates = {unit: utilisation(unit) for unit in sizes[:: 1 + len(sizes) // _CANDIDATE_UNITS].tolist()}
    unrounded = utilisation(1)
    ranked = sorted(candidates, key=candidates.__getitem__, reverse=True)[:_MAX_UNITS]
    return [unit for unit in ranked if candidates[unit] > unrounded]
