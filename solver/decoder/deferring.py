"""Apply steps in their given order, deferring each binding that the filters reject and retrying it later."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ...framework.state.moves import Bind, Deallocate
from ...framework.state.state import NO_ALLOCATIONS, State
from ...outcomes.apply import apply_move, deallocate, fits, new_allocations
from ...outcomes.outcome import Outcome
from ...outcomes.replay import inadmissible

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

    from ...framework.dra.allocation import Allocation
    from ...framework.index.cluster import Cluster
    from ...framework.state.moves import Move


class Attempt(NamedTuple):
    """The steps that passed the filters, the state after them, and the bindings that never passed."""

    moves: list[Move]
    end: State
    rejected: list[Bind]

    def outcome(self) -> Outcome | None:
        """Return the plan, or None if a binding was rejected or the steps are not admissible."""
        cluster = self.end.cluster
        if self.rejected or any(inadmissible(cluster, self.moves)):
            return None
        return Outcome.without_roles(self.moves, new_allocations(State.initial(cluster), self.end))


def apply_with_retries(
    cluster: Cluster,
    moves: Iterable[Move],
    chosen: Mapping[str, Allocation] = NO_ALLOCATIONS,
    must_wait: Callable[[State, Move], bool] = lambda *_: False,
) -> Attempt:
    """Apply steps through the filters, retrying rejected bindings until no more of them pass.

    `chosen` has the devices of some claims; the allocator chooses those of the others. A step is also
    deferred while it `must_wait`.
    """
    state = State.initial(cluster)
    applied: list[Move] = []
    waiting = list(moves)
    while True:
        rejected: list[Move] = []
        for move in waiting:
            if must_wait(state, move):
                rejected.append(move)
            elif isinstance(move, Deallocate):
                applied += deallocate(cluster, state, [move.claim])
            elif isinstance(move, Bind) and not fits(cluster, state, move.pod, move.node, chosen):
                rejected.append(move)
            else:
                apply_move(cluster, state, move, chosen)
                applied.append(move)
        no_progress = len(rejected) == len(waiting)
        if not rejected or no_progress:
            return Attempt(applied, state, [move for move in rejected if isinstance(move, Bind)])
        waiting = list(rejected)
