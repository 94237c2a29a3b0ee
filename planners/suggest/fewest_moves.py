"""Ask rebalancing's search for the fewest moves that let the subject, a pending pod or group, run.

The menu of `suggest` has only a few single moves. This search covers all other sets of moves, such as
several pods, a whole gang, or a pod that holds a host port, but does not combine them with other steps.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from functools import cached_property
from math import inf
from typing import TYPE_CHECKING, Final

from ...diagnosis.why.placeable import options_for_step
from ...diagnosis.why.pod_dependencies import enabling_pods, with_group_members
from ...encoders.build import build_problem
from ...framework.state.moves import Mark
from ...models import tiers
from ...models.inputs.step_costs import MOVE
from ...models.lifecycle.pod_removal import without_pods
from ..rebalance.round import MoveRequest, move_round
from ..rebalance.search import MoveSearch
from .blocking import depends_on_other_pods
from .move_steps import move_step

if TYPE_CHECKING:
    from collections.abc import Container, Sequence

    from ...diagnosis.why.reasons.base import Reason
    from ...encoders.problem import Problem
    from ...models.plan import Plan
    from ...solver.options import SolveOptions
    from .step import Step
    from .trial import StepTrial, TrialRunner

# The share of the remaining time for one search.
_SEARCH_SHARE: Final = 0.25


class FewestMoves:
    """Searches sets of moves on demand. `plan` is the best plan of the unchanged round.

    Attributes
    ----------
    min_cost : float
        A lower bound on the cost of the helpful sets of moves that are cheaper than those returned so far.
    """

    def __init__(
        self, trials: TrialRunner, plan: Plan, options: SolveOptions, core: Sequence[Reason]
    ) -> None:
        self._trials = trials
        self._subject = trials.inputs.subject
        self._plan = plan
        self._options = replace(options, tiers=None)
        self._move_cost = trials.inputs.costs.of(MOVE) or 0
        self.min_cost: float = self._move_cost if self._move_cost and depends_on_other_pods(core) else inf
        self._searched_below = self.min_cost

    def cheaper_than(self, cost: float) -> StepTrial | None:
        """Return the helpful trial of the fewest moves found, if they cost less."""
        if cost <= max(self.min_cost, self._searched_below):
            return None
        self._searched_below = cost
        # Other unscheduled pods may take the freed capacity. If so, make way for them too.
        for admits_all in (False, True):
            steps: tuple[Step, ...] = ()
            while fewer := self._search(len(steps) * self._move_cost or cost, admits_all=admits_all):
                steps = fewer
            if not 0 < sum(step.cost for step in steps) < cost:
                break
            if (trial := self._trials.run(steps)).helps:
                return trial
        return None

    def record(self, trial: StepTrial) -> None:
        """Stop searching after a suggestion that only moves pods, since further ones must move fewer."""
        if all(step.kind == MOVE for step in trial.steps):
            self.min_cost = inf

    def _search(self, cost: float, *, admits_all: bool) -> tuple[Step, ...]:
        """Return moves that cost less and admit the subject, or raise `min_cost` if there are none."""
        if cost <= self.min_cost or self._trials.deadline.expired:
            return ()
        problem = self._problem_with(self._subject.cluster.pod_index) if admits_all else self._problem
        assert problem.mobility is not None
        if not problem.mobility.replacement_by_pod:
            self.min_cost = inf
            return ()
        max_moves = None if cost == inf else int(cost - 1) // self._move_cost
        problem = replace(problem, mobility=replace(problem.mobility, requested_max_moves=max_moves))
        search = MoveSearch(problem, options_for_step(self._options, self._trials.deadline, _SEARCH_SHARE))
        search.run()
        state, cluster = search.state, problem.cluster
        if state.interrupted:
            raise KeyboardInterrupt
        best = state.incumbent.best
        placed = {cluster.pods[i].key for i in best.placed}
        if placed >= self._plan.placed().keys() and placed & self._subject.keys:
            steps = (move_step(cluster, move.pod) for move in best.moves if isinstance(move, Mark))
            return tuple(replace(step, cost=step.units * self._move_cost) for step in steps)
        if self._proves_too_few_pods(search):
            self.min_cost = inf if max_moves is None else (max_moves + 1) * self._move_cost
        return ()

    def _proves_too_few_pods(self, search: MoveSearch) -> bool:
        """Whether its bounds exclude a plan with the pods placed so far and one pod of the subject."""
        cluster, state = self._subject.cluster, search.state
        needed = Counter(cluster.pods[cluster.pod_index[key]].priority for key in self._plan.placed())
        needed[min(info.priority for info in self._subject.infos)] += 1
        for level in sorted({*needed, *(cluster.pods[i].priority for i in cluster.pending)}, reverse=True):
            name = tiers.scheduled(level)
            value, bound = (state.value(name), state.bound(name)) if name in state.names else (0, 0)
            if not value == bound == needed[level]:
                return bound < needed[level]
        return False

    @cached_property
    def _problem(self) -> Problem:
        """The round of the pods that the plan places, the subject, and the pods that it may need."""
        cluster, pods = self._subject.cluster, self._subject.pods
        needed = (*with_group_members(cluster, pods), *enabling_pods(cluster, pods))
        return self._problem_with({*self._plan.placed(), *(cluster.pods[i].key for i in needed)})

    def _problem_with(self, pending: Container[str]) -> Problem:
        """Return the round of moves for some pending pods. It cannot preempt, so the victims are gone."""
        cluster = self._subject.cluster
        omitted = [key for i in cluster.pending if (key := cluster.pods[i].key) not in pending]
        omitted += (item.pod for item in self._plan.evictions)
        snapshot = without_pods(self._trials.inputs.snapshot, omitted, recreated=())
        round_ = move_round(snapshot, MoveRequest(goal="admit"))
        return build_problem(round_.cluster, mobility=round_.mobility)
