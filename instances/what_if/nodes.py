"""Add, remove and cordon nodes, for `kubestow what-if`.

A new node comes from the node factory, with the devices and volume limits of its template. Each pod of a
removed node has a *fate*: `again` if its controller recreates it, `lost` if nothing does, and `removed` if it
is no longer wanted, like a DaemonSet's pod.

Source: kubernetes pkg/controller/podgc.
"""

from __future__ import annotations

from dataclasses import replace
from itertools import product
from typing import TYPE_CHECKING, Any

from ...models.errors import KubestowError
from ...models.inputs.changes import (
    COPY_OF_NODE_PREFIX,
    MAX_NEW_NODES,
    AddNodes,
    ChangedCluster,
    CordonNode,
    Outage,
    RemoveNode,
    ZoneDown,
    names_of_new_nodes,
)
from ...models.lifecycle.daemons import is_daemon, target_node
from ...models.lifecycle.node_factory import NodeFactory, cordoned
from .pods import delete_and_recreate_pods

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, KeysView

    from ...models.kubernetes.node import Node
    from ...models.kubernetes.resource_api import ResourceSlice
    from ...models.snapshot import Snapshot


def _node(snapshot: Snapshot, name: str) -> Node:
    for node in snapshot.nodes:
        if node.name == name:
            return node
    raise KubestowError(f"there is no Node {name} in the input")


# -- cordons ------------------------------------------------------------


def cordon(changed: ChangedCluster, change: CordonNode) -> ChangedCluster:
    """Make a node unschedulable, or schedulable again."""
    snapshot = changed.snapshot
    old = _node(snapshot, change.node)
    new = cordoned(old, on=change.on)
    nodes = tuple(new if node is old else node for node in snapshot.nodes)
    return replace(changed, snapshot=replace(snapshot, nodes=nodes))


# -- removing nodes ------------------------------------------------------------


def zone_down(changed: ChangedCluster, change: ZoneDown) -> ChangedCluster:
    """Remove all nodes of a zone."""
    return _without_nodes(changed, nodes_of_zone(changed, change))


def nodes_of_zone(changed: ChangedCluster, change: ZoneDown | Outage) -> KeysView[str]:
    """Return the names of the nodes that a change selects; raise KubestowError if there are none."""
    nodes = [node for node in changed.snapshot.nodes if node.metadata.labels.get(change.key) == change.value]
    if not nodes:
        values = sorted({node.metadata.labels.get(change.key, "") for node in changed.snapshot.nodes} - {""})
        choices = ", ".join(values) or "none"
        raise KubestowError(f"no node has the label {change.key}={change.value}; available: {choices}")
    return dict.fromkeys(node.name for node in nodes).keys()


def remove(changed: ChangedCluster, change: RemoveNode) -> ChangedCluster:
    """Remove a node."""
    return _without_nodes(changed, {_node(changed.snapshot, change.node).name})


def _without_nodes(changed: ChangedCluster, names: Collection[str]) -> ChangedCluster:
    """Remove nodes and their dependent objects; pods that have a controller are recreated."""
    pods = [
        pod
        for pod in changed.snapshot.pods
        if (target_node(pod) if is_daemon(pod) else pod.spec.node_name) in names
    ]
    changed = delete_and_recreate_pods(changed, pods, names)
    snapshot = changed.snapshot
    snapshot = replace(
        snapshot,
        nodes=tuple(node for node in snapshot.nodes if node.name not in names),
        csi_nodes=tuple(item for item in snapshot.csi_nodes if item.name not in names),
        resource_slices=tuple(item for item in snapshot.resource_slices if item.spec.node_name not in names),
        volume_attachments=tuple(
            item for item in snapshot.volume_attachments if item.spec.node_name not in names
        ),
    )
    return replace(
        changed,
        snapshot=snapshot,
        new_nodes=tuple(name for name in changed.new_nodes if name not in names),
        lost_nodes=(*changed.lost_nodes, *(name for name in names if name not in changed.new_nodes)),
    )


# -- adding nodes ------------------------------------------------------------


class _NodeObjects:
    """The objects that belong to a node, which each copy of it gets too."""

    def __init__(self, template: Snapshot, source: str) -> None:
        self._source = source
        self._slices = [item for item in template.resource_slices if item.spec.node_name == source]
        self._csi_nodes = [item for item in template.csi_nodes if item.name == source]

    def slices(self, nodes: Iterable[str]) -> Iterator[ResourceSlice]:
        """Yield the devices of some copies, with a unique name for each pool."""
        for node, item in product(nodes, self._slices):
            pool = item.spec.pool.model_copy(update={"name": self._renamed(item.spec.pool.name, node)})
            spec = item.spec.model_copy(update={"node_name": node, "pool": pool})
            yield item.model_copy(update={"metadata": self._meta(item, node), "spec": spec})

    def csi_nodes(self, nodes: Iterable[str]) -> Iterator[Any]:
        """Yield the volume limits of some copies."""
        for node, item in product(nodes, self._csi_nodes):
            yield item.model_copy(update={"metadata": self._meta(item, node)})

    def _meta(self, item: Any, node: str) -> Any:
        return item.metadata.model_copy(update={"name": self._renamed(item.name, node), "uid": ""})

    def _renamed(self, name: str, node: str) -> str:
        return node if name == self._source else f"{name}-{node}"


def add(
    changed: ChangedCluster, change: AddNodes, original: Snapshot, groups: Snapshot | None
) -> ChangedCluster:
    """Add copies of a node group's template, or of a node of the input as it was before all changes."""
    group = change.source.removeprefix(COPY_OF_NODE_PREFIX)
    if change.source.startswith(COPY_OF_NODE_PREFIX):
        template, source = original, _node(original, group)
    else:
        templates = {node.name: node for node in groups.nodes} if groups is not None else {}
        if groups is None or group not in templates:
            names = ", ".join(sorted(templates)) or "none"
            choices = f"available: {names} (or {COPY_OF_NODE_PREFIX}NODE, to copy a node)"
            raise KubestowError(f"there is no node group {group!r}; {choices}")
        template, source = groups, templates[group]
    if not 1 <= change.count <= MAX_NEW_NODES:
        raise KubestowError(f"cannot add {change.count} nodes; the count must be from 1 to {MAX_NEW_NODES}")
    snapshot = changed.snapshot
    used_names = {*changed.lost_nodes, *(node.name for node in snapshot.nodes)}
    factory = NodeFactory(source, original.nodes)
    objects = _NodeObjects(template, source.name)
    copies = tuple(names_of_new_nodes(group, change.count, used_names))
    return replace(
        changed,
        snapshot=replace(
            snapshot,
            nodes=(*snapshot.nodes, *(factory.create(name, snapshot.now) for name in copies)),
            resource_slices=(*snapshot.resource_slices, *objects.slices(copies)),
            csi_nodes=(*snapshot.csi_nodes, *objects.csi_nodes(copies)),
        ),
        new_nodes=(*changed.new_nodes, *copies),
        peers={**changed.peers, **dict.fromkeys(copies, factory.peers)},
    )
