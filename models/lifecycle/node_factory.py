"""Create new nodes in the state that they have once ready, and cordon nodes (docs/lifecycle.md).

Sources: kubernetes pkg/kubelet/kubelet_node_status.go; autoscaler cluster-autoscaler/utils/taints.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from datetime import datetime
from typing import Final

from ..kubernetes.gpu_sharing import HAMI_CORDON
from ..kubernetes.meta import ObjectMeta
from ..kubernetes.node import ZONE, Node, NodeSpec, Taint
from .node_states import ARCH, OS, issue_of_taint, role_of
from .owners import with_spec

HOST: Final = "kubernetes.io/hostname"
CORDON_TAINT: Final = Taint(key="node.kubernetes.io/unschedulable", effect="NoSchedule")
_DELETION_CANDIDATE: Final = "DeletionCandidateOfClusterAutoscaler"


def cordoned(node: Node, *, on: bool = True) -> Node:
    """Set or clear `unschedulable`, and the taint that the node controller keeps in step with it."""
    taints = tuple(taint for taint in node.spec.taints if taint.key != CORDON_TAINT.key)
    return with_spec(node, unschedulable=on, taints=(*taints, CORDON_TAINT) if on else taints)


class NodeFactory:
    """Creates nodes from a group's template, or from one of the `existing` nodes.

    Attributes
    ----------
    peers : tuple of str
        The existing nodes that a new one resembles: the copied node, the group's nodes, or all workers.
    """

    def __init__(self, template: Node, existing: Sequence[Node]) -> None:
        self._template = template
        is_copy = any(node is template for node in existing)
        workers = [node for node in existing if role_of(node) is None]
        peers = [template] if is_copy else _nodes_of_group(template, workers) or workers
        self.peers = tuple(node.name for node in peers)
        labels = template.metadata.labels
        self._name_label_keys = [HOST]  # label keys whose value is the node's own name
        # A label whose value is the template's name or hostname gets each new node's name instead. That holds
        # only for a real node, and not for a label of a pool or group that the node is named after.
        is_real_node = is_copy or HOST in labels
        if is_real_node:
            self._name_label_keys += (
                key
                for key, value in labels.items()
                if value in (template.name, labels.get(HOST)) and "pool" not in key and "group" not in key
            )
        self._labels = _platform_labels(template, peers)
        if not is_copy and ZONE in labels:
            self._labels |= _zone_labels(labels[ZONE], workers)
        self._labels |= labels

    def create(self, name: str, now: datetime | None = None) -> Node:
        """Return a new, ready node."""
        template = self._template
        labels = self._labels | dict.fromkeys(self._name_label_keys, name)
        retained = {key: text for key, text in template.metadata.annotations.items() if key != HAMI_CORDON}
        meta = ObjectMeta(name=name, labels=labels, annotations=retained, creation_timestamp=now)
        taints = tuple(
            taint
            for taint in template.spec.taints
            if issue_of_taint(taint.key, taint.value) is None and taint.key != _DELETION_CANDIDATE
        )
        status = template.status.model_copy(update={"images": (), "conditions": ()})
        return template.model_copy(
            update={"metadata": meta, "spec": NodeSpec(taints=taints), "status": status}
        )


def _nodes_of_group(template: Node, nodes: Iterable[Node]) -> list[Node]:
    """Return the nodes that have all of a template's labels, apart from its hostname and zone."""
    group_labels = {key: value for key, value in template.metadata.labels.items() if key not in (HOST, ZONE)}
    return [node for node in nodes if group_labels.items() <= node.metadata.labels.items()]


def _platform_labels(template: Node, peers: Sequence[Node]) -> dict[str, str]:
    """Return the OS and architecture labels: the template's, else those of all peers, else linux on amd64."""
    labels = template.metadata.labels
    platform: dict[str, str] = {}
    for key, default in ((OS, "linux"), (ARCH, "amd64")):
        peer_values = {node.metadata.labels.get(key, default) for node in peers}
        fallback = peer_values.pop() if len(peer_values) == 1 else default
        value = labels.get(key) or labels.get(f"beta.{key}") or fallback
        platform |= {key: value, f"beta.{key}": value}
    return platform


def _zone_labels(zone: str, nodes: Iterable[Node]) -> dict[str, str]:
    """Return the region and CSI zone labels that all existing nodes of a zone share."""
    labels = [node.metadata.labels for node in nodes if node.metadata.labels.get(ZONE) == zone]
    if not labels:
        return {}
    return {
        key: value
        for key, value in labels[0].items()
        if key.endswith(("/zone", "/region")) and all(other.get(key) == value for other in labels)
    }
