"""Find the field of the user's own object from which a translated gang has its minimum size."""

from __future__ import annotations

from math import gcd
from typing import TYPE_CHECKING, NamedTuple

from ...models.kubernetes.coscheduling import CoschedulingPodGroup
from ...models.kubernetes.kai import KaiPodGroup
from ...models.kubernetes.volcano import VolcanoJob, VolcanoPodGroup
from ...models.lifecycle.owners import with_spec

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...models.inputs.changes import Patch
    from ...models.kubernetes.custom import CustomResource
    from ...models.snapshot import Snapshot


class SizeField(NamedTuple):
    """A field of an object's spec. Its value may exceed the gang's minimum by the members that succeeded."""

    item: CustomResource
    name: str
    value: int


def size_field(snapshot: Snapshot, key: str) -> SizeField | None:
    """Return the field behind the gang `key`; None if no single one sets its size."""
    jobs = {item.key: item for item in snapshot.custom_resources if isinstance(item, VolcanoJob)}
    field, job = None, jobs.get(key)
    for item in snapshot.custom_resources:
        if isinstance(item, VolcanoPodGroup | KaiPodGroup | CoschedulingPodGroup) and item.key == key:
            field = SizeField(item, "minMember", item.spec.min_member) if item.spec.min_member else None
            owner = item.metadata.controller
            job = jobs.get(f"{item.namespace}/{owner.name}") if owner and owner.kind == "Job" else None
    # A Volcano Job's controller overwrites its PodGroup.
    return SizeField(job, "minAvailable", job.spec.min_available) if job and job.spec.min_available else field


def resized_source(snapshot: Snapshot, patch: Patch) -> SizeField | None:
    """Return the field and its new value, if a patch changes only the size of a translated gang."""
    group = next((item for item in snapshot.pod_groups if patch.target == f"PodGroup/{item.key}"), None)
    if not (group and group.spec.translated_from and patch.merge["spec"].keys() == {"schedulingPolicy"}):
        return None
    old, new = (
        spec["schedulingPolicy"]["gang"]["minCount"]
        for spec in (group.spec.to_manifest(), patch.merge["spec"])
    )
    field = size_field(snapshot, group.key)
    return field._replace(value=field.value - old + new) if field else None


def volcano_job(snapshot: Snapshot, key: str) -> VolcanoJob | None:
    """Return the Volcano Job with a key, if there is one."""
    return next((j for j in snapshot.custom_resources if isinstance(j, VolcanoJob) and j.key == key), None)


def smaller_jobs(job: VolcanoJob) -> Iterator[tuple[VolcanoJob, int, str]]:
    """Yield a Job with ever lower minimums, the number of pods given up, and each change in words.

    Volcano ignores all task minimums if they add up to more than the Job's (`CheckTaskReady` in job_info.go),
    so the largest is lowered too, down to one pod. Partitions are immutable, so a Job that has some keeps
    its tasks, and shrinks by whole partitions down to their `minPartitions`.
    """
    tasks = list(job.spec.tasks)
    policies = [task.partition_policy for task in tasks]
    floors = [policy.min_partitions * policy.partition_size if policy else 0 for policy in policies]
    minimums = [
        (floor or task.replicas) if task.min_available is None else task.min_available
        for task, floor in zip(tasks, floors, strict=True)
    ]
    total = job.spec.min_available or sum(minimums)
    are_enforced, lowered = sum(minimums) <= total, dict[int, str]()
    unit = gcd(*(policy.partition_size if policy else 1 for policy in policies))
    for count in reversed(range(max(sum(floors), unit), total, unit)):
        if are_enforced and not any(policies) and sum(minimums) > count and max(minimums) > 1:
            k = minimums.index(max(minimums))
            minimums[k] -= 1
            tasks[k] = tasks[k].model_copy(update={"min_available": minimums[k]})
            lowered[k] = f", with {minimums[k]} for task {tasks[k].name or f'default{k}'}"
        text = f"minAvailable {count} instead of {total}{''.join(lowered.values())}"
        if are_enforced and sum(minimums) > count:
            text += ", so that Volcano ignores the task minimums"
        yield with_spec(job, min_available=count, tasks=tuple(tasks)), total - count, text
