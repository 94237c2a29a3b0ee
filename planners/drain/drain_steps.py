"""Validate a drain's steps, and group them into stages and batches.

The check uses only the steps. They are replayed, and every drained node must be cordoned and then empty. A
rolling drain must respect its limit on concurrent nodes, and each node must come back empty.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from ...framework.state.moves import Bind, Cordon, Leave, Uncordon
from ...models.moves import Batch, Move
from ...models.results.drain import Stage
from ...outcomes.replay import ReplayFailure
from ...runtime.progress import ignore_progress
from ..moves.replay import replay_changes

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from ...framework.state.moves import Change
    from ...runtime.progress import ProgressListener
    from ..moves.task import DrainTask


def check_drained(task: DrainTask, changes: Sequence[Change], watch: ProgressListener) -> None:
    """Check that the steps are a valid drain.

    Raises
    ------
    ReplayFailure
        Naming the first invalid step or node.
    """
    if error := drain_error(task, changes, watch):
        raise ReplayFailure(f"the drain fails its replay: {error}")


def drain_error(task: DrainTask, changes: Sequence[Change], watch: ProgressListener = ignore_progress) -> str:
    """Return why the steps are not a valid drain; empty if they are."""
    run = replay_changes(task.move_cluster, changes, task.initially_cordoned, watch)
    return run.fault or next(drain_errors(task, changes), "")


def drain_errors(task: DrainTask, changes: Sequence[Change]) -> Iterator[str]:
    """Yield the reasons why individually valid steps do not drain the task's nodes."""
    move_cluster = task.move_cluster
    node_of = {i: move_cluster.cluster.pods[i].initial_node for i in move_cluster.replacement_by_pod}
    pod_counts = Counter(node_of.values())
    cordoned = set(task.initially_cordoned)
    # Unless the drain is rolling, a gang may move as a whole, even its members on nodes that are not drained.
    # A rolling drain is never planned that way.
    gangs_elsewhere = [] if task.is_rolling else task.gangs_elsewhere()
    gang_members_elsewhere = {i for pods in gangs_elsewhere for i in pods}
    # A node is being drained from its cordon or its first eviction until it is uncordoned.
    draining: set[int] = set()
    finished: set[int] = set()
    for number, change in enumerate(changes):
        match change:
            case Cordon(node):
                cordoned.add(node)
                draining |= {node} - finished
            case Leave(pod) if pod in node_of:
                source = node_of.pop(pod)
                pod_counts[source] -= 1
                # When one member of a restarting group is evicted, its controller deletes the others
                # wherever they run. So such a departure neither needs a cordon nor starts a node's drain.
                if pod in move_cluster.rules.allowances.restarted_with:
                    continue
                draining |= {source} - finished
                if source not in cordoned and pod not in gang_members_elsewhere:
                    yield (
                        f"step {number} evicts {move_cluster.cluster.pods[pod].key} from a node that is not "
                        "cordoned"
                    )
            case Bind(pod, node):
                pod_counts[node] += 1
                node_of[pod] = node
            case Uncordon(node):
                if pod_counts[node]:
                    yield f"step {number} uncordons {task.name(node)} before it is empty"
                cordoned.discard(node)
                draining.discard(node)
                finished.add(node)
        if task.nodes_at_a_time and len(draining) > task.nodes_at_a_time:
            yield f"step {number} has more than {task.nodes_at_a_time} nodes drained at a time"
    for node in task.nodes:
        is_emptied = node in finished if task.is_rolling else not pod_counts[node]
        if not is_emptied:
            yield f"{task.name(node)} is not emptied"


def stages_of(task: DrainTask, changes: Iterable[Change]) -> tuple[Stage, ...]:
    """Group the steps into stages of nodes that are drained together, each with its batches of moves.

    A batch consists of all evictions between two runs of bindings. A stage of a rolling drain ends when no
    node is being drained; any other drain is one stage.
    """
    builder = _StageBuilder(task)
    for change in changes:
        builder.add(change)
    return builder.stages()


class _StageBuilder:
    """Collects stages and batches from a sequence of steps."""

    def __init__(self, task: DrainTask) -> None:
        self._task = task
        self._node_of = {
            i: task.move_cluster.cluster.pods[i].initial_node for i in task.move_cluster.replacement_by_pod
        }
        # Moves are numbered by their position in this list of (pod, source node, replacement).
        self._moves: list[tuple[int, int, int]] = []
        self._target: dict[int, int] = {}  # move -> the node of its replacement
        self._in_transit: dict[int, int] = {}  # unbound replacement -> its move
        self._waiting: set[int] = set()  # moves whose replacement waits for a node to be uncordoned
        self._stages: list[tuple[list[int], list[list[int]]]] = []  # the nodes and batches of each
        # The current stage: its nodes as an ordered set, those still being drained, and its batches of moves.
        self._stage_nodes: dict[int, None] = {}
        self._draining: set[int] = set()
        self._batches: list[list[int]] = []
        self._in_evictions = False

    def add(self, change: Change) -> None:
        match change:
            case Cordon(node):
                self._start_draining(node)
            case Leave(pod) if pod in self._node_of:
                restarted = pod in self._task.move_cluster.rules.allowances.restarted_with
                if self._node_of[pod] in self._task.node_set and not restarted:
                    self._start_draining(self._node_of[pod])
                self._leave(pod)
            case Bind(pod, node):
                self._in_evictions = False
                self._node_of[pod] = node
                self._target[self._in_transit.pop(pod)] = node
            case Uncordon(node):
                # A node that was cordoned and empty in the input has no earlier step that lists it.
                self._stage_nodes[node] = None
                self._draining.discard(node)
                self._waiting.update(self._in_transit.values())
                if not self._draining:
                    self._end_stage()

    def stages(self) -> tuple[Stage, ...]:
        if self._stage_nodes:
            self._end_stage()
        return tuple(
            Stage(
                nodes=tuple(map(self._task.name, nodes)),
                batches=tuple(Batch(moves=tuple(map(self._move, batch))) for batch in batches),
            )
            for nodes, batches in self._stages
        )

    def _start_draining(self, node: int) -> None:
        self._draining.add(node)
        self._stage_nodes[node] = None

    def _end_stage(self) -> None:
        self._stages.append(([*self._stage_nodes], self._batches))
        self._stage_nodes, self._batches, self._in_evictions = {}, [], False

    def _leave(self, pod: int) -> None:
        if not self._in_evictions:
            self._batches.append([])
        self._in_evictions = True
        new = self._task.move_cluster.replacement_of(pod)
        number = self._in_transit[new] = len(self._moves)
        self._moves.append((pod, self._node_of[pod], new))
        self._batches[-1].append(number)

    def _move(self, number: int) -> Move:
        old, source, new = self._moves[number]
        pods, name = self._task.move_cluster.cluster.pods, self._task.name
        return Move(
            pod=pods[old].key,
            source=name(source),
            replacement=pods[new].key,
            target=name(self._target[number]),
            waits=number in self._waiting,
        )
