"""Search for the order of a drain or for a proof that none exists, beside the baseline.

1. Look for obstacles that no order avoids: unmovable pods, exhausted budgets and insufficient capacity.
2. Look for an order: greedily, from the solver's best placement, or by draining in name order.
3. If none is found, check whether all pods can be placed at all, and search all orders of a small drain.
   Then let the gang members on other nodes move too (`companions`).
4. If a workload with several replicas has none ready at some step, look for an order that avoids this.
5. Move the targets to the nodes that the pods' preferences favour.

Steps 4 and 5 are omitted if they would exceed the time limit.
"""

from __future__ import annotations

from contextlib import contextmanager
from functools import partial
from typing import TYPE_CHECKING, Final

from ...models.notes import APPLYING_PREFERENCES
from ...runtime.deadline import peek_clock
from ...runtime.interruption import SPENT_SHARE, Interruption
from ...runtime.interrupts import run_to_the_end
from ...runtime.timetable import UNFINISHED, at_least_quick, pass_seconds, preference_seconds
from ...solver.cycle_loops import prepare_cycles
from ...solver.spare_core import SpareCoreTask, is_worth_forking
from .companions import MAX_EXHAUSTIVE_PODS, CompanionSearch
from .drain_steps import check_drained, drain_error
from .emptying import NodeEmptier
from .in_name_order import InNameOrder
from .proofs import certain_obstacles, search_all_orders, searched_obstacles
from .retries import exceeds_retries
from .rounds import DrainSolver
from .targets import with_preferred_targets

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from ...framework.state.moves import Change
    from ...models.results.drain import DrainBaseline, Obstacle, Verdict
    from ...models.snapshot import Snapshot
    from ...runtime.deadline import Deadline
    from ...runtime.progress import ProgressListener
    from ...runtime.timetable import Timetable
    from ...solver.options import ProgressCallback, SolveOptions
    from ..moves.task import DrainTask

    BaselineRun = tuple[DrainBaseline, Sequence[Change] | None]
    """The baseline's result, and its steps if it has finished."""

# From this many moves, the baseline and the replay get a process.
_MIN_FORKED_PODS: Final = 5_000


def _run_baseline(task: DrainTask, deadline: Deadline) -> BaselineRun:
    baseline = InNameOrder(task)
    result = baseline.run(at_least_quick(deadline))
    return result, baseline.changes if result.finished else None


class DrainSearch:
    """The search for a valid order, or for a proof that none exists. Create it right after indexing.

    Attributes
    ----------
    task : DrainTask
        The search may add gang members on other nodes to it.
    changes : sequence or None
        A valid order, if one was found.
    obstacles : tuple
        The proof that no order exists, if one was found.
    """

    def __init__(
        self,
        snapshot: Snapshot,
        task: DrainTask,
        options: SolveOptions,
        timetable: Timetable,
        progress: ProgressCallback | None,
        watch: ProgressListener,
    ) -> None:
        self.task, self._snapshot, self._timetable, self._watch = task, snapshot, timetable, watch
        indexing_seconds = timetable.indexing_seconds = timetable.elapsed
        share = len(task.pods) / max(len(snapshot.pods), 1)
        seconds = pass_seconds(indexing_seconds, share)
        self._forks = is_worth_forking(options, len(task.pods)) and len(task.pods) >= _MIN_FORKED_PODS
        self._greedy_seconds = seconds  # until `_first_order` has measured it
        timetable.expect(first_plan_seconds=self._order_seconds, output_seconds=seconds)
        self.solver = DrainSolver(options, timetable.before_output, progress)
        self.interrupted = self.timed_out = False
        self._replayed: Sequence[Change] | None = None
        self.changes: Sequence[Change] | None = None
        self.obstacles: tuple[Obstacle, ...] = ()
        self._has_reordered = False

    @property
    def _replay_seconds(self) -> float:
        """The time for a replay, which tries no alternatives. A forked one runs beside the output."""
        return 0.0 if self._forks else self._greedy_seconds / 3

    @property
    def _order_seconds(self) -> float:
        """The time for a greedy search and its replay."""
        return self._greedy_seconds + self._replay_seconds

    @property
    def verdict(self) -> Verdict:
        """The final verdict."""
        if self.changes is not None:
            return "possible"
        # A PDB that an operator manages (`each.operator`) may open by itself, so it proves nothing.
        return "impossible" if any(not each.operator for each in self.obstacles) else "undecided"

    def run(self) -> DrainBaseline:
        """Search, and return the baseline's result. The order is valid only after `replaying`.

        Ctrl-C ends the search, but is raised if the baseline is still running.
        """
        options, forked = self.solver.options, self._forks
        prepare_cycles(self.task.move_cluster.cluster, len(self.task.pods))
        self._watch("draining" if forked else "draining in name order")
        deadline = self.solver.deadline.reserving(0 if forked else self._order_seconds)
        with SpareCoreTask(partial(_run_baseline, self.task, deadline), forked=forked) as baseline:
            if not forked:
                baseline.result()
            with Interruption() as interruption:
                self._decide(lambda: baseline.result()[1])
            self.interrupted = interruption.occurred
            if self.interrupted and baseline.is_running:
                raise KeyboardInterrupt
            result, steps = baseline.result()
        if self.interrupted:
            self.accept(steps, needs_replay=True)
        if result.timed_out:
            self._timetable.omit(UNFINISHED)
        is_spent = self.solver.deadline.remaining <= SPENT_SHARE * options.time_limit
        self.timed_out = is_spent and self.changes is None and not self.obstacles
        return result

    @contextmanager
    def replaying(self) -> Iterator[None]:
        """Replay the order before a block, or during it if the drain is large and a core is free.

        Raises
        ------
        ReplayFailure
            Naming the first invalid step or node.
        """
        order = self.changes
        if order is None or order is self._replayed:
            yield
        elif not self._forks:
            self.interrupted |= run_to_the_end(lambda: check_drained(self.task, order, self._watch))[1]
            yield
        else:
            with SpareCoreTask(lambda: drain_error(self.task, order), forked=True) as replay:
                yield
                if replay.result():
                    check_drained(self.task, order, self._watch)

    def _decide(self, baseline: Callable[[], Sequence[Change] | None]) -> None:
        """Find an order or a proof, and improve the order."""
        self._find_order_or_proof(baseline)
        if self.changes is None and not self.task.is_rolling and self.task.gangs_elsewhere():
            self._move_companions()
        if self.changes is not None:
            # A workload has an outage while none of its replicas is ready.
            replicas = self.task.move_cluster.rules.allowances.replicas
            self.changes = replicas.with_fewest_outages(self.changes, self._reorder)
            seconds = preference_seconds(self._timetable.time_limit)
            retarget = partial(with_preferred_targets, self.task, self.changes, seconds)
            self.changes = self._timetable.optional(APPLYING_PREFERENCES, retarget) or self.changes

    def _reorder(self) -> Sequence[Change] | None:
        """Search for an order that keeps a ready replica of each workload in `replicas.protected`.

        `with_fewest_outages` sets that attribute before each call, and the move rules read it, so the same
        search finds another order. Only a first, quick call may start after the deadline.
        """
        if self._has_reordered and self.solver.deadline.expired:
            return None
        self._has_reordered = True
        deadline = self.solver.deadline.reserving(self._replay_seconds)
        return self._timetable.optional("look for an order with fewer outages", self._another_order, deadline)

    def _another_order(self) -> Sequence[Change] | None:
        changes = NodeEmptier(self.task, self.solver, self._watch).run()
        if changes is None and len(self.task.pods) <= MAX_EXHAUSTIVE_PODS:
            changes, _ = search_all_orders(self.task)
        return self._completed(changes)

    def _move_companions(self) -> None:
        """Retry with the gang members on other nodes moving too."""
        # The obstacles assume that those stay, so they prove nothing if this search is interrupted.
        obstacles, self.obstacles = self.obstacles, ()
        search = CompanionSearch(self._snapshot, self.task, self.solver, self._watch)
        search.run(obstacles)
        self.task, self.obstacles = search.task, search.obstacles
        self.accept(search.changes)

    def _find_order_or_proof(self, baseline: Callable[[], Sequence[Change] | None]) -> None:
        """Run phases 1 to 3 of the module docstring, and set `changes` or `obstacles` if they succeed."""
        task = self.task
        self.obstacles = certain_obstacles(task)
        if self.obstacles or self.accept(self._first_order()):
            return
        if not self.accept(baseline(), needs_replay=True):
            self.obstacles = searched_obstacles(task, self.solver)
            if not self.obstacles and len(task.pods) <= MAX_EXHAUSTIVE_PODS:
                order, self.obstacles = search_all_orders(task)
                self.accept(order)

    def _first_order(self) -> Sequence[Change] | None:
        """Search greedily, and measure the time of that."""
        start = peek_clock()
        changes = NodeEmptier(self.task, self.solver, self._watch).run()
        self._greedy_seconds = peek_clock() - start
        return changes

    def accept(self, changes: Sequence[Change] | None, *, needs_replay: bool = False) -> bool:
        """Take some steps as the answer if they are the first valid ones; return whether there is one."""
        if self.changes is None and not self.obstacles:
            self.changes = self._completed(changes, needs_replay=needs_replay)
        return self.changes is not None

    def _completed(
        self, changes: Sequence[Change] | None, *, needs_replay: bool = False
    ) -> Sequence[Change] | None:
        """Return some steps after those of the input's terminating pods; None if they are no valid drain."""
        if changes is None:
            return None
        task = self.task
        changes = (*task.terminating_pod_steps, *changes)
        # A rolling drain can evict a Job's pod twice, which only the greedy search counts.
        if task.is_rolling and exceeds_retries(task.move_cluster.rules, changes):
            return None
        if needs_replay:
            if drain_error(task, changes, self._watch):
                return None
            self._replayed = changes
        return changes
