"""List the reasons that come from job queues: quotas, lending limits and preemption policies.

A *reason* is one rule that may keep the `subject`, the pod or group in question, pending. Its `lift` removes
the rule from a snapshot (see `base`). A quota's `retained` amount is the part that it does not lend to
others.
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from .....framework.index.quota_charges import charges_by_nodes, is_charged
from .....framework.rules.queue_preemption import may_evict
from .....framework.state.state import State
from .....models.kubernetes.queueing import ALL_PRIORITIES, UNQUEUED
from .base import Reason, on_specs

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

    from .....models.kubernetes.pod import PodSpec
    from .....models.quota_tree import QuotaUsage
    from .....models.snapshot import Snapshot
    from .base import Subject


def reasons(subject: Subject) -> Iterator[Reason]:
    """Yield the reasons of the subject's queues.

    These are the preemption policy, if it protects a pod of lower priority, and each limit on the path from
    the subject's quotas to the root of the quota tree.
    """
    yield from _preemption_policies(subject)
    yield from _quota_limits(subject)


def _preemption_policies(subject: Subject) -> Iterator[Reason]:
    """Yield a reason if the queues keep the subject from preempting some pod of lower priority."""
    cluster = subject.cluster
    if not any(info.pod.spec.queueing for info in cluster.pods):
        return
    for info in subject.representatives:
        lower = (v for v in cluster.bound if cluster.pods[v].priority < info.priority)
        if info.preempts and not all(may_evict(cluster, info.index, v) for v in lower):
            # A queue's policy lists the classes of victims that it may preempt. Lifting it allows them all.
            classes = {(pod.spec.queueing or UNQUEUED).victim_class for pod in cluster.snapshot.pods}
            classes.discard("")
            yield Reason(
                kind="limit",
                object="the preemption policy",
                field="preemption",
                text="limit: the queues do not let it preempt every pod of lower priority",
                lift=on_specs(subject.keys, partial(_preempting, tuple(sorted(classes)))),
            )


def _quota_limits(subject: Subject) -> Iterator[Reason]:
    """Yield the limits of the quotas that the subject is charged to, and those of their ancestors."""
    cluster = subject.cluster
    quotas = State.initial(cluster).quotas if cluster.snapshot.quotas else None
    if quotas is None:
        return
    usage = quotas.usage
    charged = (info.index for info in subject.representatives if is_charged(cluster, info.index))
    leaves = (name for i in charged for _, amounts in charges_by_nodes(cluster, i) for name, _ in amounts)
    ancestors = dict.fromkeys(quota_name for leaf in leaves for quota_name in usage.path(leaf))
    yield from _lending_limits(usage, ancestors.keys())
    for name in ancestors:
        quota, used = usage.quotas[name], usage.usage[name]
        if quota.limit is not None:
            limit = f"{quota.text(quota.limit)} {quota.resource}" + (quota.flavor and f" ({quota.flavor})")
            yield Reason(
                kind="quota",
                object=quota.owner,
                field=quota.field,
                text=f"quota of {limit}, with {quota.text(used)} in use",
                lift=partial(_unlimited, name),
                facts={"resource": quota.resource, "limit": quota.limit, "used": used},
            )


def _lending_limits(usage: QuotaUsage, ancestors: Collection[str]) -> Iterator[Reason]:
    """Yield the lending limits that keep other queues' idle quota from the quotas in `ancestors`."""
    for name, quota in usage.quotas.items():
        idle = quota.retained - usage.usage[name]
        if (
            idle > 0
            and name not in ancestors
            and any(quota_name in ancestors for quota_name in usage.path(name))
        ):
            lent = quota.nominal - quota.retained
            resource = quota.resource + (quota.flavor and f" ({quota.flavor})")
            yield Reason(
                kind="quota",
                object=quota.owner,
                field=quota.field.replace("nominalQuota", "lendingLimit"),
                text=f"lending limit of {quota.text(lent)} {resource}, which keeps {quota.text(idle)} idle",
                lift=partial(_lending_all, name),
                facts={"resource": quota.resource, "limit": lent, "used": usage.usage[name]},
            )


def _lending_all(name: str, snapshot: Snapshot) -> Snapshot:
    """Return the snapshot with a quota's lending limit removed, and its ancestors raised accordingly."""
    quotas = {quota.name: quota for quota in snapshot.quotas}
    amount = quotas[name].retained
    quotas[name] = replace(quotas[name], retained=0)
    # Pass the amount up the tree, until an ancestor with a lending limit of its own retains it.
    while amount and (name := quotas[name].parent):
        quota = quotas[name]
        retained = amount if quota.retained else 0
        limit = None if quota.limit is None else quota.limit + amount
        quotas[name] = replace(
            quota, limit=limit, nominal=quota.nominal + amount, retained=quota.retained + retained
        )
        amount -= retained
    return replace(snapshot, quotas=tuple(quotas.values()))


def _preempting(classes: tuple[str, ...], spec: PodSpec) -> dict[str, object]:
    """Return the spec fields that let a pod preempt victims of the given classes."""
    policy = {"preempts": classes, "evicts_below": ALL_PRIORITIES}
    return {"queueing": (spec.queueing or UNQUEUED).model_copy(update=policy)}


def _unlimited(name: str, snapshot: Snapshot) -> Snapshot:
    quotas = (replace(quota, limit=None) if quota.name == name else quota for quota in snapshot.quotas)
    return replace(snapshot, quotas=tuple(quotas))
