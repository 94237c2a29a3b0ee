"""A bound of the price from sums: nodes that are alike are one kind, and share what they have.

With whole numbers x_k of nodes of a kind k and z_ck of pods of class c on them:

    Σ_c request_r(c)·z_ck <= free_r(k)·x_k        for each kind and resource, and pod slots
    Σ_c ⌊request_r(c) / a⌋·z_ck <= Σ_n ⌊free_r(n) / a⌋·x_k    over its nodes n, for large requests a
    z_ck <= most(c, k)·x_k
    Σ_{c in E} z_ck <= nodes(E, k)·x_k            for classes E that share a host port or anti-affinity

The nodes of the cluster that take the same classes are one node together. Each row is a sum of valid rows
of single nodes, so the bound holds for every plan. Spread, affinity and groups are left out, as is the choice
among the offers of a kind.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Final

import numpy as np
from ortools.sat.python import cp_model

from ....encoders.linear import add_at_most
from ....encoders.terms import Goal, Terms
from ....framework.definitions import names
from ....framework.rules.groups import group_of
from ....models import tiers
from ....solver.arrays.capacities import capacities_of
from ....solver.backends.lexicographic import LexicographicResult, solve_lexicographic
from ....solver.backends.sparse_rows import rows_of
from ....solver.bounds.integer_program import IntegerProgram, Minimum, Row
from ....solver.bounds.lp_relaxation import linear
from ....solver.deadline import Deadline
from ...packing.exclusion import exclusive_classes
from ...packing.priced_model import NODES
from .master import PRICE
from .pools import node_pools

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Sequence

    from ....encoders.problem import PodClass, Problem
    from ....framework.definitions.arrays import Bools, Ints
    from .order import Limits
    from .sample import Sample
    from .trial import Counts, Market


# Pairs of a class and a kind of existing node beyond which nodes are gathered by pool.
_MOST_PAIRS: Final = 4_000
# Request sizes that get a rounded row, for each kind and resource.
_MOST_SIZES: Final = 4
# Time that the linear bound of the price gets even after the deadline.
_LP_SECONDS: Final = 3.0


@dataclass
class Kind:
    """Nodes that are alike for all pods that wait, or nodes of the cluster taken together.

    Attributes
    ----------
    offers : list of int
        Which they are; empty for the cluster's.
    room, takes : int array
        Free amount of each resource; most pods of each class.
    most : int
        How many can be bought.
    existing : list of int
        The cluster's nodes of this kind.
    """

    offers: list[int]
    price: int
    capacity: Ints
    slots: int
    takes: Ints
    most: int
    existing: list[int] = field(default_factory=list)


def amounts(problem: Problem) -> tuple[Ints, Ints]:
    """Return the free capacity (D, N) and the demand of each class (C, D), pod slots aside."""
    if not problem.fits_in_64_bits:
        asked = [[0 if r in c.served else n for r, n in enumerate(c.request)] for c in problem.classes]
        return np.maximum(problem.most_free, 0), np.array(asked, dtype=object)
    capacities = capacities_of(problem)
    free = np.maximum(capacities.free, 0)
    for v in problem.victims:
        free[:, v.node] += capacities.release[v.index] * v.size
    return free - free % np.gcd.reduce(capacities.demand, axis=0)[:, None], capacities.demand


def kinds_of(sample: Sample, market: Market, most: Counts) -> list[Kind]:
    """Gather offers by capacity, price and classes; existing nodes by their classes, or else by pool."""
    problem, (free, _) = sample.problem, amounts(sample.problem)
    found: dict[Hashable, Kind] = {}
    takes = sample.takes(sample.nodes)
    for k, (node, n, offer) in enumerate(zip(sample.nodes, most, market.catalogue.offers, strict=True)):
        capacity, slots = free[:, node], max(0, int(problem.slots_now[node]))
        if n and takes[:, k].any():
            key = (offer.price, tuple(capacity.tolist()), slots, takes[:, k].tobytes())
            kind = found.setdefault(key, Kind([], offer.price, capacity, slots, takes[:, k], 0))
            kind.most += n
            kind.offers.append(k)
    takes = sample.takes(sample.here)
    keys: list[Hashable] = [(column > 0).tobytes() for column in takes.T]
    if len(set(keys)) * len(takes) > _MOST_PAIRS:
        keys = node_pools(problem)[sample.here].tolist()
    for k, node in enumerate(sample.here):
        capacity, slots = free[:, node], max(0, int(problem.most_slots[node]))
        kind = found.setdefault(keys[k], Kind([], 0, 0 * capacity, 0, 0 * takes[:, k], 1))
        kind.capacity, kind.slots, kind.takes = (
            kind.capacity + capacity,
            kind.slots + slots,
            kind.takes + takes[:, k],
        )
        kind.existing.append(node)
    return list(found.values())


def without_dominated(kinds: Sequence[Kind], sizes: Ints) -> list[Kind]:
    """Leave out what is to be bought and is no better in anything than another kind that costs no more.

    Only a kind of which there can be one for each pod makes another one useless.

    Parameters
    ----------
    sizes : int array (C,)
        Pods of each class.
    """
    kept: list[Kind] = []
    for kind in sorted(kinds, key=lambda kind: (kind.price, -int(kind.takes.sum()), -kind.slots)):
        better = (
            other.offers
            and other.most >= sizes[other.takes > 0].sum()
            and other.slots >= kind.slots
            and bool((other.takes >= kind.takes).all())
            and bool((other.capacity >= kind.capacity).all())
            for other in kept
        )
        if not kind.offers or not any(better):
            kept.append(kind)
    return kept


def _contested(sample: Sample) -> Iterator[tuple[frozenset[int], Bools]]:
    """Yield sets of classes that exclude each other and may run out of nodes, with their feasible nodes."""
    takes = sample.takes(sample.here) > 0
    for classes, _, keyed in exclusive_classes(sample.problem):
        indices = [cls.index for cls in classes if sample.placeable[cls.index]]
        nodes = np.zeros_like(keyed)
        nodes[sample.here] = takes[indices].any(axis=0)
        pods = sum(len(sample.placeable[c]) for c in indices)
        if len(indices) > 1 and keyed.all() and pods > takes[indices].sum(axis=1).min():
            yield frozenset(indices), nodes


def _stranding(requests: Sequence[int], counts: Sequence[int], free: Ints) -> list[int]:
    """Return the request sizes that strand a tenth of some nodes' capacity, and for which pods abound."""
    total, pods = int(free.sum()), list(zip(requests, counts, strict=True))
    return [
        size
        for size in sorted(set(requests) - {0}, reverse=True)
        if 10 * int((free % size).sum()) > total
        and sum(amount // size * count for amount, count in pods) > int((free // size).sum())
    ][:_MOST_SIZES]


class Sums:
    """The model of kinds."""

    def __init__(self, sample: Sample, market: Market, kinds: Sequence[Kind], budget: int | None) -> None:
        self._market = market
        free, asked = amounts(sample.problem)
        demand = asked.tolist()
        contested = list(_contested(sample))
        equivalent: dict[Hashable, list[PodClass]] = {}
        for cls in (c for c in sample.problem.classes if sample.placeable[c.index]):
            usable = tuple(bool(kind.takes[cls.index]) for kind in kinds)
            # Merging would hide that a class needs a new node for each further pod.
            existing = sum(kind.takes[cls.index] for kind in kinds if not kind.offers)
            single = cls.size > existing + 1 and all(k.takes[cls.index] <= 1 for k in kinds if k.offers)
            apart = cls.index if single or len(demand) * len(kinds) <= _MOST_PAIRS else None
            sets = tuple(cls.index in indices for indices, _ in contested)
            key = (apart, sets, cls.priority, cls.bounded, usable, *demand[cls.index])
            equivalent.setdefault(key, []).append(cls)
        merged = list(equivalent.values())
        self._classes = [
            replace(each[0], pods=tuple(i for c in each for i in sample.placeable[c.index]))
            for each in merged
        ]
        self._demand = [demand[cls.index] for cls in self._classes]
        groups = (group_of(sample.problem.cluster, cls.pod) for cls in self._classes)
        self._colocated = [c for c, group in enumerate(groups) if group and group.topology_keys]
        self._kinds = kinds = [
            replace(kind, takes=np.array([sum(kind.takes[c.index] for c in each) for each in merged]))
            for kind in kinds
        ]
        self.model = cp_model.CpModel()
        self.bought = [self.model.new_int_var(0, kind.most, f"x[{k}]") for k, kind in enumerate(kinds)]
        self._on = {
            (c, k): self.model.new_int_var(0, self._most(c, k), f"z[{c},{k}]")
            for k, kind in enumerate(kinds)
            for c in range(len(self._classes))
            if kind.takes[c]
        }
        self._bounded = {cls.index for cls in sample.problem.asking(names.NODE_RESOURCES_FIT, self._classes)}
        for k, kind in enumerate(kinds):
            self._add_capacities(k, kind, kind.capacity[:, None] if kind.offers else free[:, kind.existing])
        for indices, nodes in contested:
            self._one_per_node(indices, nodes)
        placed = [self._placed(c) for c in range(len(self._classes))]
        for cls, terms in zip(self._classes, placed, strict=True):
            self.model.add(terms.expression() <= cls.size)
        price = Terms()
        for variable, kind in zip(self.bought, kinds, strict=True):
            price.add(variable, kind.most, kind.price)
        if budget is not None:
            self.model.add(price.expression() <= budget)
        self.price = Goal(PRICE, "min", price, 0, price.high)
        number = Terms()
        for variable, kind in zip(self.bought, kinds, strict=True):
            if kind.offers:
                number.add(variable, kind.most)
        self.nodes = Goal(NODES, "min", number, 0, number.high)
        self.levels = []
        for level in market.levels:
            total = Terms()
            for cls, terms in zip(self._classes, placed, strict=True):
                if cls.priority == level:
                    total.extend(terms)
            most = sum(cls.size for cls in self._classes if cls.priority == level)
            self.levels.append(Goal(tiers.scheduled(level), "max", total, 0, min(most, total.high)))

    def _most(self, c: int, k: int) -> int:
        return min(self._classes[c].size, int(self._kinds[k].takes[c]) * self._kinds[k].most)

    def _placed(self, c: int) -> Terms:
        found = Terms()
        for k in range(len(self._kinds)):
            if (c, k) in self._on:
                found.add(self._on[c, k], self._most(c, k))
        return found

    def _add_capacities(self, k: int, kind: Kind, by_node: Ints) -> None:
        """Add the rows of a kind; `by_node` (D, nodes) is the free capacity that it sums."""
        x = self.bought[k]
        here = [(c, cls) for c, cls in enumerate(self._classes) if (c, k) in self._on]
        bounded = [(c, cls) for c, cls in here if cls.index in self._bounded]
        columns = [*(self._on[c, k] for c, _ in bounded), x]
        uppers = [*(self._most(c, k) for c, _ in bounded), kind.most]
        for r, free in enumerate(kind.capacity.tolist()):
            asked = [self._demand[c][r] for c, _ in bounded]
            if any(asked):
                add_at_most(self.model, [*asked, -int(free)], columns, uppers, 0, name=f"room[{k},{r}]")
            for size in _stranding(asked, uppers[:-1], by_node[r]):
                units = [*(amount // size for amount in asked), -int((by_node[r] // size).sum())]
                add_at_most(self.model, units, columns, uppers, 0)
        add_at_most(self.model, [1] * len(bounded) + [-kind.slots], columns, uppers, 0)
        for c, _ in here:
            self.model.add(self._on[c, k] <= int(kind.takes[c]) * x)

    def _one_per_node(self, indices: frozenset[int], nodes: Bools) -> None:
        members = [c for c, cls in enumerate(self._classes) if cls.index in indices]
        for k, kind in enumerate(self._kinds):
            if placed := [self._on[c, k] for c in members if (c, k) in self._on]:
                count = 1 if kind.offers else int(nodes[kind.existing].sum())
                self.model.add(sum(placed) <= count * self.bought[k])

    def bounds(self, placed: Counts, until: Deadline) -> LexicographicResult:
        """Bound the placed pods of each level, and the price of placing that many.

        The linear relaxation comes first, and CP-SAT follows.
        """
        goals: list[Goal] = []
        for goal, n, most in zip(self.levels, placed, self._market.most, strict=True):
            if n == most and not goals:  # holding a lower level would cut off plans that place more above
                self.model.add(goal.terms.expression() >= n)
            else:
                goals.append(goal)
        relaxed = self._linear(goals, until)
        found = solve_lexicographic(self.model, [*goals, self.price, self.nodes], self._market.options, until)
        if PRICE not in found.bounds:  # its solution may buy any number of nodes
            return replace(relaxed, interrupted=found.interrupted)
        if PRICE in relaxed.bounds and all(found.bounds[g.name] == relaxed.bounds[g.name] for g in goals):
            found.bounds[PRICE] = max(found.bounds[PRICE], relaxed.bounds[PRICE])
            if relaxed.solution and relaxed.value(self.price) < found.value(self.price):
                found.solution = relaxed.solution
        return found

    def _linear(self, goals: Sequence[Goal], until: Deadline) -> LexicographicResult:
        """Solve the linear relaxation level by level, unless all pods fit; its solution is rounded up."""
        program, found = IntegerProgram.of(linear(rows_of(self.model))), LexicographicResult()

        def cost(goal: Goal) -> Counter[int]:
            terms, sign = goal.terms, 1 if goal.sense == "min" else -1
            return Counter(
                {v.index: sign * c for v, c in zip(terms.variables, terms.coefficients, strict=True)}
            )

        def cheapest() -> Minimum | None:
            fixed = [Row(cost(goal), -found.bounds[goal.name]) for goal in goals]
            return program.minimise(cost(self.price), fixed, max(until, Deadline.after(_LP_SECONDS)))

        found.bounds = {goal.name: goal.high for goal in goals}
        if (least := cheapest()) is None or least.values is None:
            for k, goal in enumerate(goals):
                fixed = [Row(cost(above), -found.bounds[above.name]) for above in goals[:k]]
                if (most := program.minimise(cost(goal), fixed, until)) is not None:
                    found.bounds[goal.name] = min(goal.high, -most.bound)
            least = cheapest() if goals else None
        if least is not None:
            found.bounds[PRICE] = max(least.bound, 0)
            found.solution = (
                None if least.values is None else np.ceil(least.values - 1e-6).astype(int).tolist()
            )
        return found

    def bound_price(self, placed: Counts, until: Deadline) -> int:
        """Bound the price of placing at least so many pods of each level."""
        for goal, n in zip(self.levels, placed, strict=True):
            self.model.add(goal.terms.expression() >= n)
        floor = self._linear((), until).bounds.get(PRICE, 0)
        found = solve_lexicographic(self.model, [self.price], self._market.options, until)
        return max(floor, found.bounds.get(PRICE, 0))

    def purchase(self, found: LexicographicResult, least: Counts, limits: Limits) -> Counts:
        """Return the purchase of a solution.

        The nodes of a kind are spread evenly over its offers, unless they take gangs that need one domain.
        """
        counts = least
        for kind, variable in zip(self._kinds, self.bought, strict=True):
            choices = [[k] for k in kind.offers] if kind.takes[self._colocated].any() else [kind.offers]
            wanted = 0 if found.solution is None else found.solution[variable.index]
            for _ in range(wanted - sum(least[k] for k in kind.offers)):
                more = (limits.one_more(offers, counts) for offers in choices)
                counts = next((each for each in more if each != counts), counts)
        return counts
