"""Translate a Job's `spec.scheduling` (1.37) into a gang, for pods that have no PodGroup yet."""

from ...models.lifecycle.owners import owner_key
from .gang import Gang
from .translation import Translation, group_pods_by


def translate(translation: Translation) -> None:
    """Add the group that the Job controller would create."""
    snapshot = translation.snapshot
    jobs = [(job, job.spec.scheduling) for job in snapshot.jobs if job.spec.scheduling]
    if not jobs or not snapshot.feature_gates.enabled("WorkloadWithJob"):
        return
    owned = group_pods_by(translation.pods, owner_key)
    for job, spec in jobs:
        pods, policy = owned["Job", job.key], spec.scheduling_policy.gang
        if existing := next((pod.spec.scheduling_group for pod in pods if pod.spec.scheduling_group), None):
            for pod in pods:
                translation.edit(pod, scheduling_group=existing)
            continue
        minimum = (policy.min_count or job.spec.parallelism or 1) if policy else 0
        if minimum < 0:
            raise translation.error(
                job, "spec.scheduling.schedulingPolicy.gang.minCount", "must be at least 1"
            )
        keys = tuple(item.key for item in spec.scheduling_constraints.topology)
        translation.add(
            "Job", Gang(job.name, minimum, pods, required=keys), atomic=spec.disruption_mode == "all"
        )
        if spec.resource_claims:
            translation.caveat("not modelled: sharing of a Job's spec.scheduling.resourceClaims", pods)
