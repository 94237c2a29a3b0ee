"""Prepare the arguments with which `loops.node_ranks` ranks the nodes for a class of pods."""

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import numpy as np

from ..definitions.arrays import Ints
from ..definitions.releases import BalancedAllocation
from ..loops import node_ranks
from ..plugins.node_resources_balanced_allocation import NodeResourcesBalancedAllocation
from ..plugins.node_resources_fit import NodeResourcesFit

if TYPE_CHECKING:
    from ..plugins.base import LocalFilter, ScorePlugin

_STRATEGIES: Final = {
    "LeastAllocated": node_ranks.LEAST_ALLOCATED,
    "MostAllocated": node_ranks.MOST_ALLOCATED,
    "RequestedToCapacityRatio": node_ranks.REQUESTED_TO_CAPACITY_RATIO,
}
_NO_RESOURCES: Final[Ints] = np.zeros((0, 4), dtype=np.int64)


class ResourceRanking(NamedTuple):
    """The last arguments of `rank_nodes`. A scorer that does not run has the weight 0."""

    demands: Ints
    fit: Ints
    fit_weight: int
    strategy: int
    shape: Ints
    balance: Ints
    balance_weight: int
    scores_change: bool


def resource_ranking(
    filters: Sequence[tuple[LocalFilter, Any]], scorers: Sequence[tuple[ScorePlugin, Any, int]]
) -> ResourceRanking | None:
    """Return the arguments for a class's local filters and scorers, or None if the loop does not cover them.

    Each plugin comes with its data, and a scorer also with its weight.
    """
    if len(filters) != 1:
        return None
    [(fit_filter, requests)] = filters
    if type(fit_filter) is not NodeResourcesFit or any(requests.served_by_devices):
        return None
    fit = balance = _NO_RESOURCES
    fit_weight = balance_weight = 0
    for plugin, data, weight in scorers:
        if plugin is fit_filter:
            fit, fit_weight = data.table, weight
        elif type(plugin) is NodeResourcesBalancedAllocation:
            balance, balance_weight = data.table, weight
        else:
            return None
    strategy = _STRATEGIES[fit_filter.strategy.type]
    scores_change = fit_filter.cluster.release.balanced_allocation is not BalancedAllocation.SHARES
    return ResourceRanking(
        requests.table, fit, fit_weight, strategy, fit_filter.shape, balance, balance_weight, scores_change
    )
