"""NodeResourcesFit: a pod waits for free capacity.

A node is evaluated as if it were empty: the hint only checks whether the pod could ever fit. Unlike the
filter, upstream's hint does not know `ignoredResources`, so it also asks for those.

Source: kube-scheduler 1.34.1 plugins/noderesources/fit.go.
"""

from collections.abc import Hashable, Mapping
from typing import ClassVar

from ...models.kubernetes.node import Node
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.requests import held_requests, in_units, pod_requests
from ..definitions import names
from ..events.changes import identity
from ..events.events import Action, ClusterEvent, Resource
from .base import HintPlugin, QueueingHint, Registration, held_a_node, queue, skip


class NodeResourcesFit(HintPlugin):
    """Requeues a pod when a pod is deleted or shrinks, or a large enough node is added or grows."""

    name: ClassVar[str] = names.NODE_RESOURCES_FIT

    def events_to_register(self) -> tuple[Registration, ...]:
        """Register pods that are deleted or shrink, and nodes that are added or change their resources."""
        action = Action.DELETE
        if self.gates.enabled("InPlacePodVerticalScaling"):
            action |= Action.UPDATE_POD_SCALE_DOWN
        nodes = ClusterEvent(Resource.NODE, Action.ADD | Action.UPDATE_NODE_ALLOCATABLE)
        return (
            Registration(ClusterEvent(Resource.POD, action), self._after_pod),
            Registration(nodes, self._after_node),
        )

    def traits(self, pod: Pod) -> Hashable:
        """Return the pod's requests."""
        return tuple(sorted(_requests(pod).items()))

    def _after_pod(self, pod: Pod, old: Pod, new: Pod | None) -> QueueingHint:
        if new is None:
            if held_a_node(old):
                return queue("an assigned pod was deleted")
            return skip("the deleted pod was not assigned to a node")
        if identity(new) == identity(pod):
            return queue("the pod's own requests decreased")
        if not new.spec.node_name:
            return skip("the other pod is also pending")
        before, after = held_requests(old, self.gates), held_requests(new, self.gates)
        for name, amount in pod_requests(pod).items():
            if amount and before.get(name, 0) > after.get(name, 0):
                return queue(f"an assigned pod now requests less {name}")
        return skip("no requested resource was freed")

    def _after_node(self, pod: Pod, old: Node | None, new: Node) -> QueueingHint:
        requests = _requests(pod)
        allocatable = in_units(new.status.allocatable)
        resource = _insufficient_resource(requests, allocatable)
        if resource:
            return skip(f"the pod would not fit even if the node were empty: {resource}")
        if old is None:
            return queue("the pod would fit the node if it were empty")
        before = in_units(old.status.allocatable)
        for name in ("pods", *requests):
            if allocatable.get(name, 0) > before.get(name, 0):
                return queue(f"the node has more allocatable {name}")
        return skip("allocatable did not increase for any requested resource")


def _requests(pod: Pod) -> dict[str, int]:
    return {name: amount for name, amount in pod_requests(pod).items() if amount}


def _insufficient_resource(requests: Mapping[str, int], allocatable: Mapping[str, int]) -> str:
    """Return a resource that even an empty node lacks for a pod, or an empty string."""
    if allocatable.get("pods", 0) < 1:
        return "pods"
    return next((name for name, amount in requests.items() if amount > allocatable.get(name, 0)), "")
