"""An order of moves whose targets are given: batches that no budget minds, each bound before the next.

First in batches: as many pods leave as the budgets let, and of these only such whose replacements then pass
every filter. Where that gets stuck, a depth-first search over all orders from the start, which either finds
one, proves that there is none, or gives up at its limit. Source: docs/model.md, "Moves".
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, NamedTuple

from ....framework.cycle.runtime import framework_for
from ....framework.measures.group_rules import nodes_for_member
from ....framework.rules.eviction_budgets import charged
from ....framework.state.moves import Bind, Leave, Mark
from ....solver.ordering.depth_first import Verdict, depth_first
from ....solver.plans.apply import apply_moves
from .batches import Batches, leave

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence

    from ....framework.state.moves import Change, Move
    from ....framework.state.state import State
    from .moving import Moving

_EFFORT: Final = 2_000

# Moves beyond which a search of all orders would only spend its effort.
_MOST_SEARCHED: Final = 100


@dataclass(frozen=True)
class Ordered:
    """What became of the search for an order.

    Attributes
    ----------
    changes : tuple or None
        The steps; None where no order was found.
    state : State
        Where they end; where there is no order, the state of the start.
    proven : bool
        Whether, without an order, it is proven that these targets have none.
    """

    changes: tuple[Change, ...] | None
    state: State
    proven: bool = False


def sequence(moving: Moving, state: State, targets: Mapping[int, int], *, effort: int = _EFFORT) -> Ordered:
    """Find an order of moves.

    Parameters
    ----------
    state : State
        Where it begins; it is not changed.
    targets : mapping
        Running pod (v, or v' that moves on) to the node of its replacement, in the order in which they are
        preferably moved.
    effort : int
        States that the depth-first search looks at before it gives up.
    """
    for pod in targets:
        if any(budget.allowed < 1 for budget in charged(moving.cluster, pod)):
            return Ordered(None, state, proven=True)

    def target(now: State, new: int, old: int) -> int:
        node = targets[old]
        return node if fits(moving, now, new, node) else -1

    batches = Batches(moving, state.copy(), target)
    if not batches.run(targets):
        return Ordered(tuple(batches.changes), batches.state)
    if len(targets) > _MOST_SEARCHED:
        return Ordered(None, state)
    found = depth_first(
        _FixedTargets(moving, targets), _Position(state, frozenset(), frozenset(targets)), effort
    )
    if found.verdict is not Verdict.FOUND:
        return Ordered(None, state, proven=found.verdict is Verdict.NONE_EXISTS)
    return Ordered(
        found.moves, applied(state, (m for m in found.moves if isinstance(m, Bind | Mark | Leave)))
    )


def fits(moving: Moving, state: State, pod: int, node: int) -> bool:
    """Whether a pod may be bound to a node now, by every filter and by the rules of its group."""
    status = framework_for(moving.cluster, pod).filter_node(state, pod, node)
    return status.ok and bool(nodes_for_member(moving.cluster, state, pod)[node])


def applied(state: State, moves: Iterable[Move]) -> State:
    """Return a copy of the state with some moves applied."""
    after = state.copy()
    apply_moves(state.cluster, after, moves)
    return after


def evictions(
    state: State, pods: Iterable[int], away: Iterable[int]
) -> Iterator[tuple[int, Sequence[Change], State]]:
    """Yield each eviction that the budgets allow while the pods `away` have no replacement yet."""
    taken = Counter(budget.key for pod in away for budget in charged(state.cluster, pod))
    for pod in pods:
        if all(taken[budget.key] < budget.allowed for budget in charged(state.cluster, pod)):
            after = state.copy()
            yield pod, leave(after, pod), after


class _Position(NamedTuple):
    """A state, the evicted pods without a replacement, and the pods still to evict."""

    state: State
    away: frozenset[int]
    todo: frozenset[int]


@dataclass(frozen=True)
class _FixedTargets:
    """The search space of moves to given nodes; bindings are tried before evictions."""

    moving: Moving
    targets: Mapping[int, int]

    def is_goal(self, at: _Position) -> bool:
        return not at.away and not at.todo

    def key(self, at: _Position) -> Hashable:
        return at.away, at.todo

    def successors(self, at: _Position) -> Iterator[tuple[Sequence[Change], _Position]]:
        for pod, node in self.targets.items():
            bind = Bind(self.moving.replaced_by(pod), node)
            if pod in at.away and fits(self.moving, at.state, bind.pod, node):
                yield [bind], _Position(applied(at.state, [bind]), at.away - {pod}, at.todo)
        for pod, steps, after in evictions(at.state, (p for p in self.targets if p in at.todo), at.away):
            yield steps, _Position(after, at.away | {pod}, at.todo - {pod})
