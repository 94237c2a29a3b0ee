"""The node pre-check before requeueing a pod, which predates queueing hints.

Source: kube-scheduler 1.34.1 eventhandlers.go (preCheckForNode, AdmissionCheck), used while the gate
SchedulerQueueingHints is off.
"""

from collections import Counter
from functools import partial

from ...models.kubernetes.features import FeatureGates
from ...models.kubernetes.node import Node
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.requests import held_requests, in_units, pod_requests
from ...models.node_matching import selects, tolerates
from ..events.objects import ObjectStore
from ..index.ports import conflict, host_ports


def may_fit(pod: Pod, node: Node, objects: ObjectStore, gates: FeatureGates) -> bool:
    """Whether a pod passes the quick checks: resources, selector, name, ports and NoSchedule taints."""
    pods = objects.pods_on(node.name).values()
    ports = partial(host_ports, sidecars=gates.counts_sidecar_ports)
    return (
        _has_room(pod, node, list(pods), gates)
        and selects(pod, node)
        and pod.spec.node_name in (None, "", node.name)
        and not any(conflict(ports(pod), ports(other)) for other in pods)
        and not any(
            taint.effect == "NoSchedule" and not any(tolerates(t, taint, gates) for t in pod.spec.tolerations)
            for taint in node.spec.taints
        )
    )


def _has_room(pod: Pod, node: Node, pods: list[Pod], gates: FeatureGates) -> bool:
    allocatable = in_units(node.status.allocatable)
    if len(pods) + 1 > allocatable.get("pods", 0):
        return False
    used: Counter[str] = Counter()
    for other in pods:
        used.update(held_requests(other, gates))
    return all(
        not amount or amount <= allocatable.get(name, 0) - used[name]
        for name, amount in pod_requests(pod).items()
    )
