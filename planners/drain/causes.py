"""Add to a drain's obstacles the pods that cannot move, each with the rule or resource that stops it."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ..moves.blocked import blocked_moves
from ..moves.obstacles import find_shortage

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...models.results.drain import Obstacle
    from ..moves.task import DrainTask

# A rolling drain has an obstacle for every node. A diagnosis places its pods, so only some get one.
_MAX_DIAGNOSES: Final = 20


def with_causes(task: DrainTask, obstacles: Sequence[Obstacle]) -> Iterator[Obstacle]:
    """Yield the obstacles, those of capacity with their `causes` and `contention`."""
    remaining = _MAX_DIAGNOSES
    for obstacle in obstacles:
        if obstacle.kind == "room" and remaining:
            remaining -= 1
            yield from _diagnosed(task, obstacle)
        else:
            yield obstacle


def _diagnosed(task: DrainTask, obstacle: Obstacle) -> Iterator[Obstacle]:
    """Yield a diagnosed obstacle, and then any shortage that remains without the pods that fit nowhere."""
    move_cluster, state = task.move_cluster, task.start()
    cluster = move_cluster.cluster
    nodes = [cluster.node_index[name] for name in obstacle.nodes]
    targets = move_cluster.nodes_except((*nodes, *task.initially_cordoned))
    # In a rolling drain, the other pods may wait for their node.
    pods = [cluster.pod_index[key] for key in obstacle.pods] if task.is_rolling else list(task.pods)
    for i in {i for n in nodes for i in task.movable_on(state, n)}.difference(pods):
        state.remove(i)
    alone, crowded_out = blocked_moves(move_cluster, state, pods, targets)
    yield obstacle.model_copy(update={"causes": alone, "contention": () if alone else crowded_out})
    if alone and crowded_out and not task.is_rolling:
        blocked = {key for cause in alone for key in cause.pods}
        others = [i for i in pods if cluster.pods[i].key not in blocked]
        if overflow := find_shortage(move_cluster, state, others, len(others), targets):
            keys = tuple(cluster.pods[i].key for i in overflow[0])
            update = {"pods": keys, "needed": len(keys), "shortage": overflow[1], "fit": None}
            yield obstacle.model_copy(update=update | {"contention": crowded_out})
