"""The DRA part of `State`: claim allocations, reservations and device usage.

It starts from the input's allocations and reservations. Placing a pod reserves its claims, and removing it
releases them. As in the claim controller, a claim without consumers is deallocated.

A pod `i` is an index into `Cluster.pods`, a claim's `key` is `namespace/name`, and a device's `identity` is
the number of its ID (`Inventory.identify`).

Source: KEP-4381; pkg/scheduler/framework/plugins/dynamicresources (allocateddevices.go),
pkg/controller/resourceclaim.
"""

from collections.abc import Callable, Hashable, Iterator, Mapping
from contextlib import contextmanager
from copy import copy
from fractions import Fraction
from functools import lru_cache
from itertools import count
from typing import TYPE_CHECKING, Final

import numpy as np

from ...runtime.memory import bulk_allocation
from .allocation import Allocation, DeviceResult
from .capacity import Amounts
from .index import Consumer, DeviceIndex, device_index
from .pod_claims import is_extended

if TYPE_CHECKING:
    from ..definitions.arrays import Ints
    from ..index.cluster import Cluster
    from .counters import CounterScope
    from .devices import View

_NOTHING: Final[Amounts] = {}
# The dictionaries of a `ClaimState`, in two groups. Their values are never changed in place, so shallow
# copies suffice.
_CLAIM_TABLES: Final = ("_added_by_pod", "allocations", "reserved", "_claims_of")
_USAGE_TABLES: Final = ("_exclusive", "_held", "_consumed", "_counters_used")
_stamps = count(1)  # shared by all states, so that diverging copies never reuse a version


@lru_cache(maxsize=1 << 14)
def _sum(total: tuple[int, int], amount: tuple[int, int], sign: int) -> Fraction:
    """Add or subtract two ratios. Few sums are distinct, and a `Fraction` is slow to add or hash."""
    return Fraction(*total) + sign * Fraction(*amount)


class ClaimState:
    """The current allocations and reservations.

    Attributes
    ----------
    allocations : dict
        Claim key to allocation; a claim that is not in it is not allocated.
    reserved : dict
        Claim key to consumers.
    left_over : frozenset of str
        The claims for extended resources that earlier scheduling attempts left in the input. Such a claim
        blocks its pending pod until PostFilter deletes it, which `deallocate` stands for.
    pool_versions : int64[pools + 1]
        A version for each pool that increases when its usage changes. The last entry stays 0: it is the
        version of the padding index -1 in `Inventory.pools_of_nodes`.
    """

    __slots__ = (
        "_added_by_pod",
        "_claims_of",
        "_consumed",
        "_counters_used",
        "_exclusive",
        "_held",
        "_index",
        "_shared_tables",
        "allocations",
        "left_over",
        "pool_versions",
        "reserved",
    )

    def __init__(self, index: DeviceIndex) -> None:
        self._index = index
        self._shared_tables: tuple[tuple[str, ...], ...] = ()  # the groups that a copy may still use
        self.allocations: dict[str, Allocation] = {}
        self.reserved: dict[str, frozenset[Consumer]] = {}
        self.pool_versions: Ints = np.zeros(index.inventory.n_pools + 1, dtype=np.int64)
        self.left_over = frozenset(key for key, claim in index.claims.items() if is_extended(claim))
        self._claims_of: dict[int, tuple[str, ...]] = {}  # pod -> the claims reserved for it
        # By device identity: the number of exclusive allocations, that of all, and the shares' capacity.
        self._exclusive: dict[int, int] = {}
        self._held: dict[int, int] = {}
        self._consumed: dict[int, Amounts] = {}
        self._counters_used: dict[int, int] = {}  # by `CounterScope.first`
        # For each pod that has claims, the allocations and reservations made by its `place`.
        self._added_by_pod: dict[int, tuple[tuple[str, ...], tuple[tuple[str, Consumer], ...]]] = {}
        for key, allocation in index.initial_allocations.items():
            self._allocate(key, allocation)
        for key, claim in index.claims.items():
            if not index.is_reserved_for_empty_group(claim):
                for reference in claim.status.reserved_for:
                    self._reserve(key, index.consumer(claim.namespace, reference))

    @classmethod
    def of(cls, cluster: Cluster) -> ClaimState | None:
        """Return the claims of a cluster's input; None if it uses no devices."""
        index = device_index(cluster)
        if index is None:
            return None
        with bulk_allocation():
            return cls(index)

    # -- changes --

    def place(self, i: int, allocations: Mapping[str, Allocation]) -> None:
        """Allocate claims and reserve all claims of pod i for it.

        Parameters
        ----------
        i : int
        allocations : mapping
            Claim key to allocation, for those of the pod's claims that are not allocated yet.
        """
        consumers = self._index.consumers_of(i, allocations)
        if not consumers and i not in self._claims_of:  # as for most pods, which so never copy the tables
            return
        self._before_change(_CLAIM_TABLES)
        for key, allocation in allocations.items():
            self._allocate(key, allocation)
        new = [(key, consumer) for key, consumer in consumers if consumer not in self.reserved.get(key, ())]
        for key, consumer in new:
            self._reserve(key, consumer)
        self._added_by_pod[i] = (tuple(allocations), tuple(new))

    def remove(self, i: int) -> None:
        """Release the claims of pod i, and deallocate those without another consumer."""
        if i not in self._claims_of and i not in self._added_by_pod:
            return
        self._before_change(_CLAIM_TABLES)
        for key in self._claims_of.get(i, ()):
            self._release(key, i)
            if key not in self.reserved:
                self.deallocate(key)
        self._added_by_pod.pop(i, None)

    def take_back(self, i: int) -> None:
        """Undo `place` for pod i. Several placements must be undone in reverse order."""
        if i not in self._added_by_pod:
            return
        self._before_change(_CLAIM_TABLES)
        allocated, reserved = self._added_by_pod.pop(i)
        for key, consumer in reserved:
            self._release(key, consumer)
        for key in allocated:
            self._free(key)

    def allocate(self, key: str, allocation: Allocation) -> None:
        """Allocate devices to a claim without reserving it."""
        self._before_change(_CLAIM_TABLES)
        self._allocate(key, allocation)

    def deallocate(self, key: str) -> None:
        """Free the devices of a claim, if it has any, and clear its reservations."""
        self._before_change(_CLAIM_TABLES)
        for consumer in self.reserved.get(key, ()):
            self._release(key, consumer)
        self._free(key)
        self.left_over -= {key}

    @contextmanager
    def trial(self, pools: Ints) -> Iterator[Callable[[Allocation], None]]:
        """Yield a function that uses up devices of some pools until the block ends, without a claim."""
        versions = self.pool_versions[pools]
        results: list[DeviceResult] = []

        def use(allocation: Allocation) -> None:
            for result in allocation.results:
                self._update_usage(result, 1)
                results.append(result)

        try:
            yield use
        finally:
            for result in results:
                self._update_usage(result, -1)
            self.pool_versions[pools] = versions  # cached results stay valid

    def is_idle(self, key: str) -> bool:
        """Whether PostFilter may deallocate a claim now.

        Some profile must do so for this claim, and at most one pod, still pending, may have reserved it.
        """
        consumers = self.reserved.get(key, frozenset())
        if len(consumers) > 1 or key in self._index.claims_spared_by_post_filter:
            return False
        # A consumer is a pod's index, or the name of something else, such as a pod group.
        return all(
            isinstance(i, int) and i in self._index.queued and i not in self._added_by_pod for i in consumers
        )

    def bindings(self) -> Hashable:
        """Return all allocations and reservations as one value."""
        return tuple(sorted(self.allocations.items())), tuple(sorted(self.reserved.items()))

    def copy(self) -> ClaimState:
        """Return an independent copy. Most copies never change, so each copies a table when it first does."""
        self._shared_tables = _CLAIM_TABLES, _USAGE_TABLES
        other = copy(self)
        other.pool_versions = self.pool_versions.copy()
        return other

    def extended(self, cluster: Cluster) -> ClaimState:
        """Return a copy for a cluster that has the same pods and devices, and more nodes."""
        other = self.copy()
        index = device_index(cluster)
        assert index is not None
        other._index = index  # noqa: SLF001 (another of this class)
        return other

    # -- device usage (`partial_allocation.Usage`) --

    def in_use(self, identity: int) -> bool:
        """Whether a device belongs to a claim alone."""
        return identity in self._exclusive

    def is_held(self, identity: int) -> bool:
        """Whether any claim holds a device, alone or with others; `adminAccess` does not count."""
        return identity in self._held

    def consumed(self, identity: int) -> Amounts:
        """Return the consumed capacities of a shared device; read-only."""
        return self._consumed.get(identity, _NOTHING)

    def counters_used(self, scope: CounterScope) -> int:
        """Return the packed consumption of a scope's counters."""
        return self._counters_used.get(scope.first, 0)

    def usage_key(self, view: View) -> Hashable:
        """Return everything that the allocator reads of the usage of a view's devices, by position."""
        if (entry := view.cache.get("usage")) is None:
            entry = view.cache["usage"] = (
                [device.identity for device in view.devices],
                [device.identity for device in view.devices if device.shared],
                list({device.slice.scope: None for device in view.devices if device.demand.guards}),
            )
        identities, shared, scopes = entry
        return (
            bytes(map(self._exclusive.__contains__, identities)),
            bytes(map(self._held.__contains__, shared)),
            *map(self.counters_used, scopes),
            *[(*used, *map(Fraction.as_integer_ratio, used.values())) for used in map(self.consumed, shared)],
        )

    # -- details --

    def _before_change(self, tables: tuple[str, ...]) -> None:
        if tables in self._shared_tables:
            self._shared_tables = tuple(group for group in self._shared_tables if group != tables)
            for name in tables:
                setattr(self, name, getattr(self, name).copy())  # unlike `dict()`, fast after deletions too

    def _allocate(self, key: str, allocation: Allocation) -> None:
        self.allocations[key] = allocation
        for result in allocation.results:
            self._update_usage(result, 1)

    def _free(self, key: str) -> None:
        allocation = self.allocations.pop(key, None)
        if allocation is not None:
            for result in allocation.results:
                self._update_usage(result, -1)

    def _update_usage(self, result: DeviceResult, sign: int) -> None:
        """Count a device as allocated (`sign` 1) or freed (-1), and give its pool a new version."""
        if result.admin:
            return
        if self._shared_tables:
            self._before_change(_USAGE_TABLES)
        inventory = self._index.inventory
        identity = inventory.identify(result.id)
        pool = inventory.pool_of[identity]
        if pool < inventory.n_pools:
            self.pool_versions[pool] = next(_stamps)
        shared = bool(result.share) and self._index.sharing_enabled
        for counts in (self._held,) if shared else (self._held, self._exclusive):
            counts[identity] = counts.get(identity, 0) + sign
            if not counts[identity]:
                del counts[identity]
        if self._held.get(identity, 0) == max(sign, 0):  # it has its first holder, or lost its last
            for scope in inventory.scopes_of_pool.get(pool, ()):
                change = sign * scope.packed.get(identity, 0)
                self._counters_used[scope.first] = self.counters_used(scope) + change
        if shared:
            before = self._consumed.get(identity, _NOTHING)
            after = self._consumed[identity] = dict(before)
            for name, amount in result.consumed:
                after[name] = _sum(before.get(name, 0).as_integer_ratio(), amount.as_integer_ratio(), sign)

    def _reserve(self, key: str, consumer: Consumer) -> None:
        self.reserved[key] = self.reserved.get(key, frozenset()) | {consumer}
        if isinstance(consumer, int):
            self._claims_of[consumer] = (*self._claims_of.get(consumer, ()), key)

    def _release(self, key: str, consumer: Consumer) -> None:
        remaining = self.reserved[key] - {consumer}
        if remaining:
            self.reserved[key] = remaining
        else:
            del self.reserved[key]
        if isinstance(consumer, int):
            self._claims_of[consumer] = tuple(k for k in self._claims_of[consumer] if k != key)
