"""The search methods that use the node relaxation, for `solve` and the planners.

`ColumnGeneration` raises bounds. `Rounding` and the `draft_methods` make its fractional solutions whole.
`IntegerProgram` solves the *integer form*, the same program with integer variables. They reach the search
through a `RelaxedProblem`. `given` holds the costs above a tier, and `cost` is the best plan's cost in it.

As for every `Method`, `run` returns whether another turn on the tier may gain. The methods compute within
`search_lock_released`, so other threads can change the best plan meanwhile. The relaxation needs a compiled
*kernel*, which may still be compiling in the background, or be unavailable.
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from typing import TYPE_CHECKING, Final

from ...outcomes.bound import Source
from ...runtime.deadline import Deadline
from .scheduler import Method, search_lock_released

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..arrays.model import Assignment
    from ..node_relaxation.pattern_master import PatternMaster
    from ..node_relaxation.relaxation import NodeRelaxation
    from .relaxed_problem import RelaxedProblem

# Seconds of a first turn on the integer form, and more for each variable.
_INTEGER_BUDGET: Final = 1.0
_BUDGET_PER_VARIABLE: Final = 4e-4
# Variables up to which branching often closes a tier within its first turn, and up to which it may.
_SMALL_FORM: Final = 5_000
_MEDIUM_FORM: Final = 10_000
# The seconds of a first trial on a larger form.
_TRIAL_SECONDS: Final = 1.5
# The weight unless the form is small: in the first open tier, which it may prove, and below that.
_LARGE_WEIGHT: Final = 1.0
_LARGE_WEIGHT_BELOW: Final = 0.3
# Beyond this many, it cannot close a gap in useful time.
_LARGEST_FORM: Final = 40_000
# A finished turn gives a cut, with which another may prove more. This many are tried.
_CUT_TURNS: Final = 3
# An iteration of column generation gives no bound if it is cut short, so it may take this share of the
# search's remaining time.
_ITERATION_SHARE: Final = 0.3
# A gap is narrow up to this share of the cost.
_NARROW_GAP: Final = 0.06
# The factor on the weight of column generation once its solution can guide plans.
_SOLVED_WEIGHT: Final = 0.2
# Bounds go first only while the time left exceeds this share of the time spent on them.
_URGENT_UNTIL: Final = 0.25
# The linear form spends all the slack of the tiers above, so it is rounded only if their gaps are at most
# this share of the tier's own.
_MAX_GAP_ABOVE: Final = 0.05
# The time to repair a rounded solution, in sweeps of local search.
_ROUNDING_SWEEPS: Final = 2


class RelaxedMethod(Method):
    """A method on the relaxation of a problem. `share` becomes its `time_weight`."""

    concurrent = True

    def __init__(self, problem: RelaxedProblem, share: float) -> None:
        super().__init__(problem.state)
        self._problem, self.time_weight, self._share = problem, share, share

    def first_budget(self, tier: int) -> float:
        """Return a time that grows with the round."""
        return self.state.sweep_seconds

    def _relaxation(self, tier: int) -> NodeRelaxation:
        relaxation = self._problem.relaxation(tier)
        assert relaxation is not None
        return relaxation

    def _master(self, tier: int) -> PatternMaster | None:
        """Return the tier's pattern form, once it is nearly solved."""
        relaxation = self._problem.relaxation(tier)
        return None if relaxation is None else relaxation.solved_master(self._problem.costs(tier)[:-1])

    def _guide(self, tier: int) -> PatternMaster | None:
        """Return the tier's pattern form, once it can guide plans.

        If pods are small, its dual values are good from the start, and solving it is slow.
        """
        if (master := self._master(tier)) or (relaxation := self._problem.relaxation(tier)) is None:
            return master
        given = self._problem.costs(tier)[:-1]
        is_ready = relaxation.has_good_guide(given) or self._has_small_pods(tier)
        return relaxation.guide(given) if is_ready else None

    def _has_small_pods(self, tier: int) -> bool:
        *given, cost = self._problem.costs(tier)
        return self._relaxation(tier).has_small_pods(given, cost)

    def _is_narrow(self, tier: int) -> bool:
        """Whether the tier's gap is a small share of its cost."""
        return self.state.gaps()[tier] <= _NARROW_GAP * self._problem.costs(tier)[-1]

    def _adopt(self, tier: int, solution: Assignment | None) -> None:
        """Offer a solution, if there is one."""
        state = self.state
        if solution is not None:
            self._problem.adopt(tier, solution, min(state.deadline, Deadline.after(state.sweep_seconds)))

    def _add_bound(self, tier: int, given: Sequence[int], bound: int, source: Source) -> None:
        """Record a bound, unless another thread has changed the costs above that it was computed for."""
        if self._problem.costs(tier)[:-1] == tuple(given):
            self._problem.add_bound(tier, bound, source)


class ColumnGeneration(RelaxedMethod):
    """Raise a tier's bound. If `urgent`, a tier gets a first bound before other methods work on it."""

    name = "node relaxation"
    gives_plans = False

    def __init__(self, problem: RelaxedProblem, share: float, *, urgent: bool = False) -> None:
        super().__init__(problem, share)
        self._urgent = urgent
        self._unavailable = False  # whether the kernel will not be there before the deadline

    def restart(self) -> None:
        """Try to load the kernel again."""
        self._unavailable = False

    def applies(self, tier: int) -> bool:
        """Whether the tier has a model, whose relaxation can be built now or has time for an iteration."""
        problem = self._problem
        if (relaxation := problem.relaxation(tier)) is None:
            return not self._unavailable and problem.has_model_for(tier)
        max_seconds = _ITERATION_SHARE * self.state.deadline.remaining
        return problem.has_model_for(tier) and (
            relaxation.iteration_seconds(problem.costs(tier)[:-1]) <= max_seconds
        )

    def is_urgent(self, tier: int) -> bool:
        """Whether the tier lacks a first bound, or that lags behind the plan, which misguides dives."""
        if not self._urgent:
            return False
        if (relaxation := self._problem.relaxation(tier)) is None:
            return True
        has_time = self.state.deadline.remaining > _URGENT_UNTIL * self.state.tally(self.name).seconds
        *given, cost = self._problem.costs(tier)
        if not relaxation.has_first_bound(given):
            return has_time
        is_guide_enough = self._master(tier) is None and self._is_narrow(tier)
        return has_time and not is_guide_enough and relaxation.lags_behind(given, cost)

    def prepares(self, tier: int) -> bool:
        """Whether the tier lacks a solution that can guide plans."""
        return self._urgent and self._guide(tier) is None

    def weight(self, tier: int) -> float:
        """Return less once its solution can guide plans, unless its bound may soon close the tier."""
        if self._guide(tier) is None:
            return self.time_weight
        *given, cost = self._problem.costs(tier)
        may_close_soon = not (self._relaxation(tier).falls_short(given, cost) or self._has_small_pods(tier))
        return self.time_weight * (1 if may_close_soon else _SOLVED_WEIGHT)

    def first_budget(self, tier: int) -> float:
        """Return at least the time of an iteration."""
        relaxation = self._problem.relaxation(tier) if self._guide(tier) else None
        seconds = relaxation.iteration_seconds(self._problem.costs(tier)[:-1]) if relaxation else 0.0
        return max(seconds, super().first_budget(tier))

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Generate columns."""
        problem = self._problem
        budget = deadline.remaining  # building the relaxation does not count against the turn
        if (relaxation := problem.start_relaxation(tier)) is None:
            self._unavailable = True
            return True  # `applies` decides whether to try again
        *given, cost = problem.costs(tier)
        deadline = min(Deadline.after(budget), self.state.deadline)
        overrun = max(deadline, self.state.deadline.fraction(_ITERATION_SHARE))
        plan = problem.assignment(tier)
        # The work is not lost if the costs above change meanwhile: its dual values give a bound for any
        # costs.
        with search_lock_released(needs_costs_above=False):
            can_improve = relaxation.improve(given, cost, plan, deadline, overrun, serves_plans=True)
        bound = relaxation.bound(given)
        self._add_bound(tier, given, bound, Source.NODE_RELAXATION)
        return can_improve and bound < cost


class Rounding(RelaxedMethod):
    """Round the linear form on all nodes at once. That is nearly optimal if pods are small."""

    name = "rounding"

    def __init__(self, problem: RelaxedProblem, share: float) -> None:
        super().__init__(problem, share)
        self._rounded: set[tuple[int, ...]] = set()  # the costs above the tier, in each turn so far

    def applies(self, tier: int) -> bool:
        """Whether the linear form is solved but not yet rounded, and the tiers above are nearly closed."""
        if (relaxation := self._problem.relaxation(tier)) is None:
            return False
        given = self._problem.costs(tier)[:-1]
        if given in self._rounded or not relaxation.can_round(given):
            return False
        gaps = self.state.gaps()
        return sum(gaps[:tier]) <= _MAX_GAP_ABOVE * gaps[tier]

    def is_urgent(self, tier: int) -> bool:
        """Return True: its result replaces the work of local search on the tier."""
        return True

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Let local search repair the rounded solution. That cannot be resumed, so it may overrun."""
        problem, state = self._problem, self.state
        given = problem.costs(tier)[:-1]
        self._rounded.add(given)
        if hint := self._relaxation(tier).take_rounded(given, problem.assignment(tier)):
            problem.adopt(
                tier, hint, min(state.deadline, Deadline.after(_ROUNDING_SWEEPS * state.sweep_seconds))
            )
        return False


class IntegerProgram(RelaxedMethod):
    """Branch and cut on the integer form. It matters most if pods come in gangs."""

    name = "integer program"

    def __init__(self, problem: RelaxedProblem, share: float) -> None:
        super().__init__(problem, share)
        # By the costs above a tier: its turns, and the seconds of the last one if that did not finish.
        self._turns: Counter[tuple[int, ...]] = Counter()
        self._too_short: dict[tuple[int, ...], float] = defaultdict(float)

    def _start(self, tier: int) -> PatternMaster | None:
        """Return the tier's pattern form. With gangs a guide suffices, since their LP converges slowly."""
        guide = self._guide(tier)
        return guide if guide and self._relaxation(tier).integer_programs.has_gangs else self._master(tier)

    def _size(self, tier: int) -> float:
        """Return the number of variables of a tier's integer form; infinite until it has a `_start`."""
        master = self._start(tier)
        return self._relaxation(tier).integer_programs.size(master.upper) if master else math.inf

    def applies(self, tier: int) -> bool:
        """Whether the tier has a small integer form, and there is time for a longer turn than the last."""
        has_time = self.state.deadline.remaining >= self._too_short[self.state.costs[:tier]]
        return has_time and self._size(tier) <= _LARGEST_FORM

    def is_urgent(self, tier: int) -> bool:
        """Whether it has yet to run on the first open tier, and gangs need domains."""
        if self._turns[self.state.costs[:tier]] or any(self.state.gaps()[:tier]):
            return False
        return self._relaxation(tier).integer_programs.has_gangs

    def weight(self, tier: int) -> float:
        """Return little for a large form, on which branching seldom finds a plan or closes a gap."""
        if self._size(tier) <= _SMALL_FORM:
            return self.time_weight
        return min(self.time_weight, _LARGE_WEIGHT_BELOW if any(self.state.gaps()[:tier]) else _LARGE_WEIGHT)

    def first_budget(self, tier: int) -> float:
        """Return enough time for the first LP: a turn does not continue the previous one.

        A large form first gets a short trial if it is urgent, since presolve may remove most of it. Once a
        turn has raised a bound, all tiers begin with such a trial.
        """
        if self._size(tier) > _MEDIUM_FORM and (self.is_urgent(tier) or self.state.tally(self.name).bounds):
            return _TRIAL_SECONDS
        return _INTEGER_BUDGET + _BUDGET_PER_VARIABLE * min(self._size(tier), _LARGEST_FORM)

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Prove that the plan is optimal in the tier, or find a better one."""
        costs, plan = self._problem.costs(tier), self._problem.assignment(tier)
        relaxation = self._relaxation(tier)
        if (master := self._start(tier)) is None:
            return True
        state, above, programs = self.state, self.state.costs[:tier], relaxation.integer_programs
        seconds = min(max(deadline.remaining, 2 * self._too_short[above]), state.deadline.remaining)
        self._turns[above] += 1
        with search_lock_released():
            bound, solution, complete = programs.branch(master, costs, plan, seconds, state.deadline)
        self._too_short[above] = 0 if complete else seconds
        if bound is not None:
            self._add_bound(tier, costs[:-1], bound, Source.INTEGER_FORM)
        self._adopt(tier, solution)
        if programs.gang_share:  # until it gains, it gets only the gangs' share of its time
            has_gained = state.turn.gains or state.tally(self.name).gains
            self.time_weight = self._share * (1 if has_gained else programs.gang_share)
        return not complete or (programs.has_gangs and bound is not None and self._turns[above] < _CUT_TURNS)
