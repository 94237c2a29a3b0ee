"""Simulate the first scheduling attempt of new pods: bare manifests, and those that `--expand` creates.

A topology spread constraint with `fallbackCriteria` (KEP-3990) becomes soft only after an attempt has failed.
New pods have no such history, so this module supplies it.
"""

from dataclasses import replace
from typing import TYPE_CHECKING, cast

from ..framework.definitions.names import POD_TOPOLOGY_SPREAD
from ..framework.index.fallback import may_fall_back
from ..models.snapshot import Snapshot

if TYPE_CHECKING:
    from ..models.kubernetes.config import PodTopologySpreadArgs


def after_first_attempt(snapshot: Snapshot) -> Snapshot:
    """Mark the new pods with `fallbackCriteria` that kube-scheduler cannot place as unschedulable.

    No time passes, so `NodeProvisioningFailed` does not hold and `provision` still buys nodes for such pods.
    """
    profiles = snapshot.configuration.profiles if snapshot.configuration else ()
    args = {p.scheduler_name: cast("PodTopologySpreadArgs", p.args(POD_TOPOLOGY_SPREAD)) for p in profiles}
    untried = [
        pod
        for pod in snapshot.pods
        if not (pod.spec.node_name or pod.status.conditions)
        and may_fall_back(pod, args.get(pod.spec.scheduler_name))
    ]
    if not untried:
        return snapshot
    from ..framework.build import build_cluster  # slow to import, like the solver
    from ..framework.rules.spread import constraints_of, fallen_back_constraints
    from ..models.lifecycle.pod_factory import after_failed_attempt
    from ..solver.api import solve_greedy_round
    from .assumptions import assumption_about

    # Suppose that each has failed once, to see which of them would then fall back.
    as_if_failed = tuple(after_failed_attempt(pod, snapshot.now) for pod in untried)
    cluster_if_failed = build_cluster(replace(snapshot, pods=as_if_failed))  # it has no other pods
    candidates = {
        cluster_if_failed.pods[i].key: i
        for i in cluster_if_failed.pending
        if any(constraint.criteria for constraint in constraints_of(cluster_if_failed, i))
    }
    if not candidates:
        return snapshot
    failed = [item.pod for item in solve_greedy_round(snapshot).plan.unschedulable if item.pod in candidates]
    falling_back = {key for key in failed if fallen_back_constraints(cluster_if_failed, candidates[key])}
    # A pod that the API server has stored is reported as the snapshot shows it.
    new = snapshot.expanded | {
        p.key for p in untried if not (p.metadata.uid or p.metadata.creation_timestamp)
    }
    updated = {pod.key: pod for pod in as_if_failed if pod.key in falling_back and pod.key in new}
    notes = (
        *assumption_about(
            "new pods fall back, as kube-scheduler's first attempt fails (PreemptionFailed)", updated
        ),
        *assumption_about(
            "untried pods will fall back at their second attempt (PreemptionFailed), after this round",
            sorted(falling_back - new),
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
