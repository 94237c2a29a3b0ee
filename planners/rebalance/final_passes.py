"""Leave time after a search for moves, and improve its plan without changing the tiers if time remains.

The time left after the search grows with that of indexing. Each pass starts, and is aborted at its deadline.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Final

from ...models.notes import APPLYING_PREFERENCES
from ...runtime.timetable import is_quick, pass_seconds, preference_seconds
from .decoding import in_batches
from .separation import separated
from .soft_constraints import with_soft_constraints

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...encoders.problem import Problem
    from ...outcomes.outcome import Outcome
    from ...runtime.deadline import Deadline
    from ...runtime.timetable import Timetable
    from .round import MoveRound

# The search leaves at least the first share of the limit, and time for the passes only within the second.
_MIN_RESERVE_SHARE: Final = 0.1
_MAX_RESERVE_SHARE: Final = 1 / 3
# The share of the remaining time for a pass that edits a plan, which must then be ordered.
_EDITING_SHARE: Final = 2 / 3


def output_seconds(round_: MoveRound, indexing_seconds: float) -> float:
    """Estimate the time for describing and printing the answer of a round."""
    n_pods = len(round_.cluster.pending)
    n_placed = n_pods - len(round_.mobility.replacement_by_pod) + round_.mobility.max_moves
    return pass_seconds(indexing_seconds, min(n_placed / max(n_pods, 1), 1))


def end_of_plan_without_moves(timetable: Timetable) -> Deadline:
    """Return when a plan that moves no pod must be complete. Its output takes the least time."""
    return timetable.end.reserving(pass_seconds(timetable.indexing_seconds, 0))


def search_seconds(timetable: Timetable) -> float:
    """Return the seconds from the start at which the search ends. Tiers matter more than the final passes."""
    limit, reserve = timetable.time_limit, timetable.output_seconds + _reserve_for_passes(timetable)
    return max(limit - max(reserve, _MIN_RESERVE_SHARE * limit), _MIN_RESERVE_SHARE * limit)


def early_preference_seconds(timetable: Timetable) -> float:
    """Return the time for the preferences of each placement in the search; 0 if a final pass applies them."""
    has_final_pass = _reserve_for_passes(timetable) or is_quick(_final_pass_seconds(timetable))
    return 0.0 if has_final_pass else preference_seconds(timetable.time_limit)


def _reserve_for_passes(timetable: Timetable) -> float:
    """Return the time that the search leaves for the final passes; 0 if they would take too much of it."""
    limit = timetable.time_limit
    seconds = _final_pass_seconds(timetable) + preference_seconds(limit)
    return seconds if timetable.output_seconds + seconds <= _MAX_RESERVE_SHARE * limit else 0.0


def with_preferences(
    problem: Problem, plan: Outcome, prefer: str, seconds: float, timetable: Timetable
) -> Outcome:
    """Search for some seconds for the lowest cost of preferences, if there is time."""
    search = partial(with_soft_constraints, problem, plan, prefer, seconds)
    return _edited(APPLYING_PREFERENCES, search, problem, plan, timetable) if seconds > 0 else plan


def with_replicas_separated(
    problem: Problem, plan: Outcome, baseline: Outcome, seconds: float, timetable: Timetable
) -> Outcome | None:
    """Return the plan with further moves that separate replicas, if any are found in time."""
    search = partial(separated, problem, plan, baseline, seconds)
    better = _edited("separate replicas", search, problem, plan, timetable) if seconds > 0 else plan
    return None if better is plan else better


def _edited(
    purpose: str, search: Callable[[], Outcome], problem: Problem, plan: Outcome, timetable: Timetable
) -> Outcome:
    """Return the result of a pass, or the same plan if it is aborted to leave time for `reordered`."""
    deadline = timetable.before_output.fraction(_EDITING_SHARE if plan.victims else 1)
    return timetable.optional(purpose, search, deadline) or plan


def reordered(problem: Problem, plan: Outcome, timetable: Timetable) -> Outcome:
    """Return the plan in an order with fewer outages or batches, if one is found in time."""
    if not plan.victims:
        return plan
    purpose = "look for an order with fewer outages and batches"
    return timetable.optional(purpose, partial(in_batches, problem, plan)) or plan


def may_miss_final_passes(problem: Problem, plan: Outcome, timetable: Timetable) -> bool:
    """Whether a plan is so large that a late run would abort them."""
    return not is_quick(_final_pass_seconds(timetable, _placed_share(problem, plan)))


def _placed_share(problem: Problem, plan: Outcome) -> float:
    return len(plan.placed) / max(len(problem.cluster.pending), 1)


def _final_pass_seconds(timetable: Timetable, placed_share: float = 1.0) -> float:
    return pass_seconds(timetable.indexing_seconds, placed_share)
