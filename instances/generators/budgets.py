"""A full cluster with budgets on its running pods, and higher-priority pods that must preempt."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from .base_round import BaseRound, Manifest

_GUARD = 250


def protect(base: BaseRound, budgeted: float, allowed: float, guarded: float) -> None:
    """Give running apps PodDisruptionBudgets, and some of them a KEP-4664 guard.

    Each app that runs has a PodDisruptionBudget with probability `budgeted`; it keeps all of its pods but the
    share `allowed`, rounded down. With probability `guarded` its pods have a priority class that lets budgets
    be broken only for pods of a priority of 250 or more, which is the third level of waiting pods.
    """
    for app, running in sorted(Counter(pod["metadata"]["labels"]["app"] for pod in base.running).items()):
        selector = {"matchLabels": {"app": app}}
        if base.rng.random() < budgeted:
            min_available = running - int(running * allowed)
            base.others.append(
                {
                    "apiVersion": "policy/v1",
                    "kind": "PodDisruptionBudget",
                    "metadata": {"name": app, "namespace": "default"},
                    "spec": {"minAvailable": min_available, "selector": selector},
                }
            )
        if base.rng.random() < guarded:
            base.others.append(_guard(app))
            for pod in base.running:
                if pod["metadata"]["labels"]["app"] == app:
                    del pod["spec"]["priority"]
                    pod["spec"]["priorityClassName"] = f"guarded-{app}"


def _guard(app: str) -> Manifest:
    return {
        "apiVersion": "scheduling.k8s.io/v1",
        "kind": "PriorityClass",
        "metadata": {"name": f"guarded-{app}"},
        "value": 0,
        "allowDisruptionByPriorityGreaterThanOrEqual": _GUARD,
    }
