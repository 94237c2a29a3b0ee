"""List the reasons that prevent a pod from preempting others.

These are preemptionPolicy, PodDisruptionBudgets, terminating pods, the limits on evictions, and *guards*. A
pod's guard is the priority that a preemptor needs to evict it in violation of a PodDisruptionBudget.

A *reason* is one rule that may keep the `subject`, the pod or group in question, pending. Its `lift` removes
the rule from a snapshot (see `base`).
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any

from .....framework.rules.budgets import budgets, charged_budgets
from .....framework.rules.preemptor_priority import min_preemptor_priority
from .....models.kubernetes.annotations import NON_PREEMPTIBLE
from .base import Reason, listed, on_pods, on_specs

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from .....framework.index.podinfo import PodInfo
    from .....models.kubernetes.pod import Pod
    from .....models.snapshot import Snapshot
    from .base import Subject

GUARD = "allowDisruptionByPriorityGreaterThanOrEqual"


def reasons(subject: Subject) -> Iterator[Reason]:
    """Yield the rules about evictions that apply to the pods."""
    yield from _preemption_policies(subject)
    yield from _guards(subject)
    yield from _terminating(subject)
    yield from _limits(subject)
    if any(NON_PREEMPTIBLE in pod.metadata.annotations for pod in subject.cluster.snapshot.pods):
        text = "limit: no eviction of pods that Volcano or KAI treats as non-preemptible"
        yield Reason(
            kind="limit", object="non-preemptible pods", field="preemptibility", text=text, lift=_preemptible
        )


def _preemptible(snapshot: Snapshot) -> Snapshot:
    pods = list(snapshot.pods)
    for k, pod in enumerate(pods):
        annotations = dict(pod.metadata.annotations)
        if annotations.pop(NON_PREEMPTIBLE, None):
            pods[k] = pod.model_copy(
                update={"metadata": pod.metadata.model_copy(update={"annotations": annotations})}
            )
    return replace(snapshot, pods=tuple(pods))


def _limits(subject: Subject) -> Iterator[Reason]:
    """Yield each limit that the round was given."""
    limits = subject.cluster.snapshot.limits
    # For each limit: its command-line option, its description, and the field value that removes it.
    active_limits: list[tuple[str, str, dict[str, Any]]] = []
    if limits.evictions is not None:
        active_limits.append(
            ("--max-evictions", f"at most {limits.evictions} evictions", {"evictions": None})
        )
    if limits.violations is not None:
        description = f"at most {limits.violations} PodDisruptionBudget violations"
        active_limits.append(("--max-violations", description, {"violations": None}))
    if limits.never:
        description = f"no eviction of {listed([str(pods) for pods in limits.never])}"
        active_limits.append(("--never-evict", description, {"never": ()}))
    for option, description, cleared in active_limits:
        yield Reason(
            kind="limit",
            object="the limits on evictions",
            field=option,
            text=f"limit: {description}",
            lift=partial(_without_limit, cleared),
        )


def _without_limit(cleared: Mapping[str, Any], snapshot: Snapshot) -> Snapshot:
    return replace(snapshot, limits=replace(snapshot.limits, **cleared))


def _preemption_policies(subject: Subject) -> Iterator[Reason]:
    cluster = subject.cluster
    lowest = min((min_preemptor_priority(cluster, v) for v in cluster.bound), default=None)
    for info in subject.representatives:
        policy = info.pod.spec.preemption_policy
        if policy == "Never" and lowest is not None and lowest <= info.priority:
            yield Reason(
                kind="preemptionPolicy",
                object=f"Pod {info.key}",
                field="spec.preemptionPolicy",
                text="preemptionPolicy Never: it may evict no pod",
                lift=on_specs(subject.keys_of_class(info), lambda spec: {"preemption_policy": None}),
            )


def _guards(subject: Subject) -> Iterator[Reason]:
    """Yield a reason for each guard value among the running pods that have a PDB, and one for each such PDB.

    A PDB of unguarded pods is not listed, because every preemptor has the priority to violate it.
    """
    cluster = subject.cluster
    guarded: dict[int, list[PodInfo]] = {}
    for v in cluster.bound:
        info = cluster.pods[v]
        if info.min_priority_to_violate_pdb is not None and not info.terminating:
            guarded.setdefault(info.min_priority_to_violate_pdb, []).append(info)
    covered: set[int] = set()
    for guard, pods in sorted(guarded.items()):
        charged = {info.index: charged_budgets(cluster, info.index) for info in pods}
        protected = [info for info in pods if charged[info.index]]
        if not protected:
            continue
        covered |= {b for indices in charged.values() for b in indices}
        keys = [info.key for info in protected]
        yield Reason(
            kind="guard",
            object=f"Pod {listed(keys)}",
            field=f"spec.{GUARD}",
            text=f"guard: only priority {guard} or higher may evict {'it' if len(keys) == 1 else 'them'} "
            "beyond a budget",
            lift=on_pods(frozenset(keys), _unguarded),
            facts={"guard": guard, "pods": keys},
        )
    for number in sorted(covered):
        budget = budgets(cluster)[number]
        plural = "" if budget.allowed == 1 else "s"
        yield Reason(
            kind="budget",
            object=f"PodDisruptionBudget {budget.key}",
            field="status.disruptionsAllowed",
            text=f"disruption budget with {budget.allowed} disruption{plural} allowed",
            lift=partial(_without_budget, budget.key),
            facts={"allowed": budget.allowed},
        )


def _unguarded(pod: Pod) -> Pod:
    changed = {"allow_disruption_by_priority_greater_than_or_equal": None}
    return pod.model_copy(update={"spec": pod.spec.model_copy(update=changed)})


def _without_budget(key: str, snapshot: Snapshot) -> Snapshot:
    remaining = tuple(item for item in snapshot.pod_disruption_budgets if item.key != key)
    return replace(snapshot, pod_disruption_budgets=remaining)


def _terminating(subject: Subject) -> Iterator[Reason]:
    cluster = subject.cluster
    keys = [cluster.pods[v].key for v in cluster.bound if cluster.pods[v].terminating]
    if keys:
        terminating = frozenset(keys)
        yield Reason(
            kind="terminating",
            object=f"Pod {listed(keys)}",
            field="metadata.deletionTimestamp",
            text="resources held by terminating pods",
            lift=partial(_without_pods, terminating),
            facts={"pods": keys},
        )


def _without_pods(keys: frozenset[str], snapshot: Snapshot) -> Snapshot:
    return replace(snapshot, pods=tuple(pod for pod in snapshot.pods if pod.key not in keys))
