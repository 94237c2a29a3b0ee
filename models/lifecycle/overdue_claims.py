"""Find the claims for which the scheduler has chosen a node, and whose provisioner does not answer.

Source: kubernetes pkg/scheduler/framework/plugins/volumebinding (PreBind).
"""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING, Final, NamedTuple

from ..kubernetes import storage
from ..kubernetes.annotations import SELECTED_NODE
from ..snapshot import derived
from .owners import is_active, is_made_up
from .startup import claim_keys

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ..kubernetes.pod import Pod
    from ..snapshot import Snapshot

PATIENCE: Final = 60
"""The seconds after which a scheduler or a provisioner should have answered."""


class Overdue(NamedTuple):
    """A pod's overdue claims, the first one's provisioner if that is known, and how long it has waited."""

    claims: tuple[str, ...]
    provisioner: str
    seconds: int | None


def _unbound_claims(snapshot: Snapshot) -> tuple[dict[str, storage.PersistentVolumeClaim], dict[str, str]]:
    """Return the claims without a volume, and their provisioners, by key."""
    unbound = {
        key: claim for key, claim in snapshot.volume_claims_by_key.items() if not claim.spec.volume_name
    }
    by_class = {item.name: item.provisioner for item in snapshot.storage_classes}
    default = storage.default_storage_class(snapshot.storage_classes)
    return unbound, {key: by_class.get(storage.class_of_claim(c, default), "") for key, c in unbound.items()}


class OverdueClaims:
    """The overdue claims of one snapshot."""

    def __init__(self, snapshot: Snapshot) -> None:
        self._snapshot = snapshot
        self._unbound, self._provisioners = derived(snapshot, _unbound_claims)

    def of(self, pod: Pod) -> Overdue | None:
        """Return the overdue claims of a pending pod, if it has any."""
        verdict = pod.condition("PodScheduled")
        has_timed_out = verdict and "VolumeBinding" in (verdict.message or "")
        claims = [
            claim
            for key in claim_keys(pod)
            if (claim := self._unbound.get(key))
            and (has_timed_out or SELECTED_NODE in claim.metadata.annotations)
        ]
        if not claims or is_made_up(pod):
            return None
        times = filter(None, (claims[0].metadata.creation_timestamp, pod.metadata.creation_timestamp))
        since = max(times, default=None)
        seconds = None if since is None else max(int((self._snapshot.now - since).total_seconds()), 0)
        if (seconds or 0) < PATIENCE and not (verdict and verdict.reason == "SchedulerError"):
            return None
        return Overdue(tuple(claim.key for claim in claims), self._provisioners[claims[0].key], seconds)

    def blocking(self, pod: Pod) -> Iterator[Overdue]:
        """Yield the evidence against each provisioner that a pod needs, even if it comes from another pod."""
        for key in claim_keys(pod):
            if key in self._unbound and (overdue := self._by_provisioner.get(self._provisioners[key])):
                yield overdue

    @cached_property
    def _by_provisioner(self) -> dict[str, Overdue]:
        pods = (pod for pod in reversed(self._snapshot.pending_pods) if pod.spec.volumes)
        overdue = filter(None, map(self.of, filter(is_active, pods)))
        return {each.provisioner: each for each in overdue if each.provisioner}
