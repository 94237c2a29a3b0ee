"""Update the status of PodDisruptionBudgets after a cluster change.

A budget keeps its status if its pod and workload counts are unchanged, or if the status was set by hand.
Others are recomputed as the disruption controller does.
"""

from __future__ import annotations

from collections.abc import Container, Iterable
from dataclasses import replace

from ..kubernetes.budgets import fill_status
from ..kubernetes.label_index import LabelIndex
from ..kubernetes.pod import Pod
from ..kubernetes.policy import PodDisruptionBudget, PodDisruptionBudgetStatus
from ..snapshot import Snapshot
from .owners import Owners, with_status, workloads_in


def with_recounted_budgets(before: Snapshot, after: Snapshot) -> Snapshot:
    """Return the later snapshot, with the budgets affected by the change recomputed."""
    if _same_budget_inputs(before, after):
        return after
    old_budgets = {budget.key: budget for budget in before.pod_disruption_budgets}
    old_statuses = {budget.key: budget.status for budget in _recomputed(before)}
    budgets = []
    for budget, recomputed in zip(after.pod_disruption_budgets, _recomputed(after), strict=True):
        old = old_budgets.get(budget.key)
        if old is None:
            budgets.append(recomputed)
            continue
        set_by_hand = budget.status != old.status
        counts_changed = recomputed.status != old_statuses[budget.key]
        may_sync_again = (
            old.status.sync_failure
            and budget.spec != old.spec
            and (isinstance(budget.spec.min_available, int) or budget.spec.selector != old.spec.selector)
        )
        budgets.append(recomputed if (counts_changed or may_sync_again) and not set_by_hand else budget)
    return replace(after, pod_disruption_budgets=tuple(budgets))


def with_disruptions_allowed(keys: Container[str | None], allowed: int, snapshot: Snapshot) -> Snapshot:
    """Return a snapshot in which some PDBs allow a given number of disruptions."""
    budgets = (
        with_status(budget, disruptions_allowed=allowed) if budget.key in keys else budget
        for budget in snapshot.pod_disruption_budgets
    )
    return replace(snapshot, pod_disruption_budgets=tuple(budgets))


def _same_budget_inputs(before: Snapshot, after: Snapshot) -> bool:
    """Whether a budget's inputs are unchanged: its pods, their workloads and its own spec."""
    return (
        workloads_in(before) == workloads_in(after)
        and before.custom_resources == after.custom_resources
        and len(before.pods) <= len(after.pods)
        and all(
            one is other or _counts_equally(one, other)
            for one, other in zip(before.pods, after.pods, strict=False)
        )
        and not _selects_any(after.pod_disruption_budgets, after.pods[len(before.pods) :])
        and [(item.key, item.spec) for item in before.pod_disruption_budgets]
        == [(item.key, item.spec) for item in after.pod_disruption_budgets]
    )


def _selects_any(budgets: Iterable[PodDisruptionBudget], pods: Iterable[Pod]) -> bool:
    """Whether a budget selects one of some pods, such as the DaemonSet pods of new nodes."""
    index = LabelIndex([(pod.namespace, pod.metadata.labels) for pod in pods])
    return any(
        index.select((budget.namespace,), selector.compiled)
        for budget in budgets
        if (selector := budget.spec.selector) is not None
    )


def _counts_equally(one: Pod, other: Pod) -> bool:
    """Whether two versions of a pod count equally for PDBs; their requests are irrelevant."""
    return one is other or (
        one.metadata == other.metadata
        and one.status == other.status
        and one.spec.node_name == other.spec.node_name
    )


def _recomputed(snapshot: Snapshot) -> tuple[PodDisruptionBudget, ...]:
    """Return a snapshot's PDBs with their status computed from its pods."""
    without_status = [
        budget.model_copy(
            update={"status": PodDisruptionBudgetStatus(disrupted_pods=budget.status.disrupted_pods)}
        )
        for budget in snapshot.pod_disruption_budgets
    ]
    return fill_status(without_status, snapshot.pods, Owners(snapshot), snapshot.now)
