"""All devices of a cluster, and the subset that each node can access.

Upstream tries devices in a random order. Here pools are sorted by driver and name, slices by object name, and
devices stay as listed, so the allocator is deterministic. `pools` decides which slices of a pool a node sees
and whether the pool is valid. `devices` describes the classes built here: `Device`, `Slice`, and `View`,
which holds the pools of one node. A *counter slice* has counters but no devices.

Source: k8s.io/dynamic-resource-allocation/structured (pools_experimental.go).
"""

from __future__ import annotations

from functools import cached_property
from operator import itemgetter
from typing import TYPE_CHECKING, Any

import numpy as np

from ...runtime.memory import bulk_allocation
from ..index.node_selection import selector_mask
from .counters import Counters, CounterScope
from .devices import Attribute, Device, DeviceId, PoolId, Slice, View, qualified
from .pools import VisiblePools, WholePools, by_pool

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...models.kubernetes import resource_api as api
    from ..definitions.arrays import Bools, Ints
    from ..index.cluster import Cluster


class Inventory:
    """The devices and pools of one cluster.

    Each `Device` has an `id`, which is its driver, pool and name, and four integers:

    - `number` is its position in `devices`;
    - `identity` numbers its `id`. One device can be listed in several slices or pool generations, and then
      has several numbers but one identity;
    - `content` is equal for devices that no selector can distinguish;
    - `capacity_class` is equal for devices of one driver with equal capacities and request policies.

    Attributes
    ----------
    devices : tuple of Device
        In order.
    contents : list of Device
        One representative for each value of `Device.content`.
    counters : Counters
    ids : dict
        The `Device.identity` of each ID, including devices that appear only in an allocation.
    n_pools : int
        The number of pools that have slices.
    pool_of : list of int
        Pool number by identity; at least `n_pools` for a pool that only an allocation names.
    scopes_of_pool : dict
        By pool number, the scopes whose counters some device consumes.
    has_leak_mattered : bool
        Whether the counter leak has changed a result of the allocator so far (`AllocationCache`).
    error : str
        Why pools cannot be determined (an unparsable node selector); empty otherwise.
    """

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._partitions_enabled = cluster.gates.enabled("DRAPartitionableDevices")
        self._binding_conditions_enabled = cluster.gates.enabled("DRADeviceBindingConditions")
        self._list_attributes_enabled = cluster.gates.enabled("DRAListTypeAttributes")
        self._sharing_enabled = cluster.gates.enabled("DRAConsumableCapacity")
        self.counters = Counters()
        self.ids: dict[DeviceId, int] = {}
        self.pool_of: list[int] = []
        self.contents: list[Device] = []
        self.scopes_of_pool: dict[int, list[CounterScope]] = {}
        self.error = ""
        self.has_leak_mattered = False
        self._pool_numbers: dict[PoolId, int] = {}
        self._content_numbers: dict[Any, int] = {}
        self._capacity_classes: dict[Any, int] = {}
        self._numbers: dict[Any, int] = {}  # of attributes, and of amounts
        # Devices share equal attributes and capacities in memory, which are slow to compare by value.
        self._attributes_by_id: dict[tuple[int, str], tuple[dict[str, Attribute], int]] = {}
        self._capacities_by_id: dict[tuple[int, str], tuple[int, int]] = {}
        self._attribute_by_id: dict[tuple[int, str, str], tuple[str, Attribute]] = {}
        self._pool_scopes: dict[tuple[PoolId, int], CounterScope] = {}
        self._shapes: dict[Any, int] = {}
        self._views: dict[tuple[int | None, ...], View] = {}
        self._view_of_node: dict[int, View] = {}

        enabled = self._enabled_slices()
        counter_slices = [
            item.spec for item in enabled if item.spec.shared_counters and not item.spec.devices
        ]
        self._counter_slices = by_pool(counter_slices)
        for item in enabled:
            self._pool_number((item.spec.driver, item.spec.pool.name))
        self.n_pools = len(self._pool_numbers)
        with_devices = [item for item in enabled if item.spec.devices or not item.spec.shared_counters]
        self._slices = [self._slice(number, item) for number, item in enumerate(with_devices)]
        self._pools = self._pool_validator(counter_slices)
        with bulk_allocation():
            self.devices: tuple[Device, ...] = tuple(self._make_devices())
            self._number_counters()
        # Only indexing needs these, and they have an entry for each device with a UUID.
        del self._content_numbers, self._numbers, self._attributes_by_id, self._attribute_by_id
        self._local_slices: dict[int, list[Slice]] = {}  # by node
        self._multi_node_slices: list[Slice] = []
        for slice_ in self._slices:
            node_name = slice_.spec.node_name
            if not node_name:
                self._multi_node_slices.append(slice_)
            elif node_name in cluster.node_index:
                self._local_slices.setdefault(cluster.node_index[node_name], []).append(slice_)

    def _pool_validator(self, counter_slices: list[api.ResourceSliceSpec]) -> VisiblePools | WholePools:
        """Return the object that turns a node's slices into pools, by the rules of the cluster's release."""
        partitions = self._partitions_enabled
        if self._cluster.release.whole_pools:
            all_slices = [item.spec for item in self._cluster.snapshot.resource_slices]
            return WholePools(self._pool_numbers, counter_slices, all_slices, partitions=partitions)
        return VisiblePools(self._pool_numbers, self._slices, counter_slices, partitions=partitions)

    def _enabled_slices(self) -> list[api.ResourceSlice]:
        """Return the slices that need no disabled feature gate, in the allocator's order."""
        slices = [
            item
            for item in self._cluster.snapshot.resource_slices
            if self._partitions_enabled
            or (item.spec.per_device_node_selection is None and not item.spec.shared_counters)
        ]
        return sorted(slices, key=lambda item: (item.spec.driver, item.spec.pool.name, item.name))

    def _slice(self, number: int, item: api.ResourceSlice) -> Slice:
        """Build a slice. Its devices consume its own counters if it has any, and otherwise the pool's."""
        spec = item.spec
        pool = (spec.driver, spec.pool.name)
        nodes = self._node_mask(spec, f"slice {item.name}")
        if spec.per_device_node_selection:
            for device in spec.devices:
                mask = self._node_mask(device, f"device {device.name} in slice {item.name}")
                nodes = None if nodes is None or mask is None else nodes | mask
        if spec.shared_counters:
            scope = CounterScope(spec.shared_counters)
        else:
            generation = spec.pool.generation
            same_generation = [
                other for other in self._counter_slices.get(pool, ()) if other.pool.generation == generation
            ]
            sets = [counter_set for other in same_generation for counter_set in other.shared_counters]
            scope = self._pool_scopes.setdefault((pool, generation), CounterScope(sets))
        return Slice(number, item.name, spec, nodes, scope)

    def _node_mask(self, item: api.ResourceSliceSpec | api.Device, where: str) -> Bools | None:
        """Return which nodes a slice or a device names; bool[N], None for all.

        The first selector that cannot be parsed sets `error`, whose message names the object as `where`.
        """
        if not item.node_name and item.all_nodes:
            return None
        if not item.node_name and item.node_selector is not None:
            compiled = item.node_selector.compiled
            if any(term.unparsable for term in compiled.terms) and not self.error:
                self.error = f"gather pool information: failed to perform node selection for {where}"
            return selector_mask(self._cluster, compiled)
        named = np.zeros(self._cluster.n_nodes, dtype=np.bool_)
        node = self._cluster.node_index.get(item.node_name or "")
        if node is not None:
            named[node] = True
        return named

    def _make_devices(self) -> Iterator[Device]:
        number = 0
        for slice_ in self._slices:
            slice_.devices = tuple(self._devices_of(slice_, number))
            number += len(slice_.devices)
            yield from slice_.devices

    def _number_counters(self) -> None:
        by_scope: dict[CounterScope, list[Device]] = {}
        for slice_ in self._slices:
            if slice_.scope.sets:
                by_scope.setdefault(slice_.scope, []).extend(slice_.devices)
        for scope, devices in by_scope.items():
            self.counters.add(scope, [d.spec for d in devices], [d.identity for d in devices])
            for device, demand in zip(devices, scope.layout.demands, strict=True):
                device.demand = demand
            if scope.layout.values:
                self.scopes_of_pool.setdefault(self.pool_of[devices[0].identity], []).append(scope)

    def _devices_of(self, slice_: Slice, first_number: int) -> Iterator[Device]:
        """Build a slice's devices, and register their identities, contents and capacity classes."""
        (driver, pool), per_device = slice_.pool, slice_.per_device
        for number, spec in enumerate(slice_.spec.devices, first_number):
            shared = self._sharing_enabled and spec.allow_multiple_allocations
            attributes, attributes_number = self._attributes_of(spec, driver)
            capacity_class, amounts_number = self._capacity_numbers(spec, driver)
            key = (driver, attributes_number, amounts_number, shared)
            content = self._content_numbers.setdefault(key, len(self.contents))
            id_ = DeviceId(driver, pool, spec.name)
            nodes = (
                self._node_mask(spec, f"device {spec.name} in slice {slice_.name}") if per_device else None
            )
            # A device that consumes counters can only be allocated with DRAPartitionableDevices.
            needs_disabled_gate = not self._partitions_enabled and bool(spec.consumes_counters)
            has_disabled_conditions = not self._binding_conditions_enabled and bool(spec.binding_conditions)
            device = Device(
                number,
                self.identify(id_),
                content,
                capacity_class,
                id_,
                spec,
                slice_,
                attributes,
                nodes,
                shared,
                needs_disabled_gate,
                has_disabled_conditions,
            )
            if content == len(self.contents):
                self.contents.append(device)
            yield device

    def _attributes_of(self, spec: api.Device, driver: str) -> tuple[dict[str, Attribute], int]:
        """Return a device's attributes by full name, and a number that is equal for equal ones."""
        entry = self._attributes_by_id.get(key := (id(spec.attributes), driver))
        if entry is None:
            short: list[tuple[str, Attribute]] = []
            full: list[tuple[str, Attribute]] = []  # they win over the same names without a domain
            for name, attribute in spec.attributes.items():
                item = self._attribute_by_id.get((id(attribute), name, driver))
                if item is None:
                    item = qualified(name, driver), _typed(attribute, lists=self._list_attributes_enabled)
                    self._attribute_by_id[id(attribute), name, driver] = item
                (full if "/" in name else short).append(item)
            attributes = dict(items := short + full)
            content = tuple(sorted(items if len(items) == len(attributes) else attributes.items()))
            entry = attributes, self._numbers.setdefault(content, len(self._numbers))
            self._attributes_by_id[key] = entry
        return entry

    def _capacity_numbers(self, spec: api.Device, driver: str) -> tuple[int, int]:
        """Return a device's `capacity_class`, and a number that is equal for equal amounts."""
        if (key := (id(spec.capacity), driver)) not in self._capacities_by_id:
            capacities = sorted(spec.capacity.items(), key=itemgetter(0))
            amounts = tuple((name, capacity.value) for name, capacity in capacities)
            self._capacities_by_id[key] = (
                self._capacity_classes.setdefault((driver, *capacities), len(self._capacity_classes)),
                self._numbers.setdefault(amounts, len(self._numbers)),
            )
        return self._capacities_by_id[key]

    def _pool_number(self, pool: PoolId) -> int:
        return self._pool_numbers.setdefault(pool, len(self._pool_numbers))

    def identify(self, id_: DeviceId) -> int:
        """Return the `Device.identity` of a device ID, assigning a new one if necessary."""
        identity = self.ids.setdefault(id_, len(self.pool_of))
        if identity == len(self.pool_of):
            self.pool_of.append(self._pool_number((id_.driver, id_.pool)))
        return identity

    @cached_property
    def pools_of_nodes(self) -> Ints:
        """The numbers of the pools that each node can access, padded with -1; int64[N, K]."""
        pools = [[pool.number for pool in self.view(n).pools] for n in range(self._cluster.n_nodes)]
        width = max((len(numbers) for numbers in pools), default=0) or 1
        filled = [numbers + [-1] * (width - len(numbers)) for numbers in pools]
        return np.array(filled, dtype=np.int64).reshape(len(pools), width)

    def forget_selections(self) -> None:
        """Drop the matches that views cache by a selection's number, so that another index can use them."""
        for view in self._views.values():
            for key in [key for key in view.cache if isinstance(key, int)]:
                del view.cache[key]

    def view(self, n: int) -> View:
        """Return the devices that node n can reach."""
        view = self._view_of_node.get(n)
        if view is None:
            multi_node = [s for s in self._multi_node_slices if s.nodes is None or s.nodes[n]]
            slices = sorted((*self._local_slices.get(n, ()), *multi_node), key=lambda s: s.number)
            name = self._cluster.node_names[n]
            # Nodes that see the same slices share a view, unless access differs within those slices.
            needs_own_view = self._pools.has_private_view(name) or any(s.per_device for s in slices)
            key = (n if needs_own_view else None, *(s.number for s in slices))
            view = self._views.get(key)
            if view is None:
                pools = self._pools.of(slices, name)
                # Pools whose devices bind under conditions come last.
                ordered = sorted(pools, key=lambda p: any(d.spec.binding_conditions for d in p.devices))
                view = self._views[key] = View(
                    tuple(ordered), n, self._pools.skips_invalid_pools, shapes=self._shapes
                )
            self._view_of_node[n] = view
        return view


def _typed(attribute: api.DeviceAttribute, *, lists: bool) -> Attribute:
    """Return an attribute's kind and value, or an empty kind for a list if `lists` is false."""
    for kind in ("int", "bool", "string", "version"):
        value, several = getattr(attribute, f"{kind}_value"), getattr(attribute, f"{kind}s")
        if value is not None:
            return kind, value
        if several is not None and lists:
            return f"{kind}s", several
    return "", None
