"""Create the pods that a new node starts with: static pods and DaemonSet pods.

If the input has no template for such a pod, it is copied from the node's *peers*, the existing nodes that the
new one resembles, provided that all of them run it.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import replace
from typing import TYPE_CHECKING

from ..models.kubernetes.controllers import DaemonSet, DaemonSetSpec
from ..models.kubernetes.meta import ObjectMeta
from ..models.kubernetes.pod import Pod, PodStatus, PodTemplateSpec
from ..models.kubernetes.requests import in_units, pod_requests
from ..models.lifecycle.daemons import belongs_to_node, is_daemon, is_mirror, pinned_to
from ..models.lifecycle.owners import owned_by, owner_key, with_spec
from ..models.lifecycle.pod_factory import PodFactory, daemons_on

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ..models.kubernetes.node import Node
    from ..models.snapshot import Snapshot


class NewNodePodFactory:
    """Creates the pods of new nodes. Their peers ran in `before`; `after` supplies the DaemonSets."""

    def __init__(self, before: Snapshot, after: Snapshot) -> None:
        self._after = after
        node_pods = tuple(filter(belongs_to_node, before.pods))  # only these are siblings of the new pods
        self._factory = PodFactory(replace(after, pods=node_pods))
        self._shared: dict[tuple[str, ...], list[Pod]] = {}
        self._reconstructed: dict[tuple[str, ...], list[DaemonSet]] = {}  # by peers
        # Pods without a template in the input, by (kind, key) of their owner, and then by node. For a static
        # pod, the key is its own without the node suffix.
        self._untemplated: dict[tuple[str, str], dict[str, Pod]] = defaultdict(dict)
        daemon_set_keys = {item.key for item in after.daemon_sets}
        for pod in node_pods:
            if not (node := pod.spec.node_name) or pod.is_terminal:
                continue
            if is_mirror(pod):
                self._untemplated["Node", pod.key.removesuffix(f"-{node}")][node] = pod
            elif is_daemon(pod) and owner_key(pod)[1] not in daemon_set_keys:
                self._untemplated[owner_key(pod)][node] = pod

    def static(self, node: Node, peers: tuple[str, ...]) -> Iterator[Pod]:
        """Yield a copy of each static pod that all peers run."""
        for pod in filter(is_mirror, self._on_all(peers)):
            name = f"{pod.name.removesuffix(f'-{pod.spec.node_name}')}-{node.name}"
            meta = owned_by(node, name, pod.metadata.labels, "Pod").model_copy(
                update={"namespace": pod.namespace}
            )
            yield pinned_to(with_spec(Pod(metadata=meta, spec=pod.spec), node_name=None), node.name)

    def of(self, node: Node, peers: tuple[str, ...]) -> Iterator[Pod]:
        """Yield a node's pods, bound by priority while they fit; the others are pending."""
        if peers not in self._reconstructed:
            self._reconstructed[peers] = [_daemon_set(pod) for pod in self._on_all(peers) if is_daemon(pod)]
        sets = (*self._after.daemon_sets, *self._reconstructed[peers])
        daemons = map(self._factory.admitted, daemons_on(node, sets, self._after.feature_gates))
        free = Counter(in_units(node.status.allocatable))
        for pod in (*self.static(node, peers), *sorted(daemons, key=lambda pod: -pod.priority)):
            requests = {**pod_requests(pod), "pods": 1}
            if all(amount <= free[name] for name, amount in requests.items()):
                free.subtract(requests)
                pod = with_spec(pod, node_name=node.name).model_copy(
                    update={"status": PodStatus(phase="Running")}
                )
            yield pod

    def _on_all(self, peers: tuple[str, ...]) -> list[Pod]:
        """Return one copy of each pod without a template that runs on all the peers."""
        if peers not in self._shared:
            self._shared[peers] = [
                pods[peers[0]]
                for pods in self._untemplated.values()
                if peers and all(n in pods for n in peers)
            ]
        return self._shared[peers]


def _daemon_set(pod: Pod) -> DaemonSet:
    """Reconstruct a DaemonSet from one of its pods."""
    template = PodTemplateSpec(metadata=pod.metadata, spec=with_spec(pod, node_name=None, affinity=None).spec)
    meta = ObjectMeta(name=owner_key(pod)[1].partition("/")[2], namespace=pod.namespace)
    return DaemonSet(metadata=meta, spec=DaemonSetSpec(template=template))
