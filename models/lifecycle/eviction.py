"""Decide, as the Eviction API does, whether PodDisruptionBudgets allow a pod's eviction.

The taint eviction controller ignores them, and deletes a pod once its toleration ends.

Source: kubernetes pkg/registry/core/pod/storage/eviction.go, pkg/controller/tainteviction.
"""

from __future__ import annotations

from datetime import datetime
from typing import Final

from ..kubernetes.budgets import is_healthy
from ..kubernetes.meta import Condition
from ..kubernetes.node import Node, Taint
from ..kubernetes.pod import Pod
from ..kubernetes.policy import PodDisruptionBudget
from .daemons import belongs_to_node
from .owners import with_spec, with_status

UNREACHABLE: Final = "node.kubernetes.io/unreachable"
UNREACHABLE_TAINTS: Final = (
    Taint(key=UNREACHABLE, effect="NoSchedule"),
    Taint(key=UNREACHABLE, effect="NoExecute"),
)


def ignores_budgets(pod: Pod) -> bool:
    """Whether the API evicts a pod without looking at any PodDisruptionBudget."""
    return pod.is_terminal or pod.is_terminating or pod.status.phase == "Pending" or not pod.spec.node_name


def needs_disruption(pod: Pod, budget: PodDisruptionBudget, now: datetime, gained: int = 0) -> bool:
    """Whether evicting a pod consumes one of a PDB's allowed disruptions.

    `gained` is the number of healthy pods that the PDB has gained since its status was computed.
    """
    status = budget.status
    if ignores_budgets(pod) or pod.name in status.disrupted_pods:
        return False
    if is_healthy(pod, status.disrupted_pods, now):
        return True
    # An unhealthy pod is evicted without using up a disruption if the policy says so or the budget is met.
    always_allowed = budget.spec.unhealthy_pod_eviction_policy == "AlwaysAllow"
    budget_is_met = status.desired_healthy > 0 and status.current_healthy + gained >= status.desired_healthy
    return not (always_allowed or budget_is_met)


def disruptions_allowed(budget: PodDisruptionBudget, gained: int = 0) -> int:
    """Return a PDB's allowed disruptions, if it has `gained` more healthy pods than its status counts."""
    status = budget.status
    has_counts = status.expected_pods or status.desired_healthy
    if not has_counts:  # a gain might only fill a deficit that is unknown, so ignore gains but keep losses
        gained = min(gained, 0)
    surplus = status.disruptions_allowed or 0
    if surplus == 0:  # the status never goes below 0, but its counts may show a deficit of healthy pods
        surplus = min(status.current_healthy - status.desired_healthy, 0)
    return max(surplus + gained, 0)


def seconds_on_unreachable_node(pod: Pod, default: float = 300) -> float | None:
    """Return how long a pod stays on an unreachable node; None if there is no limit.

    Only the first matching toleration counts. Admission adds `default` unless one has the key and effect.
    """
    if belongs_to_node(pod):
        return None
    named = [t for t in pod.spec.tolerations if t.key in ("", UNREACHABLE) and t.effect in ("", "NoExecute")]
    for toleration in named:
        if not toleration.value:  # the taint has none
            return None if toleration.toleration_seconds is None else max(toleration.toleration_seconds, 0)
    return 0 if named else default


def with_reachability(node: Node, *, reachable: bool) -> Node:
    """Return a node with the taints and the condition that the node controller then gives it."""
    taints = tuple(taint for taint in node.spec.taints if taint.key != UNREACHABLE)
    status, reason = ("True", "KubeletReady") if reachable else ("Unknown", "NodeStatusUnknown")
    others = (condition for condition in node.status.conditions if condition.type != "Ready")
    node = with_status(node, conditions=(*others, Condition(type="Ready", status=status, reason=reason)))
    return with_spec(node, taints=taints if reachable else (*taints, *UNREACHABLE_TAINTS))
