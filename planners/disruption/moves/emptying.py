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
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Final

import numpy as np

from ....framework.planning.moves.batches import BatchMover, remove_pod
from ....framework.planning.moves.placement import place_replacements
from ....framework.state.moves import Cordon, Uncordon
from .obstacles import capacity_shortage, slot_shortage
from .placing import by_best_fit, by_scores, largest_first, preferring_nodes
from .sequence import sequence

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Iterator, Sequence

    from ....framework.state.moves import Change
    from ....framework.state.state import State
    from ....models.progress import ProgressListener
    from ....solver.deadline import Deadline
    from .task import DrainTask

    Placing = Callable[[State, Collection[int], Collection[int]], dict[int, int]]
    """The targets of pods in a state, given the cordoned nodes; pods without one are omitted."""

# A rolling drain tries every method on at most this many of the least loaded nodes, before the others.
_MAX_CANDIDATES: Final = 16
# How many of those nodes are tried with the solver.
_MAX_SOLVER_ATTEMPTS: Final = 4


@dataclass(frozen=True)
class EmptyingResult:
    """The result of emptying nodes.

    Attributes
    ----------
    changes : tuple
        The steps found, even after a failure.
    remaining : tuple of int
        Nodes that could not be emptied; empty on success.
    """

    changes: tuple[Change, ...]
    remaining: tuple[int, ...]


class NodeEmptier:
    """Empties the nodes of a drain.

    Parameters
    ----------
    task : DrainTask
    placing : callable
        Computes target nodes with the solver; used if greedy placement fails.
    deadline : Deadline
        The time after which `placing` is no longer called.
    watch : ProgressListener
    """

    def __init__(
        self, task: DrainTask, placing: Placing, deadline: Deadline, watch: ProgressListener
    ) -> None:
        move_cluster = task.move_cluster
        self._task = task
        self._move_cluster = move_cluster
        self._state = task.start()
        self._nodes = task.nodes
        self._initially_cordoned = task.initially_cordoned
        self._solve_for_targets = placing
        self._deadline = deadline
        self._watch = watch
        # These two shrink after a failure, and grow after a success.
        self._n_candidates = _MAX_CANDIDATES  # how many nodes are tried first
        self._group_size = task.nodes_at_a_time or 1  # how many nodes are emptied together
        # How often each node has failed on its own; nodes with fewer failures come first.
        self._failures: Counter[int] = Counter()
        self._uncordoned = move_cluster.nodes_except(task.initially_cordoned)
        self._needs_no_drain = move_cluster.nodes_except(task.nodes)
        self._node_choosers = [
            preferring_nodes(choice, self._needs_no_drain) for choice in (by_scores, by_best_fit)
        ]

    def run(self) -> EmptyingResult:
        """Empty the nodes."""
        if not self._task.is_rolling:
            steps = self._empty_greedily(self._nodes, thoroughly=True)
            steps = self._empty_with_solver(self._nodes) if steps is None else steps
            if steps is None:
                return EmptyingResult(changes=(), remaining=self._nodes)
            return EmptyingResult(changes=steps, remaining=())
        changes: list[Change] = []
        names = self._move_cluster.cluster.node_names
        todo = sorted(self._nodes, key=lambda n: (len(self._pods_on(n)), names[n]))
        while todo:
            self._watch("draining: nodes", len(self._nodes) - len(todo), len(self._nodes))
            stage = self._next_stage(sorted(todo, key=self._failures.__getitem__))
            if stage is None:
                break
            group, steps = stage
            changes += steps
            self._uncordoned[list(group)] = True
            self._needs_no_drain[list(group)] = True
            emptied = frozenset(group)
            todo = [n for n in todo if n not in emptied]
        return EmptyingResult(tuple(changes), tuple(todo))

    def _cordons(self, nodes: Sequence[int]) -> Iterator[Change]:
        return (Cordon(n) for n in nodes if n not in self._initially_cordoned)

    def _pods_on(self, node: int) -> list[int]:
        return self._task.movable_on(self._state, node)

    def _pods_to_move(self, nodes: Sequence[int]) -> list[int]:
        if not self._task.is_rolling:
            return list(self._task.pods)
        evicted_with = partial(self._move_cluster.rules.allowances.evicted_with, self._state)
        return list(dict.fromkeys(i for n in nodes for pod in self._pods_on(n) for i in evicted_with(pod)))

    def _next_stage(self, todo: Sequence[int]) -> tuple[tuple[int, ...], tuple[Change, ...]] | None:
        """Empty some nodes of `todo`; return those nodes and the steps, or None if no node can be emptied.

        The methods are tried from cheap to expensive: greedy placement for groups of nodes, thorough greedy
        placement for single nodes, the solver, and leaving pods pending. All four are tried on the first few
        nodes before any is tried on the rest.
        """
        n_first = max(self._n_candidates, self._group_size)
        for nodes in (todo[:n_first], todo[n_first:]):
            candidates = [n for n in nodes if self._may_have_capacity((n,))]
            stage = self._empty_first_group(self._groups(candidates), thoroughly=False)
            if stage is None:
                stage = self._empty_first_group(((node,) for node in candidates), thoroughly=True)
            if stage is not None:
                emptied, _ = stage
                self._adapt_to_success(len(emptied))
                return stage
            self._adapt_to_failure()
            for node in candidates[:_MAX_SOLVER_ATTEMPTS]:
                steps = self._empty_with_solver((node,))
                if steps is not None:
                    return (node,), (*steps, Uncordon(node))
            for node in nodes:
                steps = self._empty_leaving_pods_pending(node)
                if steps is not None:
                    return (node,), steps
        return None

    def _adapt_to_success(self, n_emptied: int) -> None:
        """Try twice as many nodes in the next stage, since greedy placement works."""
        self._n_candidates = min(2 * self._n_candidates, _MAX_CANDIDATES)
        self._group_size = min(2 * n_emptied, self._task.nodes_at_a_time or 1)

    def _adapt_to_failure(self) -> None:
        """Spend less on greedy placement in the next stage: half as many nodes, and one at a time."""
        self._n_candidates = max(self._n_candidates // 2, 1)
        self._group_size = 1

    def _empty_first_group(
        self, groups: Iterable[tuple[int, ...]], *, thoroughly: bool
    ) -> tuple[tuple[int, ...], tuple[Change, ...]] | None:
        """Empty the first group of nodes for which greedy placement succeeds; None if all fail."""
        for group in groups:
            steps = self._empty_greedily(group, thoroughly=thoroughly)
            if steps is not None:
                return group, (*steps, *(Uncordon(n) for n in group))
            if len(group) == 1:
                self._failures[group[0]] += 1
        return None

    def _groups(self, candidates: Sequence[int]) -> Iterator[tuple[int, ...]]:
        """Yield the node sets to try: ever shorter prefixes, then each node alone."""
        size = min(self._group_size, len(candidates))
        while size > 1:
            yield tuple(candidates[:size])
            size //= 2
        yield from ((node,) for node in candidates)

    def _may_have_capacity(self, nodes: tuple[int, ...]) -> bool:
        """Whether total capacity allows all pods of some nodes to be placed elsewhere."""
        pods = [i for n in nodes for i in self._pods_on(n)]
        receiving_nodes = self._uncordoned.copy()
        receiving_nodes[list(nodes)] = False
        shortage = slot_shortage(self._move_cluster, self._state, pods, len(pods), receiving_nodes)
        return (
            shortage is None
            and capacity_shortage(self._move_cluster, self._state, pods, receiving_nodes) is None
        )

    def _empty_greedily(self, nodes: tuple[int, ...], *, thoroughly: bool) -> tuple[Change, ...] | None:
        """Move all pods of some nodes greedily; None if that does not move them all.

        Parameters
        ----------
        thoroughly : bool
            Whether to try best fit after kube-scheduler's scores, and to retry pods that found no node.
        """
        pods = self._pods_to_move(nodes)
        was_uncordoned = self._uncordoned[list(nodes)].copy()
        self._uncordoned[list(nodes)] = False
        for choose in self._node_choosers if thoroughly else self._node_choosers[:1]:
            batches = BatchMover(self._move_cluster.rules, self._state, choose, self._uncordoned)
            order = largest_first(self._move_cluster.cluster, pods)
            if thoroughly:
                unmoved = batches.run(order, stop_if_stuck=True)
                moved_all = not unmoved
            else:
                moved_all = batches.run_without_retries(order)
            if moved_all:
                self._state = batches.state
                return (*self._cordons(nodes), *batches.changes)
            self._state = batches.undo()
        self._uncordoned[list(nodes)] = was_uncordoned
        return None

    def _empty_with_solver(self, nodes: tuple[int, ...]) -> tuple[Change, ...] | None:
        """Move all pods of some nodes to the targets that the solver chooses; None if that fails."""
        pods = self._pods_to_move(nodes)
        if self._deadline.expired:
            return None
        closed = {*nodes, *np.flatnonzero(~self._uncordoned).tolist()}
        targets = self._solve_for_targets(self._state, pods, closed)
        if len(targets) < len(pods):
            return None
        ordered = sequence(self._move_cluster, self._state, targets, closed=closed)
        if ordered.changes is None:
            return None
        self._state = ordered.state
        self._uncordoned[list(nodes)] = False
        return (*self._cordons(nodes), *ordered.changes)

    def _empty_leaving_pods_pending(self, node: int) -> tuple[Change, ...] | None:
        """Empty a node, leaving pods that fit nowhere else pending until it is uncordoned.

        Return None if their budgets forbid that, one of them must migrate live, or one does not fit even
        then.
        """
        pods = self._pods_to_move((node,))
        before = self._state.copy()
        was_uncordoned = bool(self._uncordoned[node])
        self._uncordoned[node] = False
        highest_score, best_fit = self._node_choosers
        batches = BatchMover(self._move_cluster.rules, self._state, best_fit, self._uncordoned)
        rules = self._move_cluster.rules
        order = largest_first(self._move_cluster.cluster, pods)
        # Virtual machines that migrate live cannot stay pending, so they get the free capacity first.
        unplaced = batches.run(sorted(order, key=lambda i: i not in rules.migrating))
        state = batches.state
        steps = [*self._cordons((node,)), *batches.changes]
        can_stay_pending = rules.migrating.isdisjoint(unplaced)
        # Only `unplaced` is removed below, so it must also be all that those evictions restart.
        can_evict_exactly_these = rules.allowances.evictable_together(state, unplaced) == unplaced
        if can_stay_pending and can_evict_exactly_these:
            for pod in unplaced:
                steps += remove_pod(state, pod)
            self._uncordoned[node] = True
            steps.append(Uncordon(node))
            # -1: no node to avoid.
            pending = dict.fromkeys(map(self._move_cluster.replacement_of, unplaced), -1)
            binds = place_replacements(rules, state, pending, highest_score, self._uncordoned)
            if len(binds) == len(unplaced):
                self._state = state
                return (*steps, *binds)
        self._state = before
        self._uncordoned[node] = was_uncordoned
        return None
