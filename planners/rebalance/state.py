"""The state of the rebalancing search: the best plan of moves and the bounds.

It extends the solver's `SearchState` with rebalancing's tiers (`value`), and with its ways to order a
solution's moves (`decoding`, `order`).

A *tier* is one term of the lexicographic objective, and the *incumbent* is the best plan so far. To *offer* a
plan is to submit it as a candidate for the incumbent. `problem.mobility` describes the movable pods and the
goal.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, replace
from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np

from ...framework.state.moves import Bind, Leave, Mark
from ...models import tiers
from ...outcomes.depth_first import Verdict
from ...outcomes.measures.preferences import max_points, occupied_nodes
from ...runtime.deadline import NEVER, Deadline
from ...solver.failures import containing_errors
from ...solver.search.state import Decoded
from ..packing.planner_state import PlannerState
from .assignment import match_evictions_to_bindings
from .decoding import conflict_of, decode, end_of, outcome_ending_in, outcome_of, replay_error
from .order import closest_moves
from .relaxation import MoveRelaxation
from .spread_rows import add_final_spread_rows
from .starts import completed
from .value import freed_nodes, pending_by_priority, value_of

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

    from ...framework.definitions.arrays import Bools
    from ...framework.state.moves import Move
    from ...framework.state.state import State
    from ...outcomes.objective import ObjectiveVector
    from ...outcomes.outcome import Outcome
    from ...solver.model.round_model import RoundModel
    from ...solver.model.solution import Solution


@dataclass
class MoveState(PlannerState):
    """The state of the search of one problem with moves.

    `indexing_seconds` is the time that building the problem took. Ordering and replaying a plan grow with it.
    If there is no time to do that twice, local search applies the preferences to each placement first, for
    `preference_seconds`. Its best such plan is `plan_with_preferences`.
    """

    indexing_seconds: float = 0.0
    preference_seconds: float = 0.0
    plan_with_preferences: Outcome | None = None

    @cached_property
    def relaxation(self) -> MoveRelaxation:
        """The aggregate relaxation."""
        return MoveRelaxation(self.problem, self.names)

    @property
    def model(self) -> RoundModel:
        """The encoders' model, with the rows that hold only for moves."""
        is_new = not self.has_model
        model = super().model
        if is_new:
            add_final_spread_rows(model.context)
        return model

    @property
    def too_large(self) -> bool:
        """Whether a CP-SAT model of all nodes would cost more time and memory than it can repay.

        `estimated_variables` estimates its variables. The limit is half of that for a round without moves;
        the factor is a tuning choice.
        """
        return self.estimated_variables > self.params.max_model // 2

    def trivial_bound(self, name: str) -> int:
        """Return the end of a tier's range, which bounds every plan."""
        if self._model is None:
            assert self.problem.mobility is not None
            kept = int(self.problem.mobility.cannot_be_freed.sum()) if name == tiers.FREE_NODES else 0
            return self.counted_bound(name) - kept
        goal = self.model.goals.get(name)
        if goal is None:  # no movable or pending pods
            return self.value(name)
        return goal.high if goal.sense == "max" else goal.low

    def counted_bound(self, name: str) -> int:
        """Return all pending pods, all nodes, or zero cost."""
        cluster, mobility = self.problem.cluster, self.problem.mobility
        assert mobility is not None
        if name == tiers.FREE_NODES:
            return cluster.n_nodes
        levels = pending_by_priority(cluster, mobility).items()
        max_placed = {tiers.scheduled(level): number for level, number in levels}
        return max_placed.get(name, max_points(cluster) if name == tiers.SCORES else 0)

    def offer(
        self, outcome: Outcome, end: State | None = None, *, may_be_invalid: bool = False
    ) -> ObjectiveVector:
        """Evaluate a plan, and keep it if it is the best so far and passes the replay."""
        value = self.evaluate(outcome, end)
        if value.within_limits and value.costs < self.incumbent.valuation.costs:
            if error := replay_error(self.problem, outcome.moves):
                if not may_be_invalid:
                    with containing_errors():  # reports the error, and lets the search continue
                        raise RuntimeError(f"a candidate plan failed its replay: {error}")
                return replace(value, within_limits=False)  # so that the callers ignore the plan
            self.incumbent.offer(outcome, value)
            self.record_improvement(improved=True)
        return value

    def decode(self, solution: Solution, names: Sequence[str], ordering: Deadline = NEVER) -> Decoded:
        """Turn a CP-SAT solution into a plan and offer it; return how the plan compares in the tiers `names`.

        If the solution's moves are proven to have no valid order, a no-good cut excludes it from the model.
        """
        ordering = min(ordering, self.deadline, Deadline.after(self._order_seconds))
        decoded = decode(self.problem, solution, ordering)
        value = self.offer(*outcome_of(self.problem, decoded.moves))
        if decoded.verdict is Verdict.LIMIT_REACHED:
            return Decoded.FELL_SHORT
        if decoded.verdict is Verdict.NONE_EXISTS:
            self.model.add_nogood(*conflict_of(self.problem, solution), solution)
            return Decoded.EXCLUDED
        costs = {t.name: t.cost for t in value.tiers}
        modelled = [n for n in names if n in solution.goals]
        expected = [self.incumbent.cost_of_value(n, solution.goals[n]) for n in modelled]
        # The plan must be at least as good as the model claimed, comparing the tiers in order.
        attained = value.within_limits and [costs[n] for n in modelled] <= expected
        return Decoded.ATTAINED if attained else Decoded.FELL_SHORT

    def nodes_in_use(self) -> Bools:
        """Return the nodes that the best plan does not free. The goal `admit` frees none."""
        cluster, mobility = self.problem.cluster, self.problem.mobility
        assert mobility is not None
        if mobility.goal == "admit":
            return np.ones(cluster.n_nodes, dtype=np.bool_)
        end = end_of(self.problem, self.incumbent.best)
        if mobility.goal == "pack":
            return occupied_nodes(cluster, end, np.flatnonzero(end.node_of >= 0))
        return ~freed_nodes(cluster, mobility, end)

    def offer_placement(
        self,
        victims: Collection[int],
        counts: Mapping[tuple[int, int], int],
        deadline: Deadline,
        in_use: Bools | None = None,
    ) -> list[int]:
        """Offer the plan that comes closest to a heuristic's placement; return the pods that could not move.

        `victims` are the pods to evict, and `counts` the pods to bind, by class and node. The two need not
        match in number, nor follow the move rules. The nodes that are not `in_use` are to be emptied.
        """
        problem, mobility = self.problem, self.problem.mobility
        assert mobility is not None
        target = match_evictions_to_bindings(problem, victims, counts)
        if target is None or len(target.victims) > mobility.max_moves or deadline.expired:
            return []
        in_use = np.ones(problem.cluster.n_nodes, dtype=np.bool_) if in_use is None else in_use
        ordered = closest_moves(problem, target, deadline)
        moves, end = completed(problem, ordered, target.counts, in_use, deadline)
        outcome = outcome_ending_in(problem, moves, end)
        self.offer(outcome, end, may_be_invalid=True)
        return [pod for pod in target.victims if pod not in outcome.victims]

    def offer_final_state(
        self, targets: Mapping[str, str], unused: Collection[str], deadline: Deadline = NEVER
    ) -> None:
        """Offer a plan that empties the `unused` nodes, and one that takes pods to their `targets`, by name.

        The pods go in the given order if that is valid, or else in another that is found before `deadline`.
        """
        problem, cluster = self.problem, self.problem.cluster
        assert problem.mobility is not None
        in_use = ~np.isin(cluster.node_names, list(unused))
        if unused:
            self.offer_placement((), {}, NEVER, in_use)
        if not targets:
            return
        class_of = {i: cls.index for cls in problem.classes for i in cls.pods}
        moves: list[Move] = []
        for key, name in targets.items():
            pod = cluster.pod_index.get(key, -1)
            new = problem.mobility.rules.replacement_of(pod)
            if new in class_of and name in cluster.node_index:
                moves += [Mark(pod), Leave(pod)] if new != pod else []
                moves.append(Bind(new, cluster.node_index[name]))
        if not replay_error(problem, moves):
            self.offer(*outcome_of(problem, moves))
        else:
            places = Counter((class_of[move.pod], move.node) for move in moves if isinstance(move, Bind))
            victims = [move.pod for move in moves if isinstance(move, Leave)]
            self.offer_placement(victims, places, deadline, in_use)

    @property
    def _order_seconds(self) -> float:
        """The time limit for ordering one solution."""
        return max(1.0, 0.1 * self.options.time_limit)

    def evaluate(self, outcome: Outcome, end: State | None = None) -> ObjectiveVector:
        """Return the tiers of a plan of moves."""
        end = end_of(self.problem, outcome) if end is None else end
        mobility = self.problem.mobility
        assert mobility is not None
        return value_of(self.problem.cluster, mobility, outcome, end, self.options.prefer)
