"""Derive a plan without PDB violations from one that has some, by dropping steps."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...framework.cycle.runtime import framework_for
from ...framework.dra.index import claim_keys
from ...framework.planning.measures.group_rules import broken_groups, partly_evicted
from ...framework.state.moves import Bind, Deallocate, bound_nodes, pods_leaving
from ...framework.state.state import State
from ...solver.plans.apply import apply_moves, device_rejection, new_allocations
from ...solver.plans.objective import evaluate_outcome
from ...solver.plans.outcome import Outcome
from ...solver.plans.preemptors import preemptors

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...framework.index.cluster import Cluster
    from ...framework.state.moves import Move
    from ...solver.plans.objective import ObjectiveVector
    from ...solver.plans.outcome import SolvedRound


def spare_violating_victims(solved: SolvedRound) -> tuple[Outcome, ObjectiveVector]:
    """Return the plan without its violating evictions and the steps that depend on them, and its value.

    Every remaining binding passes the filters at its step. Dropped pods are not tried on other nodes.
    """
    cluster, moves = solved.cluster, list(solved.outcome.moves)
    dropped = {cluster.pod_index[each.pod] for each in solved.plan.evictions if each.violates}
    dropped |= pods_leaving(moves).intersection(cluster.pending)  # greedy may evict a pod that it bound
    while True:
        moves = [move for move in moves if isinstance(move, Deallocate) or move.pod not in dropped]
        moves, end = _possible_moves(solved, moves)
        victims = preemptors(cluster, moves)
        if dropped := _inadmissible_pods(cluster, moves, victims):
            continue
        allocations = new_allocations(State.initial(cluster), end)
        outcome = Outcome(tuple(moves), bound_nodes(moves), {}, victims, allocations)
        value = evaluate_outcome(cluster, outcome, end=end)
        if not (dropped := set(value.violates)):
            return outcome, value


def _possible_moves(solved: SolvedRound, moves: Sequence[Move]) -> tuple[list[Move], State]:
    """Apply the moves in order, skipping those that are impossible; return the others and the final state."""
    cluster, devices = solved.cluster, solved.outcome.allocations
    state, applied = State.initial(cluster), []
    for move in moves:
        if isinstance(move, Bind):
            status = framework_for(cluster, move.pod).filter_node(state, move.pod, move.node)
            if not status.ok or device_rejection(cluster, state, move.pod, move.node, devices):
                continue
        elif isinstance(move, Deallocate):
            claim, claims = claim_keys(cluster)[move.claim], state.claims
            if claims is None or claim not in claims.allocations or not claims.idle(claim):
                continue
        apply_moves(cluster, state, [move], devices)
        applied.append(move)
    return applied, state


def _inadmissible_pods(cluster: Cluster, moves: Sequence[Move], victims: dict[int, int | None]) -> set[int]:
    """Return the victims without a preemptor, and the pods of groups that are placed or evicted in part."""
    placed = bound_nodes(moves)
    return {
        *(victim for victim, preemptor in victims.items() if preemptor is None),
        *(i for group in broken_groups(cluster, placed, victims) for i in group.members if i in placed),
        *(i for group in partly_evicted(cluster, victims) for i in group.unit if i in victims),
    }
