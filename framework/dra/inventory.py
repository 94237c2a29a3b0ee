"""All devices of a cluster, and the subset that each node can access.

Upstream tries devices in a random order. Here pools are sorted by driver and name, slices by object name, and
devices stay as listed, so the allocator is deterministic. `pools` decides which slices of a pool a node sees
and whether the pool is valid. `devices` describes the classes built here: `Device`, `Slice`, and `View`,
which holds the pools of one node. A *counter slice* has counters but no devices.

Source: k8s.io/dynamic-resource-allocation/structured (pools_experimental.go).
"""

from collections.abc import Iterator
from functools import cached_property
from operator import itemgetter
from typing import TYPE_CHECKING, Any

import numpy as np

from ...models.kubernetes import resource_api as api
from ..definitions.arrays import Bools, Ints
from ..index.node_selection import selector_mask
from .counters import Counters, CounterScope
from .devices import Attribute, Device, DeviceId, PoolId, Slice, View, qualified
from .pools import VisiblePools, WholePools, by_pool

if TYPE_CHECKING:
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
    error : str
        Why pools cannot be determined (an unparsable node selector); empty otherwise.
    """

    def __init__(self, cluster: "Cluster") -> None:
        self._cluster = cluster
        self._partitions_enabled = cluster.gates.enabled("DRAPartitionableDevices")
        self._binding_conditions_enabled = cluster.gates.enabled("DRADeviceBindingConditions")
        self._list_attributes_enabled = cluster.gates.enabled("DRAListTypeAttributes")
        self._sharing_enabled = cluster.gates.enabled("DRAConsumableCapacity")
        self.counters = Counters()
        self.ids: dict[DeviceId, int] = {}
        self.pool_of: list[int] = []
        self.contents: list[Device] = []
        self.error = ""
        self._pool_numbers: dict[PoolId, int] = {}
        self._content_numbers: dict[Any, int] = {}
        self._capacity_classes: dict[Any, int] = {}
        self._numbers: dict[Any, int] = {}  # of attributes, and of amounts
        # Devices share equal attributes and capacities in memory, which are slow to compare by value.
        self._attributes_by_id: dict[tuple[int, str], tuple[dict[str, Attribute], int]] = {}
        self._capacities_by_id: dict[tuple[int, str], tuple[int, int]] = {}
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
        self.devices: tuple[Device, ...] = tuple(self._make_devices())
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
            scope = CounterScope(self.counters, number, spec.shared_counters)
        else:
            generation = spec.pool.generation
            same_generation = [
                other for other in self._counter_slices.get(pool, ()) if other.pool.generation == generation
            ]
            sets = [counter_set for other in same_generation for counter_set in other.shared_counters]
            scope = CounterScope(self.counters, (pool, generation), sets)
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
            devices = [self._device(number + k, slice_, spec) for k, spec in enumerate(slice_.spec.devices)]
            slice_.devices = tuple(devices)
            number += len(devices)
            yield from devices

    def _device(self, number: int, slice_: Slice, spec: api.Device) -> Device:
        """Build a device, and register its identity, content, capacity class and counter consumption."""
        driver, pool = slice_.pool
        shared = self._sharing_enabled and spec.allow_multiple_allocations
        attributes, attributes_number = self._attributes_of(spec, driver)
        capacity_class, amounts_number = self._capacity_numbers(spec, driver)
        content = (driver, attributes_number, amounts_number, shared)
        id_ = DeviceId(driver, pool, spec.name)
        identity = self.identify(id_)
        where = f"device {spec.name} in slice {slice_.name}"
        uses_binding_conditions = bool(spec.binding_conditions)
        device = Device(
            number=number,
            identity=identity,
            content=self._content_numbers.setdefault(content, len(self.contents)),
            capacity_class=capacity_class,
            id=id_,
            spec=spec,
            slice=slice_,
            attributes=attributes,
            nodes=self._node_mask(spec, where) if slice_.per_device else None,
            shared=shared,
            counters=slice_.scope.record_consumption(spec, identity),
            # A device that consumes counters can only be allocated with DRAPartitionableDevices.
            needs_disabled_gate=bool(spec.consumes_counters) and not self._partitions_enabled,
            has_disabled_binding_conditions=uses_binding_conditions and not self._binding_conditions_enabled,
        )
        if device.content == len(self.contents):
            self.contents.append(device)
        return device

    def _attributes_of(self, spec: api.Device, driver: str) -> tuple[dict[str, Attribute], int]:
        """Return a device's attributes, and a number that is equal for equal ones."""
        if (key := (id(spec.attributes), driver)) not in self._attributes_by_id:
            attributes = _attributes(spec, driver, lists=self._list_attributes_enabled)
            number = self._numbers.setdefault(tuple(sorted(attributes.items())), len(self._numbers))
            self._attributes_by_id[key] = attributes, number
        return self._attributes_by_id[key]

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
                view = self._views[key] = View(tuple(ordered), n, self._pools.skips_invalid_pools)
            self._view_of_node[n] = view
        return view


def _attributes(spec: api.Device, driver: str, *, lists: bool) -> dict[str, Attribute]:
    """Return attributes by full name; one that is spelled with its domain wins over one without."""
    qualified_last = sorted(spec.attributes.items(), key=lambda item: "/" in item[0])
    return {qualified(name, driver): _typed(attribute, lists=lists) for name, attribute in qualified_last}


def _typed(attribute: api.DeviceAttribute, *, lists: bool) -> Attribute:
    """Return an attribute's kind and value, or an empty kind for a list if `lists` is false."""
    for kind in ("int", "bool", "string", "version"):
        value, several = getattr(attribute, f"{kind}_value"), getattr(attribute, f"{kind}s")
        if value is not None:
            return kind, value
        if several is not None and lists:
            return f"{kind}s", several
    return "", None
