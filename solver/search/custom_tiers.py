"""The search methods for custom tiers in rounds that are too large for CP-SAT to go first.

A linear tier (`arrays.node_costs`) gets bounds and plans from the node relaxation, and relocations from the
search for preferences (`scores`). Any tier gets a few plans that regroup the placed pods.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.rules.groups import group_of
from ...models.tiers import FALLBACK, kind_of
from ...outcomes.apply import new_allocations
from ...outcomes.measures.custom_tiers import custom_tiers
from ...outcomes.packing import first_node
from ...runtime.checkpoints import with_checkpoints
from ..arrays.decoding import assignment_of, decode
from ..arrays.model import OUT, Assignment
from ..arrays.node_costs import CostedModel, node_costs
from ..arrays.round_model import array_model
from ..decoder.decoding import apply_and_fill, salvage
from ..kernel import relaxation as relaxation_kernel
from ..kernel.compiler import load_kernel
from ..node_relaxation.relaxation import NodeRelaxation
from .draft_methods import Patterns
from .relaxation_methods import ColumnGeneration
from .relaxed_problem import RelaxedProblem
from .scheduler import Method

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...framework.definitions.arrays import Ints
    from ...framework.state.state import State
    from ...outcomes.bound import Source
    from ...runtime.deadline import Deadline
    from ..arrays.model import ArrayModel
    from ..arrays.node_costs import NodeCosts
    from .state import SearchState

# The most node labels by which pods are regrouped, the finest first.
_MAX_LABELS: Final = 4


def linear_costs(state: SearchState, tier: int) -> NodeCosts | None:
    """Return a tier's costs by class and node, if it is a linear custom tier of a large round."""
    name = state.names[tier]
    if not state.is_large or name not in custom_tiers(state.problem.cluster):
        return None
    return node_costs(state.problem, name) if array_model(state.problem) else None


def offer_assignment(state: SearchState, model: ArrayModel, assignment: Assignment, tier: int) -> None:
    """Offer the valid part of an assignment. Pods that it leaves out go where they cost least in a tier."""
    problem, costs = state.problem, linear_costs(state, tier)
    attempt = decode(model, assignment, np.zeros(len(model.class_size), np.bool_), state.incumbent.best)
    allocations = new_allocations(problem.state, attempt.end)
    moves = attempt.moves if attempt.outcome() else salvage(problem, attempt.moves, allocations)
    class_of = {pod: cls.index for cls in problem.classes for pod in cls.pods}

    def cheapest_node(end: State, pod: int, nodes: Ints) -> int:
        if costs is None:
            return first_node(end, pod, nodes)
        return int(nodes[costs.of_placement[class_of[pod], nodes].argmin()])

    # If the tier is above those that count placed pods, further pods may make it worse.
    is_first = not any(kind_of(name) == "scheduled" for name in state.names[:tier])
    for order in ((), None) if is_first else (None,):
        plan = apply_and_fill(problem, moves, allocations, order=order, choose=cheapest_node)
        value = state.offer(*plan)
        if costs is not None:
            costs.require_cost(problem, plan.outcome, value.costs[tier])


class LinearTiers(RelaxedProblem):
    """The array model with each linear tier in turn. It omits the other custom tiers."""

    def __init__(self, state: SearchState) -> None:
        super().__init__(state)
        self._models: dict[int, tuple[CostedModel, NodeRelaxation]] = {}

    def methods(self) -> list[Method]:
        """Return the methods of the relaxation."""
        return [ColumnGeneration(self, share=3.0, urgent=True), Patterns(self, share=4.0)]

    def has_model_for(self, tier: int) -> bool:
        """Whether the tier is linear."""
        return linear_costs(self.state, tier) is not None

    def _tiers_above(self, tier: int) -> list[int]:
        """Return the tiers above one that the relaxation describes."""
        names, custom = self.state.names, custom_tiers(self.state.problem.cluster)
        return [k for k in range(min(tier, names.index(FALLBACK))) if names[k] not in custom]

    def start_relaxation(self, tier: int) -> NodeRelaxation | None:
        """Return a tier's relaxation, building it if its kernel is ready."""
        state = self.state
        state.commit_candidate()
        base, costs = array_model(state.problem), linear_costs(state, tier)
        if tier not in self._models and base and costs:
            costs.require_cost(state.problem, state.incumbent.best, state.incumbent.valuation.costs[tier])
            if kernel := load_kernel(relaxation_kernel, state.deadline, optional=not state.is_large):
                costed = CostedModel(base, costs, len(self._tiers_above(tier)))
                self._models[tier] = costed, NodeRelaxation(costed.model, kernel, state.options.seed)
        return self.relaxation(tier)

    def relaxation(self, tier: int) -> NodeRelaxation | None:
        """Return a tier's relaxation, if it has been built."""
        return self._models[tier][1] if tier in self._models else None

    def costs(self, tier: int) -> tuple[int, ...]:
        """Return the model's costs of the best plan or candidate, down to a tier."""
        costed, costs = self._models[tier][0], self.state.costs
        above = (
            costs[k] + ideal
            for k, ideal in zip(self._tiers_above(tier), costed.model.costs.ideal, strict=False)
        )
        return (*above, (costs[tier] - costed.offset) // costed.unit)

    def assignment(self, tier: int) -> Assignment:
        """Return the best plan as an assignment."""
        return assignment_of(self._models[tier][0].model, self.state.incumbent.best)

    def add_bound(self, tier: int, cost: int, source: Source) -> None:
        """Record a lower bound on a tier's cost in the model."""
        state, costed, name = self.state, self._models[tier][0], self.state.names[tier]
        value = state.incumbent.value_of_cost(name, costed.offset + costed.unit * cost)
        state.add_bound(name, value, state.values_above(tier), source)

    def adopt(self, tier: int, hint: Assignment, deadline: Deadline) -> None:
        """Offer the plan that comes closest to the relaxation's solution."""
        offer_assignment(self.state, self._models[tier][0].model, hint, tier)


class Regrouping(Method):
    """Places the best plan's pods again: cheapest first, or each group and class in a few domains."""

    name = "regrouping"

    def __init__(self, state: SearchState) -> None:
        super().__init__(state)
        self._done: set[tuple[int, ...]] = set()  # the costs above a tier at each turn

    def applies(self, tier: int) -> bool:
        """Whether it is a custom tier of a large round, which has had no turn with these costs above."""
        state = self.state
        is_custom = state.names[tier] in custom_tiers(state.problem.cluster)
        return is_custom and state.is_large and state.costs[:tier] not in self._done

    def is_urgent(self, tier: int) -> bool:
        """Whether it is the first turn. The other methods need a good start."""
        return not self._done

    def first_budget(self, tier: int) -> float:
        """Return a time that grows with the round."""
        return _MAX_LABELS * self.state.sweep_seconds

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Offer the plans; return False, since the same pods would give the same plans."""
        state = self.state
        state.commit_candidate()
        self._done.add(state.costs[:tier])
        if (model := array_model(state.problem)) is None:
            return False
        start = assignment_of(model, state.incumbent.best)
        if linear_costs(state, tier):
            nodes = np.where(model.item_class < model.n_pod_classes, OUT, start.nodes)
            offer_assignment(state, model, Assignment(nodes, np.zeros_like(nodes)), tier)
            return False
        for domains in self._partitions():
            if not deadline.expired:
                offer_assignment(state, model, _regrouped(model, start, domains), tier)
        return False

    def _partitions(self) -> Iterator[Ints]:
        """Yield each node's domain under the finest labels that all nodes have, and then its own number."""
        cluster = self.state.problem.cluster
        counts = Counter(key for node in cluster.nodes for key in node.metadata.labels)
        labels = [cluster.domains(key) for key, count in sorted(counts.items()) if count == cluster.n_nodes]
        labels = [each for each in labels if 1 < each.size < cluster.n_nodes]
        for each in sorted(labels, key=lambda each: -each.size)[:_MAX_LABELS]:
            yield each.ids.astype(np.int64)
        yield np.arange(cluster.n_nodes)


def _regrouped(model: ArrayModel, start: Assignment, domains: Ints) -> Assignment:
    """Place an assignment's new pods by best fit decreasing, with a pod group or class as one item."""
    problem, nodes = model.problem, start.nodes.copy()
    is_new = (model.item_class < model.n_pod_classes) & (nodes != OUT)
    stays = (model.item_class >= model.n_pod_classes) & (nodes != OUT)
    free = model.capacity.copy()
    np.subtract.at(free, nodes[stays], model.demand[model.item_class[stays]])
    units: dict[int, list[int]] = defaultdict(list)
    for item in np.flatnonzero(is_new).tolist():
        group = group_of(problem.cluster, int(model.pods[item]))
        units[~int(model.item_class[item]) if group is None else group.index].append(item)
    scale = np.maximum(free.sum(axis=0), 1)

    def size(items: list[int]) -> tuple[float, float]:
        shares = model.demand[model.item_class[items]] / scale
        return float(shares.sum(axis=0).max(initial=0)), float(shares.max(initial=0))

    for items in sorted(units.values(), key=size, reverse=True):
        domain = OUT
        for n_done, item in enumerate(with_checkpoints(items, 16)):
            cls = model.item_class[item]
            demand = model.demand[cls]
            slots = (free[:, demand > 0] // demand[demand > 0]).min(axis=1, initial=len(nodes))
            slots = np.maximum(slots, 0) * model.node_masks[model.mask_of_class[cls]]
            by_domain = np.bincount(domains, slots)
            if domain == OUT or not by_domain[domain]:  # the tightest that takes the rest, or else the widest
                takes_all = by_domain >= len(items) - n_done
                domain = int(
                    np.where(takes_all, by_domain, np.inf).argmin() if takes_all.any() else by_domain.argmax()
                )
            candidates = np.flatnonzero((domains == domain) & (slots > 0))
            nodes[item] = candidates[slots[candidates].argmin()] if len(candidates) else OUT
            free[nodes[item]] -= demand * (nodes[item] != OUT)
    return Assignment(nodes, np.zeros_like(nodes))
