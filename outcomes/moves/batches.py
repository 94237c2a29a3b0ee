"""Move pods in batches, each as large as the Eviction API allows. Every planner moves pods through this.

All replacements of a batch are bound before the next batch is evicted. A batch is kept only if every
replacement finds a node. Otherwise it is undone, and tried again with only the pods that found one.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...framework.dra.index import device_index
from ...framework.state.moves import Bind, Leave, Mark
from ..packing import choose_node
from .placement import Choose, place_replacements

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ...framework.definitions.arrays import Bools
    from ...framework.state.moves import Move
    from ...framework.state.state import State
    from ..packing import NodeChoice
    from .rules import MoveRules

PodStep = Bind | Mark | Leave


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
        The state after the moves: the caller's, or a copy if some step cannot be reversed.
    changes : list
        The steps so far.
    """

    def __init__(
        self, rules: MoveRules, state: State, choose: Choose, uncordoned: Bools | None = None
    ) -> None:
        self._rules = rules
        self._allowances = rules.allowances
        self._choose = choose
        self._uncordoned = uncordoned
        self.state = self._callers_state = state
        self.changes: list[PodStep] = []
        # The batches that changed the caller's state: each one's bindings, and the nodes that its pods left.
        self._applied: list[tuple[list[Bind], dict[int, int]]] = []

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
        """Return the caller's state, with all moves undone. The mover must not be used afterwards."""
        while self._applied:
            _reverse(self._callers_state, *self._applied.pop())
        return self._callers_state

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
        rules = self._rules
        state = self.state if all(map(self._is_reversible, batch)) else self.state.copy()
        sources = {pod: int(state.node_of[pod]) for pod in batch}
        steps = [step for pod in batch for step in remove_pod(state, pod)]
        original_of = {rules.replacement_of(pod): pod for pod in batch}
        # A replacement avoids the node that its pod left. If its whole group restarts, it avoids none (-1).
        pending = {
            new: -1 if pod in self._allowances.restarted_with else sources[pod]
            for new, pod in original_of.items()
        }
        binds: list[Bind] = []
        # Repeat while any is bound, since it may satisfy the affinity or spread of another.
        while pending and (
            placed := place_replacements(rules, state, pending, self._choose, self._uncordoned)
        ):
            binds += placed
            for bind in placed:
                del pending[bind.pod]
        if not pending:
            self.state = state
            self.changes += (*steps, *binds)
            if state is self._callers_state:
                self._applied.append((binds, sources))
        elif state is self.state:
            _reverse(state, binds, sources)
        return {original_of[bind.pod]: bind.node for bind in binds}

    def _is_reversible(self, pod: int) -> bool:
        """Whether a move can be undone in place: it releases no devices, and rebinds no volumes."""
        devices = device_index(self._rules.cluster)
        if devices is not None and devices.requests_devices(pod):
            return False
        return self.state.volumes is None or pod in self._rules.replacement_by_pod


def move_all(
    rules: MoveRules, state: State, pods: Iterable[int], within: Bools, choice: NodeChoice
) -> tuple[State, list[Move] | None]:
    """Move all of some pods to nodes `within` a mask, or none; return the state afterwards and the steps.

    On failure, the steps are None and `state` is unchanged. Otherwise continue from the returned state.
    """

    def choose(current: State, pod: int, allowed: Bools) -> int:
        # `groups=False` skips the rules of pod groups, since `place_replacements` applies them.
        return choose_node(current, pod, choice, allowed & within, groups=False)

    mover = BatchMover(rules, state, choose)
    return (mover.state, [*mover.changes]) if mover.run_without_retries(pods) else (mover.undo(), None)


def empty_one_by_one(
    rules: MoveRules,
    state: State,
    candidates: Iterable[tuple[int, list[int]]],
    in_use: Bools,
    choice: NodeChoice,
    max_moves: int,
) -> tuple[Move, ...]:
    """Move all pods of each candidate node to the nodes `in_use`, or none; keep that mask up to date.

    No pod moves twice, so a node that receives one stays. `state` is used up.
    """
    moves: list[Move] = []
    receivers: set[int] = set()
    for node, pods in candidates:
        if node in receivers or len(pods) > max_moves:
            continue
        in_use[node] = False
        state, steps = move_all(rules, state, pods, in_use, choice)
        in_use[node] = steps is None
        if steps is not None:
            moves += steps
            max_moves -= len(pods)
            receivers.update(step.node for step in steps if isinstance(step, Bind))
    return tuple(moves)


def _reverse(state: State, binds: Sequence[Bind], sources: Mapping[int, int]) -> None:
    """Undo the last batch."""
    for bind in reversed(binds):
        state.take_back(bind.pod)
    for pod, source in sources.items():
        state.place(pod, source)


def _without(pods: Iterable[int], excluded: Iterable[int]) -> list[int]:
    excluded_set = frozenset(excluded)
    return [pod for pod in pods if pod not in excluded_set]


def remove_pod(state: State, pod: int) -> list[PodStep]:
    """Mark a pod as terminating, unless it is, and remove it; return the steps."""
    steps: list[PodStep] = []
    if not state.terminating[pod]:
        state.mark_terminating(pod)
        steps.append(Mark(pod))
    state.remove(pod)
    return [*steps, Leave(pod)]
