"""A *subround*: the part of a round on a few nodes, with the rest of a plan already applied.

Its model is built for those nodes alone, so its size does not depend on the cluster's. It omits the rules
that the other new pods carry, and counts quotas and the user's limits as in the input. A solution is
therefore only a proposal, which the filters must accept.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from ...framework.rules.groups import groups
from ...framework.state.moves import Bind, Deallocate, Leave, Mark
from ...models.lazy_dataclass import dataclass
from ...outcomes.apply import apply_moves, unallocated_claims
from ...outcomes.outcome import Outcome
from ..decoder.decoding import assign_pods
from ..decoder.deferring import apply_with_retries

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping

    from ...encoders.problem import PodClass, Problem, VictimClass
    from ...framework.dra.allocation import Allocation
    from ...framework.state.moves import Move
    from ..decoder.deferring import Attempt
    from ..model.solution import Solution


@dataclass(frozen=True)
class Subround:
    """The `problem` of the free pods, and what the plan does with them (`start`) and with all others."""

    problem: Problem
    start: Outcome
    fixed_moves: list[Move]
    fixed_allocations: Mapping[str, Allocation]

    @classmethod
    def around(
        cls, problem: Problem, plan: Outcome, nodes: Collection[int], missing: Iterable[PodClass]
    ) -> Subround:
        """Free the new pods and victims of some nodes, and the unscheduled pods of the `missing` classes.

        A pod group stays if it has a new member elsewhere, and so do the evictions on its nodes.
        """
        cluster = problem.cluster
        free = {pod for pod, node in plan.placed.items() if node in nodes}
        for group in groups(cluster):
            if not free.issuperset(pod for pod in group.pending if pod in plan.placed):
                free.difference_update(group.pending)
        fixed = {pod: node for pod, node in plan.placed.items() if pod not in free}
        is_chosen = np.isin(np.arange(cluster.n_nodes), list(nodes))
        classes = [
            replace(
                each,
                pods=pods,
                mask=each.mask & is_chosen,
                limit=np.minimum(each.limit, len(pods)) * is_chosen,
            )
            for each in problem.classes_among([*free, *(each.pod for each in missing)])
            if (pods := tuple(pod for pod in each.pods if pod not in fixed))
        ]
        victims = _free_victims(problem, plan, nodes, set(fixed.values()))
        free.update(pod for victim in victims for pod in victim.pods)
        moves = [move for move in plan.moves if isinstance(move, Deallocate) or move.pod not in free]
        claims = {key for pod in fixed for key in unallocated_claims(cluster, problem.state, pod)}
        allocations = {key: devices for key, devices in plan.allocations.items() if key in claims}
        state = problem.state.copy()
        apply_moves(cluster, state, (move for move in moves if not isinstance(move, Deallocate)), allocations)
        fixed_victims = [problem.victim_of[pod] for pod in plan.victims if pod not in free]
        disruptions = Counter(index for victim in fixed_victims for index in victim.pdb_indices)
        capped = Counter(index for victim in fixed_victims for index in victim.cap_indices)
        caps = tuple(cap - capped[index] for index, cap in enumerate(problem.caps))
        budgets = list(problem.budgets)
        for index, count in disruptions.items():
            budgets[index] = replace(budgets[index], allowed=max(budgets[index].allowed - count, 0))
        start = Outcome(
            placed={pod: node for pod, node in plan.placed.items() if pod in free},
            victims={pod: None for pod in plan.victims if pod in free},
        )
        restricted = problem.restricted(classes, victims)
        restricted = replace(restricted, state=state, budgets=tuple(budgets), caps=caps, partial=False)
        return cls(restricted, start, moves, allocations)

    def decode(self, solution: Solution) -> Attempt:
        """Pass the whole plan through the filters: the solution's evictions first, and its bindings last."""
        cluster, assignment = self.problem.cluster, assign_pods(self.problem, solution)
        moves: list[Move] = []
        for pod in sorted(assignment.victims):
            moves += [Leave(pod)] if cluster.pods[pod].terminating else [Mark(pod), Leave(pod)]
        moves += self.fixed_moves
        moves += map(Deallocate, assignment.deallocated)
        by_priority = sorted(assignment.placed, key=lambda pod: -cluster.pods[pod].priority)
        moves += (Bind(pod, assignment.placed[pod]) for pod in by_priority)
        return apply_with_retries(cluster, moves, {**assignment.allocations, **self.fixed_allocations})


def _free_victims(
    problem: Problem, plan: Outcome, nodes: Collection[int], nodes_of_fixed_pods: Collection[int]
) -> list[VictimClass]:
    """Return the victims of some nodes, with their groups that are evicted whole, except fixed evictions."""
    victims = {victim.index: victim for node in sorted(nodes) for victim in problem.victims_on.get(node, ())}
    for unit in sorted({victim.unit for victim in victims.values() if victim.unit is not None}):
        victims |= {victim.index: victim for victim in problem.eviction_units[unit]}

    def free_part(victim: VictimClass) -> VictimClass:
        if victim.unit is None and victim.node not in nodes_of_fixed_pods:
            return victim
        return replace(victim, pods=tuple(pod for pod in victim.pods if pod not in plan.victims))

    return [victim for victim in map(free_part, victims.values()) if victim.pods]
