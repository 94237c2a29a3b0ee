"""The allocator's representation of devices, ResourceSlices and pools.

Source: resource.k8s.io/v1; k8s.io/dynamic-resource-allocation/structured (pools_experimental.go).
"""

from __future__ import annotations

from dataclasses import field
from typing import TYPE_CHECKING, Any, NamedTuple

from ...models.lazy_dataclass import dataclass
from .counters import NO_DEMAND, CounterDemand, CounterScope

if TYPE_CHECKING:
    from fractions import Fraction

    from ...models.kubernetes import resource_api as api
    from ..definitions.arrays import Bools


class DeviceId(NamedTuple):
    """The driver, pool and name of a device."""

    driver: str
    pool: str
    device: str

    def __str__(self) -> str:
        return f"{self.driver}/{self.pool}/{self.device}"


def qualified(name: str, driver: str) -> str:
    """Return the full name of an attribute or a capacity: without a domain it is in the driver's."""
    return name if "/" in name else f"{driver}/{name}"


PoolId = tuple[str, str]
"""Driver and pool."""

Attribute = tuple[str, Any]
"""Kind (`int`, `bool`, `string`, `version`, or the plural with a tuple of values) and value."""


def elements(attribute: Attribute | None) -> frozenset[Attribute]:
    """Return the values of an attribute that a constraint compares, each with its kind (KEP-5491).

    A single value is a set of one; a missing attribute, or one whose list is not read, has none.
    """
    kind, value = attribute or ("", None)
    if not kind:
        return frozenset()
    if isinstance(value, tuple):
        return frozenset((kind.removesuffix("s"), item) for item in value)
    return frozenset({(kind, value)})


@dataclass(slots=True, eq=False)
class Slice:
    """A ResourceSlice that the allocator considers.

    Attributes
    ----------
    number : int
        The slice's index, in order of pool and object name.
    nodes : bool[N] or None
        The nodes that it matches; None for all.
    scope : CounterScope
        The counters that its devices may consume.
    """

    number: int
    name: str
    spec: api.ResourceSliceSpec
    nodes: Bools | None
    scope: CounterScope
    devices: tuple[Device, ...] = ()

    @property
    def pool(self) -> PoolId:
        """Driver and pool."""
        return self.spec.driver, self.spec.pool.name

    @property
    def generation(self) -> int:
        """The pool's generation that it belongs to."""
        return self.spec.pool.generation

    @property
    def per_device(self) -> bool:
        """Whether node access is defined for each device instead of for the slice."""
        return bool(self.spec.per_device_node_selection)


@dataclass(slots=True, eq=False)
class Device:
    """A device of a slice.

    Attributes
    ----------
    number : int
        The device's index, in the order in which the allocator tries devices.
    identity : int
        Equal for devices of equal id, in whichever slice or generation.
    content : int
        Equal for devices that no selector can distinguish.
    capacity_class : int
        Equal for devices of one driver with the same capacities and request policies, so that a request
        consumes the same amounts of each.
    attributes : dict
        By fully qualified name.
    nodes : bool[N] or None
        The nodes that can access it, among those that match its slice; None for all of these.
    shared : bool
        Whether several allocations may hold it at once (and the gate is on).
    demand : CounterDemand
        Its consumption of the counters of its slice's scope. Equal devices of equal scopes share the object.
    needs_disabled_gate : bool
        Whether it needs a disabled gate. It still counts in a request for all devices.
    has_disabled_binding_conditions : bool
        Whether it has binding conditions although their gate is off. No request matches such a device.
    taints : tuple of DeviceTaint
        Its NoSchedule and NoExecute taints, including those from DeviceTaintRules.
    """

    number: int
    identity: int
    content: int
    capacity_class: int
    id: DeviceId
    spec: api.Device
    slice: Slice
    attributes: dict[str, Attribute]
    nodes: Bools | None
    shared: bool
    needs_disabled_gate: bool
    has_disabled_binding_conditions: bool
    taints: tuple[api.DeviceTaint, ...] = ()
    demand: CounterDemand = NO_DEMAND

    @property
    def counters(self) -> tuple[tuple[int, Fraction], ...]:
        """Its consumption of each counter, by number (`Counters`)."""
        if self.demand is NO_DEMAND:
            return ()
        first = self.slice.scope.first
        return tuple([(first + k, amount) for k, amount in self.demand.amounts])

    def accessible_from(self, n: int) -> bool:
        """Whether node n can access the device, given that n matches its slice."""
        return self.nodes is None or bool(self.nodes[n])


@dataclass(slots=True, eq=False)
class Pool:
    """A pool as a node sees it.

    Attributes
    ----------
    number : int
        Equal for the views of one pool from different nodes.
    devices : tuple of Device
        The visible devices of the highest generation, in order; none if the pool is unusable.
    incomplete : bool
        Whether slices are missing.
    invalid : str
        Why the pool is invalid; empty if it is valid.
    """

    number: int
    driver: str
    name: str
    devices: tuple[Device, ...]
    incomplete: bool
    invalid: str

    def __str__(self) -> str:
        return f"{self.driver}/{self.name}"


@dataclass(slots=True, eq=False)
class View:
    """The pools that a node can access, in order. Nodes that see the same pools share one view.

    Attributes
    ----------
    node : int
        One of these nodes.
    skips_invalid_pools : bool
        Whether invalid pools are skipped; otherwise reaching one is an error.
    shapes : dict
        The numbers of the shapes, shared by all views of a cluster.
    devices : tuple of Device
        Those of all its pools, in order.
    cache : dict
        A cache of derived data.
    """

    pools: tuple[Pool, ...]
    node: int
    skips_invalid_pools: bool
    cache: dict[Any, Any] = field(default_factory=dict)
    shapes: dict[Any, int] = field(default_factory=dict)
    devices: tuple[Device, ...] = field(init=False)

    def __post_init__(self) -> None:
        self.devices = tuple([device for pool in self.pools for device in pool.devices])

    def shape(self, attributes: tuple[str, ...] | None) -> int:
        """Return a number that is equal for views with equivalent devices at each position.

        Only the given attributes count, or all if None. On views of one shape with equal usage, claims
        that read only these attributes get the devices at the same positions. Call this only once the
        devices have their taints (`DeviceIndex.selections`).
        """
        shape: int | None = self.cache.get(("shape", attributes))
        if shape is None:
            key: object = self
            if not any(pool.invalid or pool.incomplete for pool in self.pools):
                scopes: dict[CounterScope, int] = {}
                key = (
                    attributes,
                    *[
                        (
                            device.content
                            if attributes is None
                            else tuple(map(device.attributes.get, attributes)),
                            device.capacity_class,  # which includes the driver
                            device.shared,
                            id(device.demand),
                            scopes.setdefault(device.slice.scope, len(scopes)),
                            device.taints,
                            device.needs_disabled_gate,
                            device.has_disabled_binding_conditions,
                            device.accessible_from(self.node),
                        )
                        for device in self.devices
                    ],
                )
            shape = self.cache["shape", attributes] = self.shapes.setdefault(key, len(self.shapes))
        return shape
