"""Search greedily for steps that empty the nodes of a drain, all at once or a few at a time.

Replacements are placed greedily first, and by the solver if that fails. An attempt is undone unless it moves
every pod.

A rolling drain starts with the least loaded nodes, and prefers to place replacements on nodes that no longer
need draining. If no node can be emptied that way, evicted pods stay pending until their node is uncordoned
again, as far as their PodDisruptionBudgets allow.

A *replacement* is the pod that a controller creates for an evicted one. A *stage* of a rolling drain is a set
of nodes that are emptied together, with the steps that cordon, empty and uncordon them.
"""

from __future__ import annotations

from collections import Counter
from functools import partial
from typing import TYPE_CHECKING, Final, cast

import numpy as np

from ...framework.state.moves import Cordon, Uncordon
from ...outcomes.apply import apply_moves
from ...outcomes.moves.batches import BatchMover, remove_pod
from ...outcomes.moves.placement import place_replacements
from ..moves.obstacles import find_shortage
from ..moves.placing import by_best_fit, by_scores_preferring, largest_first, preferring_nodes
from ..moves.sequence import sequence
from .retries import SpareRetries

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from ...framework.definitions.arrays import Bools
    from ...framework.state.moves import Change
    from ...runtime.progress import ProgressListener
    from ..moves.task import DrainTask
    from .rounds import DrainSolver

    Method = Callable[[list[int], Bools], Sequence[Change] | None]
    """Moves all of some pods to the uncordoned nodes and returns the steps, or changes nothing."""


# A rolling drain tries every method on at most this many of the least loaded nodes, before the others.
_MAX_CANDIDATES: Final = 16
# How many of those nodes are tried with the solver.
_MAX_SOLVER_ATTEMPTS: Final = 4


class NodeEmptier:
    """Empties the nodes of a drain. The solver chooses the targets if greedy placement fails."""

    def __init__(self, task: DrainTask, solver: DrainSolver, watch: ProgressListener) -> None:
        move_cluster = task.move_cluster
        self._task = task
        self._move_cluster = move_cluster
        self._state = task.start()
        self._nodes = task.nodes
        self._solver = solver
        self._watch = watch
        # These two shrink after a failure, and grow after a success.
        self._n_candidates = _MAX_CANDIDATES  # how many nodes are tried first
        self._group_size = task.nodes_at_a_time or 1  # how many nodes are emptied together
        self._has_emptied_group = False  # whether the last stage had that many, and they are many
        # How often each node has failed on its own; nodes with fewer failures come first.
        self._failures: Counter[int] = Counter()
        self._uncordoned = move_cluster.nodes_except(task.initially_cordoned)
        self._needs_no_drain = move_cluster.nodes_except(task.nodes)
        self._retries = SpareRetries(move_cluster.rules)
        self._node_choosers = [
            self._retries.restricting(by_scores_preferring(self._needs_no_drain)),
            self._retries.restricting(preferring_nodes(by_best_fit, self._needs_no_drain)),
        ]

    def run(self) -> Sequence[Change] | None:
        """Return the steps that empty all nodes, or None."""
        if not self._task.is_rolling:
            stages = (
                self._stage(self._nodes, method) for method in (self._move_thoroughly, self._move_by_solver)
            )
            return next((steps for steps in stages if steps is not None), None)
        changes: list[Change] = []
        todo = sorted(self._nodes, key=lambda n: (len(self._pods_on(n)), self._task.name(n)))
        while todo:
            self._watch("draining: nodes", len(self._nodes) - len(todo), len(self._nodes))
            steps = self._next_stage(sorted(todo, key=self._failures.__getitem__))
            if steps is None:
                return None
            changes += steps
            todo = [n for n in todo if not self._needs_no_drain[n]]
        return changes

    def _pods_on(self, node: int) -> list[int]:
        return self._task.movable_on(self._state, node)

    def _pods_to_move(self, nodes: Sequence[int]) -> list[int]:
        if not self._task.is_rolling:
            return list(self._task.pods)
        evicted_with = partial(self._move_cluster.rules.allowances.evicted_with, self._state)
        return list(dict.fromkeys(i for n in nodes for pod in self._pods_on(n) for i in evicted_with(pod)))

    def _next_stage(self, todo: Sequence[int]) -> list[Change] | None:
        """Empty some nodes of `todo`; return the steps, or None if no node can be emptied.

        The methods are tried from cheap to expensive: greedy placement for groups of nodes, thorough greedy
        placement for single nodes, the solver, and leaving pods pending. All four are tried on the first few
        nodes before any is tried on the rest.
        """
        # After a group's success the next most likely succeeds too, which saves the tests of capacity.
        if self._has_emptied_group and (
            steps := self._stage(tuple(todo[: self._group_size]), self._move_quickly)
        ):
            return steps
        self._has_emptied_group = False
        n_first = max(self._n_candidates, self._group_size)
        for nodes in (todo[:n_first], todo[n_first:]):
            candidates = [n for n in nodes if self._may_have_capacity(n)]
            attempts = [(group, self._move_quickly) for group in self._groups(candidates)]
            attempts += [((node,), self._move_thoroughly) for node in candidates]
            for group, method in attempts:
                if steps := self._stage(group, method):
                    self._n_candidates = min(2 * self._n_candidates, _MAX_CANDIDATES)
                    self._group_size = min(2 * len(group), self._task.nodes_at_a_time or 1)
                    self._has_emptied_group = len(group) == self._group_size >= _MAX_CANDIDATES
                    return steps
                if len(group) == 1:
                    self._failures[group[0]] += 1
            self._n_candidates = max(self._n_candidates // 2, 1)
            self._group_size = 1
            attempts = [((node,), self._move_by_solver) for node in candidates[:_MAX_SOLVER_ATTEMPTS]]
            attempts += [((node,), partial(self._move_or_wait, node)) for node in nodes]
            for group, method in attempts:
                if steps := self._stage(group, method):
                    return steps
        return None

    def _groups(self, candidates: Sequence[int]) -> Iterator[tuple[int, ...]]:
        """Yield the node sets to try: ever shorter prefixes, then each node alone."""
        size = min(self._group_size, len(candidates))
        while size > 1:
            yield tuple(candidates[:size])
            size //= 2
        yield from ((node,) for node in candidates)

    def _may_have_capacity(self, node: int) -> bool:
        """Whether total capacity allows all pods of a node to be placed elsewhere."""
        pods, receiving = self._pods_on(node), self._uncordoned.copy()
        receiving[node] = False
        return find_shortage(self._move_cluster, self._state, pods, len(pods), receiving) is None

    def _stage(self, nodes: tuple[int, ...], method: Method) -> list[Change] | None:
        """Cordon some nodes, empty them by a method, and uncordon them if the drain is rolling."""
        uncordoned = self._uncordoned.copy()
        uncordoned[list(nodes)] = False
        is_final = self._needs_no_drain.copy()
        is_final[list(nodes)] = True
        self._retries.begin_stage(self._state, is_final)
        moves = method(largest_first(self._move_cluster.cluster, self._pods_to_move(nodes)), uncordoned)
        if moves is None:
            return None
        self._retries.end_stage(moves)
        steps = [*(Cordon(n) for n in nodes if self._uncordoned[n]), *moves]
        if self._task.is_rolling:
            steps += [Uncordon(n) for n in nodes if not uncordoned[n]]
            self._uncordoned[list(nodes)] = True
            self._needs_no_drain[list(nodes)] = True
        return steps

    def _keep_or_undo(self, mover: BatchMover, *, moved_all: bool) -> Sequence[Change] | None:
        self._state = mover.state if moved_all else mover.undo()
        return mover.changes if moved_all else None

    def _move_quickly(self, pods: list[int], uncordoned: Bools) -> Sequence[Change] | None:
        """Move pods by kube-scheduler's scores, and give up at the first that finds no node."""
        mover = BatchMover(self._move_cluster.rules, self._state, self._node_choosers[0], uncordoned)
        return self._keep_or_undo(mover, moved_all=mover.run_without_retries(pods))

    def _move_thoroughly(self, pods: list[int], uncordoned: Bools) -> Sequence[Change] | None:
        """Move pods by scores or else by best fit, and retry those that find no node."""
        for choose in self._node_choosers:
            mover = BatchMover(self._move_cluster.rules, self._state, choose, uncordoned)
            steps = self._keep_or_undo(mover, moved_all=not mover.run(pods, stop_if_stuck=True))
            if steps is not None:
                return steps
        return None

    def _move_by_solver(self, pods: list[int], uncordoned: Bools) -> Sequence[Change] | None:
        """Move pods to the targets that the solver chooses."""
        if self._solver.deadline.expired:
            return None
        closed = np.flatnonzero(~uncordoned).tolist()
        targets = self._solver.find_targets(self._task, self._state, pods, closed)
        if len(targets) < len(pods):
            return None
        # A gang member on a node that is not drained cannot be bound to that node again, but it can stay.
        rules, node_of = self._move_cluster.rules, self._state.node_of
        targets = {
            i: n for i, n in targets.items() if n != node_of[i] or rules.may_return(rules.replacement_of(i))
        }
        moves = sequence(self._move_cluster, self._state, targets, closed=closed).moves
        apply_moves(self._move_cluster.cluster, self._state, moves)
        return cast("Sequence[Change]", moves) or None  # moves never deallocate a claim

    def _move_or_wait(self, node: int, pods: list[int], uncordoned: Bools) -> Sequence[Change] | None:
        """Empty a node and uncordon it, also in the mask. Pods that fit nowhere else wait for that.

        Return None if their budgets forbid it, one of them must migrate live, or one does not fit even then.
        """
        rules = self._move_cluster.rules
        highest_score, best_fit = self._node_choosers
        mover = BatchMover(rules, self._state.copy(), best_fit, uncordoned)
        # Virtual machines that migrate live cannot stay pending, so they get the free capacity first.
        unplaced = mover.run(sorted(pods, key=lambda i: i not in rules.migrating))
        # Only `unplaced` is removed below, so it must also be all that those evictions restart.
        evictable = rules.allowances.evictable_together(mover.state, unplaced)
        if evictable != unplaced or not rules.migrating.isdisjoint(unplaced):
            return None
        evictions = [step for pod in unplaced for step in remove_pod(mover.state, pod)]
        uncordoned[node] = True
        pending = dict.fromkeys(map(rules.replacement_of, unplaced), -1)  # -1: no node to avoid
        binds = place_replacements(rules, mover.state, pending, highest_score, uncordoned)
        if len(binds) < len(unplaced):
            return None
        self._state = mover.state
        return (*mover.changes, *evictions, Uncordon(node), *binds)
