"""With `--prefer scores`, add moves that separate the replicas which a plan leaves on one node.

The tier `scores` counts only the pods that move, so it cannot justify a further move. An answer with such
moves therefore has the tier `doubledReplicas` above `moves`.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Final

import numpy as np

from ...models import tiers
from ...outcomes.bound import Bound, Source
from ...outcomes.measures.replicas import doubled_replicas, workloads
from ...outcomes.objective import TierValue
from ...solver.arrays.model import OUT
from ...solver.kernel import search as tasks
from ...solver.kernel.items import moves_tier
from ...solver.preferences.costs import NODE_PAIR
from .decoding import end_of
from .soft_constraints import PlacementEdit
from .value import value_of

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...encoders.problem import Problem
    from ...framework.state.state import State
    from ...outcomes.objective import ObjectiveVector
    from ...outcomes.outcome import Outcome
    from ...runtime.deadline import Deadline

# The moves that one separation may add, in each sweep: first a relocation, and then also a swap.
_EXTRA_MOVES_BY_SWEEP: Final = (1, 1, 2, 2)
_MAX_TRIED_NODES: Final = 256


def value_with_doubled(problem: Problem, outcome: Outcome, end: State | None = None) -> ObjectiveVector:
    """Return the tiers of a plan under `--prefer scores`, with `doubledReplicas`."""
    assert problem.mobility is not None
    end = end_of(problem, outcome) if end is None else end
    value = value_of(problem.cluster, problem.mobility, outcome, end, tiers.SCORES)
    position = list(value.by_name()).index(tiers.MOVES)
    doubled = TierValue(tiers.DOUBLED_REPLICAS, "min", doubled_replicas(problem.cluster, end))
    return replace(value, tiers=(*value.tiers[:position], doubled, *value.tiers[position:]))


def bounds_with_doubled(
    problem: Problem, value: ObjectiveVector, bounds: Mapping[str, Bound]
) -> dict[str, Bound]:
    """Extend the bounds of a search that ignored `doubledReplicas` to the tiers of a plan that has it."""
    position = list(value.by_name()).index(tiers.DOUBLED_REPLICAS)
    costs_above, doubled = value.costs[:position], value.costs[position]
    extended = {tiers.DOUBLED_REPLICAS: Bound(tiers.DOUBLED_REPLICAS, 0, Source.COUNTING)}
    for name, bound in bounds.items():
        has_lower_premise = len(bound.given) > position
        given = (
            (*bound.given[:position], doubled, *bound.given[position:]) if has_lower_premise else bound.given
        )
        extended[name] = replace(bound, given=given)
    # A move separates at most one replica.
    n_separated = doubled_replicas(problem.cluster, problem.state) - doubled
    if tiers.MOVES not in bounds or n_separated > bounds[tiers.MOVES].value:
        extended[tiers.MOVES] = Bound(
            tiers.MOVES, max(n_separated, 0), Source.REPLICA_COUNTING, (*costs_above, doubled)
        )
    return extended


def separated(problem: Problem, outcome: Outcome, baseline: Outcome, seconds: float) -> Outcome:
    """Return a replayed plan with fewer doubled replicas and no lower scores, or else the same plan.

    It keeps the goal's tiers, and is no worse than the `baseline`.
    """
    if not doubled_replicas(problem.cluster, end_of(problem, outcome)):
        return outcome
    value = value_with_doubled(problem, outcome)
    n_tiers = list(value.by_name()).index(tiers.MOVES)  # down to `doubledReplicas`
    baseline_costs = value_with_doubled(problem, baseline).costs

    def is_acceptable(candidate: Outcome, end: State) -> bool:
        new = value_with_doubled(problem, candidate, end)
        keeps_scores = new.by_name()[tiers.SCORES] >= value.by_name()[tiers.SCORES]
        gains = new.costs[:n_tiers] < value.costs[:n_tiers] and new.costs <= baseline_costs
        return new.within_limits and keeps_scores and gains

    edit = PlacementEdit.of(problem, outcome, tiers.SCORES, seconds, is_acceptable, adds_moves=True)
    if edit is None:
        return outcome
    edit.search.repeat_until_adopted(partial(_separate, edit), edit.adopt, edit.seconds)
    return edit.outcome


def _separate(edit: PlacementEdit, deadline: Deadline) -> None:
    """Let the search for preferences move each doubled replica, and keep the changes that separate it."""
    search, s, mobility = edit.search, edit.search.state, edit.problem.mobility
    assert mobility is not None
    workload_of, node_of = workloads(edit.problem.cluster).workload_of, edit.end.node_of
    replicas = np.flatnonzero((workload_of >= 0) & (node_of >= 0))
    n_replicas = Counter(zip(workload_of[replicas].tolist(), node_of[replicas].tolist(), strict=True))
    workload_of_item = workload_of[s.item_pods[:, 0]]
    items = np.flatnonzero(s.movable & (workload_of_item >= 0) & (s.node != OUT)).tolist()
    patience = min(len(s.open), _MAX_TRIED_NODES)
    for extra_moves in _EXTRA_MOVES_BY_SWEEP:
        for item in items:
            if n_replicas[workload_of_item[item], s.node[item]] < 2:
                continue
            if deadline.expired:
                return
            before = search.assignment
            allowed_moves = min(extra_moves, mobility.max_moves - int(s.cost[moves_tier(s)]))
            if not search.run_task(tasks.PREFER, np.array([item]), NODE_PAIR, patience, allowed_moves):
                continue
            moved = np.flatnonzero((s.node != before.nodes) & (workload_of_item >= 0))
            changes = Counter(zip(workload_of_item[moved].tolist(), s.node[moved].tolist(), strict=True))
            changes.subtract(zip(workload_of_item[moved].tolist(), before.nodes[moved].tolist(), strict=True))
            # Each further pair of a workload and a node that has a replica is one doubled replica less.
            if sum((n_replicas[place] + n > 0) - (n_replicas[place] > 0) for place, n in changes.items()) > 0:
                n_replicas.update(changes)
            else:
                search.assign(before)
