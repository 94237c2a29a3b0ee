"""A node's view of the pools: usable devices, missing slices and errors.

Only matching slices of a pool's highest generation count. Completeness and error handling depend on the
release:

- `VisiblePools` (1.34) counts the slices that match the node. That release has no separate counter slices;
  if a pool has them anyway, its slices are counted over all nodes, as from 1.35.
- `WholePools` (from 1.35) counts the slices of all nodes if the node sees too few. A pool with missing slices
  or references to unpublished counters offers no devices. One that is being replaced on other nodes is
  skipped.

Source: k8s.io/dynamic-resource-allocation/structured (pools_stable.go, pools_incubating.go).

A *counter slice* has counters but no devices. The attribute `skips_invalid_pools` of both classes says
whether that release's allocator skips an invalid pool, instead of ending with an error.
"""

from __future__ import annotations

from itertools import groupby
from typing import TYPE_CHECKING

from .counters import counter_error
from .devices import Pool, PoolId

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ...models.kubernetes import resource_api as api
    from .devices import Slice


def by_pool(specs: Iterable[api.ResourceSliceSpec]) -> dict[PoolId, list[api.ResourceSliceSpec]]:
    """Sort slices by pool."""
    pools: dict[PoolId, list[api.ResourceSliceSpec]] = {}
    for spec in specs:
        pools.setdefault((spec.driver, spec.pool.name), []).append(spec)
    return pools


class VisiblePools:
    """Validates pools using the slices that a node sees.

    Parameters
    ----------
    numbers : mapping
        The index of each pool, which becomes `Pool.number`.
    slices : sequence of Slice
        Those with devices.
    counter_slices : sequence of ResourceSliceSpec
        Those that only have counters.
    partitions : bool
        Whether devices may share counters (gate).
    """

    skips_invalid_pools = False

    def __init__(
        self,
        numbers: Mapping[PoolId, int],
        slices: Sequence[Slice],
        counter_slices: Sequence[api.ResourceSliceSpec],
        *,
        partitions: bool,
    ) -> None:
        self._numbers = numbers
        self._counter_slices = by_pool(counter_slices)
        self._of_pool = by_pool(item.spec for item in slices)
        self._partitions = partitions

    def has_private_view(self, node: str) -> bool:
        """Return False: counter slices never keep a node from sharing its cached view with other nodes."""
        return False

    def of(self, slices: Sequence[Slice], node: str) -> tuple[Pool, ...]:
        """Return the pools that a node sees.

        Parameters
        ----------
        slices : sequence of Slice
            Those that match the node, in order.
        node : str
        """
        return tuple(self._pool(pool, list(group)) for pool, group in groupby(slices, key=lambda s: s.pool))

    def _pool(self, pool: PoolId, slices: list[Slice]) -> Pool:
        """Build a pool from the slices of it that a node sees, and check its completeness and validity."""
        counter_slices = self._counter_slices.get(pool, [])
        generation = max(
            *(s.generation for s in slices), *(spec.pool.generation for spec in counter_slices), -1
        )
        current = [s for s in slices if s.generation == generation]
        counted_slices = [s.spec for s in current]
        current_counter_slices = [spec for spec in counter_slices if spec.pool.generation == generation]
        if current_counter_slices:
            counted_slices = [
                s for s in self._of_pool[pool] if s.pool.generation == generation
            ] + current_counter_slices
        invalid = _duplicate_name_error(current)
        if self._partitions and not invalid:
            # `scope.sets` are the counter sets that the devices of a slice may consume.
            errors = (counter_error(s.scope.sets, s.spec.devices) for s in current)
            invalid = next(filter(None, errors), "")
        return Pool(
            number=self._numbers[pool],
            driver=pool[0],
            name=pool[1],
            devices=tuple(device for s in current for device in s.devices),
            incomplete=len(counted_slices) != counted_slices[0].pool.resource_slice_count,
            invalid=invalid,
        )


class WholePools:
    """Validates pools using the slices of all nodes.

    Parameters
    ----------
    numbers : mapping
        The index of each pool, which becomes `Pool.number`.
    counter_slices : sequence of ResourceSliceSpec
        The slices that only have counters.
    all_slices : sequence of ResourceSliceSpec
        All slices of the cluster.
    partitions : bool
        Whether devices may share counters (gate).
    """

    skips_invalid_pools = True

    def __init__(
        self,
        numbers: Mapping[PoolId, int],
        counter_slices: Sequence[api.ResourceSliceSpec],
        all_slices: Sequence[api.ResourceSliceSpec],
        *,
        partitions: bool,
    ) -> None:
        self._numbers = numbers
        self._all_slices = by_pool(all_slices)
        self._partitions = partitions
        # By node name. A counter slice without one is listed under "", and every node sees it.
        self._counter_slices: dict[str, list[api.ResourceSliceSpec]] = {}
        for spec in counter_slices:
            self._counter_slices.setdefault(spec.node_name or "", []).append(spec)

    def has_private_view(self, node: str) -> bool:
        """Whether the node has its own counter slices, and so cannot share a cached view with others."""
        return node in self._counter_slices

    def of(self, slices: Sequence[Slice], node: str) -> tuple[Pool, ...]:
        """Return the pools that a node sees; see `VisiblePools.of`."""
        matching: dict[PoolId, list[Slice]] = {}
        for item in slices:
            matching.setdefault(item.pool, []).append(item)
        counter_slices = by_pool((*self._counter_slices.get("", ()), *self._counter_slices.get(node, ())))
        pools = (
            self._pool(pool, matching.get(pool, []), counter_slices.get(pool, []))
            for pool in sorted({*matching, *counter_slices})
        )
        return tuple(pool for pool in pools if pool is not None)

    def _pool(
        self, pool: PoolId, slices: list[Slice], counter_slices: list[api.ResourceSliceSpec]
    ) -> Pool | None:
        """Return a pool, or None if it is incomplete here and other nodes have a newer generation."""
        generation = max(spec.pool.generation for spec in (*(s.spec for s in slices), *counter_slices))
        current = [s for s in slices if s.generation == generation]
        current_counter_slices = [spec for spec in counter_slices if spec.pool.generation == generation]
        visible = [*(s.spec for s in current), *current_counter_slices]
        needed = visible[0].pool.resource_slice_count
        elsewhere: list[api.ResourceSliceSpec] = []
        complete = len(visible) == needed
        if not complete:
            all_slices = self._all_slices[pool]
            if any(spec.pool.generation > generation for spec in all_slices):
                return None
            all_slices = [spec for spec in all_slices if spec.pool.generation == generation]
            complete = len(all_slices) == needed
            elsewhere = [spec for spec in all_slices if all(spec is not other for other in visible)]
        invalid = self._error(current, current_counter_slices, elsewhere) if complete else ""
        return Pool(
            number=self._numbers[pool],
            driver=pool[0],
            name=pool[1],
            devices=tuple(d for s in current for d in s.devices) if complete and not invalid else (),
            incomplete=not complete,
            invalid=invalid,
        )

    def _error(
        self,
        current: list[Slice],
        current_counter_slices: list[api.ResourceSliceSpec],
        elsewhere: list[api.ResourceSliceSpec],
    ) -> str:
        """Return why a complete pool is invalid, or an empty string. `elsewhere` are other nodes' slices."""
        duplicate = _duplicate_name_error(current)
        if duplicate or not self._partitions:
            return duplicate
        sets = [item for spec in current_counter_slices for item in spec.shared_counters]
        device_slices = [spec for spec in (*(s.spec for s in current), *elsewhere) if spec.devices]
        # A slice that declares counters of its own may consume only those.
        device_errors = (counter_error(spec.shared_counters or sets, spec.devices) for spec in device_slices)
        duplicate_set = counter_error(sets, devices=())  # without devices, it only checks the sets' names
        return duplicate_set or next(filter(None, device_errors), "")


def _duplicate_name_error(slices: Iterable[Slice]) -> str:
    """Return the error message for the first duplicate device name; empty if there is none."""
    names: set[str] = set()
    for device in (device for s in slices for device in s.devices):
        if device.id.device in names:
            return f"duplicate device name {device.id.device}"
        names.add(device.id.device)
    return ""
