"""A plan as plain Kubernetes objects, which need no UIDs (docs/apply.md).

Unlike the requests, they check nothing and wait for nothing. A nominated pod therefore gets no Binding: its
victims may still be running.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ...models.kubernetes.annotations import SELECTED_NODE
from ...outcomes.applying.deferred import deferral, deferred_pods

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...models.plan import Plan
    from ...models.plan_objects import TouchedClaim, TouchedVolumeClaim

Manifest = dict[str, Any]


def plain_objects(plan: Plan) -> list[Manifest]:
    """Return the claims and Bindings of the pods that can be bound now, then the nominations and Evictions.

    Parameters
    ----------
    plan : Plan
        A plan that `plan_in` accepts.
    """
    assert plan.objects is not None
    pods, deferred = {pod.pod: pod for pod in plan.objects.pods}, deferred_pods(plan)
    nodes = {each.pod: each.node for each in plan.bindings if each.pod not in deferred}
    bound = [pods[step.bind] for step in plan.steps if step.bind in nodes]
    consumers: dict[str, list[Manifest]] = {}
    for reservation in (each for pod in bound for each in pod.reservations):
        consumers.setdefault(reservation.claim, []).append(reservation.consumer)
    released = {step.deallocate for step in plan.steps}
    volume_claims = {key for pod in bound for key in pod.volume_claims}
    objects = [
        _claim(claim, consumers[claim.claim], is_released=claim.claim in released)
        for claim in plan.objects.claims
        if claim.claim in consumers
    ]
    objects += (_volume(claim) for claim in plan.objects.volume_claims if claim.claim in volume_claims)
    for pod in bound:
        target = {"apiVersion": "v1", "kind": "Node", "name": nodes[pod.pod]}
        objects.append(_object("v1", "Binding", pod.pod, pod.uid) | {"target": target})
    for each in (each for each in plan.nominations if each.pod not in deferred):
        status = {"nominatedNodeName": each.node}
        objects.append(_object("v1", "Pod", each.pod, pods[each.pod].uid) | {"status": status})
    for victim in (pods[step.mark] for step in plan.asked() if step.mark):
        options = {"deleteOptions": {"preconditions": {"uid": victim.uid}}} if victim.uid else {}
        objects.append(_object("policy/v1", "Eviction", victim.pod, "") | options)
    return objects


def caveats(plan: Plan) -> Iterator[str]:
    """Yield the steps of a plan that its plain objects do not achieve."""
    assert plan.objects is not None
    if deferred := deferred_pods(plan):
        yield f"these objects {deferral(deferred)}"
    for pod in (pod for pod in plan.objects.pods if pod.needs_deletion):
        yield f"the Eviction API refuses {pod.pod}; only a deletion removes it"


def _object(api_version: str, kind: str, key: str, uid: str) -> Manifest:
    namespace, _, name = key.rpartition("/")
    metadata = _without_blanks({"name": name, "namespace": namespace, "uid": uid})
    return {"apiVersion": api_version, "kind": kind, "metadata": metadata}


def _without_blanks(fields: Manifest) -> Manifest:
    return {name: value for name, value in fields.items() if value}


def _claim(claim: TouchedClaim, consumers: list[Manifest], *, is_released: bool) -> Manifest:
    """Return a ResourceClaim's new status, and the spec of one that the scheduler creates."""
    references = (*(() if is_released else claim.consumers), *consumers)
    distinct = {(each["resource"], each["name"]): _without_blanks(each) for each in references}
    status = _without_blanks({"allocation": claim.allocation, "reservedFor": list(distinct.values())})
    fields = _without_blanks({"spec": claim.spec, "status": status})
    return _object(claim.api_version, "ResourceClaim", claim.claim, claim.uid) | fields


def _volume(claim: TouchedVolumeClaim) -> Manifest:
    """Return the volume that is reserved for a claim, or else the claim with the node to provision for."""
    manifest = _object("v1", "PersistentVolumeClaim", claim.claim, claim.uid)
    if claim.volume is None:
        manifest["metadata"]["annotations"] = {SELECTED_NODE: claim.node}
        return manifest
    reference = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", **manifest["metadata"]}
    return _object("v1", "PersistentVolume", claim.volume, claim.volume_uid) | {
        "spec": {"claimRef": reference}
    }
