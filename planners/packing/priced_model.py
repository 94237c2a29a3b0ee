"""Model the choice of the cheapest nodes as a scheduling round, so that the solver can search and bound it.

The solver's *engines* (local search and the node relaxation) know only how to place and evict pods. So:

- A node that is not in use holds a *placeholder*: an artificial pending pod that takes its whole capacity.
  To use the node, a solution must leave the placeholder unplaced, which costs the node's price.
- A move is an eviction, together with a constraint that a replacement pod is placed.

The engines read an *array model* (`solver.arrays.model`). It numbers *classes* of equivalent pods: first the
pods to place, then the *victims*, which are running pods that may be evicted. Its *items* are the single
pods, in the same order. An unplaced or evicted item is *absent*, and has the node `OUT`. A *tier* is one term
of the lexicographic objective, and a *counter* represents one spread, affinity or port constraint.

The *base model* is the array model of the unchanged problem, with the N *nodes of the problem*. The priced
model has N' *nodes of the model*, since it may hold several copies of a node that can be bought.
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
from ...solver.arrays.model import OUT, Assignment, MaskTable, build_model

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence

    from ...encoders.problem import PodClass, Problem, VictimClass
    from ...framework.definitions.arrays import Bools, Ints
    from ...solver.arrays.costs import Cost
    from ...solver.arrays.counters import DomainCounter
    from ...solver.arrays.model import ArrayModel

NEW_NODES_TIER: Final = "nodes"
"""The tier that counts the nodes bought."""

NODES_IN_USE_TIER: Final = "pack"
"""The tier of `--prefer pack`, which counts all nodes in use. `tiers.FREE_NODES` counts the other nodes."""

# The most units of cost for one node, which suits the engines' tolerances. Prices are rounded down to units.
_PRICE_STEPS: Final = 2_000
# Amounts must be exact as floats.
_MAX_AMOUNT: Final = 2**52
# Stands for a placeholder in lists of the cluster's pods.
_NO_POD: Final = -1

Limit = tuple["Mapping[int, int]", int]
"""Weights by node of the problem, and the most that the nodes in use may weigh together.

A minimum has negative weights: "at least 2 copies of node 7" is `({7: -1}, -2)`.
"""

# A linear constraint: a coefficient by class, and an upper limit on the sum. The coefficient multiplies the
# placed pods of a pod or placeholder class, and the evicted pods of a victim class.
_Row = tuple[dict[int, int], int]


@dataclass(frozen=True, kw_only=True)
class OptionalNodes:
    """The choice to make: which nodes may be left unused, and what each node costs.

    Attributes
    ----------
    tier_names : sequence of str
        Any of `scheduled[...]`, `price`, one that counts nodes, and `moves`.
    nodes : int64[N']
        The problem's node behind each node of the model. Without `second_copy_of`, all nodes in order.
    always_in_use : bool[N']
        Nodes that are in use in every plan.
    prices : int64[N]
        The price of each node of the problem.
    second_copy_of : mapping
        For each node that exists only if it is bought, a second node of the problem from the same template.
        Comparing the two shows which topology domains all copies share, and which are per node.
    limits : sequence of Limit
        The user's limits on the nodes in use.
    """

    tier_names: Sequence[str]
    nodes: Ints
    always_in_use: Bools
    prices: Ints
    second_copy_of: Mapping[int, int] = field(default_factory=dict)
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
    groups : list of int arrays
        For each placeholder class, the equivalent nodes of the model that its placeholders may occupy.
    price_unit : int
        The price that one unit of cost represents.
    model : ArrayModel
        The input for the engines. Its `n_pod_classes` includes the placeholder classes.
    """

    def __init__(self, problem: Problem, choice: OptionalNodes) -> None:
        self.problem = problem
        self.choice = choice
        self._base = base_model(problem)
        self._is_purchasable = np.isin(choice.nodes, list(choice.second_copy_of))
        self._may_not_exist = self._is_purchasable & ~choice.always_in_use  # some plans do not buy these
        self._certain_domains: dict[int, int] = {}  # the cache of `_n_certain_domains`
        self._demand, self._capacity = self._demands_and_capacities()
        self.groups = self._group_nodes()
        # For each group, a node of the problem that represents it.
        self._group_node = [int(choice.nodes[nodes[0]]) for nodes in self.groups]
        prices = choice.prices[self._group_node].tolist()
        min_unit = -(-max(prices, default=0) // _PRICE_STEPS)  # rounded up
        self.price_unit = max(gcd(*prices), min_unit, 1)
        self._n_real_classes = len(problem.classes)  # the placeholder classes follow these
        # Node of the problem -> node of the model. A node with several copies maps to its last. That is
        # harmless: only the nodes of victims are looked up, and those are existing nodes, with one copy.
        self._position = np.full(problem.cluster.n_nodes, OUT)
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
        """Return the sign, offset and unit in: value = offset + sign * unit * cost.

        A *value* is what the planner reports, and a *cost* what the engines minimise. With 10 pending pods,
        the cost is the unplaced ones, so value = 10 - cost. In the tiers about nodes, the cost covers only
        the optional nodes in use, and the offset is the value if none of them is.
        """
        choice = self.choice
        if name == tiers.PRICE:
            return 1, int(choice.prices[choice.nodes[choice.always_in_use]].sum()), self.price_unit
        if name == tiers.FREE_NODES:
            return -1, int((~choice.always_in_use).sum()), 1
        if name == NEW_NODES_TIER:
            return 1, int((choice.always_in_use & self._is_purchasable).sum()), 1
        if name == NODES_IN_USE_TIER:
            return 1, int(choice.always_in_use.sum()), 1
        if name in (tiers.OUTAGES, tiers.MOVES):
            return 1, 0, 1
        # A tier of scheduled pods: its cost is the number of absent pods of that priority.
        return -1, sum(c.size for c in self._pending_classes if tiers.scheduled(c.priority) == name), 1

    # -- assignments --

    def assignment(
        self, nodes: Ints, in_use: Bools, evicted: Iterable[int] | None = None, cards: Ints | None = None
    ) -> Assignment:
        """Return the assignment of all items: pending pods, placeholders and victims.

        Parameters
        ----------
        nodes : int array
            For each pod to place, its node of the model, or `OUT`.
        in_use : bool[N']
            The nodes that get no placeholder.
        evicted : iterable of int, optional
            The running pods that leave; by default all victims.
        cards : int array, optional
            For each pod to place, a bit mask of the shared devices that it uses on its node.
        """
        model = self.model
        placeholder_nodes = (np.where(in_use[group], OUT, group) for group in self.groups)
        victim_items = slice(model.first_item[model.n_pod_classes], None)
        victim_nodes = model.victim_node[model.item_class[victim_items]]
        if evicted is None:
            victim_nodes = np.full_like(victim_nodes, OUT)
        else:
            victim_nodes = np.where(np.isin(model.pods[victim_items], list(evicted)), OUT, victim_nodes)
        item_cards = np.zeros_like(model.item_class)
        if cards is not None:
            item_cards[: len(nodes)] = cards
        return Assignment(np.concatenate((nodes, *placeholder_nodes, victim_nodes)), item_cards)

    def in_use(self, assignment: Assignment) -> Bools:
        """Return the nodes that hold no placeholder."""
        first_item = self.model.first_item
        first_placeholder = first_item[self._n_real_classes]
        first_victim = first_item[self.model.n_pod_classes]
        placeholder_nodes = assignment.nodes[first_placeholder:first_victim]
        used = np.ones(len(self.choice.nodes), dtype=np.bool_)
        used[placeholder_nodes[placeholder_nodes != OUT]] = False
        return used

    def evictions(self, assignment: Assignment) -> list[int]:
        """Return the running pods that leave."""
        first_victim = self.model.first_item[self.model.n_pod_classes]
        is_evicted = assignment.nodes[first_victim:] == OUT
        evicted: list[int] = self.model.pods[first_victim:][is_evicted].tolist()
        return evicted

    # -- construction --

    def _demands_and_capacities(self) -> tuple[Ints, Ints]:
        """Return the demand of each base class, and the capacity of each node of the model.

        A pod without requests would fit beside a placeholder. Such pods therefore demand 1 of an extra
        dimension, of which each node has enough for all of them, unless a placeholder takes it.
        """
        demand, capacity = self._base.demand, self._base.capacity[self.choice.nodes]
        requests_nothing = ~demand.any(axis=1)
        if requests_nothing.any():
            total = np.full(len(capacity), self._base.class_size @ requests_nothing)
            return np.column_stack((demand, requests_nothing)), np.column_stack((capacity, total))
        return demand, capacity

    def _group_nodes(self) -> list[Ints]:
        """Group the nodes that may be unused by price, capacity and weight in each limit.

        A node that can be bought shares a group only with its own copies.
        """
        choice = self.choice
        groups: dict[Hashable, list[int]] = defaultdict(list)
        keys: dict[int, Hashable] = {}
        for position in np.flatnonzero(~choice.always_in_use).tolist():
            if (node := int(choice.nodes[position])) not in keys:
                weights = (weight_by_node.get(node, 0) for weight_by_node, _ in choice.limits)
                offer = node if self._is_purchasable[position] else None
                keys[node] = offer, int(choice.prices[node]), self._capacity[position].tobytes(), *weights
            groups[keys[node]].append(position)
        return [np.array(nodes) for nodes in groups.values()]

    @cached_property
    def _pending_classes(self) -> list[PodClass]:
        """The classes that have a pod that is pending in the input, and whose placements a tier counts."""
        problem = self.problem
        movable = movable_by_class(problem)
        # A class's size includes one replacement for each of its movable pods.
        return [
            c
            for c in problem.classes
            if c.size > sum(v.size for v in movable.get(c.index, ()))
            and tiers.scheduled(c.priority) in self.choice.tier_names
        ]

    def _renumber_classes(self, classes: Iterable[int]) -> list[int]:
        """Renumber classes of the base model: the victims now follow the placeholders."""
        return [k if k < self._n_real_classes else k + len(self.groups) for k in classes]

    def _build(self) -> ArrayModel:
        """Copy the base model onto the nodes of the model, and insert the placeholder classes."""
        base = self._base
        group_sizes = np.array([len(group) for group in self.groups], dtype=np.int64)
        first_nodes = np.array([group[0] for group in self.groups], dtype=np.int64)
        mask_of_class, node_masks = self._feasible_nodes()
        keys, key_of = self._topology_keys()
        victim_node = np.where(base.victim_node == OUT, OUT, self._position[base.victim_node])
        # The extra dimension of `_demands_and_capacities`, if there is one, is never overcommitted.
        overcommitted = np.zeros(self._capacity.shape, dtype=np.bool_)
        overcommitted[:, : base.overcommitted.shape[1]] = base.overcommitted[self.choice.nodes]
        return replace(
            base,
            problem=replace(self.problem, classes=self._classes(), victims=self._victims()),
            class_size=self._with_placeholders(base.class_size, group_sizes),
            victim_node=self._with_placeholders(victim_node, np.full_like(group_sizes, OUT)),
            demand=self._with_placeholders(self._demand, self._capacity[first_nodes]),
            capacity=self._capacity,
            overcommitted=overcommitted,
            mask_of_class=mask_of_class,
            node_masks=node_masks,
            devices=base.devices.on_nodes(self.choice.nodes, len(self.groups)),
            keys=keys,
            counters=[self._copy_counter(counter, keys, key_of) for counter in base.counters],
            gangs=self._copy_gangs(keys, key_of),
            costs=self._costs(),
        )

    def _with_placeholders(self, by_base_class: Ints, by_group: Ints) -> Ints:
        """Insert the entries of the placeholder classes between those of the pods and of the victims."""
        pods, victims = by_base_class[: self._n_real_classes], by_base_class[self._n_real_classes :]
        return np.concatenate((pods, by_group, victims))

    def _mask_of(self, group: Ints) -> Bools:
        mask = np.zeros(len(self.choice.nodes), dtype=np.bool_)
        mask[group] = True
        return mask

    def _classes(self) -> tuple[PodClass, ...]:
        """Return the pod classes and the placeholder classes, with a pod limit for each node of the model."""
        # Classes share their arrays of limits, so each array is copied only once.
        distinct_limits = {id(cls.limit): cls.limit for cls in self.problem.classes}
        copied_limits = {key: limit[self.choice.nodes] for key, limit in distinct_limits.items()}
        classes = [replace(cls, limit=copied_limits[id(cls.limit)]) for cls in self.problem.classes]
        for group in self.groups:
            # Any class serves as the template: demands, feasible nodes and costs come from the array model.
            placeholders = replace(
                classes[0],
                index=len(classes),
                pods=(_NO_POD,) * len(group),
                preempts=False,
                limit=self._mask_of(group).astype(np.int64),  # one on each node of the group
            )
            classes.append(placeholders)
        return tuple(classes)

    def _victims(self) -> tuple[VictimClass, ...]:
        """Return the victims. Movable pods are marked as terminating, so that they need no preemptor."""
        if self.problem.mobility is None:
            return self.problem.victims
        return tuple(replace(victim, terminating=True) for victim in self.problem.victims)

    def _feasible_nodes(self) -> tuple[Ints, list[Bools]]:
        """Return each class's index into a list of distinct masks of feasible nodes, and that list."""
        distinct = MaskTable()
        new_index = [distinct.index_of(mask[self.choice.nodes]) for mask in self._base.node_masks]
        of_pods = [new_index[index] for index in self._base.mask_of_class.tolist()]
        of_placeholders = [distinct.index_of(self._mask_of(group)) for group in self.groups]
        return np.array(of_pods + of_placeholders, dtype=np.int64), distinct.masks

    def _topology_keys(self) -> tuple[TopologyKeys, list[int]]:
        """Return the model's topology keys, and the new number of each key of the base model.

        If a node and its second copy differ in a key, as in the hostname, each copy gets its own domain.
        """
        if not self.choice.second_copy_of:
            return self._base.keys, list(range(len(self._base.keys.domains)))
        nodes = self.choice.nodes
        keys = TopologyKeys(len(nodes))
        numbers = []
        second_copy = np.arange(self.problem.cluster.n_nodes)
        second_copy[list(self.choice.second_copy_of)] = list(self.choice.second_copy_of.values())
        for domains in self._base.keys.domains:
            is_per_node = (domains != domains[second_copy])[nodes]
            unique_domains = len(second_copy) + np.arange(len(nodes))  # beyond all existing domain numbers
            numbers.append(keys.number(np.where(is_per_node, unique_domains, domains[nodes])))
        return keys, numbers

    def _copy_counter(
        self, counter: DomainCounter, keys: TopologyKeys, key_of: Sequence[int]
    ) -> DomainCounter:
        """Copy the counter of a topology constraint onto the nodes of the model.

        A counter is `necessary` if every valid plan satisfies it, and bounds use only such counters. The copy
        treats all nodes as present, so it stays necessary only if unbought nodes cannot make it stricter.

        `keys` and `key_of` are the two results of `_topology_keys`.
        """
        # Without placeholders (`groups`), renumbering would change nothing, so it is skipped to save time.
        matching = self._renumber_classes(counter.matching) if self.groups else counter.matching
        if not self.choice.second_copy_of:  # nothing can be bought, so the nodes are those of the problem
            return replace(counter, matching=matching) if self.groups else counter
        key = key_of[counter.key]
        rule, necessary = counter.rule, counter.necessary
        # A *fixed* pod matches and stays in every plan. On a node that can be bought, it is a DaemonSet pod.
        fixed_nodes = counter.nodes_of_fixed_pods
        if len(fixed_nodes):  # each copy of a node gets that node's fixed pods
            fixed_by_node = np.bincount(fixed_nodes, minlength=len(self._position))[self.choice.nodes]
            fixed_nodes = np.repeat(np.arange(len(fixed_by_node)), fixed_by_node)
            # The fixed pods of an unbought node would wrongly count against the other nodes of its domain.
            necessary &= keys.is_per_node(key) or not self._may_not_exist[fixed_nodes].any()
        if isinstance(counter.source, SpreadConstraint):
            n_pods = len(fixed_nodes) + int(self._base.class_size[list(counter.matching)].sum())
            n_domains = keys.sizes[key]  # if every node is bought
            n_certain = self._n_certain_domains(keys, key)  # those that exist whatever is bought
            # Skew is measured from the minimum count of a domain. That is 0 with fewer domains than
            # minDomains or with fewer pods than domains, and maxSkew is then a plain ceiling.
            is_below_min_domains = n_domains < counter.source.min_domains
            minimum_is_zero_in_model = is_below_min_domains or n_pods < n_domains
            minimum_is_zero_in_every_plan = is_below_min_domains or n_pods < n_certain
            rule = Rule.CEILING if minimum_is_zero_in_model else Rule.SPREAD
            # A domain of unbought nodes is empty in the model, and may wrongly lower the minimum to 0.
            all_domains_exist = n_certain >= n_domains
            necessary &= all_domains_exist or minimum_is_zero_in_every_plan
        return replace(
            counter,
            rule=rule,
            key=key,
            matching=matching,
            nodes_of_fixed_pods=fixed_nodes,
            necessary=necessary,
        )

    def _n_certain_domains(self, keys: TopologyKeys, key: int) -> int:
        """Count the domains of a topology key that exist in every plan, whatever it buys."""
        if key not in self._certain_domains:
            domains = keys.domains[key][~self._may_not_exist]
            self._certain_domains[key] = len(np.unique(domains[domains >= 0]))
        return self._certain_domains[key]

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
        problem, names = self.problem, self.choice.tier_names
        # `Costs` numbers the tiers from 1, because 0 is its implicit tier for breaches of hard limits.
        tier_number = {name: number for number, name in enumerate(names, start=1)}
        pod_costs: list[Cost] = [()] * len(problem.classes)
        for cls in self._pending_classes:
            pod_costs[cls.index] = ((tier_number[tiers.scheduled(cls.priority)], 1),)
        placeholder_costs: list[Cost] = []
        for node in self._group_node:
            # An absent placeholder is a node in use, which costs 1 in any tier that counts nodes.
            amounts = dict.fromkeys((NEW_NODES_TIER, tiers.FREE_NODES, NODES_IN_USE_TIER), 1)
            amounts[tiers.PRICE] = int(self.choice.prices[node]) // self.price_unit
            placeholder_costs.append(
                tuple((number, amounts[name]) for name, number in tier_number.items() if amounts.get(name))
            )
        victim_costs: list[Cost] = [()] * len(problem.victims)
        move_cost = ((tier_number[tiers.MOVES], 1),) if tiers.MOVES in tier_number else ()
        outage_cost = ((tier_number[tiers.OUTAGES], 1),) if tiers.OUTAGES in tier_number else ()
        only_replicas = problem.mobility.only_replicas if problem.mobility else ()
        for index, victims in movable_by_class(problem).items():
            for victim in victims:
                # Replacements share their class with equivalent pending pods, so placing one saves the cost
                # of an absent pod. The eviction charges that cost, so that a move gains nothing in that tier.
                outage = outage_cost if victim.pod in only_replicas else ()
                victim_costs[victim.index] = (*pod_costs[index], *outage, *move_cost)
        all_names = [*names, tiers.FALLBACK]  # the engines reserve the last tier for soft constraints
        # This model has no costs or limits for PDBs and gangs, so those fields are empty.
        return Costs(
            names=all_names,
            ideal=[0] * len(all_names),
            absence_cost=pod_costs + placeholder_costs + victim_costs,
            violation_cost={},
            budgets=[],
            eviction_limits=[],
            max_violations=None,
            gang_tiers=[],
            planner_rows=[*self._node_limit_rows(), *self._move_rows()],
        )

    def _node_limit_rows(self) -> Iterator[_Row]:
        """Yield a row for each of the user's limits that some choice of nodes could break."""
        for weights, limit in self.choice.limits:
            # A node is in use unless it holds a placeholder, so the limit reads:
            #     total weight of all nodes - weight of the placed placeholders <= limit
            total = sum(weights.get(node, 0) for node in self.choice.nodes.tolist())
            placeholder_classes = enumerate(self._group_node, start=self._n_real_classes)
            coefficients = {index: -weights.get(node, 0) for index, node in placeholder_classes}
            is_minimum = min(weights.values(), default=0) < 0
            if total > limit or is_minimum:
                divisor = gcd(*coefficients.values()) or 1
                reduced = {index: value // divisor for index, value in coefficients.items() if value}
                yield reduced, (limit - total) // divisor

    def _move_rows(self) -> Iterator[_Row]:
        """Yield the rows that pair each eviction with a replacement, and the limit on moves."""
        problem = self.problem
        if (mobility := problem.mobility) is None:
            return
        first_victim = self._n_real_classes + len(self.groups)
        with_pending_pods = {cls.index for cls in self._pending_classes}
        for index, victims in movable_by_class(problem).items():
            # evicted - placed <= 0: each evicted pod is replaced.
            yield {index: -1, **{first_victim + v.index: 1 for v in victims}}, 0
            if index in with_pending_pods:
                # placed - evicted <= pending: only pending pods are placed besides the replacements.
                pending = problem.classes[index].size - sum(v.size for v in victims)
                yield {index: 1, **{first_victim + v.index: -1 for v in victims}}, pending
        if mobility.requested_max_moves is not None:
            yield {first_victim + v.index: 1 for v in problem.victims}, mobility.requested_max_moves
