"""The checker's own model of devices: which nodes can access them, and which requests they satisfy.

It is written independently of the allocator's `inventory` and `selection`, so that `checker` can catch their
errors.
"""

from collections.abc import Collection, Hashable, Iterator, Mapping, Sequence
from functools import lru_cache
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from ...models.kubernetes import resource_api as api
from ...models.kubernetes.semver import parse_version
from ..definitions.releases import release_of
from .cel.program import EvaluationError, attributes_of, compiled, device_values
from .cel.values import pack_quantity, pack_version
from .checker_pools import PublishedPool, PublishedPools

if TYPE_CHECKING:
    from ...models.kubernetes.label_selectors import CompiledNodeSelector, NodeSelector
    from ...models.kubernetes.node import Node
    from ...models.snapshot import Snapshot

Id = tuple[str, str, str]
"""Driver, pool and device."""

AnyRequest = api.ExactDeviceRequest | api.DeviceSubRequest

_NodeSelection = api.ResourceSliceSpec | api.Device
"""The object that defines which nodes can access a device: its slice, or the device itself."""

_NAME: Final = "metadata.name"


class PublishedDevice(NamedTuple):
    """A device and the slice that it is in.

    With `any_spelling`, a request may name its capacities both with and without the driver's domain.
    """

    slice_: api.ResourceSlice
    device: api.Device
    any_spelling: bool = False

    @property
    def driver(self) -> str:
        """The driver's name, which is the default domain of attributes and capacities."""
        return self.slice_.spec.driver

    @property
    def id(self) -> Id:
        """The device's identifier in an allocation."""
        spec = self.slice_.spec
        return spec.driver, spec.pool.name, self.device.name

    def accessible_from(self, node: Node) -> bool:
        """Whether a node can access the device."""
        if self.slice_.spec.per_device_node_selection:
            return _includes_node(self.device, node)
        return _includes_node(self.slice_.spec, node)


class PublishedDevices:
    """The devices of a snapshot.

    Attributes
    ----------
    slices : list of ResourceSlice
        The slices that need no disabled feature gate.
    sharing_enabled, lists, partitions_enabled : bool
        Whether the feature gates allow shared devices, list attributes, and counters.
    release : Release
    """

    def __init__(self, snapshot: Snapshot) -> None:
        gates = snapshot.feature_gates.known_to(snapshot.kube_version)
        self._taints_enabled = gates.enabled("DRADeviceTaints")
        self.sharing_enabled = gates.enabled("DRAConsumableCapacity")
        self._binding_conditions_enabled = gates.enabled("DRADeviceBindingConditions")
        self.lists = gates.enabled("DRAListTypeAttributes")
        self.partitions_enabled = gates.enabled("DRAPartitionableDevices")
        self._classes = {item.name: item for item in snapshot.device_classes}
        self._rules = snapshot.device_taint_rules
        self.slices = [
            item
            for item in snapshot.resource_slices
            if self.partitions_enabled
            or not (item.spec.shared_counters or item.spec.per_device_node_selection is not None)
        ]
        self.release = release_of(snapshot.kube_version)
        self._pools = PublishedPools(
            self.slices, snapshot.resource_slices, self.release, partitions=self.partitions_enabled
        )
        self._accessible: dict[str, dict[Id, PublishedDevice]] = {}
        self._matches: dict[Hashable, bool] = {}

    def pools(self, node: Node) -> Iterator[PublishedPool]:
        """Iterate over the pools that a node sees."""
        return self._pools.of(node, _sees)

    def accessible(self, node: Node) -> Mapping[Id, PublishedDevice]:
        """Return the devices that a node can access."""
        accessible = self._accessible.get(node.name)
        if accessible is None:
            accessible = {}
            for pool in self.pools(node):
                for item in pool.slices:
                    devices: Sequence[api.Device] = item.spec.devices
                    if item.spec.per_device_node_selection:
                        devices = [device for device in devices if _includes_node(device, node)]
                    elif not _includes_node(item.spec, node):
                        continue
                    for device in devices:
                        published = PublishedDevice(item, device, self.release.qualifies_capacities)
                        accessible[published.id] = published
            self._accessible[node.name] = accessible
        return accessible

    def allows_shares(self, device: api.Device) -> bool:
        """Whether several claims may have shares of a device."""
        return self.sharing_enabled and device.allow_multiple_allocations

    def matches(self, request: AnyRequest, published: PublishedDevice) -> bool:
        """Whether a device matches the selectors of a request and of its class."""
        if published.device.binding_conditions and not self._binding_conditions_enabled:
            return False
        class_ = self._classes.get(request.device_class_name)
        return class_ is not None and self._matches_selectors(
            (*class_.spec.selectors, *request.selectors), published
        )

    def tolerated(self, request: AnyRequest, published: PublishedDevice) -> bool:
        """Whether a request tolerates all taints of a device."""
        if not self._taints_enabled or not (self._rules or published.device.taints):
            return True
        taints = [
            *published.device.taints,
            *(r.spec.taint for r in self._rules if self._rule_selects(r, published)),
        ]
        return all(
            taint.effect == "None"
            or any(
                toleration.key in ("", taint.key)
                and toleration.effect in ("", taint.effect)
                and (toleration.operator == "Exists" or toleration.value == taint.value)
                for toleration in request.tolerations
            )
            for taint in taints
        )

    def _rule_selects(self, rule: api.DeviceTaintRule, published: PublishedDevice) -> bool:
        device_selector = rule.spec.device_selector
        if device_selector is None:
            return False
        class_ = self._classes.get(device_selector.device_class_name or "")
        if device_selector.device_class_name is not None and class_ is None:
            return False
        driver, pool, device = published.id
        return (
            device_selector.driver in (None, driver)
            and device_selector.pool in (None, pool)
            and device_selector.device in (None, device)
            and self._matches_selectors(
                (*(class_.spec.selectors if class_ else ()), *device_selector.selectors), published
            )
        )

    def _matches_selectors(self, selectors: Sequence[api.DeviceSelector], published: PublishedDevice) -> bool:
        """Whether a device matches all CEL selectors; one that fails on it counts as no match."""
        device = published.device
        expressions = tuple(["" if item.cel is None else item.cel.expression for item in selectors])
        names = _spellings_read(expressions)
        # The snapshot's devices share equal attributes and capacities in memory.
        key = (
            expressions,
            published.driver,
            id(device.attributes) if names is None else tuple(map(id, map(device.attributes.get, names))),
            id(device.capacity or None),
            self.allows_shares(device),
        )
        if key not in self._matches:
            self._matches[key] = self._evaluate(expressions, device, published.driver)
        return self._matches[key]

    def _evaluate(self, expressions: Sequence[str], device: api.Device, driver: str) -> bool:
        values = device_values(
            driver,
            _by_domain({name: self._value(item) for name, item in device.attributes.items()}, driver),
            _by_domain({name: pack_quantity(item.value) for name, item in device.capacity.items()}, driver),
            shared=self.allows_shares(device),
        )
        for expression in expressions:
            try:
                if not compiled(expression).matches(values):
                    return False
            except EvaluationError:
                return False
        return True

    def compared_values(self, item: api.DeviceAttribute) -> set[tuple[str, Any]]:
        """Return the values that a constraint compares, by type; a single one is a set of one."""
        single = {"int": item.int_value, "bool": item.bool_value, "string": item.string_value}
        single["version"] = item.version_value
        typed_values = {(name, value) for name, value in single.items() if value is not None}
        if self.lists:
            several = {"int": item.ints, "bool": item.bools, "string": item.strings, "version": item.versions}
            typed_values |= {(name, value) for name, values in several.items() for value in values or ()}
        return typed_values

    def _value(self, item: api.DeviceAttribute) -> Any:
        """Return an attribute's value in the form that a CEL selector sees."""
        if item.version_value is not None:
            return pack_version(parse_version(item.version_value))
        given = (item.int_value, item.bool_value, item.string_value)
        single = next((value for value in given if value is not None), None)
        if single is not None or not self.lists:
            return single
        versions = None if item.versions is None else [pack_version(parse_version(v)) for v in item.versions]
        several = (item.ints, item.bools, item.strings, versions)
        return next((list(values) for values in several if values is not None), None)


class NodeAccess:
    """Cached node sets of devices and node selectors.

    Parameters
    ----------
    nodes : mapping
        Name to node, in the order of the snapshot.
    """

    def __init__(self, nodes: Mapping[str, Node]) -> None:
        self._nodes = nodes
        self._all_nodes = frozenset(nodes)
        self._selected: dict[CompiledNodeSelector, frozenset[str]] = {}
        self._with_access: dict[int, tuple[_NodeSelection, frozenset[str]]] = {}

    def selected(self, selector: NodeSelector | None) -> frozenset[str]:
        """Return the names of the nodes that match a node selector."""
        if selector is None:
            return self._all_nodes
        nodes = self._selected.get(selector.compiled)
        if nodes is None:
            candidates = self._candidate_nodes(selector)
            nodes = frozenset(name for name in candidates if _selects(selector, self._nodes[name]))
            self._selected[selector.compiled] = nodes
        return nodes

    def with_access(self, published: PublishedDevice) -> frozenset[str]:
        """Return the names of the nodes that can access a device."""
        spec = published.slice_.spec
        selection: _NodeSelection = published.device if spec.per_device_node_selection else spec
        # The entry keeps the object alive, so its id is not reused.
        entry = self._with_access.get(id(selection))
        if entry is None:
            candidates = {selection.node_name} & self._all_nodes if selection.node_name else self._all_nodes
            entry = (
                selection,
                frozenset(name for name in candidates if _includes_node(selection, self._nodes[name])),
            )
            self._with_access[id(selection)] = entry
        return entry[1]

    def in_order(self, names: Collection[str]) -> list[str]:
        """Return names of nodes in the order of the snapshot."""
        return [name for name in self._nodes if name in names] if names else []

    def _candidate_nodes(self, selector: NodeSelector) -> frozenset[str]:
        """Return the nodes to check: those that the terms name, or all if a term names none."""
        named: set[str] = set()
        for term in selector.node_selector_terms:
            fields = [f for f in term.match_fields if f.key == _NAME and f.operator == "In"]
            if not fields:
                return self._all_nodes
            named.update(fields[0].values)
        return self._all_nodes & named


@lru_cache(maxsize=4096)
def _spellings_read(expressions: tuple[str, ...]) -> tuple[str, ...] | None:
    """Return the attributes that selectors read, with and without their domains; None for all."""
    names = attributes_of(map(compiled, expressions))
    return None if names is None else (*names, *(name.partition("/")[2] for name in names))


def _selects(selector: NodeSelector, node: Node) -> bool:
    return selector.matches(node.metadata.labels, node.name)


def _includes_node(item: _NodeSelection, node: Node) -> bool:
    """Whether the node selection of a slice or a device includes a node."""
    if item.node_name:
        return item.node_name == node.name
    return bool(item.all_nodes) or (item.node_selector is not None and _selects(item.node_selector, node))


def _sees(node: Node, item: api.ResourceSlice) -> bool:
    if item.spec.per_device_node_selection:
        return any(_includes_node(device, node) for device in item.spec.devices)
    return _includes_node(item.spec, node)


def _by_domain(values: Mapping[str, Any], driver: str) -> dict[str, dict[str, Any]]:
    """Group named values by domain; a fully qualified name takes precedence."""
    grouped: dict[str, dict[str, Any]] = {}
    for is_qualified in (False, True):
        for name, value in values.items():
            if ("/" in name) == is_qualified:
                domain, short = name.split("/", 1) if is_qualified else (driver, name)
                grouped.setdefault(domain, {})[short] = value
    return grouped
