"""The result of allocating a claim: its devices, and the nodes that can access them.

This module also converts allocations from and to the API's objects and the trace document.

Source: k8s.io/dynamic-resource-allocation/structured (createNodeSelector).
"""

from __future__ import annotations

import uuid
from dataclasses import field
from datetime import datetime, timedelta
from functools import lru_cache
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from ...models.kubernetes.label_selectors import NodeSelector, NodeSelectorRequirement, NodeSelectorTerm
from ...models.kubernetes.quantity import format_quantity, parse_quantity
from ...models.lazy_dataclass import dataclass
from .devices import Device, DeviceId, qualified

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping
    from fractions import Fraction

    from ...models.kubernetes import resource_api as api
    from .capacity import Amounts
    from .claims import Alternative

_SHARE_ID_NAMESPACE: Final = uuid.UUID("6f6f8f9a-0d0e-5b0c-9d2b-0b9a3f1f2f10")
_NAME: Final = "metadata.name"


class Pick(NamedTuple):
    """A device chosen for a request, with the capacity consumed if it is shared (else None)."""

    alternative: Alternative
    device: Device
    consumed: Amounts | None


@dataclass(slots=True, unsafe_hash=True)  # not frozen, because that slows the creation of thousands
class DeviceResult:
    """One device that is allocated for a request. Do not modify it.

    Attributes
    ----------
    request : str
        `request` or `request/alternative`.
    share : str
        The share ID if the device allows multiple allocations; empty if it is allocated exclusively.
    consumed : tuple of (str, Fraction)
        The amount consumed of each of the device's capacities, by full name.
    published : tuple of str
        The capacities' names as the device spells them, which a document must keep.
    """

    request: str
    id: DeviceId
    admin: bool = False
    share: str = ""
    consumed: tuple[tuple[str, Fraction], ...] = ()
    published: tuple[str, ...] = field(default=(), compare=False)


@dataclass(frozen=True, slots=True)
class Allocation:
    """The devices of a claim.

    Attributes
    ----------
    results : tuple of DeviceResult
    selector : NodeSelector or None
        The nodes that can access the devices; None for all.
    failed : bool
        Whether binding failed or timed out, so that no node can access the devices (`has_failed`).
    """

    results: tuple[DeviceResult, ...]
    selector: NodeSelector | None = None
    failed: bool = False

    @property
    def node(self) -> str | None:
        """The name of the only node that can access the devices; None unless the selector names one node."""
        if self.selector is None:
            return None
        terms = self.selector.node_selector_terms
        fields = [item for term in terms for item in term.match_fields]
        if len(terms) == len(fields) == 1 and fields[0].operator == "In" and not terms[0].match_expressions:
            return fields[0].values[0]
        return None

    def document(self) -> list[dict[str, Any]]:
        """Return the devices in the format of the trace document."""
        return [_document(result) for result in self.results]


def _document(result: DeviceResult) -> dict[str, Any]:
    written: dict[str, Any] = {
        "request": result.request,
        "driver": result.id.driver,
        "pool": result.id.pool,
        "device": result.id.device,
    }
    if result.admin:
        written["adminAccess"] = True
    if result.share:
        written["shareID"] = result.share
    if result.consumed:
        prefix = f"{result.id.driver}/"
        written["consumedCapacity"] = {
            name if name in result.published else name.removeprefix(prefix): format_quantity(amount)
            for name, amount in result.consumed
        }
    return written


def read(model: api.AllocationResult, *, failed: bool = False) -> Allocation:
    """Read an allocation from a claim's status."""
    return Allocation(tuple(map(_read_result, model.devices.results)), model.node_selector, failed)


def _read_result(item: api.DeviceRequestAllocationResult) -> DeviceResult:
    driver, amounts = item.driver, item.consumed_capacity
    consumed = [(qualified(name, driver), amount) for name, amount in amounts.items()] if amounts else ()
    id_ = DeviceId(driver, item.pool, item.device)
    return DeviceResult(
        item.request, id_, item.admin_access, item.share_id or "", tuple(consumed), tuple(amounts)
    )


def allocation_from_picks(claim: str, picks: Iterable[Pick], node: str) -> Allocation:
    """Build an allocation from the chosen devices.

    Parameters
    ----------
    claim : str
        The claim's key.
    picks : iterable of Pick
    node : str
        The node for which they were chosen.
    """
    picks = list(picks)
    results = tuple(
        DeviceResult(
            request=pick.alternative.result_name,
            id=pick.device.id,
            admin=pick.alternative.admin,
            # Upstream draws a random ID. This one is derived from the decision, so that runs repeat.
            share=""
            if pick.consumed is None
            else str(uuid.uuid5(_SHARE_ID_NAMESPACE, f"{claim} {k} {pick.device.id}")),
            consumed=tuple((pick.consumed or {}).items()),
            published=tuple(pick.device.spec.capacity) if pick.consumed else (),
        )
        for k, pick in enumerate(picks)
    )
    return Allocation(results, node_selector_for([pick.device for pick in picks], node))


def allocation_from_document(
    document: Iterable[Mapping[str, Any]], device_of: Callable[[DeviceId], Device], node: str
) -> Allocation:
    """Rebuild an allocation from the output of `Allocation.document`.

    Parameters
    ----------
    document : iterable of mapping
    device_of : callable
        Returns the device with an ID, or raises `KeyError`.
    node : str
        The node for which they were chosen.
    """
    results = tuple(
        DeviceResult(
            request=item["request"],
            id=DeviceId(item["driver"], item["pool"], item["device"]),
            admin=bool(item.get("adminAccess")),
            share=item.get("shareID", ""),
            consumed=tuple(
                (qualified(name, item["driver"]), parse_quantity(amount))
                for name, amount in item.get("consumedCapacity", {}).items()
            ),
            published=tuple(item.get("consumedCapacity", ())),
        )
        for item in document
    )
    return Allocation(results, node_selector_for([device_of(result.id) for result in results], node))


@lru_cache(maxsize=1 << 14)
def _single_node_selector(node: str) -> NodeSelector:
    """Select a node by its name."""
    name = NodeSelectorRequirement(key=_NAME, operator="In", values=(node,))
    return NodeSelector(node_selector_terms=(NodeSelectorTerm(match_fields=(name,)),))


def node_selector_for(devices: Iterable[Device], node: str) -> NodeSelector | None:
    """Return the selector of the nodes that can access all the devices; None for all nodes.

    If any device is node-local, the selector names `node`, the node for which the devices were chosen.
    Otherwise it combines the requirements of the devices' own selectors.
    """
    fields: dict[NodeSelectorRequirement, None] = {}
    labels: dict[NodeSelectorRequirement, None] = {}
    for device in devices:
        item = device.spec if device.slice.per_device else device.slice.spec
        if item.node_name or device.spec.binds_to_node:
            return _single_node_selector(node)
        if item.node_selector is not None:
            for term in item.node_selector.node_selector_terms:
                fields.update(dict.fromkeys(term.match_fields))
                labels.update(dict.fromkeys(term.match_expressions))
    if not fields and not labels:
        return None
    term = NodeSelectorTerm(match_fields=tuple(fields), match_expressions=tuple(labels))
    return NodeSelector(node_selector_terms=(term,))


BINDING_TIMEOUT: Final = timedelta(seconds=600)
"""How long an allocation may wait for its conditions: the default of DynamicResources' `bindingTimeout`."""


def has_failed(claim: api.ResourceClaim, now: datetime) -> bool:
    """Whether an allocated claim failed to bind, or waited too long for its binding conditions (KEP-5007).

    A device may list claim conditions that must be true before its pod is bound, and failure conditions that
    must not be. PreBind waits for them, but a round sees only the outcome: a failed or timed-out allocation
    is inaccessible from every node, so that PostFilter may deallocate it.

    Source: kube-scheduler 1.36.2 plugins/dynamicresources (isClaimReadyForBinding, isClaimTimeout).
    """
    allocation = claim.status.allocation
    if allocation is None or not any([result.binding_conditions for result in allocation.devices.results]):
        return False
    statuses = {(item.driver, item.pool, item.device, item.share_id): item for item in claim.status.devices}
    for result in allocation.devices.results:
        if not result.binding_conditions:
            continue
        status = statuses.get((result.driver, result.pool, result.device, result.share_id))
        true_conditions = (
            set() if status is None else {c.type for c in status.conditions if c.status == "True"}
        )
        if not true_conditions.isdisjoint(result.binding_failure_conditions):
            return True
        if not true_conditions.issuperset(result.binding_conditions):
            since = allocation.allocation_timestamp
            return since is not None and since + BINDING_TIMEOUT < now
    return False
