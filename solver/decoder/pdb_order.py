"""Reorder a plan so that evictions within their PodDisruptionBudgets come before those that violate one.

The Eviction API grants requests (`Mark` steps) in order until a budget is used up. If the violating victims
come last, it refuses exactly those, because their set is minimal (`outcomes.budget_violations`). The new
order must still pass the replay.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ...framework.dra.index import claim_keys
from ...framework.rules.budgets import charged_budgets
from ...framework.rules.composites import gang_of
from ...framework.state.moves import Bind, Deallocate, Leave, Mark
from ...outcomes.objective import evaluate_outcome
from ...outcomes.outcome import Outcome
from ...outcomes.replay import inadmissible, replay_moves
from ...outcomes.roles import with_roles
from .deferring import apply_with_retries

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Sequence

    from ...framework.index.cluster import Cluster
    from ...framework.state.moves import Move
    from ...framework.state.state import State
    from ...outcomes.objective import ObjectiveVector


def compliant_victims_first(
    cluster: Cluster, outcome: Outcome, value: ObjectiveVector, prefer: str
) -> tuple[Outcome, ObjectiveVector]:
    """Reorder an outcome so that the eviction API refuses only violating victims, if an order is found."""
    if value.api_order_matches:
        return outcome, value
    for moves in _orders(cluster, outcome, value):
        run = replay_moves(cluster, moves, outcome.allocations)
        if run.error or any(True for _ in inadmissible(cluster, moves)):
            continue
        reordered = Outcome.without_roles(moves, outcome.allocations)
        new_value = evaluate_outcome(cluster, reordered, prefer, end=run.end)
        if new_value.api_order_matches and new_value.costs == value.costs:
            return reordered, new_value
    return outcome, value


def _orders(cluster: Cluster, outcome: Outcome, value: ObjectiveVector) -> Iterator[Sequence[Move]]:
    """Yield the orders to try.

    A victim is *compliant* if a budget covers it and it is not violating. In the first order, those are
    marked and leave before the first violating victim is marked. In the second, only their marks come that
    early. The third delays the violating victims instead.
    """
    moves = outcome.moves
    compliant = {v for v in outcome.victims if v not in value.violates and charged_budgets(cluster, v)}
    first = next(k for k, m in enumerate(moves) if isinstance(m, Mark) and m.pod in value.violates)
    for kinds in (Mark | Leave, Mark):
        early = {move for move in moves[first:] if isinstance(move, kinds) and move.pod in compliant}
        yield [
            *moves[:first],
            *(move for move in moves[first:] if move in early),
            *(move for move in moves[first:] if move not in early),
        ]
    yield _violations_last(cluster, outcome, frozenset(value.violates), compliant)


def _violations_last(
    cluster: Cluster, outcome: Outcome, violating: frozenset[int], compliant: set[int]
) -> Sequence[Move]:
    """Apply each step as soon as it is possible, but mark violating victims only after all compliant ones.

    Steps that never become possible are omitted, so the caller rejects the order.
    """
    prerequisites, first = _victims_before(cluster, outcome), np.fromiter(compliant, np.int64)

    def must_wait(state: State, move: Move) -> bool:
        match move:
            case Mark(pod):
                return pod in violating and not state.terminating[first[state.node_of[first] >= 0]].all()
            case Leave(pod):
                return not state.terminating[pod]
            case Deallocate(claim):
                return state.claims is None or not state.claims.is_idle(claim_keys(cluster)[claim])
            case Bind(pod):
                return any(state.node_of[v] >= 0 for v in prerequisites.get(pod, ()))

    return apply_with_retries(cluster, outcome.moves, outcome.allocations, must_wait).moves


def _victims_before(cluster: Cluster, outcome: Outcome) -> dict[int, set[int]]:
    """Return the victims that must leave before each pod binds: its own, or those of its whole gang."""
    victims: dict[Hashable, set[int]] = {}

    def unit_of(pod: int) -> Hashable:
        gang = gang_of(cluster, pod)
        return ("pod", pod) if gang is None else ("gang", gang)

    for victim, preemptor in with_roles(cluster, outcome).victims.items():
        if preemptor is not None:
            victims.setdefault(unit_of(preemptor), set()).add(victim)
    return {pod: victims[unit_of(pod)] for pod in outcome.placed if unit_of(pod) in victims}
