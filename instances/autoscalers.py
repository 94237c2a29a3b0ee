"""Raise workloads to the minimum of their HorizontalPodAutoscaler or KEDA ScaledObject.

Charts omit `spec.replicas` if an autoscaler is on, and the autoscaler applies its minimum without any metric.

Source: kubernetes pkg/controller/podautoscaler/horizontal.go (reconcileAutoscaler).
"""

from ..models.kubernetes import controllers, custom_workloads
from ..models.kubernetes.meta import KubeObject
from ..models.lifecycle.owners import with_replicas
from .expand import owners_among
from .parsing.objects import Objects
from .parsing.unread_kinds import Minimum


def apply_minimums(objects: Objects) -> list[tuple[Minimum, KubeObject]]:
    """Scale up the workloads that are below their autoscaler's minimum; return them with that minimum."""
    if not objects.unread.minimums:
        return []
    workloads, raised = owners_among(objects).workloads, []
    models: list[type[KubeObject]] = [*controllers.OWNER_MODELS.values(), custom_workloads.CustomWorkload]
    sources = {
        (item.kind, item.key): (file, item) for model in models for file, item in objects.with_files(model)
    }
    for minimum in sorted(objects.unread.minimums, key=lambda each: -each.replicas):
        workload = workloads.pop(minimum.target, None)
        if workload is None or isinstance(workload, controllers.Job | controllers.DaemonSet):
            continue
        # Zero replicas switch a HorizontalPodAutoscaler off, whereas KEDA scales up from zero.
        is_off = workload.spec.replicas == 0 and minimum.autoscaler.startswith("HorizontalPodAutoscaler")
        if workload.spec.replicas < minimum.replicas and not is_off:
            file, item = sources[minimum.target]
            raised.append((minimum, with_replicas(item, minimum.replicas)))
            objects.include(file, raised[-1][1])
    return raised
