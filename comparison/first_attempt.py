"""Record the failed first attempts of pods that kube-scheduler has not tried yet.

A topology spread constraint with `fallbackCriteria` (KEP-3990) becomes soft only after an attempt has failed,
and a round judges the criteria on the statuses in its input. As in a simulation, a pod therefore gets the
status of a failed attempt if one of greedy's attempts fails, even if a later one would succeed.
"""

from collections.abc import Collection
from dataclasses import replace
from typing import TYPE_CHECKING, cast

from ..framework.definitions.names import POD_TOPOLOGY_SPREAD
from ..framework.index.fallback import may_fall_back
from ..models.kubernetes.annotations import RETRIED
from ..models.snapshot import Snapshot

if TYPE_CHECKING:
    from ..models.kubernetes.config import PodTopologySpreadArgs
    from ..models.kubernetes.pod import Pod


def after_first_attempt(snapshot: Snapshot) -> Snapshot:
    """Mark the untried pods that fall back because an attempt of kube-scheduler fails.

    No time passes, so `NodeProvisioningFailed` does not hold and `provision` still buys nodes for such pods.
    """
    profiles = snapshot.configuration.profiles if snapshot.configuration else ()
    args = {p.scheduler_name: cast("PodTopologySpreadArgs", p.args(POD_TOPOLOGY_SPREAD)) for p in profiles}
    untried = [
        pod
        for pod in snapshot.pods
        if not pod.spec.node_name
        and may_fall_back(pod, args.get(pod.spec.scheduler_name))
        and pod.condition("PodScheduled") is None
    ]
    if not untried:
        return snapshot
    from ..framework.build import build_cluster  # slow to import, like the solver
    from ..framework.rules.spread import constraints_of
    from ..framework.runs.greedy import run_to_quiescence
    from ..models.lifecycle.pod_factory import after_failed_attempt
    from ..models.notes import assumption_about
    from ..solver.cycle_loops import prepare_cycles

    failed = {pod.key: _retried(after_failed_attempt(pod, snapshot.now), "backoff") for pod in untried}
    falling_back, cluster = _falling_back(snapshot, failed.values()), None
    marked: dict[str, Pod] = {}
    while True:  # a pod that falls back can make a later attempt of another fail
        changed = replace(snapshot, pods=tuple(marked.get(pod.key, pod) for pod in snapshot.pods))
        cluster = build_cluster(changed, like=cluster)
        watched = {cluster.pod_index[key] for key in falling_back - marked.keys()}
        prepare_cycles(cluster, len(cluster.pending))
        run = run_to_quiescence(cluster, until_failure_of=watched)
        if not run.failed:
            break
        marked |= {key: failed[key] for key in sorted(cluster.pods[i].key for i in run.failed)}
    waiting = (
        cluster.pods[i].key
        for i in cluster.pending
        if i not in run.node_of_new
        and cluster.pods[i].key in failed.keys() - falling_back
        and any(constraint.criteria for constraint in constraints_of(cluster, i))
    )
    notes = (
        *assumption_about(
            "new pods fall back, as kube-scheduler's first attempt fails (PreemptionFailed)", marked
        ),
        *assumption_about(
            "new pods may fall back after this round (NodeProvisioningFailed), which `simulate` shows",
            waiting,
        ),
    )
    return replace(changed if marked else snapshot, notes=(*snapshot.notes, *notes))


def after_timeout(snapshot: Snapshot, keys: Collection[str], last: Collection[str]) -> Snapshot | None:
    """Mark some pods as pending for so long that their criteria hold; None if none of them then falls back.

    Greedy has left the pods of `last` pending, and so tries them again only after all others.
    """
    from ..models.lifecycle.pod_factory import after_failed_attempt

    failed = {
        pod.key: _retried(after_failed_attempt(pod), "timeout")
        if pod.key in last
        else after_failed_attempt(pod)
        for pod in snapshot.pods
        if pod.key in keys and RETRIED not in pod.metadata.annotations
    }
    if not _falling_back(snapshot, failed.values()):
        return None
    return replace(snapshot, pods=tuple(failed.get(pod.key, pod) for pod in snapshot.pods))


def _retried(pod: Pod, after: str) -> Pod:
    annotations = {**pod.metadata.annotations, RETRIED: after}
    return pod.model_copy(update={"metadata": pod.metadata.model_copy(update={"annotations": annotations})})


def _falling_back(snapshot: Snapshot, pods: Collection[Pod]) -> set[str]:
    """Return the keys of those of some pending pods of which a constraint is soft."""
    from ..framework.build import build_cluster
    from ..framework.rules.spread import fallen_back_constraints

    cluster = build_cluster(replace(snapshot, pods=tuple(pods)))
    return {cluster.pods[i].key for i in cluster.pending if fallen_back_constraints(cluster, i)}
