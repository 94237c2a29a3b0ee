"""Warn of the PodGroups that Volcano may not enqueue, although their pods fit.

A group in phase Inqueue reserves its `minResources`, even if it can never start. Another group is enqueued
only if it fits beside these reservations, in the cluster and in its queue.

Source: volcano pkg/scheduler/plugins/proportion and overcommit (JobEnqueueableFn).
"""

from collections import Counter, defaultdict

from ...models.kubernetes import volcano, volcano_keys
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.requests import in_units, pod_requests
from .translation import Translation

_CLUSTER = ""  # the scope that holds all queues


def warn_of_reservations(translation: Translation, members: dict[str, list[Pod]]) -> None:
    """Add a caveat to the pods of each pending group that Inqueue groups leave too little of a resource."""
    groups = translation.objects(volcano.VolcanoPodGroup)
    queue_of = {key: group.spec.queue or volcano_keys.DEFAULT_QUEUE for key, group in groups.items()}
    reserved: dict[str, Counter[str]] = defaultdict(Counter)
    for key, group in groups.items():
        if group.status.phase == "Inqueue":
            for scope in (_CLUSTER, queue_of[key]):
                reserved[scope].update(in_units(group.spec.min_resources))
    waiting = [key for key, group in groups.items() if group.status.phase == "Pending" and key in members]
    if not (reserved and waiting):
        return
    free = _free_amounts(
        translation, {pod.key: queue_of[key] for key in groups for pod in members.get(key, ())}
    )
    for key in waiting:
        scarce = (
            name
            for name, amount in in_units(groups[key].spec.min_resources).items()
            for scope in (_CLUSTER, queue_of[key])
            if name in free[scope] and 0 < amount <= free[scope][name] < amount + reserved[scope][name]
        )
        if name := next(scarce, None):
            text = (
                f"Volcano may not enqueue a PodGroup while those in phase Inqueue reserve its {name}; "
                "delete or shrink those that cannot start"
            )
            translation.caveat(text, members[key], verdict="placed")


def _free_amounts(translation: Translation, queue_by_pod: dict[str, str]) -> dict[str, Counter[str]]:
    """Return what running pods leave of each limited resource, in the cluster and in each queue."""
    free: dict[str, Counter[str]] = defaultdict(Counter)
    for node in translation.snapshot.nodes:
        free[_CLUSTER].update(in_units(node.status.allocatable))
    for queue in translation.objects(volcano.VolcanoQueue).values():
        free[queue.name].update(in_units(queue.spec.capability))
    for pod in translation.snapshot.pods:
        if pod.spec.node_name and not pod.is_terminal:
            for scope in {_CLUSTER, queue_by_pod.get(pod.key, _CLUSTER)}:
                free[scope].subtract(
                    {name: n for name, n in pod_requests(pod).items() if name in free[scope]}
                )
    return free
