"""Create the claims that the pending pods of an input still lack, as the controller manager would.

Sources: kubernetes pkg/controller/{resourceclaim,volume/ephemeral}; KEP-5729.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import Final

from ..kubernetes import resource_api
from ..kubernetes.meta import KubeObject
from ..kubernetes.pod import Pod
from ..kubernetes.scheduling import PodGroup
from ..snapshot import Snapshot
from . import pod_factory
from .owners import stable_uid, with_status

CLAIMS_NOT_CREATED: Final = "the input lacks the generated claims of pending pods; use --expand"


def pods_lacking_claims(snapshot: Snapshot) -> list[Pod]:
    """Return the pending pods for which a controller would create a claim from a template in the input."""
    pods = list(_pods_with_templates(snapshot.pods))
    if not pods:
        return []
    factory = pod_factory.PodFactory(snapshot)
    return [pod for pod in pods if _claims(factory.with_claims(pod))]


def pods_awaiting_claims(snapshot: Snapshot, pods: Iterable[Pod]) -> list[str]:
    """Return the keys of those pending pods whose claims do not exist yet, and would pass every quota."""
    candidates = [
        pod
        for pod in _pods_with_templates(pods)
        if len(pod.status.resource_claim_statuses)
        < sum(bool(claim.resource_claim_template_name) for claim in pod.spec.resource_claims)
        or any(volume.ephemeral for volume in pod.spec.volumes)
    ]
    if not candidates:
        return []
    factory = pod_factory.PodFactory(snapshot)
    missing = ((pod.key, _claims(factory.with_claims(pod))) for pod in candidates)
    return [key for key, claims in missing if claims and factory.quotas.admissible_copies(claims)[0]]


def with_missing_claims(snapshot: Snapshot, *, only_new: bool = False) -> tuple[Snapshot, list[str]]:
    """Create the missing claims; return the new snapshot and notes on those that a quota rejects.

    `only_new` skips the pods that have a UID, whose claims may exist outside the input.
    """
    pods = [pod for pod in pods_lacking_claims(snapshot) if not (only_new and pod.metadata.uid)]
    if not pods:
        return snapshot, []
    factory, existing = pod_factory.PodFactory(snapshot), _ExistingClaims(snapshot)
    rejected: dict[str, list[str]] = defaultdict(list)
    for pod in pods:
        objects = existing.reconcile(factory.with_claims(pod))
        accepted, reason = factory.quotas.admissible_copies(_claims(objects))
        if accepted:
            factory.quotas.charge(_claims(objects))
            factory.store(objects)
        else:
            rejected[reason].append(pod.key)
    notes = []
    for reason, keys in rejected.items():
        others = f" and {len(keys) - 1} more" if len(keys) > 1 else ""
        notes.append(f"the claims of pod {keys[0]}{others} cannot be created: {reason}")
    return factory.result(), notes


def _pods_with_templates(pods: Iterable[Pod]) -> Iterator[Pod]:
    for pod in pods:
        spec = pod.spec
        if spec.node_name or not (spec.resource_claims or spec.volumes):
            continue
        if pod.is_terminal or pod.is_terminating:
            continue
        if spec.resource_claims or any(volume.ephemeral for volume in spec.volumes):
            yield pod


def _claims(objects: list[KubeObject]) -> list[KubeObject]:
    return [item for item in objects if not isinstance(item, Pod | PodGroup)]


class _ExistingClaims:
    """The ResourceClaims of an input, which new ones must neither duplicate nor replace."""

    def __init__(self, snapshot: Snapshot) -> None:
        self._keys = {claim.key for claim in snapshot.resource_claims}
        owners: tuple[Pod | PodGroup, ...] = (*snapshot.pods, *snapshot.pod_groups)
        recorded = {
            (owner.namespace, status.resource_claim_name)
            for owner in owners
            for status in owner.status.resource_claim_statuses
        }
        self._unrecorded: dict[tuple[str, ...], list[resource_api.ResourceClaim]] = defaultdict(list)
        for claim in snapshot.resource_claims:
            if (claim.namespace, claim.name) not in recorded:
                self._unrecorded[_owner_identity(claim)].append(claim)

    def reconcile(self, objects: list[KubeObject]) -> list[KubeObject]:
        """Drop the new claims that exist already, rename those whose name is taken, and update the owners.

        The controller creates a claim before it records it in the owner's status, so a dump may have only the
        claim.
        """
        final_names: dict[str | None, str] = {}
        others: list[KubeObject] = []
        for item in objects:
            if not isinstance(item, resource_api.ResourceClaim):
                others.append(item)
            elif adopted := self._adopt(item):
                final_names[item.name] = adopted.name
            else:
                claim = self._with_unused_name(item)
                others.append(claim)
                final_names[item.name] = claim.name
        return [
            _with_claim_names(item, final_names) if isinstance(item, Pod | PodGroup) else item
            for item in others
        ]

    def _adopt(self, new: resource_api.ResourceClaim) -> resource_api.ResourceClaim | None:
        """Take an existing claim with the same owner and spec that no owner's status lists yet, if any."""
        candidates = self._unrecorded[_owner_identity(new)]
        claim = next((claim for claim in candidates if claim.spec == new.spec), None)
        if claim:
            candidates.remove(claim)
        return claim

    def _with_unused_name(self, claim: resource_api.ResourceClaim) -> resource_api.ResourceClaim:
        name, suffix = claim.name, 0
        while f"{claim.namespace}/{name}" in self._keys:
            suffix += 1
            name = f"{claim.name}-{suffix}"
        self._keys.add(f"{claim.namespace}/{name}")
        update = {"name": name, "uid": stable_uid(claim.kind, claim.namespace, name)}
        return claim.model_copy(update={"metadata": claim.metadata.model_copy(update=update)})


def _owner_identity(claim: resource_api.ResourceClaim) -> tuple[str, ...]:
    owner = claim.metadata.controller
    return (claim.namespace, owner.kind, owner.name, owner.uid) if owner else ()


def _with_claim_names(owner: Pod | PodGroup, final_names: dict[str | None, str]) -> KubeObject:
    statuses = tuple(
        status.model_copy(update={"resource_claim_name": final_names[status.resource_claim_name]})
        if status.resource_claim_name in final_names
        else status
        for status in owner.status.resource_claim_statuses
    )
    return with_status(owner, resource_claim_statuses=statuses)
