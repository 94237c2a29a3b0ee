"""The search methods that change some nodes of the plan at a time, guided by the node relaxation.

Their programs (`plan_changes`) are much quicker than rebuilding the lower tiers. So they change a *draft*,
which is valid only down to the searched tier. All threads on that tier share it, and a turn adopts it at its
end. A draft with the plan's costs stays for the next turn.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ...models.lazy_dataclass import dataclass
from ...runtime.deadline import Deadline, peek_clock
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
# A solution at the same cost prepares a gain, and counts as this saving.
_SIDEWAYS_SAVING: Final = 0.05
# The factor on the weight of `Patterns` for a narrow gap.
_NARROW_WEIGHT: Final = 2.0
# The same if pods are small.
_SMALL_PODS_WEIGHT: Final = 0.3


@dataclass
class _Draft:
    """An assignment of a relaxation's model with its `costs`. It began as a plan with some `first_costs`."""

    relaxation: NodeRelaxation
    first_costs: tuple[int, ...]
    costs: tuple[int, ...]
    assignment: Assignment
    adopted: Assignment | None = None  # the last one that a turn began to adopt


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
        start, begin = draft.assignment, peek_clock()
        hint, report = self._solve(master, draft, seconds, state.deadline.fraction(_PROGRAM_SHARE))
        saving = 0.0
        if hint is not None and self._problem.has_drafts:
            end = min(Deadline.after(_REPAIRING_SHARE * (peek_clock() - begin)), state.deadline)
            for _ in range(_MAX_REPAIRS):
                if (saving := self._repair(tier, hint, start)) or end.expired:
                    break
        elif hint is not None and self._is_of_current_model(tier, draft):
            before = state.costs[: tier + 1]
            self._adopt(tier, hint)
            saving = state.refresh_costs()[: tier + 1] < before
        report(saving)
        return saving >= 1

    def _is_of_current_model(self, tier: int, draft: _Draft) -> bool:
        """Whether this thread may adopt a change of the draft, which another thread may have begun."""
        self._problem.assignment(tier)  # `adopt` reads a hint in the model of the thread's last assignment
        return draft.relaxation is self._problem.relaxation(tier)

    def _repair(self, tier: int, hint: Assignment, start: Assignment) -> float:
        """Make the changes from a start to a hint in the draft, which another thread may have changed too.

        Return the saving.
        """
        state, draft = self.state, self._draft(tier)
        before, hint = draft.costs, hint.applied_to(draft.assignment, start)
        deadline = min(state.deadline, Deadline.after(_REPAIR_SWEEPS * state.sweep_seconds))
        repaired = self._problem.repair(hint, before, deadline)
        state.refresh_costs()
        if repaired is None:
            return 0
        if repaired.costs <= (draft := self._draft(tier)).costs:
            draft.costs, draft.assignment = repaired
        if repaired.costs < before:
            return max(before[-1] - repaired.costs[-1], 1)
        return _SIDEWAYS_SAVING if (repaired.assignment.nodes == hint.nodes).all() else 0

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

    def _solve(self, master: PatternMaster, draft: _Draft, seconds: float, end: Deadline) -> Change:
        changes, problem = draft.relaxation.plan_changes, self._problem
        costs, plan, pinned = draft.costs, draft.assignment, problem.pinned_classes()
        guides = draft.relaxation.plan_guides
        needs_guide = problem.has_drafts and not draft.relaxation.has_small_pods(costs[:-1], costs[-1])
        with search_lock_released():
            if needs_guide:
                master = guides.guide(master, costs[-1], plan, min(end, Deadline.after(seconds)))
            return changes.improve(master, costs, plan, pinned, seconds, end, moves_waste=problem.has_drafts)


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

    def _solve(self, master: PatternMaster, draft: _Draft, seconds: float, end: Deadline) -> Change:
        changes, costs, plan = draft.relaxation.plan_changes, draft.costs, draft.assignment
        with search_lock_released():
            return changes.move_gangs(master, costs, plan, seconds, end)
