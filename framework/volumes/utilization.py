"""How much of a node's storage a pod's unbound claims would use, for VolumeBinding's score.

Source: kube-scheduler plugins/volumebinding (Score, scorer.go); KEP-4049.
"""

from collections import Counter
from typing import TYPE_CHECKING

from ...models.kubernetes.quantity import unit_ceil
from .binding import BindingRequest, binder_of
from .provisioning import reported_capacity
from .storage import storage_of

if TYPE_CHECKING:
    from ..index.cluster import Cluster


def utilizations(cluster: Cluster, request: BindingRequest, n: int) -> list[int]:
    """Return, for each storage class, the percentage of node n's storage that a pod's claims request.

    If any claim binds an existing volume, only such claims count, against the size of their volumes.
    Otherwise the claims to provision count, against the capacity that their driver reports for the node.
    """
    bindings = binder_of(cluster).bindings(request, n)
    requirements_by_claim = {
        claim.key: claim.requirements
        for claim in (*request.pinned, *(claim for claim, _ in request.unmatched))
    }
    requested, capacity = Counter[str](), Counter[str]()
    for key, v in bindings.bound:
        requirements = requirements_by_claim[key]
        requested[requirements.storage_class] += unit_ceil(requirements.size)
        capacity[requirements.storage_class] += unit_ceil(
            storage_of(cluster).volumes[v].spec.capacity.get("storage", requirements.size)
        )
    if not bindings.bound:
        for key in bindings.provisioned:
            requirements = requirements_by_claim[key]
            if (free := reported_capacity(cluster, requirements).get(n)) is not None:
                requested[requirements.storage_class] += unit_ceil(requirements.size)
                capacity[requirements.storage_class] = free
    return [min(100, 100 * requested[name] // size) if size else 100 for name, size in capacity.items()]
