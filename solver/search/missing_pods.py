"""The search method that gives CP-SAT only the surroundings of a few pods, whatever the size of the round.

Those pods are the ones that a tier of placements still lacks, and the ones that local search has pinned
because the array model does not describe their rules. It improves the plan in a `Subround`, and bounds the
tier in a relaxation that omits the other pods.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import cached_property
from typing import TYPE_CHECKING, Final

import numpy as np

from ...encoders import ENCODERS
from ...encoders.terms import Goal, Terms
from ...models import tiers
from ...outcomes.bound import Source
from ...outcomes.measures.custom_tiers import custom_tiers
from ...outcomes.outcome import Outcome
from ...runtime.deadline import Deadline
from ..decoder.decoding import count_by_class
from ..lns.missing_pods import PlanByClass
from ..lns.subround import Subround
from ..model.round_model import Completion, RoundModel, combinable_tiers
from .exact import SECONDS_PER_DECISION
from .scheduler import Method, search_lock_released

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ortools.sat.python import cp_model

    from ...encoders.problem import PodClass, Problem
    from ..model.round_model import SearchResult
    from ..model.solution import Solution
    from .array_search import ArraySearch
    from .state import SearchState

# A tier may lack this many pods, and a neighbourhood starts from this many of their classes.
_MAX_MISSING: Final = 12
_MAX_SEEDS: Final = 4
# Among more unplaced pods than this, it is hard to tell which ones are missing.
_MAX_UNPLACED: Final = 50
# The variables of the first neighbourhood, and of the smallest.
_FIRST_SIZE: Final = 2_000
_MIN_SIZE: Final = 100
_CHANGES: Final = "changes to the plan"


@dataclass
class _Effort:
    """The work on one tier at its present cost, and those above.

    `size` is that of the next neighbourhood. Relaxations up to `max_proof_size` have been solved.
    """

    size: int = _FIRST_SIZE
    steps: int = 0
    max_proof_size: int = 0


class _QuickModel(RoundModel):
    """A model that is solved only briefly, so that probing would take most of its time."""

    def new_solver(self, seconds: float) -> cp_model.CpSolver:
        """Return a solver with one pass of presolve."""
        solver = super().new_solver(seconds)
        solver.parameters.cp_model_probing_level = 0
        solver.parameters.max_presolve_iterations = 1
        solver.parameters.linearization_level = 2
        return solver


class MissingPods(Method):
    """Place a few missing pods with CP-SAT, or prove that they cannot be placed."""

    name = "missing pods"
    concurrent = True

    def __init__(self, state: SearchState, arrays: ArraySearch) -> None:
        super().__init__(state)
        self._arrays = arrays
        self._random = np.random.default_rng(state.options.seed)
        self._efforts: dict[tuple[int, ...], _Effort] = {}
        self._levels = {tiers.scheduled(level): level for level in state.problem.levels}

    @cached_property
    def _suits_round(self) -> bool:
        """Whether it is large and has no extension, whose rules might not hold for a part of it."""
        problem = self.state.problem
        has_extension = any(not family.built_in and family.applies(problem) for family in ENCODERS)
        return self.state.is_large and not (has_extension or custom_tiers(problem.cluster))

    def applies(self, tier: int) -> bool:
        """Whether local search has had its turn, and the tier lacks only a few pods or has pinned ones."""
        if not self._suits_round or self._arrays.is_awaited(tier):
            return False
        return self._lacks_few_pods(tier) or (
            tier < self._arrays.n_tiers and bool(self._pinned_classes(tier))
        )

    def is_urgent(self, tier: int) -> bool:
        """Whether it has yet to try these costs, and is likely to close a tier that others wait for."""
        state, name = self.state, self.state.names[tier]
        is_first_open = not any(state.gaps()[:tier])  # a gain above would discard its work
        if state.costs[: tier + 1] in self._efforts or not (is_first_open and self._lacks_few_pods(tier)):
            return False
        n_unplaced = state.trivial_bound(name) + state.costs[tier]
        has_levels_below = self._levels[name] > min(self._levels.values())
        return bool(self._pinned_classes(tier)) or (has_levels_below and n_unplaced <= _MAX_UNPLACED)

    def first_budget(self, tier: int) -> float:
        """Return the time for a few neighbourhoods."""
        return self.state.sweep_seconds + 3 * SECONDS_PER_DECISION * _FIRST_SIZE

    def exclusion_key(self, tier: int) -> MissingPods:
        """Return the same key for all tiers, since a gain in one outdates the plan of the others."""
        return self

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Grow neighbourhoods until one gains. After each that does not, try to prove the tier."""
        state = self.state
        state.commit_candidate()
        costs = state.costs[: tier + 1]
        effort = self._efforts.setdefault(costs, _Effort())
        while not (state.interrupted or deadline.expired):
            if state.refresh_costs()[: tier + 1] != costs or not state.gaps()[tier]:
                break
            plan = state.incumbent.best
            by_class = PlanByClass(state.problem, plan)
            if not (seeds := self._seeds(tier, by_class)):
                return False
            chosen = [seeds[k] for k in self._random.permutation(len(seeds))[:_MAX_SEEDS]]
            nodes, classes, is_complete = by_class.neighbourhood(chosen, effort.size, self._random)
            subround = Subround.around(state.problem, plan, nodes, [*classes, *seeds])
            solution, is_solved = self._improve(subround, tier, deadline)
            effort.steps += 1
            if solution is not None:
                state.offer_attempt(subround.decode(solution))
            elif is_solved:
                effort.size = min(2 * effort.size, state.params.huge_model)
            elif effort.steps > 1:
                effort.size = max(effort.size // 2, _MIN_SIZE)
            if solution is None and self._lacks_few_pods(tier):
                self._prove(tier, plan, by_class, effort, deadline)
            if solution is None and is_solved and is_complete and len(chosen) == len(seeds):
                return effort.max_proof_size < effort.size and self._lacks_few_pods(tier)
        return True

    def _lacks_few_pods(self, tier: int) -> bool:
        return self.state.names[tier] in self._levels and self.state.gaps()[tier] <= _MAX_MISSING

    def _pinned_classes(self, tier: int) -> list[PodClass]:
        """Return the pinned classes that a tier of placements counts; all of them for any other tier."""
        level = self._levels.get(self.state.names[tier])
        return [cls for cls in self._arrays.pinned_classes if level in (None, cls.priority)]

    def _seeds(self, tier: int, plan: PlanByClass) -> list[PodClass]:
        """Return the classes around which the tier may gain."""
        pinned = self._pinned_classes(tier)
        if (level := self._levels.get(self.state.names[tier])) is None:
            return pinned
        incomplete = [cls for cls in plan.incomplete_classes(level) if cls.priority == level]
        return incomplete if self._lacks_few_pods(tier) else [cls for cls in incomplete if cls in pinned]

    def _improve(self, subround: Subround, tier: int, deadline: Deadline) -> tuple[Solution | None, bool]:
        """Return a solution that gains in a tier and loses least below, and whether the search finished."""
        names, name = self.state.names, self.state.names[tier]
        model = self._model(subround.problem)
        if name not in model.goals:
            return None, True
        if (start := self._start(model, subround.start, tier, deadline)) is None:
            return None, False
        required = {each: start.goals[each] for each in names[:tier] if each in model.goals}
        model.require_at_least_as_good(required)
        # Without a second goal, a solution would evict and move pods at will.
        model.goals[_CHANGES] = _changes(model, start)
        goals = combinable_tiers(model.goals, [name, _CHANGES], separate_placements=False)
        result = self._search(model, goals, deadline)
        if (solution := result.solution) is None or solution.goals[name] == start.goals[name]:
            return None, result.optimal
        # A gain is worth more than the end of the turn.
        deadline = min(max(deadline, Deadline.after(self.state.sweep_seconds)), self.state.deadline)
        lower = [each for each in names[tier + 1 :] if each in model.goals]
        searched = [name]
        while lower and not (self.state.interrupted or deadline.expired):
            required |= {each: solution.goals[each] for each in searched}
            model.require_at_least_as_good(required)
            searched = combinable_tiers(model.goals, lower, separate_placements=False)
            lower = lower[len(searched) :]
            model.solve_auxiliaries(solution.counts, solution.evictions, searched, deadline.remaining)
            solution = (
                self._search(model, searched, deadline.fraction(0.5 if lower else 1)).solution or solution
            )
        return solution, True

    def _prove(
        self, tier: int, plan: Outcome, by_class: PlanByClass, effort: _Effort, deadline: Deadline
    ) -> None:
        """Bound a tier of placements, with a relaxation that grows with the neighbourhoods."""
        state, name = self.state, self.state.names[tier]
        affordable_size = int(deadline.remaining / (2 * SECONDS_PER_DECISION))
        max_size = min(2 * effort.size, affordable_size, state.params.huge_model)
        if max_size <= effort.max_proof_size or state.incumbent.best is not plan:
            return
        if (problem := by_class.relaxation(self._levels[name], max_size)) is None:
            effort.max_proof_size = max_size
            return
        # The omitted classes count as placed in full.
        omitted = {each: state.trivial_bound(each) for each in self._levels}
        for cls in problem.classes:
            omitted[tiers.scheduled(cls.priority)] -= cls.placeable
        above = [(each, state.value(each)) for each in state.names[:tier]]
        model = self._model(problem)
        pods = {pod for cls in problem.classes for pod in cls.pods}
        start = Outcome(
            placed={pod: node for pod, node in plan.placed.items() if pod in pods},
            victims={pod: None for pod in plan.victims if pod in problem.victim_of},
        )
        self._start(model, start, tier, deadline)
        model.require_at_least_as_good(
            {
                each: value - omitted.get(each, 0)
                for each, value in above
                if each in omitted or tiers.is_built_in_cost(each)
            }
        )
        result = self._search(model, [name], deadline)
        if result.bound is not None:
            state.add_bound(name, result.bound + omitted[name], above, Source.MISSING_PODS)
        if result.optimal:
            effort.max_proof_size = max_size

    def _model(self, problem: Problem) -> RoundModel:
        seed = int(self._random.integers(2**31))
        return _QuickModel(problem, replace(self.state.options, workers=1, prefer="none", seed=seed))

    def _start(self, model: RoundModel, plan: Outcome, tier: int, deadline: Deadline) -> Solution | None:
        """Make a plan the model's hint, and return it as a solution; None if that fails."""
        names = self.state.names[: tier + 1]
        costs = [name for name in names if name in model.goals and tiers.is_built_in_cost(name)]
        costs = costs and combinable_tiers(model.goals, costs, separate_placements=False)
        completion = model.solve_auxiliaries(
            *count_by_class(model.problem, plan), costs or names[-1:], deadline.remaining
        )
        if completion is not Completion.COMPLETE or model.values is None:
            return None
        return model.variable_index.solution(model.values)

    def _search(self, model: RoundModel, names: Sequence[str], deadline: Deadline) -> SearchResult:
        with search_lock_released():
            result = model.search(names, deadline.remaining, lambda *_: None)
        self.state.interrupted |= result.interrupted
        return result


def _changes(model: RoundModel, start: Solution) -> Goal:
    """Return the goal of the fewest placements and evictions that a solution does not have."""
    context, terms = model.context, Terms()
    for (index, node), variable in context.counts.items():
        if (index, node) not in start.counts:
            terms.add(variable, model.problem.classes[index].limit.item(node))
    terms.extend(context.evicted(v for v in model.problem.victims if v.index not in start.evictions))
    return Goal(_CHANGES, "min", terms, terms.low, terms.high)
