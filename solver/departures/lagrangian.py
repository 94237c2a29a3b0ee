"""The Lagrangian bound in integers, and the victim set of each node type that attains it.

With dual values p_d >= 0 for pods, β_b >= 0 for disruptions and ω_t >= 0 for higher tiers, and z_d scheduled
pods of demand row d:

    L = min over z of Σ_d p_d·z_d − Σ_b β_b·allowed_b − Σ_t ω_t·fixed_t
        + Σ_n min over victim sets of n of [Σ_v cost_v − value of the best pods for the resulting capacity]

Here cost_v is the cheaper of a compliant and a violating eviction of v. The pods' value is the minimum over
a joint knapsack and one per scarce resource.

Derivation: docs/proof.md, "Victim sets".
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from .knapsack import Knapsack

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ...framework.vocabulary.arrays import Ints
    from .choices import Choices
    from .demand import Demand
    from .kinds import Kinds

# Dual values are multiples of 1 / SCALE of one victim.
SCALE = 2**20
# Grid cells times demand rows of all joint knapsacks.
_MOST_CELLS = 3_000_000


class DualValues(NamedTuple):
    """Non-negative dual values of demand rows, budgets and tiers, in multiples of 1 / `SCALE`."""

    pods: Ints
    budgets: Ints
    tiers: Mapping[str, int]


class Best(NamedTuple):
    """The bound times `SCALE`, and each node type's best victim set and pods."""

    value: int
    choice: Ints
    pods: Ints


def _views(choices: Choices, demand: Demand) -> Iterator[tuple[Ints, Ints]]:
    """Yield requests and capacities: of all resources together on a coarser grid, then of each alone."""
    if (resources := len(demand.need)) > 1:
        steps = int((_MOST_CELLS / choices.most.size) ** (1 / resources)) + 1
        unit = choices.capacity.max(axis=1, keepdims=True) // steps + 1
        yield demand.need // unit, choices.capacity // unit
    yield from zip(demand.need[:, None], choices.capacity[:, None], strict=True)


def evaluate(
    choices: Choices, kinds: Kinds, demand: Demand, fixed: Mapping[str, int], prices: DualValues
) -> Best:
    """Evaluate the Lagrangian at some dual values, given the fixed tiers."""
    cost = kinds.costs(prices.tiers, prices.budgets)
    entries = np.concatenate(([0], np.cumsum(cost[choices.kind] * choices.number)))
    asked = entries[choices.start[1:]] - entries[choices.start[:-1]]
    lengths = np.diff(choices.first)
    sign = np.repeat(choices.signature, lengths)
    views = list(_views(choices, demand))
    sacks = [
        [
            Knapsack(need, most.tolist(), prices.pods.tolist(), capacity.max(axis=1))
            for need, capacity in views
        ]
        for most in choices.most
    ]
    values = np.array(
        [
            np.stack([mine[r].profit for mine in sacks])[sign, *capacity]
            for r, (_, capacity) in enumerate(views)
        ]
    )
    tight = values.argmin(axis=0)
    adds = asked - values.min(axis=0)
    least = np.minimum.reduceat(adds, choices.first[:-1])
    attained = np.flatnonzero(adds == np.repeat(least, lengths))
    _, place = np.unique(np.repeat(np.arange(len(lengths)), lengths)[attained], return_index=True)
    chosen = attained[place]
    pods = np.zeros((len(chosen), len(demand.size)), dtype=np.int64)
    for s, mine in enumerate(sacks):
        for r, sack in enumerate(mine):
            here = np.flatnonzero((choices.signature == s) & (tight[chosen] == r))
            pods[here] = sack.pods(views[r][1][:, chosen[here]])
    value = demand.cheapest(prices.pods) - int(prices.budgets @ kinds.allowed)
    value -= sum(prices.tiers.get(name, 0) * most for name, most in fixed.items())
    return Best(value + int(least @ choices.times), chosen, pods)
