"""The objective tier `firstAvailable`, which prefers earlier alternatives of a device request (KEP-4816)."""

from collections.abc import Mapping
from typing import TYPE_CHECKING

from .index import device_index

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from .allocation import Allocation


def total_alternative_rank(cluster: Cluster, allocations: Mapping[str, Allocation]) -> int:
    """Return the sum of the chosen alternatives' ranks over all requests; the first has rank 0.

    The in-memory claims for extended resources have no alternatives, and are skipped.
    """
    index = device_index(cluster)
    if index is None:
        return 0
    total = 0
    for key, allocation in allocations.items():
        if key not in index.claims:
            continue
        chosen = {result.request for result in allocation.results}
        for request in index.spec(key).requests:
            ranks = [
                rank
                for rank, alternative in enumerate(request.alternatives)
                if alternative.result_name in chosen
            ]
            total += max(ranks, default=0)
    return total
