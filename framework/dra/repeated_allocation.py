"""Count how many pods with equivalent claims can be allocated on a node in succession.

Nodes whose pools are node-local are independent, so their counts add up.
"""

from typing import TYPE_CHECKING, Final

import numpy as np

from ..definitions.arrays import Bools, Ints
from .allocation import allocation_from_picks
from .allocation_cache import NEVER, AllocationCache
from .verdicts import ERROR, FITS

if TYPE_CHECKING:
    from .state import ClaimState

_TRIAL_CLAIM: Final = "served"
"""The name of the trial claims, of which only the set of used devices matters."""

UNKNOWN: Final = -1
"""The count of a node on which pods must be tried one by one."""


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
        self._counts: Ints = np.zeros(n_nodes, dtype=np.int64)  # how many are known to fit
        self._is_full: Bools = np.zeros(n_nodes, dtype=np.bool_)  # whether no further one does

    def counts(self, claims: ClaimState, limits: Ints) -> Ints:
        """Return how many such pods each node can hold; int64[N].

        Parameters
        ----------
        claims : ClaimState
        limits : int64[N]
            An upper limit for each node.

        Returns
        -------
        int64[N]
            `UNKNOWN` for a node that shares a pool, or on which the allocator ends in an error.
        """
        # A pool's version rises when its usage changes. The padding -1 reads a spare entry that stays 0.
        newest = claims.pool_versions[self._pools].max(axis=1)
        is_stale = (newest != self._versions) & (limits > 0)
        self._versions[is_stale], self._counts[is_stale], self._is_full[is_stale] = newest[is_stale], 0, False
        counts = np.minimum(self._counts, limits)
        for n in np.flatnonzero((counts < limits) & ~self._is_full & self._is_independent).tolist():
            counts[n] = self._count_on(claims, n, int(limits[n]))
        counts[~self._is_independent & (limits > 0)] = UNKNOWN
        return counts

    def _count_on(self, claims: ClaimState, n: int, limit: int) -> int:
        """Allocate on node n until `limit` pods fit or one does not, and take the allocations back."""
        count, result = 0, self._cache.on_node(claims, n)
        if result.verdict == FITS:
            with claims.trial(self._pools[n]) as use:
                while result.verdict == FITS and (count := count + 1) < limit:
                    picks = [pick for claim in result.picks for pick in claim]
                    # The node's name would only go into the allocation's node selector, which is not read.
                    use(allocation_from_picks(f"{_TRIAL_CLAIM} {count}", picks, node=""))
                    result = self._cache.run_allocator(claims, n)
        if result.verdict == ERROR:
            return UNKNOWN
        self._counts[n], self._is_full[n] = count, result.verdict != FITS
        return count
