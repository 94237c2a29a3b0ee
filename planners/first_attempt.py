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
    pods = tuple(after_failed_attempt(p, snapshot.now) for p in snapshot.pods if p.key in snapshot.expanded)
    has_criteria = any(
        rule.fallback_criteria for pod in pods for rule in pod.spec.topology_spread_constraints
    )
    if not (has_criteria or snapshot.configuration):
        return snapshot
    new = build_cluster(replace(snapshot, pods=pods))
    candidates = {new.pods[i].key: i for i in new.pending if any(c.criteria for c in constraints_of(new, i))}
    if not candidates:
        return snapshot
    from ..solver.api import solve_greedy_round  # slow to import

    failed = [item.pod for item in solve_greedy_round(snapshot).plan.unschedulable if item.pod in candidates]
    falling_back = {key for key in failed if fallen_back_constraints(new, candidates[key])}
    updated = {pod.key: pod for pod in pods if pod.key in falling_back}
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
