"""How much of a node's storage a pod's unbound claims would use, for VolumeBinding's score.

Source: kube-scheduler plugins/volumebinding (Score, scorer.go); KEP-4049.
"""

from collections import Counter
from typing import TYPE_CHECKING

from ...models.kubernetes.quantity import unit_ceil
from .binding import Need, binder_of
from .provisioning import reported_capacity
from .storage import storage_of

if TYPE_CHECKING:
    from ..index.cluster import Cluster


def utilizations(cluster: "Cluster", need: Need, n: int) -> list[int]:
    """Return a percentage per storage class: of the volumes to bind if any, else of the reported capacity."""
    bindings = binder_of(cluster).bindings(need, n)
    wishes = {claim.key: claim.wish for claim in (*need.pinned, *(claim for claim, _ in need.open))}
    requested, capacity = Counter[str](), Counter[str]()
    for key, v in bindings.taken:
        wish = wishes[key]
        requested[wish.storage_class] += unit_ceil(wish.size)
        capacity[wish.storage_class] += unit_ceil(
            storage_of(cluster).volumes[v].spec.capacity.get("storage", wish.size)
        )
    for key in () if bindings.taken else bindings.made:
        wish = wishes[key]
        if (free := reported_capacity(cluster, wish).get(n)) is not None:
            requested[wish.storage_class] += unit_ceil(wish.size)
            capacity[wish.storage_class] = free
    return [min(100, 100 * requested[name] // size) if size else 100 for name, size in capacity.items()]
