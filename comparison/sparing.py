"""Derive a plan without PodDisruptionBudget (PDB) violations from one that has some, by dropping steps.

The module `without_violations` uses this if there is no time to solve the round again. To *spare* a victim is
to leave it running.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..framework.state.moves import Bind, Deallocate, bound_nodes, pods_leaving
from ..framework.state.state import State
from ..outcomes.apply import apply_move, deallocate, fits, new_allocations
from ..outcomes.measures.group_rules import broken_groups, partly_evicted
from ..outcomes.objective import evaluate_outcome
from ..outcomes.outcome import Outcome
from ..outcomes.preemptors import preemptor_by_victim
from ..outcomes.rights.obstacles import may_preempt_under_rights
from ..solver.steering.run import is_steered_run

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..framework.index.cluster import Cluster
    from ..framework.state.moves import Move
    from ..outcomes.objective import ObjectiveVector
    from ..outcomes.outcome import SolvedRound


def spare_violating_victims(solved: SolvedRound) -> tuple[Outcome, ObjectiveVector]:
    """Return the plan without its violating evictions and the steps that depend on them, and its value.

    Dropping a step can invalidate others: a spared victim blocks its preemptor, whose other victims then lack
    a preemptor, and so on. Steps are therefore dropped until the plan is admissible and violates no PDB.
    Every remaining binding passes the filters at its step. Dropped pods are not tried on other nodes.
    """
    cluster, moves = solved.cluster, list(solved.outcome.moves)
    violating = {cluster.pod_index[each.pod] for each in solved.plan.evictions if each.violates}
    bound_and_evicted = pods_leaving(moves).intersection(cluster.pending)  # only greedy's plans have any
    moves = _without_steps_of(moves, violating | bound_and_evicted)
    while True:
        moves, end = _possible_moves(solved, moves)
        preemptor_of = preemptor_by_victim(cluster, moves)
        if inadmissible := _inadmissible_pods(cluster, moves, preemptor_of):
            moves = _without_steps_of(moves, inadmissible)
            continue
        outcome = Outcome(
            moves=tuple(moves),
            placed=bound_nodes(moves),
            victims=preemptor_of,
            allocations=new_allocations(State.initial(cluster), end),
        )
        value = evaluate_outcome(cluster, outcome, end=end)
        if value.violates:
            moves = _without_steps_of(moves, set(value.violates))
        elif may_preempt_under_rights(cluster) and not is_steered_run(cluster, outcome):
            moves = _without_steps_of(moves, set(outcome.victims))
        else:
            return outcome, value


def _without_steps_of(moves: Sequence[Move], pods: set[int]) -> list[Move]:
    """Drop the bindings and evictions of some pods."""
    return [move for move in moves if isinstance(move, Deallocate) or move.pod not in pods]


def _possible_moves(solved: SolvedRound, moves: Sequence[Move]) -> tuple[list[Move], State]:
    """Apply the moves in order, skipping impossible ones; return the applied moves and the final state."""
    cluster, devices = solved.cluster, solved.outcome.allocations
    state, applied = State.initial(cluster), []
    for move in moves:
        if isinstance(move, Deallocate):
            applied += deallocate(cluster, state, [move.claim])
        elif not isinstance(move, Bind) or fits(cluster, state, move.pod, move.node, devices):
            apply_move(cluster, state, move, devices)
            applied.append(move)
    return applied, state


def _inadmissible_pods(
    cluster: Cluster, moves: Sequence[Move], preemptor_of: dict[int, int | None]
) -> set[int]:
    """Return the victims without a preemptor, and the pods of groups that are placed or evicted in part."""
    placed, victims = bound_nodes(moves), preemptor_of.keys()
    return {
        *(victim for victim, preemptor in preemptor_of.items() if preemptor is None),
        *(i for group in broken_groups(cluster, placed, victims) for i in group.members if i in placed),
        *(i for group in partly_evicted(cluster, victims) for i in group.evicted_together if i in victims),
    }
