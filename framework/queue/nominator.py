"""The nominated node of each pending pod, from its status or a decision not yet written to it.

Source: kube-scheduler 1.34.1 backend/queue/nominator.go.
"""

from ...models.kubernetes.pod import Pod
from ..events.changes import identity


class Nominator:
    """Nominated pods by node."""

    def __init__(self) -> None:
        self._node_of: dict[str, str] = {}
        self._pods: dict[str, dict[str, Pod]] = {}

    def add(self, pod: Pod, node: str | None = None) -> None:
        """Record a pod's nomination.

        Parameters
        ----------
        pod : Pod
        node : str, optional
            The newly nominated node; by default the one in the pod's status.
        """
        if self._node_of:
            self.delete(pod)
        nominated_node = node if node is not None else (pod.status.nominated_node_name or "")
        if nominated_node and not pod.spec.node_name:
            self._node_of[identity(pod)] = nominated_node
            self._pods.setdefault(nominated_node, {})[identity(pod)] = pod

    def update(self, old: Pod | None, new: Pod) -> None:
        """Record a pod's new version; a local nomination survives an update that has none."""
        local_nomination: str | None = None
        before = (old.status.nominated_node_name if old is not None else None) or ""
        if not before and not new.status.nominated_node_name:
            local_nomination = self._node_of.get(identity(new))
        if old is not None:
            self.delete(old)
        self.add(new, local_nomination)

    def delete(self, pod: Pod) -> None:
        """Remove a pod's nomination."""
        node = self._node_of.pop(identity(pod), None) if self._node_of else None
        if node is not None:
            pods = self._pods[node]
            del pods[identity(pod)]
            if not pods:
                del self._pods[node]

    def node_of(self, pod: Pod) -> str | None:
        """Return a pod's nominated node, or None."""
        return self._node_of.get(identity(pod))

    def pods_on(self, node: str) -> list[Pod]:
        """Return the pods that are nominated to a node, in the order in which they were nominated."""
        return list(self._pods.get(node, {}).values())
