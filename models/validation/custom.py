"""Validate custom resources. Only new objects are checked, so one with a uid always loads."""

from ..kubernetes.custom_workloads import CustomWorkload
from ..kubernetes.kueue import KueueWorkload
from ..kubernetes.kueue_queues import ClusterQueue, Cohort
from ..kubernetes.volcano import VolcanoJob
from .faults import FieldError, FieldErrors
from .pod import template_errors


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
    """Validate the pod sets of an operator's new workload."""
    if not item.metadata.uid:
        for pod_set in item.spec.reduced_pod_sets:
            yield from template_errors(pod_set.template, f"pod set {pod_set.name}: template")


def kueue_quota_errors(item: ClusterQueue | Cohort) -> FieldErrors:
    """Yield the errors for which Kueue's webhook rejects a new ClusterQueue or Cohort."""
    if item.metadata.uid:
        return
    if isinstance(item, ClusterQueue):
        parent, parent_field, policy = item.spec.cohort_name, "cohortName", item.spec.preemption
        if policy.reclaim_within_cohort == "Never" and policy.borrow_within_cohort.policy != "Never":
            yield FieldError("spec.preemption.borrowWithinCohort", "requires a reclaimWithinCohort policy")
    else:
        parent, parent_field = item.spec.parent_name, "parentName"
    resources, flavors = set[str](), set[str]()
    for g, group in enumerate(item.spec.resource_groups):
        if repeated := resources.intersection(group.covered_resources):
            yield FieldError(
                f"spec.resourceGroups[{g}].coveredResources", f"{min(repeated)} is in two groups"
            )
        resources.update(group.covered_resources)
        for f, flavor in enumerate(group.flavors):
            path = f"spec.resourceGroups[{g}].flavors[{f}]"
            if flavor.name in flavors:
                yield FieldError(f"{path}.name", f"{flavor.name} is listed twice")
            flavors.add(flavor.name)
            if flavor.resources and sorted(r.name for r in flavor.resources) != sorted(
                group.covered_resources
            ):
                yield FieldError(f"{path}.resources", "must list exactly the coveredResources")
            for r, quota in enumerate(flavor.resources):
                limits = {"borrowingLimit": quota.borrowing_limit, "lendingLimit": quota.lending_limit}
                for name, limit in limits.items():
                    if limit is not None and not parent:
                        yield FieldError(f"{path}.resources[{r}].{name}", f"requires spec.{parent_field}")
                if isinstance(item, ClusterQueue) and (quota.lending_limit or 0) > quota.nominal_quota:
                    yield FieldError(
                        f"{path}.resources[{r}].lendingLimit", "must be at most the nominalQuota"
                    )
