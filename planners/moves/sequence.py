"""Search for a valid order of moves (docs/model.md, "Moves"), for drains, rebalancing and consolidation.

`Targets` states the rules of moves for the exhaustive search. `every_order` adds a drain's cordons.

A drain's greedy pass is the batch mover. The solver's `GreedyPass` needs the classes of a `Problem`, in which
no pod moves twice, no eviction restarts other pods, and no cordon changes.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from ...framework.state.moves import Bind, Move
from ...outcomes.apply import apply_move, fits
from ...outcomes.depth_first import DfsResult, Verdict, depth_first
from ...outcomes.moves.batches import BatchMover, remove_pod
from ...outcomes.order_space import OrderSpace, Position

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping, Sequence

    from ...framework.definitions.arrays import Bools
    from ...framework.state.state import State
    from ...outcomes.moves.moving import MoveCluster
    from ...outcomes.moves.rules import MoveRules

# The number of states after which the depth-first search gives up.
_EFFORT: Final = 2_000

# With more moves than this, a search of all orders would only reach its limit.
_MAX_SEARCHED: Final = 100


def sequence(
    move_cluster: MoveCluster,
    state: State,
    targets: Mapping[int, int],
    *,
    effort: int = _EFFORT,
    closed: Collection[int] = (),
) -> DfsResult[Move]:
    """Find an order of a drain's moves: in greedy batches, or else by exhaustive search.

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
    uncordoned = move_cluster.nodes_except(closed)
    target_of = {move_cluster.replacement_of(pod): node for pod, node in targets.items()}

    def target(current: State, new: int, allowed: Bools) -> int:
        node = target_of[new]
        return node if allowed[node] and may_bind(move_cluster.rules, current, new, node, uncordoned) else -1

    batches = BatchMover(move_cluster.rules, state.copy(), target, uncordoned)
    if not batches.run(targets):
        return DfsResult(Verdict.FOUND, tuple(batches.changes))
    # Some workloads restart all their pods if one is evicted. The search cannot express that.
    has_group_restarts = bool(move_cluster.rules.allowances.restarted_with)
    if len(targets) > _MAX_SEARCHED or has_group_restarts:
        return DfsResult(Verdict.LIMIT_REACHED)
    space = Targets(
        move_cluster.rules,
        lambda position: uncordoned,
        victims={pod: pod for pod in targets},
        class_of={new: new for new in target_of},
        places=Counter(target_of.items()),
    )
    return depth_first(space, space.start(state), effort)


def may_bind(rules: MoveRules, state: State, pod: int, node: int, uncordoned: Bools | None = None) -> bool:
    """Whether a pod passes every filter on a node now. A replacement must also pass the move rules."""
    return fits(rules.cluster, state, pod, node) and (
        pod not in rules.replacements or not rules.why_binding_refused(state, pod, node, uncordoned)
    )


@dataclass
class Targets(OrderSpace):
    """The orders of moves: evictions follow the Eviction API, and each creates a pod to bind."""

    rules: MoveRules
    uncordoned: Callable[[Position], Bools | None] = lambda position: None

    def _bind(self, after: Position, pod: int, node: int) -> Position | None:
        rules, state = self.rules, after.state
        if not may_bind(rules, state, pod, node, self.uncordoned(after)):
            return None
        apply_move(rules.cluster, state, Bind(pod, node))
        # The groups of the input's pending pods are checked on the final state only.
        bound = rules.replacements & {*after.below_quorum, pod}
        return after._replace(below_quorum=rules.below_quorum(state, bound))

    def _may_mark(self, state: State, pod: int) -> bool:
        return self.rules.allowances.may_evict(state, pod)

    def _evict(self, after: Position, pod: int) -> tuple[Sequence[Move], Position]:
        steps = remove_pod(after.state, pod)
        return steps, after._replace(unbound=(self.rules.replacement_of(pod), *after.unbound))
