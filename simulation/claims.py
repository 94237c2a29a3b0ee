"""Simulate the life cycle of ResourceClaims: creation from templates, allocation, reservation, release.

Sources: KEP-4381; kubernetes pkg/controller/resourceclaim.
"""

from collections.abc import Mapping

from ..framework.dra.allocation import Allocation
from ..models.kubernetes.meta import KubeObject
from ..models.kubernetes.pod import Pod
from ..models.kubernetes.resource_api import (
    AllocationResult,
    ResourceClaim,
    ResourceClaimConsumerReference,
    ResourceClaimTemplate,
)
from ..models.kubernetes.scheduling import PodGroup
from ..models.lifecycle.new_claims import with_resource_claims
from ..models.lifecycle.owners import with_status
from ..models.lifecycle.pod_removal import with_consumers
from .agenda import LATE
from .world import World


class ClaimController:
    """The claim controller, and the scheduler's updates to claims.

    Parameters
    ----------
    world : World
    """

    def __init__(self, world: World) -> None:
        self._world = world
        world.listeners.add(self._changed, "Pod", claiming=True)

    def _changed(self, old: KubeObject | None, new: KubeObject | None) -> None:
        """Create the claims of a new pod, and release those of a pod that has finished or was deleted."""
        item = new if new is not None else old
        if not isinstance(item, Pod) or not item.spec.resource_claims:
            return
        if old is None:
            self._world.agenda.after(0, lambda: self._create_claims(item.key), LATE)
        elif new is None or (isinstance(new, Pod) and new.is_terminal):
            self._release(item)

    def _create_claims(self, key: str) -> None:
        """Create the claims of a pod from their templates."""
        pod = self._world.pod(key)
        if pod is None:
            return
        group, templates = self._group(pod), self._world.objects.by_key(ResourceClaimTemplate)
        objects = with_resource_claims(pod, group, templates, {})
        # Claims are stored before the objects that refer to them.
        for item in sorted(objects, key=lambda item: (isinstance(item, Pod), isinstance(item, PodGroup))):
            if item not in (pod, group):
                self._world.put(item)

    def _group(self, pod: Pod) -> PodGroup | None:
        """Return a pod's group, if groups can have claims."""
        reference = pod.spec.scheduling_group
        if reference is None or not self._world.gates.enabled("DRAWorkloadResourceClaims"):
            return None
        return self._world.objects.get(PodGroup, f"{pod.namespace}/{reference.pod_group_name}")

    def allocate(self, key: str, allocation: Allocation) -> bool:
        """Write an allocation into a claim; return whether the claim exists."""
        claim = self._world.objects.get(ResourceClaim, key)
        if claim is None:
            return False
        result = AllocationResult.model_validate({"devices": {"results": allocation.document()}})
        result = result.model_copy(update={"node_selector": allocation.selector})
        self._world.change(claim, with_status(claim, allocation=result))
        return True

    def prepare(self, key: str, allocation: Allocation) -> None:
        """Allocate a claim as a driver does on request, unless it is already allocated."""
        claim = self._world.objects.get(ResourceClaim, key)
        if claim is not None and claim.status.allocation is None:
            self.allocate(key, allocation)

    def reserve(self, pod: Pod, allocations: Mapping[str, Allocation]) -> None:
        """Allocate claims for a pod that is about to be bound, and reserve all its claims for it."""
        without_claim = {
            key: allocation for key, allocation in allocations.items() if not self.allocate(key, allocation)
        }
        self._world.index.set_allocations(pod.key, without_claim)
        reference = ResourceClaimConsumerReference(resource="pods", name=pod.name, uid=pod.metadata.uid)
        for claim in self.of(pod):
            if reference not in claim.status.reserved_for:
                reserved = (*claim.status.reserved_for, reference)
                self._world.change(claim, with_status(claim, reserved_for=reserved))

    def deallocate(self, key: str) -> None:
        """Clear a claim's allocation and reservations."""
        claim = self._world.objects.get(ResourceClaim, key)
        if claim is not None:
            self._world.change(claim, with_status(claim, allocation=None, reserved_for=()))

    def of(self, pod: Pod) -> list[ResourceClaim]:
        """Return the existing claims of a pod."""
        names = [entry.resource_claim_name for entry in pod.spec.resource_claims]
        names += [status.resource_claim_name for status in pod.status.resource_claim_statuses]
        if group := self._group(pod):
            shared = {entry.name for entry in pod.spec.resource_claims if entry in group.spec.resource_claims}
            names += [
                item.resource_claim_name
                for item in group.status.resource_claim_statuses
                if item.name in shared
            ]
        claims = (self._world.objects.get(ResourceClaim, f"{pod.namespace}/{name}") for name in names if name)
        return [claim for claim in claims if claim is not None]

    def _release(self, pod: Pod) -> None:
        """Delete a pod's own claims, and deallocate others that no pod needs any more."""
        for claim in self.of(pod):
            owner = claim.metadata.controller
            if owner is not None and (owner.kind, owner.uid) == ("Pod", pod.metadata.uid):
                self.deallocate(claim.key)
                current = self._world.objects.get(ResourceClaim, claim.key)
                self._world.change(current, None)
                continue
            reserved = tuple(r for r in claim.status.reserved_for if r.uid != pod.metadata.uid)
            if reserved != claim.status.reserved_for:
                self._world.change(claim, with_consumers(claim, reserved))
