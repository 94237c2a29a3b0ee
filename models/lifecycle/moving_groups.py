"""Rewrite a snapshot's pod groups so that their members can be moved to another topology domain."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import replace
from typing import Final

from ..kubernetes.pod import Pod, PodResourceClaim
from ..kubernetes.resource_api import ResourceClaim, ResourceClaimConsumerReference
from ..kubernetes.scheduling import CompositePodGroup, PodGroup
from ..snapshot import Snapshot
from .owners import with_spec, with_status

_MAX_CONSUMERS: Final = 256  # the API's limit on a claim's `status.reservedFor`


def with_movable_groups(snapshot: Snapshot) -> Snapshot:
    """Set each group's disruptionMode to `single`, and reserve its ResourceClaims for its members instead.

    Members can then be evicted one by one; the rules for moves enforce the original disruptionMode.

    The scheduler deallocates a group's claim once no member is on a node (KEP-5729). A claim that is reserved
    for the members themselves behaves the same, so moves need no special case for a group's claims.
    """
    if not snapshot.pod_groups:
        return snapshot
    pods = {pod.key: pod for pod in snapshot.pods}
    claims = {claim.key: claim for claim in snapshot.resource_claims}
    members: dict[str, list[str]] = defaultdict(list)
    if snapshot.feature_gates.known_to(snapshot.kube_version).enabled("DRAWorkloadResourceClaims"):
        for pod in snapshot.pods:
            if pod.spec.scheduling_group and not pod.is_terminal:
                members[f"{pod.namespace}/{pod.spec.scheduling_group.pod_group_name}"].append(pod.key)
    groups = []
    for group in snapshot.pod_groups:
        generated_claim_names = {
            item.name: item.resource_claim_name for item in group.status.resource_claim_statuses
        }
        entries_left_on_group = []
        for entry in group.spec.resource_claims:
            claim = claims.get(
                f"{group.namespace}/{entry.resource_claim_name or generated_claim_names.get(entry.name)}"
            )
            users = [pods[key] for key in members[group.key] if entry in pods[key].spec.resource_claims]
            running = [pod for pod in users if pod.spec.node_name]
            if claim is None or not 0 < len(running) <= _MAX_CONSUMERS:
                entries_left_on_group.append(entry)
                continue
            claims[claim.key] = _reserved_for(claim, group, running)
            direct_entry = PodResourceClaim(name=entry.name, resource_claim_name=claim.name)
            for pod in users:
                pods[pod.key] = with_spec(
                    pod,
                    resource_claims=tuple(
                        direct_entry if item == entry else item for item in pod.spec.resource_claims
                    ),
                )
        groups.append(_with_single_disruption(group, resource_claims=tuple(entries_left_on_group)))
    return replace(
        snapshot,
        pods=tuple(pods.values()),
        resource_claims=tuple(claims.values()),
        pod_groups=tuple(groups),
        composite_pod_groups=tuple(map(_with_single_disruption, snapshot.composite_pod_groups)),
    )


def _with_single_disruption[Group: (PodGroup, CompositePodGroup)](group: Group, **fields: object) -> Group:
    return with_spec(group, disruption_mode="single", **fields)


def _reserved_for(claim: ResourceClaim, group: PodGroup, pods: Iterable[Pod]) -> ResourceClaim:
    """Return the claim with the group's reservation replaced by one for each of the pods."""
    others = (
        item for item in claim.status.reserved_for if (item.resource, item.name) != ("podgroups", group.name)
    )
    members = (
        ResourceClaimConsumerReference(resource="pods", name=pod.name, uid=pod.metadata.uid) for pod in pods
    )
    return with_status(claim, reserved_for=tuple(dict.fromkeys((*others, *members))))
