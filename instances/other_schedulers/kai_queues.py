"""Translate KAI's Queues: their limits, the quota for non-preemptible groups, and in-queue preemption.

A Queue has two quotas for each resource: `limit` for all its groups, and `quota` for the non-preemptible
ones. A pod's *charge* is the amount that it uses of each. A *card* is one physical GPU.

A *caveat* warns that an unmodelled rule could overturn a pod's outcome, "placed" or "pending". `Translation`
explains its other methods.

Source: KAI-Scheduler pkg/scheduler/plugins/proportion/capacity_policy and pkg/scheduler/actions/preempt.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from fractions import Fraction
from math import ceil
from typing import Final

from ...models.kubernetes.gpu_sharing import SHARE_CLAIM
from ...models.kubernetes.kai import KaiQueue
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.queueing import NO_PRIORITY, Charge
from ...models.kubernetes.requests import pod_requests
from ...models.pending import first_names
from ...models.quota_tree import Quota, QuotaUsage, quota_name
from .gpu_cards import cards_of
from .gpu_demands import Share, kai_fraction
from .queued_jobs import QueuedJob, allow_preemption, queue_parents
from .translation import Translation

UNITS: Final = {"cpu": 1, "memory": 10**6, "gpu": 1000}
"""The factor from a Queue's fields to quota amounts. GPUs are counted in thousandths."""
_GUARANTEED: Final = "non-preemptible"
"""The flavor name of a queue's second quota, which only non-preemptible groups are charged to."""
_MIG: Final = re.compile(r"nvidia\.com/mig-([0-9]{1,9})g\.[0-9]+gb")
_UNKNOWN_CARD_MEMORY: Final = 100  # MiB, which KAI assumes for a card without a memory label


@dataclass(eq=False)
class KaiJob(QueuedJob):
    """A PodGroup in a queue. `spare` has running pods above its minimum, which are preempted first.

    It `is_elastic` if it could lose those, or whole subgroups, and keep running.
    """

    preemptible: bool = True
    spare: Sequence[Pod] = ()
    is_elastic: bool = False
    may_preempt: bool = True


def translate_queues(translation: Translation, jobs: list[KaiJob]) -> None:
    """Add the quotas, charges and preemption rights of KAI's groups."""
    queues = translation.objects(KaiQueue)
    parents = queue_parents(translation, queues, lambda item: item.spec.parent_queue, "spec.parentQueue")
    translation.quotas += [quota for item in queues.values() for quota in _quotas(item, parents[item.name])]
    card_sizes = _card_sizes(translation) if queues else set()
    card_memory = min(card_sizes, default=_UNKNOWN_CARD_MEMORY)
    leaves = _leaves_by_ancestor(parents)
    for job in jobs:
        translation.set_queueing(job.pending, evicts_below=NO_PRIORITY)  # no preemption by kube-scheduler
        translation.set_priority(job.pending, job.priority)
        if job.queue in queues:
            for pod in job.pods:
                amounts = _amounts(job, pod, kai_fraction(translation, pod), card_memory)
                translation.set_queueing([pod], charges=((Charge(node_labels=(), amounts=amounts),),))
            if below := leaves.get(job.queue):
                reason = f"Queue {job.queue} is a parent, and KAI schedules only in leaf queues; use a leaf"
                translation.keep_pending(f"{reason}: {first_names(below)}", job.pending)
        elif queues and job.queue:
            translation.keep_pending(f"Queue {job.queue} does not exist", job.pending)
        else:
            translation.caveat("not modelled: KAI's quota, as the input lacks the Queue", job.pending)
    _warn_of_gpu_quotas(translation, jobs, len(card_sizes))
    _add_preemption(translation, jobs, queues)


def _leaves_by_ancestor(parents: Mapping[str, str]) -> dict[str, list[str]]:
    """Return the leaves below each parent queue, whose own jobs KAI skips (actions/utils/input_jobs.go)."""
    leaves: dict[str, list[str]] = {}
    for leaf in sorted(parents.keys() - parents.values()):
        ancestor = leaf
        while ancestor := parents[ancestor]:
            leaves.setdefault(ancestor, []).append(leaf)
    return leaves


def _card_sizes(translation: Translation) -> set[int]:
    """Return the MiB of the nodes' cards, by which a request for GPU memory becomes a fraction of a GPU."""
    nodes = (cards_of(node, translation.snapshot.name) for node in translation.snapshot.nodes)
    return {cards[0].memory for _, cards in nodes if cards and cards[0].memory}


def _add_preemption(translation: Translation, jobs: list[KaiJob], queues: Mapping[str, KaiQueue]) -> None:
    """Let pending jobs preempt the preemptible jobs of lower priority in their own queue."""
    equivalent: dict[tuple[str, int], list[KaiJob]] = {}  # pending jobs by queue and priority
    victims: dict[str, list[QueuedJob]] = {}  # by queue
    elastic = set()  # the queues in which KAI may choose other pods of some victim
    for job in jobs:
        if job.pending and job.may_preempt:
            equivalent.setdefault((job.queue, job.priority), []).append(job)
        if job.preemptible and job.running:
            victim: QueuedJob = job
            if job.spare:
                victim = QueuedJob(job.queue, job.priority, list(job.spare))
            if job.is_elastic:
                elastic.add(job.queue)
            victims.setdefault(job.queue, []).append(victim)
    preemption_rules = [
        (preemptors, [victim for victim in victims.get(queue, ()) if victim.priority < priority])
        for (queue, priority), preemptors in equivalent.items()
    ]
    allow_preemption(translation, "KAI", preemption_rules)
    for preemptors, possible_victims in preemption_rules:
        queue = preemptors[0].queue
        pods = [pod for job in preemptors for pod in job.pending]
        if victims.keys() - {queue}:
            translation.caveat("not modelled: KAI's reclaiming from other queues", pods, "preemption")
        # It moves preemptible pods of any priority, if that lets a preemptible group start.
        movable = [job.pods[0] for job in victims.get(queue, ()) if job.priority >= preemptors[0].priority]
        for job in preemptors if len(translation.snapshot.nodes) > 1 else ():
            own = {pod.key for pod in job.pods}
            if job.preemptible and any(pod.key not in own for pod in movable):
                text = "not modelled: KAI's consolidation, which moves running pods"
                translation.caveat(text, job.pending, "preemption")
        if possible_victims and queue in elastic:
            translation.caveat(
                "not modelled: KAI's preemption of a whole elastic gang, or of other pods of it",
                pods,
                "preemption",
            )
        if possible_victims and _min_runtime(queue, queues) not in ("", "0s"):
            translation.caveat("not modelled: KAI's minimum run times", pods, "placed")


def _min_runtime(name: str, queues: Mapping[str, KaiQueue]) -> str:
    """Return a Queue's `preemptMinRuntime`, which it inherits from the nearest ancestor that has one."""
    while name in queues and not queues[name].spec.preempt_min_runtime:
        name = queues[name].spec.parent_queue
    return queues[name].spec.preempt_min_runtime if name in queues else ""


def _warn_of_gpu_quotas(translation: Translation, jobs: list[KaiJob], n_card_sizes: int) -> None:
    """Add a caveat to the groups under a limit on GPUs towards which some pod counts only approximately."""
    usage = QuotaUsage(translation.quotas)
    limits = {
        job: {
            name
            for flavor in (("",) if job.preemptible else ("", _GUARANTEED))
            for name, _ in usage.headrooms(quota_name(f"Queue {job.queue}", "gpu", flavor))
        }
        for job in jobs
    }

    def requests_gpu_memory(pod: Pod) -> bool:
        return n_card_sizes > 1 and bool((share := kai_fraction(translation, pod)) and share.memory)

    def has_claim(pod: Pod) -> bool:
        return any(entry.name != SHARE_CLAIM for entry in pod.spec.resource_claims)

    def uses_gpus(pod: Pod) -> bool:
        return bool(has_claim(pod) or _whole_gpus(pod) or kai_fraction(translation, pod))

    for text, is_inexact in (
        (
            "approximated: KAI's quota counts GPU memory as a fraction of the smallest card",
            requests_gpu_memory,
        ),
        ("not modelled: KAI's quota for GPUs in ResourceClaims", has_claim),
    ):
        inexact = set[str]().union(*(limits[job] for job in jobs if any(map(is_inexact, job.pods))))
        pods = (pod for job in jobs if limits[job] & inexact for pod in job.pending)
        translation.caveat(text, filter(uses_gpus, pods))


def _whole_gpus(pod: Pod) -> int:
    """Return the GPUs in a pod's requests. A MIG instance counts as one for each of its compute slices."""
    requests = pod_requests(pod)
    slices = (int(match[1]) * n for name, n in requests.items() if (match := _MIG.fullmatch(name)))
    return requests.get("nvidia.com/gpu", 0) + requests.get("amd.com/gpu", 0) + sum(slices)


def _quotas(queue: KaiQueue, parent: str) -> Iterator[Quota]:
    """Yield a Queue's two quotas for each resource. A negative value means no limit."""
    for resource, unit in UNITS.items():
        settings = getattr(queue.spec.resources, resource)
        for flavor, field in (("", "limit"), (_GUARANTEED, "quota")):
            value = Fraction(str(getattr(settings, field)))
            yield Quota(
                owner=f"Queue {queue.name}",
                resource=resource,
                flavor=flavor,
                field=f"spec.resources.{resource}.{field}",
                parent=quota_name(f"Queue {parent}", resource, flavor) if parent else "",
                limit=None if value < 0 else int(value * unit),
                scale=unit if resource == "gpu" else 1,
            )


def _amounts(job: KaiJob, pod: Pod, share: Share | None, card_memory: int) -> tuple[tuple[str, int], ...]:
    """Return the quotas that a pod is charged to, with the amounts."""
    requests = pod_requests(pod)
    requests["gpu"] = _whole_gpus(pod) * UNITS["gpu"]
    if share:
        fraction = Fraction(share.memory, card_memory) if share.memory else share.fraction
        requests["gpu"] = ceil(share.cards * fraction * UNITS["gpu"])
    return tuple(
        (quota_name(f"Queue {job.queue}", resource, flavor), requests[resource])
        for flavor in (("",) if job.preemptible else ("", _GUARANTEED))
        for resource in UNITS
        if requests.get(resource)
    )
