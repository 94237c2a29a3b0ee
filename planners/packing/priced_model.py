"""The choice of nodes as an array model, so that the engines of `solve` can search and bound it.

A node that is not used holds a *placeholder*: a pending pod that takes its whole capacity, and whose absence
costs the node's price. A move is an eviction, and a row requires a replacement for each evicted pod.

The *base model* is the array model of the problem, which has N nodes. The priced model has N' nodes, since it
may hold several copies of a node that can be bought. `OUT` as a node means that a pod is absent.

An *array model* (`solver.arrays.model`) is the input of the solver's *engines*: local search and the node
relaxation. It numbers *classes* of equivalent pods, first the pending ones and then the *victims*, the
running pods that may be evicted. Its *items* are the single pods, in the same order. A *tier* is one term of
the lexicographic objective, and a *counter* represents one spread, affinity or port constraint.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, field, replace
from functools import cached_property
from math import gcd
from typing import TYPE_CHECKING, Final

import numpy as np

from ...encoders.moves import movable_by_class
from ...framework.rules.spread import SpreadConstraint
from ...models import tiers
from ...solver.arrays.costs import Costs, move_costs
from ...solver.arrays.counters import Rule, TopologyKeys
from ...solver.arrays.gangs import Gangs
from ...solver.arrays.model import OUT, Assignment, Regions, build_model

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence

    from ...encoders.problem import PodClass, Problem
    from ...framework.definitions.arrays import Bools, Ints
    from ...solver.arrays.costs import Cost
    from ...solver.arrays.counters import DomainCounter
    from ...solver.arrays.model import ArrayModel

NEW_NODES_TIER: Final = "nodes"
"""The tier that counts new nodes. The tier "pack" counts all nodes in use."""

# The engines' tolerances suit costs up to about this; finer prices are rounded down.
_PRICE_STEPS: Final = 2_000
# Amounts must be exact as floats.
_MAX_AMOUNT: Final = 2**52

Limit = tuple["Mapping[int, int]", int]
"""Weights by node of the problem, and the most that the nodes in use may weigh together."""


@dataclass(frozen=True, kw_only=True)
class OptionalNodes:
    """Which nodes may be left unused, and at what gain.

    Attributes
    ----------
    names : sequence of str
        The tiers: any of `scheduled[...]`, `price`, one that counts nodes, and `moves`.
    nodes : int64[N']
        The problem's node behind each node of the model. Without `twins`, these are all nodes in order.
    kept : bool[N']
        Nodes that are in use in every plan.
    prices : int64[N]
        The price of each node of the problem.
    twins : mapping
        For each node that exists only if it is bought, a second node of the problem from the same template.
        Comparing the two shows which topology domains all copies share, and which are per node.
    limits : sequence of Limit
        The user's limits on the nodes in use.
    """

    names: Sequence[str]
    nodes: Ints
    always_in_use: Bools
    prices: Ints
    twins: Mapping[int, int] = field(default_factory=dict)
    limits: Sequence[Limit] = ()


def has_array_model(problem: Problem) -> bool:
    """Whether the amounts of a problem suit the engines."""
    if not (problem.fits_in_64_bits and problem.classes and problem.cluster.n_nodes):
        return False
    model = base_model(problem)
    return bool(max(model.capacity.max(initial=0), model.demand.max(initial=0)) < _MAX_AMOUNT)


def base_model(problem: Problem) -> ArrayModel:
    """Return the model of a problem as it is, without costs."""
    # With moves, the rules for gangs and shared devices are left to the filters.
    has_no_moves = problem.mobility is None
    return problem.memo(
        "priced base", lambda: build_model(problem, move_costs(problem), groups_and_shares=has_no_moves)
    )


class PricedModel:
    """The array model of a choice of nodes. Its classes are the pods, the placeholders, and the victims.

    Attributes
    ----------
    groups : list of int64[K]
        The nodes of each placeholder class.
    price_unit : int
        The price that one unit of cost represents.
    model : ArrayModel
    """

    def __init__(self, problem: Problem, choice: OptionalNodes) -> None:
        self.problem = problem
        self.choice = choice
        self._base = base_model(problem)
        self._is_purchasable = np.isin(choice.nodes, list(choice.twins))
        self._is_optional = self._is_purchasable & ~choice.always_in_use  # nodes that some plans do not buy
        # By topology key: the number of domains that exist in every plan.
        self._certain_domains: dict[int, int] = {}
        self._demand, self._capacity = self._demands_and_capacities()
        self.groups = self._group_nodes()
        self._group_node = [int(choice.nodes[nodes[0]]) for nodes in self.groups]  # one node of the problem
        prices = choice.prices[self._group_node].tolist()
        min_unit = -(-max(prices, default=0) // _PRICE_STEPS)  # rounded up
        self.price_unit = max(gcd(*prices), min_unit, 1)
        self._n_pod_classes = len(problem.classes)  # they precede the placeholders
        self._position = np.full(problem.cluster.n_nodes, OUT)  # node of the problem -> node of the model
        self._position[choice.nodes] = np.arange(len(choice.nodes))
        self.model = self._build()

    # -- values --

    def max_cost_of_value(self, name: str, value: int) -> int:
        """Convert a tier's value to a cost that no plan with this value, or a better one, exceeds."""
        sign, offset, unit = self._conversion(name)
        return sign * (value - offset) // unit

    def bound(self, name: str, cost: int) -> int:
        """Convert a lower bound on a tier's cost to a bound on its value."""
        sign, offset, unit = self._conversion(name)
        return offset + sign * unit * cost

    def _conversion(self, name: str) -> tuple[int, int, int]:
        """Return the sign, offset and unit in: value = offset + sign * unit * cost."""
        choice = self.choice
        if name == tiers.PRICE:
            return 1, int(choice.prices[choice.nodes[choice.always_in_use]].sum()), self.price_unit
        if name == tiers.FREE_NODES:
            return -1, int((~choice.always_in_use).sum()), 1
        if name == NEW_NODES_TIER:
            return 1, int((choice.always_in_use & self._is_purchasable).sum()), 1
        if name == "pack":
            return 1, int(choice.always_in_use.sum()), 1
        if name == tiers.MOVES:
            return 1, 0, 1
        # A tier of scheduled pods: its cost is the number of absent pods of that priority.
        return -1, sum(c.size for c in self._pending_classes if tiers.scheduled(c.priority) == name), 1

    # -- assignments --

    def assignment(
        self, nodes: Ints, in_use: Bools, evicted: Iterable[int] | None = None, cards: Ints | None = None
    ) -> Assignment:
        """Return the assignment with the pending pods on `nodes`, and placeholders on the nodes not `in_use`.

        By default all victims are `evicted`. `cards` gives the shared devices of the pending pods.
        """
        model = self.model
        victims = slice(model.first_item[model.n_pod_classes], None)
        is_evicted = True if evicted is None else np.isin(model.pods[victims], list(evicted))
        placeholders = (np.where(in_use[group], OUT, group) for group in self.groups)
        homes = np.where(is_evicted, OUT, model.victim_node[model.item_class[victims]])
        result = Assignment(np.concatenate((nodes, *placeholders, homes)), np.zeros_like(model.item_class))
        result.cards[: len(nodes)] = 0 if cards is None else cards
        return result

    def in_use(self, assignment: Assignment) -> Bools:
        """Return the nodes that hold no placeholder."""
        first = self.model.first_item
        used = np.ones(len(self.choice.nodes), dtype=np.bool_)
        nodes = assignment.nodes[first[self._n_pod_classes] : first[self.model.n_pod_classes]]
        used[nodes[nodes != OUT]] = False
        return used

    def evictions(self, assignment: Assignment) -> list[int]:
        """Return the running pods that leave."""
        first = self.model.first_item[self.model.n_pod_classes]
        evicted: list[int] = self.model.pods[first:][assignment.nodes[first:] == OUT].tolist()
        return evicted

    # -- construction --

    def _demands_and_capacities(self) -> tuple[Ints, Ints]:
        """Return demands and capacities. One more dimension keeps pods without requests off unused nodes."""
        demand, capacity = self._base.demand, self._base.capacity[self.choice.nodes]
        requests_nothing = ~demand.any(axis=1)
        if requests_nothing.any():
            total = np.full(len(capacity), self._base.class_size @ requests_nothing)
            return np.column_stack((demand, requests_nothing)), np.column_stack((capacity, total))
        return demand, capacity

    def _group_nodes(self) -> list[Ints]:
        """Group the optional nodes by offer, price, capacity and weight in each limit."""
        choice = self.choice
        groups: dict[Hashable, list[int]] = defaultdict(list)
        keys: dict[int, Hashable] = {}
        for position in np.flatnonzero(~choice.always_in_use).tolist():
            if (node := int(choice.nodes[position])) not in keys:
                weights = (each.get(node, 0) for each, _ in choice.limits)
                offer = node if node in choice.twins else OUT
                keys[node] = offer, int(choice.prices[node]), self._capacity[position].tobytes(), *weights
            groups[keys[node]].append(position)
        return [np.array(nodes) for nodes in groups.values()]

    @cached_property
    def _pending_classes(self) -> list[PodClass]:
        """The classes that have a pod that is pending in the input, and whose placements a tier counts."""
        problem = self.problem
        movable = movable_by_class(problem)
        return [
            c
            for c in problem.classes
            if c.size > sum(v.size for v in movable.get(c.index, ()))
            and tiers.scheduled(c.priority) in self.choice.names
        ]

    def _renumber_classes(self, classes: Iterable[int]) -> list[int]:
        """Renumber classes of the base model: the victims now follow the placeholders."""
        return [k if k < self._n_pod_classes else k + len(self.groups) for k in classes]

    def _build(self) -> ArrayModel:
        """Copy the base model onto the nodes of the choice, and insert the placeholder classes."""
        base, problem = self._base, self.problem
        nodes, n_pod_classes = self.choice.nodes, self._n_pod_classes
        # Classes share their arrays of limits, so each array is copied only once.
        limits = {id(c.limit): c.limit for c in problem.classes}
        limits = {key: limit[nodes] for key, limit in limits.items()}
        classes = [replace(c, limit=limits[id(c.limit)]) for c in problem.classes]
        # A class's *region* is the mask of its feasible nodes. A placeholder class may use only its group.
        regions = Regions()
        renumbered = [regions.number(mask[nodes]) for mask in base.node_masks]
        region = [renumbered[k] for k in base.mask_of_class.tolist()]
        for group in self.groups:
            mask = np.zeros(len(nodes), dtype=np.bool_)
            mask[group] = True
            region.append(regions.number(mask))
            pods, limit = (OUT,) * len(group), mask.astype(np.int64)
            classes.append(replace(classes[0], index=len(classes), pods=pods, preempts=False, limit=limit))

        def with_placeholders(by_class: Ints, placeholders: Ints) -> Ints:
            return np.concatenate((by_class[:n_pod_classes], placeholders, by_class[n_pod_classes:]))

        sizes = np.array([len(group) for group in self.groups], dtype=np.int64)
        first_nodes = np.array([group[0] for group in self.groups], dtype=np.int64)
        # Only a victim that is not `free` needs a preemptor, and a move has none.
        victims = (
            problem.victims
            if problem.mobility is None
            else tuple(replace(v, terminating=True) for v in problem.victims)
        )
        keys, key_of = self._topology_keys()
        home = np.where(base.victim_node == OUT, OUT, self._position[base.victim_node])
        overcommitted = np.zeros(self._capacity.shape, dtype=np.bool_)
        overcommitted[:, : base.overcommitted.shape[1]] = base.overcommitted[nodes]
        shares = base.shares  # the devices that pods share; placeholders use none
        zeros = np.zeros(len(self.groups), dtype=np.int64)
        return replace(
            base,
            problem=replace(problem, classes=tuple(classes), victims=victims),
            class_size=with_placeholders(base.class_size, sizes),
            victim_node=with_placeholders(home, zeros + OUT),
            demand=with_placeholders(self._demand, self._capacity[first_nodes]),
            capacity=self._capacity,
            overcommitted=overcommitted,
            mask_of_class=np.array(region, dtype=np.int64),
            node_masks=regions.masks,
            shares=replace(
                shares,
                cards={k: shares.cards[n] for k, n in enumerate(nodes.tolist()) if n in shares.cards},
                free=shares.free[nodes],
                size=np.append(shares.size, zeros),
                count=np.append(shares.count, zeros),
            ),
            keys=keys,
            counters=[self._copy_counter(counter, keys, key_of) for counter in base.counters],
            gangs=self._copy_gangs(keys, key_of),
            costs=self._costs(),
        )

    def _topology_keys(self) -> tuple[TopologyKeys, list[int]]:
        """Return the model's topology keys, and the new number of each key of the base model.

        If a node and its twin differ in a key, as in the hostname, each copy gets a domain of its own.
        """
        if not self.choice.twins:
            return self._base.keys, list(range(len(self._base.keys.domains)))
        nodes = self.choice.nodes
        keys = TopologyKeys(len(nodes))
        numbers = []
        twin = np.arange(self.problem.cluster.n_nodes)
        twin[list(self.choice.twins)] = list(self.choice.twins.values())
        for domains in self._base.keys.domains:
            is_per_node = (domains != domains[twin])[nodes]
            unique_domains = len(twin) + np.arange(len(nodes))
            numbers.append(keys.number(np.where(is_per_node, unique_domains, domains[nodes])))
        return keys, numbers

    def _copy_counter(
        self, counter: DomainCounter, keys: TopologyKeys, key_of: Sequence[int]
    ) -> DomainCounter:
        """Copy the counter of a topology constraint onto the nodes of the choice.

        Bounds use only `necessary` counters. A counter remains so only if its rule holds for every selection
        of the optional nodes.
        """
        if not self.choice.twins:
            return (
                replace(counter, matching=self._renumber_classes(counter.matching))
                if self.groups
                else counter
            )
        key = key_of[counter.key]
        fixed = counter.nodes_of_fixed_pods  # the node of each matching pod that stays in every plan
        rule, necessary = counter.rule, counter.necessary
        if len(fixed):  # each copy of a node gets that node's fixed pods
            counts = np.bincount(fixed, minlength=len(self._position))[self.choice.nodes]
            fixed = np.repeat(np.arange(len(counts)), counts)
            # The DaemonSet pods of a node that is not bought must not count against other nodes.
            necessary &= keys.is_per_node(key) or not self._is_optional[fixed].any()
        if isinstance(counter.source, SpreadConstraint):
            pods = len(fixed) + int(self._base.class_size[list(counter.matching)].sum())
            domains = keys.sizes[key]
            too_few = domains < counter.source.min_domains
            # In both cases the minimum over the domains stays 0, so maxSkew is a constant ceiling.
            rule = Rule.CEILING if too_few or pods < domains else Rule.SPREAD
            if key not in self._certain_domains:
                certain = keys.domains[key][~self._is_optional]
                self._certain_domains[key] = len(np.unique(certain[certain >= 0]))
            # Domains of unbought nodes must not lower the minimum: there are none, or it is 0 anyway.
            necessary &= too_few or self._certain_domains[key] > min(pods, domains - 1)
        matching = self._renumber_classes(counter.matching) if self.groups else counter.matching
        return replace(
            counter, rule=rule, key=key, matching=matching, nodes_of_fixed_pods=fixed, necessary=necessary
        )

    def _copy_gangs(self, keys: TopologyKeys, key_of: Sequence[int]) -> Gangs:
        """Copy the gangs, with the new numbers of their classes, topology keys and nodes."""
        gangs = self._base.gangs
        renumbered = []
        for gang in gangs.gangs:
            leaves = [
                replace(
                    leaf,
                    classes=self._renumber_classes(leaf.classes),
                    key=key_of[leaf.key],
                    nodes=None if leaf.nodes is None else leaf.nodes[self.choice.nodes],
                )
                for leaf in gang.leaves
            ]
            renumbered.append(replace(gang, key=key_of[gang.key], leaves=leaves))
        return Gangs(
            renumbered,
            [self._copy_counter(counter, keys, key_of) for counter in gangs.counters],
            set(self._renumber_classes(gangs.running_members)),
        )

    def _costs(self) -> Costs:
        """Return the costs of an absent pod, placeholder or victim, each as pairs of a tier and an amount."""
        problem, names = self.problem, self.choice.names
        position = {name: t for t, name in enumerate(names, start=1)}
        absence: list[Cost] = [()] * len(problem.classes)
        for cls in self._pending_classes:
            absence[cls.index] = ((position[tiers.scheduled(cls.priority)], 1),)
        for node in self._group_node:
            amounts = dict.fromkeys((NEW_NODES_TIER, tiers.FREE_NODES, "pack"), 1)
            amounts[tiers.PRICE] = int(self.choice.prices[node]) // self.price_unit
            absence.append(tuple((t, amounts[name]) for name, t in position.items() if amounts.get(name)))
        evictions: list[Cost] = [()] * len(problem.victims)
        moves = ((position[tiers.MOVES], 1),) if tiers.MOVES in position else ()
        for index, victims in movable_by_class(problem).items():
            for v in victims:
                evictions[v.index] = (*absence[index], *moves)
        # The engines reserve the last tier for soft constraints.
        names = [*names, tiers.FALLBACK]
        return Costs(names, [0] * len(names), absence + evictions, {}, [], [], None, [], list(self._rows()))

    def _rows(self) -> Iterator[tuple[dict[int, int], int]]:
        """Yield the limits on nodes, a replacement for each evicted pod, and the limit on moves.

        A row has a coefficient by class and an upper limit. It counts placed pods and evicted victims.
        """
        problem, choice = self.problem, self.choice
        offset = self._n_pod_classes + len(self.groups)  # the first victim class
        # The weight of the nodes in use is that of all nodes, less that of the nodes with a placeholder.
        for weights, limit in choice.limits:
            total = sum(weights.get(node, 0) for node in choice.nodes.tolist())
            terms = {
                k: -weights.get(node, 0) for k, node in enumerate(self._group_node, start=self._n_pod_classes)
            }
            if total > limit or min(weights.values(), default=0) < 0:
                unit = gcd(*terms.values()) or 1
                yield {k: a // unit for k, a in terms.items() if a}, (limit - total) // unit
        if (mobility := problem.mobility) is None:
            return
        admitted = {cls.index for cls in self._pending_classes}
        for index, victims in movable_by_class(problem).items():
            # evicted - placed <= 0: each evicted pod is replaced.
            yield {index: -1, **{offset + v.index: 1 for v in victims}}, 0
            if index in admitted:
                # placed - evicted <= pending: only pending pods are placed besides the replacements.
                pending = problem.classes[index].size - sum(v.size for v in victims)
                yield {index: 1, **{offset + v.index: -1 for v in victims}}, pending
        if mobility.requested_max_moves is not None:
            yield {offset + v.index: 1 for v in problem.victims}, mobility.requested_max_moves
