"""Build the arrays of the compiled local search from the array model.

`solver.kernel.search_state` describes each array and its columns. In short, an *item* is a pod that the
search decides on, a *meter* measures devices, a *region* is the nodes that pass a class's static filters, a
*counter* is a constraint between pods, and a *leaf* is a pod group of a gang. A *budget* is any limit on
absent items: a PodDisruptionBudget, a limit on evictions, or a quota.
"""

from __future__ import annotations

from collections import Counter
from math import gcd
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import numpy as np

from ...encoders.reclaim_rows import binding_reclaim_limits
from ...framework.rules.reclaiming import initial_usage
from ...runtime.checkpoints import with_checkpoints
from ..arrays.costs import FORBIDDEN_TIER, Allowance
from ..arrays.model import OUT, MaskTable
from ..kernel import search
from ..kernel import search_state as columns
from ..kernel.search_state import NO_PRIORITY, NONE, SearchArrays
from ..kernel.tables import Lists, concatenated_ranges, group_by, lists_of
from .device_tables import device_tables, meter_scales, served_nodes

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from ..arrays.costs import Cost
    from ..arrays.counters import DomainCounter, TopologyKeys
    from ..arrays.model import ArrayModel
    from ..kernel.compiler import Kernel
    from ..kernel.tables import FloatMatrix, FloatVector, IntMatrix, SmallMatrix

# A dimension's weight in a pod's size grows with this power of its utilisation.
_SCARCITY: Final = 4
# Utilisation is capped, so that one oversubscribed dimension does not hide all others.
_MAX_UTILISATION: Final = 4.0
# When choosing what to eject, a tier outweighs this many pods of the next.
_TIER_RATIO: Final = 16.0
# Prices start this high and have these floors, so that many tiers fit the range of a float.
_FIRST_TIER_PRICE: Final = 1e100
_MIN_TIER_PRICE: Final = 1e-150
_MIN_PRICE: Final = 1e-180
# Among pods of equal cost, the largest has this much higher a price, since it is harder to place again.
_SIZE_SURCHARGE: Final = 0.1
# A region with at least this share of the nodes is sampled from the list of all nodes.
_DENSE_REGION: Final = 0.5
_WASTEFUL_NODES: Final = 256
# The fields from this one on change during a search.
_FIRST_DYNAMIC: Final = SearchArrays._fields.index("scalars")


class Items(NamedTuple):
    """The items of a search, as in `SearchArrays`. Each array has one entry for each item."""

    item_class: Ints
    class_when_moved: Ints  # the class on any node but the initial one; NONE for a victim, which cannot move
    initial_node: Ints  # NONE for a pending pod

    @classmethod
    def of(cls, model: ArrayModel) -> Items:
        """Return the pending pods and the victims of a round."""
        classes = model.item_class
        return cls(
            classes, np.where(classes < model.n_pod_classes, classes, NONE), model.victim_node[classes]
        )


def usable_nodes(model: ArrayModel) -> list[Bools]:
    """Return a mask of the nodes that local search may use for each pod class.

    These are its feasible nodes, without those that are overcommitted in a dimension that it needs, and
    without those that its gang may not use or whose devices cannot serve it.
    """
    masks = [model.node_masks[region] for region in model.mask_of_class.tolist()]
    with_devices: dict[tuple[int, int], Bools] = {}
    for c in model.devices.slots:
        if (key := (model.mask_of_class.item(c), model.devices.shape_of.item(c))) not in with_devices:
            with_devices[key] = masks[c] & served_nodes(model.devices, key[1])
        masks[c] = with_devices[key]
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
    """Yield each quota as an allowance, with the amount that a pod of each of its classes takes.

    The kernel counts absent pods, so `sum(amount * placed) <= quota` is written as
    `0 <= (quota - sum(amount * all pods)) + sum(amount * absent)`. The bracket is the allowance's limit.

    An absent victim gives its amount back too. Charges that depend on the node are left to the filters. So
    are quotas whose amounts do not fit the kernel's 32-bit tables.
    """
    for row in model.costs.quotas:
        amounts: Counter[int] = Counter()
        for cls, nodes, amount in row.placed:
            is_charged_everywhere = (cls.mask <= nodes).all()
            amounts[cls.index] += amount if is_charged_everywhere else 0
        unit = gcd(*amounts.values(), *(amount for _, amount in row.released)) or 1
        scaled = {c: amount // unit for c, amount in amounts.items() if amount}
        demand_of_all = sum(int(model.class_size[c]) * amount for c, amount in scaled.items())
        limit = max(row.limit, 0) // unit - demand_of_all
        scaled |= {model.n_pod_classes + v.index: n // unit for v, n in row.released if n >= unit}
        can_be_exceeded = limit < 0
        if can_be_exceeded and max(scaled.values()) < 2**31:
            hard_limit: Cost = ((FORBIDDEN_TIER, 1),)
            yield Allowance(limit, list(scaled), excess_cost=hard_limit), list(scaled.values())


def _reclaim_allowances(model: ArrayModel) -> Iterator[tuple[Allowance, list[int]]]:
    """Yield the borrowed quota of each queue as an allowance, with the amount that an eviction gives back.

    The amounts are negative, because absent pods use this allowance. It is stricter than the rule: it takes
    the quota that allows most evictions, and assumes that the smallest job is the last. Jobs that their own
    queue may preempt are left to the replay.
    """
    problem = model.problem
    for limit, classes in binding_reclaim_limits(problem):
        usage, rows = initial_usage(problem.cluster), []
        for quota in limit.quotas:
            amounts = {
                model.n_pod_classes + each.victim.index: (amount, each.pods_per_job, each.size)
                for each in classes
                if not each.own_preemptors
                and (amount := sum(n for name, n in each.job.amounts.items() if quota in usage.path(name)))
            }
            allowed = usage.borrowed(quota) - 1 + min((n for n, _, _ in amounts.values()), default=0)
            total = sum(n * size for n, _, size in amounts.values())
            by_pod = {c: -(-n // pods_per_job) for c, (n, pods_per_job, _) in amounts.items()}
            rows.append((allowed / max(total, 1) if amounts else 1.0, allowed, by_pod))
        share, allowed, by_pod = max(rows, key=lambda row: row[0], default=(1.0, 0, {}))
        unit = gcd(*by_pod.values()) or 1
        if share < 1 and max(by_pod.values()) // unit < 2**31:
            allowance = Allowance(allowed // unit, list(by_pod), excess_cost=((FORBIDDEN_TIER, 1),))
            yield allowance, [-amount // unit for amount in by_pod.values()]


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
        **builder.node_lists(masks),
        **builder.gangs(),
        **builder.costs(),
        **builder.peers(),
        **builder.counters(counters),
        **builder.assignment(),
        **_no_preferences(),
    )
    # Count the pods that run in every plan, given as pairs of a counter and a node.
    pairs = [
        np.column_stack((np.full(len(c.nodes_of_fixed_pods), k), c.nodes_of_fixed_pods))
        for k, c in enumerate(counters)
    ]
    if pairs:
        tier = patience = steps = 0  # this task ignores them
        flat_pairs = np.concatenate(pairs).astype(np.int64).ravel()
        kernel(state, search.COUNT_FIXED, flat_pairs, tier, patience, steps)
    return state


def _no_preferences() -> dict[str, Any]:
    """Return the fields that `solver.preferences.state` fills."""
    return {
        "item_pods": np.zeros((0, 2), dtype=np.int64),
        "preferences": lists_of([], width=3),
        "node_preferences": lists_of([], width=3),
        "node_penalty": np.zeros((0, 0), dtype=np.int32),
        **{name: np.zeros(0, dtype=np.int64) for name in ("baseline_node", "binding_step", "opening_step")},
        "preference_cost": np.zeros(columns.N_PREFERENCE_COSTS, dtype=np.int64),
        "preference_limit": np.zeros(columns.N_PREFERENCE_COSTS, dtype=np.int64),
    }


def counter_tables(
    rules: Sequence[tuple[int, int, int, int, int]], keys: TopologyKeys, n_pods: Ints
) -> tuple[IntMatrix, SmallMatrix]:
    """Return the rows of some counters and their empty hash tables.

    Each of `rules` is a rule, key, limit, tier and weight. `n_pods` is the most pods that each counts.
    """
    rows = np.zeros((len(rules), columns.N_COUNTER_COLUMNS), dtype=np.int64)
    given = [columns.RULE, columns.KEY, columns.LIMIT, columns.TIER, columns.WEIGHT]
    rows[:, given] = np.array(rules, dtype=np.int64).reshape(-1, len(given))
    n_domains = np.array(keys.sizes, dtype=np.int64)[rows[:, columns.KEY]]
    # A table's size is a power of two, with a cell for each domain or two for each pod.
    sizes = 2 ** np.ceil(np.log2(np.clip(n_domains, 1, 2 * n_pods + 1))).astype(np.int64)
    rows[:, columns.FIRST_CELL] = np.cumsum(sizes) - sizes
    rows[:, columns.CELL_MASK] = sizes - 1
    rows[:, columns.DOMAINS] = rows[:, columns.AT_MINIMUM] = n_domains  # all domains are empty
    cells = np.zeros((int(sizes.sum()), columns.N_CELL_COLUMNS), dtype=np.int32)
    cells[:, columns.DOMAIN] = NONE
    return rows, cells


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
        """Replace each class in some lists by its items: if class 0 has items 0 and 1, [0] becomes [0, 1]."""
        counts = self._counts[classes.values]
        items_before = np.concatenate(([0], np.cumsum(counts)))  # by position in `classes.values`
        start = items_before[classes.start].astype(np.int64)
        return Lists(
            start, self._by_class.values[concatenated_ranges(self._by_class.start[classes.values], counts)]
        )

    def _demand_and_capacity(self) -> tuple[FloatMatrix, FloatMatrix]:
        """Return each class's demand, and each node's capacity without victims: resources, then meters."""
        model, devices, first_victim = self._model, self._model.devices, self._model.n_pod_classes
        scales, nodes = meter_scales(devices)[devices.layout_of], model.victim_node[first_victim:]
        # A victim's devices are known, so they are part of its demand. A pending pod's are chosen later.
        release, meter_capacity = devices.release * scales[nodes], devices.free * scales
        np.add.at(meter_capacity, nodes, release * model.class_size[first_victim:, None])
        padding = (0, 0), (0, int(not model.demand.shape[1]))  # the kernel needs a resource
        demand = np.hstack((np.pad(model.demand, padding), np.pad(release, ((first_victim, 0), (0, 0)))))
        capacity = np.hstack((np.pad(model.capacity, padding), meter_capacity))
        return np.asarray(demand, dtype=float), np.ascontiguousarray(capacity, dtype=float)

    def _sorted_by_demand(self, resource_demand: FloatMatrix) -> dict[str, Any]:
        """Return the tables with which the search finds pods that are slightly smaller than a given one.

        For each resource, `by_demand` sorts the items, and `demand_rank` counts those below each class.
        """
        items = np.flatnonzero(self._items.class_when_moved != NONE)  # all but the victims
        by_resource = resource_demand[self._items.item_class[items]].T
        n_smaller = [
            np.searchsorted(np.sort(row), resource_demand[:, d]) for d, row in enumerate(by_resource)
        ]
        order = np.argsort(by_resource, axis=1, kind="stable")
        return {
            "by_demand": np.ascontiguousarray(items[order], np.int32),
            "demand_rank": np.array(n_smaller, dtype=np.int32),
        }

    def capacities(self, masks: Sequence[Bools]) -> dict[str, Any]:
        """Return the demands, sizes and free capacities.

        The tables by class and by item end with a row of zeros, which the index `NONE` selects.
        """
        model = self._model
        demand, free = self._demand_and_capacity()
        n_dimensions = demand.shape[1]
        first_card = n_dimensions - model.devices.free.shape[1]
        resource_demand = demand[:, :first_card]
        # An overload is measured in units of the dimension's mean demand.
        n_users = np.maximum(model.class_size @ (demand > 0), 1)
        total_demand = np.maximum(model.class_size @ demand, 1)
        penalty = n_users / total_demand
        penalty[first_card:] = 1  # see `meter_scales`
        size = resource_demand @ self._scarcity(resource_demand, free, masks)
        self._size = size / max(size.max(initial=0), 1e-300) + 1e-9  # positive, and at most about 1
        return {
            **self._sorted_by_demand(resource_demand),
            "first_card": first_card,
            "demand": np.ascontiguousarray(np.vstack((demand, np.zeros(n_dimensions)))),
            "end_of_demand": np.append(((demand != 0) * np.arange(1, n_dimensions + 1)).max(axis=1), 0),
            **device_tables(model, first_card),
            "size": self._size,
            "initial_penalty": penalty,
            "free": free,
            "dual_price": np.zeros_like(free),
            "wasteful_nodes": np.full(_WASTEFUL_NODES, NONE),
            "overload_penalty": np.tile(penalty, (self._n_nodes, 1)),
            "load": np.zeros((self._n_items + 1, n_dimensions)),
            "end_of_load": np.zeros(self._n_items + 1, dtype=np.int64),
        }

    def _scarcity(self, demand: FloatVector, free: FloatVector, masks: Sequence[Bools]) -> FloatVector:
        """Return the size of one unit of each resource: its share of a mean node, weighted by utilisation.

        A node is counted only if some pending pod that needs the resource may run on it.
        """
        model, sizes = self._model, np.zeros(demand.shape[1])
        for d in range(len(sizes)):
            nodes = np.zeros(self._n_nodes, dtype=np.bool_)
            users = np.flatnonzero(demand[: model.n_pod_classes, d]).tolist()
            for mask in {id(masks[c]): masks[c] for c in users}.values():  # classes share their masks
                nodes |= mask
            capacity = max(free[nodes, d].sum(), 1.0)
            # The classes that compete for this capacity: all pending ones, and the victims on these nodes.
            competes = np.where(model.victim_node == OUT, True, nodes[model.victim_node])
            utilisation = (self._counts * competes) @ demand[:, d] / capacity
            weight = min(utilisation, _MAX_UTILISATION) ** _SCARCITY
            sizes[d] = weight * nodes.sum() / capacity  # the weight, divided by a mean node's capacity
        return sizes

    def node_lists(self, masks: Sequence[Bools]) -> dict[str, Any]:
        """Return the regions, and the lists of nodes: all nodes, each small region, and each gang domain."""
        model = self._model
        regions = MaskTable()
        region = np.array([*map(regions.index_of, masks), *[0] * len(model.problem.victims)], dtype=np.int64)
        all_nodes = np.arange(self._n_nodes)
        node_lists = [all_nodes]
        region_list = []
        for mask in regions.masks:
            if 0 < np.count_nonzero(mask) < _DENSE_REGION * self._n_nodes:
                region_list.append(len(node_lists))
                node_lists.append(np.flatnonzero(mask))
            else:
                region_list.append(0)  # the list of all nodes
        gangs = model.gangs.gangs
        gang_keys = {gang.key for gang in gangs} | {leaf.key for gang in gangs for leaf in gang.leaves}
        first_domain_list = []
        for key, domains in enumerate(model.keys.domains):
            first_domain_list.append(len(node_lists))
            if key in gang_keys and model.keys.sizes[key]:
                by_domain = group_by(domains[domains >= 0], all_nodes[domains >= 0], model.keys.sizes[key])
                node_lists += np.split(by_domain.values, by_domain.start[1:-1])
        return {
            "region": region,
            "region_list": np.array(region_list, dtype=np.int64),
            "allowed": np.array(regions.masks, dtype=np.bool_).reshape(-1, self._n_nodes),
            "node_lists": lists_of(node_lists),
            "first_domain_list": np.array([*first_domain_list, len(node_lists)], dtype=np.int64),
            "domain": np.array(model.keys.domains, dtype=np.int32),
        }

    def gangs(self) -> dict[str, Any]:
        """Return the gangs, their leaves, and the items of each leaf."""
        gangs = self._model.gangs.gangs
        n_leaves = [len(gang.leaves) for gang in gangs]
        leaves = [leaf for gang in gangs for leaf in gang.leaves]
        largest_first = [sorted(leaf.classes, key=lambda k: -self._size[k]) for leaf in leaves]
        leaf_items = self._items_of(lists_of(largest_first))
        leaf_of_item = np.full(self._n_items, NONE)
        leaf_of_item[leaf_items.values] = np.repeat(np.arange(len(leaves)), np.diff(leaf_items.start))
        # A tier may count some pod groups as one each. They are identified by their first class.
        tier_of = {min(classes): tier for tier, classes, _ in self._model.costs.gang_tiers}

        leaf_rows = np.zeros((len(leaves), columns.N_LEAF_COLUMNS), dtype=np.int64)
        leaf_rows[:, columns.GANG] = np.repeat(np.arange(len(gangs)), n_leaves)
        leaf_rows[:, columns.LEAF_KEY] = [leaf.key for leaf in leaves]
        leaf_rows[:, columns.LEAF_TIER] = [tier_of.get(min(leaf.classes), 0) for leaf in leaves]
        # An extra last row marks the end of the last gang's leaves.
        gang_rows = np.zeros((len(gangs) + 1, columns.N_GANG_COLUMNS), dtype=np.int64)
        gang_rows[:, columns.FIRST_LEAF] = np.cumsum([0, *n_leaves])
        gang_rows[:-1, columns.GANG_KEY] = [gang.key for gang in gangs]
        gang_rows[:-1, columns.QUORUM] = [gang.quorum for gang in gangs]
        return {"leaf": leaf_of_item, "leaf_items": leaf_items, "leaves": leaf_rows, "gangs": gang_rows}

    def _prices(self, costs: Sequence[Cost], absence: Lists) -> FloatVector:
        """Fold each cost into one number, in which a tier outweighs `_TIER_RATIO` pods of the next.

        `absence` has the pairs (tier, amount) of all classes, which show the most that a pod costs in a tier.
        """
        tiers, amounts = absence.values.T
        max_pod_cost = np.ones(self._n_tiers)
        np.maximum.at(max_pod_cost, tiers, amounts)
        tier_prices = _FIRST_TIER_PRICE * np.cumprod(1 / (_TIER_RATIO * max_pod_cost))
        price_of = np.maximum(tier_prices, _MIN_TIER_PRICE).tolist()
        prices = [sum(price_of[tier] * amount for tier, amount in cost) for cost in costs]
        return np.array([max(price, _MIN_PRICE) for price in prices], dtype=float)

    def costs(self) -> dict[str, Any]:
        """Return the costs of absence, the budgets, and each tier's cost while all items are absent."""
        costs = self._model.costs
        absence = lists_of(costs.absence_cost, width=2)
        eviction_budgets = [*costs.budgets, *costs.eviction_limits]
        quotas = [*_quota_allowances(self._model), *_reclaim_allowances(self._model)]
        budgets = [*eviction_budgets, *(allowance for allowance, _ in quotas)]
        excess_costs = [budget.excess_cost for budget in budgets]

        # For each pair of a budget and one of its classes: the budget, and what an absent item uses of it.
        classes = lists_of([budget.classes for budget in budgets])
        budget_of_pair = np.repeat(np.arange(len(budgets)), np.diff(classes.start))
        use = np.ones(len(budget_of_pair), dtype=np.int64)  # an eviction uses 1
        first_quota_pair = classes.start[len(eviction_budgets)]
        use[first_quota_pair:] = [-amount for _, amounts in quotas for amount in amounts]  # gives quota back
        budget_left = np.array([min(budget.limit, 2**62) for budget in budgets], np.int64)
        np.subtract.at(budget_left, budget_of_pair, use * self._counts[classes.values])

        # The cost of each tier in the initial state, in which all items are absent.
        cost = np.zeros(self._n_tiers, dtype=np.int64)
        tiers, amounts = absence.values.T
        np.add.at(cost, tiers, amounts * np.repeat(self._counts, np.diff(absence.start)))
        for excess_cost, left in zip(excess_costs, budget_left.tolist(), strict=True):
            for tier, amount in excess_cost:
                cost[tier] += amount * max(-left, 0)
        for tier, _, _ in costs.gang_tiers:
            cost[tier] += 1  # a pod group without any pod
        return {
            "costs": absence,
            "absence_price": self._prices(costs.absence_cost, absence) * (1 + _SIZE_SURCHARGE * self._size),
            "budgets": group_by(classes.values, np.column_stack((budget_of_pair, use)), self._n_classes),
            "budget_costs": lists_of(excess_costs, width=2),
            "budget_price": self._prices(excess_costs, absence),
            "budget_items": self._items_of(classes),
            "budget_left": budget_left,
            "cost": cost,
            "cost_limit": cost.copy(),
            "lower_bound": np.zeros_like(cost),
        }

    def peers(self) -> dict[str, Any]:
        """Group the items by the last tier in which their absence costs, and the victims by node."""
        absence_costs = self._model.costs.absence_cost
        # Items whose absence costs nothing go to group 0, which no tier uses. If that is true of all items,
        # the search only moves pods. They then go to the last group instead, whose items a repair never takes
        # out (`repair_moves._may_stay_absent`).
        costless_group = FORBIDDEN_TIER if any(absence_costs) else self._n_tiers - 1
        last_tier = [max(cost)[0] if cost else costless_group for cost in absence_costs]
        group = np.array(last_tier, np.int64)[self._items.item_class]
        peers = group_by(group, np.arange(self._n_items), self._n_tiers)
        victims = self._victims_by_importance()
        return {
            "peer_group": group,
            "peer_start": peers.start,
            "peers": peers.values.astype(np.int64),
            "peer_position": np.argsort(peers.values).astype(np.int64),
            "n_absent": np.diff(peers.start),
            "residents": group_by(self._items.initial_node[victims], victims, self._n_nodes),
        }

    def _victims_by_importance(self) -> Ints:
        """Sort the victims by the first tier that counts them, then those under a PDB first, then by size."""
        costs = self._model.costs
        first_tier = [min(cost)[0] if cost else self._n_tiers for cost in costs.absence_cost]
        has_no_pdb = ~np.isin(np.arange(self._n_classes), list(costs.violation_cost))
        victims = np.flatnonzero(self._items.class_when_moved == NONE)
        classes = self._items.item_class[victims]
        return victims[np.lexsort((self._size[classes], has_no_pdb[classes], np.array(first_tier)[classes]))]

    def counters(self, counters: Sequence[DomainCounter]) -> dict[str, Any]:
        """Return the counters of the constraints between pods, with an empty hash table for each."""
        model = self._model
        links: list[tuple[int, ...]] = []  # class, counter, and whether it matches, carries and is late
        members = []
        for index, counter in with_checkpoints(enumerate(counters)):
            matching, carriers = counter.weights or dict.fromkeys(counter.matching, 1), set(counter.carriers)
            members.append(sorted(carriers.union(matching)))
            links += [(k, index, matching.get(k, 0), k in carriers, k in counter.late) for k in members[-1]]
        table = np.array(links, dtype=np.int64).reshape(-1, 5)
        link_class, link_rows = table[:, 0], table[:, 1:]
        by_counter = lists_of(members)
        running_total = np.concatenate(([0], np.cumsum(model.class_size[by_counter.values])))
        n_fixed = np.array([len(counter.nodes_of_fixed_pods) for counter in counters], dtype=np.int64)
        rules = [
            (c.rule, c.key, min(c.limit, 2**31), self._n_tiers - 1 if c.soft else FORBIDDEN_TIER, 1)
            for c in counters
        ]
        rows, empty_cells = counter_tables(
            rules, model.keys, np.diff(running_total[by_counter.start]) + n_fixed
        )
        return {
            "has_soft_counters": any(counter.soft for counter in counters),
            "counters_of_class": group_by(link_class, link_rows, self._n_classes),
            "counter_items": self._items_of(by_counter),
            "counters": rows,
            "cells": empty_cells,
        }

    def assignment(self) -> dict[str, Any]:
        """Return the priorities of the preemptor rule, the empty assignment, and the buffers."""
        problem, n_items, n_nodes = self._model.problem, self._n_items, self._n_nodes
        pending = [cls.priority if cls.preempts else NO_PRIORITY for cls in problem.classes]
        pdb_priorities = [
            NO_PRIORITY if v.min_priority_to_violate_pdb is None else v.min_priority_to_violate_pdb
            for v in problem.victims
        ]
        initial_nodes = self._items.initial_node[self._items.initial_node != OUT]
        # Each node has two linked lists of its items. Their heads follow the items in `next` and `previous`.
        n_list_entries = n_items + columns.N_NODE_LISTS * n_nodes
        journal_length = 4 * n_items + 1024  # a longer trial is given up
        per_node = ("n_exceeded", "overloaded", "overloaded_position", "penalised")
        return {
            **self._items._asdict(),
            **{name: np.zeros(n_nodes, dtype=np.int64) for name in per_node},
            # For a victim, this is the lowest priority that may preempt it.
            "priority": np.array([*pending, *(v.min_preemptor_priority for v in problem.victims)], np.int64),
            # Only the entries of victims are read.
            "min_priority_to_violate_pdb": np.array([*pending, *pdb_priorities], dtype=np.int64),
            "scalars": np.zeros(columns.N_SCALARS, dtype=np.int64),
            "totals": np.zeros(columns.N_TOTALS),
            "node": np.full(n_items, NONE),
            "cards": np.zeros(n_items, dtype=np.int64),
            "target": np.zeros((n_items, 2), dtype=np.int64),
            "movable": np.ones(n_items, dtype=np.bool_),
            "parked": np.zeros(n_items, dtype=np.bool_),
            "open": np.ones(n_nodes, dtype=np.bool_),
            "next": np.arange(n_list_entries),
            "previous": np.arange(n_list_entries),
            "evictions": np.bincount(initial_nodes, minlength=n_nodes).astype(np.int64),
            "is_penalised": np.zeros(n_nodes, dtype=np.bool_),
            "failures": np.zeros(self._n_classes, dtype=np.int64),
            "chain": np.full(n_items, NONE),
            "log": np.zeros((n_items, columns.N_LOG_COLUMNS), dtype=np.int64),
            "logged": np.zeros(n_items, dtype=np.bool_),
            "journal": np.zeros((journal_length, columns.N_LOG_COLUMNS), dtype=np.int64),
        }
