"""Describe a rebalancing problem as `OptionalNodes`: the nodes that may be freed, their prices and limits.

The aggregate relaxation (`relaxation`) and the node relaxation (`priced_moves`) both take it as input.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import numpy as np

from ...models import tiers
from ...outcomes.measures.preferences import occupied_nodes
from ..packing.priced_model import OptionalNodes

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...encoders.mobility import Mobility
    from ...encoders.problem import Problem
    from ...framework.definitions.arrays import Bools

PACKING_GOALS: Final = ("admit", "free-nodes", "cheapest", "pack")
"""The goals that local search and the node relaxation support."""


def is_modelled(name: str) -> bool:
    """Whether the relaxations model a tier of the objective: it counts pods, nodes, prices or moves."""
    totals = tiers.PRICE, tiers.FREE_NODES, "pack", tiers.OUTAGES, tiers.MOVES
    return tiers.kind_of(name) == "scheduled" or name in totals


def move_choice(problem: Problem, names: Sequence[str]) -> OptionalNodes:
    """Return a problem's `OptionalNodes`, with the modelled tiers among `names`, down to `moves`."""
    mobility, count = problem.mobility, problem.cluster.n_nodes
    assert mobility is not None
    modelled = [name for name in names if is_modelled(name)]
    return OptionalNodes(
        tier_names=modelled[: modelled.index(tiers.MOVES) + 1],
        nodes=np.arange(count),
        always_in_use=_kept_nodes(problem),
        prices=np.zeros(count, dtype=np.int64) if mobility.prices is None else mobility.prices,
        # A node group must keep `len(nodes) - max_freed` nodes. Limits are upper limits, so that is negated.
        limits=[
            (dict.fromkeys(nodes, -1), max_freed - len(nodes))
            for nodes, max_freed in mobility.max_emptied_by_group
        ],
    )


def eviction_limits(mobility: Mobility) -> Iterator[tuple[dict[int, int], int]]:
    """Yield each retry limit of a Job and each quota, with the amount that moving each pod uses of it."""
    for job in mobility.retry_limits:
        yield dict.fromkeys(job.pods, 1), job.retries
    for quota in mobility.rules.allowances.quotas:
        yield dict(quota.growth), quota.free


def _kept_nodes(problem: Problem) -> Bools:
    """Return the nodes that count as in use in every plan. If the goal frees no nodes, these are all."""
    mobility, count = problem.mobility, problem.cluster.n_nodes
    assert mobility is not None
    if mobility.goal == "pack":
        return occupied_nodes(problem.cluster, problem.state, list(problem.fixed_pods))
    return (
        mobility.cannot_be_freed
        if mobility.goal in ("free-nodes", "cheapest")
        else np.ones(count, dtype=np.bool_)
    )
