"""The frontier: the best gain for each number of moves, each point with its bound."""

from __future__ import annotations

from dataclasses import replace
from itertools import takewhile
from typing import TYPE_CHECKING, Final

from ....framework.planning.packing import tightest
from ....framework.state.moves import Bind, Leave
from ....models import tiers
from ....models.progress import ProgressListener, ignore_progress
from ....models.results.rebalance import FrontPoint
from ....solver.deadline import Deadline
from .decoding import outcome_of
from .document import tiers_of
from .search import MoveSearch
from .starts import one_at_a_time
from .value import value_of

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ....encoders.problem import Problem
    from ....framework.state.moves import Move
    from ....solver.options import SolveOptions
    from ....solver.plans.objective import ObjectiveVector
    from ....solver.plans.outcome import Outcome

#: The most points of a frontier. If there are more move counts, the points are evenly spaced.
MAX_POINTS: Final = 13

_INSTANT: Final = 1e-6

# The minimum seconds for a point of a large round; the aggregate relaxation takes a tenth of that.
_MIN_SECONDS: Final = 1.0


def move_limits(moves: int) -> list[int]:
    """Return the move counts of the frontier's points: all up to the maximum, or a sample of many."""
    if moves < MAX_POINTS:
        return list(range(moves + 1))
    return sorted({round(k * moves / (MAX_POINTS - 1)) for k in range(MAX_POINTS)})


def front(
    problem: Problem,
    best: MoveSearch,
    plans: list[Outcome],
    options: SolveOptions,
    deadline: Deadline,
    listener: ProgressListener = ignore_progress,
) -> tuple[FrontPoint, ...]:
    """Search the best gain for each number of moves.

    Parameters
    ----------
    best : MoveSearch
        The search with the full move limit. Its plan is the last point, and its bound is valid for all.
    plans : list of Outcome
        Starting plans; one with too many moves is truncated.
    deadline : Deadline
        When to stop; remaining points get the values and bounds known by then.
    """
    mobility = problem.mobility
    assert mobility is not None
    last = best.state.incumbent
    limits = move_limits(len(last.best.victims))
    starts, points = list(plans), list[FrontPoint]()
    for place, max_moves in enumerate(limits[:-1]):
        remaining = deadline.remaining
        capped = replace(problem, mobility=replace(mobility, most=max_moves, memory=False))
        if best.state.large and last.valuation.tiers[0].name in best.state.relaxation.goals:
            seconds = max(remaining / (len(limits) - place), _MIN_SECONDS)
            point, plan = _aggregate_point(best, capped, starts, max_moves, seconds)
            points.append(point)
            starts = [*plans, plan]
            continue
        timed = replace(options, prefer="none", time_limit=max(remaining / (len(limits) - place), _INSTANT))
        search = MoveSearch(capped, timed, None, listener)
        search.run(outcome_of(problem, _prefix(problem, outcome, max_moves))[0] for outcome in starts)
        starts = [*plans, search.state.incumbent.best]
        points.append(_point(search, max_moves))
        if search.state.interrupted:
            break
    points.append(_point(best, limits[-1]))
    return tuple(_tightened(points))


def _aggregate_point(
    best: MoveSearch, capped: Problem, starts: list[Outcome], max_moves: int, seconds: float
) -> tuple[FrontPoint, Outcome]:
    """Return a large round's point and its plan, from heuristics and the aggregate relaxation bound."""
    relaxation, mobility = best.state.relaxation, capped.mobility
    assert mobility is not None
    fixed = [(tiers.MOVES, max_moves)]
    plans: list[Sequence[Move]] = [(), *(_prefix(capped, outcome, max_moves) for outcome in starts)]
    if relaxation.variables.used:
        deadline = Deadline.after(seconds)
        plans.append(
            one_at_a_time(capped, tightest, deadline, only=relaxation.nodes_to_free(deadline, fixed))
        )
    candidates = []
    for moves in plans:
        outcome, end = outcome_of(capped, moves)
        value = value_of(capped.cluster, mobility, outcome, end)
        if value.within_limits:
            candidates.append((value.costs, value, outcome))
    _, value, plan = min(candidates, key=lambda item: item[0])
    first = value.tiers[0].name
    optimum = relaxation.solve(first, fixed, best.state.options, Deadline.after(seconds / 2))
    bounds = optimum.bound, best.state.incumbent.bound(first, ())
    tight = [bound for bound in bounds if bound is not None]
    tightest_bound = min if value.tiers[0].sense == "max" else max
    return _front_point(
        value, {first: tightest_bound(tight)} if tight else {}, max_moves, len(plan.victims)
    ), plan


def _prefix(problem: Problem, outcome: Outcome, max_moves: int) -> Sequence[Move]:
    """Return a plan's longest prefix within the move limit in which every evicted pod is replaced."""
    assert problem.mobility is not None
    replacements = frozenset(problem.mobility.successors.values())
    unbound = moved = prefix_length = 0
    for place, change in enumerate(outcome.moves, start=1):
        if isinstance(change, Leave):
            unbound, moved = unbound + 1, moved + 1
        elif isinstance(change, Bind) and change.pod in replacements:
            unbound -= 1
        if moved > max_moves:
            break
        if not unbound:
            prefix_length = place
    return outcome.moves[:prefix_length]


def _point(search: MoveSearch, max_moves: int) -> FrontPoint:
    incumbent = search.state.incumbent
    bounds = {t.name: incumbent.bound(t.name) for t in incumbent.valuation.tiers}
    return _front_point(incumbent.valuation, bounds, max_moves, len(incumbent.best.victims))


def _front_point(
    value: ObjectiveVector, bounds: Mapping[str, int | None], max_moves: int, moves: int
) -> FrontPoint:
    """Return a point with the tiers of the gain."""
    reported = tiers_of(value, bounds)
    gain = takewhile(lambda tier: tier.name != tiers.MOVES, reported)
    return FrontPoint(max_moves=max_moves, moves=moves, tiers=tuple(gain))


def _tightened(points: list[FrontPoint]) -> list[FrontPoint]:
    """Bound the first tier of each point by that of the next ones: fewer moves gain no more."""
    tightened: list[FrontPoint] = []
    bound: int | None = None
    for point in reversed(points):
        first, *others = point.tiers
        if bound is not None and first.bound is not None:
            tightest_bound = min(first.bound, bound) if first.sense == "max" else max(first.bound, bound)
            first = first.model_copy(
                update={"bound": tightest_bound, "proven": tightest_bound == first.value}
            )
        elif bound is not None:
            first = first.model_copy(update={"bound": bound, "proven": bound == first.value})
        bound = first.bound
        tightened.append(point.model_copy(update={"tiers": (first, *others)}))
    return tightened[::-1]
