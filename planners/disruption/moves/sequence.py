"""Find a valid order for moves whose target nodes are given.

Greedy batches are tried first (`batches`). If they get stuck, a depth-first search over all orders finds one,
proves that there is none, or reaches its limit. The rules are defined in docs/model.md, "Moves".
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, NamedTuple

from ....framework.cycle.runtime import framework_for
from ....framework.rules.eviction_budgets import never_evictable
from ....framework.state.moves import Bind, Leave, Mark
from ....solver.ordering.depth_first import Verdict, depth_first
from ....solver.plans.apply import apply_moves
from .batches import BatchMover, remove_pod

if TYPE_CHECKING:
    from collections.abc import Collection, Hashable, Iterable, Iterator, Mapping, Sequence

    from ....framework.definitions.arrays import Bools
    from ....framework.state.moves import Change, Move
    from ....framework.state.state import State
    from .moving import MoveCluster

# The number of states after which the depth-first search gives up.
_EFFORT: Final = 2_000

# With more moves than this, a search of all orders would only reach its limit.
_MAX_SEARCHED: Final = 100


@dataclass(frozen=True)
class MoveOrder:
    """The result of the search for an order.

    Attributes
    ----------
    changes : tuple or None
        The steps; None if no order was found.
    state : State
        The final state; the initial state if there is no order.
    proven : bool
        If no order was found, whether it is proven that none exists for these targets.
    """

    changes: tuple[Change, ...] | None
    state: State
    proven: bool = False


def sequence(
    move_cluster: MoveCluster,
    state: State,
    targets: Mapping[int, int],
    *,
    effort: int = _EFFORT,
    closed: Collection[int] = (),
) -> MoveOrder:
    """Find an order of moves.

    Parameters
    ----------
    state : State
        The initial state, which is not changed.
    targets : mapping
        Maps each pod to move to the node of its replacement, in the preferred order. The pod may itself be a
        replacement that moves again.
    effort : int
        The maximum number of states that the depth-first search visits.
    closed : collection of int
        Cordoned nodes.
    """
    if never_evictable(move_cluster.cluster, move_cluster.replacement_by_pod).keys() & targets.keys():
        return MoveOrder(None, state, proven=True)
    uncordoned = move_cluster.nodes_except(closed)
    target_of = {move_cluster.replacement_of(pod): node for pod, node in targets.items()}

    def target(current: State, new: int, allowed: Bools) -> int:
        node = target_of[new]
        return node if allowed[node] and fits(move_cluster, current, new, node, uncordoned) else -1

    batches = BatchMover(move_cluster, state.copy(), target, uncordoned)
    unmoved = batches.run(targets)
    if not unmoved:
        return MoveOrder(tuple(batches.changes), batches.state)
    # Some workloads restart all their pods if one is evicted. The search cannot express that.
    has_group_restarts = bool(move_cluster.rules.allowances.restarted_with)
    if len(targets) > _MAX_SEARCHED or has_group_restarts:
        return MoveOrder(None, state)
    result = depth_first(
        _FixedTargets(move_cluster, targets, uncordoned),
        _Position(state, frozenset(), frozenset(targets)),
        effort,
    )
    if result.verdict is not Verdict.FOUND:
        return MoveOrder(None, state, proven=result.verdict is Verdict.NONE_EXISTS)
    return MoveOrder(
        result.moves, applied(state, (m for m in result.moves if isinstance(m, Bind | Mark | Leave)))
    )


def fits(
    move_cluster: MoveCluster, state: State, pod: int, node: int, uncordoned: Bools | None = None
) -> bool:
    """Whether a pod may be bound to a node now, by every filter and by the move rules."""
    status = framework_for(move_cluster.cluster, pod).filter_node(state, pod, node)
    return status.ok and not move_cluster.rules.why_binding_refused(state, pod, node, uncordoned)


def applied(state: State, moves: Iterable[Move]) -> State:
    """Return a copy of the state with some moves applied."""
    after = state.copy()
    apply_moves(state.cluster, after, moves)
    return after


def evictions(
    move_cluster: MoveCluster, state: State, pods: Iterable[int]
) -> Iterator[tuple[int, Sequence[Change], State]]:
    """Yield each of `pods` that budgets and Jobs allow to evict now, with its steps and the state after."""
    for pod in pods:
        if move_cluster.rules.allowances.may_evict(state, pod):
            after = state.copy()
            yield pod, remove_pod(after, pod), after


class _Position(NamedTuple):
    """A state of the search.

    `away` has the evicted pods whose replacement is not bound yet, and `todo` the pods still to evict.
    `below_quorum` has the bound replacements whose gang is still incomplete.
    """

    state: State
    away: frozenset[int]
    todo: frozenset[int]
    below_quorum: frozenset[int] = frozenset()


@dataclass(frozen=True)
class _FixedTargets:
    """The search space of moves to given nodes; bindings are tried before evictions."""

    move_cluster: MoveCluster
    targets: Mapping[int, int]
    uncordoned: Bools

    def is_goal(self, position: _Position) -> bool:
        return not (position.away or position.todo or position.below_quorum)

    def key(self, position: _Position) -> Hashable:
        return position.away, position.todo, position.below_quorum

    def successors(self, position: _Position) -> Iterator[tuple[Sequence[Change], _Position]]:
        for pod, node in self.targets.items():
            bind = Bind(self.move_cluster.replacement_of(pod), node)
            if pod in position.away and fits(
                self.move_cluster, position.state, bind.pod, node, self.uncordoned
            ):
                after = applied(position.state, [bind])
                below_quorum = self.move_cluster.rules.below_quorum(after, {*position.below_quorum, bind.pod})
                yield [bind], _Position(after, position.away - {pod}, position.todo, below_quorum)
        if position.below_quorum:
            return  # no pod may be evicted while a gang is partly bound
        evictable = (pod for pod in self.targets if pod in position.todo)
        for pod, steps, after in evictions(self.move_cluster, position.state, evictable):
            yield steps, _Position(after, position.away | {pod}, position.todo - {pod})
