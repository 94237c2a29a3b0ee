"""Start the pods that `--expand` created, so that a drain or rebalance has something to move.

Both planners move running pods only. They state which pending pods they leave out.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ..models.eviction_limits import EvictionLimits
from ..models.kubernetes.pod import PodStatus
from ..models.kubernetes.resource_api import AllocationResult, ResourceClaimConsumerReference
from ..models.lifecycle.budget_status import with_recounted_budgets
from ..models.lifecycle.daemons import is_daemon
from ..models.lifecycle.new_volumes import NewVolumes, bound, with_bindings
from ..models.lifecycle.owners import is_active, with_spec, with_status
from ..models.moves import UNTRIED_PODS
from ..models.notes import first_few
from ..models.plan_model import VerdictCondition
from ..models.plan_objects import PlanObjects
from ..solver.api import solve_greedy_round

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ..models.kubernetes.pod import Pod
    from ..models.kubernetes.resource_api import ResourceClaim
    from ..models.plan import Plan
    from ..models.snapshot import Snapshot


def with_new_pods_running(snapshot: Snapshot) -> Snapshot:
    """Bind the expanded pods as kube-scheduler would, without preemption; if none is, return `snapshot`."""
    if not snapshot.expanded:
        return snapshot
    # Other pending pods stay out of the round, but a nominated one keeps its capacity.
    competing = tuple(
        pod
        for pod in snapshot.pods
        if pod.spec.node_name or pod.status.nominated_node_name or pod.key in snapshot.expanded
    )
    plan = solve_greedy_round(replace(snapshot, pods=competing, limits=EvictionLimits(evictions=0))).plan
    nodes = {item.pod: item.node for item in plan.bindings if item.pod in snapshot.expanded}
    nodes |= {
        pod.key: pod.spec.node_name
        for pod in competing
        if pod.key in snapshot.expanded and pod.spec.node_name
    }
    if not nodes:
        return snapshot
    return with_pods_running(snapshot, plan, nodes)


def with_pods_running(snapshot: Snapshot, plan: Plan, nodes: Mapping[str, str]) -> Snapshot:
    """Start some pods on their `nodes`, with the volumes and devices that a plan gives them."""
    status, objects = PodStatus(phase="Running", start_time=snapshot.now), plan.objects or PlanObjects()

    def running(pod: Pod) -> Pod:
        started = status.model_copy(update={"resource_claim_statuses": pod.status.resource_claim_statuses})
        return with_spec(pod, node_name=nodes[pod.key]).model_copy(update={"status": started})

    after = replace(
        _with_volumes_bound(snapshot, objects, nodes),
        pods=tuple(running(pod) if pod.key in nodes else pod for pod in snapshot.pods),
        resource_claims=tuple(_allocated_claims(snapshot, objects, nodes)),
    )
    return with_recounted_budgets(snapshot, after)


def _with_volumes_bound(snapshot: Snapshot, objects: PlanObjects, started: Mapping[str, str]) -> Snapshot:
    keys = {key for pod in objects.pods if pod.pod in started for key in pod.volume_claims}
    claims, volumes = snapshot.volume_claims_by_key, snapshot.volumes_by_name
    nodes, provisioner = {node.name: node for node in snapshot.nodes}, NewVolumes(snapshot)
    bindings = (
        provisioner.provision_on(claims[item.claim], nodes[item.node])
        if item.node
        else bound(claims[item.claim], volumes[item.volume or ""])
        for item in objects.volume_claims
        if item.claim in keys
    )
    return with_bindings(snapshot, bindings)


def _allocated_claims(
    snapshot: Snapshot, objects: PlanObjects, started: Mapping[str, str]
) -> Iterator[ResourceClaim]:
    """Yield the ResourceClaims, with the allocations and reservations of the pods that have started."""
    allocations = {item.claim: item.allocation for item in objects.claims if item.allocation}
    consumers: dict[str, list[ResourceClaimConsumerReference]] = {}
    for item in (item for pod in objects.pods if pod.pod in started for item in pod.reservations):
        consumers.setdefault(item.claim, []).append(
            ResourceClaimConsumerReference.model_validate(item.consumer)
        )
    for claim in snapshot.resource_claims:
        if claim.key not in consumers:
            yield claim
            continue
        new = allocations.get(claim.key)
        yield with_status(
            claim,
            allocation=AllocationResult.model_validate(new) if new else claim.status.allocation,
            reserved_for=tuple(dict.fromkeys((*claim.status.reserved_for, *consumers[claim.key]))),
        )


def pending_pod_notes(snapshot: Snapshot) -> Iterator[str]:
    """Yield a note on the pending pods, for an answer that does not place them."""
    if keys := [pod.key for pod in _pending(snapshot)]:
        yield f"this answer leaves out the pending pods: {first_few(keys)}; see `kubestow explain`"


def pending_pod_conditions(snapshot: Snapshot) -> tuple[VerdictCondition, ...]:
    """Return conditions on the pending pods that could change an answer which takes nodes away.

    A pod that kube-scheduler has tried, or will not try, takes no capacity as things stand.
    """
    pending = [pod for pod in _pending(snapshot) if not is_daemon(pod)]
    untried = (
        pod.key
        for pod in pending
        if not (pod.key in snapshot.expanded or pod.spec.scheduling_gates or pod.status.nominated_node_name)
        and pod.condition("PodScheduled") is None
    )
    pods_by_cause = {
        "new pods stay pending, and are left out": tuple(
            pod.key for pod in pending if pod.key in snapshot.expanded
        ),
        UNTRIED_PODS: tuple(untried),
    }
    return tuple(VerdictCondition(cause=cause, pods=pods) for cause, pods in pods_by_cause.items() if pods)


def _pending(snapshot: Snapshot) -> Iterator[Pod]:
    return (pod for pod in snapshot.pods if not pod.spec.node_name and is_active(pod))
