"""Translate Volcano's Queues into quotas, using the `capability` (the limit) at each level.

Volcano's default configuration never evicts, so its pods do not preempt. A pod's *charge* is the amount that
it uses of each quota. A *caveat* warns that an unmodelled rule could overturn a pod's outcome, "placed" or
"pending". `Translation` explains its other methods.

Source: volcano pkg/scheduler/plugins/{capacity,proportion}.
"""

from typing import Final

from ...models.kubernetes.queueing import NO_PRIORITY, UNQUEUED, Charge
from ...models.kubernetes.requests import in_units, pod_requests
from ...models.kubernetes.volcano import VolcanoQueue
from ...models.kubernetes.volcano_keys import DEFAULT_QUEUE
from ...models.quota_tree import Quota, QuotaUsage, quota_name
from .queued_jobs import QueuedJob, queue_parents
from .translation import Translation

_GPU_MEMORY: Final = "volcano.sh/gpu-memory"  # of the plugin gpushare, which preceded vGPU


def translate_queues(translation: Translation, jobs: list[QueuedJob]) -> None:
    """Add the quotas and charges of Volcano's groups."""
    queues = translation.objects(VolcanoQueue)
    parents = queue_parents(translation, queues, lambda item: item.spec.parent, "spec.parent")
    resources = sorted({name for item in queues.values() for name in item.spec.capability})
    translation.quotas += [
        Quota(
            owner=volcano_title(name),
            resource=resource,
            field=f"spec.capability[{resource}]",
            parent=quota_name(volcano_title(parents[name]), resource) if parents[name] else "",
            limit=_capability(item, resource),
        )
        for name, item in queues.items()
        for resource in resources
    ]
    lowest_running: dict[str, int] = {}  # by queue, the lowest priority of a running job
    for job in (job for job in jobs if job.running):
        lowest_running[job.queue] = min(job.priority, lowest_running.get(job.queue, job.priority))
    active_queues = {job.queue for job in jobs}
    guaranteed = {name for name, item in queues.items() if item.spec.guarantee.resource}
    for job in jobs:
        pending, queue = job.pending, queues.get(job.queue)
        translation.set_queueing(pending, evicts_below=NO_PRIORITY)
        if queue and resources:
            for pod in job.pods:
                requests = pod_requests(pod) | {"pods": 1}
                amounts = (
                    (quota_name(volcano_title(job.queue), resource), requests[resource])
                    for resource in resources
                    if requests.get(resource)
                )
                translation.set_queueing([pod], charges=((Charge(node_labels=(), amounts=tuple(amounts)),),))
        if queue and queue.status.state in ("Closed", "Closing"):
            translation.keep_pending(f"Queue {job.queue} is closed", pending)
        elif queue is None and job.queue != DEFAULT_QUEUE:
            translation.caveat(
                "not modelled: Volcano's quota, as the input lacks the Queue", pending, "placed"
            )
        if (active_queues | guaranteed) - {job.queue}:
            text = "not modelled: the shares of Volcano's queues by weight and guarantee"
            translation.caveat(text, pending, "placed")
        if lowest_running.keys() - {job.queue} or lowest_running.get(job.queue, job.priority) < job.priority:
            text = "not modelled: Volcano's actions preempt and reclaim, which are off by default"
            translation.caveat(text, pending, "pending")
        sharing = (pod for pod in pending if pod_requests(pod).get(_GPU_MEMORY))
        translation.caveat(f"not modelled: {_GPU_MEMORY} must fit on one card of a node", sharing, "placed")
    _warn_of_parent_limits(translation, jobs)


def _warn_of_parent_limits(translation: Translation, jobs: list[QueuedJob]) -> None:
    """Add a caveat to the jobs that a parent's capability may hold back. By default it is ignored."""
    demand = QuotaUsage(translation.quotas)
    names: dict[QueuedJob, set[str]] = {}
    for job in jobs:
        for pod in map(translation.current, job.pods):
            for [charge] in (pod.spec.queueing or UNQUEUED).charges:
                demand.charge(charge.amounts)
                names.setdefault(job, set()).update(name for name, _ in charge.amounts)
    for job, own in names.items():
        if any(free < 0 and quota != name for name in own for quota, free in demand.headrooms(name)):
            text = "a parent Queue's capability applies only with Volcano's plugin capacity and its hierarchy"
            translation.caveat(text, job.pending, "pending")


def _capability(queue: VolcanoQueue, resource: str) -> int | None:
    """Return a queue's limit; for cpu and memory, Volcano takes 0 as no limit."""
    limit = in_units(queue.spec.capability).get(resource)
    return None if limit == 0 and resource in ("cpu", "memory") else limit


def volcano_title(name: str) -> str:
    """Return the `owner` of a Queue's quotas. It names Volcano, because KAI also has a kind Queue."""
    return f"Volcano Queue {name}"
