"""Remedies for a budget that allows no disruption: the smallest sufficient change of each field.

Each is tried with the disruption controller's arithmetic (`models.kubernetes.budgets`).
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ....models.kubernetes.budgets import Scales, fill_status
from ....models.kubernetes.policy import PodDisruptionBudgetStatus
from ....models.results.drain import Remedy

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ....models.kubernetes.policy import PodDisruptionBudget
    from ....models.snapshot import Snapshot


def remedies(snapshot: Snapshot, budget: PodDisruptionBudget) -> tuple[Remedy, ...]:
    """Return single changes after which a budget allows one disruption, if any exist."""
    scales = Scales(
        deployments=snapshot.deployments,
        replica_sets=snapshot.replica_sets,
        stateful_sets=snapshot.stateful_sets,
        replication_controllers=snapshot.replication_controllers,
    )
    pods = [pod for pod in snapshot.pods if pod.namespace == budget.namespace]

    def status_with(**spec: object) -> PodDisruptionBudgetStatus:
        changed = budget.model_copy(
            update={
                "spec": budget.spec.model_copy(update=spec),
                "status": PodDisruptionBudgetStatus(disrupted_pods=budget.status.disrupted_pods),
            }
        )
        return fill_status([changed], pods, scales, snapshot.now)[0].status

    effective = []
    for remedy in _candidates(budget, status_with()):
        changed = (
            status_with(max_unavailable=remedy.value, min_available=None)
            if remedy.field == "maxUnavailable"
            else status_with(min_available=remedy.value, max_unavailable=None)
            if remedy.field == "minAvailable"
            else None
        )
        if changed is None or changed.disruptions_allowed:
            effective.append(remedy)
    return tuple(effective)


def _candidates(budget: PodDisruptionBudget, status: PodDisruptionBudgetStatus) -> Iterator[Remedy]:
    healthy, expected, desired = status.current_healthy, status.expected_pods, status.desired_healthy
    shortfall = desired + 1 - healthy
    if shortfall <= 0:
        return  # the pods allow a disruption, so the status is stale
    if shortfall <= expected - healthy:
        description = f"{_pods(shortfall)} healthy again"
        yield Remedy(field="healthy", value=shortfall, words=description)
    if budget.spec.max_unavailable is not None:
        value = expected - healthy + 1
        yield Remedy(field="maxUnavailable", value=value, words=f"maxUnavailable {value}")
    elif budget.spec.min_available is not None and healthy:
        yield Remedy(field="minAvailable", value=healthy - 1, words=f"minAvailable {healthy - 1}")
        if isinstance(budget.spec.min_available, int) and healthy == expected and shortfall > 0:
            value = expected + shortfall
            yield Remedy(field="replicas", value=value, words=f"{value} replicas")


def _pods(number: int) -> str:
    return "1 pod" if number == 1 else f"{number} pods"
