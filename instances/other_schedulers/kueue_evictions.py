"""Find the admitted Workloads that Kueue may evict without a preemptor, as time passes.

A dump lacks Kueue's configuration, so any timeout may be about to run out.

Sources: kueue pkg/controller/core/workload_controller.go and pkg/controller/tas/node_controller.go.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...models.kubernetes import kueue, kueue_keys
from ...models.kubernetes.kueue_queues import LocalQueue
from ...models.node_matching import first_untolerated
from .translation import annotation_or_label

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ...models.kubernetes.kueue_queues import ClusterQueue
    from ...models.kubernetes.meta import Condition
    from ...models.kubernetes.pod import Pod
    from .translation import Translation


def statuses(conditions: Iterable[Condition]) -> dict[str, bool]:
    """Return whether each condition is true, by its type."""
    return {item.type: item.status == "True" for item in conditions}


def is_evicted(workload: kueue.KueueWorkload) -> bool:
    """Whether Kueue has evicted or deactivated a Workload, or has begun to."""
    status = statuses(workload.status.conditions)
    return not workload.spec.active or any(map(status.get, ("Evicted", "DeactivationTarget")))


class OwnEvictions:
    """See the module."""

    def __init__(self, translation: Translation) -> None:
        self._local_queues = translation.objects(LocalQueue)
        self._nodes = {node.name: node for node in translation.snapshot.nodes}
        self._gates = translation.snapshot.feature_gates

    def cause(
        self, workload: kueue.KueueWorkload, queue: ClusterQueue | None, pods: list[Pod], *, has_hosts: bool
    ) -> str:
        """Return the cause of a condition, or an empty string if only a preemptor can evict the Workload."""
        local = self._local_queues.get(f"{workload.namespace}/{workload.spec.queue_name}")
        if is_evicted(workload):
            which = "that is deactivated or already marked as evicted"
        elif any(item and item.spec.stop_policy == "HoldAndDrain" for item in (local, queue)):
            which = "whose queue has the stopPolicy HoldAndDrain"
        elif any(check.state != "Ready" for check in workload.status.admission_checks):
            which = "that fails an admission check"
        elif workload.spec.maximum_execution_time_seconds or any(
            annotation_or_label(item, kueue_keys.MAX_EXECUTION_TIME) for item in (workload, *pods[:1])
        ):
            which = "after its maximum execution time"
        elif has_hosts and any(map(self._is_on_failed_node, pods)):
            which = "whose node has failed"
        elif _awaits_readiness(workload, pods):
            which = "whose pods are not ready (waitForPodsReady)"
        else:
            return ""
        return f"not modelled: Kueue may evict a Workload {which}"

    def _is_on_failed_node(self, pod: Pod) -> bool:
        if not pod.spec.node_name:
            return False
        node = self._nodes.get(pod.spec.node_name)
        if node is None or any(c.type == "Ready" and c.status != "True" for c in node.status.conditions):
            return True
        taints = tuple(taint for taint in node.spec.taints if taint.effect == "NoExecute")
        lasting = tuple(item for item in pod.spec.tolerations if item.toleration_seconds is None)
        return bool(first_untolerated(taints, lasting, self._gates))


def _awaits_readiness(workload: kueue.KueueWorkload, pods: list[Pod]) -> bool:
    """Whether the timeout may be running. A bound pod without a status counts as ready."""
    status = statuses(workload.status.conditions)
    # Only a job's controller sets PodsReady, so a Workload without an owner never becomes ready.
    is_never_ready = status.get("Admitted") and not workload.metadata.owner_references
    return not status.get("PodsReady", not is_never_ready) or any(
        not pod.spec.node_name
        or pod.status.phase == "Pending"
        or not statuses(pod.status.conditions).get("Ready", True)
        for pod in pods
    )
