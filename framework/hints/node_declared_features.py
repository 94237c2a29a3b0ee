"""NodeDeclaredFeatures: a pod waits for a node that declares the features it needs.

Source: kube-scheduler 1.36.2 plugins/nodedeclaredfeatures.
"""

from typing import ClassVar

from ...models.kubernetes.node import Node
from ...models.kubernetes.pod import Pod
from ..definitions import names
from ..events.changes import identity
from ..events.events import Action, ClusterEvent, Resource
from ..index.declared_features import required_features
from .base import HintPlugin, QueueingHint, Registration, queue, skip


class NodeDeclaredFeatures(HintPlugin):
    """Requeues a pod when a node is added, or declared or required features change."""

    name: ClassVar[str] = names.NODE_DECLARED_FEATURES

    def events_to_register(self) -> tuple[Registration, ...]:
        """Register added nodes, changes of their features, and updates of pods."""
        nodes = ClusterEvent(Resource.NODE, Action.ADD | Action.UPDATE_NODE_DECLARED_FEATURE)
        pods = ClusterEvent(Resource.POD, Action.UPDATE)
        return (Registration(nodes, self._after_node), Registration(pods, self._after_update))

    def _after_node(self, pod: Pod, old: Node | None, new: Node) -> QueueingHint:
        if old is not None and old.status.declared_features == new.status.declared_features:
            return skip("the node declares the same features as before")
        return queue("a node's declared features changed")

    def _after_update(self, pod: Pod, old: Pod | None, new: Pod) -> QueueingHint:
        if identity(new) != identity(pod):
            return skip("another pod was updated")
        if old is not None and required_features(old.spec) == required_features(new.spec):
            return skip("the pod needs the same features as before")
        return queue("the pod's required features changed")
