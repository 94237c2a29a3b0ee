"""The cluster after a plan: its victims have left, and its placed pods run."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ..models.kubernetes.pod import PodExtendedResourceClaimStatus
from ..models.kubernetes.resource_api import ResourceClaim, ResourceClaimStatus
from ..models.lifecycle.budget_status import with_recounted_budgets
from ..models.lifecycle.deletions import Deletions
from ..models.lifecycle.owners import Owners, owned_by, with_status
from ..models.lifecycle.pod_removal import fate_of, without_pods
from .first_attempt import after_first_attempt
from .new_pods import with_pods_running

if TYPE_CHECKING:
    from collections.abc import Collection

    from ..models.plan import Plan
    from ..models.snapshot import Snapshot


def after_plan(snapshot: Snapshot, plan: Plan) -> Snapshot:
    """Return the next round. No time passes, and a victim's replacement keeps its name."""
    removed, recreated = _departures(snapshot, {step.leave for step in plan.steps if step.leave})
    released = {step.deallocate for step in plan.steps}
    claims = tuple(
        claim.model_copy(update={"status": ResourceClaimStatus()}) if claim.key in released else claim
        for claim in snapshot.resource_claims
    )
    vacated = without_pods(replace(snapshot, resource_claims=claims), removed, recreated)
    nodes = {key: node for key, node in plan.placed().items() if key not in removed and key not in recreated}
    vacated, statuses = _with_extended_claims(vacated, plan, nodes)
    after = with_pods_running(with_recounted_budgets(snapshot, vacated), plan, nodes)
    pods = tuple(
        with_status(pod, extended_resource_claim_status=statuses[pod.key]) if pod.key in statuses else pod
        for pod in after.pods
    )
    return after_first_attempt(replace(after, pods=pods, expanded=after.expanded - nodes.keys() - removed))


def _departures(snapshot: Snapshot, victims: Collection[str]) -> tuple[set[str], set[str]]:
    """Return the pods that are gone for good, and those that controllers recreate, such as a whole job."""
    owners, deleted = Owners(snapshot), [pod for pod in snapshot.pods if pod.key in victims]
    evicted = [pod for pod in deleted if not pod.is_terminating]
    effects = Deletions(owners, snapshot.custom_resources, snapshot.pods).record(evicted, preemption=True)
    removed = effects.ended | effects.failed_indexes
    recreated = {pod.key for pod in deleted if fate_of(pod, owners) == "again"} | effects.restarted
    return removed | (set(victims) - recreated), recreated - removed


def _with_extended_claims(
    snapshot: Snapshot, plan: Plan, started: Collection[str]
) -> tuple[Snapshot, dict[str, PodExtendedResourceClaimStatus]]:
    """Add the claims that the scheduler creates for extended resources, and return their pods' statuses."""
    if plan.objects is None:
        return snapshot, {}
    new = {claim.claim: claim for claim in plan.objects.claims if claim.spec is not None}
    pods, claims, statuses = {pod.key: pod for pod in snapshot.pods}, [], {}
    for touched in (pod for pod in plan.objects.pods if pod.pod in started):
        for claim in (new[each.claim] for each in touched.reservations if each.claim in new):
            name = claim.claim.partition("/")[2]
            fields = {"metadata": owned_by(pods[touched.pod], name, {}, "Pod"), "spec": claim.spec}
            head = {"apiVersion": claim.api_version, "kind": "ResourceClaim"}
            claims.append(ResourceClaim.model_validate(head | fields))
            statuses[touched.pod] = PodExtendedResourceClaimStatus.model_validate(
                {"resourceClaimName": name, "requestMappings": claim.request_mappings}
            )
    return replace(snapshot, resource_claims=(*snapshot.resource_claims, *claims)), statuses
