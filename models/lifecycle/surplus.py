"""The order in which a workload deletes pods when it scales down.

Source: kubernetes pkg/controller/controller_utils.go (ActivePods, ActivePodsWithRanks), and
pkg/controller/statefulset/stateful_set_control.go (updateStatefulSet).
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..kubernetes.annotations import DELETION_COST
from ..kubernetes.label_selectors import int64
from ..kubernetes.pod import Pod

if TYPE_CHECKING:
    from ..kubernetes.controllers import StatefulSet


def deletion_rank(pod: Pod) -> tuple[bool, bool, bool, int, float]:
    """Return a sort key that is smallest for the pod that its controller deletes first.

    Unbound pods go first, then those not running, those not ready, the cheapest to delete, and the newest.
    """
    owner = pod.metadata.controller
    ready = pod.condition("Ready")
    # The Job controller ignores the deletion cost.
    cost = None if owner and owner.kind == "Job" else int64(pod.metadata.annotations.get(DELETION_COST, "0"))
    return (
        bool(pod.spec.node_name),
        pod.status.phase in (None, "Running"),
        ready is None or ready.status == "True",
        cost or 0,
        -creation_time(pod),
    )


def retention_rank(pod: Pod) -> tuple[bool, bool, float]:
    """Return a sort key that is smallest for the pod that a DaemonSet keeps, of several for one node."""
    return pod.is_terminating, not pod.spec.node_name, creation_time(pod)


def creation_time(pod: Pod) -> float:
    """Return when a pod was created, in seconds since 1970; 0 if that is unknown."""
    created = pod.metadata.creation_timestamp
    return created.timestamp() if created else 0.0


def ordinal_of(pod: Pod) -> int:
    """Return the number of a StatefulSet's pod; -1 if its name has none."""
    last = pod.name.rpartition("-")[2]
    return int(last) if last.isdecimal() else -1


def ordinals_of(item: StatefulSet) -> range:
    """Return the ordinals of the pods that a StatefulSet should have."""
    start = item.spec.ordinals.start if item.spec.ordinals is not None else 0
    return range(start, start + item.spec.replicas)
