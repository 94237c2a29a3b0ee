"""Limits on the number of pods in an input, since a large replica count could exhaust memory."""

from typing import Final

from ..models.errors import InputError
from ..models.kubernetes import controllers
from ..models.kubernetes.meta import KubeObject
from ..models.lifecycle.owners import Owners
from ..models.snapshot import Snapshot
from ..models.validation import title

MAX_PODS: Final = 150_000
"""The most pods that Kubernetes supports (kubernetes.io, "Considerations for large clusters")."""


MAX_NODES: Final = 10_000
"""The largest minimum size of a node group."""


def desired_pods(item: KubeObject) -> int:
    """Return how many pods a workload keeps at a time; 0 for other objects."""
    if isinstance(item, controllers.Job):
        return 1 if item.spec.parallelism is None else item.spec.parallelism
    return (
        item.spec.replicas
        if isinstance(item, controllers.PodOwner)
        and not isinstance(item, controllers.Job | controllers.DaemonSet)
        else 0
    )


def check_pod_limit(snapshot: Snapshot, file: str) -> None:
    """Raise for workloads that would have more pods together than a cluster can hold.

    Raises
    ------
    InputError
        Naming the workload that exceeds the limit.
    """
    total, owners = 0, Owners(snapshot)
    for item in owners.workloads.values():
        total += 0 if owners.of(item) else desired_pods(item)
        if total > MAX_PODS:
            message = f"would bring the workloads to {total} pods; the limit is {MAX_PODS}"
            raise InputError(file, title(item), "spec", message)
