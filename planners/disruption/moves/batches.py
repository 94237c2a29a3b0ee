"""Move pods in batches, each as large as the PodDisruptionBudgets allow.

All replacements of a batch are bound before the next batch is evicted. A batch is kept only if every
replacement finds a node. Otherwise it is undone, and tried again with only the pods that found one.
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
    from .moving import MoveCluster


class BatchMover:
    """Decides moves batch by batch, and applies them to a state.

    Parameters
    ----------
    choose : callable
        Given the state, a replacement and a mask of allowed nodes, returns its node, or -1 for none.
    uncordoned : bool[N], optional
        The nodes that are not cordoned. If given, topology spread is checked with the others cordoned.

    Attributes
    ----------
    state : State
        The state after the moves: the caller's, or a copy of it if a batch was undone.
    changes : list
        The steps so far.
    """

    def __init__(
        self, move_cluster: MoveCluster, state: State, choose: Choose, uncordoned: Bools | None = None
    ) -> None:
        self._uncordoned = uncordoned
        self._allowances = move_cluster.rules.allowances
        self.state = state
        self.changes: list[Change] = []
        self._move_cluster = move_cluster
        self._choose = choose
        # Removing a pod does not undo its volume or device bindings, so undo those by restoring a copy.
        self._undone_by_copy = state.volumes is not None or state.claims is not None
        self._start = state.copy() if self._undone_by_copy else None
        self._sources: list[int] = []  # the node of each evicted pod, in the order of eviction

    def run(self, pods: Iterable[int], *, stop_if_stuck: bool = False) -> list[int]:
        """Move running pods, in order as far as possible; return those that could not move.

        Parameters
        ----------
        stop_if_stuck : bool
            Whether to stop at a pod that finds no node although its budget allows the eviction. In that case,
            moving all pods is impossible or needs a particular order.
        """
        waiting = list(pods)
        while waiting:
            allowed = self._allowances.evictable_together(self.state, waiting)
            moved = self._move_batch(allowed)
            if stop_if_stuck and len(moved) < len(allowed):
                # The pods that found no node get a second chance, now that the others have moved.
                moved = [*moved, *self._move_batch(_without(allowed, moved))]
                if len(moved) < len(allowed):
                    return _without(waiting, moved)
            if not moved:
                # The batch had only the first pods that the budgets allow. A later pod may still find a node.
                moved = self._move_first_possible(waiting)
            if not moved:
                break
            waiting = _without(waiting, moved)
        return waiting

    def run_without_retries(self, pods: Iterable[int]) -> bool:
        """Move running pods in order; return False as soon as one finds no node."""
        waiting = list(pods)
        while waiting:
            batch = self._allowances.evictable_together(self.state, waiting)
            if not batch or len(self._try_batch(batch)) < len(batch):
                return False
            waiting = _without(waiting, batch)
        return True

    def undo(self) -> State:
        """Return the initial state, with all moves undone. The mover must not be used afterwards."""
        if self._start is not None:
            return self._start
        state = self.state
        for change in reversed(self.changes):
            if isinstance(change, Bind):
                state.remove(change.pod)
            elif isinstance(change, Leave):
                state.place(change.pod, self._sources.pop())
        self.changes = []
        return state

    def _move_batch(self, batch: Sequence[int]) -> Sequence[int]:
        """Move as many pods of a batch at once as the filters allow; return them."""
        while batch:
            bound = self._try_batch(batch)
            if len(bound) == len(batch):
                break
            # Keep a pod only if it found a node, and so did all pods that its eviction restarts. That drops
            # at least one pod, so the loop ends.
            evicted_with = self._allowances.evicted_with
            batch = [pod for pod in batch if all(i in bound for i in evicted_with(self.state, pod))]
        return batch

    def _move_first_possible(self, waiting: Sequence[int]) -> Sequence[int]:
        """Move the first pod that can move, with any pods that its eviction restarts; return them."""
        batches = (self._allowances.evictable_together(self.state, [pod]) for pod in waiting)
        return next((batch for batch in batches if batch and len(self._try_batch(batch)) == len(batch)), [])

    def _try_batch(self, batch: Sequence[int]) -> dict[int, int]:
        """Evict a batch and bind its replacements, undoing everything unless all are bound.

        Return the target node of each pod whose replacement found one.
        """
        move_cluster, state = self._move_cluster, self.state
        before = state.copy() if self._undone_by_copy else None
        sources = {pod: int(state.node_of[pod]) for pod in batch}
        steps: list[Change] = []
        for pod in batch:
            steps += remove_pod(state, pod)
        bound: dict[int, int] = {}
        original_of = {move_cluster.replacement_of(pod): pod for pod in batch}
        # A replacement avoids the node that its pod left. If its whole group restarts, it avoids none (-1).
        avoided = {
            pod: -1 if pod in self._allowances.restarted_with else source for pod, source in sources.items()
        }
        # Repeat while any is bound, since it may satisfy the affinity or spread of another.
        while len(bound) < len(original_of):
            pending = {new: avoided[pod] for new, pod in original_of.items() if pod not in bound}
            binds = place_replacements(move_cluster.rules, state, pending, self._choose, self._uncordoned)
            if not binds:
                break
            steps += binds
            bound.update((original_of[bind.pod], bind.node) for bind in binds)
        if len(bound) == len(batch):
            self.changes += steps
            self._sources += sources.values()
        elif before is not None:
            self.state = before
        else:
            for pod in reversed(bound):
                state.remove(move_cluster.replacement_of(pod))
            for pod, source in sources.items():
                state.place(pod, source)
        return bound


def _without(pods: Iterable[int], excluded: Iterable[int]) -> list[int]:
    excluded_set = frozenset(excluded)
    return [pod for pod in pods if pod not in excluded_set]


def remove_pod(state: State, pod: int) -> list[Change]:
    """Mark a pod as terminating and remove it; return the steps."""
    state.mark_terminating(pod)
    state.remove(pod)
    return [Mark(pod), Leave(pod)]
