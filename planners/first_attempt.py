"""Simulate the first scheduling attempt of the pods that `--expand` creates.

A topology spread constraint with `fallbackCriteria` (KEP-3990) becomes soft only after an attempt has failed.
Pods created from a template have no such history, so this module supplies it.
"""

from dataclasses import replace

from ..framework.build import build_cluster
from ..framework.rules.spread import constraints_of, fallen_back_constraints
from ..models.lifecycle.pod_factory import after_failed_attempt
from ..models.snapshot import Snapshot
from .assumptions import assumption_about


def after_first_attempt(snapshot: Snapshot) -> Snapshot:
    """Mark the new pods with `fallbackCriteria` that kube-scheduler cannot place as unschedulable.

    No time passes, so `NodeProvisioningFailed` does not hold and `provision` still buys nodes for such pods.
    """
    # Suppose that every new pod has failed once, to see which of them would then fall back.
    as_if_failed = tuple(
        after_failed_attempt(pod, snapshot.now) for pod in snapshot.pods if pod.key in snapshot.expanded
    )
    has_criteria = any(
        rule.fallback_criteria for pod in as_if_failed for rule in pod.spec.topology_spread_constraints
    )
    # The default constraints of a scheduler configuration may have criteria too.
    if not (has_criteria or snapshot.configuration):
        return snapshot
    cluster_if_failed = build_cluster(replace(snapshot, pods=as_if_failed))  # it has no other pods
    candidates = {
        cluster_if_failed.pods[i].key: i
        for i in cluster_if_failed.pending
        if any(constraint.criteria for constraint in constraints_of(cluster_if_failed, i))
    }
    if not candidates:
        return snapshot
    from ..solver.api import solve_greedy_round  # slow to import

    failed = [item.pod for item in solve_greedy_round(snapshot).plan.unschedulable if item.pod in candidates]
    falling_back = {key for key in failed if fallen_back_constraints(cluster_if_failed, candidates[key])}
    updated = {pod.key: pod for pod in as_if_failed if pod.key in falling_back}
    notes = (
        *assumption_about(
            "new pods fall back, as kube-scheduler's first attempt fails (PreemptionFailed)", updated
        ),
        *assumption_about(
            "new pods may fall back after this round (NodeProvisioningFailed), which `simulate` shows",
            (key for key in failed if key not in falling_back),
        ),
    )
    return replace(
        snapshot,
        pods=tuple(updated.get(pod.key, pod) for pod in snapshot.pods),
        notes=(*snapshot.notes, *notes),
    )
