"""Pods and nodes that Karpenter and cluster-autoscaler would not disrupt, so that kubestow does not either.

Sources: karpenter pkg/utils/pod/scheduling.go, pkg/controllers/state/statenode.go; cluster-autoscaler's FAQ.
"""

from __future__ import annotations

from itertools import product
from typing import TYPE_CHECKING, Final

from ...models.kubernetes import karpenter
from ...models.kubernetes.annotations import (
    DO_NOT_DISRUPT,
    SAFE_LOCAL_VOLUMES,
    SAFE_TO_EVICT,
    SCALE_DOWN_DISABLED,
)
from ...models.kubernetes.base import parse_duration
from ...models.kubernetes.workload_kinds import KindTable
from ...models.lifecycle.daemons import belongs_to_node, is_daemon, keeps_node_in_use
from ...models.lifecycle.node_states import node_roles

if TYPE_CHECKING:
    from datetime import datetime

    from ...models.kubernetes.pod import Pod
    from ...models.moves import MoveOptions
    from ...models.plan import Protection
    from ...models.snapshot import Snapshot

_REASONS: Final[dict[Protection, str]] = {
    "daemonSet": "it is a DaemonSet pod",
    "static": "it is a static pod",
    "notSafeToEvict": f'it is annotated {SAFE_TO_EVICT}: "false"',
    "doNotDisrupt": f"it is annotated {DO_NOT_DISRUPT}",
    "noController": "it has no controller to recreate it",
}


def do_not_disrupt(pod: Pod, now: datetime) -> bool:
    """Whether Karpenter's annotation protects a pod: always, or for a duration after its start."""
    value, start = pod.metadata.annotations.get(DO_NOT_DISRUPT), pod.status.start_time
    if value in (None, "true"):
        return value == "true"
    try:
        seconds = parse_duration(value)
    except ValueError:
        return False
    return seconds > 0 and (start is None or (now - start).total_seconds() < seconds)


def protection(pod: Pod, now: datetime) -> Protection | None:
    """Return why a running pod is no victim by default; None if it may be one.

    A hand-written pod, which has no UID, stands for a replica even if it names no controller.
    """
    metadata = pod.metadata
    if belongs_to_node(pod):
        return "daemonSet" if is_daemon(pod) else "static"
    if metadata.annotations.get(SAFE_TO_EVICT) == "false":
        return "notSafeToEvict"
    if do_not_disrupt(pod, now):
        return "doNotDisrupt"
    return "noController" if metadata.uid and metadata.controller is None else None


def why_protected(pod: Pod, now: datetime) -> str | None:
    """Return a pod's `protection` as a clause."""
    return _REASONS[kind] if (kind := protection(pod, now)) else None


def keeps_data_on_host(pod: Pod) -> bool:
    """Whether a pod has a hostPath volume that is not declared safe to lose."""
    annotations = pod.metadata.annotations
    safe = annotations.get(SAFE_LOCAL_VOLUMES, "").split(",")
    has_data = any(volume.host_path and volume.name not in safe for volume in pod.spec.volumes)
    return has_data and annotations.get(SAFE_TO_EVICT) != "true"


def protected_nodes(snapshot: Snapshot, options: MoveOptions) -> dict[str, str]:
    """Return the nodes that are never removed, each with the reason."""
    reasons = _protected_by_pools(snapshot)
    if not options.ignore_annotations:
        for pod in snapshot.pods:
            active = not (pod.is_terminal or pod.is_terminating)
            if pod.spec.node_name and active and belongs_to_node(pod) and do_not_disrupt(pod, snapshot.now):
                reasons[pod.spec.node_name] = f"its pod {pod.key} is annotated {DO_NOT_DISRUPT}"
        for node, key in product(snapshot.nodes, (SCALE_DOWN_DISABLED, DO_NOT_DISRUPT)):
            if node.metadata.annotations.get(key) == "true":
                reasons[node.name] = f"it is annotated {key}"
    reasons |= {name: f"it is a {role} node" for name, role in node_roles(snapshot).items()}
    return {node.name: reasons[node.name] for node in snapshot.nodes if node.name in reasons}


def _protected_by_pools(snapshot: Snapshot) -> dict[str, str]:
    """Return the nodes whose Karpenter NodePool forbids their removal, each with the reason."""
    pools = {item.name: item for item in snapshot.custom_resources if isinstance(item, karpenter.NodePool)}
    kinds = KindTable(snapshot.custom_resources)
    used = {pod.spec.node_name for pod in snapshot.pods if pools and keeps_node_in_use(pod, kinds)}
    reasons = {}
    for node in snapshot.nodes:
        pool = pools.get(node.metadata.labels.get(karpenter.NODE_POOL, ""))
        if pool is not None and (reason := pool.protection(empty=node.name not in used)):
            reasons[node.name] = f"its NodePool {pool.name} {reason}"
    return reasons
