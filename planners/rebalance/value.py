"""The tiers of a plan of moves: the goal's gain, the outages, then the number of moves (docs/rebalance.md).

The values come from the plan's final state, independently of the model. A *tier* is one term of the
lexicographic objective. `Mobility` holds the goal, and maps each movable pod to its replacement
(`replacement_by_pod`).
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

import numpy as np

from ...models import tiers
from ...outcomes.measures.group_rules import group_violation_messages
from ...outcomes.measures.preferences import PREFERENCE_VALUES
from ...outcomes.measures.skew import total_excess
from ...outcomes.measures.soft_tiers import FinalState, soft_values
from ...outcomes.objective import ObjectiveVector, TierValue

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...encoders.mobility import Mobility
    from ...framework.definitions.arrays import Bools
    from ...framework.index.cluster import Cluster
    from ...framework.state.state import State
    from ...outcomes.outcome import Outcome


def value_of(
    cluster: Cluster, mobility: Mobility, outcome: Outcome, end: State, prefer: str = "none"
) -> ObjectiveVector:
    """Return the tiers of a plan of moves. It is `within_limits` if it breaks no rule of a pod group.

    Parameters
    ----------
    cluster : Cluster
        The cluster in which the replacements of movable pods are pending.
    end : State
        The final state of its steps.
    """
    violations = group_violation_messages(cluster, outcome.placed, outcome.victims)
    return ObjectiveVector(
        tiers=tuple(_tiers(cluster, mobility, outcome, end, prefer)),
        violates={},
        within_limits=not any(True for _ in violations),
    )


def freed_nodes(cluster: Cluster, mobility: Mobility, end: State) -> Bools:
    """Return the nodes that count as freed in a state; bool[N].

    A freed node holds no movable pod, replacement or newly placed pod, and is not one that must be kept. A
    node group with a minimum size has only its most expensive empty nodes freed.
    """
    movers = {*mobility.replacement_by_pod, *mobility.replacement_by_pod.values()}
    if mobility.schedules_pending:
        movers.update(cluster.pending)
    occupied = {int(end.node_of[i]) for i in movers} - {-1}
    free = ~mobility.cannot_be_freed
    free[list(occupied)] = False
    prices = np.zeros(len(free)) if mobility.prices is None else mobility.prices
    # The cheapest empty nodes make up a group's minimum.
    for nodes, max_freed in mobility.max_emptied_by_group:
        expensive_first = sorted((n for n in nodes if free[n]), key=lambda n: (-prices[n], -n))
        free[expensive_first[max_freed:]] = False
    return np.asarray(free)


def pending_by_priority(cluster: Cluster, mobility: Mobility) -> Counter[int]:
    """Count the input's pending pods, without replacements, by priority."""
    replacements = frozenset(mobility.replacement_by_pod.values())
    return Counter(cluster.pods[i].priority for i in cluster.pending if i not in replacements)


def _tiers(
    cluster: Cluster, mobility: Mobility, outcome: Outcome, end: State, prefer: str
) -> Iterator[TierValue]:
    """Yield the tiers in order of importance: placed pods, the goal, outages, moves and tie-breakers."""
    placed = outcome.placed
    if mobility.schedules_pending:
        replacements = frozenset(mobility.replacement_by_pod.values())
        admitted = Counter(cluster.pods[i].priority for i in placed if i not in replacements)
        for level in sorted(pending_by_priority(cluster, mobility), reverse=True):
            yield TierValue(tiers.scheduled(level), "max", admitted[level])
    if mobility.goal == "admit":
        final = FinalState(cluster, end, placed, outcome.allocations)
        yield from (TierValue(name, "min", value) for name, value in soft_values(final, of_moves=True))
    elif mobility.goal == tiers.SKEW:
        yield TierValue(tiers.SKEW, "min", total_excess(cluster, end))
    elif mobility.goal in PREFERENCE_VALUES:
        sense, measure = PREFERENCE_VALUES[mobility.goal]
        yield TierValue(mobility.goal, sense, measure(cluster, end, placed))
    else:
        free = freed_nodes(cluster, mobility, end)
        if mobility.prices is not None:
            yield TierValue(tiers.PRICE, "min", int(mobility.prices[~free].sum()))
        if mobility.goal == "free-nodes":
            yield TierValue(tiers.FREE_NODES, "max", int(free.sum()))
    if mobility.only_replicas:
        yield TierValue(tiers.OUTAGES, "min", len(mobility.only_replicas.intersection(outcome.victims)))
    yield TierValue(tiers.MOVES, "min", len(outcome.victims))
    if mobility.minimises_moved_memory:
        memory = cluster.resources.index("memory")
        moved = sum(int(cluster.usage[v][memory]) for v in outcome.victims)
        yield TierValue(tiers.MOVED_MEMORY, "min", moved)
    if prefer not in ("none", mobility.goal):
        sense, measure = PREFERENCE_VALUES[prefer]
        yield TierValue(prefer, sense, measure(cluster, end, placed))
