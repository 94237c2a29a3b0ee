"""kubestow's class-count model, solved tier by tier with CP-SAT alone."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING

from kubestow.solver.decoder.decoding import assign_pods
from kubestow.solver.model.round_model import RoundModel
from kubestow.solver.options import SolveOptions

from . import BaselineResult

if TYPE_CHECKING:
    from kubestow.encoders.problem import Problem


def plan(problem: Problem, seconds: float, workers: int) -> BaselineResult:
    """Solve the tiers in order, each with half of the remaining time."""
    deadline = time.monotonic() + seconds
    model = RoundModel(problem, SolveOptions(time_limit=seconds, workers=workers))
    bounds: dict[str, int] = {}
    best = None
    proven = True
    goals = [goal for goal in model.context.goals if goal.low < goal.high]
    for number, goal in enumerate(goals):
        remaining = deadline - time.monotonic()
        if remaining <= 0:
            proven = False
            break
        tier_seconds = remaining if number == len(goals) - 1 else remaining / 2
        result = model.search([goal.name], tier_seconds, _ignore)
        if result.bound is not None:
            bounds[goal.name] = result.bound
        proven &= result.optimal
        if result.solution is None:
            proven = False
            break
        model.require_at_least_as_good({g.name: result.solution.goals[g.name] for g in goals[: number + 1]})
        best = assign_pods(problem, result.solution)
    return BaselineResult(best, bounds, proven, "" if best else "no solution in time")


def _ignore(value: int | None, bound: int | None) -> None:
    """Discard a progress update."""
