"""Kubernetes API objects and the values that they contain."""

from ..deferred import defer_modules

defer_modules(
    __name__,
    "admission_policies",
    "controllers",
    "custom_workloads",
    "kai",
    "karpenter",
    "kueue",
    "kueue_queues",
    "resource_api",
    "storage",
    "volcano",
)
