"""Rebuild the round of a planner from its input and the `Premises` in its answer."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ...framework.build import build_cluster
from ...instances.node_pods import NewNodePodFactory
from ...instances.what_if.apply import apply_changes
from ...instances.what_if.file import read_changes
from ...models.eviction_limits import EvictionLimits
from ...models.inputs.changes import RemoveNode
from ...models.lifecycle.daemons import is_daemon
from ...models.lifecycle.quotas import with_uncharged_pods
from ...models.moves import MoveOptions
from ...outcomes.moves.moving import move_cluster_from

if TYPE_CHECKING:
    from collections.abc import Mapping
    from typing import Any

    from ...framework.index.cluster import Cluster
    from ...models.certificate import Premises
    from ...models.snapshot import Snapshot


def with_new_nodes(snapshot: Snapshot, document: Mapping[str, Any] | None) -> Snapshot:
    """Add the new nodes of a `what-if` document, with their DaemonSet and static pods."""
    if document is None:
        return snapshot
    changes = read_changes("changes", document)
    additions = tuple(change for change in changes.changes if not isinstance(change, RemoveNode))
    changed = apply_changes(snapshot, replace(changes, changes=additions))
    after = changed.snapshot
    factory = NewNodePodFactory(snapshot, after)
    new_nodes = (node for node in after.nodes if node.name in changed.new_nodes)
    # A node's peers show which pods such a node runs.
    pods = [pod for node in new_nodes for pod in factory.of(node, changed.peers.get(node.name, ()))]
    return with_uncharged_pods(after, pods)


def round_of(snapshot: Snapshot, premises: Premises) -> tuple[Cluster, Mapping[int, int]]:
    """Return the cluster with one node of each offer, and the pending replacement of each movable pod."""
    pods = tuple(
        pod
        for pod in snapshot.pods
        if pod.spec.node_name
        or premises.pending == "all"
        or (premises.pending != "none" and not is_daemon(pod))
    )
    keys = {pod.key for pod in pods}
    snapshot = with_new_nodes(replace(snapshot, pods=pods), premises.offers)
    pods = tuple(pod for pod in snapshot.pods if pod.spec.node_name or pod.key in keys)
    cluster = build_cluster(replace(snapshot, pods=pods, limits=EvictionLimits(evictions=0)))
    if premises.unmovable is None:
        return cluster, {}
    unmovable = set(premises.unmovable)
    options = MoveOptions(ignore_annotations=True, delete_emptydir_data=True, ignore_host_path=True)
    moving = move_cluster_from(cluster, options, among=lambda pod, _node: pod not in unmovable)
    return moving.cluster, moving.replacement_by_pod
