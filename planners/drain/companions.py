"""Extend a drain to *companions*: the members on other nodes of the gangs that it moves.

A drain that is not rolling may move any of them. The proofs in `proofs` keep them in place, so an obstacle
counts only if it remains when they may move too.
"""

from __future__ import annotations

from itertools import chain, combinations
from typing import TYPE_CHECKING, Final, cast

from ...framework.cycle.runtime import framework_for
from ...framework.rules.movable import why_not
from ..moves.obstacles import closed_budgets, find_shortage, unmovable
from ..moves.replay import changes_of
from ..moves.steps import steps_of
from ..moves.task import task_of
from .drain_steps import drain_error
from .emptying import NodeEmptier
from .proofs import certain_obstacles, search_all_orders

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from ...framework.state.moves import Change
    from ...models.results.drain import Obstacle
    from ...models.snapshot import Snapshot
    from ...runtime.progress import ProgressListener
    from ..moves.task import DrainTask
    from .rounds import DrainSolver

MAX_EXHAUSTIVE_PODS: Final = 12
"""The most movable pods for an exhaustive search over orders."""

# At most this many gangs are tried singly, before all are tried together.
_MAX_SINGLE_GANGS: Final = 12
# Every subset of at most this many companions is searched exhaustively.
_MAX_EXHAUSTIVE_COMPANIONS: Final = 4


class CompanionSearch:
    """Decides a drain for which no order was found while the companions stayed in place.

    Attributes
    ----------
    task : DrainTask
        Once `run` has found steps, the task whose companions they move.
    changes : sequence or None
        Those steps, without those of the input's terminating pods.
    obstacles : tuple
        The obstacles that remain wherever the companions go.
    """

    def __init__(
        self, snapshot: Snapshot, task: DrainTask, solver: DrainSolver, watch: ProgressListener
    ) -> None:
        self.task = task
        self.changes: Sequence[Change] | None = None
        self.obstacles: tuple[Obstacle, ...] = ()
        self._snapshot = snapshot
        self._solver = solver
        self._watch = watch
        pods = task.move_cluster.cluster.pods
        self._gangs = [frozenset(pods[i].key for i in members) for members in task.gangs_elsewhere()]

    def run(self, obstacles: tuple[Obstacle, ...]) -> None:
        """Confirm the `obstacles` of the drain without companions, or search for steps that move some."""
        companions = frozenset[str]().union(*self._gangs)
        widest = self._task_with(companions)
        movable = sorted(widest.move_cluster.cluster.pods[i].key for i in _movable_companions(widest))
        if not movable or self._remain(obstacles, widest):
            self.obstacles = obstacles
            return
        for attempt in dict.fromkeys((*self._gangs[:_MAX_SINGLE_GANGS], companions)):
            if self._solver.deadline.expired:
                return
            wider = widest if attempt == companions else self._task_with(attempt)
            if not certain_obstacles(wider) and self._accept(
                wider, NodeEmptier(wider, self._solver, self._watch).run()
            ):
                return
        is_small = len(movable) <= _MAX_EXHAUSTIVE_COMPANIONS and len(widest.pods) <= MAX_EXHAUSTIVE_PODS
        if is_small and self._refute_every_subset(movable):
            self.obstacles = obstacles

    def _task_with(self, companions: Collection[str]) -> DrainTask:
        task = self.task
        return task_of(self._snapshot, [*map(task.name, task.nodes)], task.options, self._watch, companions)

    def _remain(self, obstacles: tuple[Obstacle, ...], widest: DrainTask) -> bool:
        """Whether a drain with some obstacles is still impossible if any of the companions may move."""
        if not obstacles:
            return False
        move_cluster, companions = widest.move_cluster, _movable_companions(widest)
        drained = sorted(set(widest.pods).difference(companions))
        # A pod that can only move together with companions has another reason, or none, in the widest drain.
        blocking = self.task.move_cluster.movable.blocking().items() & move_cluster.movable.blocking().items()
        blocked = {move_cluster.cluster.pod_index[key] for each in obstacles for key in each.pods}
        if any(i in blocked for i, _ in blocking):
            return True
        if budgets := {each.budget for each in obstacles if each.kind == "budget"}:
            # Replacing an unhealthy companion may add to the allowance of its PDB.
            closed = closed_budgets(move_cluster, sorted(blocked.union(widest.pods)))
            if any(each.budget in budgets for each in closed):
                return True
        # Relax the drain: all companions leave first. One that could be bound to its own node again needs
        # capacity somewhere, whether it moves or stays. The others may vanish.
        vacated = widest.start()
        for i in companions:
            vacated.remove(i)
        restored, needing_capacity = vacated.copy(), [*drained]
        cluster = move_cluster.cluster
        for i in filter(move_cluster.replacement_by_pod.__contains__, companions):
            new, node = move_cluster.replacement_of(i), cluster.pods[i].initial_node
            is_same_size = (cluster.usage[new] == cluster.usage[i]).all()
            if is_same_size and framework_for(cluster, new).filter_node(restored, new, node).ok:
                restored.place(new, node, framework_for(cluster, new).reserve(restored, new, node))
                needing_capacity.append(i)
        uncordoned = move_cluster.nodes_except(widest.nodes)
        if any(
            find_shortage(move_cluster, vacated, pods, len(pods), uncordoned)
            for pods in (needing_capacity, drained)
        ):
            return True
        return self._solver.max_placeable(widest, vacated, drained, widest.nodes) < len(drained)

    def _refute_every_subset(self, companions: Sequence[str]) -> bool:
        """Search all orders for each set of moving companions; return whether none of them has one."""
        is_refuted = True
        for subset in chain(*(combinations(companions, n + 1) for n in range(len(companions)))):
            if self._solver.deadline.expired:
                return False
            wider = self._task_with(subset)
            if not wider.options.leave_unmovable and any(unmovable(wider.move_cluster, wider.nodes)):
                continue
            changes, obstacles = search_all_orders(wider)
            if self._accept(wider, changes):
                return False
            is_refuted &= bool(obstacles)
        return is_refuted

    def _accept(self, task: DrainTask, changes: Sequence[Change] | None) -> bool:
        """Keep some steps if they are a valid drain, with a task that moves no other companion."""
        if changes is None:
            return False
        steps = steps_of(task.move_cluster.cluster, changes)
        evicted = {step.mark for step in steps if step.mark}
        if any(self.task.move_cluster.cluster.pods[i].key not in evicted for i in self.task.pods):
            return False  # the companions have made a pod unmovable, as by using up its Job's retries
        if len(evicted) < len(task.pods):
            task = self._task_with(evicted)
            if len(task.pods) != len(evicted):  # some pods can only move together
                return False
            changes = cast("list[Change]", changes_of(task.move_cluster, steps))
        if drain_error(task, (*task.terminating_pod_steps, *changes)):
            return False
        self.task, self.changes = task, changes
        return True


def _movable_companions(task: DrainTask) -> list[int]:
    """Return the companions that may move, unless the other evictions prevent it."""
    cluster, options = task.move_cluster.cluster, task.options.moves
    return [i for members in task.gangs_elsewhere() for i in members if why_not(cluster, i, options) is None]
