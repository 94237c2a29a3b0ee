"""DynamicResources: a pod waits for its claims, or for devices.

Source: kube-scheduler 1.34.1 plugins/dynamicresources.
"""

from collections.abc import Hashable
from typing import ClassVar

from ...models.kubernetes.config import PluginArgs
from ...models.kubernetes.features import FeatureGates
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.resource_api import ResourceClaim
from ...models.kubernetes.scheduling import PodGroup
from ..definitions import names
from ..dra.pod_claims import PodClaims, UnusableClaimError
from ..events.changes import identity
from ..events.events import Action, ClusterEvent, Resource
from ..events.objects import ObjectStore
from .base import HintPlugin, QueueingHint, Registration, queue, skip


class DynamicResources(HintPlugin):
    """Requeues a pod when its claim changes, any claim is deallocated, or devices or nodes change."""

    name: ClassVar[str] = names.DYNAMIC_RESOURCES

    def __init__(self, objects: ObjectStore, gates: FeatureGates, args: PluginArgs) -> None:
        super().__init__(objects, gates, args)
        self._claims = pod_claims(objects, gates)

    def events_to_register(self) -> tuple[Registration, ...]:
        """Register claims, generated claims in the pod's status, nodes, slices and classes."""
        changed = Action.ADD | Action.UPDATE
        nodes = Action.ADD | Action.UPDATE_NODE_LABEL | Action.UPDATE_NODE_ALLOCATABLE
        claim_generated = ClusterEvent(Resource.POD, Action.UPDATE_POD_GENERATED_RESOURCE_CLAIM)
        return (
            Registration(ClusterEvent(Resource.NODE, nodes)),
            Registration(ClusterEvent(Resource.RESOURCE_CLAIM, changed), self._after_claim),
            Registration(claim_generated, self._after_claim_generated),
            Registration(ClusterEvent(Resource.DEVICE_CLASS, changed)),
            Registration(ClusterEvent(Resource.RESOURCE_SLICE, changed)),
        )

    def traits(self, pod: Pod) -> Hashable:
        """Return a key that is equal for pods with the same claims; unique if one is from a template."""
        claims = pod.spec.resource_claims
        if any(claim.resource_claim_name is None for claim in claims):
            return identity(pod)
        return (pod.namespace, tuple(claim.resource_claim_name for claim in claims))

    def _after_claim(self, pod: Pod, old: ResourceClaim | None, new: ResourceClaim) -> QueueingHint:
        try:
            claims = self._claims.of(pod)
        except UnusableClaimError as problem:
            return skip(str(problem))
        if old is not None and old.status.allocation is not None and new.status.allocation is None:
            return queue("a ResourceClaim was deallocated")
        if not any(claim.key == new.key for claim in claims):
            return skip("the pod does not use the claim")
        if old is None:
            return queue("one of the pod's claims was created")
        if old.status == new.status:
            return skip("the claim's status is unchanged")
        return queue("the status of one of the pod's claims changed")

    def _after_claim_generated(self, pod: Pod, old: Pod | None, new: Pod) -> QueueingHint:
        if identity(new) != identity(pod):
            return skip("another pod's claims changed")
        try:
            self._claims.of(new)
        except UnusableClaimError as problem:
            return skip(str(problem))
        return queue("all of the pod's claims exist")


def pod_claims(objects: ObjectStore, gates: FeatureGates) -> PodClaims:
    """Return a lookup of pods' claims that follows changes to the store."""
    groups = objects.by_key(PodGroup) if gates.enabled("DRAWorkloadResourceClaims") else {}
    return PodClaims(objects.by_key(ResourceClaim), groups)
