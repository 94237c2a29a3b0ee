"""List the reasons that come from job queues: quotas, lending limits and preemption policies.

A *reason* is one rule that may keep the `subject`, the pod or group in question, pending. Its `lift` removes
the rule from a snapshot (see `base`). A quota's `retained` amount is the part that it does not lend to
others: its nominal amount minus its lending limit, or 0 if it may lend everything.
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from ....framework.index.quota_charges import charges_by_nodes, is_charged
from ....framework.rules.queue_preemption import may_evict
from ....framework.rules.reclaiming import owners_of, reclaim_limits
from ....framework.state.state import State
from ....models.kubernetes.queueing import ALL_PRIORITIES, UNQUEUED
from ...edits import at, on_specs, set_to
from .base import Reason

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

    from ....framework.index.cluster import Cluster
    from ....framework.index.podinfo import PodInfo
    from ....models.quota_tree import Quota, QuotaUsage
    from ....models.snapshot import Snapshot
    from .base import Subject


def reasons(subject: Subject) -> Iterator[Reason]:
    """Yield the reasons of the subject's queues.

    These are the preemption policy, if it protects a pod of lower priority, and each limit on the path from
    the subject's quotas to the root of the quota tree.
    """
    yield from _preemption_policies(subject)
    yield from _reclaim_limits(subject)
    yield from _quota_limits(subject)


def _preemption_policies(subject: Subject) -> Iterator[Reason]:
    """Yield a reason if the queues keep the subject from preempting some pod of lower priority."""
    cluster = subject.cluster
    if not any(info.pod.spec.queueing for info in cluster.pods):
        return
    if any(_is_restricted(cluster, info) for info in subject.representatives):
        # A queue's policy lists the classes of victims that it may preempt. Lifting it allows them all.
        victim_classes = {(pod.spec.queueing or UNQUEUED).victim_class for pod in cluster.snapshot.pods}
        victim_classes.discard("")  # pods without a class need no permission
        policy = {"preempts": tuple(sorted(victim_classes)), "evicts_below": ALL_PRIORITIES}
        yield Reason(
            kind="limit",
            object="the preemption policy",
            field="preemption",
            text="limit: the queues do not let it preempt every pod of lower priority",
            lift=on_specs(subject.keys, "queueing", lambda old: (old or UNQUEUED).model_copy(update=policy)),
        )


def _reclaim_limits(subject: Subject) -> Iterator[Reason]:
    """Yield a reason if the subject may preempt in another queue, but only while that queue borrows."""
    cluster = subject.cluster
    victims = {
        cluster.pods[v].key
        for limit in reclaim_limits(cluster)
        for info in subject.representatives
        if limit.owner not in owners_of(cluster, info.index)
        for job in limit.jobs
        if may_evict(cluster, info.index, job.pods[0])
        for v in job.pods
    }
    if victims:
        yield Reason(
            kind="limit",
            object="the preemption policy",
            field="preemption.reclaimWithinCohort",
            text="limit: it may preempt in another queue only while that queue borrows",
            lift=on_specs(victims, "queueing", lambda old: old and old.model_copy(update={"contested": ()})),
        )


def _is_restricted(cluster: Cluster, info: PodInfo) -> bool:
    """Whether a pod may preempt, but the queues protect some running pod of lower priority from it."""
    lower = (v for v in cluster.bound if cluster.pods[v].priority < info.priority)
    return info.preempts and not all(may_evict(cluster, info.index, v) for v in lower)


def _quota_limits(subject: Subject) -> Iterator[Reason]:
    """Yield the limits of the quotas that the subject is charged to, and those of their ancestors."""
    cluster = subject.cluster
    quotas = State.initial(cluster).quotas if cluster.snapshot.quotas else None
    if quotas is None:
        return
    usage = quotas.usage
    charged_quotas = []
    for info in subject.representatives:
        if is_charged(cluster, info.index):
            for _nodes, amounts in charges_by_nodes(cluster, info.index):
                charged_quotas += [quota_name for quota_name, _amount in amounts]
    # These quotas and all their ancestors, each once.
    own_quotas = dict.fromkeys(quota_name for name in charged_quotas for quota_name in usage.path(name))
    yield from _lending_limits(usage, own_quotas.keys())
    for name in own_quotas:
        quota, used = usage.quotas[name], usage.usage[name]
        if quota.limit is not None:
            limit = f"{quota.text(quota.limit)} {_resource_name(quota)}"
            yield Reason(
                kind="quota",
                object=quota.owner,
                field=quota.field,
                text=f"quota of {limit}, with {quota.text(used)} in use",
                lift=at("quotas", at("limit", set_to(None), name=name)),
                facts={"resource": quota.resource, "limit": quota.limit, "used": used},
                source=quota.name,
            )


def _lending_limits(usage: QuotaUsage, own_quotas: Collection[str]) -> Iterator[Reason]:
    """Yield the lending limits that keep other queues' idle quota from the subject's `own_quotas`."""
    for name, quota in usage.quotas.items():
        idle = quota.retained - usage.usage[name]
        if idle <= 0 or name in own_quotas:
            continue
        is_in_same_tree = any(ancestor in own_quotas for ancestor in usage.path(name))
        if is_in_same_tree:
            lent = quota.nominal - quota.retained
            resource = _resource_name(quota)
            yield Reason(
                kind="quota",
                object=quota.owner,
                field=quota.field.replace("nominalQuota", "lendingLimit"),
                text=f"lending limit of {quota.text(lent)} {resource}, which keeps {quota.text(idle)} idle",
                lift=partial(_lending_all, name),
                facts={"resource": quota.resource, "limit": lent, "used": usage.usage[name]},
                source=quota.name,
            )


def _resource_name(quota: Quota) -> str:
    """Name a quota's resource, with its flavor if it has one: "cpu (spot)"."""
    return f"{quota.resource} ({quota.flavor})" if quota.flavor else quota.resource


def _lending_all(name: str, snapshot: Snapshot) -> Snapshot:
    """Return the snapshot with a quota's lending limit removed, and its ancestors raised accordingly.

    A parent's nominal amount includes what its children lend, and its limit is that plus what it may borrow.
    Both therefore rise by the amount that is newly lent.
    """
    quotas = {quota.name: quota for quota in snapshot.quotas}
    newly_lent = quotas[name].retained
    quotas[name] = replace(quotas[name], retained=0)
    parent_name = quotas[name].parent
    while parent_name:
        parent = quotas[parent_name]
        limit = None if parent.limit is None else parent.limit + newly_lent
        parent = replace(parent, limit=limit, nominal=parent.nominal + newly_lent)
        if parent.retained:
            # It already lends as much as its own lending limit allows, so nothing more reaches its ancestors.
            quotas[parent_name] = replace(parent, retained=parent.retained + newly_lent)
            break
        quotas[parent_name] = parent
        parent_name = parent.parent
    return replace(snapshot, quotas=tuple(quotas.values()))
