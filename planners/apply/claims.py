"""Build the requests that allocate, reserve and deallocate ResourceClaims while a plan is applied.

Sources: kube-scheduler plugins/dynamicresources (bindClaim, PostFilter), and pkg/controller/resourceclaim,
which deallocates unused claims.
"""

from __future__ import annotations

import zlib
from typing import TYPE_CHECKING, Any

from ...models.kubernetes.meta import generated_name
from .forms import patch_request, status_patch, wait_request
from .places import Place
from .request import Request

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...models.plan_objects import PlanObjects, Reservation, TouchedClaim, TouchedPod

_FINALIZER = "resource.kubernetes.io/delete-protection"
_EXTENDED_CLAIM_ANNOTATION = "resource.kubernetes.io/extended-resource-claim"


class Claims:
    """Tracks the allocations and consumers of a plan's ResourceClaims, and yields each step's requests."""

    def __init__(self, objects: PlanObjects) -> None:
        self._claims = {claim.claim: claim for claim in objects.claims}
        self._consumers = {claim.claim: list(claim.consumers) for claim in objects.claims}
        self._allocated = {claim.claim for claim in objects.claims if claim.allocated}

    def after_departure(self, step_number: int, pod: TouchedPod) -> Iterator[Request]:
        """Yield a wait for the deallocation of each claim whose last consumer was this departed pod."""
        for key, consumers in self._consumers.items():
            if not any(consumer.get("uid") == pod.uid for consumer in consumers):
                continue
            consumers[:] = [consumer for consumer in consumers if consumer.get("uid") != pod.uid]
            if not consumers and key in self._allocated:
                self._allocated.discard(key)
                description = f"wait until resource claim {key} is deallocated"
                yield wait_request(
                    step_number, description, self._address(key), "deallocated", self._claims[key].uid
                )

    def deallocate(self, step_number: int, key: str) -> Iterator[Request]:
        """Yield the request that deallocates an idle claim, if its reservations are still as planned."""
        place, consumers = self._address(key), self._consumers[key]
        removed = ["allocation", *(["reservedFor"] if consumers else [])]
        body: list[dict[str, Any]] = [
            {"op": "test", "path": "/metadata/uid", "value": self._claims[key].uid},
            {"op": "test", "path": "/status/reservedFor", "value": consumers or None},
            *({"op": "remove", "path": f"/status/{field}"} for field in removed),
        ]
        self._consumers[key] = []
        self._allocated.discard(key)
        description = f"deallocate resource claim {key}"
        yield patch_request(step_number, "deallocate", description, place, body, subresource="status")

    def before_binding(self, step_number: int, pod: TouchedPod) -> Iterator[Request]:
        """Yield the requests that allocate and reserve the claims of a pod that is about to be bound."""
        for reservation in pod.reservations:
            claim = self._claims[reservation.claim]
            if claim.spec is not None:  # only a claim that the plan itself creates has a spec
                yield from self._create_extended_claim(step_number, claim, reservation, pod)
                continue
            allocates = claim.allocation is not None and claim.claim not in self._allocated
            reserves = reservation.consumer not in self._consumers[claim.claim]
            if not (allocates or reserves):
                continue
            place = self._address(claim.claim)
            if allocates:
                self._allocated.add(claim.claim)
                description = f"add a finalizer to resource claim {claim.claim}"
                body = {"metadata": {"uid": claim.uid, "finalizers": [_FINALIZER]}}
                yield patch_request(step_number, "protect", description, place, body)
            yield self._reserve(step_number, place, claim, reservation, allocates)
            self._consumers[claim.claim].append(reservation.consumer)

    def _reserve(
        self,
        step_number: int,
        place: Place,
        claim: TouchedClaim,
        reservation: Reservation,
        allocates: bool,
    ) -> Request:
        """Return the status patch that reserves a claim for a consumer, and allocates it if `allocates`."""
        status: dict[str, Any] = {"allocation": claim.allocation} if allocates else {}
        status["reservedFor"] = [reservation.consumer]
        action, description = ("allocate", "allocate devices to") if allocates else ("reserve", "reserve")
        about = f"{description} resource claim {place.namespace}/{place.name}"
        return status_patch(step_number, action, about, place, claim.uid, status)

    def _create_extended_claim(
        self, step_number: int, claim: TouchedClaim, reservation: Reservation, pod: TouchedPod
    ) -> Iterator[Request]:
        """Create the claim for a pod's extended resources, and record it in the pod (KEP-5004)."""
        owner = Place.of("pods", pod.pod)
        name = generated_name(f"{owner.name}-extended-resources-", zlib.crc32(pod.uid.encode()))
        place = Place(claim.api_version, "resourceclaims", owner.namespace, name)
        reference = {
            "apiVersion": "v1",
            "kind": "Pod",
            "name": owner.name,
            "uid": pod.uid,
            "controller": True,
            "blockOwnerDeletion": True,
        }
        metadata = {
            "name": name,
            "namespace": owner.namespace,
            "annotations": {_EXTENDED_CLAIM_ANNOTATION: "true"},
            "finalizers": [_FINALIZER],
            "ownerReferences": [reference],
        }
        document = {"apiVersion": claim.api_version, "kind": "ResourceClaim", "metadata": metadata}
        yield Request(
            step=step_number,
            action="create",
            description=(
                f"create resource claim {owner.namespace}/{name} for extended resources of pod {pod.pod}"
            ),
            verb="create",
            body={**document, "spec": claim.spec},
            place=place,
        )
        yield self._reserve(step_number, place, claim, reservation, allocates=True)
        claim_status = {"resourceClaimName": name, "requestMappings": list(claim.request_mappings)}
        status = {"extendedResourceClaimStatus": claim_status}
        yield status_patch(
            step_number, "tell", f"record that claim in the status of pod {pod.pod}", owner, pod.uid, status
        )

    def _address(self, key: str) -> Place:
        return Place.of("resourceclaims", key, self._claims[key].api_version)
