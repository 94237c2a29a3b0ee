"""Moves in batches: as many pods leave as the budgets allow, and all are bound before the next leave.

A batch is kept only if every replacement in it passes on some node; otherwise it is undone, and those that
passed are tried without the others.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ....framework.planning.moves.placement import Choose, place_replacements
from ....framework.state.moves import Bind, Leave, Mark

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ....framework.definitions.arrays import Bools
    from ....framework.state.moves import Change
    from ....framework.state.state import State
    from .moving import Moving


class Batches:
    """Moves that are applied to a state as they are decided.

    Attributes
    ----------
    state : State
        The state after the moves: the caller's, or a copy of it if a batch was undone.
    changes : list
        The steps so far.
    """

    def __init__(self, moving: Moving, state: State, choose: Choose, uncordoned: Bools | None = None) -> None:
        self._uncordoned = uncordoned
        self._allowances = moving.rules.allowances
        self.state = state
        self.changes: list[Change] = []
        self._moving = moving
        self._choose = choose
        # Removing pods does not undo the other bindings made with them.
        self._undone_by_copy = state.volumes is not None or state.claims is not None
        self._start = state.copy() if self._undone_by_copy else None
        self._homes: list[int] = []

    def run(self, pods: Iterable[int], *, whole: bool = False) -> list[int]:
        """Move running pods, in order as far as possible; return those that could not move.

        Parameters
        ----------
        whole : bool
            Whether to stop at a pod that cannot move although its budget allows it. Then not all pods can
            move, unless others must first make way for it in a particular order.
        """
        waiting = list(pods)
        while waiting:
            allowed = self._allowances.batch(self.state, waiting)
            done = self._batch(allowed)
            if whole and len(done) < len(allowed):
                # Try again, now that the others have moved.
                late = frozenset(done)
                done = [*done, *self._batch([pod for pod in allowed if pod not in late])]
                if len(done) < len(allowed):
                    gone = frozenset(done)
                    return [pod for pod in waiting if pod not in gone]
            done = done or self._one(waiting)
            if not done:
                break
            gone = frozenset(done)
            waiting = [pod for pod in waiting if pod not in gone]
        return waiting

    def run_at_once(self, pods: Iterable[int]) -> bool:
        """Move running pods, the first ones first; stop, and return false, as soon as one finds no place."""
        waiting = list(pods)
        while waiting:
            batch = self._allowances.batch(self.state, waiting)
            if not batch or len(self._try(batch)) < len(batch):
                return False
            gone = frozenset(batch)
            waiting = [pod for pod in waiting if pod not in gone]
        return True

    def undo(self) -> State:
        """Take all moves back; return the state of the start."""
        if self._start is not None:
            return self._start
        state = self.state
        for change in reversed(self.changes):
            if isinstance(change, Bind):
                state.remove(change.pod)
            elif isinstance(change, Leave):
                state.place(change.pod, self._homes.pop())
        self.changes = []
        return state

    def _batch(self, batch: Sequence[int]) -> Sequence[int]:
        """Move as many pods of a batch at once as the filters allow; return them."""
        while batch:
            bound = self._try(batch)
            if len(bound) == len(batch):
                break
            batch = [
                pod for pod in batch if bound.keys() >= {*self._allowances.evicted_with(self.state, pod)}
            ]
        return batch

    def _one(self, waiting: Sequence[int]) -> Sequence[int]:
        units = (self._allowances.batch(self.state, [pod]) for pod in waiting)
        return next((unit for unit in units if unit and len(self._try(unit)) == len(unit)), [])

    def _try(self, batch: Sequence[int]) -> dict[int, int]:
        """Evict a batch and bind its replacements, keeping it only if all pass; return those that do."""
        moving, state = self._moving, self.state
        before = state.copy() if self._undone_by_copy else None
        homes = {pod: int(state.node_of[pod]) for pod in batch}
        steps: list[Change] = []
        for pod in batch:
            steps += leave(state, pod)
        bound: dict[int, int] = {}
        old = {moving.replaced_by(pod): pod for pod in batch}
        avoided = {pod: -1 if pod in self._allowances.restarts else home for pod, home in homes.items()}
        while pending := {new: avoided[pod] for new, pod in old.items() if pod not in bound}:
            binds = place_replacements(moving.rules, state, pending, self._choose, self._uncordoned)
            if not binds:
                break
            steps += binds
            bound.update((old[bind.pod], bind.node) for bind in binds)
        if len(bound) == len(batch):
            self.changes += steps
            self._homes += homes.values()
        elif before is not None:
            self.state = before
        else:
            for pod in reversed(bound):
                state.remove(moving.replaced_by(pod))
            for pod, home in homes.items():
                state.place(pod, home)
        return bound


def leave(state: State, pod: int) -> list[Change]:
    """Mark a pod and take it away; return the steps."""
    state.mark(pod)
    state.remove(pod)
    return [Mark(pod), Leave(pod)]
