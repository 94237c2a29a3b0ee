"""Turn an inadmissible outcome, such as greedy's or a warm start, into a plan."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...framework.state.moves import Deallocate, bound_nodes, pods_leaving
from ...outcomes.outcome import Outcome
from ...outcomes.replay import inadmissible
from ..decoder.decoding import apply_and_fill, salvage

if TYPE_CHECKING:
    from ...encoders.problem import Problem
    from ...runtime.deadline import Deadline


def repair(problem: Problem, outcome: Outcome, deadline: Deadline | None = None) -> Outcome | None:
    """Return an admissible outcome without its roles, or else its admissible part, if any."""
    if not outcome.admissible:
        return admissible_part(problem, outcome, deadline)
    return Outcome.without_roles(outcome.moves, outcome.allocations)


def admissible_part(problem: Problem, outcome: Outcome, deadline: Deadline | None = None) -> Outcome | None:
    """Return an outcome's admissible part plus any pods that still fit; None if there is none.

    Pods that were bound and evicted, evictions without a preemptor, and pods that no longer fit are left out.
    """
    undone = bound_nodes(outcome.moves).keys() & pods_leaving(outcome.moves)
    moves = [move for move in outcome.moves if isinstance(move, Deallocate) or move.pod not in undone]
    retained = salvage(problem, moves, outcome.allocations)
    completed = apply_and_fill(problem, retained, outcome.allocations, deadline=deadline).outcome
    return None if any(True for _ in inadmissible(problem.cluster, completed.moves)) else completed
