"""Identify the *deferred* pods of a plan, which applying it has to leave pending.

The plan places them, but only Kueue or Volcano can create them or remove their scheduling gates.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...models.notes import first_few
from ...models.plan_model import VerdictCondition

if TYPE_CHECKING:
    from collections.abc import Collection

    from ...models.kubernetes.pod import Pod
    from ...models.plan import Plan
    from ...models.snapshot import Snapshot


def deferred_pods(plan: Plan) -> set[str]:
    """Return the pods that applying a plan leaves pending."""
    pods = plan.objects.pods if plan.objects else ()
    return {pod.pod for pod in pods if pod.needs_admission}.intersection(plan.placed())


def deferral(pods: Collection[str]) -> str:
    """Describe the handling of deferred pods."""
    return f"leave {first_few(sorted(pods))} pending until Kueue or Volcano admits the job, if quota allows"


def admission_conditions(plan: Plan) -> tuple[VerdictCondition, ...]:
    """Return a condition if pods are evicted for a deferred pod, since its queue may never admit it."""
    preemptors = deferred_pods(plan).intersection(eviction.preemptor for eviction in plan.evictions)
    cause = "pods are evicted for a job that Kueue or Volcano has yet to admit"
    return (VerdictCondition(cause=cause, pods=tuple(sorted(preemptors))),) if preemptors else ()


def with_dependants_deferred(plan: Plan, snapshot: Snapshot) -> Plan:
    """Also defer the pods whose group, affinity or spread may rely on a deferred pod.

    A direct binding skips the filters, so nothing else would stop those pods from being bound too early.
    """
    deferred = deferred_pods(plan)
    if plan.objects is None or not deferred:
        return plan
    by_key = {pod.key: pod for pod in snapshot.pods}
    placed = [by_key[key] for key in plan.placed()]
    added = [by_key[key] for key in deferred]
    while added:
        added = [pod for pod in placed if pod.key not in deferred and _may_rely_on(pod, added)]
        deferred.update(pod.key for pod in added)
    pods = tuple(
        pod.model_copy(update={"needs_admission": True}) if pod.pod in deferred else pod
        for pod in plan.objects.pods
    )
    return plan.model_copy(update={"objects": plan.objects.model_copy(update={"pods": pods})})


def _may_rely_on(pod: Pod, others: Collection[Pod]) -> bool:
    """Whether a pod shares a group with one of `others`, or selects one by affinity or hard spread."""
    spec = pod.spec
    group = pod.namespace, spec.scheduling_group
    if spec.scheduling_group and any((p.namespace, p.spec.scheduling_group) == group for p in others):
        return True
    selectors = [item.label_selector for item in spec.topology_spread_constraints if item.is_hard]
    if spec.affinity and spec.affinity.pod_affinity:
        selectors += [term.label_selector for term in spec.affinity.pod_affinity.required]
    return any(s.matches(other.metadata.labels) for s in selectors if s is not None for other in others)
