"""The search methods that change some nodes of the plan at a time, guided by the node relaxation.

Their programs (`plan_changes`) are much quicker than rebuilding the lower tiers. So they change a *draft*,
which is valid only down to the searched tier. All threads on that tier share it, and a turn adopts it at its
end. A draft with the plan's costs stays for the next turn.

Once the programs stall, each thread makes an *excursion* from the draft. It accepts solutions at the same or
a slightly higher cost, and alternates programs with local search.
"""

from __future__ import annotations

from dataclasses import field
from typing import TYPE_CHECKING, Final

from ...models.lazy_dataclass import dataclass
from ...runtime.deadline import Deadline, peek_clock
from ..local.walk import Solution
from .relaxation_methods import RelaxedMethod
from .scheduler import search_lock_released

if TYPE_CHECKING:
    from collections.abc import Hashable

    from ..arrays.model import Assignment
    from ..node_relaxation.pattern_master import PatternMaster
    from ..node_relaxation.plan_changes import Change
    from ..node_relaxation.relaxation import NodeRelaxation
    from .relaxed_problem import RelaxedProblem

# A program ignores its turn's deadline, and may take this share of the search's remaining time.
_PROGRAM_SHARE: Final = 0.7
# A program frees only as many nodes as it can handle in about this many turns.
_PROGRAM_TURNS: Final = 4
# A turn that gains may go on for that long too, but for at most this share of the time left.
_GAINING_SHARE: Final = 0.2
# The time to repair a program's solution, in sweeps of local search.
_REPAIR_SWEEPS: Final = 0.5
# A repair is random, so it is repeated while it has taken less than this share of the program's time.
_REPAIRING_SHARE: Final = 0.5
_MAX_REPAIRS: Final = 6
# Excursions begin after this many programs without a gain.
_STALLED_PROGRAMS: Final = 20
# In an excursion, one in this many programs may exceed the draft's cost by one unit.
_UPHILL_PERIOD: Final = 3
# The time of local search after each program, as a share of the program's.
_SEARCH_SHARE: Final = 0.4
# The factor on the weight of `Patterns` for a narrow gap.
_NARROW_WEIGHT: Final = 2.0
# The same if pods are small.
_SMALL_PODS_WEIGHT: Final = 0.3


@dataclass
class _Draft:
    """An assignment of a relaxation's model with its `costs`. It began as a plan with some `first_costs`.

    `n_failures` counts the programs since a gain. `excursions` has the last solution of each idle excursion.
    """

    relaxation: NodeRelaxation
    first_costs: tuple[int, ...]
    costs: tuple[int, ...]
    assignment: Assignment
    adopted: Assignment | None = None  # the last one that a turn began to adopt
    n_failures: int = 0
    excursions: list[Solution] = field(default_factory=list)

    def offer(self, solution: Solution) -> None:
        """Take a solution if it is no worse."""
        if solution.costs < self.costs:
            self.n_failures, self.excursions = 0, []
        if solution.costs <= self.costs:
            self.costs, self.assignment = solution


def _raised(costs: tuple[int, ...]) -> tuple[int, ...]:
    return *costs[:-1], costs[-1] + 1


def _saving(before: tuple[int, ...], after: tuple[int, ...]) -> int:
    """Return the gain in the last tier; at least 1 for a gain in any."""
    return max(before[-1] - after[-1], 1) if after < before else 0


class Patterns(RelaxedMethod):
    """Choose the pods and victims of some nodes again. A program cannot be resumed, so it may overrun."""

    name = "patterns"

    def __init__(self, problem: RelaxedProblem, share: float) -> None:
        super().__init__(problem, share)
        self._drafts: dict[int, _Draft] = {}

    def applies(self, tier: int) -> bool:
        """Whether the relaxation has dual values for the tier."""
        return self._first_master(tier) is not None

    def _first_master(self, tier: int) -> PatternMaster | None:
        """Return the tier's guide, or else a pattern form from which the plan's guide can start."""
        if (master := self._guide(tier)) or (relaxation := self._problem.relaxation(tier)) is None:
            return master
        return relaxation.guide(self._problem.costs(tier)[:-1]) if self._problem.has_drafts else None

    def weight(self, tier: int) -> float:
        """Return more for a narrow gap, which local search seldom closes unless pods are small."""
        if self._problem.has_drafts and self._has_small_pods(tier):
            return self.time_weight * _SMALL_PODS_WEIGHT
        return self.time_weight * (_NARROW_WEIGHT if self._is_narrow(tier) else 1)

    def exclusion_key(self, tier: int) -> Hashable:
        """Let several threads work, each on its own copy of the master."""
        return object()

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Solve programs until the deadline, and for a while longer if they gain."""
        state, budget, costs_above = self.state, deadline.remaining, self.state.costs[:tier]
        seconds = _PROGRAM_TURNS * budget
        latest = min(Deadline.after(seconds), state.deadline.fraction(_GAINING_SHARE))
        while (
            state.costs[:tier] == costs_above and (master := self._first_master(tier)) and self._is_open(tier)
        ):
            if self._change_draft(tier, master, seconds):
                deadline = max(deadline, min(Deadline.after(budget), latest))
            if deadline.expired or state.deadline.expired:
                break
        if self._problem.has_drafts:
            self._adopt_draft(tier)
        return True

    def _draft(self, tier: int) -> _Draft:
        """Return the tier's draft. It begins again if the plan is better, or has been withdrawn."""
        costs, relaxation, draft = self._problem.costs(tier), self._relaxation(tier), self._drafts.get(tier)
        if not (draft and draft.relaxation is relaxation and draft.costs <= costs <= draft.first_costs):
            draft = self._drafts[tier] = _Draft(relaxation, costs, costs, self._problem.assignment(tier))
        return draft

    def _is_open(self, tier: int) -> bool:
        """Whether the draft has the plan's costs above the tier, and does not attain its bound."""
        draft, costs = self._draft(tier), self._problem.costs(tier)
        return draft.costs[:-1] == costs[:-1] and costs[-1] - draft.costs[-1] < self.state.gaps()[tier]

    def _change_draft(self, tier: int, master: PatternMaster, seconds: float) -> bool:
        """Solve one program; return whether it has lowered the costs."""
        state, draft = self.state, self._draft(tier)
        draft.n_failures += 1
        if self._problem.has_drafts and draft.n_failures > _STALLED_PROGRAMS:
            return self._extend_excursion(tier, master, seconds)
        start, begin = draft.assignment, peek_clock()
        hint, report = self._solve(master, draft, draft.costs, start, seconds)
        saving = 0
        if hint is not None and self._problem.has_drafts:
            end = min(Deadline.after(_REPAIRING_SHARE * (peek_clock() - begin)), state.deadline)
            for _ in range(_MAX_REPAIRS):
                current = self._draft(tier)  # another thread may have changed it
                before, merged = current.costs, hint.applied_to(current.assignment, start)
                if repaired := self._repair(tier, merged, before):
                    saving = _saving(before, repaired.costs)
                if repaired or end.expired:
                    break
        elif hint is not None and self._is_of_current_model(tier, draft):
            before = state.costs[: tier + 1]
            self._adopt(tier, hint)
            saving = state.refresh_costs()[: tier + 1] < before
        report(saving)
        return saving > 0

    def _extend_excursion(self, tier: int, master: PatternMaster, seconds: float) -> bool:
        """Solve one program, and search from its result; return whether that beats the draft."""
        draft, begin = self._draft(tier), peek_clock()
        best_costs, idle = draft.costs, draft.excursions
        position = idle.pop() if idle else Solution(best_costs, draft.assignment)
        limit = position.costs if draft.n_failures % _UPHILL_PERIOD else _raised(best_costs)
        hint, report = self._solve(master, draft, _raised(limit), position.assignment, seconds)
        search_seconds = min(_SEARCH_SHARE * (peek_clock() - begin), self.state.sweep_seconds)
        if hint is not None:
            position = self._repair(tier, hint, limit) or position
        report(_saving(best_costs, position.costs))
        position = self._repair(tier, position.assignment, position.costs, search_seconds) or position
        idle.append(position)  # after a gain, the draft has another list
        return position.costs < best_costs

    def _is_of_current_model(self, tier: int, draft: _Draft) -> bool:
        """Whether this thread may adopt a change of the draft, which another thread may have begun."""
        self._problem.assignment(tier)  # `adopt` reads a hint in the model of the thread's last assignment
        return draft.relaxation is self._problem.relaxation(tier)

    def _repair(
        self, tier: int, hint: Assignment, max_costs: tuple[int, ...], search_seconds: float = 0.0
    ) -> Solution | None:
        """Return a solution near a hint, and offer it to the draft."""
        state = self.state
        deadline = min(state.deadline, Deadline.after(_REPAIR_SWEEPS * state.sweep_seconds))
        solution = self._problem.repair(
            hint, max_costs, deadline, min(search_seconds, state.deadline.remaining)
        )
        state.refresh_costs()
        if solution is not None:
            self._draft(tier).offer(solution)
        return solution

    def _adopt_draft(self, tier: int) -> None:
        """Offer the draft if it beats the plan. The next one starts from the result, with its lower tiers."""
        draft = self._draft(tier)
        if draft.assignment is not draft.adopted and draft.costs < self._problem.costs(tier):
            draft.adopted = assignment = draft.assignment
            try:
                self._adopt(tier, assignment)
            finally:
                if self._drafts.get(tier) is draft and draft.assignment is assignment:
                    del self._drafts[tier]

    def _solve(
        self,
        master: PatternMaster,
        draft: _Draft,
        costs_to_beat: tuple[int, ...],
        start: Assignment,
        seconds: float,
    ) -> Change:
        """Look for an assignment near a start that beats some costs."""
        changes, problem = draft.relaxation.plan_changes, self._problem
        costs, pinned, end = draft.costs, problem.pinned_classes(), self._end_of_program()
        guides = draft.relaxation.plan_guides
        needs_guide = problem.has_drafts and not draft.relaxation.has_small_pods(costs[:-1], costs[-1])
        with search_lock_released():
            if needs_guide:
                master = guides.guide(master, costs[-1], start, min(end, Deadline.after(seconds)))
            max_rise = costs_to_beat[-1] - 1 - costs[-1]
            return changes.improve(
                master, costs, start, pinned, seconds, end, moves_waste=problem.has_drafts, max_rise=max_rise
            )

    def _end_of_program(self) -> Deadline:
        return self.state.deadline.fraction(_PROGRAM_SHARE)


class RackBranching(Patterns):
    """Choose the domains of gangs, such as racks, together with the patterns of a few of those domains."""

    name = "rack branching"

    def applies(self, tier: int) -> bool:
        """Whether the relaxation can guide plans in the tier, and gangs choose a domain there."""
        if (master := self._guide(tier)) is None:
            return False
        programs = self._relaxation(tier).integer_programs
        return programs.has_gangs and bool(master.upper[programs.starts.variables].any())

    def weight(self, tier: int) -> float:
        """Return the same for any gap."""
        return self.time_weight

    def _solve(
        self,
        master: PatternMaster,
        draft: _Draft,
        costs_to_beat: tuple[int, ...],
        start: Assignment,
        seconds: float,
    ) -> Change:
        changes, end = draft.relaxation.plan_changes, self._end_of_program()
        with search_lock_released():
            return changes.move_gangs(master, costs_to_beat, start, seconds, end)
