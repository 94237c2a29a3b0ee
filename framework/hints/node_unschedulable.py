"""NodeUnschedulable: a pod waits for a node that is not cordoned.

Source: kube-scheduler 1.34.1 plugins/nodeunschedulable.
"""

from typing import ClassVar, Final

from ...models.kubernetes.node import Node, Taint
from ...models.kubernetes.pod import Pod
from ...models.node_matching import tolerates
from ..definitions import names
from ..events.changes import identity
from ..events.events import Action, ClusterEvent, Resource
from .base import HintPlugin, QueueingHint, Registration, queue, skip

CORDON: Final = "node.kubernetes.io/unschedulable"


class NodeUnschedulable(HintPlugin):
    """Requeues a pod when a node becomes schedulable, or the pod starts tolerating cordons."""

    name: ClassVar[str] = names.NODE_UNSCHEDULABLE

    def events_to_register(self) -> tuple[Registration, ...]:
        """Register added nodes, and changes of taints and tolerations."""
        nodes = ClusterEvent(Resource.NODE, Action.ADD | Action.UPDATE_NODE_TAINT)
        tolerations = ClusterEvent(Resource.POD, Action.UPDATE_POD_TOLERATION)
        return (Registration(nodes, self._after_node), Registration(tolerations, self._after_toleration))

    def _after_node(self, pod: Pod, old: Node | None, new: Node) -> QueueingHint:
        if new.spec.unschedulable:
            return skip("the node is cordoned")
        if old is not None and not old.spec.unschedulable:
            return skip("the node was already schedulable")
        return queue("the node is schedulable now")

    def _after_toleration(self, pod: Pod, old: Pod | None, new: Pod) -> QueueingHint:
        if identity(new) != identity(pod):
            return skip("another pod's tolerations changed")
        taint = Taint(key=CORDON, effect="NoSchedule")
        if any(tolerates(toleration, taint, self.gates) for toleration in new.spec.tolerations):
            return queue("the pod tolerates cordoned nodes now")
        return skip("the pod still does not tolerate cordoned nodes")
