"""Turn a CP-SAT solution into a plan of moves, or prove that its moves have no valid order.

A solution gives only the final placement. A greedy heuristic (`order`) looks for an order first, and an
exhaustive search (`moves.sequence`) second. If none exists, the conflict becomes a no-good cut.

A *move* evicts a running pod, the *victim*, and binds its replacement. The model counts equivalent pods by
*class*. A *cohort* is a set of pods whose moves depend on each other, such as a gang. A `Component` is a set
of pod classes and victim classes.
"""

from __future__ import annotations

from collections import deque
from itertools import pairwise
from typing import TYPE_CHECKING, Final, NamedTuple

from ...encoders.moves import movable_by_class
from ...framework.state.moves import Leave, Mark, bound_nodes, pods_leaving
from ...outcomes.apply import apply_moves, new_allocations
from ...outcomes.depth_first import DfsResult, Verdict, depth_first
from ...outcomes.moves.moving import MoveCluster
from ...outcomes.outcome import Outcome
from ...runtime.deadline import NEVER, Deadline
from ...solver.decoder.components import relations_of
from ...solver.decoder.decoding import count_by_class
from ...solver.model.solution import Component
from ..moves.replay import replay_changes
from .assignment import Relocations, has_redundant_move, relocations
from .order import greedy_order

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...encoders.problem import Problem
    from ...framework.state.moves import Move
    from ...framework.state.state import State
    from ...solver.model.solution import Solution

# The exhaustive search's limits on expanded states, and on evictions plus bindings.
_MAX_STATES: Final = 20_000
_MAX_STEPS: Final = 200
# The most moves for which single evictions are tried after batches fail.
_MAX_SINGLE_EVICTIONS: Final = 500
# Moves up to which all orders are searched for one that keeps replicas ready.
_MAX_SEARCHED_MOVES: Final = 12
_KEPT_REPLAYS: Final = 3


class _Replay(NamedTuple):
    """A replay that has passed."""

    moves: tuple[Move, ...]
    end: State


def decode(problem: Problem, solution: Solution, deadline: Deadline) -> DfsResult[Move]:
    """Find an order for a solution's moves. Without one, the result has the moves that could be ordered."""
    # If a pod leaves a node that receives an equivalent pod, the two cancel out: the pod simply stays.
    order = _find_order(problem, relocations(problem, solution, cancel=True), deadline)
    # With devices the search never proves infeasibility, so any failure may mean that no order exists.
    failure = Verdict.NONE_EXISTS if problem.devices is None else Verdict.LIMIT_REACHED
    if order.verdict is failure and has_redundant_move(problem, solution):
        # Such a redundant move frees capacity for a while, which can unblock other moves. So try with it.
        return _find_order(problem, relocations(problem, solution, cancel=False), deadline)
    return order


def in_batches(problem: Problem, outcome: Outcome) -> Outcome:
    """Return a plan with the same final placement, in a better order if one is found.

    An order is better if fewer workloads have an *outage*, a moment without a ready replica, or if it has
    fewer batches of evictions.
    """
    assert problem.mobility is not None
    counts, _ = count_by_class(problem, outcome)
    target = Relocations(tuple(sorted(outcome.victims)), dict(sorted(counts.items())))
    order = greedy_order(problem, target)
    has_fewer_batches = (
        order.is_complete
        and batches(order.moves) < batches(outcome.moves)
        and passes_replay(problem, order.moves)
    )

    def reorder() -> Sequence[Move] | None:
        """Find an order that keeps a ready replica of each workload in `replicas.protected`.

        `with_fewest_outages` sets that attribute before each call, and the move rules read it.
        """
        result = find_order(problem, target)
        is_valid = result.verdict is Verdict.FOUND and passes_replay(problem, result.moves)
        return result.moves if is_valid else None

    first: Sequence[Move] = order.moves if has_fewer_batches else outcome.moves
    replicas = problem.mobility.rules.allowances.replicas
    moves = replicas.with_fewest_outages(first, reorder)
    if moves is outcome.moves:
        return outcome
    replay = _earlier_replay(problem, moves)
    return outcome_ending_in(problem, moves, replay.end) if replay else outcome_of(problem, moves)[0]


def passes_replay(problem: Problem, moves: Sequence[Move]) -> bool:
    """Whether a plan passes the replay."""
    return not replay_error(problem, moves)


def replay_error(problem: Problem, moves: Sequence[Move]) -> str:
    """Return why a plan fails the replay; empty if it passes. A plan that has just passed is not repeated."""
    mobility = problem.mobility
    assert mobility is not None
    if _earlier_replay(problem, moves):
        return ""
    end, error = replay_changes(MoveCluster.of(mobility.rules), moves, admit=mobility.schedules_pending)
    if not error:
        _latest_replays(problem).append(_Replay(tuple(moves), end))
    return error


def replayed_end(problem: Problem, plan: Outcome) -> State | None:
    """Return the state in which a plan's replay ended, if it is one of the latest that passed."""
    replay = _earlier_replay(problem, plan.moves)
    return replay.end.copy() if replay else None


def end_of(problem: Problem, plan: Outcome) -> State:
    """Return the state in which a plan ends."""
    return replayed_end(problem, plan) or outcome_of(problem, plan.moves)[1]


def _latest_replays(problem: Problem) -> deque[_Replay]:
    return problem.memo("latest replays", lambda: deque(maxlen=_KEPT_REPLAYS))


def _earlier_replay(problem: Problem, moves: Sequence[Move]) -> _Replay | None:
    steps = tuple(moves)
    return next((replay for replay in _latest_replays(problem) if replay.moves == steps), None)


def batches(moves: Sequence[Move]) -> int:
    """Count the batches of evictions, that is, the runs of `Mark` and `Leave` steps between bindings."""
    is_eviction = [isinstance(move, Mark | Leave) for move in moves]
    return sum(current and not previous for previous, current in pairwise([False, *is_eviction]))


def outcome_of(problem: Problem, moves: Sequence[Move]) -> tuple[Outcome, State]:
    """Return the plan that takes some steps, and the state in which they end."""
    end = problem.state.copy()
    apply_moves(problem.cluster, end, moves)
    return outcome_ending_in(problem, moves, end), end


def outcome_ending_in(problem: Problem, moves: Sequence[Move], end: State) -> Outcome:
    """Return the plan that takes some steps, given the state in which they end."""
    victims = dict.fromkeys(sorted(pods_leaving(moves)))  # each maps to None, since it has no preemptor
    allocations = new_allocations(problem.state, end)
    return Outcome(tuple(moves), placed=bound_nodes(moves), victims=victims, allocations=allocations)


def find_order(problem: Problem, target: Relocations) -> DfsResult[Move]:
    """Look for an order greedily, and exhaustively too if there are few moves."""
    greedy_only = Deadline.after(0)  # the deadline stops only the exhaustive search
    return _find_order(problem, target, NEVER if len(target.victims) <= _MAX_SEARCHED_MOVES else greedy_only)


def _find_order(problem: Problem, target: Relocations, deadline: Deadline) -> DfsResult[Move]:
    """Look for an order: greedily in batches, greedily one eviction at a time, and then exhaustively."""
    partial_order: tuple[Move, ...] = ()
    for is_batched in (True, False):
        if not is_batched and len(target.victims) > _MAX_SINGLE_EVICTIONS:
            break
        order = greedy_order(problem, target, in_batches=is_batched)
        if order.is_complete:
            return DfsResult(Verdict.FOUND, tuple(order.moves))
        if order.prefix_length > len(partial_order):
            partial_order = tuple(order.moves[: order.prefix_length])
    if len(target.victims) + sum(target.counts.values()) > _MAX_STEPS:
        return DfsResult(Verdict.LIMIT_REACHED, partial_order)
    result = depth_first(order.targets, order.targets.start(problem.state), _MAX_STATES, deadline)
    if result.verdict is Verdict.FOUND:
        return result
    # The search tries only the devices that the allocator chooses. It also counts pods by class, which
    # determines the remaining disruptions only if all evicted pods of a class charge the same budgets.
    evicted = set(order.targets.victims.values())
    is_exhaustive = problem.devices is None and all(
        len({victims.pdb_indices for victims in replaced if victims.index in evicted}) <= 1
        for replaced in movable_by_class(problem).values()
    )
    return DfsResult(result.verdict if is_exhaustive else Verdict.LIMIT_REACHED, partial_order)


def conflict_of(problem: Problem, solution: Solution) -> tuple[Component, Component]:
    """Return the pods that contain the conflict of a solution without an order, and those that may help.

    The cut is valid only if no pod outside the conflict can change whether an order exists, except by freeing
    capacity. So the conflict has all pods that filters, cohorts or PodDisruptionBudgets couple to the moves,
    and the helpers are the other victims on the target nodes.
    """
    classes = _coupled_classes(problem, solution)
    victims = _coupled_victims(problem, classes)
    target_nodes = {node for _, node in solution.counts}
    on_target_nodes = frozenset(v.index for node in target_nodes for v in problem.victims_on.get(node, ()))
    conflict = Component(classes=classes, victims=victims)
    helpers = Component(classes=frozenset(), victims=on_target_nodes - victims)
    return conflict, helpers


def _coupled_classes(problem: Problem, solution: Solution) -> frozenset[int]:
    """Return the pod classes that a solution binds or evicts, and those that are coupled to them."""
    involved = {index for index, _ in solution.counts}
    for index, movable in movable_by_class(problem).items():
        if any(solution.evictions.get(v.index) for v in movable):
            involved.add(index)
    assert problem.mobility is not None
    rules = problem.mobility.rules
    # Add their cohorts, all nominated pods, and the classes that filters couple to any of these.
    cohorts = {rules.cohort.get(problem.classes[index].pod) for index in involved} - {None}
    involved |= {
        cls.index
        for cls in problem.classes
        if cls.pod in rules.nominees or rules.cohort.get(cls.pod) in cohorts
    }
    classes = frozenset(involved)
    for component in relations_of(problem).components:
        if not classes.isdisjoint(component.classes):
            classes |= component.classes
    return classes


def _coupled_victims(problem: Problem, classes: frozenset[int]) -> frozenset[int]:
    """Return the victim classes that belong to some classes, share their PDBs, or affect their filters."""
    movable = movable_by_class(problem)
    own = [victim for index in classes for victim in movable.get(index, ())]
    pdbs = {pdb for victim in own for pdb in victim.pdb_indices}
    coupled = {victim.index for victim in own}
    for victims in movable.values():
        coupled.update(victim.index for victim in victims if not pdbs.isdisjoint(victim.pdb_indices))
    for component in relations_of(problem).components:
        if not classes.isdisjoint(component.classes):
            coupled.update(component.victims)
    return frozenset(coupled)
