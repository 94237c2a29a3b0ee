"""Validate the custom resources of Kueue, Volcano and operators' workloads.

Only new objects are checked. One with a uid was accepted by a cluster, and so always loads.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..kubernetes import kueue_queues
from .faults import FieldError, FieldErrors, number_or_share
from .pod import template_errors

if TYPE_CHECKING:
    from ..kubernetes.custom_workloads import CustomWorkload
    from ..kubernetes.kueue import KueueWorkload
    from ..kubernetes.volcano import VolcanoJob


def kueue_workload_errors(item: KueueWorkload) -> FieldErrors:
    """Validate the pod sets of a new Workload."""
    if not item.metadata.uid:
        for index, pod_set in enumerate(item.spec.pod_sets):
            yield from template_errors(pod_set.template, f"spec.podSets[{index}].template")


def volcano_job_errors(item: VolcanoJob) -> FieldErrors:
    """Validate the tasks of a new Job."""
    if not item.metadata.uid:
        for index, task in enumerate(item.spec.tasks):
            yield from template_errors(task.template, f"spec.tasks[{index}].template")


def custom_workload_errors(item: CustomWorkload) -> FieldErrors:
    """Validate the pod sets of an operator's new workload, and any workload's rollout limits."""
    limits = item.spec.rollout_limits
    yield from number_or_share(limits.max_surge, "maxSurge")
    yield from number_or_share(limits.max_unavailable, "maxUnavailable", maximum=100)
    if not item.metadata.uid:
        for pod_set in item.spec.reduced_pod_sets:
            yield from template_errors(pod_set.template, f"pod set {pod_set.name}: template")


def kueue_quota_errors(item: kueue_queues.ClusterQueue | kueue_queues.Cohort) -> FieldErrors:
    """Yield the errors for which Kueue's webhook rejects a new ClusterQueue or Cohort."""
    if item.metadata.uid:
        return
    if isinstance(item, kueue_queues.ClusterQueue):
        policy = item.spec.preemption
        if policy.reclaim_within_cohort == "Never" and policy.borrow_within_cohort.policy != "Never":
            yield FieldError("spec.preemption.borrowWithinCohort", "requires a reclaimWithinCohort policy")
    seen_resources: set[str] = set()
    seen_flavors: set[str] = set()
    for group_index, group in enumerate(item.spec.resource_groups):
        group_path = f"spec.resourceGroups[{group_index}]"
        if repeated := seen_resources.intersection(group.covered_resources):
            yield FieldError(f"{group_path}.coveredResources", f"{min(repeated)} is in two groups")
        seen_resources.update(group.covered_resources)
        for flavor_index, flavor in enumerate(group.flavors):
            path = f"{group_path}.flavors[{flavor_index}]"
            if flavor.name in seen_flavors:
                yield FieldError(f"{path}.name", f"{flavor.name} is listed twice")
            seen_flavors.add(flavor.name)
            listed = sorted(quota.name for quota in flavor.resources)
            if listed and listed != sorted(group.covered_resources):
                yield FieldError(f"{path}.resources", "must list exactly the coveredResources")
            for index, quota in enumerate(flavor.resources):
                yield from _limit_errors(item, quota, f"{path}.resources[{index}]")


def _limit_errors(
    item: kueue_queues.ClusterQueue | kueue_queues.Cohort, quota: kueue_queues.FlavorQuota, path: str
) -> FieldErrors:
    """Validate the borrowing and lending limits of one resource, which need a parent cohort."""
    if isinstance(item, kueue_queues.ClusterQueue):
        parent, parent_field = item.spec.cohort_name, "cohortName"
    else:
        parent, parent_field = item.spec.parent_name, "parentName"
    limits = {"borrowingLimit": quota.borrowing_limit, "lendingLimit": quota.lending_limit}
    for name, limit in limits.items():
        if limit is not None and not parent:
            yield FieldError(f"{path}.{name}", f"requires spec.{parent_field}")
    if isinstance(item, kueue_queues.ClusterQueue) and (quota.lending_limit or 0) > quota.nominal_quota:
        yield FieldError(f"{path}.lendingLimit", "must be at most the nominalQuota")
