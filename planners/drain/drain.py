"""Plan a drain: find an order of steps that empties nodes within all PDBs, or prove that none exists.

The *baseline* drains the nodes in name order, as `kubectl drain` would. A *rolling* drain empties a few nodes
at a time and uncordons them again. The `closed` nodes are those that take no replacements.
A `Change` is one step, such as a cordon, an eviction or a binding.

`DrainSearch` replays every order before it is reported. See docs/model.md, "Moves", and docs/drain.md.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...models.lifecycle.budget_status import with_disruptions_allowed
from ...models.lifecycle.daemons import belongs_to_node
from ...models.lifecycle.node_states import down_nodes
from ...models.results.drain import Drain, DrainStats
from ...outcomes.node_conditions import move_conditions
from ...runtime.interruption import Interruption
from ...runtime.memory import bulk_allocation, collection_paused
from ...runtime.progress import FINISHING_PHASE, ignore_progress
from ...runtime.timetable import Timetable
from ...solver.options import SolveOptions
from ..moves.assumptions import drain_assumptions, drain_conditions
from ..moves.staying import staying_pods
from ..moves.steps import steps_of
from ..moves.task import DrainOptions, task_of
from .causes import with_causes
from .drain_search import DrainSearch
from .drain_steps import stages_of
from .targets import exposure_after

if TYPE_CHECKING:
    from collections.abc import Callable, Collection

    from ...models.results.drain import DrainBaseline, Verdict
    from ...models.results.execution import Execution
    from ...models.snapshot import Snapshot
    from ...outcomes.moves.moving import MoveCluster
    from ...runtime.progress import ProgressListener
    from ...solver.options import ProgressCallback

    ExecutionOf = Callable[[Drain, Snapshot, MoveCluster, SolveOptions, Timetable], Execution | None]


def plan_drain(
    snapshot: Snapshot,
    nodes: Collection[str],
    wanted: DrainOptions,
    search: SolveOptions | None = None,
    progress: ProgressCallback | None = None,
    *,
    watch: ProgressListener = ignore_progress,
    waited: float = 0.0,
    execution_of: ExecutionOf | None = None,
    timetable: Timetable | None = None,
) -> Drain:
    """Find an order in which nodes become empty, or prove that there is none.

    Parameters
    ----------
    nodes : collection of str
        Names of nodes of the snapshot.
    wanted : DrainOptions
        Whether the drain is rolling, and which pods may move.
    search : SolveOptions, optional
        `time_limit` covers all phases, but the first greedy search and the replay always finish.
    waited : float
        Seconds that it took to read the input.
    execution_of : callable, optional
        Returns the details for `apply-plan`, within the time limit.
    timetable : Timetable, optional
        The clock of a caller that goes on to work on the answer.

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
    search = search or SolveOptions()
    nodes = [name for name in nodes if name not in wanted.skipped]
    timetable = timetable or Timetable(search.time_limit)
    with timetable:
        with bulk_allocation():
            task = task_of(snapshot, nodes, wanted, timetable.watching_moves(watch))
        drain_search = DrainSearch(snapshot, task, search, timetable, progress, watch)
        baseline = drain_search.run()
        once_open = None
        obstacles, interrupted = drain_search.obstacles, drain_search.interrupted
        # If only exhausted PDBs are in the way, also report the verdict once each allows one disruption.
        if not interrupted and obstacles and all(each.kind == "budget" for each in obstacles):
            opened = with_disruptions_allowed({each.budget for each in obstacles}, 1, snapshot)
            options = drain_search.solver.remaining_options
            with Interruption() as interruption:
                replanned = timetable.optional(
                    "plan the drain with open PDBs",
                    lambda: plan_drain(opened, nodes, wanted, options, progress, watch=watch),
                )
                drain_search.interrupted = replanned is not None and replanned.stats.interrupted
                once_open = None if replanned is None or replanned.stats.interrupted else replanned.verdict
            drain_search.interrupted |= interruption.occurred
        with drain_search.replaying():
            timetable.end_search()
            watch(FINISHING_PHASE)
            with collection_paused():
                answer = _document(snapshot, nodes, drain_search, baseline, once_open)
            if execution_of is not None:
                execution = execution_of(answer, snapshot, drain_search.task.move_cluster, search, timetable)
                answer = answer.model_copy(update={"execution": execution})
        stats = answer.stats.model_copy(update={"wall_seconds": round(waited + timetable.elapsed, 3)})
        return answer.model_copy(update={"stats": stats, **timetable.remarks()})


def _document(
    snapshot: Snapshot,
    nodes: Collection[str],
    drain_search: DrainSearch,
    baseline: DrainBaseline,
    once_open: Verdict | None,
) -> Drain:
    """Describe the result of a search, without its time."""
    task, changes = drain_search.task, drain_search.changes or ()
    obstacles, interrupted = drain_search.obstacles, drain_search.interrupted
    stages = stages_of(task, changes)
    moves = [move for stage in stages for batch in stage.batches for move in batch.moves]
    staying = tuple(staying_pods(task))
    conditions = drain_conditions(snapshot, task, obstacles)
    if drain_search.changes is not None:
        targets = [(move.pod, move.target) for move in moves]
        conditions += move_conditions(snapshot, targets, nodes, drain=True)
    return Drain(
        instance=snapshot.name,
        nodes=tuple(map(task.name, task.nodes)),
        rolling=task.nodes_at_a_time,
        verdict=drain_search.verdict,
        moves=len(moves),
        waits=sum(move.waits for move in moves),
        stages=stages,
        steps=steps_of(task.move_cluster.cluster, changes),
        staying=staying,
        obstacles=obstacles if interrupted else tuple(with_causes(task, obstacles)),
        conditions=conditions,
        once_open=once_open,
        down=_down_nodes(snapshot, nodes) if drain_search.changes is None else {},
        uncordoned=tuple(map(task.name, sorted(task.initially_cordoned)))
        if drain_search.changes is not None
        else (),
        skipped=task.options.skipped,
        in_name_order=baseline,
        exposure=exposure_after(task, changes),
        assumptions=tuple(drain_assumptions(snapshot, task, possible=drain_search.changes is not None)),
        stats=DrainStats(
            wall_seconds=0,
            verified=drain_search.changes is not None,
            interrupted=interrupted,
            timed_out=drain_search.timed_out,
        ),
    )


def _down_nodes(snapshot: Snapshot, nodes: Collection[str]) -> dict[str, str]:
    """Return the state of the drained nodes that are down and have pods to wait for."""
    down = {name: state for name, state in down_nodes(snapshot).items() if name in nodes}
    pods = (pod for pod in snapshot.pods if pod.spec.node_name in down)
    hosts = {pod.spec.node_name for pod in pods if not (pod.is_terminal or belongs_to_node(pod))}
    return {name: state for name, state in down.items() if name in hosts}
