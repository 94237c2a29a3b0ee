"""Count how many pods with equivalent claims can be allocated on a node in succession.

Nodes whose pools are node-local are independent, so their counts add up.
"""

from typing import TYPE_CHECKING, Final

import numpy as np

from ..definitions.arrays import Bools, Ints
from .allocation import Allocation, allocation_from_picks
from .allocation_cache import ERROR, FITS, NEVER, AllocationCache

if TYPE_CHECKING:
    from .state import ClaimState

_TRIAL_CLAIM: Final = "served"
"""The key of all trial claims in a scratch state, where only the set of used devices matters."""


class RepeatedAllocation:
    """Per-node allocation counts for equivalent claims, recomputed only after changes.

    Parameters
    ----------
    cache : AllocationCache
        The allocator's results for the claims.
    pools_of_nodes : int64[N, K]
        The numbers of the pools that each of the N nodes can access, padded with -1.
    """

    def __init__(self, cache: AllocationCache, pools_of_nodes: Ints) -> None:
        n_nodes = len(pools_of_nodes)
        self._cache = cache
        self._pools = pools_of_nodes
        numbers, users = np.unique(pools_of_nodes, return_counts=True)
        common = numbers[(users > 1) & (numbers >= 0)]
        self._is_independent: Bools = ~np.logical_or.reduce(np.isin(pools_of_nodes, common), axis=1)
        self._versions: Ints = np.full(n_nodes, NEVER, dtype=np.int64)
        self._allocations: list[list[Allocation]] = [[] for _ in range(n_nodes)]
        self._is_full = [False] * n_nodes

    def count(self, claims: "ClaimState", nodes: Ints, limits: Ints, max_pods: int) -> int | None:
        """Return how many such pods the given nodes can hold in total.

        Parameters
        ----------
        claims : ClaimState
        nodes : int64[K]
        limits : int64[K]
            An upper limit for each node.
        max_pods : int
            An upper limit for the total, at which counting stops.

        Returns
        -------
        int or None
            None if nodes share pools, or if the allocator ends in an error.
        """
        if not self._is_independent[nodes].all():
            return None
        # A pool's version rises when its usage changes. The padding -1 reads a spare entry that stays 0.
        newest = claims.pool_versions[self._pools[nodes]].max(axis=1).tolist()
        scratch: ClaimState | None = None
        total = 0
        for n, version, limit in zip(nodes.tolist(), newest, limits.tolist(), strict=True):
            if self._versions[n] != version:
                # The usage of the node's pools has changed, so count again from zero.
                self._versions[n] = version
                self._allocations[n] = []
                self._is_full[n] = False
            target = min(limit, max_pods - total)
            if len(self._allocations[n]) < target and not self._is_full[n]:
                scratch = claims.copy() if scratch is None else scratch
                if not self._allocate_more(claims, scratch, n, target):
                    return None
            total += min(len(self._allocations[n]), target)
            if total == max_pods:
                break
        return total

    def _allocate_more(self, claims: "ClaimState", scratch: "ClaimState", n: int, target: int) -> bool:
        """Allocate on node n in `scratch` until `target` pods fit; return False after an allocator error."""
        allocations = self._allocations[n]
        for allocation in allocations:
            scratch.allocate(_TRIAL_CLAIM, allocation)
        while len(allocations) < target:
            # Until the first allocation, the node is as in `claims`, for which the result may be cached.
            result = self._cache.run_allocator(scratch, n) if allocations else self._cache.on_node(claims, n)
            if result.verdict == ERROR:
                return False
            if result.verdict != FITS:
                self._is_full[n] = True
                break
            picks = [pick for claim in result.picks for pick in claim]
            # The node's name would only go into the allocation's node selector, which nothing reads here.
            allocations.append(allocation_from_picks(f"{_TRIAL_CLAIM} {len(allocations)}", picks, node=""))
            scratch.allocate(_TRIAL_CLAIM, allocations[-1])
        return True
