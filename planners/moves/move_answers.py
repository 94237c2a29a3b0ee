"""Recognise a stored *move answer*, and rebuild the cluster that its steps refer to.

A move answer is the result of `drain`, `rebalance` or `provision --consolidate`.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ...certificates.node_choice.round import with_new_nodes
from ...framework.build import build_cluster
from ...instances.what_if.apply import apply_changes
from ...models.eviction_limits import EvictionLimits
from ...models.inputs.changes import ChangeSet, CordonNode
from ...models.moves import MoveOptions
from ...models.results.consolidation import Consolidation
from ...models.results.drain import Drain
from ...models.results.rebalance import Rebalance
from ...outcomes.moves.moving import move_cluster_from

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ...models.moves import MoveStep
    from ...models.snapshot import Snapshot
    from ...outcomes.moves.moving import MoveCluster


def move_answer(document: Mapping[str, Any]) -> Drain | Rebalance | Consolidation | None:
    """Validate a move answer; return None for any other document."""
    if {"verdict", "inNameOrder"} <= document.keys():
        return Drain.model_validate(document)
    if {"goal", "unmovable"} <= document.keys():
        return Rebalance.model_validate(document)
    if {"priceNow", "priced"} <= document.keys():
        return Consolidation.model_validate(document)
    return None


def emptied_nodes(answer: Drain | Rebalance | Consolidation) -> tuple[str, ...]:
    """Return the nodes that an answer empties and does not use again."""
    if isinstance(answer, Drain):
        return answer.nodes if answer.verdict == "possible" and not answer.rolling else ()
    if isinstance(answer, Consolidation):
        return tuple(item.node for item in answer.optimal.returned)
    return answer.optimal.freed if answer.goal in ("free-nodes", "cheapest") else ()


def with_purchases(snapshot: Snapshot, answer: Consolidation) -> Snapshot:
    """Add the nodes that a consolidation buys, with their DaemonSet and static pods, unless they exist."""
    new_nodes = {name for group in answer.optimal.bought for name in group.nodes}
    if answer.changes is None or new_nodes <= {node.name for node in snapshot.nodes}:
        return snapshot
    return with_new_nodes(snapshot, answer.changes)


def with_later_uncordons(snapshot: Snapshot, steps: Sequence[MoveStep]) -> Snapshot:
    """Return a snapshot in which the nodes that some steps uncordon are schedulable."""
    uncordoned = {step.uncordon for step in steps}
    cordoned = [node.name for node in snapshot.nodes if node.name in uncordoned and node.spec.unschedulable]
    if not cordoned:
        return snapshot
    changes = ChangeSet(name="uncordon", changes=tuple(CordonNode(name, on=False) for name in cordoned))
    return replace(snapshot, nodes=apply_changes(snapshot, changes).snapshot.nodes)


def move_cluster_for_steps(
    snapshot: Snapshot, steps: Sequence[MoveStep], *, drain: bool = False, like: MoveCluster | None = None
) -> MoveCluster:
    """Index a cluster with a replacement for each pod that the steps evict.

    A *replacement* is the pending pod that a controller creates for an evicted one. Nodes that the steps
    uncordon are indexed as uncordoned, because the replay tracks cordons itself. `like` is the planner's
    index, which saves time.
    """
    evicted, snapshot = {step.leave for step in steps}, with_later_uncordons(snapshot, steps)
    # Let any pod move that the steps evict; `protection` checks the answer's own options.
    options = MoveOptions(ignore_annotations=True, delete_emptydir_data=True, ignore_host_path=True)
    # This limit forbids preemption. The evictions in the steps are moves, which do not count toward it.
    cluster = build_cluster(
        replace(snapshot, limits=EvictionLimits(evictions=0)), like=like.cluster if like else None
    )
    return move_cluster_from(
        cluster,
        options,
        among=lambda pod, _node: pod in evicted,
        drain=drain,
        rolling=any(step.uncordon for step in steps),
        safe_targets=False,
        like=like,
    )
