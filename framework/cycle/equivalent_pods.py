"""Recognise pods that fit on the same nodes, so that a result for one of them can be reused for the others.

Pods of one class (`PodInfo.cls`) always do. Pods that each have their own ResourceClaims are in different
classes, but fit on the same nodes if they are otherwise equal (`PodInfo.cls_ignoring_claims`) and their
claims are unallocated and have equal requests.
"""

from collections.abc import Hashable
from typing import TYPE_CHECKING

from ..dra.extended import device_backed_resources
from ..dra.index import device_index
from ..dra.pod_claims import UnusableClaimError

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State


def equivalence_key(cluster: Cluster, state: State, i: int) -> Hashable:
    """Return a key that is equal for pods that fit on the same nodes in the current state.

    Such pods are of one class, or differ only in unallocated claims with equal requests.
    """
    info = cluster.pods[i]
    has_claims = info.has_rare_fields and info.pod.spec.resource_claims
    spec_ids = _claim_spec_ids(cluster, state, i) if has_claims else None
    return info.cls if spec_ids is None else (info.cls_ignoring_claims, spec_ids)


def _claim_spec_ids(cluster: Cluster, state: State, i: int) -> tuple[int, ...] | None:
    """Return an id for the requests of each of pod i's claims, in order.

    None if the requests alone do not decide: a claim is missing, allocated, reserved or owned by a group, or
    devices serve extended resources.
    """
    index = device_index(cluster)
    if index is None or state.claims is None or device_backed_resources(cluster, i):
        return None
    try:
        claims = index.claims_of(i)
    except UnusableClaimError:
        return None
    allocated, reserved = state.claims.allocations, state.claims.reserved
    if any(claim.group or claim.key in allocated or claim.key in reserved for claim in claims):
        return None
    return tuple(index.spec(claim.key).number for claim in claims)
