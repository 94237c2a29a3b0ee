"""The first scheduling attempt of the pods of `--expand`, after which they can fall back (KEP-3990)."""

from dataclasses import replace

from ..framework.build import build_cluster
from ..framework.rules.spread import constraints_of, fallen_back_constraints
from ..models.lifecycle.pod_factory import after_failed_attempt
from ..models.snapshot import Snapshot
from .assumptions import about


def after_first_attempt(snapshot: Snapshot) -> Snapshot:
    """Mark the new pods with `fallbackCriteria` that kube-scheduler cannot place as unschedulable.

    No time passes, so `NodeProvisioningFailed` does not hold and `provision` still buys nodes for such pods.
    """
    pods = tuple(after_failed_attempt(p, snapshot.now) for p in snapshot.pods if p.key in snapshot.expanded)
    named = any(rule.fallback_criteria for pod in pods for rule in pod.spec.topology_spread_constraints)
    if not (named or snapshot.configuration):
        return snapshot
    new = build_cluster(replace(snapshot, pods=pods))
    candidates = {new.pods[i].key: i for i in new.pending if any(c.criteria for c in constraints_of(new, i))}
    if not candidates:
        return snapshot
    from ..solver.api import solve_greedy_round  # slow to import

    failed = [item.pod for item in solve_greedy_round(snapshot).plan.unschedulable if item.pod in candidates]
    fallen = {key for key in failed if fallen_back_constraints(new, candidates[key])}
    tried = {pod.key: pod for pod in pods if pod.key in fallen}
    notes = (
        *about("new pods fall back, as kube-scheduler's first attempt fails (PreemptionFailed)", tried),
        *about(
            "new pods may fall back after this round (NodeProvisioningFailed), which `simulate` shows",
            (key for key in failed if key not in fallen),
        ),
    )
    return replace(
        snapshot,
        pods=tuple(tried.get(pod.key, pod) for pod in snapshot.pods),
        notes=(*snapshot.notes, *notes),
    )
