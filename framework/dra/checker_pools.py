"""The checker's view of pools: the slices visible to a node, their completeness and consistency.

Written from the API documentation, independently of the allocator's `pools`.

A pool is published as one or more ResourceSlices. Each states the pool's generation and how many slices that
generation has, and the pool is *complete* if all of them exist. Depending on the release, a node validates a
pool using the slices of all nodes (`_pool_from_all`), or only those that it sees (`_pool_from_visible`).
"""

from collections.abc import Callable, Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

from ...models.kubernetes import resource_api as api

if TYPE_CHECKING:
    from ...models.kubernetes.node import Node
    from ..definitions.releases import Release

Sees = Callable[["Node", api.ResourceSlice], bool]
"""Whether a node sees a slice."""


class PublishedPool(NamedTuple):
    """A pool as one node sees it.

    Attributes
    ----------
    name : tuple of (str, str)
        Driver and pool.
    slices : list of ResourceSlice
        The usable slices of the newest generation. They can include some that the node does not see
        (`_pool_from_visible`).
    complete : bool
        Whether all slices of the pool are published.
    """

    name: tuple[str, str]
    slices: list[api.ResourceSlice]
    complete: bool


class PublishedPools:
    """The pools of a snapshot.

    Parameters
    ----------
    enabled : sequence of ResourceSlice
        The slices that need no disabled feature gate.
    all_slices : sequence of ResourceSlice
    release : Release
    partitions : bool
        Whether devices may share counters.
    """

    def __init__(
        self,
        enabled: Sequence[api.ResourceSlice],
        all_slices: Sequence[api.ResourceSlice],
        release: Release,
        *,
        partitions: bool,
    ) -> None:
        self._validates_whole_pools = release.whole_pools
        self._partitions = partitions
        self._consumed: dict[tuple[int, ...], set[tuple[str, str]]] = {}
        self._pools = _by_pool(enabled)
        self._all_pools = self._pools if len(all_slices) == len(enabled) else _by_pool(all_slices)
        # Node name -> (position, name) of its local pools. Pools that several nodes may see are under "".
        self._pools_by_node: dict[str, list[tuple[int, tuple[str, str]]]] = {}
        for number, (name, slices) in enumerate(self._pools.items()):
            node_names = {_only_node(item) for item in slices}
            for node_name in {""} if "" in node_names else node_names:
                self._pools_by_node.setdefault(node_name, []).append((number, name))

    def of(self, node: Node, sees: Sees) -> Iterator[PublishedPool]:
        """Iterate over the pools that a node sees."""
        candidates = sorted((*self._pools_by_node.get("", ()), *self._pools_by_node.get(node.name, ())))
        for _, name in candidates:
            if self._validates_whole_pools:
                pool = self._pool_from_all(name, self._pools[name], node, sees)
            else:
                pool = _pool_from_visible(name, self._pools[name], node, sees)
            if pool is not None:
                yield pool

    def _pool_from_all(
        self, name: tuple[str, str], slices: list[api.ResourceSlice], node: Node, sees: Sees
    ) -> PublishedPool | None:
        """Validate a pool using all its slices; an incomplete or inconsistent pool offers no device."""

        def is_visible(item: api.ResourceSlice) -> bool:
            if _is_counter_slice(item):  # visible unless it names another node
                return item.spec.node_name in (None, "", node.name)
            return sees(node, item)

        visible = [item for item in slices if is_visible(item)]
        if not visible:
            return None
        newest = max(item.spec.pool.generation for item in visible)
        visible = [item for item in visible if item.spec.pool.generation == newest]
        expected = visible[0].spec.pool.resource_slice_count
        if len(visible) == expected:
            # The node sees a whole generation. Like upstream, do not look at other slices, even newer ones.
            pool_slices = visible
        elif any(item.spec.pool.generation > newest for item in self._all_pools[name]):
            return None  # the pool is being replaced, and the node does not see the new generation
        else:  # the missing slices may belong to other nodes
            pool_slices = [item for item in self._all_pools[name] if item.spec.pool.generation == newest]
        complete = len(pool_slices) == expected
        usable = complete and self._is_consistent(visible, pool_slices)
        return PublishedPool(name, [item for item in visible if usable and item.spec.devices], complete)

    def _is_consistent(self, visible: list[api.ResourceSlice], pool_slices: list[api.ResourceSlice]) -> bool:
        """Whether visible devices and counter sets have unique names, and all consumed counters exist."""
        if _has_duplicates([device.name for item in visible for device in item.spec.devices]):
            return False
        if not self._partitions:
            return True
        counter_slices = [item for item in visible if _is_counter_slice(item)]
        set_names = [counter_set.name for item in counter_slices for counter_set in item.spec.shared_counters]
        if _has_duplicates(set_names):
            return False
        pool_counters = {counter for item in counter_slices for counter in _declared_counters(item)}
        # A slice that declares counters of its own may consume only those.
        return all(
            self._consumed_by(item) <= (_declared_counters(item) or pool_counters) for item in pool_slices
        )

    def _consumed_by(self, item: api.ResourceSlice) -> set[tuple[str, str]]:
        key = tuple([id(device.consumes_counters) for device in item.spec.devices])  # shared if equal
        if key not in self._consumed:
            self._consumed[key] = _consumed_counters(item)
        return self._consumed[key]


def _has_duplicates(names: list[str]) -> bool:
    return len(set(names)) < len(names)


def _consumed_counters(item: api.ResourceSlice) -> set[tuple[str, str]]:
    """Return the (counter set, counter) names that the devices of a slice consume."""
    return {
        (consumption.counter_set, counter)
        for device in item.spec.devices
        for consumption in device.consumes_counters
        for counter in consumption.counters
    }


def _declared_counters(item: api.ResourceSlice) -> set[tuple[str, str]]:
    """Return the (counter set, counter) names that a slice declares."""
    return {
        (counter_set.name, counter)
        for counter_set in item.spec.shared_counters
        for counter in counter_set.counters
    }


def _only_node(item: api.ResourceSlice) -> str:
    """Return the only node that can see a slice; empty if other nodes may see it."""
    return "" if item.spec.per_device_node_selection else item.spec.node_name or ""


def _is_counter_slice(item: api.ResourceSlice) -> bool:
    """Whether a slice has nothing but counters."""
    return bool(item.spec.shared_counters) and not item.spec.devices


def _by_pool(slices: Sequence[api.ResourceSlice]) -> dict[tuple[str, str], list[api.ResourceSlice]]:
    pools: dict[tuple[str, str], list[api.ResourceSlice]] = {}
    for item in slices:
        pools.setdefault((item.spec.driver, item.spec.pool.name), []).append(item)
    return pools


def _pool_from_visible(
    name: tuple[str, str], slices: list[api.ResourceSlice], node: Node, sees: Sees
) -> PublishedPool | None:
    """Validate a pool using the slices the node sees.

    A *counter slice* has counters but no devices. If the newest generation has one, the pool is validated as
    a whole instead, and the result also lists the slices that the node does not see.
    """
    counter_slices = [item for item in slices if _is_counter_slice(item)]
    visible = [item for item in slices if not _is_counter_slice(item) and sees(node, item)]
    if not visible:
        return None
    newest = max(item.spec.pool.generation for item in (*visible, *counter_slices))
    has_counter_slice = any(item.spec.pool.generation == newest for item in counter_slices)
    counted = [
        item for item in (slices if has_counter_slice else visible) if item.spec.pool.generation == newest
    ]
    complete = bool(counted) and len(counted) == counted[0].spec.pool.resource_slice_count
    return PublishedPool(name, counted, complete)
