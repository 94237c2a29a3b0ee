"""Group existing nodes into *shapes*: nodes for which a copy of one can stand in every rule of the input.

A copy has its node's size, taints, labels, devices, volume limits, and the pods that no template describes.
Values that no rule reads, such as a device's UUID, are ignored, or each node would be a shape of its own.
"""

from __future__ import annotations

from collections import defaultdict
from fractions import Fraction
from math import inf
from typing import TYPE_CHECKING, Final

from ...models.kubernetes.karpenter import NODE_POOL
from ...models.kubernetes.node import ZONE
from ...models.lifecycle.daemons import is_daemon, is_mirror
from ...models.lifecycle.node_factory import NodeFactory
from ...models.lifecycle.owners import owner_key
from .karpenter import CAPACITY_TYPE
from .labels import INSTANCE_TYPE, keys_read_by_rules

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable

    from ...models.kubernetes.node import Node
    from ...models.snapshot import Snapshot

_SHAPE_LABELS: Final = (
    INSTANCE_TYPE,
    ZONE,
    CAPACITY_TYPE,
    NODE_POOL,
    "kubernetes.io/arch",
    "kubernetes.io/os",
)
# Machines of one instance type report slightly different amounts of these.
_VARYING: Final = ("memory", "ephemeral-storage")
_AMOUNTS: Final = {"capacity", "allocatable"}
# A node stands for those of its instance type that have at least this share of its memory.
_MIN_MEMORY_SHARE: Final = Fraction(98, 100)


def copy_of(node: Node) -> Node:
    """Return a new node like an existing one. All such copies have the same name."""
    # A template that is among the `existing` nodes is copied as a real node, not read as a group's template.
    return NodeFactory(template=node, existing=[node]).create("copy")


def shapes_of(snapshot: Snapshot, nodes: Iterable[Node], *, exact: bool = False) -> list[list[Node]]:
    """Return the nodes of each shape. The first has at least the capacity of each other one.

    With `exact`, copies must be equal in all labels, annotations and status, which a filter may read.
    """
    keys = sorted({*_SHAPE_LABELS, *keys_read_by_rules(snapshot)})
    devices, own_pods, volume_limits = _devices(snapshot), _own_pods(snapshot), _volume_limits(snapshot)

    def amounts(node: Node) -> tuple[Fraction | float, ...]:
        limits = volume_limits.get(node.name, {})
        return (*(node.status.allocatable.get(name, 0) for name in _VARYING), *limits.values())

    def covers(leader: Node, node: Node) -> bool:
        larger, smaller = amounts(leader), amounts(node)
        is_close = smaller[0] >= _MIN_MEMORY_SHARE * larger[0]
        return is_close and all(a >= b for a, b in zip(larger, smaller, strict=True))

    by_traits: dict[Hashable, list[list[Node]]] = defaultdict(list)
    for node in sorted(sorted(nodes, key=lambda node: node.name), key=amounts, reverse=True):
        copy = copy_of(node)
        labels = copy.metadata.labels
        varying = _VARYING if INSTANCE_TYPE in labels else ()
        shapes = by_traits[
            frozenset(item for item in node.status.allocatable.items() if item[1] and item[0] not in varying),
            frozenset((taint.key, taint.value, taint.effect) for taint in copy.spec.taints),
            _readable_fields(copy) if exact else tuple(map(labels.get, keys)),
            frozenset(node.status.declared_features),
            tuple(sorted(devices.get(node.name, ()))),
            frozenset(own_pods.get(node.name, ())),
            tuple(volume_limits.get(node.name, ())),
        ]
        if shape := next((shape for shape in shapes if covers(shape[0], node)), None):
            shape.append(node)
        else:
            shapes.append([node])
    return sorted((shape for shapes in by_traits.values() for shape in shapes), key=lambda s: s[0].name)


def _readable_fields(node: Node) -> Hashable:
    metadata, status = node.metadata, node.status
    mappings = metadata.labels, metadata.annotations, status.capacity, status.allocatable
    return tuple(frozenset(mapping.items()) for mapping in mappings), status.model_dump_json(exclude=_AMOUNTS)


def _devices(snapshot: Snapshot) -> dict[str, list[str]]:
    """Describe each node's devices and counters, with the attributes that a claim or class mentions."""
    by_node: dict[str, list[str]] = defaultdict(list)
    if not snapshot.resource_slices:
        return by_node
    specs = (
        *(item.spec for item in snapshot.device_classes),
        *(item.spec for item in snapshot.resource_claims),
        *(item.spec.spec for item in snapshot.resource_claim_templates),
    )
    requests = " ".join({spec.model_dump_json() for spec in {id(spec): spec for spec in specs}.values()})
    is_read: dict[str, bool] = {}
    texts: dict[tuple[object, ...], str] = {}  # equal devices share their parts in memory
    for spec in (item.spec for item in snapshot.resource_slices):
        if not spec.node_name:
            continue
        by_node[spec.node_name] += (spec.driver + item.model_dump_json() for item in spec.shared_counters)
        for device in spec.devices:
            for name in device.attributes.keys() - is_read.keys():
                is_read[name] = name.rpartition("/")[2] in requests
            attributes = {name: value for name, value in sorted(device.attributes.items()) if is_read[name]}
            others = vars(device) | {"name": None, "attributes": None}
            key = spec.driver, *attributes, *map(id, attributes.values()), *map(id, others.values())
            if key not in texts:
                unnamed = device.model_copy(update={"name": "", "attributes": attributes})
                texts[key] = spec.driver + unnamed.model_dump_json()
            by_node[spec.node_name].append(texts[key])
    return by_node


def _own_pods(snapshot: Snapshot) -> dict[str, list[str]]:
    """Name each node's static pods, and its DaemonSets that the input lacks. A copy runs the same."""
    with_template = {item.key for item in snapshot.daemon_sets}
    by_node: dict[str, list[str]] = defaultdict(list)
    for pod in snapshot.pods:
        if (node := pod.spec.node_name) and not pod.is_terminal:
            if is_mirror(pod):
                by_node[node].append(pod.key.removesuffix(f"-{node}"))
            elif is_daemon(pod) and (owner := owner_key(pod)[1]) not in with_template:
                by_node[node].append(owner)
    return by_node


def _volume_limits(snapshot: Snapshot) -> dict[str, dict[str, float]]:
    """Return each node's CSI drivers, in name order, with the most volumes that each attaches."""
    return {
        item.name: {
            driver.name: inf if (limit := driver.allocatable) is None or limit.count is None else limit.count
            for driver in sorted(item.spec.drivers, key=lambda driver: driver.name)
        }
        for item in snapshot.csi_nodes
    }
