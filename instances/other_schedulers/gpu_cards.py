"""Represent the GPU cards of KAI, HAMi and Volcano vGPU nodes as ResourceSlices of shared devices.

A *card* is one physical GPU, and a *system* is the software that shares it. Memory is in MiB.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final

from ...models.errors import InputError
from ...models.kubernetes import gpu_sharing
from ...models.kubernetes.gpu_sharing import DRIVER_SUFFIX, Card
from ...models.kubernetes.label_selectors import int64
from ...models.kubernetes.quantity import parse_quantity
from ...models.kubernetes.requests import in_units
from ...models.kubernetes.resource_api import DeviceClass, ResourceSlice
from ...models.lifecycle.owners import with_status
from ..generators import objects

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ...models.kubernetes.node import Node
    from ...models.kubernetes.pod import Pod
    from ...models.snapshot import Snapshot

KAI: Final = "kai"
_MAX_CARDS: Final = 128  # the most devices that one ResourceSlice may have
_UNKNOWN_MEMORY: Final = 100
"""The memory size that KAI assumes for a card without a memory label, so that fractions work."""


def driver_of(system: str) -> str:
    """Return the name of a system's driver and DeviceClass."""
    return system + DRIVER_SUFFIX


def cards_of(node: Node, file: str) -> tuple[str, list[Card]]:
    """Return the system that shares a node's GPUs, and its usable cards; may raise InputError.

    KAI has no annotation on nodes, so it is the system of every node without a HAMi or Volcano annotation.
    """
    system, cards = _all_cards(node, file)
    cordon = node.metadata.annotations.get(gpu_sharing.HAMI_CORDON, "")
    cordoned = set(map(str.strip, cordon.split(","))) if system == gpu_sharing.HAMI.name else set()
    return system, [card for card in cards if card.healthy and card.id not in cordoned][:_MAX_CARDS]


def _all_cards(node: Node, file: str) -> tuple[str, list[Card]]:
    for plugin in gpu_sharing.PLUGINS:
        if text := node.metadata.annotations.get(plugin.cards_annotation):
            try:
                cards = gpu_sharing.read_cards(plugin, text)
            except ValueError:
                field = f"metadata.annotations[{plugin.cards_annotation}]"
                raise InputError(
                    file, f"Node {node.name}", field, "must list cards as the device plugin does"
                ) from None
            return plugin.name, cards
    memory = int64(node.metadata.labels.get(gpu_sharing.CARD_MEMORY, "")) or 0
    memory = memory // 2**20 if memory >= 2**20 else memory  # some releases of the labeller write bytes
    number = min(in_units(node.status.allocatable).get(gpu_sharing.GPU, 0), _MAX_CARDS)
    # KAI rounds a card's memory down to a multiple of 100 MiB.
    return KAI, [Card(str(k), max(memory - memory % 100, _UNKNOWN_MEMORY)) for k in range(number)]


def device_class(system: str) -> DeviceClass:
    """Return the class of a system's cards."""
    return DeviceClass.model_validate(objects.device_class(driver_of(system), driver_of(system)))


def with_cards(snapshot: Snapshot) -> Snapshot:
    """Add the slices that nodes lack, for each system that has a DeviceClass in the snapshot."""
    drivers = {item.name for item in snapshot.device_classes if item.name.endswith(DRIVER_SUFFIX)}
    if not drivers:
        return snapshot
    nodes_with_slices = {
        item.spec.node_name for item in snapshot.resource_slices if item.spec.driver in drivers
    }
    initialised: dict[str, list[Pod]] = {}
    for pod in snapshot.pods:
        if pod.spec.init_containers and pod.spec.node_name:
            initialised.setdefault(pod.spec.node_name, []).append(pod)
    nodes, slices = list(snapshot.nodes), []
    for n, node in enumerate(nodes):
        system, cards = cards_of(node, snapshot.name)
        if node.name in nodes_with_slices or not cards or driver_of(system) not in drivers:
            continue
        devices = [_device(k, card) for k, card in enumerate(cards)]
        raw = objects.resource_slice(f"{node.name}-cards", node.name, driver_of(system), devices=devices)
        slices.append(ResourceSlice.model_validate(raw))
        _, all_cards = _all_cards(node, snapshot.name)
        nodes[n] = _with_totals(node, system, all_cards, initialised.get(node.name, ()))
    return replace(snapshot, nodes=tuple(nodes), resource_slices=(*snapshot.resource_slices, *slices))


def card_sizes(snapshot: Snapshot) -> set[tuple[str, int | None]]:
    """Return the distinct pairs of a driver and the memory of one of its cards."""
    slices = (item.spec for item in snapshot.resource_slices if item.spec.driver.endswith(DRIVER_SUFFIX))
    sizes = ((spec.driver, device.attributes.get("size")) for spec in slices for device in spec.devices)
    return {(driver, size.int_value) for driver, size in sizes if size}


def _device(number: int, card: Card) -> dict[str, Any]:
    capacity = {"memory": card.memory} | ({"cores": card.cores, "slots": card.slots} if card.slots else {})
    return {
        "name": f"card-{number}",
        "allowMultipleAllocations": True,
        "attributes": {"size": {"int": card.memory}},
        "capacity": {name: {"value": str(value)} for name, value in capacity.items()},
    }


def _with_totals(node: Node, system: str, cards: list[Card], initialised: Iterable[Pod]) -> Node:
    """Add the device plugin's resources to a node's allocatable, as totals over its cards.

    Only the plugin's scheduler extender knows them. The totals never reject a pod that fits the cards.
    They include unhealthy cards, because the requests of the pods on those count against them.
    So do the requests of the init containers of some `initialised` pods, even after these have ended.
    """
    plugin = next((item for item in gpu_sharing.PLUGINS if item.name == system), None)
    if plugin is None:
        return node
    totals = {
        plugin.memory: sum(card.memory for card in cards),
        plugin.cores: sum(card.cores for card in cards),
        plugin.percentage: 100 * len(cards),
    }
    for container in (container for pod in initialised for container in pod.spec.init_containers):
        amounts = in_units(container.resources.limits | container.resources.requests)
        totals = {name: total + amounts.get(name, 0) for name, total in totals.items()}
    allocatable = node.status.allocatable | {name: parse_quantity(total) for name, total in totals.items()}
    return with_status(node, allocatable=allocatable)
