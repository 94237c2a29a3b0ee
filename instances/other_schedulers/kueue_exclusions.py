"""Infer from Workloads' status which resources Kueue's configuration exempts from quota.

A dump lacks that configuration (`excludeResourcePrefixes` and `transformations`), which holds for all queues.
"""

from collections.abc import Iterable, Iterator

from ...models.kubernetes.kueue import KueueWorkload
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.requests import in_units, pod_requests


def uncounted_resources(workloads: Iterable[KueueWorkload]) -> set[str]:
    """Return the resources that a pod set requests, but that Kueue has counted for no Workload."""
    requested: set[str] = set()
    counted: set[str] = set()
    for workload in workloads:
        specs = {item.name: item.template.spec for item in workload.spec.pod_sets}
        for name, resources in _counted_by_pod_set(workload):
            counted |= resources
            for container in specs[name].containers if resources and name in specs else ():
                amounts = container.resources.limits | container.resources.requests
                requested.update(key for key, amount in in_units(amounts).items() if amount)
    return requested - counted


def counts_other_resources(workload: KueueWorkload, pods: Iterable[Pod]) -> bool:
    """Whether Kueue charges a Workload for a resource that none of its pods requests."""
    counted = {name for _, resources in _counted_by_pod_set(workload) for name in resources}
    return bool(counted and counted.difference(["pods"], *map(pod_requests, pods)))


def is_shown_to_count(workload: KueueWorkload, resource: str) -> bool:
    """Whether a Workload's status lists a resource, or names it as the obstacle."""
    return any(resource in resources for _, resources in _counted_by_pod_set(workload)) or any(
        f"resource {resource} unavailable" in (condition.message or "")
        for condition in workload.status.conditions
    )


def _counted_by_pod_set(workload: KueueWorkload) -> Iterator[tuple[str, set[str]]]:
    status = workload.status
    yield from ((item.name, set(item.resources)) for item in status.resource_requests or ())
    for assignment in status.admission.pod_set_assignments if status.admission else ():
        yield assignment.name, {*assignment.flavors, *assignment.resource_usage}
