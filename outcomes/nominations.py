"""Find the placements that need an eviction, and each victim's preemptor.

These are the nominations of a plan without `immediate_bindings`. See `roles` for the others.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..framework.cycle.runtime import framework_for
from ..framework.state.moves import Bind, Deallocate, Leave, bound_nodes
from .apply import apply_move
from .outcome import Outcome
from .preemptors import preemptor_by_victim

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ..framework.dra.allocation import Allocation
    from ..framework.index.cluster import Cluster
    from ..framework.state.moves import Move
    from ..framework.state.state import State


def derive_nominations(
    cluster: Cluster, initial: State, moves: Sequence[Move], allocations: Mapping[str, Allocation]
) -> Outcome:
    """Return the outcome of valid moves: its nominations, and the preemptor of each victim.

    A placement is a nomination if it would fail at its step with the earlier victims still running. This is
    tested on a second state, from which no pod is evicted.
    """
    nominated: set[int] = set()
    first_leave = next((k for k, move in enumerate(moves) if isinstance(move, Leave)), None)
    if first_leave is not None:
        without_evictions = initial.copy()
        for k, move in enumerate(moves):
            if isinstance(move, Bind) and k > first_leave:
                framework = framework_for(cluster, move.pod)
                if not framework.filter_node(without_evictions, move.pod, move.node).ok:
                    nominated.add(move.pod)
            if isinstance(move, Bind | Deallocate):
                apply_move(cluster, without_evictions, move, allocations)
    placed = bound_nodes(moves)
    preemptor_of = preemptor_by_victim(cluster, moves, frozenset(nominated))
    victims: dict[int, list[int]] = {pod: [] for pod in placed if pod in nominated}
    for victim, preemptor in preemptor_of.items():
        if preemptor is not None and preemptor in victims:
            victims[preemptor].append(victim)
    nominations = {pod: tuple(evicted) for pod, evicted in victims.items()}
    return Outcome(tuple(moves), placed, nominations, preemptor_of, allocations)
