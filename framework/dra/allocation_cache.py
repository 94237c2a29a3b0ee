"""A cache of the allocator's result on each node, shared by all pods with equivalent claims.

A result depends only on the devices that the node can access and on their usage. Each change to a pool's
usage gives the pool a new, higher version (`ClaimState.pool_versions`). A cached result is therefore valid as
long as the highest version among the node's pools is unchanged. Results that need a search are also kept by
the shape and usage of the devices, so that nodes in equal states share them.

`Inventory.pools_of_nodes` is padded with -1. That index reads a spare last entry of `pool_versions`, which
stays 0 and so never raises the highest version.
"""

from collections.abc import Hashable, Sequence
from fractions import Fraction
from typing import TYPE_CHECKING, Final

import numpy as np

from ..definitions.arrays import Bools, Ints
from .allocation import Pick
from .capacity import Amounts
from .claims import Alternative, ClaimSpec
from .devices import View
from .inventory import Inventory
from .plain_shares import plain_shares
from .search import AllocatorOptions, InvalidPoolsError, SearchError, SearchTimeout, allocate
from .selection import AllocatorError
from .verdicts import ERROR, FITS, INVALID_POOL, NO_FIT, TIMEOUT, AllocatorResult

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from .state import ClaimState

NEVER: Final = -1
"""The version of a node for which nothing is cached."""


_MAX_STATES: Final = 4096
"""The most results that one cache keeps by usage; beyond it, all are dropped."""

_Positions = list[list[tuple[Alternative, int, Amounts | None]]]
"""The picks of each claim, with each device as its position in the view."""


class AllocationCache:
    """The allocator's results for some claims, cached by node.

    Parameters
    ----------
    inventory : Inventory
    specs : sequence of ClaimSpec
    options : AllocatorOptions
    """

    def __init__(self, inventory: Inventory, specs: Sequence[ClaimSpec], options: AllocatorOptions) -> None:
        self._inventory = inventory
        self._options = options
        self._without_counter_leak: AllocationCache | None = None
        self._specs = tuple(specs)
        self._by_usage: dict[Hashable, _Positions | None] = {}
        n_nodes = len(inventory.pools_of_nodes)
        self._verdicts: NDArray[np.uint8] = np.zeros(n_nodes, dtype=np.uint8)
        self._versions: Ints = np.full(n_nodes, NEVER, dtype=np.int64)
        self._results: list[AllocatorResult | None] = [None] * n_nodes
        # By node, the version and result before those, since dry runs alternate between two states.
        self._earlier: dict[int, tuple[int, AllocatorResult | None]] = {}

    @property
    def without_counter_leak(self) -> AllocationCache:
        """The cache for the same claims under the documented rules.

        Some releases *leak* counters: a device that fails a taint or a constraint keeps its counters consumed
        for the rest of the search, which can then miss an allocation. In other releases, this is `self`.
        """
        if not self._options.leaks_counters:
            return self
        if self._without_counter_leak is None:
            options = self._options._replace(leaks_counters=False)
            self._without_counter_leak = AllocationCache(self._inventory, self._specs, options)
        return self._without_counter_leak

    def on_node(self, claims: ClaimState, n: int) -> AllocatorResult:
        """Return the allocator's result on node n, from the cache if it is still valid."""
        version = max(claims.pool_versions[self._inventory.pools_of_nodes[n]].tolist())
        result = self._results[n]
        return self._refresh(claims, n, version) if result is None or self._versions[n] != version else result

    def _refresh(self, claims: ClaimState, n: int, version: int) -> AllocatorResult:
        earlier_version, result = self._earlier.get(n, (NEVER, None))
        self._earlier[n] = self._versions.item(n), self._results[n]
        if result is None or earlier_version != version:
            result = self.run_allocator(claims, n)
        self._results[n] = result
        self._verdicts[n] = result.verdict
        self._versions[n] = version
        return result

    def verdicts(self, claims: ClaimState, nodes: Bools) -> NDArray[np.uint8]:
        """Return the verdicts on some nodes; uint8[N], read-only, undefined for the other nodes."""
        newest = claims.pool_versions.take(self._inventory.pools_of_nodes.T).max(axis=0)
        for n in (nodes & (newest != self._versions)).nonzero()[0].tolist():
            self._refresh(claims, n, newest.item(n))
        return self._verdicts

    def exhausted(self, claims: ClaimState, n: int) -> list[tuple[str, Fraction, Fraction]]:
        """Return the counters each of which alone keeps the claims from fitting on node n.

        Each entry holds the counter's label, its total value and the amount that is still free.
        """
        inventory = self._inventory
        view, counters = inventory.view(n), inventory.counters
        exhausted = []
        devices = [device for pool in view.pools for device in pool.devices]
        counter_numbers = {number for device in devices for number, _ in device.counters}
        for number in sorted(counter_numbers):
            freed = counters.without_limit(number)
            if allocate(view, self._specs, claims, freed, self._options) is not None:
                amounts = (amount for i, amount in counters.consumers_of(number).items() if claims.is_held(i))
                value = counters.values[number]
                exhausted.append((counters.labels[number], value, value - sum(amounts, Fraction(0))))
        return exhausted

    def run_allocator(self, claims: ClaimState, n: int) -> AllocatorResult:
        """Run the allocator on node n, without caching the result."""
        if self._inventory.error:
            return AllocatorResult(ERROR, error=AllocatorError(self._inventory.error))
        try:
            picks = self._allocate(self._inventory.view(n), claims)
        except SearchTimeout:
            return AllocatorResult(TIMEOUT)
        except InvalidPoolsError:
            return AllocatorResult(INVALID_POOL)
        except SearchError as error:
            return AllocatorResult(ERROR, claim=error.claim, error=error.error)
        return AllocatorResult(NO_FIT) if picks is None else AllocatorResult(FITS, tuple(map(tuple, picks)))

    def _allocate(self, view: View, claims: ClaimState) -> list[list[Pick]] | None:
        """Return what `allocate` does, searching only once for each state of equivalent devices."""
        specs, counters, devices = self._specs, self._inventory.counters, view.devices
        fast_path = plain_shares(view, specs, repeated=self._options.repeated_shares)
        if fast_path is not None:
            return fast_path.first(view, claims, counters)
        key = claims.usage_key(view), *[view.shape(spec.attributes) for spec in specs]
        if key not in self._by_usage:
            if len(self._by_usage) >= _MAX_STATES:
                self._by_usage.clear()
            picks = allocate(view, specs, claims, counters, self._options)
            if self._options.leaks_counters and not self._inventory.has_leak_mattered:
                exact = self.without_counter_leak.run_allocator(claims, view.node)
                self._inventory.has_leak_mattered = exact.verdict == TIMEOUT or list(
                    map(list, exact.picks)
                ) != (picks or [])
            self._by_usage[key] = (
                None
                if picks is None
                else [[(a, devices.index(d), used) for a, d, used in claim] for claim in picks]
            )
            return picks
        if (positions := self._by_usage[key]) is None:
            return None
        return [[Pick(a, devices[k], used) for a, k, used in claim] for claim in positions]
