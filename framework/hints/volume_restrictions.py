"""VolumeRestrictions: a pod waits for a volume that only one node or one pod may use.

Source: kube-scheduler 1.34.1 plugins/volumerestrictions.
"""

from collections.abc import Hashable
from typing import ClassVar

from ...models.kubernetes.pod import Pod
from ...models.kubernetes.storage import PersistentVolumeClaim
from ..definitions import names
from ..events.events import NODE_ADD, Action, ClusterEvent, Resource
from ..volumes.disks import conflict, disks
from .base import HintPlugin, QueueingHint, Registration, queue, skip
from .node_volume_limits import volume_traits


class VolumeRestrictions(HintPlugin):
    """Requeues a pod when its disk or claim is freed, its claim is created, or a node is added."""

    name: ClassVar[str] = names.VOLUME_RESTRICTIONS

    def events_to_register(self) -> tuple[Registration, ...]:
        """Register deleted pods, and added nodes and claims."""
        return (
            Registration(ClusterEvent(Resource.POD, Action.DELETE), self._after_deletion),
            Registration(NODE_ADD),
            Registration(ClusterEvent(Resource.PERSISTENT_VOLUME_CLAIM, Action.ADD), self._after_claim),
        )

    def traits(self, pod: Pod) -> Hashable:
        """Return the pod's namespace and volumes."""
        return (pod.namespace, *volume_traits(pod))

    def _after_claim(self, pod: Pod, old: None, new: PersistentVolumeClaim) -> QueueingHint:
        if new.namespace == pod.namespace and new.name in named_claims(pod):
            return queue("one of the pod's claims was created")
        return skip("the pod does not use the claim")

    def _after_deletion(self, pod: Pod, old: Pod, new: None) -> QueueingHint:
        if old.namespace != pod.namespace:
            return skip("the deleted pod was in another namespace")
        if conflict(disks(pod.spec.volumes), disks(old.spec.volumes)):
            return queue("a disk that the pod needs was freed")
        if named_claims(pod) & named_claims(old):
            return queue("a claim shared with the deleted pod was freed")
        return skip("the deleted pod had no conflicting volume")


def named_claims(pod: Pod) -> set[str]:
    """Return the claims that a pod refers to by name, excluding those of ephemeral volumes."""
    return {
        volume.persistent_volume_claim.claim_name
        for volume in pod.spec.volumes
        if volume.persistent_volume_claim is not None
    }
