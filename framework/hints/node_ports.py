"""NodePorts: a pod waits for a node on which its host ports are free.

Source: kube-scheduler 1.34.1 plugins/nodeports.
"""

from collections.abc import Hashable
from typing import ClassVar

from ...models.kubernetes.pod import Pod
from ..definitions import names
from ..events.events import NODE_ADD, Action, ClusterEvent, Resource
from ..index.ports import conflict, host_ports
from .base import HintPlugin, QueueingHint, Registration, held_a_node, queue, skip


class NodePorts(HintPlugin):
    """Requeues a pod when a pod using one of its ports is deleted, or a node is added."""

    name: ClassVar[str] = names.NODE_PORTS

    def events_to_register(self) -> tuple[Registration, ...]:
        """Register deleted pods and added nodes."""
        event = ClusterEvent(Resource.POD, Action.DELETE)
        return (Registration(event, self._after_deletion), Registration(NODE_ADD))

    def traits(self, pod: Pod) -> Hashable:
        """Return the host ports that the pod wants."""
        return host_ports(pod, sidecars=self.gates.counts_sidecar_ports)

    def _after_deletion(self, pod: Pod, old: Pod, new: None) -> QueueingHint:
        if not held_a_node(old):
            return skip("the deleted pod was not assigned to a node")
        sidecars = self.gates.counts_sidecar_ports
        if conflict(host_ports(pod, sidecars=sidecars), host_ports(old, sidecars=sidecars)):
            return queue("a requested host port was freed")
        return skip("no requested host port was freed")
