"""Free another node of the same price instead, if that keeps a workload running, or on several nodes."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.definitions.arrays import distinct
from ..arrays.model import OUT, Assignment
from ..kernel import search as tasks
from ..kernel import search_state as columns

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...framework.definitions.arrays import Bools, Ints
    from ...runtime.deadline import Deadline
    from .search import PreferenceSearch

# The most exchanges that are tried, and the freed nodes that are tried for each node in use.
_MAX_TRIALS: Final = 200
_TRIALS_PER_NODE: Final = 6
# The steps without a gain after which a pod is given up that fits on no node as it is.
_PATIENCE: Final = 64


def exchange_nodes(
    search: PreferenceSearch, prices: Ints, is_optional: Bools, zones: Ints, deadline: Deadline
) -> None:
    """Exchange open and closed nodes while that lowers the cost. Only those that are optional take part."""
    tried: set[tuple[int, int]] = set()
    while len(tried) < _MAX_TRIALS:
        for pair in _pairs(search, prices, is_optional, zones):
            if deadline.expired or len(tried) >= _MAX_TRIALS:
                return
            if pair not in tried:
                tried.add(pair)
                if _try_exchange(search, *pair, deadline):
                    break
        else:
            return


def _pairs(
    search: PreferenceSearch, prices: Ints, is_optional: Bools, zones: Ints
) -> Iterator[tuple[int, int]]:
    """Yield a node to close and one to open, for which no more pods need to move."""
    s = search.state
    n_original = np.bincount(s.initial_node[s.initial_node != OUT], minlength=len(s.open))
    has_pinned_pod = np.isin(
        np.arange(len(s.open)), np.append(s.node[~s.movable], s.initial_node[~s.movable])
    )
    is_optional = is_optional & ~has_pinned_pod
    closed, in_use = np.flatnonzero(is_optional & ~s.open), np.flatnonzero(is_optional & s.open)
    n_risky = np.bincount(s.initial_node[search.risky_to_move()], minlength=len(s.open))
    in_use = in_use[np.argsort(n_risky[in_use], kind="stable")]
    for node in closed[n_risky[closed] > 0].tolist():
        is_similar = (prices[in_use] == prices[node]) & (n_original[in_use] <= n_original[node])
        others = in_use[is_similar & (n_risky[in_use] < n_risky[node])]
        yield from ((other, node) for other in others[:_TRIALS_PER_NODE].tolist())
    for node in distinct(s.node[search.exposed_items()]).tolist():
        if is_optional[node]:
            others = closed[(prices[closed] == prices[node]) & (n_original[closed] >= n_original[node])]
            others = others[np.argsort(zones[others] == zones[node], kind="stable")]
            yield from ((node, other) for other in others[:_TRIALS_PER_NODE].tolist())


def _try_exchange(search: PreferenceSearch, closing: int, opening: int, deadline: Deadline) -> bool:
    """Open a node for its own pods and place those of another again; keep that if it gains."""
    s = search.state
    before, tiers, cost = search.assignment, search.tier_costs, search.cost
    nodes = np.where(s.initial_node == opening, opening, np.where(s.node == closing, OUT, s.node))
    displaced = np.flatnonzero((nodes == OUT) & (before.nodes != OUT))
    displaced = displaced[np.argsort(-s.size[s.class_when_moved[displaced]], kind="stable")]
    s.open[closing], s.open[opening] = False, True
    search.assign(Assignment(nodes, before.cards))
    search.run_task(tasks.FILL, displaced, tier=len(s.cost))
    s.scalars[columns.EXTRA_MOVES] = 1  # the inserted pod itself
    for item in displaced[s.node[displaced] == OUT].tolist():
        search.run_task(tasks.INSERT, np.array([item]), int(s.peer_group[item]), _PATIENCE, steps=_PATIENCE)
    is_complete = np.array_equal(s.node == OUT, before.nodes == OUT) and not s.scalars[columns.N_OVERLOADED]
    if is_complete and (search.tier_costs <= tiers).all():
        search.descend(deadline, among=s.node != before.nodes)
        if search.cost < cost:
            return True
    s.open[closing], s.open[opening] = True, False
    search.assign(before)
    return False
