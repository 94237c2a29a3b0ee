"""The search methods that work on a round's array model: local search, and those of the node relaxation.

`ArraySearch` holds these two compiled *engines*. The search numbers tiers from 0 and the array model from 1,
hence `tier + 1` in calls of the engines. A tuple of costs starts with the first tier in both, so
`costs[: tier + 1]` ends with `tier`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ...framework.rules.groups import groups
from ...models.tiers import FALLBACK
from ...runtime.deadline import Deadline
from ..arrays.decoding import assignment_of
from .draft_methods import Patterns, RackBranching
from .relaxation_methods import ColumnGeneration, IntegerProgram, Rounding
from .relaxed_problem import RelaxedProblem
from .scheduler import Method, search_lock_released

if TYPE_CHECKING:
    from collections.abc import Hashable, Sequence

    from ...outcomes.bound import Source
    from ..arrays.model import Assignment
    from ..local.search import LocalSearch
    from ..local.walk import Solution
    from ..node_relaxation.relaxation import NodeRelaxation
    from ..spare_core import Baseline
    from .array_search import ArraySearch
    from .state import SearchState

# The integer program's `Method.time_weight`, whose default is 1: in rounds with gangs and victims, in rounds
# with gangs and no victims, and in all others.
_SHARE_FOR_PREEMPTING_GANGS: Final = 10.0
_SHARE_FOR_GANGS: Final = 4.0
_SHARE_WITHOUT_GANGS: Final = 0.5
# The time for a first solution while greedy's plan is missing, if the search has too few sweeps to return to
# every tier. It gets one sweep however late it is: if greedy's plan wins, the output is built a second time.
_SWEEPS_WITHOUT_GREEDY: Final = 4
_FEW_SWEEPS: Final = 12
# The first budget of local search after a turn without a gain.
_STALLED_SWEEPS: Final = 2


class LocalSearchMethod(Method):
    """A turn of local search. The first one starts the engines."""

    name = "local search"
    time_weight = 4.0
    concurrent = True

    def __init__(self, state: SearchState, arrays: ArraySearch, baseline: Baseline | None = None) -> None:
        super().__init__(state)
        self._arrays, self._baseline = arrays, baseline
        # By searched tier: the costs above it if its last turn gained nothing, and else None.
        self._stalled_at: dict[int, tuple[int, ...] | None] = {}
        self._lowest: dict[int, tuple[int, ...]] = {}  # by tier: the lowest costs so far, down to it

    def _has_stalled(self, tier: int) -> bool:
        return self._stalled_at.get(tier) == self.state.costs[:tier]

    def restart(self) -> None:
        """Try to load the kernel again."""
        self._arrays.is_unavailable = False

    def exclusion_key(self, tier: int) -> Hashable:
        """Let several threads search a tier only once it has stalled: a gain of one discards the others'."""
        return object() if self._has_stalled(tier) else (self, tier)

    def applies(self, tier: int) -> bool:
        """Whether the array model has the tier, and the kernel is loaded or worth trying to load."""
        if (local := self._arrays.local) is not None:
            return tier < self._arrays.n_tiers and (
                not self._arrays.has_constructed or local.can_change_tier(tier + 1)
            )
        return tier < self._arrays.n_tiers and not self._arrays.is_unavailable

    def is_urgent(self, tier: int) -> bool:
        """Whether it has yet to start or to use a tier's first dual values, or has not stalled since."""
        arrays = self._arrays
        if tier not in self._stalled_at and (relaxation := arrays.relaxation) is not None:
            given = arrays.array_costs(self.state.costs[:tier])
            return relaxation.has_first_bound(given) and not relaxation.can_round(given)
        return not arrays.has_constructed or (tier in self._stalled_at and not self._has_stalled(tier))

    def first_budget(self, tier: int) -> float:
        """Return a time that grows with the round. Annealing needs more than the first descent."""
        return self.state.sweep_seconds * (_STALLED_SWEEPS if self._has_stalled(tier) else 1)

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Build a first solution, or improve the best one; return whether another turn may gain."""
        budget, min_seconds = deadline.remaining, 0.0
        if not self._arrays.has_constructed and self._baseline and self._baseline.is_running:
            min_seconds = self.state.sweep_seconds
            if self.state.deadline.remaining < _FEW_SWEEPS * min_seconds:
                budget = _SWEEPS_WITHOUT_GREEDY * min_seconds
        if not self._arrays.start() or (local := self._arrays.local) is None:
            self._arrays.is_unavailable = True
            return True  # after a `restart`, a later turn may gain
        # Starting the engines does not count.
        deadline = Deadline.after(max(min(budget, self.state.deadline.remaining), min_seconds))
        improved, start, costs = False, local.best, self.state.costs
        with search_lock_released():
            if self._arrays.has_constructed:
                improved = local.improve(tier + 1, deadline)
            elif not local.improvements:  # otherwise another thread has built one
                improved = local.construct(hint=None, deadline=deadline)
        if self._arrays.has_constructed and start and (best := local.best):
            # A gain does not count if it is only in a lower tier, or if decoding has undone it before.
            lowest = min(start.costs[: tier + 1], self._lowest.get(tier, start.costs))
            self._lowest[tier] = min(lowest, best.costs[: tier + 1])
            self._stalled_at[tier] = None if improved and self._lowest[tier] < lowest else costs[:tier]
        self._arrays.has_constructed = True
        self.state.record_improvement(improved)
        return local.best is not None


class RelaxedRound(RelaxedProblem):
    """The array model of a round. Local search repairs the solutions of its relaxation."""

    has_drafts = True

    def __init__(self, state: SearchState, arrays: ArraySearch) -> None:
        super().__init__(state)
        self._arrays = arrays

    def methods(self) -> list[Method]:
        """Return the methods of the relaxation."""
        problem = self.state.problem
        integer_share = _SHARE_WITHOUT_GANGS
        if any(group.is_constrained or group.evicted_together for group in groups(problem.cluster)):
            integer_share = _SHARE_FOR_PREEMPTING_GANGS if problem.victims else _SHARE_FOR_GANGS
        return [
            Rounding(self, share=4.0),
            ColumnGeneration(self, share=3.0, urgent=True),
            Patterns(self, share=10.0),
            RackBranching(self, share=4.0),
            IntegerProgram(self, share=integer_share),
        ]

    @property
    def _local(self) -> LocalSearch:
        assert self._arrays.local is not None
        return self._arrays.local

    def has_model_for(self, tier: int) -> bool:
        """Whether the tier counts pods; the array model's last tier counts soft constraints instead."""
        is_described = tier < self._arrays.n_tiers and self.state.names[tier] != FALLBACK
        return self._arrays.has_constructed and is_described

    def start_relaxation(self, tier: int) -> NodeRelaxation | None:
        """Return the relaxation, which all tiers share, building it if its kernel is ready."""
        return self._arrays.start_relaxation()

    def relaxation(self, tier: int) -> NodeRelaxation | None:
        """Return the relaxation if it has been built and describes the tier."""
        return self._arrays.relaxation if self.has_model_for(tier) else None

    def costs(self, tier: int) -> tuple[int, ...]:
        """Return the array model's costs of the best plan or candidate, down to a tier."""
        return self._arrays.array_costs(self.state.costs[: tier + 1])

    def assignment(self, tier: int) -> Assignment:
        """Return the best solution of local search, unless another method has a better plan."""
        self._arrays.start()
        if (best := self._local.best) is not None and best.costs[: tier + 1] == self.costs(tier):
            return best.assignment
        return assignment_of(self._local.model, self.state.incumbent.best)

    def pinned_classes(self) -> set[int]:
        """Return those of local search."""
        return set(self._local.pinned.nonzero()[0].tolist())

    def add_bound(self, tier: int, cost: int, source: Source) -> None:
        """Record a lower bound on a tier's cost in the array model."""
        state = self.state
        state.add_bound(
            state.names[tier],
            self._local.model.costs.value_of_cost(tier + 1, cost),
            state.values_above(tier),
            source,
        )

    def adopt(self, tier: int, hint: Assignment, deadline: Deadline) -> None:
        """Let local search repair a solution. It counts as the method's gain only in `tier` or above."""
        local, best_known = self._local, self.costs(tier)
        with search_lock_released():
            improved = local.adopt(hint, best_known, deadline)
        if improved and local.best is not None:
            self.state.record_improvement(local.best.costs[: tier + 1] < best_known)

    def repair(
        self, hint: Assignment, costs: Sequence[int], deadline: Deadline, search_seconds: float = 0.0
    ) -> Solution | None:
        """Let local search repair the first tiers."""
        local = self._local
        with search_lock_released():
            return local.repair(hint, costs, deadline, search_seconds)
