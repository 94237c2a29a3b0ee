"""Build the requests that bind a pod's PersistentVolumeClaims before the pod itself is bound.

In all functions, `number` is the index of the plan's step that binds the pod. It becomes `Request.step`.

Source: kube-scheduler plugins/volumebinding/binder.go (BindPodVolumes), component-helpers
storage/volume/pv_helpers.go (GetBindVolumeToClaim).
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from .forms import patch_request, wait_request
from .places import Place

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...models.plan_objects import TouchedVolumeClaim
    from .request import Request

_SELECTED_NODE = "volume.kubernetes.io/selected-node"


def volume_binding_requests(number: int, claims: tuple[TouchedVolumeClaim, ...]) -> Iterator[Request]:
    """Yield requests that give each claim a volume, or a node to provision one for; then wait for all."""
    for claim in claims:
        yield _reserve_volume(number, claim) if claim.volume is not None else _select_node(number, claim)
    for claim in claims:
        place = Place.of("persistentvolumeclaims", claim.claim)
        yield wait_request(
            number, f"wait until volume claim {claim.claim} is bound", place, "bound", claim.uid
        )


def _reserve_volume(number: int, claim: TouchedVolumeClaim) -> Request:
    """Reserve a volume for a claim, unless another claim has taken it."""
    assert claim.volume is not None
    place = Place.of("persistentvolumes", claim.volume)
    owner = Place.of("persistentvolumeclaims", claim.claim)
    reference = {
        "apiVersion": "v1",
        "kind": "PersistentVolumeClaim",
        "namespace": owner.namespace,
        "name": owner.name,
        "uid": claim.uid,
    }
    names = ("namespace", "name")
    # `claim.reserved` means that the volume's claimRef named this very claim when the plan was made. The
    # patch then requires that it still does. Otherwise it requires that the volume still has no claimRef.
    claim_ref_tests = (
        [{"op": "test", "path": f"/spec/claimRef/{name}", "value": reference[name]} for name in names]
        if claim.reserved
        else [{"op": "test", "path": "/spec/claimRef", "value": None}]
    )
    body = [
        {"op": "test", "path": "/metadata/uid", "value": claim.volume_uid},
        *claim_ref_tests,
        {"op": "add", "path": "/spec/claimRef", "value": reference},
    ]
    description = f"reserve volume {claim.volume} for volume claim {claim.claim}"
    return patch_request(number, "reserve", description, place, body)


def _select_node(number: int, claim: TouchedVolumeClaim) -> Request:
    """Annotate a claim with its pod's node, which makes the provisioner create a volume for that node."""
    place = Place.of("persistentvolumeclaims", claim.claim)
    description = f"provision a volume for volume claim {claim.claim} on node {claim.node}"
    body = {"metadata": {"uid": claim.uid, "annotations": {_SELECTED_NODE: claim.node}}}
    return patch_request(number, "provision", description, place, body)
