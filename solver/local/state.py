"""Build the arrays of the compiled local search from the array model.

`solver.kernel.search_state` describes each array and its columns, and defines the terms *item*, *card*,
*region*, *counter* and *leaf*. A *budget* there is any limit on absent items: a PodDisruptionBudget, a limit
on evictions, or a quota.
"""

from __future__ import annotations

from collections import Counter
from math import gcd
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import numpy as np

from ...models.checkpoints import with_checkpoints
from ..arrays.costs import FORBIDDEN_TIER, Allowance
from ..arrays.model import OUT, Regions
from ..kernel import search
from ..kernel import search_state as columns
from ..kernel.search_state import NO_PRIORITY, NONE, SearchArrays
from ..kernel.tables import Lists, group_by, lists_of, ranges

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from ..arrays.costs import Cost
    from ..arrays.counters import DomainCounter
    from ..arrays.model import ArrayModel
    from ..kernel.compiler import Kernel
    from ..kernel.tables import FloatMatrix, FloatVector

# A dimension's weight in a pod's size grows with this power of its utilisation.
_SCARCITY: Final = 4
# When choosing what to eject, a tier outweighs this many pods of the next.
_TIER_RATIO: Final = 16.0
# A region with at least this share of the nodes is sampled from the list of all nodes.
_DENSE_REGION: Final = 0.5
# The fields from this one on change during a search.
_FIRST_DYNAMIC: Final = SearchArrays._fields.index("scalars")


class Items(NamedTuple):
    """The items of a search, as in `SearchArrays`."""

    item_class: Ints
    class_when_moved: Ints
    initial_node: Ints

    @classmethod
    def of(cls, model: ArrayModel) -> Items:
        """Return the pending pods and the victims of a round."""
        classes = model.item_class
        return cls(
            classes, np.where(classes < model.n_pod_classes, classes, NONE), model.victim_node[classes]
        )


def usable_nodes(model: ArrayModel) -> list[Bools]:
    """Return the nodes that local search gives each pod class: not overcommitted, and open to its gang."""
    masks = [model.node_masks[region] for region in model.mask_of_class.tolist()]
    if model.overcommitted.any():
        for c, demand in enumerate(model.demand[: model.n_pod_classes]):
            masks[c] = masks[c] & ~model.overcommitted[:, demand > 0].any(axis=1)
    for gang in model.gangs.gangs:
        for leaf in gang.leaves:
            for c in leaf.classes:
                if gang.blocked:
                    masks[c] = np.zeros_like(masks[c])
                elif leaf.nodes is not None:
                    masks[c] = masks[c] & leaf.nodes
    return masks


def _quota_allowances(model: ArrayModel) -> Iterator[tuple[Allowance, list[int]]]:
    """Yield each quota as an allowance that absent pods add to, with the amount of each class.

    Charges that depend on the node, and what evictions give back, are left to the filters.
    """
    for row in model.costs.quotas:
        amounts: Counter[int] = Counter()
        for cls, nodes, amount in row.placed:
            is_charged_everywhere = (cls.mask <= nodes).all()
            amounts[cls.index] += amount if is_charged_everywhere else 0
        unit = gcd(*amounts.values()) or 1
        scaled = {c: amount // unit for c, amount in amounts.items() if amount}
        # The quota that is left if all pods are placed. A quota that then holds needs no allowance.
        limit = max(row.limit, 0) // unit - sum(
            int(model.class_size[c]) * amount for c, amount in scaled.items()
        )
        if limit < 0 and max(scaled.values()) < 2**31:
            yield Allowance(limit, list(scaled), ((FORBIDDEN_TIER, 1),)), list(scaled.values())


def build_state(
    model: ArrayModel,
    items: Items,
    masks: Sequence[Bools],
    counters: Sequence[DomainCounter],
    kernel: Kernel,
) -> SearchArrays:
    """Return the state in which every item is absent. `masks` holds the nodes of each pod class."""
    builder = _StateBuilder(model, items)
    state = SearchArrays(
        **builder.capacities(masks),
        **builder.nodes(masks),
        **builder.costs(),
        **builder.counters(counters),
        **builder.assignment(),
    )
    # Count the pods that run in every plan, given as pairs of a counter and a node.
    pairs = [
        np.column_stack((np.full(len(c.nodes_of_fixed_pods), k), c.nodes_of_fixed_pods))
        for k, c in enumerate(counters)
    ]
    if pairs:
        kernel(state, search.COUNT, np.concatenate(pairs).astype(np.int64).ravel(), 0, 0, 0)
    return state


def copy_state(state: SearchArrays, seed: int) -> SearchArrays:
    """Return a state for another thread; the constant tables are shared."""
    copy = SearchArrays(*state[:_FIRST_DYNAMIC], *(np.copy(array) for array in state[_FIRST_DYNAMIC:]))  # type: ignore[arg-type]
    copy.scalars[columns.SEED] = seed % 2**32
    return copy


def set_free_capacity(state: SearchArrays, free: FloatMatrix) -> None:
    """Replace the free capacities, float[N, D], and find the overloaded nodes again."""
    state.free[:, : free.shape[1]] = free
    state.n_exceeded[:] = (state.free < 0).sum(axis=1)
    nodes = np.flatnonzero(state.n_exceeded)
    state.overloaded[: len(nodes)] = nodes
    state.overloaded_position[nodes] = np.arange(len(nodes))
    state.scalars[columns.N_OVERLOADED] = len(nodes)
    state.totals[columns.TOTAL_OVERLOAD] = -(np.minimum(state.free[nodes], 0) @ state.initial_penalty).sum()


class _StateBuilder:
    """Each public method returns some fields of `SearchArrays`. `capacities` must be called first."""

    def __init__(self, model: ArrayModel, items: Items) -> None:
        self._model, self._items = model, items
        self._n_items, self._n_classes = len(items.initial_node), len(model.class_size)
        self._n_nodes, self._n_tiers = len(model.capacity), len(model.costs.names) + 1
        self._by_class = group_by(items.item_class, np.arange(self._n_items), self._n_classes)
        self._counts = np.diff(self._by_class.start)  # the items of each class
        self._size: FloatVector = np.zeros(0)  # each class's demand as one number, set by `capacities`

    def _items_of(self, classes: Lists) -> Lists:
        """Replace each class in some lists by its items."""
        counts = self._counts[classes.values]
        start = np.concatenate(([0], np.cumsum(counts)))[classes.start].astype(np.int64)
        return Lists(start, self._by_class.values[ranges(self._by_class.start[classes.values], counts)])

    def capacities(self, masks: Sequence[Bools]) -> dict[str, Any]:
        """Return the demands, sizes and free capacities. Each card of a node is a further dimension."""
        model, shares = self._model, self._model.shares
        on_cards = np.vstack(
            (np.zeros((model.n_pod_classes, shares.free.shape[1]), np.int64), shares.release)
        )
        cards = shares.free.copy()
        running = model.victim_node != OUT
        np.add.at(cards, model.victim_node[running], on_cards[running] * model.class_size[running, None])
        demand = np.hstack((model.demand, on_cards)).astype(float)
        free = np.ascontiguousarray(np.hstack((model.capacity, cards)), dtype=float)
        if not demand.shape[1]:
            demand, free = np.zeros((self._n_classes, 1)), np.zeros((self._n_nodes, 1))
        first_card = demand.shape[1] - cards.shape[1]
        # An overload is measured in units of the dimension's mean demand.
        scale = np.maximum(model.class_size @ (demand > 0), 1) / np.maximum(model.class_size @ demand, 1)
        scale[first_card:] = scale[first_card - 1]
        self._size = demand[:, :first_card] @ self._scarcity(demand[:, :first_card], free, masks)
        self._size = self._size / max(self._size.max(initial=0), 1e-300) + 1e-9
        padding = np.zeros(len(model.problem.victims) + 1, dtype=np.int64)
        mobile = np.flatnonzero(self._items.class_when_moved != NONE)
        amounts = demand[self._items.item_class[mobile], :first_card].T
        ranks = [np.searchsorted(np.sort(each), demand[:, d]) for d, each in enumerate(amounts)]
        return {
            "by_demand": np.ascontiguousarray(mobile[np.argsort(amounts, axis=1, kind="stable")], np.int32),
            "demand_rank": np.array(ranks, dtype=np.int32),
            "first_card": first_card,
            "demand": np.ascontiguousarray(np.vstack((demand, np.zeros(demand.shape[1])))),
            "share": np.concatenate((shares.size, padding)).astype(float),
            "share_count": np.concatenate((shares.count, padding)),
            "size": self._size,
            "initial_penalty": scale,
            "free": free,
            "dual_price": np.zeros_like(free),
            "subset": np.zeros(columns.SUBSET_SIZE, dtype=np.int64),
            "transfer": np.zeros(demand.shape[1]),
            "overload_penalty": np.tile(scale, (self._n_nodes, 1)),
            "load": np.zeros((self._n_items + 1, demand.shape[1])),
        }

    def _scarcity(self, demand: FloatVector, free: FloatVector, masks: Sequence[Bools]) -> FloatVector:
        """Return the size of one unit of each dimension, by its utilisation on the nodes of its users."""
        model, sizes = self._model, np.zeros(demand.shape[1])
        for d in range(len(sizes)):
            nodes = np.zeros(self._n_nodes, dtype=np.bool_)
            users = np.flatnonzero(demand[: model.n_pod_classes, d]).tolist()
            for mask in {id(masks[c]): masks[c] for c in users}.values():
                nodes |= mask
            total = max(free[nodes, d].sum(), 1.0)
            present = np.where(model.victim_node == OUT, True, nodes[model.victim_node])
            utilisation = (self._counts * present) @ demand[:, d] / total
            sizes[d] = min(utilisation, 4.0) ** _SCARCITY * nodes.sum() / total
        return sizes

    def nodes(self, masks: Sequence[Bools]) -> dict[str, Any]:
        """Return the regions, and the gangs with the nodes of their domains."""
        model = self._model
        regions = Regions()
        region = np.array([*map(regions.number, masks), *[0] * len(model.problem.victims)], dtype=np.int64)
        everywhere = np.arange(self._n_nodes)
        lists = [everywhere]
        region_list = []
        for mask in regions.masks:
            if 0 < np.count_nonzero(mask) < _DENSE_REGION * self._n_nodes:
                region_list.append(len(lists))
                lists.append(np.flatnonzero(mask))
            else:
                region_list.append(0)
        gangs = model.gangs.gangs
        first_list = []
        leaves = [(g, leaf) for g, gang in enumerate(gangs) for leaf in gang.leaves]
        gang_keys = {gang.key for gang in gangs} | {leaf.key for _, leaf in leaves}
        for key, domains in enumerate(model.keys.domains):
            first_list.append(len(lists))
            if key in gang_keys:
                inside = group_by(domains[domains >= 0], everywhere[domains >= 0], model.keys.sizes[key])
                lists += np.split(inside.values, inside.start[1:-1]) if model.keys.sizes[key] else []
        largest_first = [sorted(leaf.classes, key=lambda k: -self._size[k]) for _, leaf in leaves]
        leaf_items = self._items_of(lists_of(largest_first))
        leaf = np.full(self._n_items, NONE)
        leaf[leaf_items.values] = np.repeat(np.arange(len(leaves)), np.diff(leaf_items.start))
        tier_of = {classes[0]: tier for tier, classes, _ in model.costs.gang_tiers}
        first_leaf = np.cumsum([0, *(len(gang.leaves) for gang in gangs)]).tolist()
        # The columns are PARENT, GANG_KEY, QUORUM, GANG_TIER and PRESENT.
        leaf_rows = [(g, each.key, 0, tier_of.get(min(each.classes), 0), 0) for g, each in leaves]
        gang_rows = [(first_leaf[g], gang.key, gang.quorum, 0, 0) for g, gang in enumerate(gangs)]
        return {
            "region": region,
            "region_list": np.array(region_list, dtype=np.int64),
            "allowed": np.array(regions.masks, dtype=np.bool_).reshape(-1, self._n_nodes),
            "node_lists": lists_of(lists),
            "first_domain_list": np.array([*first_list, len(lists)], dtype=np.int64),
            "domain": np.array(model.keys.domains, dtype=np.int32),
            "leaf": leaf,
            "leaf_items": leaf_items,
            "leaves": np.array(leaf_rows, dtype=np.int64).reshape(-1, 5),
            "gangs": np.array([*gang_rows, (len(leaves), 0, 0, 0, 0)], dtype=np.int64),
        }

    def costs(self) -> dict[str, Any]:
        """Return the costs of absence, the budgets, and each tier's cost while all items are absent."""
        costs, items = self._model.costs, self._items
        quotas = list(_quota_allowances(self._model))
        allowances = [*costs.budgets, *costs.limits, *(allowance for allowance, _ in quotas)]
        cost = np.zeros(self._n_tiers, dtype=np.int64)
        largest = np.ones(self._n_tiers)  # the largest cost of one item, by tier
        absence = lists_of(costs.absence_cost, width=2)
        members = lists_of([each.classes for each in allowances])
        tiers, amounts = absence.values.T
        np.add.at(cost, tiers, amounts * np.repeat(self._counts, np.diff(absence.start)))
        np.maximum.at(largest, tiers, amounts)
        budget_items = self._items_of(members)
        # For each pair of a budget and a class: the budget, and what an absent item uses of it. An eviction
        # uses 1, and an absent pod gives its amount back to a quota.
        owners = np.repeat(np.arange(len(allowances)), np.diff(members.start))
        uses = np.ones(len(owners), dtype=np.int64)
        uses[members.start[len(allowances) - len(quotas)] :] = [-a for _, amounts in quotas for a in amounts]
        left = np.array([min(each.limit, 2**62) for each in allowances], np.int64)
        np.subtract.at(left, owners, uses * self._counts[members.values])
        for allowance, balance in zip(allowances, left.tolist(), strict=True):
            for tier, amount in allowance.excess_cost:
                cost[tier] += amount * max(-balance, 0)
        for tier, _, _ in costs.gang_tiers:
            cost[tier] += 1
        # Weights that fold the tiers into one number. The extreme constants keep many tiers within a float.
        unit_prices = np.maximum(1e100 * np.cumprod(1 / (_TIER_RATIO * largest)), 1e-150).tolist()

        def price(each: Cost) -> float:
            return max(sum(unit_prices[tier] * amount for tier, amount in each), 1e-180)

        class_price = np.array([price(each) for each in costs.absence_cost]) * (1 + 0.1 * self._size)
        # An item's peer group is the last tier in which its absence costs.
        default_group = FORBIDDEN_TIER if any(costs.absence_cost) else self._n_tiers - 1
        class_group = np.array(
            [each[-1][0] if each else default_group for each in costs.absence_cost], np.int64
        )
        group = class_group[items.item_class]
        peers = group_by(group, np.arange(self._n_items), self._n_tiers)
        victims = np.flatnonzero(items.class_when_moved == NONE)
        victims = victims[np.lexsort((self._size[items.item_class[victims]], self._importance()[victims]))]
        return {
            "costs": absence,
            "absence_price": class_price,
            "budgets": group_by(members.values, np.column_stack((owners, uses)), self._n_classes),
            "budget_costs": lists_of([each.excess_cost for each in allowances], 2),
            "budget_price": np.array([price(each.excess_cost) for each in allowances], dtype=float),
            "budget_items": budget_items,
            "budget_left": left,
            "cost": cost,
            "cost_limit": cost.copy(),
            "lower_bound": np.zeros_like(cost),
            "peer_group": group,
            "peer_start": peers.start,
            "peers": peers.values.astype(np.int64),
            "peer_position": np.argsort(peers.values).astype(np.int64),
            "n_absent": np.diff(peers.start),
            "residents": group_by(items.initial_node[victims], victims, self._n_nodes),
        }

    def _importance(self) -> Ints:
        """Rank the items by the first tier that counts them, and those under a budget before the others."""
        costs = self._model.costs
        ranks = [2 * (each[0][0] if each else self._n_tiers) for each in costs.absence_cost]
        rank = np.array(ranks, dtype=np.int64) - np.isin(np.arange(self._n_classes), list(costs.violation))
        return rank[self._items.item_class]

    def counters(self, counters: Sequence[DomainCounter]) -> dict[str, Any]:
        """Return the counters of the constraints between pods, with an empty hash table for each."""
        model = self._model
        links: list[tuple[int, int, int, int]] = []  # class, counter, whether it matches, whether it carries
        members = []
        for g, counter in with_checkpoints(enumerate(counters)):
            matching, carriers = set(counter.matching), set(counter.carriers)
            members.append(sorted(matching | carriers))
            links += [(k, g, k in matching, k in carriers) for k in members[-1]]
        table = np.array(links, dtype=np.int64).reshape(-1, 4)
        by_counter = lists_of(members)
        pods = np.concatenate(([0], np.cumsum(model.class_size[by_counter.values])))[by_counter.start]
        rows = np.zeros((len(counters), columns.EXCESS + 1), dtype=np.int64)
        cells = 0
        for row, counter, occupants in zip(rows, counters, np.diff(pods).tolist(), strict=True):
            domains = model.keys.sizes[counter.key]
            # The table's size is a power of two, with a cell for each domain or two for each pod.
            needed = min(domains, 2 * (occupants + len(counter.nodes_of_fixed_pods)) + 1)
            size = 1 << (needed - 1).bit_length()
            row[columns.RULE] = counter.rule
            row[columns.KEY] = counter.key
            row[columns.LIMIT] = min(counter.limit, 2**31)
            row[columns.TIER] = self._n_tiers - 1 if counter.soft else FORBIDDEN_TIER
            row[columns.FIRST_CELL] = cells
            row[columns.CELL_MASK] = size - 1
            row[columns.DOMAINS] = domains
            row[columns.AT_MINIMUM] = domains  # all domains are empty
            cells += size
        return {
            "has_soft_counters": any(counter.soft for counter in counters),
            "counters_of_class": group_by(table[:, 0], table[:, 1:], self._n_classes),
            "counter_items": self._items_of(by_counter),
            "counters": rows,
            "cells": np.tile(np.array([NONE, 0, 0], dtype=np.int32), (cells, 1)),
        }

    def assignment(self) -> dict[str, Any]:
        """Return the priorities of the preemptor rule, the empty assignment, and the buffers."""
        problem, n_items, n_nodes = self._model.problem, self._n_items, self._n_nodes
        pending = [cls.priority if cls.preempts else NO_PRIORITY for cls in problem.classes]
        guards = [
            NO_PRIORITY if v.min_priority_to_violate_pdb is None else v.min_priority_to_violate_pdb
            for v in problem.victims
        ]
        homes = self._items.initial_node[self._items.initial_node != OUT]
        per_node = ("n_exceeded", "overloaded", "overloaded_position", "weighted")
        return {
            **self._items._asdict(),
            **{name: np.zeros(n_nodes, dtype=np.int64) for name in per_node},
            "priority": np.array([*pending, *(v.min_preemptor_priority for v in problem.victims)], np.int64),
            "min_priority_to_violate_pdb": np.array([*pending, *guards], dtype=np.int64),
            "scalars": np.zeros(columns.N_SCALARS, dtype=np.int64),
            "totals": np.zeros(3),
            "node": np.full(n_items, NONE),
            "cards": np.zeros(n_items, dtype=np.int64),
            "target": np.zeros((n_items, 2), dtype=np.int64),
            "movable": np.ones(n_items, dtype=np.bool_),
            "parked": np.zeros(n_items, dtype=np.bool_),
            "open": np.ones(n_nodes, dtype=np.bool_),
            "next": np.arange(n_items + 2 * n_nodes),
            "previous": np.arange(n_items + 2 * n_nodes),
            "evictions": np.bincount(homes, minlength=n_nodes).astype(np.int64),
            "is_weighted": np.zeros(n_nodes, dtype=np.bool_),
            "failures": np.zeros(self._n_classes, dtype=np.int64),
            "chain": np.full(n_items, NONE),
            "log": np.zeros((n_items, 3), dtype=np.int64),
            "logged": np.zeros(n_items, dtype=np.bool_),
            "journal": np.zeros((4 * n_items + 1024, 3), dtype=np.int64),
        }
