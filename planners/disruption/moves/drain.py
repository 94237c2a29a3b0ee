"""Plan a drain: find an order of steps that empties nodes within all PDBs, or prove that none exists.

1. Look for obstacles that no order avoids: unmovable pods, exhausted budgets and insufficient capacity.
2. Look for an order: greedily, from the solver's best placement, or by draining in name order.
3. If none is found, check whether all pods can be placed at all, and search all orders of a small drain.
4. If a workload with several replicas has none ready at some step, look for an order that avoids this.

The *baseline* drains the nodes in name order, as `kubectl drain` would. A *rolling* drain empties a few nodes
at a time and uncordons them again. The `closed` nodes are those that take no replacements.
A `Change` is one step, such as a cordon, an eviction or a binding.

`check_drained` replays every order before it is reported. See docs/model.md, "Moves", and docs/drain.md.
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Final

from ....models.errors import is_interrupt
from ....models.lifecycle.budget_status import with_disruptions_allowed
from ....models.progress import ignore_progress
from ....models.results.drain import (
    Drain,
    DrainBaseline,
    DrainStats,
    RefusedEviction,
    StrandedPod,
    UnmovedPod,
)
from ....solver.backends.interrupts import run_to_the_end
from ....solver.deadline import Deadline, monotonic
from ....solver.options import SolveOptions
from . import in_name_order
from .assumptions import drain_assumptions
from .drain_steps import check_drained, drain_errors, stages_of
from .emptying import EmptyingResult, NodeEmptier
from .proofs import certain_obstacles, search_all_orders, searched_obstacles
from .replay import replay_changes
from .staying import staying_pods
from .steps import steps_of
from .task import DrainOptions, task_of

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Sequence

    from ....framework.state.moves import Change
    from ....framework.state.state import State
    from ....models.progress import ProgressListener
    from ....models.results.drain import Obstacle, Verdict
    from ....models.snapshot import Snapshot
    from ....solver.options import ProgressCallback
    from .task import DrainTask

__all__ = ["DrainOptions", "drain"]

# The time limit, in seconds, of a search that starts after the deadline.
_MIN_SECONDS: Final = 1e-6

# The maximum number of movable pods for an exhaustive search over orders.
_MAX_EXHAUSTIVE_PODS: Final = 12

# `_move_whole_gangs` tries at most this many gangs singly, before it tries all together.
_MAX_SINGLE_GANGS: Final = 12


def drain(
    snapshot: Snapshot,
    nodes: Collection[str],
    wanted: DrainOptions,
    search: SolveOptions | None = None,
    progress: ProgressCallback | None = None,
    *,
    watch: ProgressListener = ignore_progress,
    waited: float = 0.0,
) -> Drain:
    """Find an order in which nodes become empty, or prove that there is none.

    Parameters
    ----------
    nodes : collection of str
        Names of nodes of the snapshot.
    wanted : DrainOptions
        Whether the drain is rolling, and which pods may move.
    search : SolveOptions, optional
        `time_limit` covers all phases, but the greedy ones are not cut short.
    waited : float
        Seconds that it took to read the input.

    Returns
    -------
    Drain
        After Ctrl-C, the result so far: the drain in name order, if it is valid (`stats.interrupted`). If
        that drain has not finished, the interrupt is raised.

    Raises
    ------
    KubestowError
        If the cluster needs a feature that this release does not support.
    """
    start = monotonic()
    search = search or SolveOptions()
    task = task_of(snapshot, nodes, wanted, watch)
    drain_search = _DrainSearch(snapshot, task, search, progress, watch, start)
    baseline = in_name_order.InNameOrder(task)
    watch("draining in name order")
    baseline_run = baseline.run()
    interrupted = not _search_to_the_end(drain_search, baseline_run)
    # The search may have widened the task by gang members on other nodes.
    baseline_task = task
    task = drain_search.task
    if drain_search.changes is not None:
        order = drain_search.changes
        _, check_interrupted = run_to_the_end(lambda: check_drained(task, order, watch))
        interrupted |= check_interrupted
    changes = drain_search.changes or ()
    stages = stages_of(task, changes)
    # If only exhausted PDBs are in the way, also report the verdict once each allows one disruption.
    once_open = None
    obstacles = drain_search.obstacles
    if not interrupted and obstacles and all(each.kind == "budget" for each in obstacles):
        seconds_left = max(search.time_limit - (monotonic() - start), _MIN_SECONDS)
        remaining_search = replace(search, time_limit=seconds_left)
        with_open_budgets = with_disruptions_allowed({each.budget for each in obstacles}, 1, snapshot)
        once_open = _verdict_unless_interrupted(
            partial(drain, with_open_budgets, nodes, wanted, remaining_search, progress, watch=watch)
        )
        interrupted = once_open is None
    moves = [move for stage in stages for batch in stage.batches for move in batch.moves]
    staying = tuple(staying_pods(task))
    return Drain(
        instance=snapshot.name,
        nodes=tuple(map(task.name, task.nodes)),
        rolling=wanted.rolling,
        verdict=drain_search.verdict,
        moves=len(moves),
        waits=sum(move.waits for move in moves),
        stages=stages,
        steps=steps_of(task.move_cluster.cluster, changes),
        staying=staying,
        obstacles=drain_search.obstacles,
        once_open=once_open,
        uncordoned=tuple(map(task.name, sorted(task.initially_cordoned)))
        if drain_search.changes is not None
        else (),
        in_name_order=_baseline_document(
            baseline_task,
            baseline,
            baseline_run,
            [each for each in staying_pods(baseline_task) if each.blocks],
        ),
        assumptions=tuple(drain_assumptions(snapshot, task, possible=drain_search.changes is not None)),
        stats=DrainStats(
            wall_seconds=round(waited + monotonic() - start, 3),
            verified=drain_search.changes is not None,
            interrupted=interrupted,
        ),
    )


def _verdict_unless_interrupted(run_drain: Callable[[], Drain]) -> Verdict | None:
    """Run a drain and return its verdict, or None if Ctrl-C ends it."""
    try:
        result = run_drain()
    except BaseException as error:
        if not is_interrupt(error):
            raise
        return None
    return None if result.stats.interrupted else result.verdict


def _search_to_the_end(drain_search: _DrainSearch, baseline_run: in_name_order.NameOrderResult) -> bool:
    """Run the search; on Ctrl-C, fall back to the baseline's order if it is valid, and return False."""
    try:
        drain_search.decide(baseline_run)
    except BaseException as error:
        if not is_interrupt(error):
            raise
        drain_search.accept_baseline(baseline_run)
        return False
    return True


class _DrainSearch:
    """The search for a valid order, or for a proof that none exists.

    Attributes
    ----------
    changes : sequence or None
        A valid order, if one was found.
    obstacles : tuple
        The proof that no order exists, if one was found.
    """

    def __init__(
        self,
        snapshot: Snapshot,
        task: DrainTask,
        search: SolveOptions,
        progress: ProgressCallback | None,
        watch: ProgressListener,
        start: float,
    ) -> None:
        self.task = task
        self._snapshot = snapshot
        self._search = search
        self._progress = progress
        self._watch = watch
        self._deadline = Deadline(start + search.time_limit)
        self.changes: Sequence[Change] | None = None
        self.obstacles: tuple[Obstacle, ...] = ()
        self._has_reordered = False

    @property
    def verdict(self) -> Verdict:
        """The final verdict."""
        if self.changes is not None:
            return "possible"
        # A PDB that an operator manages (`each.operator`) may open by itself, so it proves nothing.
        return "impossible" if any(not each.operator for each in self.obstacles) else "undecided"

    def decide(self, baseline_run: in_name_order.NameOrderResult) -> None:
        """Find an order or a proof."""
        self._find_order_or_proof(baseline_run)
        if self.changes is None and not self.task.is_rolling:
            self._move_whole_gangs()
        if self.changes is not None:
            # A workload has an outage while none of its replicas is ready.
            replicas = self.task.move_cluster.rules.allowances.replicas
            self.changes = replicas.with_fewest_outages(self.changes, self._reorder)

    def _reorder(self) -> Sequence[Change] | None:
        """Search for an order that keeps a ready replica of each workload in `replicas.kept`, or return None.

        `with_fewest_outages` sets that attribute before each call, and the move rules read it, so the same
        search finds another order. Only the first call may start after the deadline.
        """
        task = self.task
        if self._has_reordered and self._deadline.expired:
            return None
        self._has_reordered = True
        emptied = self._empty_nodes(task)
        changes = None if emptied.remaining else emptied.changes
        if changes is None and len(task.pods) <= _MAX_EXHAUSTIVE_PODS:
            changes, _ = search_all_orders(task)
        if changes is None or not self._respects_job_retries(changes):
            return None
        return (*task.terminating_pod_steps, *changes)

    def _move_whole_gangs(self) -> None:
        """Retry with the gang members on other nodes moving too: first one gang at a time, then all."""
        task = self.task
        gangs = [
            frozenset(task.move_cluster.cluster.pods[i].key for i in pods) for pods in task.gangs_elsewhere()
        ]
        # Moving more pods cannot cure a `shortage` of total capacity, nor an exhausted PDB.
        if not gangs or any(each.shortage or each.kind == "budget" for each in self.obstacles):
            return
        all_gangs = frozenset[str]().union(*gangs)
        attempts = dict.fromkeys((*gangs[:_MAX_SINGLE_GANGS], all_gangs))  # without duplicates
        for companions in attempts:
            if self._deadline.expired:
                return
            wider = task_of(
                self._snapshot, list(map(task.name, task.nodes)), task.options, self._watch, companions
            )
            if not certain_obstacles(wider):
                emptied = self._empty_nodes(wider)
                if not emptied.remaining:
                    self.task, self.obstacles = wider, ()
                    self.changes = (*wider.terminating_pod_steps, *emptied.changes)
                    return

    def _find_order_or_proof(self, baseline_run: in_name_order.NameOrderResult) -> None:
        """Run phases 1 to 3 of the module docstring, and set `changes` or `obstacles` if they succeed."""
        task = self.task
        self.obstacles = certain_obstacles(task)
        if self.obstacles:
            return
        emptied = self._empty_nodes(task)
        if not emptied.remaining and self._respects_job_retries(emptied.changes):
            self.changes = (*task.terminating_pod_steps, *emptied.changes)
        elif not self.accept_baseline(baseline_run):
            self.obstacles = searched_obstacles(task, self._max_placeable)
            if not self.obstacles and len(task.pods) <= _MAX_EXHAUSTIVE_PODS:
                order, self.obstacles = search_all_orders(task)
                if order is not None and self._respects_job_retries(order):
                    self.changes = (*task.terminating_pod_steps, *order)

    def accept_baseline(self, baseline_run: in_name_order.NameOrderResult) -> bool:
        """Take the drain in name order as the answer if it is valid; return whether it is."""
        if baseline_run.finished and self._is_valid(baseline_run.changes):
            self.changes = (*self.task.terminating_pod_steps, *baseline_run.changes)
        return self.changes is not None

    def _empty_nodes(self, task: DrainTask) -> EmptyingResult:
        """Look for an order greedily, and with the solver's placement if that fails."""
        return NodeEmptier(task, partial(self._solve_for_targets, task), self._deadline, self._watch).run()

    def _respects_job_retries(self, changes: Sequence[Change]) -> bool:
        """Whether an order that a search found keeps every Job within its retry limit.

        A rolling drain can evict a Job's pod twice. The searches do not count that, so it takes a replay.
        """
        may_evict_job_twice = self.task.is_rolling and self.task.move_cluster.rules.allowances.jobs
        return not may_evict_job_twice or self._is_valid(changes)

    def _is_valid(self, changes: Sequence[Change]) -> bool:
        """Whether some steps are a drain in the sense of docs/model.md."""
        task = self.task
        error = replay_changes(
            task.move_cluster, (*task.terminating_pod_steps, *changes), task.initially_cordoned
        ).fault
        return not error and not any(drain_errors(task, changes))

    def _remaining_options(self) -> SolveOptions | None:
        """Return the options with the remaining time; None if no time is left."""
        seconds_left = self._deadline.remaining
        return replace(self._search, time_limit=seconds_left) if seconds_left > 0 else None

    def _solve_for_targets(
        self, task: DrainTask, state: State, pods: Collection[int], closed: Collection[int]
    ) -> dict[int, int]:
        """Return the solver's target node for each pod that it can place outside the `closed` nodes."""
        from .rounds import find_targets

        search = self._remaining_options()
        if search is None:
            return {}
        return find_targets(task.move_cluster, state, pods, closed, search, self._progress)

    def _max_placeable(self, state: State, pods: Collection[int], closed: Collection[int]) -> int:
        """Return an upper bound on how many of the pods fit outside the `closed` nodes."""
        from .rounds import max_placeable

        search = self._remaining_options()
        if search is None:
            return len(pods)
        # If several nodes roll together, the pods of the other ones may be evicted before these are placed.
        others_stay = not self.task.is_rolling or self.task.nodes_at_a_time == 1
        return max_placeable(
            self.task.move_cluster, state, pods, closed, search, self._progress, others_stay=others_stay
        )


def _baseline_document(
    task: DrainTask,
    baseline: in_name_order.InNameOrder,
    run: in_name_order.NameOrderResult,
    blocking: Sequence[UnmovedPod],
) -> DrainBaseline:
    """Describe the outcome of the baseline, which drains the nodes in name order."""
    blocked_nodes = {each.node for each in blocking}
    keys = [info.key for info in task.move_cluster.cluster.pods]
    return DrainBaseline(
        finished=run.finished and not blocking,
        emptied=tuple(name for name in map(task.name, run.emptied) if name not in blocked_nodes),
        moves=run.moves,
        stranded=tuple(
            StrandedPod(pod=keys[i], node=task.name(n), message=baseline.message(i))
            for i, n in run.stranded.items()
        ),
        refused=tuple(
            RefusedEviction(pod=keys[i], node=task.name(n), budget=budget)
            for i, (n, budget) in run.refused.items()
        ),
        blocked=len(blocking),
    )
