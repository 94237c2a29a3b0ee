"""Dual values that suit the neighbourhoods of one plan.

The relaxation starts fractions of gangs, and raises spread minima by fractions of a pod. Most programs keep
both as in the plan, so for them its dual values misjudge which capacity is scarce. A *plan's guide* solves
the LP of all nodes with the plan's domains and minima. That converges sooner too, and gives no bound.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

from ...runtime.deadline import peek_clock
from .pattern_program import PatternProgram
from .rounding import counts_of

if TYPE_CHECKING:
    from ...runtime.deadline import Deadline
    from ..arrays.model import Assignment
    from .integer_programs import IntegerPrograms
    from .pattern_master import PatternMaster

# A guide follows a better plan only after this multiple of the time that it has taken.
_LIFETIME: Final = 5


class _Guide(NamedTuple):
    """A `master` for a plan of some `cost`, and the time from which it may be solved again."""

    master: PatternMaster
    cost: int
    expiry: float


class PlanGuides:
    """The latest guide of each tier. Several threads may use it at once."""

    def __init__(self, programs: IntegerPrograms) -> None:
        self._programs = programs
        self._guides: dict[int, _Guide] = {}
        self._solving: set[int] = set()  # the tiers on which a thread is working

    def guide(self, relaxed: PatternMaster, cost: int, plan: Assignment, deadline: Deadline) -> PatternMaster:
        """Return the plan's guide if it promises a gain. Otherwise only other minima or domains can gain."""
        tier, known = relaxed.tier, self._known(relaxed)
        is_due = known is None or (cost != known.cost and peek_clock() > known.expiry)
        if is_due and tier not in self._solving:
            self._solving.add(tier)
            try:
                start = known.master if known else relaxed
                known = self._guides[tier] = self._solve(start, cost, plan, deadline)
            finally:
                self._solving.discard(tier)
        return known.master if known and known.master.objective < cost - 0.5 else relaxed

    def _known(self, relaxed: PatternMaster) -> _Guide | None:
        """Return the tier's latest guide, if it is for the same costs above."""
        known = self._guides.get(relaxed.tier)
        return known if known and known.master.given == relaxed.given else None

    def _solve(self, master: PatternMaster, cost: int, plan: Assignment, deadline: Deadline) -> _Guide:
        programs, start = self._programs, peek_clock()
        patterns = master.patterns_of(*counts_of(programs.model, programs.program, plan))
        starts = programs.starts if programs.has_gangs else None
        program = PatternProgram(
            master, patterns, patterns.block >= 0, cost, programs.minima, programs.random, (), starts
        )
        program.solve_at_plans_minima(deadline)
        end = peek_clock()
        return _Guide(master.with_solution_of(program.master), cost, end + _LIFETIME * (end - start))
