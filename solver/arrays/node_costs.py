"""Read a custom tier as costs by class and node, and add them to an array model.

The user's encoder runs on a model that has only the decision variables. Its tier is *linear* if the encoder
adds no variable or constraint of its own. In array shapes, C counts the pod classes, V the victim classes and
N the nodes.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

import numpy as np

from ...encoders import ENCODERS, encode
from ...models.errors import ExtensionError
from ...models.lazy_dataclass import dataclass
from ...outcomes.measures.custom_tiers import custom_tiers
from ..decoder.decoding import count_by_class
from .costs import Allowance
from .counters import CLUSTER_KEY, TopologyKeys

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...encoders.problem import Problem
    from ...framework.definitions.arrays import Ints
    from ...outcomes.outcome import Outcome
    from .costs import Cost
    from .model import ArrayModel

# The most pairs of a class and a node for which the encoder is run.
_MAX_PAIRS: Final = 1_500_000
# The most units of cost for one pod, which suits the relaxation's tolerances. Costs are rounded down.
_COST_STEPS: Final = 2_000


@dataclass(frozen=True, eq=False)
class NodeCosts:
    """A linear tier's cost: `constant`, plus that of each placement and eviction."""

    name: str
    constant: int
    of_placement: Ints  # [C, N]
    of_eviction: Ints  # [V]

    def require_cost(self, problem: Problem, plan: Outcome, cost: int) -> None:
        """Raise an error unless a plan has the `cost` that the tier's value function has given it."""
        placements, evictions = count_by_class(problem, plan)
        encoded = self.constant + sum(n * int(self.of_placement[pair]) for pair, n in placements.items())
        encoded += sum(n * int(self.of_eviction[v]) for v, n in evictions.items())
        if encoded != cost:
            sign = 1 if custom_tiers(problem.cluster)[self.name].sense == "min" else -1
            raise ExtensionError(
                f"tier {self.name}: the encoder gives {sign * encoded} for a plan "
                f"whose value is {sign * cost}; make them agree"
            )


def node_costs(problem: Problem, name: str) -> NodeCosts | None:
    """Return a custom tier's costs; None if it is not linear, or the round is too large for its encoder."""

    def build() -> NodeCosts | None:
        tier, shape = custom_tiers(problem.cluster).get(name), (len(problem.classes), problem.cluster.n_nodes)
        if tier is None or tier.encode is None or problem.mobility or shape[0] * shape[1] > _MAX_PAIRS:
            return None
        context = encode(problem, families=[family for family in ENCODERS if family.name == name])
        [goal], [(_, own_rows)] = context.goals, context.rows_by_rule
        n_decisions = len(context.counts) + len(context.evictions)
        if own_rows or len(context.model.proto.variables) > n_decisions:
            return None
        sign, costs = 1 if goal.sense == "min" else -1, np.zeros(n_decisions, dtype=np.int64)
        np.add.at(costs, [variable.index for variable in goal.terms.variables], goal.terms.coefficients)
        # The variables of the placements come first, in the order of `counts`.
        of_placement = np.zeros(shape, dtype=np.int64)
        classes, nodes = np.array(list(context.counts), dtype=np.int64).reshape(-1, 2).T
        of_placement[classes, nodes] = sign * costs[: len(classes)]
        return NodeCosts(name, sign * goal.terms.constant, of_placement, sign * costs[len(classes) :])

    return problem.memo(("node costs", name), build)


def known_node_costs(problem: Problem) -> NodeCosts | None:
    """Return the costs of the first custom tier, if that is linear and a search has read it."""
    first = next(iter(custom_tiers(problem.cluster)), "")
    return node_costs(problem, first) if problem.has_memo(("node costs", first)) else None


def relative_costs(costs: NodeCosts, problem: Problem) -> Iterator[tuple[int, int, Ints]]:
    """Yield each class's cost on its cheapest node, a factor, and the multiples of it that other nodes add.

    If a cost is the product of a pod's size and a node's rate, all classes have the same multiples.
    """
    for cls, row in zip(problem.classes, costs.of_placement, strict=True):
        lowest = int(row[cls.mask].min()) if cls.mask.any() else 0
        extra = np.where(cls.mask, row - lowest, 0)
        factor = int(np.gcd.reduce(extra)) or 1
        yield lowest, factor, extra // factor


class CostedModel:
    """A round's array model with a linear tier after its first `n_above` tiers, for the node relaxation.

    The model's cost is never negative: in the tier's own terms, it is at least `offset + unit * cost`.
    """

    def __init__(self, base: ArrayModel, costs: NodeCosts, n_above: int) -> None:
        problem, self._position = base.problem, n_above + 1
        relative = list(relative_costs(costs, problem))
        # A class's cheapest choice, a node or none, is free.
        free_choice = np.array([min(lowest, 0) for lowest, _, _ in relative], dtype=np.int64)
        free_choice = np.append(free_choice, np.minimum(costs.of_eviction, 0))
        self.offset = costs.constant + int(free_choice @ base.class_size)
        of_absence = np.append(-free_choice[: len(relative)], np.maximum(costs.of_eviction, 0))
        amounts = [*of_absence.tolist(), *(abs(lowest) for lowest, _, _ in relative)]
        highest = max([*amounts, *(abs(low) + factor * int(extra.max()) for low, factor, extra in relative)])
        divisor = np.gcd.reduce([*amounts, *(factor for _, factor, extra in relative if extra.any())])
        self.unit = max(int(divisor), 1) * max(-(-highest // max(int(divisor), 1) // _COST_STEPS), 1)

        keys = TopologyKeys(problem.cluster.n_nodes)
        for domains in base.keys.domains:
            keys.number(domains)
        by_node = [list(self._terms(keys, *each)) for each in relative]
        old = base.costs
        absence = [
            (*self._shifted(cost), *([(self._position, amount)] if amount else ()))
            for cost, amount in zip(old.absence_cost, (of_absence // self.unit).tolist(), strict=True)
        ]
        new = replace(
            old,
            names=[*old.names[:n_above], costs.name, *old.names[n_above:]],
            ideal=[*old.ideal[:n_above], 0, *old.ideal[n_above:]],
            absence_cost=absence,
            violation_cost={k: self._shifted(cost) for k, cost in old.violation_cost.items()},
            budgets=[Allowance(b.limit, b.classes, self._shifted(b.excess_cost)) for b in old.budgets],
            gang_tiers=[(t + (t >= self._position), members, n) for t, members, n in old.gang_tiers],
            placement_costs=by_node,
        )
        self.model = replace(base, keys=keys, costs=new)

    def _shifted(self, cost: Cost) -> Cost:
        return tuple((tier + (tier >= self._position), amount) for tier, amount in cost)

    def _terms(
        self, keys: TopologyKeys, lowest: int, factor: int, extra: Ints
    ) -> Iterator[tuple[int, int, int]]:
        """Yield a class's cost on all nodes, and then on the nodes that have each bit of `extra`."""
        if amount := max(lowest, 0) // self.unit:
            yield self._position, CLUSTER_KEY, amount
        for bit in range(int(extra.max()).bit_length()):
            has_bit = extra >> bit & 1
            if (amount := (factor << bit) // self.unit) and has_bit.any():
                yield self._position, keys.number(has_bit - 1), amount  # one domain, or none
