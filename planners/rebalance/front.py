"""Compute the frontier of a rebalancing: the best gain for each limit on the moves, with its bound.

The *gain* is the value of the goal's tiers, which rank above the number of moves. Each point is a search of
its own, and starts from the plan of the previous point. A large round has no time for that: its points come
from heuristics, and their bounds from the *aggregate relaxation*, which only compares sums of capacity.

Each moved pod is a *victim* of its plan, so `len(plan.victims)` is the number of moves.
"""

from __future__ import annotations

from dataclasses import replace
from itertools import takewhile
from typing import TYPE_CHECKING, Final

from ...framework.state.moves import Bind, Mark
from ...models import tiers
from ...models.results.rebalance import FrontPoint
from ...outcomes.bound import Bound, Source, tiers_of
from ...outcomes.packing import tightest_node
from ...runtime.deadline import Deadline
from ...runtime.interruption import Interruption
from ...runtime.progress import ProgressListener, ignore_progress
from .decoding import outcome_of
from .search import MoveSearch
from .starts import empty_nodes_greedily
from .value import value_of

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ...encoders.problem import Problem
    from ...framework.state.moves import Move
    from ...outcomes.objective import ObjectiveVector
    from ...outcomes.outcome import Outcome
    from ...solver.options import SolveOptions

#: The most points of a frontier. If there are more move counts, the points are evenly spaced.
MAX_POINTS: Final = 13

# The time limit of a point after the deadline; a limit must be positive.
_INSTANT: Final = 1e-6

# The minimum seconds for a point of a large round; the aggregate relaxation takes a tenth of that.
_MIN_SECONDS: Final = 1.0


def move_limits(moves: int) -> list[int]:
    """Return the move counts of the frontier's points: all up to the maximum, or a sample of many."""
    if moves < MAX_POINTS:
        return list(range(moves + 1))
    return sorted({round(k * moves / (MAX_POINTS - 1)) for k in range(MAX_POINTS)})


def search_frontier(
    problem: Problem,
    full_search: MoveSearch,
    plans: list[Outcome],
    options: SolveOptions,
    deadline: Deadline,
    listener: ProgressListener = ignore_progress,
) -> tuple[FrontPoint, ...]:
    """Search the best gain for each number of moves. Ctrl-C skips the remaining points.

    Parameters
    ----------
    full_search : MoveSearch
        The search with the full move limit. Its plan is the last point, and its bound is valid for all.
        Ctrl-C is recorded in its state.
    plans : list of Outcome
        Starting plans; one with too many moves is truncated.
    deadline : Deadline
        When to stop; remaining points get the values and bounds known by then.
    """
    mobility = problem.mobility
    assert mobility is not None
    n_moves = len(full_search.state.incumbent.best.victims)
    limits = move_limits(n_moves)
    previous_plan: Outcome | None = None
    points: list[FrontPoint] = []
    with Interruption() as interruption:
        for position, max_moves in enumerate(limits[:-1]):
            # The last point needs no search, so its share remains as a margin for overruns.
            time_share = deadline.remaining / (len(limits) - position)
            # A point reports only the gain, so the tie-breakers (moved memory, `prefer`) are switched off.
            capped = replace(
                problem,
                mobility=replace(mobility, requested_max_moves=max_moves, minimises_moved_memory=False),
            )
            starts = plans if previous_plan is None else [*plans, previous_plan]
            if _uses_aggregate_bound(full_search):
                seconds = max(time_share, _MIN_SECONDS)
                point, previous_plan = _aggregate_point(full_search, capped, starts, max_moves, seconds)
                is_interrupted = False
            else:
                timed = replace(options, prefer="none", time_limit=max(time_share, _INSTANT))
                search = MoveSearch(capped, timed, None, listener)
                search.run(_truncated(problem, plan, max_moves) for plan in starts)
                point, previous_plan = _point(search, max_moves), search.state.incumbent.best
                is_interrupted = search.state.interrupted
            points.append(point)
            if is_interrupted:
                raise KeyboardInterrupt
    full_search.state.interrupted |= interruption.occurred
    points.append(_point(full_search, limits[-1]))
    return tuple(_tightened(points))


def _truncated(problem: Problem, plan: Outcome, max_moves: int) -> Outcome:
    outcome, _ = outcome_of(problem, longest_prefix(problem, plan, max_moves))
    return outcome


def _uses_aggregate_bound(full_search: MoveSearch) -> bool:
    """Whether the round is too large to search each point, and the aggregate relaxation models its gain."""
    state = full_search.state
    return state.is_large and state.incumbent.valuation.tiers[0].name in state.relaxation.goals


def _aggregate_point(
    full_search: MoveSearch, capped: Problem, starts: list[Outcome], max_moves: int, seconds: float
) -> tuple[FrontPoint, Outcome]:
    """Return a large round's point and its plan, from heuristics and the aggregate relaxation bound.

    `capped` is the problem with `max_moves` as its limit, and `starts` has plans whose prefixes are tried.
    """
    relaxation, mobility = full_search.state.relaxation, capped.mobility
    assert mobility is not None
    # The relaxation admits only plans that are no worse than some tier values, so this limits the moves.
    move_limit = [(tiers.MOVES, max_moves)]
    move_lists: list[Sequence[Move]] = [
        (),
        *(longest_prefix(capped, outcome, max_moves) for outcome in starts),
    ]
    goal_frees_nodes = bool(relaxation.variables.used)  # it has a variable for each node that may be freed
    if goal_frees_nodes:
        deadline = Deadline.after(seconds)
        nodes = relaxation.nodes_to_free(deadline, move_limit)
        move_lists.append(empty_nodes_greedily(capped, tightest_node, deadline, only=nodes))
    candidates = []
    for moves in move_lists:
        outcome, end = outcome_of(capped, moves)
        value = value_of(capped.cluster, mobility, outcome, end)
        if value.within_limits:
            candidates.append((value.costs, value, outcome))
    _, value, plan = min(candidates, key=lambda item: item[0])
    first_tier = value.tiers[0].name
    optimum = relaxation.solve(first_tier, move_limit, full_search.state.options, Deadline.after(seconds / 2))
    known_bounds = [full_search.state.bounds()[first_tier]]
    if optimum.bound is not None:
        known_bounds.append(Bound(first_tier, optimum.bound, Source.AGGREGATE_RELAXATION))
    tightest_of = min if value.tiers[0].sense == "max" else max
    bounds = {first_tier: tightest_of(known_bounds, key=lambda bound: bound.value)}
    return _front_point(value, bounds, max_moves, len(plan.victims)), plan


def longest_prefix(problem: Problem, outcome: Outcome, max_moves: int) -> Sequence[Move]:
    """Return a plan's longest prefix within the move limit in which every evicted pod is replaced."""
    assert problem.mobility is not None
    replacements = frozenset(problem.mobility.replacement_by_pod.values())
    unbound = moved = prefix_length = 0
    for length, step in enumerate(outcome.moves, start=1):
        if isinstance(step, Mark):
            unbound += 1
            moved += 1
        elif isinstance(step, Bind) and step.pod in replacements:
            unbound -= 1
        if moved > max_moves:
            break
        if not unbound:
            prefix_length = length
    return outcome.moves[:prefix_length]


def _point(search: MoveSearch, max_moves: int) -> FrontPoint:
    incumbent = search.state.incumbent
    bounds = search.state.bounds()
    return _front_point(incumbent.valuation, bounds, max_moves, len(incumbent.best.victims))


def _front_point(
    value: ObjectiveVector, bounds: Mapping[str, Bound], max_moves: int, moves: int
) -> FrontPoint:
    """Return a point with the tiers of the gain."""
    reported = tiers_of(value, bounds)
    gain = takewhile(lambda tier: tier.name not in (tiers.OUTAGES, tiers.MOVES), reported)
    return FrontPoint(max_moves=max_moves, moves=moves, tiers=tuple(gain))


def _tightened(points: list[FrontPoint]) -> list[FrontPoint]:
    """Tighten each point's bound on its first tier: a bound for more moves also holds for fewer."""
    tightened: list[FrontPoint] = []
    for point in reversed(points):
        first, *others = point.tiers
        known = tightened[-1].tiers[0] if tightened else first
        sign = -1 if first.sense == "max" else 1
        if known.bound is not None and (first.bound is None or sign * known.bound > sign * first.bound):
            first = known.model_copy(update={"value": first.value, "proven": known.bound == first.value})
        tightened.append(point.model_copy(update={"tiers": (first, *others)}))
    return tightened[::-1]
